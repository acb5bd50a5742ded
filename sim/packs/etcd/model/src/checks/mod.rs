//! The checkers for an etcd-style service. Each verifies one property of a history.

mod durable;
mod facts;
pub mod generate;
mod greeting;
mod kv_api;
pub(crate) mod lease;
pub mod linearizable;
mod membership;
mod metadata;
mod mutual_exclusion;
mod out_of_model;
mod private;
mod progress;
mod raft;
mod revisions;
#[cfg(test)]
mod script;
mod sessions;
pub(crate) mod shards;
mod slack;
#[cfg(test)]
mod testing;
mod watch;
mod writes;

use crate::ops::{CompletedOp, OpEnd, View};
pub use metadata::leaderless_report;
pub(crate) use squall_judge::{Checker, Verdict, Witness};

/// All checkers, in the order in which reports list them.
pub static ALL: &[Checker] = &[
    linearizable::CHECKER,
    durable::CHECKER,
    revisions::CHECKER,
    kv_api::CHECKER,
    sessions::CHECKER,
    watch::CHECKER,
    lease::CHECKER,
    mutual_exclusion::CHECKER,
    membership::CHECKER,
    metadata::CHECKER,
    greeting::CHECKER,
    raft::CHECKER,
    shards::CHECKER,
    progress::CHECKER,
];

/// Returns a witness for a violation that involves `ops`, at the time of their last response.
fn witness(kind: &'static str, ops: &[&CompletedOp], summary: String) -> Witness {
    let end = |op: &&CompletedOp| match op.end {
        OpEnd::Ok(at, _) | OpEnd::Fail(at) => at,
        OpEnd::Open => op.invoked,
    };
    let at = ops.iter().map(end).max().unwrap_or_default();
    let ids = ops.iter().map(|op| op.id).collect();
    Witness::new(kind, at, ids, summary)
}

/// Returns whether a checker applies to the history, by calling `applies` on the typed view.
/// Returns false for a history from another service.
fn applies(view: &squall_history::View<'_>, applies: impl FnOnce(&View<'_>) -> bool) -> bool {
    View::with_typed(view, applies).unwrap_or(false)
}

/// Runs `check` on each shard separately, because revisions are only ordered within a shard. An
/// unsharded history is checked as a whole.
fn check_each_shard(
    view: &squall_history::View<'_>,
    check: impl Fn(&View<'_>) -> Verdict,
) -> Verdict {
    let mut unknown = None;
    let result = View::find_in_shards(view, |view, shard| match check(view) {
        Verdict::Valid => None,
        Verdict::Unknown(why) => {
            unknown.get_or_insert(Verdict::Unknown(why));
            None
        }
        Verdict::Invalid(mut witness) => {
            witness.details.extend(shard.map(|shard| {
                format!("the violation is in shard {shard}; each shard is checked separately")
            }));
            Some(Verdict::Invalid(witness))
        }
    });
    match result {
        Some(invalid) => invalid.or(unknown).unwrap_or(Verdict::Valid),
        None => Verdict::Unknown("the history is not from an etcd-style service".to_string()),
    }
}

/// Runs `check` on the whole history, without splitting the history into shards.
fn verdict(view: &squall_history::View<'_>, check: impl FnOnce(&View<'_>) -> Verdict) -> Verdict {
    View::with_typed(view, check).unwrap_or_else(|| {
        Verdict::Unknown("the history is not from an etcd-style service".to_string())
    })
}
