//! Finds the function that contains a thread's endless loop.
//!
//! The thread has stopped at an arbitrary instruction, perhaps in a function that the loop calls. It
//! continues with a trap at each return address. The outermost frame that it returns to has the loop.

use super::unwind::{Backtrace, Code, Unwinder};
use crate::linux::{
    end::End,
    sys::{
        pages::Word,
        trace::{Event, Resume},
    },
    tracee::{
        counters::SLICE_LIMIT,
        process::Tracee,
        thread::{TracedThread, next_event_or_tick},
    },
};
use std::{collections::BTreeMap, sync::atomic::Ordering::Relaxed, time::Duration};

const INT3: u8 = 0xcc;

/// The result of following a loop.
pub(crate) struct Loop {
    pub(crate) function: Option<String>,
    /// True if the thread has reached a system call.
    pub(crate) has_ended: bool,
}

impl Backtrace {
    /// Returns the addresses to which the calls inside any signal handler return, with their depths.
    fn return_addresses(&self) -> impl Iterator<Item = (usize, u64)> {
        let callers = self.frames.iter().enumerate().skip(1);
        callers.map_while(|(depth, code)| match code {
            Code::File(file, address) => Some((depth, address.wrapping_add(file.bias) + 1)),
            Code::Vdso | Code::SdkLibrary | Code::SignalReturn | Code::Unknown(_) => None,
        })
    }
}

impl Tracee {
    /// Lets `thread` compute for the CPU time `time`. The process cannot continue afterwards.
    pub(crate) fn follow_loop(
        &self,
        thread: &mut TracedThread,
        executable: &str,
        time: Duration,
    ) -> Result<Loop, End> {
        thread.halt();
        let mut trace = Unwinder::new(self, executable).deep().thread(thread);
        let failed = End::failed("patch a program's code");
        let mut traps = BTreeMap::new();
        for (depth, address) in trace.return_addresses() {
            if let Some(byte) = self.memory.peek::<u8>(address).filter(|it| *it != INT3) {
                thread.write_code(address, INT3).map_err(&failed)?;
                traps.insert(address, (depth, byte));
            }
        }
        let deadline = self.cpu_time(thread.tid).ok_or_else(End::killed)? + time;
        // The trap of a counter ends the search too.
        self.pages.word(Word::Slice).store(SLICE_LIMIT, Relaxed);
        let mut returned = 0;
        let has_ended = loop {
            match self.compute_until(thread, deadline)? {
                Some(Event::Interrupted) => {}
                Some(Event::Signal(libc::SIGTRAP)) => {
                    thread.load_registers()?;
                    let address = thread.regs.rip - 1;
                    let Some((depth, byte)) = traps.remove(&address) else {
                        break false;
                    };
                    returned = returned.max(depth);
                    thread.write_code(address, byte).map_err(&failed)?;
                    thread.continue_at(address)?;
                }
                Some(Event::Seccomp) => {
                    thread.load_call()?;
                    if !self.complete_untimed_call(thread)? {
                        break true;
                    }
                }
                None | Some(Event::Signal(_)) => break false,
                Some(_) => break true,
            }
        };
        trace.frames.drain(..returned);
        Ok(Loop {
            function: trace.enclosing_function(),
            has_ended,
        })
    }

    /// Resumes `thread` and returns its next event, unless its CPU time reaches `deadline` first.
    fn compute_until(
        &self,
        thread: &TracedThread,
        deadline: Duration,
    ) -> Result<Option<Event>, End> {
        let has_time = || self.cpu_time(thread.tid).is_some_and(|it| it < deadline);
        if !has_time() {
            return Ok(None);
        }
        let how = if self.has_outer_filter {
            Resume::ToSkippedSyscall
        } else {
            Resume::Continue
        };
        thread.resume(how, 0)?;
        while has_time() {
            match next_event_or_tick(thread.tid)? {
                Event::Tick => {}
                event => return Ok(Some(event)),
            }
        }
        thread.halt();
        Ok(None)
    }
}
