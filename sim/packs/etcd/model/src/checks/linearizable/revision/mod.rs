//! An exact linearizability check for histories in which every response reports a revision.
//!
//! ```text
//!   revision   2       3       4       5       6
//!   written by c1      c3      ?       c2      c1          ?: a write with an unknown outcome
//!   read by            c2              c4, c1
//! ```
//!
//! The specification ([`super::store`]) counts revisions, so any linearization is in revision
//! order. The check has two phases:
//!
//! 1. *Real time*: an operation that began after another one ended must not have a lower revision,
//!    and a write must have a higher one. This is one pass with a running maximum.
//! 2. *Replay*: the store is rebuilt revision by revision, and every response is checked against
//!    it. A revision that no response claims (a *gap*) must come from a write with an unknown
//!    outcome (an *indeterminate* write). If a read reported the revision of such a write, the
//!    write is *pinned* there. The others are tried depth first, and no state is visited twice.
//!
//! Indeterminate writes that differ only in values that were never read form a *class*, whose
//! members are used in order of invocation. This loses nothing: an earlier member can fill any gap
//! that a later one can.
//!
//! The search prunes a choice if later responses exclude it ([`super::lookahead`]), if the
//! condition of a required write can no longer hold ([`reach`]), or if the required writes have no
//! valid order or too few gaps ([`required`]). Without gaps it takes linear time. The number of
//! steps is bounded, and exceeding the bound gives `unknown`.

mod budget;
mod candidate;
mod engine;
mod explanation;
mod mismatch;
mod reach;
mod required;
mod search;
mod state;

use super::{
    log::{Log, NONE},
    quick::{Impossible, ReplayFailure, find_linearization},
    store::modified,
};
use crate::checks::{Verdict, Witness, out_of_model::OutOfModel};
use crate::ops::{Changes as _, CompletedOp, Op, OpEnd, OpId, Output, SimTime};
pub(super) use budget::WATCHDOG_INTERVAL;
use engine::Engine;
pub(super) use explanation::explanation;
use squall_collections::DynSort;
use squall_linear::frontier::Watchdog;

/// One choice on a search path: the write of unknown outcome that is assumed to have created a
/// revision, and the history index of that write's invocation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Step {
    revision: u64,
    /// The index of the write, or `None` if a lease, a wait queue or another shard consumed the
    /// revision.
    op: Option<usize>,
    invoked_at: usize,
}

/// The reason that a history was not shown to be linearizable.
#[derive(Debug)]
pub(super) enum CheckFailure {
    /// The check was inconclusive, for the given reason.
    Unknown(String),
    /// The history is not linearizable.
    Invalid(Box<Contradiction>),
}

/// A linearizability violation: the point in the history beyond which no linearization can be
/// extended.
#[derive(Debug)]
pub(super) struct Contradiction {
    pub(super) witness: Witness,
    /// The index of the operation whose response cannot be explained.
    pub(super) culprit: usize,
    /// The last revision for which a consistent store exists.
    until: u64,
    /// Some of the search paths that lead to revision `until`. Empty if the violation was found
    /// without a replay.
    paths: Vec<Vec<Step>>,
    /// The total number of search paths found that lead to revision `until`, including those not
    /// stored in `paths`.
    path_count: usize,
}

impl From<CheckFailure> for Verdict {
    fn from(refused: CheckFailure) -> Verdict {
        match refused {
            CheckFailure::Unknown(why) => Verdict::Unknown(why),
            CheckFailure::Invalid(conflict) => Verdict::Invalid(Box::new(conflict.witness)),
        }
    }
}

/// A list of gap revisions, each with the index of the write of unknown outcome that fills it. The
/// index is `None` if a lease, a wait queue or another shard consumed the revision.
pub(super) type Fills = Vec<(u64, Option<usize>)>;

/// Checks `ops` for linearizability, and returns the write that fills each gap. Every response must
/// have a revision.
///
/// # Errors
/// If the history is not linearizable, or the check is inconclusive.
pub(super) fn check_history(
    ops: &[CompletedOp],
    out_of_model: &OutOfModel,
    watchdog: Watchdog<'_>,
) -> Result<Fills, CheckFailure> {
    // The single-pass replay succeeds for most histories.
    let Ok(log) = Log::of(ops) else {
        return search(ops, out_of_model, false, watchdog);
    };
    match find_linearization(
        &log,
        out_of_model,
        external_floor(ops, out_of_model),
        watchdog,
    ) {
        Ok(filled) => {
            let index = |row: u32| (row != NONE).then(|| log.op_indices[row as usize] as usize);
            Ok(filled
                .into_iter()
                .map(|(revision, row)| (revision, index(row)))
                .collect())
        }
        Err(ReplayFailure::Unsure) => search(ops, out_of_model, false, watchdog),
        Err(ReplayFailure::Stopped(revision)) => Err(stopped(revision)),
        Err(ReplayFailure::Impossible(why)) => {
            // The exact search gives a better explanation, if it finishes quickly.
            let detailed = if ops.len() > BRIEF_SEARCH_MAX_OPS {
                None
            } else {
                search(ops, out_of_model, true, watchdog).err()
            };
            Err(detailed
                .filter(|detailed| matches!(detailed, CheckFailure::Invalid(_)))
                .unwrap_or_else(|| impossible(ops, &log, &why)))
        }
    }
}

/// The maximum number of operations in a history for which a brief exact search follows a violation
/// found by the single-pass replay. The search gives a better explanation of the violation.
const BRIEF_SEARCH_MAX_OPS: usize = 20_000;

fn stopped(revision: u64) -> CheckFailure {
    CheckFailure::Unknown(format!(
        "the check was stopped at revision {revision}, so the rest of the history is undecided; \
         every earlier response is linearizable"
    ))
}

/// Returns the linearization that `fills` implies: each revision's write, followed by its reads.
pub(super) fn order(ops: &[CompletedOp], fills: &Fills) -> Vec<OpId> {
    let completed = ops.iter().filter_map(|op| {
        Some((
            (
                op.position?,
                !modified(&op.ask, op.output()?),
                op.invoked_at,
            ),
            op.id,
        ))
    });
    let filled = fills
        .iter()
        .filter_map(|(revision, index)| Some(((*revision, false, 0), ops[(*index)?].id)));
    let mut all: Vec<_> = completed.chain(filled).collect();
    all.dyn_sort();
    all.into_iter().map(|(_, id)| id).collect()
}

/// Builds the failure for a response that contains a value that no write can have produced.
fn impossible(ops: &[CompletedOp], log: &Log, why: &Impossible) -> CheckFailure {
    let Impossible {
        revision, since, ..
    } = *why;
    let index = |row: u32| log.op_indices[row as usize] as usize;
    let culprit = index(why.row);
    let op = &ops[culprit];
    let key = log.keys.text(why.key);
    let holds = if why.value == NONE {
        "absent".to_string()
    } else {
        log.values.text(why.value)
    };
    let summary = format!(
        "{}, but no order of the writes makes the value of {key} {holds} at revision {revision}",
        describe_op(op)
    );
    let wrote = |o: &&CompletedOp| {
        let claims = o.position == Some(since);
        claims && o.changes().iter().any(|c| c.key == key)
    };
    let last = ops.iter().find(wrote);
    let mut details: Vec<String> = last
        .map(|o| format!("revision {since}: {}", describe_op(o)))
        .into_iter()
        .collect();
    details.push(format!(
        "at revision {since}, {key} differed from the response, and no write of unknown outcome \
         can have changed the key by revision {revision}"
    ));
    if why.filled.as_ref().is_some_and(|filled| !filled.is_empty()) {
        details.push(
            "the state shown assumes one possible order of the writes of unknown outcome"
                .to_string(),
        );
    }
    let ids = last.map(|o| o.id).into_iter().chain([op.id]).collect();
    let kind = if matches!(op.ask, Op::Range { at: Some(_), .. }) {
        "wrong-historical-read"
    } else {
        "wrong-answer"
    };
    let step = |(revision, row): &(u64, u32)| Step {
        revision: *revision,
        op: (*row != NONE).then(|| index(*row)),
        invoked_at: 0,
    };
    let paths: Vec<Vec<Step>> = why
        .filled
        .iter()
        .map(|filled| filled.iter().map(step).collect())
        .collect();
    CheckFailure::Invalid(Box::new(Contradiction {
        path_count: paths.len(),
        paths,
        ..contradiction(ops, culprit, kind, summary, (details, ids), revision)
    }))
}

/// Returns the highest revision that clients had observed before the first operation on a lease, a
/// wait queue or another shard was invoked. Such operations can have consumed only higher
/// revisions.
pub(super) fn external_floor(ops: &[CompletedOp], out_of_model: &OutOfModel) -> u64 {
    ops.iter()
        .filter(|op| op.ended_at < out_of_model.first_invoked_at)
        .filter_map(|op| op.position)
        .max()
        .unwrap_or(0)
}

/// Runs the exact search for a linearization. If `brief` is true, the search has a small limit on
/// the number of writes that it tries.
///
/// # Errors
/// If the history is not linearizable, or the search exceeds its limits.
pub(super) fn search(
    ops: &[CompletedOp],
    out_of_model: &OutOfModel,
    brief: bool,
    watchdog: Watchdog<'_>,
) -> Result<Fills, CheckFailure> {
    let fills = Engine::new(ops, out_of_model)?.replay(brief, watchdog)?;
    Ok(fills
        .into_iter()
        .map(|step| (step.revision, step.op))
        .collect())
}

fn is_unknown<T>(found: &Result<T, CheckFailure>) -> bool {
    matches!(found, Err(CheckFailure::Unknown(_)))
}

/// Builds a contradiction for the response of `ops[culprit]`. `until` is the last revision for
/// which a consistent store exists.
fn contradiction(
    ops: &[CompletedOp],
    culprit: usize,
    kind: &'static str,
    summary: String,
    (details, ids): (Vec<String>, Vec<OpId>),
    until: u64,
) -> Contradiction {
    let witness = Witness {
        kind,
        summary,
        details,
        at: end_time(&ops[culprit]),
        ops: ids,
        hosts: Default::default(),
        surviving: vec![],
        blame: None,
    };
    Contradiction {
        witness,
        culprit,
        until,
        paths: vec![],
        path_count: 0,
    }
}

fn end_time(op: &CompletedOp) -> SimTime {
    if let OpEnd::Ok(at, _) | OpEnd::Fail(at) = op.end {
        at
    } else {
        op.invoked
    }
}

fn describe_op(op: &CompletedOp) -> String {
    let response = op
        .output()
        .map_or("unknown outcome".to_string(), Output::to_string);
    let revision = op
        .position
        .map_or(String::new(), |r| format!(" at revision {r}"));
    format!(
        "{} {} by {} returned `{response}`{revision}",
        op.id, op.ask, op.client
    )
}

#[cfg(test)]
mod tests;
