//! Runs a saved plan under several timing seeds, so that it tests its bug and not one timing.
//!
//! Any change to a service, even a log line, gives a plan a different run. A regression therefore
//! has several *attempts*: the plan's own timing seed, followed by a fixed sequence of others.
//! If those pass, its variations look for the same violation.
//!
//! The first eight attempts each have their own setup phase, and later ones share one in groups of
//! eight.

pub(crate) mod evidence;
mod expectations;
pub(crate) mod header;
pub(crate) mod nearby;
pub(crate) mod survey;

pub(crate) use crate::diagnose::cause::may_vary;
pub use crate::lab::experiment::{AttemptProgress, may_test_startup};

use crate::{
    Error, Systems,
    artifacts::{plan_path, smallest_plan_path},
    clock::unix_ms,
    lab::{
        budget::{Budget, round_cpu_s},
        executor::Executor,
        experiment::{Experiment, Lab, Store, Tally, Timings, rate::CONFIDENCE},
    },
    line::single_line,
    plural::plural,
    scenario::{LoadedScenario, load_plan},
    violation::{Target, has_bug, saved_target},
};
use squall_history::Entry;
use squall_judge::stored::current_fingerprint;
use squall_report::{Examined, KnownFailures, RunReport, RunResult, TestResult};
use squall_scenario::{
    CommandPhase, Plan, PlannedStart, Regression, format_duration, requests::Resend,
    workloads::Workload,
};
use std::{
    fs,
    path::{Path, PathBuf},
    sync::atomic::AtomicBool,
    time::Duration,
};

/// The default number of variations in a sweep.
pub(crate) const VARIATIONS: u64 = 12;

/// Returns the plan of the attempt with this number. Attempt 0 is the plan itself. The numbers from
/// 2³² on also vary the amount of work and the moments of the faults.
pub fn attempt_plan(plan: &Plan, number: u64) -> Plan {
    match number.checked_sub(nearby::FIRST) {
        Some(index) => nearby::variation(plan, index).plan,
        None => (Experiment::from(plan.clone()).under(Timings::Whole, number)).plan,
    }
}

/// Describes the attempt with this number, as words that follow "this is".
pub fn describe_attempt(plan: &Plan, regression: &Regression, number: u64) -> String {
    match number.checked_sub(nearby::FIRST) {
        Some(index) => format!(
            "a variation of the plan, with {}",
            nearby::variation(plan, index).about
        ),
        None => format!("attempt {} of {}", number + 1, regression.attempts),
    }
}

/// The variations of a regression in a sweep.
pub(crate) struct Variations {
    /// The violation that they look for.
    target: Target,
    pub(crate) count: u64,
}

/// Returns the variations of a regression, unless it has no violation that allows them.
pub(crate) fn variations(plan: &Plan, regression: &Regression) -> Option<Variations> {
    let mut current = regression.clone();
    current.violation =
        (current.violation).map(|fingerprint| current_fingerprint(&fingerprint).into_owned());
    let target = Target::of_regression(&current).filter(|target| may_vary(plan, Some(target)))?;
    // Release 0c36d01e stored no count, and numbered fewer calls, so the bug can be at a later one.
    let beyond_own_call = |resend: &Resend| (resend.least_rounds() + 1) * nearby::ROUND;
    let default = plan.resend().map_or(VARIATIONS, beyond_own_call);
    let count = regression.variations.unwrap_or(default);
    Some(Variations { target, count })
}

/// Returns the checker that must reach a verdict to show that the bug is gone. Assertions and crashes
/// count even without theirs, and each assertion of the plan has its own.
pub(crate) fn guarding_checker(regression: &Regression) -> Option<&str> {
    let (checker, _) = regression.violation.as_deref()?.split_once('/')?;
    let has_own_verdict = checker == "no-panic" || expectations::violation(regression).is_some();
    (!has_own_verdict).then_some(checker)
}

/// Returns true if the faults that the bug needs all took effect in `run`, and its check examined the result.
pub(crate) fn has_situation(plan: &Plan, regression: &Regression, run: &RunResult) -> bool {
    let all = plan.planned_faults();
    let took_effect = |id: &String| has_occurred(plan, run, id);
    !run.is_empty_run()
        && guarding_checker(regression).is_none_or(|checker| run.has_tested(checker))
        && expectations::why_untested(plan, regression, std::slice::from_ref(run)).is_none()
        && evidence::why_untested(regression, std::slice::from_ref(run)).is_none()
        && match &regression.faults {
            Some(required) => required.iter().all(took_effect),
            None => all.is_empty() || all.iter().any(|fault| took_effect(&fault.id)),
        }
}

/// Returns whether the fault `id` had an effect in an attempt or, if that is a step that only waits,
/// whether its event came.
pub(crate) fn has_occurred(plan: &Plan, run: &RunResult, id: &str) -> bool {
    if plan.wait_ids().contains(&id) {
        run.missed.iter().all(|missed| missed != id)
    } else {
        run.named.contains_key(id)
    }
}

/// Describes what the fault with this id waits for, if it has a trigger.
pub(crate) fn describe_trigger(plan: &Plan, id: &str) -> Option<String> {
    if let Some(step) = plan.steps().into_iter().find(|step| step.id == id) {
        let event = single_line(step.wait?.event.name());
        return Some(format!("`{id}` waits for {event}"));
    }
    let fault = plan.planned_faults().iter().find(|fault| fault.id == id)?;
    let PlannedStart::On(trigger) = fault.start else {
        return None;
    };
    let event = single_line(trigger.event.name());
    let count = trigger.count;
    let delay = (!trigger.after.is_zero())
        .then(|| format!(", and then {}", format_duration(trigger.after)));
    Some(format!(
        "`{id}` waits for number {count} of {event}{}",
        delay.unwrap_or_default()
    ))
}

/// Returns the record of an attempt. Unlike that of other runs, its `named` field also has the
/// generated ids of faults, so that two faults of one kind can be distinguished.
pub fn attempt_record(report: &RunReport, history: &[Entry]) -> RunResult {
    let mut record = RunResult::of(report, history);
    record.examined = Examined::of(history);
    for fault in report.facts.faults.keys() {
        record.named.entry(fault.id.clone()).or_insert(1);
    }
    record.note_missed(crate::lab::experiment::failed_waits(report));
    record
}

/// The reason why a plan that [`lacks_observers`] cannot guard a fix.
pub(crate) const NO_OBSERVERS: &str = "this plan may have lost requests that would expose a wrong \
    fix. Keep the saved run from which it was made again, or accept that with `resend.reduced: false`";

/// Returns whether `plan`, whose text is `source`, may have lost requests that would expose a wrong fix.
pub(crate) fn lacks_observers(plan: &Plan, source: &str) -> bool {
    let pair = plan.resend().filter(|resend| resend.request.is_some());
    pair.is_some_and(|resend| resend.reduced.unwrap_or_else(|| header::is_reduced(source)))
}

/// States in a pair or a cut whether it [`lacks_observers`].
pub(crate) fn with_reduced(plan: Plan, is_reduced: bool) -> Plan {
    let Some(mut resend) = plan
        .resend()
        .filter(|resend| resend.request.is_some())
        .cloned()
    else {
        return plan;
    };
    resend.reduced = Some(is_reduced);
    let scenario = plan.into_written().with_resend(resend);
    Plan::try_from(scenario).expect("the requests of a plan have no random choices")
}

/// Returns the smallest plan file at `path`, except that a saved pair or cut has all its requests.
pub(crate) fn observant_plan_path(path: &Path, systems: &Systems) -> Result<PathBuf, Error> {
    let smallest = smallest_plan_path(path)?;
    let own = plan_path(path);
    let is_replaced =
        own != smallest && own.exists() && load_plan(&smallest, systems)?.resend().is_some();
    Ok(if is_replaced { own } else { smallest })
}

/// Returns what is known about the failure of `plan`, whose `file` has the text `source`: its
/// `regression` section, or else its samples, or else its comments. The violation has its current name.
pub(crate) fn recorded(
    plan: &Plan,
    file: &Path,
    source: &str,
    store: &Store,
) -> Result<Regression, Error> {
    let mut recorded = plan
        .regression
        .clone()
        .unwrap_or_else(|| header::settings(source));
    let violation = recorded.violation.as_deref();
    recorded.violation = violation.map(|stored| current_fingerprint(stored).into_owned());
    let stored = saved_target(file)?.or_else(|| store.violation.clone());
    let target = stored.or_else(|| Target::of_regression(&recorded));
    let results = store.earlier_results().iter();
    let tally = Tally::of(results.map(|result| has_bug(target.as_ref(), result)));
    if tally.total > 0 && plan.regression.is_none() {
        recorded = header::with_rate(tally);
    }
    recorded.rate = recorded.rate.or(tally.rate());
    target.inspect(|target| target.describe_in(&mut recorded));
    if recorded.evidence.is_none() {
        recorded.evidence = evidence::common(&recorded, store.earlier_results());
    }
    Ok(recorded)
}

/// Returns the workloads of the run or the plan at `path` from before it was reduced to `plan`, or none
/// if they are its own. A script is left out too, because it may have thousands of operations.
pub(crate) fn original_workloads(
    path: &Path,
    recorded: &Regression,
    plan: &Plan,
    systems: &Systems,
) -> Result<Vec<Box<dyn Workload>>, Error> {
    let file = plan_path(path);
    let original = if recorded.workloads.is_empty() && file.exists() {
        load_plan(&file, systems)?.workloads.clone()
    } else {
        recorded.workloads.clone()
    };
    let has_script = original.iter().any(|workload| workload.last_at().is_some());
    let is_needed = original != plan.workloads && !has_script;
    Ok(if is_needed { original } else { vec![] })
}

/// Returns the regression settings of the file at `path`, or `None` if it is not a regression.
///
/// A plan without a `regression` section gets default settings if `keep` wrote it, or if it is in a
/// directory named `regressions`.
pub fn settings(loaded: &LoadedScenario, path: &Path) -> Option<Regression> {
    if !loaded.is_plan() {
        return None;
    }
    let is_kept = header::is_kept(&loaded.source)
        || path
            .parent()
            .is_some_and(|dir| dir.ends_with("regressions"))
        || path.ancestors().any(|dir| dir.ends_with(DIR));
    let written = loaded.scenario.regression.clone();
    written.or_else(|| is_kept.then(|| header::settings(&loaded.source)))
}

/// Returns true if the attempts are known to detect the bug with less than 99% probability.
pub(crate) fn is_weak(settings: &Regression) -> bool {
    let tally = Tally::of_rate(settings.rate);
    tally.total > 0 && tally.detection(settings.attempts) < CONFIDENCE
}

/// The directory whose plans every sweep runs first.
pub(crate) const DIR: &str = "scenarios/regressions";

/// Returns the reason why passing `attempts` prove nothing, if the plan's faults no longer take
/// effect, its check is gone, every attempt is an empty run, or one may have had a race.
/// The results must name their faults as those of [`attempt_record`] do.
pub fn why_untested(
    plan: &Plan,
    regression: &Regression,
    attempts: &[RunResult],
) -> Option<String> {
    if let Some(doubt) = attempts.iter().find_map(RunResult::doubt) {
        return Some(doubt.to_string());
    }
    if let Some(first) = attempts.first()
        && attempts.iter().all(RunResult::is_empty_run)
    {
        return Some(first.main_reason().to_string());
    }
    if let Some(checker) = guarding_checker(regression)
        && !attempts.is_empty()
        && !attempts.iter().any(|run| run.has_tested(checker))
    {
        return Some(format!(
            "the checker `{checker}` that found this bug reached no verdict in {}. Restore the \
             workload or the property that it checks",
            plural(attempts.len(), "timing")
        ));
    }
    if let Some(reason) = expectations::why_untested(plan, regression, attempts) {
        return Some(reason);
    }
    if let Some(reason) = evidence::why_untested(regression, attempts) {
        return Some(reason);
    }
    if let Some(check) = missing_check(plan, regression) {
        return Some(format!(
            "the system file no longer has the check `{check}` that found this bug. Restore it, or \
             put its new name in `regression.cause`"
        ));
    }
    if let Some(command) = missing_command(plan, regression) {
        return Some(format!(
            "the plan no longer runs the command `{command}` that found this bug. Restore it, or \
             put its new name in `regression.cause`"
        ));
    }
    let is_idle = |id: &&str| !attempts.iter().any(|run| has_occurred(plan, run, id));
    let all: Vec<&str> = plan.planned_faults().iter().map(|f| &*f.id).collect();
    let idle = match &regression.faults {
        Some(required) => required.iter().map(|id| &**id).filter(is_idle).collect(),
        None if all.iter().all(is_idle) => all,
        None => vec![],
    };
    (!idle.is_empty()).then(|| {
        let trigger = idle.iter().find_map(|id| describe_trigger(plan, id));
        format!(
            "`{}` had no effect in {}, so this regression may no longer test its bug{}. Update the \
             trigger or target, or list only the faults that must still take effect in \
             `regression.faults`",
            idle.join("`, `"),
            plural(attempts.len(), "timing"),
            trigger.map_or(String::new(), |trigger| format!(": {trigger}"))
        )
    })
}

/// Returns the name of the command that found the regression's bug, if it is no longer a check.
fn missing_check<'r>(plan: &Plan, regression: &'r Regression) -> Option<&'r str> {
    regression
        .violation
        .as_ref()
        .filter(|violation| *violation == "no-panic/failed-check")?;
    let mut checks = plan
        .commands()
        .iter()
        .filter(|command| command.phase == CommandPhase::Check);
    let name = regression.cause.as_deref();
    let exists = checks.any(|check| name.is_none_or(|name| name == check.name));
    (!exists).then(|| name.unwrap_or("?"))
}

/// Returns the name of the command that found the regression's bug, if the plan does not run it.
fn missing_command<'r>(plan: &Plan, regression: &'r Regression) -> Option<&'r str> {
    regression
        .violation
        .as_ref()
        .filter(|violation| *violation == "no-panic/failed-command")?;
    let name = regression.cause.as_deref()?;
    plan.chosen_commands()
        .iter()
        .all(|command| command.name != name)
        .then_some(name)
}

/// Runs a regression's attempts in a sweep, until one has a failure that is not known. `attempt` runs
/// the attempt with the given number, or returns `None` to give up. Returns one result that stands for
/// all attempts.
pub(crate) fn sweep_attempts(
    plan: &Plan,
    regression: &Regression,
    known: &KnownFailures,
    mut attempt: impl FnMut(u64) -> Result<Option<RunResult>, Error>,
) -> Result<Option<RunResult>, Error> {
    let mut results = Vec::new();
    for number in 0..regression.attempts.max(1) {
        let Some(result) = attempt(number)? else {
            return Ok(None);
        };
        // A known failure may have the same kind as the regression's bug, and yet another cause.
        let is_last = match result.test_result() {
            TestResult::Failed => !result.is_known(known),
            other => other == TestResult::Caught,
        };
        results.push(result);
        if is_last {
            break;
        }
    }
    let mut cpu_s: f64 = results.iter().map(|result| result.cpu_s).sum();
    let mut work: u64 = results.iter().map(|result| result.work).sum();
    let varied = variations(plan, regression).filter(|_| !results.iter().any(is_decisive));
    for (target, index) in varied
        .iter()
        .flat_map(|varied| (0..varied.count).map(move |n| (&varied.target, n)))
    {
        let Some(mut result) = attempt(nearby::FIRST + index)? else {
            return Ok(None);
        };
        cpu_s += result.cpu_s;
        work += result.work;
        if target.is_in(&result) {
            let about = describe_attempt(plan, regression, nearby::FIRST + index);
            let note = result.notes.entry("harness".to_string());
            note.or_insert(format!("this is {about}"));
            results.push(result);
            break;
        }
        // A variation may exceed what the plan's author required, so no other failure counts.
        if let Some(dir) = &result.kept {
            _ = fs::remove_dir_all(dir);
        }
        results.extend(tests_situation(index, &result).then_some(result));
    }
    let mut made = results[0].made.clone();
    made.iter_mut()
        .for_each(|made| made.took_s = unix_ms().saturating_sub(made.at) as f64 / 1e3);
    let mut result = combine(plan, regression, results, known);
    result.made = made;
    result.examined = Examined::default();
    result.cpu_s = round_cpu_s(cpu_s);
    result.work = work;
    Ok(Some(result))
}

/// Returns the result that stands for a regression's `attempts`, of which there is at least one: the
/// last that did not pass, or else the first that tested something.
fn combine(
    plan: &Plan,
    regression: &Regression,
    mut attempts: Vec<RunResult>,
    known: &KnownFailures,
) -> RunResult {
    let reason = why_untested(plan, regression, &attempts);
    let decisive = attempts.iter().rposition(is_decisive).filter(|index| {
        reason.is_none() || attempts[*index].canary.is_some() || !attempts[*index].is_known(known)
    });
    let tested = attempts.iter().position(|run| !run.is_empty_run());
    let mut result = attempts.swap_remove(decisive.or(tested).unwrap_or(0));
    if decisive.is_some() {
        return result;
    }
    // With a list of required faults, the others are allowed to have no effect.
    result.missed.retain(|fault| {
        regression.faults.is_none() && !attempts.iter().any(|other| other.fault_took_effect(fault))
    });
    // A canary that passed is a failure anyway.
    if let Some(reason) = reason.filter(|_| result.canary.is_none()) {
        result.mark_undecided("regression", reason);
    }
    result
}

/// Returns true if `result`, which is that of the variation `index`, can show that the regression's
/// faults still take effect, or that its bug may remain.
fn tests_situation(index: u64, result: &RunResult) -> bool {
    (nearby::keeps_triggers(index) || result.doubt().is_some()) && !is_decisive(result)
}

/// Returns true if an attempt failed, or found a canary's planted bug.
fn is_decisive(attempt: &RunResult) -> bool {
    attempt.test_result() != TestResult::Met
}

/// The result of [`run_attempts`].
#[derive(Debug)]
#[non_exhaustive]
pub struct AttemptsOutcome {
    /// The zero-based number of the first attempt that failed, or that found a canary's planted
    /// bug. Pass it to [`attempt_plan`].
    pub decisive: Option<u64>,
    /// The result of [`why_untested`], if no attempt was decisive.
    pub ineffective_faults: Option<String>,
}

/// Runs a regression's attempts, and then its variations, until one fails. Fails with [`Error::Interrupted`] if `cancel` is
/// set first.
pub fn run_attempts(
    plan: &Plan,
    regression: &Regression,
    systems: &Systems,
    cancel: &AtomicBool,
    on_progress: &(dyn Fn(AttemptProgress) + Sync),
) -> Result<AttemptsOutcome, Error> {
    let executor = Executor::new(systems, 1, cancel);
    let budget = Budget::start(Duration::MAX, cancel);
    let experiment = Experiment::from(plan.clone());
    let mut results = Vec::new();
    let attempts = (0..regression.attempts).map(|number| experiment.under(Timings::Whole, number));
    let mut lab = Lab::new(&executor, on_progress);
    lab.results(attempts, false, budget, |result| {
        results.push(result);
        results.last().is_some_and(is_decisive)
    })?;
    let mut decisive = results
        .iter()
        .position(is_decisive)
        .map(|index| index as u64);
    if let Some(Variations { target, count }) =
        variations(plan, regression).filter(|_| decisive.is_none())
    {
        let plans = (0..count).map(|index| Experiment::from(nearby::variation(plan, index).plan));
        let mut index = 0;
        lab.results(plans, target.is_narrow(), budget, |result| {
            decisive = target.is_in(&result).then_some(nearby::FIRST + index);
            results.extend(tests_situation(index, &result).then_some(result));
            index += 1;
            decisive.is_some()
        })?;
    }
    if budget.is_cancelled() {
        return Err(Error::Interrupted);
    }
    Ok(AttemptsOutcome {
        decisive,
        ineffective_faults: why_untested(plan, regression, &results).filter(|_| decisive.is_none()),
    })
}
