//! Tests whether a failure has a given signature, with far fewer runs than finding its cause takes.

use super::{
    bench::{Bench, under},
    files::surviving,
    signature::{RESTART, class_of, is_on_ladder, rank, weakened, without},
};
use crate::lab::series::Halt;
use squall_report::internal::Signature;
use squall_scenario::{
    Plan, ScheduledFault,
    internal::need::{LOAD, POWER_LOSS},
};

/// The number of timings under which the run may fail with only the signature's faults.
const TIMINGS: u64 = 3;

/// Returns `plan` without the faults that would give it another signature, or `None` if it then
/// lacks one that `signature` needs.
pub(super) fn restricted(plan: &Plan, signature: &Signature) -> Option<Plan> {
    let ladder = signature.needs.iter().filter(|it| is_on_ladder(it));
    let highest = ladder.map(|it| rank(it)).max().unwrap_or(rank(LOAD));
    let mut plan = plan.clone();
    for class in [POWER_LOSS, RESTART] {
        if rank(class) > highest {
            plan = weakened(&plan, class).unwrap_or(plan);
        }
    }
    let is_foreign = |it: &ScheduledFault| {
        rank(class_of(it)) > highest && !signature.needs.contains(class_of(it))
    };
    let plan = without(&plan, is_foreign)?;
    let has = |class: &String| plan.faults.iter().any(|it| class_of(it) == class);
    signature.needs.iter().all(has).then_some(plan)
}

/// Returns whether the failure of `plan` needs all that `signature` names, and nothing else that a
/// signature could name.
pub(super) fn has_signature(
    bench: &mut Bench<'_>,
    plan: &Plan,
    signature: &Signature,
) -> Result<bool, Halt> {
    let Some(mut failing) = restricted(plan, signature) else {
        return Ok(false);
    };
    if failing.faults != plan.faults {
        let candidate = failing.clone();
        for number in 0.. {
            if number == TIMINGS {
                return Ok(false);
            }
            failing = under(&candidate, number);
            if bench.fails(failing.clone())? {
                break;
            }
        }
    }
    for class in &signature.needs {
        let cured = match class == POWER_LOSS && !signature.files.is_empty() {
            true => Some(surviving(plan, &signature.files)),
            false => weakened(&failing, class)
                .filter(|_| is_on_ladder(class))
                .or_else(|| without(&failing, |it| class_of(it) == class)),
        };
        if cured.map_or(Ok(true), |plan| bench.fails(plan))? {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Returns the order in which signatures are tested. A cure by files takes one run, and excludes the
/// others. Among those, a run is filed under the weakest.
pub(super) fn order(signature: &Signature) -> impl Ord + use<> {
    let ranks = signature.needs.iter().map(|it| rank(it));
    (
        signature.files.is_empty(),
        ranks.sum::<usize>(),
        signature.files.len(),
    )
}
