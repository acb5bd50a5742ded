//! Reduces a non-linearizable history with revisions to a small counterexample.
//!
//! A call is removed in one of two ways, and neither can make a linearizable history invalid. A
//! read is *dropped*. A call that may write is *relaxed*: its outcome is treated as unknown, so it
//! may have taken effect at any time after its invocation, or never.
//!
//! The result is 1-minimal: without any one of its calls, the history is linearizable or the
//! bounded search is inconclusive.

use super::{
    log::Log,
    quick::{ReplayFailure, find_linearization},
    revision::{CheckFailure, WATCHDOG_INTERVAL, check_history, external_floor, order, search},
};
use crate::checks::out_of_model::OutOfModel;
use crate::ops::{Changes as _, CompletedOp, Op, OpEnd, OpId, Output};
use squall_collections::LookupSet;
use squall_linear::{CallId, PartialLinearization, Progress, frontier::Watchdog};
use std::collections::BTreeSet;

/// The work limits for a minimization.
#[derive(Clone, Copy, Debug)]
pub(super) struct Effort {
    /// The maximum number of operations to scan, summed over all subsets of the history that are
    /// tried.
    operations: usize,
    /// The maximum number of revisions to replay, summed over all subsets of the history that are
    /// tried.
    visits: u64,
    /// Whether to spend more work on minimizing. If true, each subset gets a full search instead of
    /// a brief one, and the whole history is minimized if the conflicting operations alone show no
    /// violation.
    thorough: bool,
}

impl Effort {
    /// Limits that allow a few milliseconds of work, for checking many histories.
    pub(super) const LOW: Effort = Effort {
        operations: 200_000,
        visits: 10_000,
        thorough: false,
    };
    /// Limits that allow about a second of work, for checking a single history on request.
    pub(super) const HIGH: Effort = Effort {
        operations: 2_000_000,
        visits: 400_000,
        thorough: true,
    };
}

/// The maximum number of revisions to replay when checking one subset of the history.
const MAX_VISITS_PER_SUBSET: u64 = 20_000;

/// A subset of a history that is not linearizable by itself.
#[derive(Default)]
pub(super) struct MinimalCore {
    /// The calls in the subset, in order of invocation. Empty if no subset was found within the
    /// work limits.
    pub(super) calls: Vec<OpId>,
    /// The number of writes outside the subset, which are treated as if their outcomes were
    /// unknown.
    pub(super) relaxed: usize,
    /// Whether the minimization finished within its limits, so that every remaining call is needed
    /// to show the violation.
    pub(super) one_minimal: bool,
    /// A linearization of all calls except the last, if there is one.
    pub(super) surviving: Option<PartialLinearization>,
}

/// Finds a small non-linearizable subset of `ops`, starting from the operations in `conflict`.
/// Stops early if `effort` is exhausted or `watchdog` returns false.
pub(super) fn minimize(
    ops: &[CompletedOp],
    out_of_model: &OutOfModel,
    conflict: &[OpId],
    effort: Effort,
    watchdog: Watchdog<'_>,
) -> MinimalCore {
    if ops.len() > PROJECTION_THRESHOLD
        && let Some(projected) = Projected::of(ops, out_of_model, conflict)
    {
        let mut small = minimize(
            &projected.ops,
            &projected.out_of_model,
            conflict,
            effort,
            watchdog,
        );
        small.relaxed += projected.left_out;
        // The violation may depend on other keys, so a thorough run continues with the whole
        // history.
        if !small.calls.is_empty() || !effort.thorough {
            return small;
        }
    }
    let mut checker = SubsetChecker {
        ops,
        out_of_model,
        budget: effort,
        watchdog,
    };
    let conflict: LookupSet<OpId> = conflict.iter().copied().collect();
    let completed = |i: &usize| matches!(ops[*i].end, OpEnd::Ok(..));
    let all: Vec<usize> = (0..ops.len()).filter(completed).collect();
    let mut kept: Vec<usize> = all
        .iter()
        .copied()
        .filter(|i| conflict.contains(&ops[*i].id))
        .collect();
    if !checker.is_not_linearizable(&kept) {
        if !effort.thorough || !checker.is_not_linearizable(&all) {
            return MinimalCore::default();
        }
        kept = all;
    }
    // Try removing chunks of half the calls, then a quarter, and so on, until no single call can be
    // removed.
    let mut chunk = kept.len().div_ceil(2);
    loop {
        let (before, mut at) = (kept.len(), 0);
        while at < kept.len() && kept.len() > 1 {
            let rest: Vec<usize> = kept[..at]
                .iter()
                .chain(&kept[(at + chunk).min(kept.len())..])
                .copied()
                .collect();
            if checker.is_not_linearizable(&rest) {
                kept = rest
            } else {
                at += chunk
            }
        }
        match chunk {
            0 | 1 if kept.len() == before => break,
            0 | 1 => {}
            _ => chunk /= 2,
        }
    }
    let relaxed = checker.relaxed(&kept).len() - kept.len();
    let surviving = checker.surviving(&kept);
    MinimalCore {
        surviving,
        calls: kept.iter().map(|i| ops[*i].id).collect(),
        relaxed,
        one_minimal: checker.budget.operations > 0 && checker.budget.visits > 0,
    }
}

/// A history with more than this many operations is restricted to the keys of the violation before
/// it is minimized.
const PROJECTION_THRESHOLD: usize = 20_000;

/// A history restricted to some of its keys. The checker lets the omitted writes explain revisions
/// that no remaining write created, so a linearizable history stays linearizable.
struct Projected {
    ops: Vec<CompletedOp>,
    out_of_model: OutOfModel,
    /// The number of omitted operations that may have written.
    left_out: usize,
}

impl Projected {
    /// Restricts `ops` to the keys that the operations in `about` access. Returns `None` if no
    /// operation would be omitted.
    fn of(ops: &[CompletedOp], out_of_model: &OutOfModel, about: &[OpId]) -> Option<Projected> {
        let about: LookupSet<OpId> = about.iter().copied().collect();
        let mut keys: BTreeSet<&str> = BTreeSet::new();
        for op in ops.iter().filter(|op| about.contains(&op.id)) {
            match &op.ask {
                Op::Range { prefix, .. } => {
                    let changed = ops.iter().flat_map(CompletedOp::changes).map(|c| c.key);
                    keys.extend(changed.filter(|key| key.starts_with(prefix.as_str())));
                    if let Some(Output::Ranged { kvs }) = op.output() {
                        keys.extend(kvs.iter().map(|kv| kv.key.as_str()));
                    }
                }
                request => keys.extend(request.keys()),
            }
        }
        // Include either all of a transaction's keys or none.
        loop {
            let before = keys.len();
            for op in ops.iter().filter(|op| matches!(op.ask, Op::Txn { .. })) {
                let own = op.ask.keys();
                if own.iter().any(|key| keys.contains(key)) {
                    keys.extend(own);
                }
            }
            if keys.len() == before {
                break;
            }
        }
        let mut projected = Projected {
            ops: vec![],
            out_of_model: out_of_model.clone(),
            left_out: 0,
        };
        for op in ops.iter().filter(|op| !matches!(op.end, OpEnd::Fail(_))) {
            let mut op = match &op.ask {
                Op::Range { prefix, .. }
                    if keys.iter().any(|key| key.starts_with(prefix.as_str())) =>
                {
                    op.clone()
                }
                Op::Range { .. } => continue,
                request if request.keys().iter().any(|key| keys.contains(key)) => op.clone(),
                request if request.may_write() => {
                    projected.left_out += 1;
                    projected.out_of_model.max_unclaimed += 1;
                    projected.out_of_model.first_invoked_at =
                        projected.out_of_model.first_invoked_at.min(op.invoked_at);
                    continue;
                }
                _ => continue,
            };
            if let OpEnd::Ok(_, Output::Ranged { kvs }) = &mut op.end {
                kvs.retain(|kv| keys.contains(kv.key.as_str()));
            }
            projected.ops.push(op);
        }
        (projected.ops.len() < ops.len()).then_some(projected)
    }
}

struct SubsetChecker<'o, 'w> {
    ops: &'o [CompletedOp],
    out_of_model: &'o OutOfModel,
    /// The amount of work that is still allowed. Its `operations` field drops to 0 as soon as any
    /// limit is exceeded.
    budget: Effort,
    watchdog: Watchdog<'w>,
}

impl SubsetChecker<'_, '_> {
    /// Returns the operations in `kept`, plus every other write with its outcome changed to
    /// unknown. Omits writes that were invoked after all of `kept` had returned, because they
    /// cannot affect the verdict.
    fn relaxed(&self, kept: &[usize]) -> Vec<CompletedOp> {
        let end = kept
            .iter()
            .map(|i| self.ops[*i].ended_at)
            .max()
            .unwrap_or(0);
        let kept: LookupSet<usize> = kept.iter().copied().collect();
        let relaxed = |(i, op): (usize, &CompletedOp)| match op.end {
            OpEnd::Ok(..) if kept.contains(&i) => Some(op.clone()),
            OpEnd::Ok(..) | OpEnd::Open if op.ask.may_write() && op.invoked_at < end => {
                Some(CompletedOp {
                    end: OpEnd::Open,
                    ended_at: usize::MAX,
                    position: None,
                    ..op.clone()
                })
            }
            _ => None,
        };
        self.ops.iter().enumerate().filter_map(relaxed).collect()
    }

    /// Returns a linearization of the calls in `kept`, excluding the call that returned last.
    /// Returns `None` if none is found.
    fn surviving(&mut self, kept: &[usize]) -> Option<PartialLinearization> {
        let last = kept.iter().copied().max_by_key(|i| self.ops[*i].ended_at)?;
        let others: Vec<usize> = kept.iter().copied().filter(|i| *i != last).collect();
        if others.is_empty() || self.budget.operations == 0 {
            return None;
        }
        let (ops, mut spent) = (self.relaxed(&others), 0);
        let mut bounded = |progress: Progress| {
            spent += WATCHDOG_INTERVAL;
            spent < MAX_VISITS_PER_SUBSET && (self.watchdog)(progress)
        };
        check_history(&ops, self.out_of_model, &mut bounded).ok()?;
        let completed: Vec<CompletedOp> = others.iter().map(|i| self.ops[*i].clone()).collect();
        let revision = completed.iter().filter_map(|op| op.position).max()?;
        let order = order(&completed, &vec![])
            .into_iter()
            .map(|id| CallId(id.0))
            .collect();
        Some(PartialLinearization {
            order,
            leaves: format!("revision {revision}"),
        })
    }

    fn is_not_linearizable(&mut self, kept: &[usize]) -> bool {
        if kept.is_empty() {
            return false;
        }
        let may_continue = self.budget.visits > 0
            && (self.watchdog)(Progress {
                visits: 0,
                bytes: 0,
                events: 0,
            });
        self.budget.operations =
            self.budget.operations.saturating_sub(self.ops.len()) * usize::from(may_continue);
        if self.budget.operations == 0 {
            return false;
        }
        let ops = self.relaxed(kept);
        let log = Log::of(&ops);
        match log.map_or(Err(ReplayFailure::Unsure), |log| {
            find_linearization(
                &log,
                self.out_of_model,
                external_floor(&ops, self.out_of_model),
                self.watchdog,
            )
        }) {
            Ok(_) => false,
            Err(ReplayFailure::Impossible(_)) => true,
            Err(ReplayFailure::Stopped(_)) => {
                self.budget.operations = 0;
                false
            }
            Err(ReplayFailure::Unsure) => {
                let (allowed, mut spent) = (self.budget.visits.min(MAX_VISITS_PER_SUBSET), 0);
                let mut bounded = |progress: Progress| {
                    spent += WATCHDOG_INTERVAL;
                    spent < allowed && (self.watchdog)(progress)
                };
                let found = search(&ops, self.out_of_model, !self.budget.thorough, &mut bounded);
                self.budget.visits = self.budget.visits.saturating_sub(spent);
                matches!(found, Err(CheckFailure::Invalid(_)))
            }
        }
    }
}
