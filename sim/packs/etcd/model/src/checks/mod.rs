//! What an etcd-style service promises. Each checker decides one promise, from what clients and nodes observed.

mod durable;
pub mod generate;
mod greeting;
pub(crate) mod lease;
pub mod linearizable;
mod membership;
mod mutual_exclusion;
mod out_of_model;
mod raft;
mod revisions;
mod sessions;
pub(crate) mod shards;
mod watch;
mod writes;

use crate::ops::View;
pub(crate) use squall_judge::{Checker, Verdict, Witness};

/// Every checker, in the order of reports.
pub static ALL: &[Checker] = &[
    linearizable::CHECKER,
    durable::CHECKER,
    revisions::CHECKER,
    sessions::CHECKER,
    watch::CHECKER,
    lease::CHECKER,
    mutual_exclusion::CHECKER,
    membership::CHECKER,
    greeting::CHECKER,
    raft::CHECKER,
    shards::CHECKER,
];

/// Whether a checker has anything to decide.
fn applies(view: &squall_history::View<'_>, applies: impl FnOnce(&View<'_>) -> bool) -> bool {
    View::of(view, applies).unwrap_or(false)
}

/// A checker's verdict on each shard by itself, where the data is in several: what goes by revisions is promised there.
fn verdict_of_shards(
    view: &squall_history::View<'_>,
    check: impl Fn(&View<'_>) -> Verdict,
) -> Verdict {
    let mut unknown = None;
    let judged = View::of_shards(view, |view, shard| match check(view) {
        Verdict::Valid => None,
        Verdict::Unknown(why) => {
            unknown.get_or_insert(Verdict::Unknown(why));
            None
        }
        Verdict::Invalid(mut witness) => {
            witness
                .details
                .extend(shard.map(|shard| format!("shard {shard}, judged by itself")));
            Some(Verdict::Invalid(witness))
        }
    });
    match judged {
        Some(wrong) => wrong.or(unknown).unwrap_or(Verdict::Valid),
        None => Verdict::Unknown("the history is another service's".to_string()),
    }
}

/// A checker's verdict.
fn verdict(view: &squall_history::View<'_>, check: impl FnOnce(&View<'_>) -> Verdict) -> Verdict {
    View::of(view, check)
        .unwrap_or_else(|| Verdict::Unknown("the history is another service's".to_string()))
}
