//! Removes the warm-up of a plan.

use super::{edits::to_candidate, oracle::FailingRun, shrinker::Shrinker};
use crate::{model::WrittenPlan, values::Number};

/// The number of timing seeds with which the plan is tried without the writes.
const ATTEMPTS: usize = 3;

/// Returns the plan without the writes of its warm-up, if it has any.
fn without_writes(plan: &WrittenPlan) -> Option<WrittenPlan> {
    let mut edited = plan.clone();
    let warm_up = edited
        .warm_up
        .as_mut()
        .filter(|warm_up| warm_up.writes.0 > 0)?;
    warm_up.writes = Number(0);
    Some(edited)
}

impl Shrinker<'_> {
    /// Removes the writes of the warm-up, and returns a failing run of the result if that worked. Its
    /// clients remain for now, because they make runs cheaper.
    pub(super) fn drop_warm_up_writes(&mut self) -> Option<FailingRun> {
        let plan = to_candidate(without_writes(&self.best)?)?;
        let seeds = 0..ATTEMPTS.min(self.oracle.trials());
        let candidates = Vec::from_iter(seeds.map(|seed| (plan.clone(), seed)));
        self.oracle.first_once(&candidates)?;
        self.best = plan;
        self.oracle.failing_run(&self.best)
    }

    /// Removes the warm-up, or else its writes.
    pub(super) fn drop_warm_up(&mut self) {
        let mut cold: WrittenPlan = (*self.best).clone();
        if cold.warm_up.take().is_some() {
            let candidates = [Some(cold), without_writes(&self.best)];
            self.offer_first(candidates.into_iter().flatten().collect());
        }
    }
}
