//! Delays the exit of a Go test whose goroutines wait for locks, and reports a deadlock among them.
//! A profile delays it too, to see the goroutines that the test did not wait for, and those that leak.
//! Whatever the process does meanwhile, it prints nothing more and exits with 0.

use super::{delayed_exit::DelayedExit, preemption::Policy, state::Kernel};
use crate::{
    linux::{
        end::End,
        tracee::{Backtrace, GoExit, Sample, Unwinder, resolve},
    },
    program::{Exit, ProcessEvent},
};
use squall_collections::Collect;
use squall_history::stacks::DumpReason;
use squall_machine::StackLog;

/// Returns the name of the file, and the line, at which a goroutine left the program's own code.
fn short_line(trace: &Backtrace) -> Option<String> {
    let (path, line) = trace.own_line()?;
    Some(format!("{}:{line}", path.rsplit('/').next()?))
}

impl Kernel {
    pub(crate) fn is_exit_delayed(&self) -> bool {
        self.processes
            .get(&self.pid)
            .is_some_and(|it| it.delayed_exit.is_some())
    }

    /// Handles the current thread's request to exit with `code`. If the thread must continue instead,
    /// returns the result of its system call.
    pub(crate) fn delay_exit(&mut self, code: i32) -> Result<Option<u64>, End> {
        let (thread, process) = (
            &self.threads[self.current].traced,
            &self.processes[&self.pid],
        );
        let is_first = process.delayed_exit.is_none();
        if !self.commands.finds_deadlocks
            || (is_first && code != 0)
            || !GoExit::is_possible(thread, self.memory())
        {
            return Ok(None);
        }
        let unwinder = Unwinder::new(&process.tracee, &process.executable);
        let inspect = || Some((unwinder.go_exit(thread)?, unwinder.blocked_goroutines()));
        let Some((exit, blocked)) = self.process.unwatched(inspect) else {
            return Ok(None);
        };
        let (tracee, has_hold) = (self.tracee().clone(), self.has_held_thread());
        let is_profiled = matches!(self.preemption.policy, Policy::Profiled(_));
        let lingers = is_first && is_profiled && process.sites.has_spawned;
        if let (Policy::Profiled(profiler), false) = (&mut self.preemption.policy, is_first) {
            let senders = blocked.iter().filter(|it| it.is_sending());
            let lines = || senders.filter_map(|it| short_line(&it.trace)).collect_set();
            profiler.profile.leaks = Vec::from_iter(self.process.unwatched(lines));
        }
        let state = self.own_process().delayed_exit.get_or_insert_default();
        if is_first {
            state.goroutine = exit.goroutine;
        } else if state.goroutine != exit.goroutine {
            return Ok(None);
        }
        let call = if lingers {
            Some(DelayedExit::linger())
        } else {
            state.advance(blocked, has_hold, &tracee.memory)
        };
        let Some((function, argument)) = call else {
            return Ok(None);
        };
        if is_first {
            self.output.observe(self.pid, ProcessEvent::ExitDelayed);
        }
        let is_diverted = exit.divert(&mut self.thread().traced, &tracee.memory, function)?;
        Ok(is_diverted.then_some(argument))
    }

    /// Ends the current process, whose exit is delayed, if its output is due to a deadlock.
    pub(crate) fn examine_late_output(&mut self) -> Result<(), End> {
        let Some(traces) = self.process.unwatched(|| self.released_goroutines()) else {
            return Ok(());
        };
        let describe = |trace: &Backtrace| Some((trace.failing_function()?, short_line(trace)?));
        let places = Vec::from_iter(traces.iter().filter_map(describe));
        if let Some(log) = StackLog::current() {
            let sample = |trace| Sample {
                thread: None,
                trace,
                is_culprit: true,
            };
            let samples = traces.into_iter().map(sample).collect();
            log.add(
                &self.process,
                DumpReason::Crash,
                Box::new(|| resolve(samples)),
            );
        }
        self.output
            .observe(self.pid, ProcessEvent::Deadlocked(&places));
        Err(End::Exited(Exit::Code(0)))
    }

    /// Returns the former stacks of the goroutines that opening a lock has released, if the current
    /// thread runs one of them and has found that lock free.
    fn released_goroutines(&self) -> Option<Vec<Backtrace>> {
        let process = &self.processes[&self.pid];
        let state = process
            .delayed_exit
            .as_ref()
            .filter(|it| !it.opened.is_empty())?;
        let unwinder = Unwinder::new(&process.tracee, &process.executable);
        let holder = unwinder.failed_unlocker(&self.threads[self.current].traced)?;
        state.blocked.iter().find(|it| it.goroutine == holder)?;
        let still_blocked = unwinder.blocked_goroutines();
        let released = state
            .blocked
            .iter()
            .filter(|it| !still_blocked.contains(it));
        Some(released.map(|it| it.trace.clone()).collect())
    }
}
