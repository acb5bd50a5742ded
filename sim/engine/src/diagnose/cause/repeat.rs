//! Tests whether a failure has a given bug, with far fewer runs than finding its cause takes. A bug
//! that release 75e0ba9b stored has no place, and is tested by its needs.
//!
//! A failure repeats a bug if it still fails without the faults that lead to other places, and
//! passes without those that lead to this one.

use super::{
    bench::{Bench, under},
    files::surviving,
    place,
    signature::{
        RESTART, all_faults, class_of, has_same_faults, is_on_ladder, rank, replaced, weakened,
        without,
    },
};
use crate::lab::series::Halt;
use squall_report::{Place, Signature};
use squall_scenario::{
    Plan, ScheduledFault,
    faults::need::{LOAD, POWER_LOSS},
};

/// The number of timings under which the run may fail with only the signature's faults.
const TIMINGS: u64 = 3;

/// The class that release 75e0ba9b gave all failpoints.
const FAILPOINT: &str = "failpoint";

fn is_of(fault: &ScheduledFault, class: &str) -> bool {
    class_of(fault) == class || (class == FAILPOINT && fault.fault.kind() == FAILPOINT)
}

/// Returns `plan` with weaker faults in place of those of `class`, or else without them.
fn lacking(plan: &Plan, class: &str) -> Option<Plan> {
    let mut plan = plan.clone();
    while let Some(weaker) = weakened(&plan, class).filter(|_| is_on_ladder(class)) {
        plan = weaker;
    }
    without(&plan, |fault| is_of(fault, class))
}

/// Returns `plan` without the faults that would give it another signature, or `None` if it then
/// lacks one that `signature` needs.
pub(super) fn restricted(plan: &Plan, signature: &Signature) -> Option<Plan> {
    if signature.place.contains(&Place::Rule) {
        return Some(plan.clone());
    } else if !signature.place.is_empty() {
        return place::restricted(plan, &signature.place);
    }
    let ladder = signature.needs.iter().filter(|class| is_on_ladder(class));
    let highest = ladder.map(|class| rank(class)).max().unwrap_or(rank(LOAD));
    let is_listed =
        |fault: &ScheduledFault| signature.needs.iter().any(|class| is_of(fault, class));
    let mut plan = plan.clone();
    for class in [POWER_LOSS, RESTART] {
        if rank(class) > highest && (class != RESTART || plan.nodes() > 1) {
            let weaker = |fault: &ScheduledFault| {
                fault
                    .fault
                    .weaker()
                    .filter(|_| class_of(fault) == class && !is_listed(fault))
            };
            plan = replaced(&plan, weaker).unwrap_or(plan);
        }
    }
    let is_foreign = |fault: &ScheduledFault| rank(class_of(fault)) > highest && !is_listed(fault);
    let plan = without(&plan, is_foreign)?;
    let has = |class: &String| all_faults(&plan).iter().any(|fault| is_of(fault, class));
    signature.needs.iter().all(has).then_some(plan)
}

/// Returns whether the failure of `plan` needs all that `signature` names, and nothing else that a
/// signature could name.
pub(super) fn has_signature(
    bench: &mut Bench<'_>,
    plan: &Plan,
    signature: &Signature,
) -> Result<bool, Halt> {
    if !signature.place.is_empty() {
        return place::has_place(bench, plan, &signature.place);
    }
    let Some(mut failing) = restricted(plan, signature) else {
        return Ok(false);
    };
    if !has_same_faults(&failing, plan) {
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
        let cured = if class == POWER_LOSS && !signature.files.is_empty() {
            Some(surviving(plan, &signature.files))
        } else {
            lacking(&failing, class)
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
    let ranks = signature.needs.iter().map(|class| rank(class));
    let sites = signature.lost_sites();
    let parts = signature
        .place
        .iter()
        .filter(|part| part.is_testable())
        .count();
    (sites.is_empty(), ranks.sum::<usize>(), parts, sites.len())
}
