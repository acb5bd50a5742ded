//! Saves each trial from repeating the run up to the failed execution.
//!
//! The run is repeated once, and pauses before each execution that is examined. Trials are clones of
//! that pause. Their results are the same as those of reruns from the start.

use super::moments::{Moment, moments};
use crate::lab::executor::clones::Checkpoint;
use squall_history::{SimTime, internal::ExecutionRecord};
use squall_run::{Branch, Overrides, Pack, Run, internal::Trial};
use squall_scenario::Plan;
use std::{ops::Range, sync::Arc, time::Duration};

/// Returns the period in which to pause for the trials of `execution`. It ends before the first
/// change, and starts with a known request, so that the run has an event in it.
pub(super) fn pause_period(
    execution: &ExecutionRecord,
    frozen: &[Range<SimTime>],
) -> Range<SimTime> {
    let start = |it: &Moment<'_>| {
        let faults_end = Some(it.at.min(it.spared));
        Trial {
            faults_end,
            ..Trial::default()
        }
        .start()
    };
    let end = moments(execution, frozen).iter().map(start).min();
    let end = end.unwrap_or(execution.start);
    let requests = execution.periods.iter().flat_map(|it| [it.from, it.last]);
    let known = requests.chain([execution.start]).filter(|at| *at < end);
    known.max().unwrap_or(end).max(SimTime(1))..end
}

pub(super) struct Checkpoints<'c> {
    plan: &'c Plan,
    overrides: Overrides,
    pack: Arc<dyn Pack>,
    /// The periods of the executions that remain to be examined, with the current one last.
    periods: Vec<Range<SimTime>>,
    /// The number of further trials that rerun the plan, before a checkpoint pays off.
    reruns: u32,
    checkpoint: Option<Checkpoint>,
}

impl<'c> Checkpoints<'c> {
    /// `periods` has the [`pause_period`] of each execution, in the order of their examination. A
    /// checkpoint repeats the setup phase, which costs as much as this number of `reruns`.
    pub(super) fn new(
        plan: &'c Plan,
        overrides: Overrides,
        pack: Arc<dyn Pack>,
        mut periods: Vec<Range<SimTime>>,
        reruns: u32,
    ) -> Self {
        periods.reverse();
        Checkpoints {
            plan,
            overrides,
            pack,
            reruns,
            periods,
            checkpoint: None,
        }
    }

    /// Notes that the current execution needs no further trials.
    pub(super) fn next_execution(&mut self) {
        self.periods.pop();
    }

    /// Performs `trial` in a clone, or returns `None` if the caller must rerun the plan.
    pub(super) fn run(&mut self, trial: &Trial) -> Option<Run> {
        let period = self.periods.iter().min_by_key(|it| it.end)?.clone();
        if trial.start() >= period.end && !period.is_empty() {
            match &mut self.checkpoint {
                Some(checkpoint) => checkpoint.advance(period),
                None if self.reruns > 0 => self.reruns -= 1,
                None => {
                    let mut branch = Branch::new(self.plan.clone());
                    branch.overrides = self.overrides;
                    self.checkpoint = Some(Checkpoint::start(branch, self.pack.clone(), period));
                }
            }
        }
        self.checkpoint.as_mut()?.run(trial)
    }

    /// Ends the repeated run, and returns its CPU time.
    pub(super) fn stop(&mut self) -> Duration {
        self.checkpoint
            .as_mut()
            .map_or(Duration::ZERO, Checkpoint::stop)
    }
}
