//! Gives time slices to the threads whose loops have counters. Times are in nanoseconds.

use super::{state::Kernel, thread::Wait};
use crate::linux::{end::End, sys::pages::Word, tracee::Trap};
use std::sync::atomic::Ordering::Relaxed;

/// The first slice after a system call, the shortest and the longest. A slice shrinks if its thread
/// spins at the end, and otherwise grows.
const SLICE_FIRST: u64 = 16_000;
const SLICE_MIN: u64 = 250;
const SLICE_MAX: u64 = 500_000;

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

/// The number of slices between two checks for spinning, and the passes within which a check must
/// find the same state again.
const CHECK_INTERVAL: u64 = 4;
const CHECK_PASSES: u8 = 3;

/// The time that a switch of threads takes, and by which each pause of a spinning thread grows.
const SWITCH: u64 = 1_000;

/// The computing of one thread since its last system call.
#[derive(Default)]
pub(crate) struct Work {
    nanos: u64,
    slices: u64,
    /// The length of the next slice, unless it is the first.
    length: Option<u64>,
    /// During a check for spinning, the cost of the next pass and the number of passes left.
    check: Option<(u8, u8)>,
    /// Hashes of the thread's state at the end of its last slices, and the number of slices in a row
    /// that have ended in one of those states.
    states: [u64; 4],
    repeats: u32,
}

impl Work {
    /// Notes that a slice has ended in `state`, before a pass that costs `pass`. Returns false if the
    /// thread must first make that pass, for a check.
    fn end_slice(&mut self, state: u64, pass: u8) -> bool {
        let length = self.length.unwrap_or(SLICE_FIRST);
        match self.check.take() {
            Some(_) if state == self.states[0] => self.length = Some((length / 2).max(SLICE_MIN)),
            Some((_, 1)) => self.length = Some((length * 2).min(SLICE_MAX)),
            Some((_, left)) => self.check = Some((pass, left - 1)),
            None => {
                self.repeats = if self.states.contains(&state) {
                    self.repeats + 1
                } else {
                    0
                };
                self.states.rotate_right(1);
                (self.states[0], self.slices) = (state, self.slices + 1);
                // The length has probably settled after the first hundred slices.
                let interval = CHECK_INTERVAL << (self.slices / 100).min(2);
                let is_due = self.slices.is_multiple_of(interval) && !self.is_spinning();
                self.check = is_due.then_some((pass, CHECK_PASSES));
            }
        }
        self.check.is_none()
    }

    /// Returns whether the thread seems to wait for another in a loop.
    pub(super) fn is_spinning(&self) -> bool {
        self.repeats > 0
    }

    /// Forgets that, and returns whether it did seem so.
    pub(super) fn stop_spinning(&mut self) -> bool {
        std::mem::take(&mut self.repeats) > 0
    }
}

impl Kernel {
    /// Starts a slice for the current thread, and returns its length.
    pub(crate) fn begin_slice(&self) -> u64 {
        let work = &self.threads[self.current].work;
        let length = work.length.unwrap_or(SLICE_FIRST);
        let slice = match work.check {
            Some((pass, _)) => pass.into(),
            None if work.is_spinning() => length.min(SLICE_FIRST),
            None => length,
        };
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
