//! Runs the trials of one plan, each at most once.

use crate::{
    Error, Systems,
    lab::{
        change::Change,
        executor::Job,
        further_runs,
        series::{Halt, Series},
        simulate,
    },
};
use serde::{Deserialize, Serialize};
use squall_history::{ExecutionRecord, SimTime, executions};
use squall_run::{Run, Trial, frozen_periods};
use squall_scenario::Plan;
use std::{collections::BTreeSet, sync::Arc, time::Duration};

/// The result of a trial.
#[derive(Serialize, Deserialize)]
pub(crate) struct Outcome {
    /// The executions that ended.
    pub(super) executions: Vec<ExecutionRecord>,
    /// The end of the last freeze.
    pub(super) thawed: Option<SimTime>,
    pub(super) cpu: Duration,
}

impl Outcome {
    fn of(run: Run) -> Outcome {
        let thawed = frozen_periods(&run.history).pop().map(|period| period.end);
        Outcome {
            executions: executions(&run.history).collect(),
            thawed: thawed.filter(|end| *end != SimTime::MAX),
            cpu: run.cpu,
        }
    }
}

/// A rerun with the changes of a trial.
#[derive(Serialize, Deserialize)]
pub(crate) struct TrialJob(Change);

impl Job for TrialJob {
    const NAME: &'static str = "trial";
    type Output = Outcome;

    fn execute(self, plan: &Plan, systems: &Systems) -> Result<Outcome, Error> {
        simulate::unchecked(plan, &self.0, systems).map(Outcome::of)
    }
}

/// The source of the results of trials.
pub(super) trait TrialRunner {
    fn run(&mut self, trial: &Trial) -> Result<Outcome, Error>;
}

/// Simulates each trial, in a clone of the run if possible.
pub(super) struct Simulator<'l> {
    pub(super) plan: &'l Plan,
    pub(super) change: &'l Change,
    pub(super) systems: &'l Systems,
}

impl TrialRunner for Simulator<'_> {
    fn run(&mut self, trial: &Trial) -> Result<Outcome, Error> {
        let job = TrialJob(self.change.with_trial(trial.clone()));
        further_runs::launch(job, self.plan, self.systems)
    }
}

/// The trials of one run so far.
pub(super) struct TrialReruns<'l> {
    pub(super) runner: &'l mut dyn TrialRunner,
    pub(super) series: Series<Trial, Outcome>,
    /// The commands that have failed only because a freeze cost them their connections or their time.
    pub(super) fragile: BTreeSet<String>,
}

impl<'l> TrialReruns<'l> {
    pub(super) fn new(runner: &'l mut dyn TrialRunner) -> TrialReruns<'l> {
        TrialReruns {
            runner,
            series: Series::default(),
            fragile: BTreeSet::new(),
        }
    }

    pub(super) fn run(&mut self, trial: &Trial) -> Result<Arc<Outcome>, Halt> {
        let execute = || {
            let outcome = self.runner.run(trial)?;
            let cpu_s = outcome.cpu.as_secs_f64();
            Ok((outcome, cpu_s))
        };
        self.series.run(trial.clone(), || true, execute)
    }
}
