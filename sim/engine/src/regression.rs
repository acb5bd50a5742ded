//! Runs a saved plan under several timing seeds, so that it tests its bug and not one timing.
//!
//! Any change to a service, even a log line, gives a plan a different run. A regression therefore
//! has several *attempts*: the plan's own timing seed, followed by a fixed sequence of others.

mod attempt;
pub(crate) mod confidence;
pub(crate) mod header;

pub(crate) use attempt::{AttemptJob, Attempts};
pub use attempt::{AttemptProgress, attempt_plan, attempt_record, may_test_startup};

use crate::{
    Error, Systems,
    budget::{Budget, round_cpu_s},
    plural::plural,
    scenario::LoadedScenario,
};
use squall_report::{KnownFailures, Record, RunStatus, TestResult};
use squall_scenario::{CommandPhase, Plan, Regression};
use std::{path::Path, sync::atomic::AtomicBool, time::Duration};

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
    settings
        .rate
        .is_some_and(|rate| confidence::detection(rate, settings.attempts) < confidence::TARGET)
}

/// The directory whose plans every sweep runs first.
pub(crate) const DIR: &str = "scenarios/regressions";

/// Returns the reason why passing `attempts` prove nothing, if the plan's faults no longer take
/// effect, its check is gone, or every attempt is an empty run.
/// The records must come from [`attempt_record`].
pub fn ineffective_faults(
    plan: &Plan,
    regression: &Regression,
    attempts: &[Record],
) -> Option<String> {
    if let Some(first) = attempts.first()
        && attempts.iter().all(Record::is_empty_run)
    {
        return Some(first.main_reason().to_string());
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
    let is_idle = |id: &&str| !attempts.iter().any(|run| run.named.contains_key(*id));
    let all: Vec<&str> = plan.planned_faults().iter().map(|f| &*f.id).collect();
    let idle = match &regression.faults {
        Some(required) => required.iter().map(|id| &**id).filter(is_idle).collect(),
        None if all.iter().all(is_idle) => all,
        None => vec![],
    };
    (!idle.is_empty()).then(|| {
        format!(
            "`{}` had no effect in {}, so this regression may no longer test its bug. Update the \
             trigger or target, or list only the faults that must still take effect in \
             `regression.faults`",
            idle.join("`, `"),
            plural(attempts.len(), "timing")
        )
    })
}

/// Returns the name of the command that found the regression's bug, if it is no longer a check.
fn missing_check<'r>(plan: &Plan, regression: &'r Regression) -> Option<&'r str> {
    regression
        .violation
        .as_ref()
        .filter(|it| *it == "no-panic/failed-check")?;
    let mut checks = plan
        .commands()
        .iter()
        .filter(|it| it.phase == CommandPhase::Check);
    let name = regression.cause.as_deref();
    let exists = checks.any(|check| name.is_none_or(|name| name == check.name));
    (!exists).then(|| name.unwrap_or("?"))
}

/// Returns the name of the command that found the regression's bug, if the plan does not run it.
fn missing_command<'r>(plan: &Plan, regression: &'r Regression) -> Option<&'r str> {
    regression
        .violation
        .as_ref()
        .filter(|it| *it == "no-panic/failed-command")?;
    let name = regression.cause.as_deref()?;
    plan.chosen_commands()
        .iter()
        .all(|it| it.name != name)
        .then_some(name)
}

/// Returns the record that stands for a regression's `attempts`, of which there is at least one: the
/// last that did not pass, or else the first that tested something. It has their total cost.
pub(crate) fn combine(
    plan: &Plan,
    regression: &Regression,
    mut attempts: Vec<Record>,
    known: &KnownFailures,
) -> Record {
    let cpu_s = round_cpu_s(attempts.iter().map(|record| record.cpu_s).sum());
    let reason = ineffective_faults(plan, regression, &attempts);
    if let Some(index) = attempts.iter().rposition(is_decisive)
        && (reason.is_none() || attempts[index].canary.is_some() || !known.covers(&attempts[index]))
    {
        return Record {
            cpu_s,
            ..attempts.swap_remove(index)
        };
    }
    let tested = attempts.iter().position(|run| !run.is_empty_run());
    let mut record = Record {
        cpu_s,
        ..attempts.swap_remove(tested.unwrap_or(0))
    };
    // With a list of required faults, the others are allowed to have no effect.
    record.missed.retain(|fault| {
        regression.faults.is_none() && !attempts.iter().any(|other| other.fault_took_effect(fault))
    });
    // A canary that passed is a failure anyway.
    if let Some(reason) = reason.filter(|_| record.canary.is_none()) {
        (record.verdict, record.met) = (RunStatus::Unknown, false);
        record.fingerprint = Some("unknown/regression".to_string());
        record.reasons.insert("regression".to_string(), reason);
    }
    record
}

/// Returns true if an attempt failed, or found a canary's planted bug.
fn is_decisive(attempt: &Record) -> bool {
    attempt.test_result() != TestResult::Met
}

/// The result of [`run_attempts`].
#[derive(Debug)]
#[non_exhaustive]
pub struct AttemptsOutcome {
    /// The zero-based number of the first attempt that failed, or that found a canary's planted
    /// bug. Pass it to [`attempt_plan`].
    pub decisive: Option<u64>,
    /// The result of [`ineffective_faults`], if no attempt was decisive.
    pub ineffective_faults: Option<String>,
}

/// Runs a regression's attempts until one fails. Fails with [`Error::Interrupted`] if `cancel` is
/// set first.
pub fn run_attempts(
    plan: &Plan,
    regression: &Regression,
    systems: &Systems,
    cancel: &AtomicBool,
    on_progress: &(dyn Fn(AttemptProgress) + Sync),
) -> Result<AttemptsOutcome, Error> {
    let mut attempts = Attempts::new(systems, 1, on_progress);
    let (budget, mut records) = (Budget::start(Duration::MAX, cancel), Vec::new());
    let is_done = |records: &[Record]| records.last().is_some_and(is_decisive);
    attempts.extend(&mut records, plan, 0..regression.attempts, budget, is_done)?;
    if budget.is_cancelled() {
        return Err(Error::Interrupted);
    }
    let decisive = records.iter().position(is_decisive);
    Ok(AttemptsOutcome {
        decisive: decisive.map(|index| index as u64),
        ineffective_faults: ineffective_faults(plan, regression, &records)
            .filter(|_| decisive.is_none()),
    })
}
