//! Runs the modified plans of an explanation within a CPU budget, and collects the findings.

use super::finding::{ExplainEvent, Finding, Threshold};
use crate::{
    lab::{
        budget::Budget,
        experiment::{Experiment, Lab, Tally, Timings},
    },
    violation::Target,
};
use squall_history::SimTime;
use std::time::Duration;

/// The interval length at which a binary search stops.
const RESOLUTION: Duration = Duration::from_millis(20);

/// Only the plan's own timing.
pub(super) const OWN_TIMING: &[u64] = &[0];

/// The steps of a binary search.
#[derive(Clone, Copy)]
pub(super) struct Steps<'a> {
    /// Returns the experiment for a time, unless its plan would not be valid.
    pub(super) experiment_at: &'a dyn Fn(SimTime) -> Option<Experiment>,
    /// The numbers of the timings that vary from that time on.
    pub(super) numbers: &'a [u64],
}

/// The state that all experiments of one explanation share.
pub(super) struct Runner<'a> {
    pub(super) lab: Lab<'a>,
    /// The violation being explained. A run counts as failing only if it has this violation.
    pub(super) target: &'a Target,
    pub(super) budget: Budget<'a>,
    pub(super) findings: Vec<Finding>,
    pub(super) on_event: &'a (dyn Fn(ExplainEvent<'_>) + Sync),
}

impl Runner<'_> {
    /// Returns true if the budget is spent, or the explanation was cancelled or cannot continue.
    pub(super) fn is_stopped(&self) -> bool {
        self.budget.is_spent() || self.lab.missing_file.is_some()
    }

    /// Sends a finding to the callback and stores it.
    pub(super) fn report(&mut self, finding: Finding) {
        if self.lab.missing_file.is_none() {
            (self.on_event)(ExplainEvent::Finding(&finding));
            self.findings.push(finding);
        }
    }

    /// Like [`Lab::tally`], but runs nothing if there is no experiment or the explanation has stopped.
    pub(super) fn tally(
        &mut self,
        experiment: Option<Experiment>,
        timings: Timings,
        numbers: &[u64],
        is_enough: impl Fn(Tally) -> bool,
    ) -> Tally {
        let experiment = experiment.filter(|_| !self.is_stopped());
        let run = |experiment| {
            self.lab.tally(
                self.target,
                &experiment,
                timings,
                numbers,
                self.budget,
                is_enough,
            )
        };
        experiment.map(run).unwrap_or_default()
    }

    /// Runs and reports one step of a binary search. Returns whether all runs fail, or `None` if too
    /// few of them could be made to decide.
    fn step(&mut self, at: SimTime, steps: Steps<'_>) -> Option<bool> {
        let Steps {
            experiment_at,
            numbers,
        } = steps;
        // One passing run decides a step. Time 0 is run in full to show the base failure rate.
        let is_enough = |tally: Tally| at > SimTime(0) && tally.failed < tally.total;
        let tally = self.tally(experiment_at(at), Timings::After(at), numbers, is_enough);
        let planned = numbers.len();
        self.report(Finding::Step { at, tally, planned });
        (tally.failed < tally.total || tally.total == planned).then_some(tally.all_failed())
    }

    /// Finds the earliest time at which all runs fail, by binary search. Tests `to` first, and
    /// returns [`Threshold::Never`] unless all runs fail at that time.
    pub(super) fn verify_and_search(
        &mut self,
        from: SimTime,
        to: SimTime,
        steps: Steps<'_>,
    ) -> Threshold {
        match self.step(to, steps) {
            Some(true) => self.search(from, to, steps),
            _ => Threshold::Never,
        }
    }

    /// Finds, by binary search, the earliest time for which all runs fail. Assumes that every
    /// run for the time `to` fails.
    pub(super) fn search(
        &mut self,
        mut from: SimTime,
        mut to: SimTime,
        steps: Steps<'_>,
    ) -> Threshold {
        match self.step(from, steps) {
            None => return Threshold::Unfinished(from, to),
            Some(true) => return Threshold::Always,
            Some(false) => {}
        }
        while to.since(from) > RESOLUTION && !self.is_stopped() {
            let middle = from + to.since(from) / 2;
            match self.step(middle, steps) {
                None => break,
                Some(true) => to = middle,
                Some(false) => from = middle,
            }
        }
        if to.since(from) > RESOLUTION {
            Threshold::Unfinished(from, to)
        } else {
            Threshold::Between(from, to)
        }
    }
}
