//! Lets the faults of a timeline follow each other as steps, so that they can wait for events.

use super::timeline::{Timeline, readable};
use crate::{StepWait, model::Step, values::Span};
use squall_history::Event;
use std::time::Duration;

impl Timeline<'_> {
    /// Makes each further fault a step. The time of the timeline is only an estimate from then on.
    pub(super) fn begin_steps(&mut self) {
        self.open_step().after = Span::fixed(readable(self.now));
    }

    /// Returns an id that none of the scenario's own faults is likely to have.
    fn step_id(&self, kind: &str, number: usize) -> String {
        let prefix = ["", "round-"][usize::from(!self.plan.faults.is_empty())];
        format!("{prefix}{kind}-{number}")
    }

    fn open_step(&mut self) -> &mut Step {
        let id = self.step_id("step", self.steps.len() + 1);
        self.steps.push(Step::new(id));
        self.steps.last_mut().expect("a step was added")
    }

    /// Completes the last step with a fault of this kind, and returns their id.
    pub(super) fn close_step(&mut self, kind: &str) -> Option<String> {
        let id = self.step_id(kind, self.steps.len());
        self.steps.last_mut()?.id.clone_from(&id);
        self.open_step();
        Some(id)
    }

    /// Delays whatever comes next, if that is a step.
    pub(super) fn delay_step(&mut self, time: Duration) {
        if self.steps.last().is_some_and(|step| !step.ends.is_empty()) {
            self.open_step();
        }
        if let Some(step) = self.steps.last_mut() {
            step.after = Span::fixed(readable(step.after.min + time));
        }
    }

    /// Ends these faults.
    pub(super) fn end(&mut self, ids: impl IntoIterator<Item = String>) {
        self.steps
            .last_mut()
            .expect("steps have begun")
            .ends
            .extend(ids);
    }

    /// Waits for the `count`-th `event`, which should come after `usual`, for at most `timeout`.
    pub(super) fn wait_for(&mut self, event: Event, count: u32, [usual, timeout]: [Duration; 2]) {
        self.step(usual);
        let step = self.open_step();
        step.wait = Some(StepWait { event, count });
        step.timeout = Some(readable(timeout));
        self.close_step("wait");
        self.pass(usual);
        self.slack += timeout;
    }

    /// Names the subject of the event that was awaited last.
    pub(super) fn name_subject(&mut self, name: &str) {
        let wait = self.steps.iter_mut().rfind(|step| step.wait.is_some());
        wait.expect("a step waits").bind = Some(name.to_string());
    }

    /// Returns the ids of the faults that `draw` adds, without those of the layers that land meanwhile.
    pub(super) fn ids_of(&mut self, draw: impl FnOnce(&mut Self)) -> Vec<String> {
        let first = self.faults.len();
        draw(self);
        let own = (first..self.faults.len()).filter(|index| !self.layered.contains(index));
        own.flat_map(|index| self.faults[index].id.clone())
            .collect()
    }
}
