//! Finds the thread and the function in which a process has crashed.

use super::{signals::signal_bit, state::Kernel, thread::Thread};
use crate::{
    linux::tracee::{CRASH_SIGNALS, Sample, Unwinder, resolve},
    program::Exit,
};
use nix::sys::signal::Signal;
use squall_history::stacks::DumpReason;
use squall_machine::StackLog;

/// The exit code of a Go program after a panic.
const GO_PANIC: i32 = 2;

/// Likewise for the main thread of a Rust program.
const RUST_PANIC: i32 = 101;

/// The facts that the stack of an ending process shows.
#[derive(Default)]
pub(crate) struct Examination {
    /// The function in which the crash began.
    pub(crate) function: Option<String>,
    /// The innermost function, which may only report the crash.
    pub(crate) innermost_function: Option<String>,
    /// True if a panic has caused the exit code.
    pub(crate) has_panicked: bool,
    /// True if the process ends in the handler of a segmentation or an arithmetic fault.
    pub(crate) is_handling_trap: bool,
}

impl Kernel {
    /// Returns the thread that ran last, if it belongs to the current process.
    fn last_thread(&self) -> Option<&Thread> {
        self.threads
            .get(self.current)
            .filter(|it| it.pid == self.pid)
    }

    fn sample(&self, exit: Exit) -> Option<Sample> {
        let state = match exit {
            Exit::Signal(number) => format!("crashed with {}", Signal::try_from(number).ok()?),
            Exit::Code(_) => format!("crashed, and {exit}"),
        };
        self.sample_in_state(state)
    }

    /// Logs the stack of the current thread, which has reported a failure.
    pub(crate) fn log_blamed_thread(&self, reason: &str) {
        if let Some(log) = StackLog::current()
            && let Some(sample) = self.sample_in_state(reason.to_string())
        {
            log.add(
                &self.process,
                DumpReason::Crash,
                Box::new(|| resolve(vec![sample])),
            );
        }
    }

    fn sample_in_state(&self, state: String) -> Option<Sample> {
        let (thread, process) = (self.last_thread()?, &self.processes[&self.pid]);
        let unwinder = Unwinder::new(&process.tracee, &process.executable);
        Some(Sample {
            thread: Some(thread.describe(state)),
            trace: self.process.unwatched(|| unwinder.thread(&thread.traced)),
            is_culprit: true,
        })
    }

    /// Notes that the current thread sends a signal to its own process. Another thread may receive
    /// it, after this one has continued.
    pub(super) fn note_own_signal(&mut self, number: i32) {
        if CRASH_SIGNALS.contains(&number) {
            let sample = self.sample(Exit::Signal(number));
            self.own_process().raised = sample.map(|it| (number, it));
        }
    }

    fn failing_thread(&mut self, exit: Exit) -> Option<Sample> {
        let raised = self.own_process().raised.take();
        let thread = self.last_thread().map(|it| &it.traced);
        match exit {
            Exit::Signal(number) if CRASH_SIGNALS.contains(&number) => {
                let is_fault = thread.is_some_and(|it| it.is_at_crash());
                let sender = raised.filter(|it| it.0 == number && !is_fault);
                sender.map(|it| it.1).or_else(|| self.sample(exit))
            }
            Exit::Code(code @ 1..) if code == GO_PANIC || thread?.has_had_crash_signal() => {
                self.sample(exit).filter(|it| it.trace.is_handling_crash())
            }
            Exit::Signal(_) | Exit::Code(_) => None,
        }
    }

    /// Logs the stack at which the last thread began to unwind. Returns false if it has not panicked.
    fn log_panic(&self) -> bool {
        let Some((thread, panic)) = self
            .last_thread()
            .and_then(|it| Some((it, it.vitals.panic.as_ref()?)))
        else {
            return false;
        };
        if let Some(log) = StackLog::current() {
            let sample = Sample {
                thread: Some(thread.describe("panicked".to_string())),
                trace: panic.stack.clone(),
                is_culprit: true,
            };
            log.add(
                &self.process,
                DumpReason::Crash,
                Box::new(|| resolve(vec![sample])),
            );
        }
        true
    }

    /// Logs the stack if the current process ends with a crash.
    pub(crate) fn examine_exit(&mut self, exit: Exit) -> Examination {
        let Some(mut sample) = self.failing_thread(exit) else {
            return Examination {
                has_panicked: exit == Exit::Code(RUST_PANIC) && self.log_panic(),
                ..Examination::default()
            };
        };
        let trap = self.last_thread().and_then(|it| it.traced.last_trap);
        let is_handling_trap = trap.is_some_and(|it| sample.trace.handled.contains(&it));
        // A signal from another process arrives in an arbitrary function.
        let sent = self.own_process().signals.from_others;
        let is_own = CRASH_SIGNALS.iter().all(|it| sent & signal_bit(*it) == 0);
        let (mut function, mut innermost_function) = (None, None);
        if is_own {
            let has_printed = self.output.has_just_printed(self.pid);
            self.process.unwatched(|| {
                innermost_function = sample.trace.failing_function();
                sample.trace.skip_reporting_frames(has_printed);
                function = sample.trace.failing_function();
            });
        }
        if let Some(log) = StackLog::current() {
            log.add(
                &self.process,
                DumpReason::Crash,
                Box::new(|| resolve(vec![sample])),
            );
        }
        Examination {
            function: function.or(innermost_function.clone()),
            innermost_function,
            has_panicked: exit == Exit::Code(GO_PANIC),
            is_handling_trap,
        }
    }
}
