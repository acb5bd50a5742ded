//! Removes the faults that had no effect in the failing run.

use super::{edits::to_candidate, edits::without_orphans, oracle::FailingRun, shrinker::Shrinker};
use crate::plan::Plan;
use squall_collections::Collect;
use squall_history::{Entry, EntryKind};
use std::collections::BTreeSet;

/// The number of timing seeds with which the plan is tried without all of its idle faults.
const ATTEMPTS: usize = 3;

impl Shrinker<'_> {
    /// Removes the faults that never took effect in `run`, a failing run of the best plan. Returns a
    /// failing run of the result if any were removed.
    ///
    /// Even an idle fault shifts the timing after it, which a rare failure may not survive. Ever
    /// fewer of the latest ones are then tried, because that changes less of the run.
    pub(super) fn drop_idle_faults(&mut self, run: &FailingRun) -> Option<FailingRun> {
        let idle = idle_faults(&self.best, &run.history);
        let without_last = |count: usize| {
            let mut edited = self.best.clone().into_written();
            let mut indexes = 0..;
            let removed = &idle[idle.len() - count..];
            edited
                .faults
                .retain(|_| indexes.next().is_some_and(|i| !removed.contains(&i)));
            to_candidate(without_orphans(edited))
        };
        let all = (0..ATTEMPTS.min(self.oracle.trials())).map(|seed| (idle.len(), seed));
        let mut candidates: Vec<(Plan, usize)> = all
            .chain([2, 4].map(|parts| (idle.len() / parts, 0)))
            .filter(|(count, _)| *count > 0)
            .filter_map(|(count, seed)| Some((without_last(count)?, seed)))
            .collect();
        let index = self.oracle.first_once(&candidates)?;
        (self.best, _) = candidates.swap_remove(index);
        self.oracle.failing_run(&self.best)
    }
}

/// Returns the indexes of the faults that never took effect, except those that name their target
/// for other faults. A history without any effects gives no information, so none are returned.
fn idle_faults(plan: &Plan, history: &[Entry]) -> Vec<usize> {
    let effects = history.iter().filter_map(|entry| match &entry.what {
        EntryKind::Effect(effect) if effect.took_effect() => Some(&*effect.fault.id),
        _ => None,
    });
    let active: BTreeSet<&str> = effects.collect_set();
    let is_idle = |index: &usize| {
        !active.is_empty()
            && !active.contains(&*plan.planned_faults()[*index].id)
            && plan.faults[*index].bind.is_none()
    };
    (0..plan.faults.len()).filter(is_idle).collect()
}
