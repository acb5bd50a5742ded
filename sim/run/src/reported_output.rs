//! The parts of a node's [`Reporter`] that pass on what its program prints.

use crate::{
    pack::Reporter,
    record::{
        error_lines::HealthyLines,
        invariants::{CapturedValues, Source},
    },
};
use squall_history::{NodeEvent, Observation};

impl Reporter {
    fn is_alive(&self) -> bool {
        let machine = &self.context.machine;
        machine.incarnation(machine.node(self.node)) == Some(self.incarnation)
    }

    /// Declares an invariant, or replaces the `reason` that applies as long as it has no value.
    pub fn declare_invariant(&self, name: &str, reason: String) {
        let recorder = &self.context.recorder;
        let is_damaged = recorder.is_damaged(self.node);
        recorder.with_invariants(|all| {
            all.declare(name, reason);
            if !is_damaged {
                all.note_boot(name, self.node, self.incarnation);
            }
        });
    }

    /// Checks values against a declared invariant. They are ignored if the process has been killed.
    pub fn report_values(&self, values: CapturedValues<'_>) {
        if self.is_alive() {
            let (at, any_cut) = self.context.machine.now_and_cut();
            let (node, boot) = (self.node, self.incarnation);
            (self.context.recorder).capture(Source { at, node, boot }, any_cut, values);
        }
    }

    /// Returns whether the plan lists the event `name` under `never`, for any nodes.
    pub fn forbids(&self, name: &str) -> bool {
        let mut forbidden = self.context.plan.forbidden_events();
        forbidden.any(|event| NodeEvent::base(event).name() == name)
    }

    /// Declares that a line reports the event `name`. Returns whether the run needs evidence that a
    /// program can print that line, and has none so far.
    pub fn needs_line(&self, name: &str) -> bool {
        // The setup phase does not know the steps that follow it.
        let may_be_forbidden = self.context.plan.whole.get().is_none() || self.forbids(name);
        let recorder = &self.context.recorder;
        if may_be_forbidden {
            recorder.note_printable(name, false);
        }
        recorder.is_printable(name) == Some(false)
    }

    /// Notes that the program has the words of the line that reports the event `name`.
    pub fn report_printable(&self, name: &str) {
        self.context.recorder.note_printable(name, true);
    }

    /// Replaces what the lines without a newline report. It is recorded when the node stops or the run
    /// ends, and is ignored if the process has been killed.
    pub fn report_unfinished(&self, observations: Vec<Observation>) {
        if self.is_alive() {
            (self.context.recorder).set_unfinished(self.node, observations);
        }
    }

    /// Returns the errors that the nodes of this run have printed and remained healthy.
    pub fn healthy_lines(&self) -> HealthyLines {
        self.context.recorder.healthy_lines.clone()
    }

    /// Notes any line, which may show a new leader. It is ignored if the process has
    /// been killed.
    pub fn report_line(&self, line: &str) {
        let context = &self.context;
        if self.is_alive() {
            context.recorder.printed(context.now(), self.node, line);
        }
    }

    /// Notes a line that reads like an error. It is ignored if the process has been killed.
    pub fn report_error_line(&self, text: String) {
        if self.is_alive() {
            let context = &self.context;
            (context.recorder).note_error_line(context.now(), self.node, text);
        }
    }
}
