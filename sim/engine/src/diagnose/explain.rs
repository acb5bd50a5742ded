//! Finds the faults and timing that a failure depends on, by rerunning its plan with one change at
//! a time.
//!
//! The experiments show which faults are needed, which hosts and links they must affect, and when
//! the failure becomes unavoidable.

mod experiments;
mod faults;
mod finding;
mod response;
mod runner;
mod window;

pub use crate::lab::experiment::Tally;
pub use crate::violation::GuiltyStep;
pub use faults::{FaultResult, FaultRole};
pub use finding::{ExplainEvent, Finding, PlanOrigin, Search, Threshold};
pub(crate) use response::TraceResponseJob;
pub(crate) use window::TraceWindowJob;

use super::{
    reduce::{cause_run, reduce},
    response::Response,
};
use crate::{
    Error, Exit, Systems,
    artifacts::{SavedRun, environment_mismatch, smallest_plan_path},
    bundle::RunInput,
    input,
    lab::{
        budget::Budget,
        executor::Executor,
        experiment::{AttemptProgress, Lab, Store, SystemName, describe_runs, find_failure},
    },
    line::single_line,
    plural::plural,
    scenario::{load_plan, without_regression},
    violation::{Selection, saved_target},
};
use runner::Runner;
use squall_history::SimTime;
use squall_report::{Cause, CommandLine};
use std::{collections::BTreeSet, path::Path, sync::atomic::AtomicBool, time::Duration};

/// The fraction of the CPU budget that the experiments on faults may use. The rest is reserved for
/// finding the time at which the failure becomes unavoidable.
const FAULT_BUDGET_SHARE: f64 = 0.7;

/// Options for [`explain`].
#[derive(Clone, Debug)]
pub struct ExplainOptions {
    /// The CPU time after which no more runs are started.
    pub budget: Duration,
    /// The number of parallel runs.
    pub jobs: usize,
}

impl Default for ExplainOptions {
    fn default() -> ExplainOptions {
        ExplainOptions {
            budget: Duration::from_secs(120),
            jobs: 2,
        }
    }
}

/// The result of [`explain`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Explanation {
    /// All findings, in the order in which they were reported.
    pub findings: Vec<Finding>,
    /// The interval in which the failure becomes unavoidable, if it was found.
    pub damage: Option<(SimTime, SimTime)>,
    /// An interval with messages that holds the guilty step, or else `damage`.
    pub(crate) trace: Option<(SimTime, SimTime)>,
    /// The number of runs.
    pub runs: usize,
    /// The CPU-seconds that the runs used.
    pub cpu_s: f64,
    /// True if the budget ran out, so that findings may be missing.
    pub budget_spent: bool,
    /// True if the explanation was cancelled, so that findings may be missing.
    pub cancelled: bool,
    pub(crate) cause: Option<Cause>,
    pub(crate) plan_name: String,
    pub(crate) origin: PlanOrigin,
    pub(crate) system: SystemName,
    /// The number of stored results that took the place of runs.
    pub(crate) reused: usize,
    /// The number of runs that had no result.
    pub(crate) uncounted: usize,
    warnings: BTreeSet<String>,
}

impl Explanation {
    /// Returns the closing text of the report: the number and CPU time of the runs, and a command
    /// that traces the guilty step, or else the interval in which the failure becomes unavoidable.
    pub fn footer(&self) -> String {
        let note = match (self.cancelled, self.budget_spent) {
            (true, _) => " (interrupted: the results are partial)",
            (false, true) => " (the budget is spent: raise --budget to run more experiments)",
            (false, false) => "",
        };
        let runs = describe_runs(self.runs, self.reused);
        let mut text = format!("\n{runs}, {:.1} CPU-seconds{note}\n", self.cpu_s);
        if self.uncounted > 0 {
            text += &format!(
                "The counts above omit {} that crashed, or exceeded --run-timeout or \
                 --memory-limit.\n",
                plural(self.uncounted, "run")
            );
        }
        text.extend(
            self.warnings
                .iter()
                .map(|warning| format!("Warning: {warning}\n")),
        );
        if let Some((from, to)) = self.trace {
            // Given an archive, `replay` would run the original plan.
            let (first_step, plan) = match self.origin {
                PlanOrigin::ShrunkInArchive => (", unpack the archive and run", "plan.min.yaml"),
                _ => ("", self.plan_name.as_str()),
            };
            let replay = CommandLine::replay(plan).option("--trace", format!("{from}..{to}"));
            let is_step = |finding: &Finding| matches!(finding, Finding::Guilty(_));
            let moment = if self.findings.iter().any(is_step) {
                "around the guilty step"
            } else {
                "as the failure becomes unavoidable"
            };
            text += &format!("To see the messages sent {moment}{first_step}:\n  {replay}\n");
        }
        text
    }

    /// Returns the exit code for this result.
    pub fn exit(&self) -> Exit {
        if self.cancelled {
            Exit::Interrupted
        } else {
            Exit::Ok
        }
    }
}

/// Explains the earliest violation of the plan at `path`.
///
/// `path` is a plan file, a saved run or an exported archive. The shrunk plan is used if there is
/// one. Each finding is passed to `on_event` as soon as it is known. Fails with
/// [`Error::DoesNotFail`] if the plan has no violation.
///
/// ```no_run
/// use squall_engine::{Error, Systems, explain::{ExplainOptions, explain}};
/// use std::{path::Path, sync::atomic::AtomicBool};
///
/// fn print_explanation(saved_run: &Path, systems: &Systems) -> Result<(), Error> {
///     let options = ExplainOptions::default();
///     let cancel = AtomicBool::new(false);
///     let explanation = explain(saved_run, &options, systems, &cancel, &|_| {})?;
///     for finding in &explanation.findings {
///         println!("{finding}");
///     }
///     Ok(())
/// }
/// ```
pub fn explain(
    path: &Path,
    options: &ExplainOptions,
    systems: &Systems,
    cancel: &AtomicBool,
    on_event: &(dyn Fn(ExplainEvent<'_>) + Sync),
) -> Result<Explanation, Error> {
    let budget = Budget::start(options.budget, cancel).with_work(systems.work_budget);
    let input = RunInput::open(path)?;
    let path = smallest_plan_path(&input.path)?;
    let mut name = input.display_name(&path);
    let mut plan = without_regression(load_plan(&path, systems)?);
    if let Some(mismatch) = environment_mismatch(&path, systems) {
        on_event(ExplainEvent::EnvironmentMismatch(&mismatch));
    }
    let store = Store::open(&path, &input::read(&path)?)?;
    let selection = saved_target(&path)?.map_or(Selection::Earliest, Selection::Matching);
    let executor = Executor::new(systems, options.jobs, cancel);
    let Some((mut failure, mut history)) = find_failure(&executor, &plan, selection)? else {
        let operation = "explain";
        return Err(Error::DoesNotFail { name, operation });
    };
    let is_unpacked = name != path.display().to_string();
    let origin = if path.ends_with("plan.min.yaml") {
        if is_unpacked {
            PlanOrigin::ShrunkInArchive
        } else {
            PlanOrigin::Shrunk
        }
    } else if input.path.is_dir() {
        PlanOrigin::Original
    } else {
        PlanOrigin::File
    };
    let on_progress =
        |AttemptProgress { runs, cpu_s }| on_event(ExplainEvent::Progress { runs, cpu_s });
    let target = failure.target.clone();
    let mut runner = Runner {
        lab: Lab::new(&executor, &on_progress),
        target: &target,
        budget: budget.share(FAULT_BUDGET_SHARE),
        findings: Vec::new(),
        on_event,
    };
    runner.lab.runs = 1;
    let system = SystemName::of(&plan, systems)?;
    on_event(ExplainEvent::System(&system.to_string()));
    let saved = SavedRun::of_plan(&path).filter(|_| !is_unpacked);
    let reduced = match reduce(
        &mut runner.lab,
        &plan,
        saved.as_ref(),
        &failure.exact,
        runner.budget,
    ) {
        Err(Error::Interrupted) => None,
        other => other?,
    };
    // The further experiments name times, so they need a plan that the user can replay.
    let smaller = (reduced.as_ref().zip(saved)).filter(|(reduced, saved)| {
        reduced.cause.is_saved && path == saved.plan_path() && !budget.is_cancelled()
    });
    let mut shown = origin;
    let original = plan.clone();
    if let Some((reduced, saved)) = smaller
        && let Some(found) = find_failure(
            &executor,
            &reduced.plan,
            Selection::Matching(failure.exact.clone()),
        )?
    {
        let file = cause_run(&saved).plan_path();
        plan = reduced.plan.clone();
        (failure, history) = found;
        name = file.display().to_string();
        shown = PlanOrigin::File;
        runner.lab.runs += 1;
    }
    runner.report(Finding::Plan {
        name: single_line(&name),
        origin: shown,
    });
    runner.report(Finding::Violation {
        violation: target.violation.clone(),
        at: failure.at,
        summary: failure.summary.clone(),
    });
    if let Some(step) = &failure.guilty {
        runner.report(Finding::Guilty(step.clone()));
    }
    if let Some(logs) = &failure.logs {
        runner.report(Finding::Logs(logs.clone()));
    }
    let cause = reduced.map(|reduced| reduced.cause);
    response::trace_response(&mut runner, &plan, Response::of(&failure, &history))?;
    experiments::report_cause(
        &mut runner,
        &original,
        cause.as_ref(),
        failure.guilty.as_ref(),
    );
    let reused = experiments::measure_rate(&mut runner, &original, store)?;
    experiments::test_targets(&mut runner, &plan, &history);
    runner.budget = budget;
    let damage = experiments::test_timing(&mut runner, &plan, &failure);
    let moment = failure.guilty.as_ref().map(|step| window::around(step.at));
    let trace = window::with_messages(&mut runner, &plan, moment.or(damage))?;
    if let Some(aborted) = runner.lab.missing_file {
        return Err(Error::Aborted(aborted));
    }
    Ok(Explanation {
        findings: runner.findings,
        damage,
        trace,
        runs: runner.lab.runs,
        cpu_s: budget.used_s(),
        budget_spent: budget.used_share() >= 1.0,
        cancelled: budget.is_cancelled(),
        cause,
        plan_name: name,
        origin: shown,
        system,
        reused,
        uncounted: runner.lab.uncounted,
        warnings: runner.lab.warnings,
    })
}
