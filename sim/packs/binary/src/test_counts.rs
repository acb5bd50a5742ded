//! Detects a test runner that succeeded only because it selected no test, or skipped them all.

use crate::crash::pattern;
use regex_lite::Regex;
use std::sync::LazyLock;

/// The lines with which Go, Rust, pytest and unittest report that tests did not run.
static NONE_RAN: LazyLock<Regex> = LazyLock::new(|| {
    pattern(concat!(
        r"^(testing: warning: no tests to run|--- SKIP: |test result: ok\. 0 passed;|Ran 0 tests in|",
        r"[= ]*(no tests ran|\d+ (skipped|deselected)(, \d+ (deselected|warnings?))*) in [\d.]+s)",
    ))
});

static SOME_RAN: LazyLock<Regex> = LazyLock::new(|| {
    pattern(
        r"^(--- (PASS|FAIL): |test result: |Ran \d+ tests? in|[= ]*\d+ (passed|failed).* in [\d.]+s)",
    )
});

/// Tracks whether a command's output reports tests that ran or were skipped.
#[derive(Default)]
pub(crate) struct TestCounts {
    has_skipped: bool,
    has_run: bool,
    /// True if the current Go binary has skipped a test. Its last line is `PASS` in any case.
    is_pass_empty: bool,
    /// True after a `PASS` from Go that may or may not stand for any tests.
    has_passed: bool,
}

impl TestCounts {
    pub(crate) fn push(&mut self, line: &str) {
        if NONE_RAN.is_match(line) {
            (self.has_skipped, self.is_pass_empty) = (true, true);
        } else if line == "PASS" {
            self.has_passed |= !std::mem::take(&mut self.is_pass_empty);
        } else {
            self.has_run = self.has_run || SOME_RAN.is_match(line);
        }
    }

    pub(crate) fn ran_no_tests(&self) -> bool {
        self.has_skipped && !self.has_run && !self.has_passed
    }

    /// Returns whether the only result is the one that Go prints without `-test.v`.
    pub(crate) fn may_hide_skips(&self) -> bool {
        self.has_passed && !self.has_run
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_test_that_ran_is_enough() {
        for (output, is_empty) in [
            ("--- SKIP: TestA (0s)|PASS", true),
            ("--- SKIP: TestA (0s)|--- PASS: TestB (0s)|PASS", false),
            ("testing: warning: no tests to run|PASS|PASS", false),
            ("test result: ok. 0 passed; 0 failed", true),
            (
                "test result: ok. 0 passed;|test result: ok. 2 passed;",
                false,
            ),
            ("=== 2 skipped, 1 warning in 0.01s ===", true),
            ("1 passed, 2 skipped in 0.01s", false),
            ("done", false),
        ] {
            let mut counts = TestCounts::default();
            output.split('|').for_each(|line| counts.push(line));
            assert_eq!(counts.ran_no_tests(), is_empty, "{output}");
        }
    }
}
