//! Runs a plan, changed in one way, under many timings.
//!
//! An [`Experiment`] is a plan and its changes, and [`Experiment::under`] gives it a numbered timing.
//! A [`Lab`] runs experiments. [`Lab::tally`] counts how often one failure occurs, and stops each run
//! as soon as it does. [`Lab::results`] gives whole results, so two experiments can be compared under
//! the same timings. [`Lab::measure`] extends a [`Sample`], which a [`Store`] passes on to the next
//! command. All conclusions about failure rates come from [`Tally`].

mod jobs;
pub(crate) mod rate;
mod store;

pub use jobs::may_test_startup;
pub(crate) use jobs::{
    DetectJob, FindFailureJob, OwnRun, ResultJob, attempt_result, failed_waits, find_failure,
    occurs,
};
pub use rate::Tally;
pub(crate) use store::Store;

use crate::{
    Aborted, Error, Systems,
    lab::{
        budget::Budget,
        change::Change,
        executor::{Executor, Job},
    },
    line::single_line,
    plural::plural,
    run::differs_from_clone,
    violation::Target,
};
use serde::{Deserialize, Serialize};
use squall_history::{SimTime, stream};
use squall_report::{RunResult, RunStatus, system_label};
use squall_scenario::Plan;
use std::{collections::BTreeSet, fmt, ops::ControlFlow};

/// The number of timings that each have their own setup phase, and the number of later timings that
/// share one. The phase may decide whether a bug occurs, for example by electing the leader.
const TIMINGS_PER_SETUP: u64 = 8;

/// The most errors that a command lists.
const WARNINGS_MAX: usize = 5;

/// Returns element `number` of a fixed sequence of timing seeds, which is the same for every plan.
pub(crate) fn timing_seed(number: u64) -> u64 {
    stream(number, "a fresh world seed").bits() >> 1
}

/// The part of a run whose timing varies. Timing 0 is always the plan's own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Timings {
    /// The whole run, as after a change to the service.
    Whole,
    /// Everything after the setup phase, so that all runs can be clones of one.
    AfterSetup,
    /// Everything after this time.
    After(SimTime),
}

/// A plan, and the changes to its run that a plan cannot express.
#[derive(Clone)]
pub(crate) struct Experiment {
    pub(crate) plan: Plan,
    pub(crate) change: Change,
}

impl From<Plan> for Experiment {
    fn from(plan: Plan) -> Experiment {
        let change = Change::default();
        Experiment { plan, change }
    }
}

impl Experiment {
    /// Returns this experiment under the timing `number`.
    pub(crate) fn under(&self, timings: Timings, number: u64) -> Experiment {
        let seed = timing_seed(number);
        let mut change = self.change.clone();
        let plan = match timings {
            _ if number == 0 => self.plan.clone(),
            Timings::Whole => {
                let setup = match number {
                    ..TIMINGS_PER_SETUP => number,
                    _ => number - number % TIMINGS_PER_SETUP,
                };
                let plan = self.plan.with_world_seed(seed);
                plan.with_setup_seed(timing_seed(setup))
            }
            Timings::AfterSetup => self.plan.with_world_seed(seed),
            Timings::After(at) => {
                change.reseed = Some((at, seed));
                self.plan.clone()
            }
        };
        Experiment { plan, change }
    }
}

/// The results of one plan under the timings 1, 2, 3 and so on.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Sample {
    timings: Timings,
    /// True if the results also have the violations that follow the first one of each checker.
    pub(crate) has_later_violations: bool,
    #[serde(with = "store::records")]
    pub(crate) results: Vec<RunResult>,
}

impl Sample {
    /// Creates an empty sample of `plan`.
    pub(crate) fn new(plan: &Plan, timings: Timings, has_later_violations: bool) -> Sample {
        Sample {
            timings: match timings {
                Timings::AfterSetup if !plan.has_setup_phase() => Timings::Whole,
                other => other,
            },
            has_later_violations,
            results: Vec::new(),
        }
    }

    /// Counts the results that have the violation.
    pub(crate) fn tally(&self, target: &Target) -> Tally {
        Tally::of(self.results.iter().map(|result| target.is_in(result)))
    }
}

/// The progress of a command that tries timing seeds. It displays as one line.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct AttemptProgress {
    /// The number of runs so far.
    pub runs: usize,
    /// The CPU-seconds used so far.
    pub cpu_s: f64,
}

impl fmt::Display for AttemptProgress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { runs, cpu_s } = self;
        write!(f, "trying timings: {runs} runs, {cpu_s:.0} CPU-seconds")
    }
}

/// Runs the experiments of one command, and counts the runs. Every method returns what it has once
/// its budget is spent or cancelled. Where it stops otherwise does not depend on the number of jobs.
pub(crate) struct Lab<'a> {
    pub(crate) executor: &'a Executor<'a>,
    pub(crate) runs: usize,
    /// The number of runs that [`Lab::tally`] could not count, because they had no result.
    pub(crate) uncounted: usize,
    /// The errors of runs that the command can do without.
    pub(crate) warnings: BTreeSet<String>,
    /// The first run that needed a file which its archive lacks.
    pub(crate) missing_file: Option<Aborted>,
    /// The fingerprints of the failures that have also occurred without a clone.
    confirmed: Vec<Option<String>>,
    on_progress: &'a (dyn Fn(AttemptProgress) + Sync),
}

impl<'a> Lab<'a> {
    pub(crate) fn new(
        executor: &'a Executor<'a>,
        on_progress: &'a (dyn Fn(AttemptProgress) + Sync),
    ) -> Lab<'a> {
        Lab {
            executor,
            runs: 0,
            uncounted: 0,
            warnings: BTreeSet::new(),
            missing_file: None,
            confirmed: Vec::new(),
            on_progress,
        }
    }

    /// Executes one job, whatever remains of the budget.
    pub(crate) fn run<J: Job>(&mut self, job: J, plan: &Plan) -> Result<J::Output, Error> {
        self.executor.run(job, plan).inspect(|_| self.runs += 1)
    }

    /// Runs `plan` from scratch under its own timing, whatever remains of the budget.
    pub(crate) fn run_own(&mut self, plan: &Plan, finds_later: bool) -> Result<OwnRun, Error> {
        self.run(ResultJob::recorded(finds_later), plan)
            .inspect(|run| self.trust(run))
    }

    /// Notes the error of a run that the command can do without.
    pub(crate) fn warn(&mut self, error: &Error) {
        if !matches!(error, Error::Interrupted) && self.warnings.len() < WARNINGS_MAX {
            self.warnings
                .insert(single_line(&format!("an experiment failed: {error}")));
        }
    }

    /// Notes that the failure of `run`, if any, needs no clone.
    pub(crate) fn trust(&mut self, run: &OwnRun) {
        self.confirmed.push(run.result.fingerprint.clone());
    }

    /// Runs `experiment` under the timings `numbers` until `is_enough` returns true, and counts the
    /// runs that have the violation.
    pub(crate) fn tally(
        &mut self,
        target: &Target,
        experiment: &Experiment,
        timings: Timings,
        numbers: &[u64],
        budget: Budget<'_>,
        is_enough: impl Fn(Tally) -> bool,
    ) -> Tally {
        let executor = self.executor;
        let mut tally = Tally::default();
        let experiments = numbers
            .iter()
            .map(|number| experiment.under(timings, *number));
        let work = |experiment: Experiment| occurs(executor, target, &experiment);
        executor.stream(budget, experiments, work, |result| {
            self.count_run(budget);
            match result {
                Ok(fails) => tally.add(fails),
                Err(Error::Aborted(aborted)) if aborted.lacks_file => {
                    self.missing_file.get_or_insert(aborted);
                    return ControlFlow::Break(());
                }
                // The change keeps the service from running, and so prevents this failure.
                Err(Error::Aborted(aborted)) if aborted.is_startup => tally.add(false),
                Err(error) => {
                    self.uncounted += 1;
                    self.warn(&error);
                }
            }
            stop_if(is_enough(tally))
        });
        tally
    }

    /// Runs each experiment to its end with all checkers, and passes the results to `each` in order
    /// until it returns true. A run that is aborted or exceeds a limit has a result without a verdict.
    pub(crate) fn results(
        &mut self,
        experiments: impl IntoIterator<Item = Experiment>,
        finds_later: bool,
        budget: Budget<'_>,
        mut each: impl FnMut(RunResult) -> bool,
    ) -> Result<(), Error> {
        let executor = self.executor;
        let mut outcome = Ok(());
        let work = |Experiment { plan, change }| {
            let job = ResultJob::new(change, finds_later);
            (executor.run(job.clone(), &plan), job, plan)
        };
        executor.stream(budget, experiments, work, |(run, job, plan)| {
            let result = run.and_then(|run| self.confirm(run.result, job, &plan));
            match result.or_else(|error| self.without_verdict(error, &plan)) {
                Ok(result) => {
                    self.count_run(budget);
                    return stop_if(each(result));
                }
                Err(Error::Interrupted) => {}
                Err(error) => outcome = Err(error),
            }
            ControlFlow::Break(())
        });
        outcome
    }

    /// Extends `sample`, which belongs to `plan`, until it has `limit` results or `is_enough` returns
    /// true for those with the violation.
    pub(crate) fn measure(
        &mut self,
        target: &Target,
        plan: &Plan,
        sample: &mut Sample,
        limit: u64,
        budget: Budget<'_>,
        is_enough: impl Fn(Tally) -> bool,
    ) -> Result<Tally, Error> {
        let experiment = Experiment::from(plan.clone());
        let timings = sample.timings;
        let mut tally = sample.tally(target);
        if !is_enough(tally) {
            let numbers = tally.total as u64 + 1..=limit;
            let experiments = numbers.map(|number| experiment.under(timings, number));
            self.results(experiments, sample.has_later_violations, budget, |result| {
                tally.add(target.is_in(&result));
                sample.results.push(result);
                is_enough(tally)
            })?;
        }
        Ok(tally)
    }

    fn count_run(&mut self, budget: Budget<'_>) {
        self.runs += 1;
        self.show_progress(0, budget);
    }

    /// Reports the progress, including some `uncounted` runs of a procedure that has not ended.
    pub(crate) fn show_progress(&self, uncounted: usize, budget: Budget<'_>) {
        let runs = self.runs + uncounted;
        let cpu_s = budget.used_s();
        (self.on_progress)(AttemptProgress { runs, cpu_s });
    }

    /// Repeats a clone's failure from scratch if it is new, and returns the result that counts.
    fn confirm(&mut self, run: RunResult, job: ResultJob, plan: &Plan) -> Result<RunResult, Error> {
        let clones = self.executor.systems().clones();
        let is_new =
            run.verdict == RunStatus::Invalid && !self.confirmed.contains(&run.fingerprint);
        let is_clone = plan.has_setup_phase() && clones.is_enabled();
        let Some(job) = job.without_clone().filter(|_| is_new && is_clone) else {
            return Ok(run);
        };
        let again = self.executor.run(job, plan)?.result;
        if again.digest != run.digest {
            clones.disable(&differs_from_clone(&again.seed));
            return Ok(again);
        }
        self.confirmed.push(again.fingerprint);
        Ok(run)
    }

    /// Converts the error of a single run into its result.
    fn without_verdict(&mut self, error: Error, plan: &Plan) -> Result<RunResult, Error> {
        let seed = plan.seed.as_deref().unwrap_or_default();
        let Some(record) = error.to_result(&plan.name, seed) else {
            return Err(error);
        };
        if let Error::Aborted(aborted) = error
            && aborted.lacks_file
        {
            self.missing_file.get_or_insert(aborted);
        }
        Ok(record)
    }
}

fn stop_if(is_done: bool) -> ControlFlow<()> {
    if is_done {
        ControlFlow::Break(())
    } else {
        ControlFlow::Continue(())
    }
}

/// The system on which a command ran its plan. It displays as the words that follow "on" in a headline.
#[derive(Clone, Debug)]
pub(crate) struct SystemName {
    pack: String,
    file: Option<String>,
}

impl SystemName {
    pub(crate) fn of(plan: &Plan, systems: &Systems) -> Result<SystemName, Error> {
        let file = systems.get(&plan.system)?.binary_system();
        Ok(SystemName {
            pack: plan.system.to_string(),
            file: file.map(|file| file.name.clone()),
        })
    }

    /// Returns the name of the system file, or else of the pack.
    pub(crate) fn as_str(&self) -> &str {
        self.file.as_deref().unwrap_or(&self.pack)
    }
}

impl fmt::Display for SystemName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&system_label(&self.pack, self.file.as_deref()))
    }
}

/// Describes the number of runs, and of the stored results that took the place of runs.
pub(crate) fn describe_runs(runs: usize, reused: usize) -> String {
    match reused {
        0 => plural(runs, "run"),
        _ => format!("{}, {reused} reused", plural(runs, "run")),
    }
}
