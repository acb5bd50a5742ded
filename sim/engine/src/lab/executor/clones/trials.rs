//! Saves each trial from repeating the run up to the failed execution.
//!
//! The run is repeated once, and pauses before each execution that is examined. Trials are clones of
//! that pause. Their results are the same as those of reruns from the start.
//!
//! Repeating a failure does not confirm these clones, but `SQUALL_CLONES=0` does.

use super::checkpoint::Checkpoint;
use crate::lab::{change::Change, work};
use squall_history::SimTime;
use squall_run::{Pack, Run, Trial};
use squall_scenario::Plan;
use std::{ops::Range, sync::Arc, time::Duration};

pub(crate) struct Checkpoints<'c> {
    plan: &'c Plan,
    change: &'c Change,
    pack: Arc<dyn Pack>,
    /// The periods of the executions that remain to be examined, with the current one last.
    periods: Vec<Range<SimTime>>,
    /// The number of further trials that rerun the plan, before a checkpoint pays off.
    reruns: u32,
    checkpoint: Option<Checkpoint>,
}

impl<'c> Checkpoints<'c> {
    /// `periods` has the period in which to pause for each execution, in the order of their examination. A
    /// checkpoint repeats the setup phase, which costs as much as this number of `reruns`.
    pub(crate) fn new(
        plan: &'c Plan,
        change: &'c Change,
        pack: Arc<dyn Pack>,
        mut periods: Vec<Range<SimTime>>,
        reruns: u32,
    ) -> Self {
        periods.reverse();
        Checkpoints {
            plan,
            change,
            pack,
            reruns,
            periods,
            checkpoint: None,
        }
    }

    /// Notes that the current execution needs no further trials.
    pub(crate) fn next_execution(&mut self) {
        self.periods.pop();
    }

    /// Performs `trial` in a clone, or returns `None` if the caller must rerun the plan.
    pub(crate) fn run(&mut self, trial: &Trial) -> Option<Run> {
        let period = self.periods.iter().min_by_key(|period| period.end)?.clone();
        if trial.start() >= period.end && !period.is_empty() {
            match &mut self.checkpoint {
                Some(checkpoint) => checkpoint.advance(period),
                None if self.reruns > 0 => self.reruns -= 1,
                None => {
                    let branch = self.change.branch(self.plan);
                    self.checkpoint = Some(Checkpoint::start(branch, self.pack.clone(), period));
                }
            }
        }
        // The paused run already has the rest of the change.
        let branch = Change::default()
            .with_trial(trial.clone())
            .branch(self.plan);
        let cloned = self.checkpoint.as_mut()?.run(branch, trial.start())?;
        work::charge_run(cloned.work.setup, cloned.work.rest);
        Some(cloned.run)
    }

    /// Ends the repeated run, and returns its CPU time.
    pub(crate) fn stop(&mut self) -> Duration {
        let stopped = self.checkpoint.as_mut().map(Checkpoint::stop);
        let (cpu, spent) = stopped.unwrap_or_default();
        work::adopt(spent);
        cpu
    }
}
