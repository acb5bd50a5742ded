//! Gives time slices to the threads whose loops have counters. Times are in nanoseconds.

use super::{state::Kernel, thread::Wait, work::Work};
use crate::linux::{end::End, sys::pages::Word, tracee::Trap};
use std::sync::atomic::Ordering::Relaxed;

/// The length of a slice that an interpreter measures itself.
const OWN_SLICE: u64 = 200_000;

/// The counters underestimate the cost of most loops. After this much computing, it counts twice,
/// and so on up to [`FACTOR_MAX`] times, so that a test that works until a deadline stays cheap.
const FACTOR_STEP: u64 = 5_000_000;
const FACTOR_MAX: u64 = 4;

/// The shortest wait of all threads that ends a period of computing.
const IDLE_MIN: u64 = 1_000_000;

/// The computing without a system call after which a thread counts as stuck.
const ENDLESS: u64 = 20_000_000_000;

/// The time that a switch of threads takes, and by which each pause of a spinning thread grows.
const SWITCH: u64 = 1_000;

impl Kernel {
    /// Starts a slice for the current thread, and returns its length.
    pub(crate) fn begin_slice(&self) -> u64 {
        let slice = self.threads[self.current].work.next_slice();
        self.tracee().pages.word(Word::Slice).store(slice, Relaxed);
        slice
    }

    /// Accounts for the part of `slice` that the current thread has used until `trap`.
    pub(crate) fn end_slice(&mut self, slice: u64, trap: Trap) -> Result<(), End> {
        let used = match trap {
            Trap::SliceEnded(_) => slice,
            _ if self.commands.is_program_a_test => {
                slice.saturating_sub(self.tracee().pages.word(Word::Slice).load(Relaxed))
            }
            _ => 0,
        };
        self.computed += used;
        self.clock
            .spend(used * (1 + self.computed / FACTOR_STEP).min(FACTOR_MAX));
        let thread = &mut self.threads[self.current];
        let work = &mut thread.work;
        if trap == Trap::Spinning {
            self.own_process().sites.breakpoints.was_parked = true;
        } else if trap == Trap::Call {
            *work = Work::default();
        } else if let Trap::SliceEnded(pass) = trap {
            let state = thread.traced.state_hash(&self.processes[&self.pid].tracee);
            (work.nanos, thread.yields) = (work.nanos + used, 0);
            if work.nanos > ENDLESS {
                return Err(End::Stuck(format!(
                    "thread {} has computed for over a minute of simulated time without a system call. \
                     This is usually an endless loop",
                    thread.id
                )));
            }
            if work.end_slice(state, pass) {
                self.clock.spend(SWITCH);
                // A loop that changes only the heap looks the same, so the pauses grow slowly.
                let pause = 1 + u64::from(work.repeats) * used.min(SWITCH);
                thread.wait = Some(Wait::delay(self.clock.after(pause)));
            }
        }
        Ok(())
    }

    /// Declares whether the current process calls [`Kernel::end_own_slice`] in its loops.
    pub(crate) fn set_own_slices(&mut self, has_them: bool) {
        self.own_process().sites.has_own_slices = has_them;
    }

    /// Ends a slice at the request of an interpreter, which knows where its threads can switch.
    pub(crate) fn end_own_slice(&mut self) {
        self.computed += OWN_SLICE;
        self.clock
            .spend(OWN_SLICE * (1 + self.computed / FACTOR_STEP).min(FACTOR_MAX));
        self.thread().wait = Some(Wait::delay(self.clock.after(1)));
    }

    /// Notes that all threads wait, at most until `deadline`.
    pub(crate) fn note_idle(&mut self, deadline: Option<u64>) {
        if deadline.is_none_or(|it| it >= self.clock.now() + IDLE_MIN) {
            self.computed = 0;
        }
    }
}
