//! Steps and breakpoints within a thread's turn. The scheduler sees none of their traps.

use super::{points::Inserted, remote::Reason, session::Session, target::tid};
use crate::linux::{
    end::End,
    sys::trace::{Event, Resume},
    tracee::{Inspector, Interposer},
};
use gdbstub::{common::Signal, target::ext::breakpoints::WatchKind};
use std::io;

/// The origin of a `SIGTRAP`.
enum TrapOrigin {
    /// The program or the `preempt` fault.
    Other,
    /// A step that has only returned from a system call so far, or is in the counter of a loop.
    Unfinished,
    Stop(Reason),
}

impl Session {
    /// Returns the address from which the current thread steps, if it does.
    fn step_start(&self) -> Option<u64> {
        let request = &self.target.request;
        request
            .step_from
            .filter(|_| request.thread == Some(self.current))
    }

    fn find_origin(&mut self, thread: Inspector, inserted: Inserted) -> io::Result<TrapOrigin> {
        let (tid, code) = (tid(self.current), thread.signal_code()?);
        let stepped = Reason::SignalWithThread {
            tid,
            signal: Signal::SIGTRAP,
        };
        let address = thread.registers()?.rip.wrapping_sub(1);
        let patches = &inserted.patches;
        let is_in_counter = patches.counters().next().is_some()
            && self.step_start() == Some(patches.origin(address.wrapping_add(1)));
        let watchpoint = thread
            .triggered_watchpoint()
            .and_then(|slot| self.target.points.watchpoints.get(slot).copied());
        Ok(match (code, watchpoint) {
            (libc::SI_KERNEL, _) if inserted.contains(address) => {
                thread.set_instruction_pointer(address)?;
                let ends_step = self.resumed.step_end == Some(address);
                self.target.points.reported = (!ends_step).then_some(patches.origin(address));
                TrapOrigin::Stop(if ends_step {
                    stepped
                } else {
                    Reason::SwBreak(tid)
                })
            }
            (libc::TRAP_TRACE | libc::TRAP_HWBKPT, Some(watchpoint)) => {
                let kind = if watchpoint.includes_reads {
                    WatchKind::ReadWrite
                } else {
                    WatchKind::Write
                };
                TrapOrigin::Stop(Reason::Watch {
                    tid,
                    kind,
                    addr: watchpoint.address,
                })
            }
            _ if self.step_start().is_none() => TrapOrigin::Other,
            (libc::TRAP_BRKPT, _) => TrapOrigin::Unfinished,
            (libc::TRAP_TRACE, _) if is_in_counter => TrapOrigin::Unfinished,
            // The second code is that of a step into a signal handler.
            (libc::TRAP_TRACE | libc::TRAP_UNK, _) => TrapOrigin::Stop(stepped),
            _ => TrapOrigin::Other,
        })
    }
}

impl Interposer for Session {
    fn before_resume(&mut self, thread: Inspector, how: Resume) -> Result<Resume, End> {
        let view = self.target.thread(self.current);
        let patches = view.map(|it| it.stall_sites.clone()).unwrap_or_default();
        if self.controls_current_thread() && !self.resumed.is_in_call {
            // The supervisor completes system calls and intercepted instructions itself.
            if let Some(start) = self.step_start()
                && patches.origin(
                    thread
                        .registers()
                        .map_err(End::failed("read registers"))?
                        .rip,
                ) != start
            {
                self.signal(self.current, Signal::SIGTRAP)?;
            }
            self.resumed.step_end = self.step_start().and_then(|_| thread.end_of_unsteppable());
        }
        if !self.controls_current_thread() {
            return Ok(how);
        }
        let inserted =
            self.target
                .points
                .insert(thread, patches, self.target.destination.is_some());
        let mut inserted = inserted.map_err(End::failed("insert breakpoints and watchpoints"))?;
        if let Some(address) = self.resumed.step_end {
            inserted.add(address, &[]);
        }
        self.resumed.inserted = Some(inserted);
        let is_single_step = self.step_start().is_some() && self.resumed.step_end.is_none();
        Ok(if is_single_step { Resume::Step } else { how })
    }

    fn after_stop(&mut self, thread: Inspector, event: Event) -> Result<bool, End> {
        self.resumed.is_in_call =
            event == Event::SyscallBoundary && self.resumed.step_end.is_some();
        let inserted = self.resumed.inserted.take();
        let Some(inserted) = inserted.filter(|_| event == Event::Signal(libc::SIGTRAP)) else {
            return Ok(false);
        };
        match self
            .find_origin(thread, inserted)
            .map_err(End::failed("inspect a trap"))?
        {
            TrapOrigin::Other => Ok(false),
            TrapOrigin::Unfinished => Ok(true),
            TrapOrigin::Stop(reason) => self.stop(self.current, reason).map(|()| true),
        }
    }

    fn while_computing(&mut self) -> Result<(), End> {
        self.stop_if_interrupted()
    }
}
