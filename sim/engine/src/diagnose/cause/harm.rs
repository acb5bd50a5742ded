//! Tests how much harm a violation does, and so how much a known failure may cover.

use super::{
    allowance::FINISH_S,
    bench::{Bench, Notes},
    jobs::Question,
    signature::{all_faults, class_of, has_same_faults, without},
};
use crate::{
    Error,
    lab::{change::Change, executor::Executor, experiment::Experiment, series::Halt, work::Cost},
    violation::Target,
};
use squall_collections::Collect;
use squall_history::{ExamPart, SimTime};
use squall_judge::SymptomKind;
use squall_report::{Cause, Place, RunFinding, RunResult, Severity};
use squall_run::Trial;
use squall_scenario::Plan;
use std::{collections::BTreeSet, time::Duration};

/// The violation that any run without a test of its recovery has.
const NOT_SERVED: &str = "not-served";

/// The time by which a rerun's load outlasts a fault or a read, whose times are rounded.
const MARGIN: Duration = Duration::from_millis(1);

/// The course of the reruns that test a severity.
pub(super) struct SeverityTest {
    /// False if a rerun was not made, or had no result.
    pub(super) is_finished: bool,
    pub(super) cost: Cost,
    pub(super) outcome: Result<(), Error>,
}

/// Adds the severity to the `cause` of `finding` in `result`, if that is a missed write without a place.
///
/// The entry of a known failure gets the worst severity of one sweep, and the next sweep compares each
/// run with it. The result therefore depends neither on the budget nor on the known failures.
pub(super) fn test_severity(
    executor: &Executor<'_>,
    notes: &mut Notes,
    plan: &Plan,
    (result, finding): (&RunResult, &RunFinding),
    cause: &mut Cause,
) -> SeverityTest {
    let target = Target::of_finding(finding);
    let may_run = |own: Cost| own.is_within(FINISH_S);
    let mut bench = Bench::new(executor, &target, &may_run, notes);
    // Stale final reads look like a loss, even if the violation itself is only a stale read.
    let apparent_loss = result
        .violations()
        .find(|other| other.severity() > Some(Severity::StaleRead));
    let is_stale = symptom_of(finding) == Some(SymptomKind::StaleRead);
    let doubtful = apparent_loss.filter(|_| is_stale).unwrap_or(finding);
    let is_finished = !cause.signature.place.iter().any(Place::is_by_faults)
        || rerun_for_severity(&mut bench, plan, doubtful, cause).is_ok();
    SeverityTest {
        is_finished,
        cost: bench.used(),
        outcome: bench.finish(),
    }
}

fn symptom_of(finding: &RunFinding) -> Option<SymptomKind> {
    finding.symptom.as_ref().map(|symptom| symptom.kind)
}

/// Lets the final reads of a rerun decide. They come later, and no client overwrites what was missed.
fn rerun_for_severity(
    bench: &mut Bench<'_>,
    plan: &Plan,
    finding: &RunFinding,
    cause: &mut Cause,
) -> Result<(), Halt> {
    let ending_at = |end| Trial {
        load_ends: Some(end),
        ..Trial::default()
    };
    let trials = match (symptom_of(finding), finding.at_s) {
        (Some(SymptomKind::StaleOrLost | SymptomKind::LostWrite | SymptomKind::UndoneWrite), _)
            if finding.exam.is_some_and(ExamPart::restarts) =>
        {
            vec![Trial {
                reads_late: true,
                ..Trial::default()
            }]
        }
        // A rerun that ends its load has no exam.
        _ if finding.exam.is_some() => return Ok(()),
        (Some(SymptomKind::StaleOrLost), Some(at_s)) => {
            // Other clients may overwrite the key between the last fault and the read.
            let read = SimTime((at_s * 1e9) as u64);
            let run = bench.observe(plan.clone())?;
            let faults = run.fired.iter().map(|fault| SimTime(fault.at_ns));
            let fault = faults.filter(|at| *at < read).max();
            Vec::from_iter(
                fault
                    .into_iter()
                    .chain([read])
                    .map(|at| ending_at(at + MARGIN)),
            )
        }
        (Some(SymptomKind::LostWrite | SymptomKind::UndoneWrite), _) => {
            vec![ending_at(SimTime(0) + plan.duration)]
        }
        _ => return Ok(()),
    };
    for trial in trials {
        let rerun = Experiment {
            plan: plan.clone(),
            change: Change::default().with_trial(trial),
        };
        let violations = &bench.execute(rerun, Question::Violations)?.violations;
        let worst = violations.iter().filter_map(RunFinding::severity).max();
        // After a crash or a failed read, nothing shows that the write has survived.
        let has_survived = violations.iter().all(|other| other.kind == NOT_SERVED);
        let severity = worst.or(has_survived.then_some(Severity::StaleRead));
        cause.severity = cause.severity.max(severity);
        if severity == Some(Severity::LostWrite) {
            break;
        }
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
    let plan = &plan.ending_with(result.violations().filter_map(|finding| finding.exam).max());
    let classes = all_faults(plan).iter().map(class_of).collect_set();
    let lacking = classes
        .into_iter()
        .map(|class| without(plan, |fault| class_of(fault) == class));
    let reruns = [without(plan, |_| true)]
        .into_iter()
        .chain(lacking)
        .flatten();
    for rerun in reruns.filter(|rerun| !has_same_faults(rerun, plan)) {
        let violations = &bench.query(&rerun, Question::Violations)?.violations;
        if !violations.iter().any(is_origin) {
            for finding in violations {
                tied.remove(finding.manifestation());
            }
        }
    }
    Ok(tied)
}
