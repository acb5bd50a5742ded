//! Prepares the run of a probe, and reads its result. Both happen in the process that simulates it.

use squall_history::{Entry, SimTime};
use squall_judge::{Verdict, check_all, violations_so_far, without_minimization};
use squall_run::{Branch, CallSurvey, Pack, Run};
use squall_scenario::{
    Plan,
    probe::{Observed, Stop},
};
use std::sync::Arc;

/// Returns the run of a probe whose calls `survey` collects.
pub(super) fn branch(plan: &Plan, stop: Stop, survey: Arc<CallSurvey>) -> Branch {
    let mut branch = Branch::new(plan.clone());
    branch.trial.control.is_shifted = stop.is_shifted();
    branch.until =
        (!stop.is_checked() && plan.resend().is_none()).then(|| SimTime(0) + plan.duration);
    let mut so_far = Observed::default();
    branch.should_continue = Some(Box::new(move |entries: &[Entry]| {
        so_far.add(entries, &survey.system_calls());
        !stop.is_reached(&so_far)
    }));
    branch
}

/// Returns what the finished `run` of a probe shows.
pub(super) fn observe(
    plan: &Plan,
    stop: &Stop,
    run: &Run,
    survey: &CallSurvey,
    pack: &dyn Pack,
) -> Observed {
    let mut observed = Observed::default();
    observed.add(&run.history, &survey.system_calls());
    observed.add_calls(&survey.records());
    let links = survey.links();
    observed.add_links(&links.topology, &links.series);
    observed.requests = survey.take_requests();
    observed.prints = survey.prints();
    observed.add_output(survey.output());
    observed.add_reached(&run.history, survey.reached());
    let view = squall_history::View::new(&run.history);
    if stop.is_checked() {
        let verdicts = without_minimization(|| check_all(&view, &plan.checkers, pack.checkers()));
        let mut safety = verdicts
            .iter()
            .filter(|(checker, _)| *checker != "liveness");
        observed.is_unsafe = safety.any(|(_, verdict)| matches!(verdict, Verdict::Invalid(_)));
        let failed = verdicts
            .iter()
            .filter(|(_, verdict)| *verdict != Verdict::Valid);
        let failed = failed.min_by_key(|(checker, _)| *checker != "no-panic");
        observed.failed_checker = failed.map(|(checker, _)| checker.to_string());
        // A lack of service comes last, since any other violation may explain it.
        for is_liveness in [false, true] {
            for (checker, verdict) in &verdicts {
                if let Verdict::Invalid(witness) = verdict
                    && is_liveness == (*checker == "liveness")
                {
                    observed.add_violation(checker, witness.kind, witness.at);
                }
            }
        }
    } else if !plan.runs_test() {
        let find = || violations_so_far(&view, &plan.checkers, pack.checkers());
        for (checker, witness) in without_minimization(find) {
            observed.add_violation(checker, witness.kind, witness.at);
        }
    }
    observed
}
