//! Shrinking steps that make a plan easier to read without making it smaller.

use super::{
    edits::{
        CLUSTER_SIMPLIFICATIONS, optional_arguments, shorter_values, validated,
        with_default_client_options,
    },
    shrinker::Shrinker,
    times::{round, round_fault, round_times},
};
use crate::{
    model::{Trigger, When, WrittenPlan},
    values::Span,
};
use squall_history::calls::CallFilter;
use std::time::Duration;

impl Shrinker<'_> {
    /// Restores defaults, shortens values and rounds times.
    pub(super) fn simplify(&mut self) {
        if self.best.repeats_early_faults {
            let mut candidate: WrittenPlan = (*self.best).clone();
            candidate.repeats_early_faults = false;
            self.offer(candidate);
        }
        self.reset_cluster_settings();
        self.reset_params();
        for edit in [with_default_client_options, shorter_values] {
            edit(&self.best).map(|candidate| self.offer(candidate));
        }
        for step in [
            Duration::from_secs(1),
            Duration::from_millis(100),
            Duration::from_millis(10),
            Duration::from_millis(1),
        ] {
            let candidate = round_times(&self.best, step);
            if self.offer(candidate) {
                break;
            }
        }
        self.simplify_triggers();
        for i in 0..self.best.faults.len() {
            // After one argument is removed, try the others on the new plan.
            let mut needed = 0;
            while let Some(candidate) = optional_arguments(&self.best, i).into_iter().nth(needed) {
                needed += usize::from(!self.offer(candidate));
            }
        }
        for i in 0..self.best.faults.len() {
            for step in [
                Duration::from_secs(1),
                Duration::from_millis(500),
                Duration::from_millis(100),
                Duration::from_millis(10),
            ] {
                let mut candidate: WrittenPlan = (*self.best).clone();
                round_fault(&mut *candidate.faults[i].fault, step);
                if candidate.faults == self.best.faults {
                    break;
                }
                if let Some(candidate) = validated(candidate)
                    && self.offer(candidate)
                {
                    break;
                }
            }
        }
    }

    /// Tries to reset the options of each trigger to their defaults, or else to round its delay.
    /// Also removes the `as` names that no fault uses.
    fn simplify_triggers(&mut self) {
        let edits: [fn(&mut Trigger); 4] = [
            |trigger| trigger.within = None,
            |trigger| trigger.count = 1,
            |trigger| trigger.after = Span::fixed(Duration::ZERO),
            |trigger| {
                trigger.after = Span::fixed(round(trigger.after.min, Duration::from_millis(10)))
            },
        ];
        for i in 0..self.best.faults.len() {
            for edit in edits {
                let mut candidate: WrittenPlan = (*self.best).clone();
                if let When::On(trigger) = &mut candidate.faults[i].when {
                    edit(trigger);
                }
                if candidate.faults != self.best.faults {
                    self.offer(candidate);
                }
            }
            if self.best.faults[i].when.call_filter().is_some() {
                self.simplify_call_trigger(i);
            }
            // The candidate is invalid, and is not run, if another fault needs the name.
            let mut candidate: WrittenPlan = (*self.best).clone();
            if candidate.faults[i].bind.take().is_some() {
                self.offer(candidate);
            }
        }
    }

    /// Tries to make fault `i` fire less often, on any node, and at an earlier call.
    fn simplify_call_trigger(&mut self, i: usize) {
        const STEPS_MAX: usize = 12;
        let edits: [fn(&mut Trigger); 5] = [
            |trigger| trigger.repeat = 1,
            |trigger| trigger.repeat = trigger.repeat.div_ceil(2),
            |trigger| {
                if let Some(mut filter) = CallFilter::of(trigger.event).cloned() {
                    filter.on = None;
                    trigger.event = filter.into_event();
                }
            },
            |trigger| trigger.count = trigger.count.div_ceil(2),
            |trigger| trigger.count = trigger.count.max(2) - 1,
        ];
        for edit in edits {
            for _ in 0..STEPS_MAX {
                let candidate = with_shared_trigger(&self.best, i, edit);
                if candidate.faults == self.best.faults || !self.offer(candidate) {
                    break;
                }
            }
        }
    }

    /// Tries the default of each parameter that a search may have drawn.
    fn reset_params(&mut self) {
        // An assertion may hold only with the values for which it was written.
        if self.best.has_assertions() {
            return;
        }
        let varied = self.best.varied_params();
        for name in Vec::from_iter(varied.iter().map(|[name, ..]| name.to_string())) {
            let mut candidate: WrittenPlan = (*self.best).clone();
            candidate.reset_param(&name);
            // `--set` restores its value.
            if candidate.params != self.best.params {
                self.offer(candidate);
            }
        }
    }

    /// Tries to reset cluster settings to their defaults. This shortens the printed plan, which
    /// omits default values.
    fn reset_cluster_settings(&mut self) {
        for cpus in [None, Some(1), Some(2)] {
            if cpus < self.best.cpus {
                let mut candidate: WrittenPlan = (*self.best).clone();
                candidate.cpus = cpus;
                self.offer(candidate);
            }
        }
        if self.best.bandwidth.is_some() {
            let mut candidate: WrittenPlan = (*self.best).clone();
            candidate.bandwidth = None;
            self.offer(candidate);
        }
        for edit in CLUSTER_SIMPLIFICATIONS {
            let mut cluster = self.best.cluster.clone();
            edit(&mut cluster);
            if let Some(binary) = &self.best.profile.binary {
                binary.raise_election_timeout(&mut cluster);
            }
            if cluster != self.best.cluster {
                let mut candidate = self.best.clone().into_written();
                candidate.cluster = cluster;
                self.offer(candidate);
            }
        }
    }
}

/// Edits the trigger of fault `i`, and those of the faults that fire at the same calls.
fn with_shared_trigger(plan: &WrittenPlan, i: usize, edit: fn(&mut Trigger)) -> WrittenPlan {
    let key = |trigger: Trigger| (trigger.event, trigger.count, trigger.within);
    let mut candidate = plan.clone();
    for fault in &mut candidate.faults {
        if let (When::On(trigger), When::On(chosen)) = (&mut fault.when, plan.faults[i].when)
            && key(*trigger) == key(chosen)
        {
            edit(trigger);
        }
    }
    candidate
}
