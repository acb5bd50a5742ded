//! Steps: waits and faults that follow each other, instead of having times.
//!
//! A step only waits, and ends earlier faults. Its own fault is an ordinary one of the scenario, with
//! the step's id and the trigger `STEP_DUE`. Whatever removes or weakens faults therefore needs no
//! knowledge of steps, and leaves their timing as it is.

mod checks;
mod fit;
mod premise;
mod syntax;
#[cfg(test)]
mod tests;

pub(super) use checks::check;
pub(super) use syntax::{WrittenFaults, WrittenSteps, assemble, to_written};

use super::{
    never::Never,
    spec::Spec,
    step::{Item, Step, excerpt, map, singles},
    when::When,
    written_plan::WrittenPlan,
};
use crate::values::Span;
use squall_history::Event;
use std::{collections::BTreeSet, time::Duration};

impl Spec {
    /// Returns the steps in the order of the file. Those of a plan run in that order, once each.
    pub fn steps(&self) -> Vec<&Step> {
        singles(&self.steps)
    }

    /// Returns whether the faults end after the last step, if that precedes the end of `duration`.
    pub fn ends_with_steps(&self) -> bool {
        self.ends_with_steps && !self.steps.is_empty()
    }

    /// Returns the limit on the faults that applies if the file has no `duration`, unless it needs one.
    pub(crate) fn implied_duration(&self) -> Option<Duration> {
        let has_times = self
            .faults
            .iter()
            .any(|scheduled| !scheduled.when.is_step())
            || self.never.iter().any(Never::has_period)
            || (self.workloads.iter()).any(|workload| workload.last_at().is_some());
        if has_times || !self.ends_with_steps() {
            return None;
        }
        Some(to_written(self).steps?.longest(self.liveness.within))
    }

    /// Returns the event that ends the fault with this id, as given next to its trigger.
    pub fn ending_of(&self, id: &str) -> Option<Event> {
        self.endings.get(id).copied()
    }

    /// Returns the events that end faults.
    pub fn ending_events(&self) -> impl Iterator<Item = Event> {
        self.faults.iter().flat_map(|scheduled| {
            let beside = scheduled.id.as_ref().and_then(|id| self.ending_of(id));
            beside.into_iter().chain(scheduled.fault.facts().until)
        })
    }

    /// Returns the events that start or end faults or steps.
    pub fn awaited_events(&self) -> impl Iterator<Item = Event> {
        let triggers = self
            .faults
            .iter()
            .filter_map(|scheduled| match scheduled.when {
                When::On(trigger) if !scheduled.when.is_step() => Some(trigger.event),
                _ => None,
            });
        let waits = self
            .steps()
            .into_iter()
            .filter_map(|step| Some(step.wait?.event));
        triggers.chain(waits).chain(self.ending_events())
    }

    /// Returns those events, and the ones in `sometimes` and `never`.
    pub fn named_events(&self) -> impl Iterator<Item = Event> {
        let listed = self
            .sometimes
            .iter()
            .copied()
            .chain(self.forbidden_events());
        self.awaited_events().chain(listed)
    }

    /// Returns the events under `never`, in its section or in a step.
    pub fn forbidden_events(&self) -> impl Iterator<Item = Event> {
        let of_section = self.never.iter().map(|never| never.limit().event);
        of_section.chain(self.steps().into_iter().flat_map(Step::forbidden))
    }

    /// Returns whether a step requires or forbids an event.
    pub fn has_assertions(&self) -> bool {
        self.steps().into_iter().any(Step::asserts)
    }

    /// Returns the ids of the steps that wait for an event, and have no fault.
    pub fn wait_ids(&self) -> Vec<&str> {
        let faults = BTreeSet::from_iter(self.faults.iter().flat_map(|scheduled| &scheduled.id));
        let waits = self.steps().into_iter().filter(|step| step.wait.is_some());
        Vec::from_iter(
            waits
                .filter(|step| !faults.contains(&step.id))
                .map(|step| &*step.id),
        )
    }

    /// Returns whether a fault or a step has this name in its `as`.
    pub(crate) fn binds(&self, name: &str) -> bool {
        let of_steps = self.steps().into_iter().map(|step| &step.bind);
        (self
            .faults
            .iter()
            .map(|scheduled| &scheduled.bind)
            .chain(of_steps))
        .any(|bind| bind.as_deref() == Some(name))
    }

    /// Changes each step.
    pub fn edit_steps(&mut self, mut edit: impl FnMut(&mut Step)) {
        self.steps = map(&self.steps, &mut |step| {
            let mut step = step.clone();
            edit(&mut step);
            step
        });
    }

    /// Lets the steps begin later, if there are any.
    pub fn delay_steps(&mut self, by: Duration) {
        let is_taken = |id: &String| self.steps().iter().any(|step| step.id == *id);
        let id = (1..)
            .map(|number| format!("start-{number}"))
            .find(|candidate| !is_taken(candidate));
        if let Some(id) = id.filter(|_| !self.steps.is_empty()) {
            let step = Step {
                after: Span::fixed(by),
                ..Step::new(id)
            };
            self.steps.insert(0, Item::Single(step));
        }
    }

    /// Makes the faults last for the whole `duration`, even if the steps end earlier.
    pub fn outlast_steps(&mut self) {
        self.ends_with_steps = false;
    }

    /// Returns whether the steps have no choice left.
    pub(crate) fn has_planned_steps(&self) -> bool {
        let is_planned =
            |item: &Item<Step>| matches!(item, Item::Single(step) if step.after.is_fixed());
        self.steps.iter().all(is_planned)
    }

    /// Returns the ids of the faults, and of the steps that forbid events.
    fn endable_ids(&self) -> BTreeSet<String> {
        let of_faults = self.faults.iter().flat_map(|scheduled| &scheduled.id);
        let forbidding = self
            .steps()
            .into_iter()
            .filter(|step| !step.never.is_empty());
        of_faults
            .chain(forbidding.map(|step| &step.id))
            .cloned()
            .collect()
    }

    /// Removes the steps and the ids in `end` that edits have left without any effect.
    pub(crate) fn tidy_steps(&mut self) {
        let ids = self.endable_ids();
        // Without any step, the run would no longer end with the last.
        let mut left = self.steps.len();
        self.steps.retain_mut(|item| {
            let Item::Single(step) = item else {
                return true;
            };
            step.ends.retain(|id| ids.contains(id));
            let is_kept =
                !step.is_instant() || !step.ends.is_empty() || ids.contains(&step.id) || left == 1;
            left -= usize::from(!is_kept);
            is_kept
        });
    }
}

impl WrittenPlan {
    /// Keeps only the [`excerpt`] of a plan's steps that satisfy `is_kept`, and their faults.
    pub(crate) fn with_steps(self, is_kept: impl Fn(&Step) -> bool) -> WrittenPlan {
        let steps = excerpt(&self.steps(), is_kept);
        self.with_step_list(steps)
    }

    /// Replaces the steps of a plan, and removes the faults of those that are gone.
    pub(crate) fn with_step_list(mut self, steps: Vec<Step>) -> WrittenPlan {
        let kept = BTreeSet::from_iter(steps.iter().map(|step| &step.id));
        (self.faults).retain(|scheduled| {
            !scheduled.when.is_step() || scheduled.id.iter().any(|id| kept.contains(id))
        });
        self.steps = steps.into_iter().map(Item::Single).collect();
        self
    }
}
