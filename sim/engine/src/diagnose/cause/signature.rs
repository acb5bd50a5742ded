//! Reduces the faults that a run needs to the classes that all runs with its bug share.

use squall_collections::Collect;
use squall_history::ExamPart;
use squall_scenario::{
    Plan, ScheduledFault,
    faults::{
        Fault,
        need::{KILL, LOAD, OUTAGE, POWER_LOSS, RESET, STALL, STOP},
    },
    shrink::with_faults,
};
use std::collections::BTreeSet;

/// The class of kills and graceful stops.
pub(super) const RESTART: &str = "restart";

/// The general classes, from the weakest to the strongest.
const LADDER: [&str; 6] = [LOAD, OUTAGE, STALL, RESET, RESTART, POWER_LOSS];

/// Returns the class of a fault's need.
pub(super) fn class(need: &str) -> &str {
    match need {
        KILL | STOP => RESTART,
        other => other,
    }
}

/// Returns the position of a class on the ladder. All other classes have one rank above it.
pub(super) fn rank(class: &str) -> usize {
    let position = LADDER.iter().position(|rung| *rung == class);
    position.unwrap_or(LADDER.len())
}

pub(super) fn is_on_ladder(class: &str) -> bool {
    LADDER.contains(&class)
}

/// Returns the classes in the signature of a run with these needs. Of those on the ladder, only the
/// highest counts: the others vary between runs with one bug, because they only set the scene.
pub(super) fn classes<'n>(needs: impl IntoIterator<Item = &'n str>) -> BTreeSet<String> {
    let all = needs.into_iter().map(class).filter(|class| *class != LOAD);
    let (ladder, others): (Vec<_>, Vec<_>) = all.partition(|class| is_on_ladder(class));
    let highest = ladder.into_iter().max_by_key(|class| rank(class));
    others
        .into_iter()
        .chain(highest)
        .map(String::from)
        .collect_set()
}

pub(super) fn class_of(fault: &ScheduledFault) -> &'static str {
    class(fault.fault.need())
}

/// Returns `plan` without the faults that `is_removed` selects, or `None` if another needs them.
pub(super) fn without(plan: &Plan, is_removed: impl Fn(&ScheduledFault) -> bool) -> Option<Plan> {
    let removed = Vec::from_iter(plan.exam_faults().into_iter().filter(&is_removed));
    let is_kept = |part: ExamPart| {
        removed
            .iter()
            .all(|fault| fault.id != Some(part.fault().id))
    };
    with_faults(&plan.retaining_exam(is_kept), |index| {
        !is_removed(&plan.faults[index])
    })
}

/// Returns the faults of `plan`, and then the restarts of its exam, which experiments treat alike.
pub(super) fn all_faults(plan: &Plan) -> Vec<ScheduledFault> {
    [plan.faults.clone(), plan.exam_faults()].concat()
}

/// Returns whether two plans have the same faults, and the same restarts in their exams.
pub(super) fn has_same_faults(plan: &Plan, other: &Plan) -> bool {
    plan.faults == other.faults && plan.exam() == other.exam()
}

/// Returns `plan` with each fault for which `replace` has another. Returns `None` if there is none.
pub(super) fn replaced(
    plan: &Plan,
    replace: impl Fn(&ScheduledFault) -> Option<Box<dyn Fault>>,
) -> Option<Plan> {
    // The only replacement for a part of the exam is a restart in place of the power loss.
    let mut is_changed = plan
        .exam_faults()
        .iter()
        .any(|fault| replace(fault).is_some());
    let mut parts = plan.exam();
    if is_changed {
        parts.retain(|part| !part.restarts());
        parts.push(ExamPart::Restart);
    }
    let mut scenario = plan.with_exam(parts).into_written();
    for scheduled in &mut scenario.faults {
        if let Some(fault) = replace(scheduled) {
            scheduled.fault = fault;
            is_changed = true;
        }
    }
    without(
        &Plan::try_from(scenario).ok().filter(|_| is_changed)?,
        |_| false,
    )
}

/// Returns `plan` with the next weaker fault for each of `class`, if that can have the same effect.
pub(super) fn weakened(plan: &Plan, class: &str) -> Option<Plan> {
    // A pause can replace a kill only where other nodes take over.
    if class == RESTART && plan.nodes() == 1 {
        return None;
    }
    replaced(plan, |fault| {
        fault.fault.weaker().filter(|_| class_of(fault) == class)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_strongest_general_fault_identifies_a_bug() {
        let of = |needs: &[&'static str]| Vec::from_iter(classes(needs.iter().copied()));
        assert_eq!(of(&[LOAD]), [""; 0]);
        assert_eq!(of(&[OUTAGE, STOP, LOAD]), [RESTART]);
        assert_eq!(
            of(&[KILL, "failed-sync", POWER_LOSS]),
            ["failed-sync", POWER_LOSS]
        );
    }
}
