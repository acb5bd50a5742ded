//! Counts failing runs.

use std::fmt;

/// The minimum number of runs that must support a conclusion. With fewer, it is reported as
/// uncertain.
pub(super) const MIN_RUNS_FOR_CONCLUSION: usize = 4;

/// The number of failed runs and of all runs in one experiment. It displays as `3 of 8`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    /// The number of runs that had the violation.
    pub failed: usize,
    /// The number of runs.
    pub total: usize,
}

impl Tally {
    /// Returns true if there was at least one run, and all runs failed.
    pub fn all_failed(self) -> bool {
        self.total > 0 && self.failed == self.total
    }

    /// Returns true if there was at least one run, and no run failed.
    pub fn none_failed(self) -> bool {
        self.total > 0 && self.failed == 0
    }

    pub(super) fn add(&mut self, fails: bool) {
        self.failed += usize::from(fails);
        self.total += 1;
    }
}

impl fmt::Display for Tally {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.total == 0 {
            f.pad("not tried")
        } else {
            f.pad(&format!("{} of {}", self.failed, self.total))
        }
    }
}
