//! Runs the trials of one plan, each at most once.

use crate::{
    Error, Systems,
    lab::{
        change::Change,
        executor::{Job, clones::Checkpoints},
        further_runs,
        series::{Halt, Series},
        simulate,
    },
};
use serde::{Deserialize, Serialize};
use squall_history::{
    SimTime,
    internal::{ExecutionRecord, executions},
};
use squall_run::{
    Run,
    internal::{Trial, frozen_periods},
};
use squall_scenario::Plan;
use std::{collections::BTreeSet, sync::Arc, time::Duration};

/// The result of a trial.
#[derive(Serialize, Deserialize)]
pub(crate) struct Outcome {
    /// The executions that ended.
    pub(super) executions: Vec<ExecutionRecord>,
    /// The end of the last freeze.
    pub(super) thawed: Option<SimTime>,
    cpu: Duration,
}

impl Outcome {
    fn of(run: Run) -> Outcome {
        let thawed = frozen_periods(&run.history).pop().map(|it| it.end);
        Outcome {
            executions: executions(&run.history).collect(),
            thawed: thawed.filter(|it| *it != SimTime::MAX),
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

pub(super) struct TrialReruns<'l> {
    plan: &'l Plan,
    change: &'l Change,
    systems: &'l Systems,
    pub(super) series: Series<Trial, Outcome>,
    /// This is `None` if the run cannot be cloned.
    pub(super) checkpoints: Option<Checkpoints<'l>>,
    /// The commands that have failed only because a freeze cost them their connections or their time.
    pub(super) fragile: BTreeSet<String>,
}

impl<'l> TrialReruns<'l> {
    pub(super) fn new(plan: &'l Plan, change: &'l Change, systems: &'l Systems) -> TrialReruns<'l> {
        TrialReruns {
            plan,
            change,
            systems,
            series: Series::default(),
            checkpoints: None,
            fragile: BTreeSet::new(),
        }
    }

    pub(super) fn run(&mut self, trial: &Trial) -> Result<Arc<Outcome>, Halt> {
        let execute = || {
            let job = TrialJob(self.change.with_trial(trial.clone()));
            let outcome = match self.checkpoints.as_mut().and_then(|it| it.run(trial)) {
                Some(run) => simulate::require_finished(&run).map(|()| Outcome::of(run))?,
                None => further_runs::launch(job, self.plan, self.systems)?,
            };
            let cpu_s = outcome.cpu.as_secs_f64();
            Ok((outcome, cpu_s))
        };
        self.series.run(trial.clone(), || true, execute)
    }
}
