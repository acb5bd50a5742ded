//! Chooses the lengths of a thread's time slices. Times are in nanoseconds.

/// The first slice after a system call, the shortest and the longest. A slice shrinks if its thread
/// spins at the end, and otherwise grows.
const SLICE_FIRST: u64 = 16_000;
const SLICE_MIN: u64 = 250;
const SLICE_MAX: u64 = 500_000;

/// The number of slices between two checks for spinning, and the passes within which a check must
/// find the same state again.
const CHECK_INTERVAL: u64 = 4;
const CHECK_PASSES: u8 = 3;

/// The computing of one thread since its last system call.
#[derive(Default)]
pub(crate) struct Work {
    pub(super) nanos: u64,
    slices: u64,
    /// The length of the next slice, unless it is the first.
    length: Option<u64>,
    /// During a check for spinning, the cost of the next pass and the number of passes left.
    check: Option<(u8, u8)>,
    /// Hashes of the thread's state at the end of its last slices, and the number of slices in a row
    /// that have ended in one of those states.
    states: [u64; 4],
    pub(super) repeats: u32,
}

impl Work {
    pub(super) fn next_slice(&self) -> u64 {
        let length = self.length.unwrap_or(SLICE_FIRST);
        match self.check {
            Some((pass, _)) => pass.into(),
            None if self.is_spinning() => length.min(SLICE_FIRST),
            None => length,
        }
    }

    /// Notes that a slice has ended in `state`, before a pass that costs `pass`. Returns false if the
    /// thread must first make that pass, for a check.
    pub(super) fn end_slice(&mut self, state: u64, pass: u8) -> bool {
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
