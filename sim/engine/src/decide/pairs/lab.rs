//! Runs the trials of one plan, each at most once.

use super::checkpoints::Checkpoints;
use crate::{
    Error, Systems,
    lab::{executor::Job, further_runs, overrides_def::OverridesDef},
};
use serde::{Deserialize, Serialize};
use squall_history::{
    SimTime,
    internal::{ExecutionRecord, executions},
};
use squall_run::{
    Overrides, Run,
    internal::{Trial, frozen_periods},
};
use squall_scenario::Plan;
use std::{collections::BTreeSet, rc::Rc, time::Duration};

/// The most trials for one run.
const TRIALS_MAX: usize = 120;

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
pub(crate) struct TrialJob {
    trial: Trial,
    #[serde(with = "OverridesDef")]
    overrides: Overrides,
}

impl Job for TrialJob {
    const NAME: &'static str = "trial";
    type Output = Outcome;

    fn execute(self, plan: &Plan, systems: &Systems) -> Result<Outcome, Error> {
        further_runs::simulate(plan, self.overrides, self.trial, systems).map(Outcome::of)
    }
}

/// The reason why a trial has no outcome.
pub(super) enum Halt {
    /// The run has had too many trials.
    Exhausted,
    /// The trial was aborted.
    Aborted,
    Interrupted,
}

pub(super) struct Lab<'l> {
    plan: &'l Plan,
    overrides: Overrides,
    systems: &'l Systems,
    done: Vec<(Trial, Option<Rc<Outcome>>)>,
    /// This is `None` if the run cannot be cloned.
    pub(super) checkpoints: Option<Checkpoints<'l>>,
    /// The commands that have failed only because a freeze cost them their connections or their time.
    pub(super) fragile: BTreeSet<String>,
    /// The CPU time of all trials.
    pub(super) cpu: Duration,
}

impl<'l> Lab<'l> {
    pub(super) fn new(plan: &'l Plan, overrides: Overrides, systems: &'l Systems) -> Lab<'l> {
        Lab {
            plan,
            overrides,
            systems,
            done: Vec::new(),
            checkpoints: None,
            fragile: BTreeSet::new(),
            cpu: Duration::ZERO,
        }
    }

    /// Returns the trials so far.
    pub(super) fn known(&self) -> impl Iterator<Item = (&Trial, &Rc<Outcome>)> {
        let all = self.done.iter();
        all.filter_map(|(trial, outcome)| Some((trial, outcome.as_ref()?)))
    }

    pub(super) fn run(&mut self, trial: &Trial) -> Result<Rc<Outcome>, Halt> {
        if let Some((_, outcome)) = self.done.iter().find(|it| it.0 == *trial) {
            return outcome.clone().ok_or(Halt::Aborted);
        } else if self.done.len() >= TRIALS_MAX {
            return Err(Halt::Exhausted);
        }
        let job = TrialJob {
            trial: trial.clone(),
            overrides: self.overrides,
        };
        let result = match self.checkpoints.as_mut().and_then(|it| it.run(trial)) {
            Some(run) => Ok(Outcome::of(run)),
            None => further_runs::launch(job, self.plan, self.systems),
        };
        if let Err(Error::Interrupted) = result {
            return Err(Halt::Interrupted);
        }
        let outcome = result.ok().map(Rc::new);
        self.cpu += outcome.as_ref().map_or(Duration::ZERO, |it| it.cpu);
        self.done.push((trial.clone(), outcome.clone()));
        outcome.ok_or(Halt::Aborted)
    }
}
