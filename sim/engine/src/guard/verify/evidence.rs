//! Decides when a verification has run enough of the plan's own timings.

use super::VerifyOptions;

/// The number of timings after which the default is cut short if the bug has appeared.
pub(super) const TIMINGS_IF_FAILING: usize = 20;

/// The share of the budget after which the timings leave the rest to the search, if they suffice.
const TIMINGS_SHARE: f64 = 0.4;

/// The results of the timings so far.
pub(super) struct Evidence {
    pub(super) runs: usize,
    /// The number of runs in which the bug's situation arose, and the service survived it.
    pub(super) survived: u64,
    /// The number of such runs that FIXED needs.
    pub(super) needed: u64,
    pub(super) has_bug: bool,
    /// True if the failure was certain before, and still is.
    pub(super) is_unchanged: bool,
    /// True after any run that rules out FIXED.
    pub(super) has_failure: bool,
}

impl Evidence {
    /// Returns whether the remaining timings are left out, now that this share of the budget is `spent`.
    pub(super) fn suffices(&self, options: &VerifyOptions, spent: f64) -> bool {
        let has_survived = self.survived >= self.needed;
        let is_decided = has_survived || self.has_bug || self.has_failure;
        let is_clear = self.is_unchanged
            || (self.runs >= TIMINGS_IF_FAILING && (self.survived == 0 || self.has_bug));
        (options.is_budget_flexible && spent >= 1.0 && is_decided)
            || (options.timings.is_none() && (is_clear || (has_survived && spent >= TIMINGS_SHARE)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_undecided_verification_exceeds_its_budget() {
        for row @ (timings, runs, survived, has_bug, spent, suffices) in [
            (None, 10, 10, false, 0.1, false),
            (None, 10, 10, false, 0.5, true),
            (None, 9, 9, false, 3.0, false),
            (None, 3, 2, true, 0.5, false),
            (None, 3, 2, true, 1.0, true),
            (None, 20, 2, true, 0.1, true),
            (None, 20, 0, false, 0.1, true),
            (Some(99), 30, 30, false, 0.5, false),
            (Some(99), 30, 30, false, 1.0, true),
        ] {
            let options = VerifyOptions {
                timings,
                is_budget_flexible: true,
                ..VerifyOptions::default()
            };
            let evidence = Evidence {
                runs,
                survived,
                needed: 10,
                has_bug,
                is_unchanged: false,
                has_failure: has_bug,
            };
            assert_eq!(evidence.suffices(&options, spent), suffices, "{row:?}");
        }
    }
}
