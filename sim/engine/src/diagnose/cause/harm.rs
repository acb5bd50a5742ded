//! Tests how much harm a violation does, and so how much a known failure may cover.

use super::{
    bench::Bench,
    jobs::Question,
    signature::{class_of, without},
};
use crate::lab::series::Halt;
use squall_collections::Collect;
use squall_judge::SymptomKind;
use squall_report::{Cause, Place, RunFinding, RunResult};
use squall_scenario::{Plan, shrink::idle_from};
use std::{collections::BTreeSet, time::Duration};

/// Adds the severity to the `cause` of `finding`, if that has no place and the history does not show
/// whether a write is lost. The clients of a rerun stop after the read, so the final read decides.
pub(super) fn test_severity(
    bench: &mut Bench<'_>,
    plan: &Plan,
    finding: &RunFinding,
    cause: &mut Cause,
) -> Result<(), Halt> {
    let symptom = finding.symptom.as_ref().map(|symptom| symptom.kind);
    let has_no_place = cause.signature.place.iter().any(Place::is_by_faults);
    if symptom != Some(SymptomKind::StaleOrLost) || !has_no_place {
        return Ok(());
    }
    let at = |at_s: f64| Duration::from_millis((at_s * 1e3).round() as u64);
    if let Some(idle) = finding.at_s.and_then(|at_s| idle_from(plan, at(at_s))) {
        let rerun = bench.query(&idle, Question::Violations)?;
        cause.severity = rerun
            .violations
            .iter()
            .filter_map(RunFinding::severity)
            .max();
    }
    Ok(())
}

/// Returns the manifestations in `result` that may follow from its violation `origin`, and that no
/// rerun has without it. One rerun has no faults, and each of the others lacks one class of them.
pub(super) fn consequences(
    bench: &mut Bench<'_>,
    plan: &Plan,
    result: &RunResult,
    origin: &RunFinding,
) -> Result<BTreeSet<String>, Halt> {
    let followers = result
        .violations()
        .filter(|finding| finding.may_follow(origin));
    let mut tied = followers
        .map(|finding| finding.manifestation().to_string())
        .collect_set();
    // Corrupt state can break any rule of its checker first.
    let is_origin = |finding: &RunFinding| {
        finding.manifestation() == origin.manifestation()
            || (finding.checker == origin.checker && Place::is_corruption(&origin.checker))
    };
    let classes = plan.faults.iter().map(class_of).collect_set();
    let lacking = classes
        .into_iter()
        .map(|class| without(plan, |fault| class_of(fault) == class));
    let reruns = [without(plan, |_| true)]
        .into_iter()
        .chain(lacking)
        .flatten();
    for rerun in reruns.filter(|rerun| rerun.faults != plan.faults) {
        let violations = &bench.query(&rerun, Question::Violations)?.violations;
        if !violations.iter().any(is_origin) {
            for finding in violations {
                tied.remove(finding.manifestation());
            }
        }
    }
    Ok(tied)
}
