//! Captures the stacks of a held thread and of one that runs meanwhile, for reports. This has no
//! effect on the run.

use super::state::Kernel;
use crate::linux::tracee::{Sample, Unwinder, resolve};
use squall_history::{Stall, stacks::DumpReason};
use squall_machine::{FileCallLog, StackLog};
use std::sync::{Arc, Mutex};

/// The number of holds at one place whose stacks are captured.
const CAPTURES_MAX: u32 = 3;

const INTACT: &str = "this mutex is never poisoned";

impl Kernel {
    pub(super) fn sample_thread(&self, index: usize, state: &str) -> Sample {
        let thread = &self.threads[index];
        let process = &self.processes[&thread.pid];
        let unwind = || Unwinder::new(&process.tracee, &process.executable).thread(&thread.traced);
        Sample {
            thread: Some(thread.describe(state.to_string())),
            trace: self.process.unwatched(unwind),
            is_culprit: false,
        }
    }

    /// Notes that the current thread is held. `state` describes that, as in "waited to exit".
    pub(super) fn note_hold(&mut self, stall: &Stall, state: &str) {
        let Some(log) = StackLog::current() else {
            return;
        };
        // The stalls at random places are too many to capture, unless a report is about them.
        let is_followed = FileCallLog::current().is_some();
        let Some(place) = (stall.place.as_ref()).or(is_followed.then_some(&stall.position)) else {
            return;
        };
        let count = self
            .preemption
            .stacks
            .counts
            .entry(place.clone())
            .or_default();
        *count += 1;
        if *count > CAPTURES_MAX {
            return;
        }
        let samples = Arc::new(Mutex::new(vec![self.sample_thread(self.current, state)]));
        self.preemption
            .stacks
            .open
            .insert(stall.thread, samples.clone());
        let stacks = move || {
            let mut all = std::mem::take(&mut *samples.lock().expect(INTACT));
            // A thread of the runtime explains nothing.
            if all
                .get(1)
                .is_some_and(|it| it.trace.failing_function().is_none())
            {
                all.pop();
            }
            all.into_iter().flat_map(|it| resolve(vec![it])).collect()
        };
        log.add(&self.process, DumpReason::Held, Box::new(stacks));
    }

    fn close_capture(&mut self, held: u32, other: Option<usize>, state: &str) {
        if let Some((samples, other)) = self.preemption.stacks.open.remove(&held).zip(other) {
            samples
                .lock()
                .expect(INTACT)
                .push(self.sample_thread(other, state));
        }
    }

    /// Notes that the current thread is at the place `name`. Returns true if any thread is held.
    pub(super) fn note_rival(&mut self, name: &str) -> bool {
        let holds = self
            .threads
            .iter()
            .filter_map(|it| Some((it.id, it.hold.as_ref()?.listed.as_ref()?)));
        let overtaken = holds.filter(|it| it.1.rivals.iter().any(|rival| rival == name));
        for id in Vec::from_iter(overtaken.map(|it| it.0)) {
            self.close_capture(id, Some(self.current), "ran");
        }
        self.has_held_thread()
    }

    /// Notes that the current thread continues after a hold.
    pub(super) fn note_release(&mut self) {
        let (own, last) = (self.thread().id, self.preemption.stacks.last_thread);
        let other = self
            .threads
            .iter()
            .position(|it| it.id == last && it.id != own);
        self.close_capture(own, other, "ran up to");
    }
}
