//! Lets the other seeds go before a run that would take much of the budget.
//!
//! A run pauses once it has used its share. It is parked only if it is also far longer than the runs
//! before it, and otherwise continues at once. A parked run has started, so it is finished even after
//! the budget: leaving it out would hide the bugs that make runs long.

use super::{
    Runner, State, StopReason, Work,
    step::{Paused, Step},
};
use crate::{lab::account::Purpose, search::sweep::event::SweepEvent};
use std::collections::{BTreeMap, VecDeque};

/// The most runs that a sweep parks, which bounds the time by which they exceed its budget.
const PARKED_MAX: usize = 2;

/// A parked run has done this multiple of the mean work of the earlier ones.
const MEAN_FACTOR: u64 = 3;

#[derive(Default)]
pub(super) struct Parking {
    /// The index and the seed of each run that waits.
    waiting: VecDeque<(usize, u64)>,
    /// The index of the one that has continued, until it is recorded.
    pub(super) continued: Option<usize>,
    count: usize,
    /// The CPU-seconds that each paused run has used, by its index.
    pub(super) cpu_s: BTreeMap<usize, f64>,
}

impl State {
    /// Returns whether any parked run is still to be recorded.
    pub(super) fn has_parked_runs(&self) -> bool {
        let may_continue = matches!(
            self.execution.stop,
            None | Some(StopReason::TimeBudget | StopReason::WorkBudget | StopReason::Quiet)
        );
        may_continue && (self.parking.continued.is_some() || !self.parking.waiting.is_empty())
    }
}

impl Runner<'_> {
    /// Continues a parked run, if no other seed is left.
    pub(super) fn continue_parked_run(&self, state: &mut State) -> Option<Work> {
        let has_no_seeds = state.execution.stop.is_some() || state.indexes.is_empty();
        if !(has_no_seeds && state.queue.is_empty() && state.has_parked_runs()) {
            return None;
        } else if self.failures(&state.execution.log) >= self.settings.max_fail {
            state.execution.stop = Some(StopReason::MaxFailures);
            return None;
        }
        let (index, seed) = state.parking.waiting.pop_front()?;
        state.parking.continued = Some(index);
        Some(Work::Run(
            state.queue.join(),
            index,
            Step::Start(seed, None),
        ))
    }

    /// Parks the run at `index`, or returns the step that continues it.
    pub(super) fn park(&self, state: &mut State, index: usize, paused: Paused) -> Option<Step> {
        let Paused { seed, work, bill } = paused;
        let ledger = &self.launcher.causes;
        *state.parking.cpu_s.entry(index).or_default() += bill.account.total().cpu_s;
        // Its work is counted when it ends.
        ledger.pay(bill);
        let earlier = state.execution.log.sweep.seeds_run() as u64;
        let mean = ledger
            .account()
            .of(Purpose::Search)
            .work
            .checked_div(earlier);
        let limit = mean
            .filter(|_| state.parking.count < PARKED_MAX)
            .map(|mean| mean * MEAN_FACTOR);
        if limit.is_none_or(|limit| work < limit) {
            return Some(Step::Start(seed, limit));
        }
        let searches = &mut state.execution.log.feedback;
        if let Some(feedback) = searches.get_mut(self.runs[index].scenario()) {
            feedback.do_without(seed);
        }
        state.parking.count += 1;
        state.parking.waiting.push_back((index, seed));
        (self.on_event)(SweepEvent::Note(&format!(
            "{} seed {seed}: parked after {work} units of work, until the other seeds are done",
            self.runs[index].scenario()
        )));
        None
    }
}
