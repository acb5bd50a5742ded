//! Counts the work of searches, in a way that does not depend on the computer.

use std::cell::Cell;

/// The number of comparisons that cost about as much as one simulated system call.
const COMPARISONS_PER_UNIT: usize = 1 << 14;

/// The number of comparisons that cost about as much as one step.
const COMPARISONS_PER_STEP: usize = 32;

thread_local! {
    static UNITS: Cell<u64> = const { Cell::new(0) };
}

/// Takes the units of work that the searches on this thread have done since the last call.
pub fn take_search_work() -> u64 {
    UNITS.take()
}

/// Adds the work of one search to the result of [`take_search_work`].
///
/// Each meter rounds its own work down, so the total does not depend on when it is taken.
#[derive(Clone, Debug, Default)]
pub struct SearchMeter {
    /// The comparisons that do not yet amount to a unit.
    comparisons: usize,
}

impl SearchMeter {
    /// Counts attempts to apply a call to a state.
    #[inline]
    pub fn add_steps(&mut self, steps: usize) {
        self.add_comparisons(steps * COMPARISONS_PER_STEP);
    }

    /// Counts operations of a few instructions, such as comparing two configurations.
    #[inline]
    pub fn add_comparisons(&mut self, comparisons: usize) {
        self.comparisons += comparisons;
        if self.comparisons >= COMPARISONS_PER_UNIT {
            UNITS.set(UNITS.get() + (self.comparisons / COMPARISONS_PER_UNIT) as u64);
            self.comparisons %= COMPARISONS_PER_UNIT;
        }
    }
}
