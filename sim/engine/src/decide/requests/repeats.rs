//! Finds the changes, such as a refund, that an additional success of `PUT` or `DELETE` has repeated.
//!
//! Those methods may succeed although no serial order lets them, but only if that has no effect.

use squall_history::internal::{ResendRecord, Status, StoreCount};
use squall_scenario::internal::requests::Resend;

fn has_additional_success(resend: &Resend, run: &ResendRecord, reference: &ResendRecord) -> bool {
    let [together, in_turn] = [run, reference].map(|it| {
        it.answers
            .each_ref()
            .map(|it| it.as_ref().map(|it| it.status))
    });
    let is_additional = |status: Status| {
        let [together, in_turn] =
            [together, in_turn].map(|all| all.iter().filter(|it| **it == Some(status)).count());
        status.is_success() && together > in_turn
    };
    let mut steps = resend.pair().into_iter().flatten().zip(together);
    resend.with.is_some()
        && in_turn.iter().all(Option::is_some)
        && steps.any(|(step, status)| {
            ["PUT", "DELETE"].contains(&step.method()) && status.is_some_and(is_additional)
        })
}

/// Returns the first kind of change whose counts in the run and in the reference satisfy `is_repeated`.
fn find<'r>(
    resend: &Resend,
    [run, reference]: [&'r ResendRecord; 2],
    is_repeated: fn([StoreCount; 2]) -> bool,
) -> Option<(&'r String, [StoreCount; 2])> {
    has_additional_success(resend, run, reference).then_some(())?;
    let in_turn = |kind| reference.stores.get(kind).copied().unwrap_or_default();
    let mut all = run
        .stores
        .iter()
        .map(|(kind, own)| (kind, [*own, in_turn(kind)]));
    all.find(|it| is_repeated(it.1))
}

/// Returns a kind of change that has certainly been repeated, with its counts in the run and in the reference.
pub(super) fn certain(
    resend: &Resend,
    run: &ResendRecord,
    reference: &ResendRecord,
) -> Option<(String, [usize; 2])> {
    // A change that the reference never makes may be background work.
    let is_repeated =
        |[own, other]: [StoreCount; 2]| other.certain > 0 && own.certain > other.possible;
    let (kind, counts) = find(resend, [run, reference], is_repeated)?;
    Some((kind.clone(), counts.map(|it| it.certain)))
}

/// Returns the reason why a run that matches `reference` may still have repeated a change.
pub(super) fn doubt(
    resend: &Resend,
    run: &ResendRecord,
    reference: &ResendRecord,
) -> Option<String> {
    // Equal counts prove little: a refusal may log where a success pays, and one write may hold two changes.
    let may_be_repeated = |[own, other]: [StoreCount; 2]| {
        own.possible > own.certain || own.possible > other.possible.min(1)
    };
    let (kind, _) = find(resend, [run, reference], may_be_repeated)?;
    let mut names = resend.pair()?.map(|it| it.name()).to_vec();
    names.dedup();
    Some(format!(
        "{} had more successes than in turn, and the call `{kind}` may have repeated a change",
        names.join(" with ")
    ))
}
