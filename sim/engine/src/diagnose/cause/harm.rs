//! Tests how much harm a violation does, and so how much a known failure may cover.

use super::{
    bench::Bench,
    jobs::Question,
    signature::{class_of, without},
};
use crate::lab::series::Halt;
use squall_collections::Collect;
use squall_judge::SymptomKind;
use squall_report::{Cause, Place, RunFinding, RunResult, Severity};
use squall_scenario::{Plan, shrink::idle_between};
use std::{collections::BTreeSet, time::Duration};

/// The time for which a rerun lets the service recover before its final reads.
const RECOVERY: Duration = Duration::from_secs(10);

/// Adds the severity to the `cause` of `finding`, if that is a missed write without a place. The final
/// reads of a rerun decide. They come later, and no client overwrites what was missed.
pub(super) fn test_severity(
    bench: &mut Bench<'_>,
    plan: &Plan,
    finding: &RunFinding,
    cause: &mut Cause,
) -> Result<(), Halt> {
    if !cause.signature.place.iter().any(Place::is_by_faults) {
        return Ok(());
    }
    let at = |at_s: f64| Duration::from_millis((at_s * 1e3).round() as u64).min(plan.duration);
    let stop = match finding.symptom.as_ref().map(|symptom| symptom.kind) {
        Some(SymptomKind::StaleOrLost) => finding.at_s.map(at),
        Some(SymptomKind::LostWrite | SymptomKind::UndoneWrite) => Some(plan.duration),
        _ => None,
    };
    if let Some(idle) = stop.and_then(|stop| idle_between(plan, stop..plan.duration + RECOVERY)) {
        let violations = &bench.query(&idle, Question::Violations)?.violations;
        let worst = violations.iter().filter_map(RunFinding::severity).max();
        // A rerun that passes has delayed the final reads that were stale.
        let has_delayed_reads = finding.at_s.map(at) == Some(plan.duration);
        let is_cured = violations.is_empty() && has_delayed_reads;
        cause.severity = worst.or(is_cured.then_some(Severity::StaleRead));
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
