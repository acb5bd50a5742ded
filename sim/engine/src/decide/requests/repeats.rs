//! Finds the changes, such as a refund, that an additional success of `PUT` or `DELETE` has repeated.
//!
//! Those methods may succeed although no serial order lets them, but only if that has no effect.
//! A request that fails must have none either.
//!
//! A kind of change is certainly repeated if it takes effect in turn, and more often in the pair.
//! The run is undecided if a call has an unknown effect, or if a kind of change takes effect only
//! in the pair, or twice both in the pair and in turn. After a failed request, it is undecided if
//! a change takes effect more often than in turn, unless background work has only moved, or if a
//! file that the requests write in turn keeps more writes.

use squall_history::{Answer, ResendRecord, Status, StoreCount};
use squall_scenario::requests::Resend;

fn has_additional_success(resend: &Resend, run: &ResendRecord, reference: &ResendRecord) -> bool {
    let [together, in_turn] = [run, reference].map(|record| {
        record
            .answers
            .each_ref()
            .map(|answer| answer.as_ref().map(|answer| answer.status))
    });
    let is_additional = |status: Status| {
        let [together, in_turn] = [together, in_turn]
            .map(|all| all.iter().filter(|other| **other == Some(status)).count());
        status.is_success() && together > in_turn
    };
    let mut steps = resend.pair().into_iter().flatten().zip(together);
    resend.with.is_some()
        && in_turn.iter().all(Option::is_some)
        && steps.any(|(step, status)| {
            ["PUT", "DELETE"].contains(&step.method()) && status.is_some_and(is_additional)
        })
}

/// A kind of change, with its counts in the run and in the reference.
pub(super) struct Counted<'r> {
    pub(super) kind: &'r String,
    pub(super) counts: [StoreCount; 2],
}

/// Returns the first kind of change whose counts in the run and in the reference satisfy `is_repeated`.
fn find(
    [run, reference]: [&ResendRecord; 2],
    is_repeated: fn([StoreCount; 2]) -> bool,
) -> Option<Counted<'_>> {
    let in_turn = |kind| reference.stores.get(kind).copied().unwrap_or_default();
    let mut all = run.stores.iter().map(|(kind, own)| Counted {
        kind,
        counts: [*own, in_turn(kind)],
    });
    all.find(|counted| is_repeated(counted.counts))
}

fn is_repeated([own, other]: [StoreCount; 2]) -> bool {
    // A change that the reference never makes may be background work.
    other.certain > 0 && own.certain > other.possible
}

fn may_be_repeated([own, other]: [StoreCount; 2]) -> bool {
    // Equal counts prove little: a refusal may log where a success pays, and one write may hold two changes.
    own.possible > own.certain || own.possible > other.certain.min(1)
}

fn may_be_left_over([own, other]: [StoreCount; 2]) -> bool {
    // Background work that runs during a hold comes after the responses in the reference.
    let has_only_moved = own.certain + own.deferred == other.certain + other.deferred;
    // The reference's other doubtful calls must not excuse a certain one.
    own.certain > other.certain && !has_only_moved
}

/// Returns a kind of change that has certainly been repeated.
pub(super) fn certain<'r>(
    resend: &Resend,
    run: &'r ResendRecord,
    reference: &'r ResendRecord,
) -> Option<Counted<'r>> {
    if !has_additional_success(resend, run, reference) {
        return None;
    }
    find([run, reference], is_repeated)
}

/// Returns the reason why a run that matches `reference` may still have repeated a change.
pub(super) fn doubt(
    resend: &Resend,
    run: &ResendRecord,
    reference: &ResendRecord,
) -> Option<String> {
    let mut names = resend.pair()?.map(|step| step.name()).to_vec();
    names.dedup();
    let names = names.join(" with ");
    if has_additional_success(resend, run, reference) {
        let Counted { kind, .. } = find([run, reference], may_be_repeated)?;
        return Some(format!(
            "{names} got a success status that it does not get in turn, and `{kind}` may have \
             repeated a change. Check that call, or reject the request that loses"
        ));
    }
    let has_failed = |answer: &Answer| !answer.status.is_success();
    if resend.with.is_none() || !run.answers.iter().flatten().any(has_failed) {
        return None;
    }
    let Some(Counted {
        kind,
        counts: [own, other],
    }) = find([run, reference], may_be_left_over)
    else {
        let counts = |(path, own): (&String, &usize)| {
            Some((path.clone(), *own, *reference.file_writes.get(path)?))
        };
        let (path, own, other) = run
            .file_writes
            .iter()
            .filter_map(counts)
            .find(|(_, own, other)| own > other)?;
        return Some(format!(
            "{names} had a request that failed, and more writes to `{path}` than in turn ({own} instead \
             of {other}). Unless that file is a log, check whether the failed request has left a change behind"
        ));
    };
    Some(format!(
        "{names} had a request that failed, and more calls of `{kind}` than in turn ({} instead of \
         {}). Check whether the failed request has left that change behind",
        own.certain, other.certain
    ))
}
