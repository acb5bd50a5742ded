//! Adds up the totals that the readers find, in the order of the output. A test can start another
//! runner, whose totals then precede those of its own.

#[derive(Default)]
pub(super) struct TestCounts {
    pub(super) has_failed: bool,
    /// True after a failed test that no totals have confirmed. It may be a message in the output of
    /// another runner.
    pub(super) has_open_failure: bool,
    /// True if no totals of a pass have followed the last failure.
    pub(super) ends_with_failure: bool,
    /// Grows with each result that can supersede a failure.
    pub(super) passes: usize,
    pub(super) has_skipped: bool,
    /// True if the totals of pytest or unittest count a skipped test, which they may not name.
    pub(super) counts_skips: bool,
    /// True if a test was skipped since the last `PASS`, which Go prints in any case.
    pub(super) is_pass_empty: bool,
    /// A lower bound of the number of tests that ran.
    pub(super) ran: usize,
    /// True after a pass that does not show whether any test ran.
    pub(super) has_bare_pass: bool,
}

impl TestCounts {
    /// Adds the totals of a run in which a test failed.
    pub(super) fn fail(&mut self) {
        (self.has_failed, self.ends_with_failure) = (true, true);
    }

    /// Adds the totals of a run in which this number of tests ran, and none failed.
    pub(super) fn pass(&mut self, tests: usize) {
        (self.has_open_failure, self.ends_with_failure) = (false, false);
        self.passes += 1;
        self.count(tests);
    }

    /// Adds the number of tests that a runner has executed.
    pub(super) fn count(&mut self, tests: usize) {
        if tests == 0 {
            self.skip(0);
        }
        self.ran = self.ran.saturating_add(tests);
    }

    /// Notes skipped tests, of which `counted` have been taken for tests that ran.
    pub(super) fn skip(&mut self, counted: usize) {
        (self.has_skipped, self.is_pass_empty) = (true, true);
        self.ran = self.ran.saturating_sub(counted);
    }
}
