//! Detects an exit code of 0 that hides failed tests, or that results from selecting or running none.

use crate::crash::pattern;
use regex_lite::Regex;
use std::{collections::BTreeSet, sync::LazyLock};

/// The lines with which Go, Rust, pytest, unittest, Node, Mocha, Jest, JUnit, GoogleTest, ctest
/// and TAP report that tests did not run.
static NONE_RAN: LazyLock<Regex> = LazyLock::new(|| {
    pattern(concat!(
        r"^(testing: warning: no tests to run|test result: ok\. 0 passed;|Ran 0 tests in|",
        r"[#ℹ] pass 0$| +0 passing|Tests: +(\d+ (skipped|todo), )+\d+ total|",
        r"OK \(0 tests\)$|\[ +0 tests successful +\]|1\.\.0( #|$)|",
        r"No tests were found!!!| *\d+/\d+ Test +#\d+: .*\*\*\*(Skipped|Not Run \(Disabled\))|",
        r"[= ]*(no tests ran|\d+ warnings?|\d+ (skipped|deselected)(, \d+ (deselected|warnings?))*) in [\d.]+s)",
    ))
});

static SOME_RAN: LazyLock<Regex> = LazyLock::new(|| {
    pattern(concat!(
        r"^(test result: |[= ]*\d+ (passed|failed).* in [\d.]+s|",
        r"OK \(\d+ tests?\)$|\[ +\d+ tests successful +\]|",
        r" *\d+/\d+ Test +#\d+: .* Passed |",
        r"[#ℹ] pass \d+$| +\d+ passing|Tests: .*\d+ passed)",
    ))
});

/// The totals of the same runners after a failure.
static SOME_FAILED: LazyLock<Regex> = LazyLock::new(|| {
    pattern(concat!(
        r"^(test result: FAILED|[= ]*[1-9]\d* failed.* in [\d.]+s|FAILED \((failures|errors)=|",
        r"[#ℹ] fail [1-9]| +\d+ failing$|Tests: +\d+ failed)",
    ))
});

/// The totals of Rust, pytest and unittest after a pass.
static ALL_PASSED: LazyLock<Regex> = LazyLock::new(|| {
    pattern(r"^(test result: ok\. |[= ]*\d+ passed.* in [\d.]+s|Ran \d+ tests? in)")
});

/// GoogleTest's number of passed tests, which may be in colour.
static GOOGLE_TEST: LazyLock<Regex> =
    LazyLock::new(|| pattern(r"^(?:\x1b\[[\d;]*m)*\[  PASSED  \] (?:\x1b\[m)?(\d+) test"));

static CTEST_SKIP: LazyLock<Regex> =
    LazyLock::new(|| pattern(r"^ *\d+/\d+ Test +#\d+: (.*) \.*\*\*\*Skipped"));

static GO_RESULT: LazyLock<Regex> = LazyLock::new(|| pattern(r"^( *)--- (?:PASS|FAIL|(SKIP)): "));

/// The lines with unittest's total, and with the number of those that it skipped.
static UNITTEST: LazyLock<Regex> =
    LazyLock::new(|| pattern(r"^(?:(Ran) |OK \(skipped=)(\d{1,9})(?: tests? in|\))"));

/// Tracks whether a command's output reports tests that ran or were skipped.
#[derive(Default)]
pub(crate) struct TestCounts {
    has_failed: bool,
    /// True after the failure of a Go test, unless that was a message in another runner's output.
    has_go_failure: bool,
    /// True if no totals of a pass have followed the last failure.
    ends_with_failure: bool,
    has_skipped: bool,
    ctest_skips: BTreeSet<String>,
    /// A lower bound of the number of tests that ran.
    ran: u64,
    /// The indentation of the last Go test if it ran. It does not count if subtests follow.
    go_depth: Option<usize>,
    /// True if the current Go binary has skipped a test. Its last line is `PASS` in any case.
    is_pass_empty: bool,
    /// True after a `PASS` from Go, which does not show whether any test ran.
    has_passed: bool,
}

impl TestCounts {
    pub(crate) fn push(&mut self, line: &str) {
        let is_failure = SOME_FAILED.is_match(line);
        self.has_failed |= is_failure;
        self.ends_with_failure = is_failure
            || line.starts_with("--- FAIL: ")
            || (self.ends_with_failure && line != "PASS" && !ALL_PASSED.is_match(line));
        if self.has_go_failure {
            self.has_failed |=
                line == "FAIL" || line.starts_with("FAIL\t") || line.starts_with("panic: ");
            self.has_go_failure = !ALL_PASSED.is_match(line);
        }
        self.has_go_failure |= line.starts_with("--- FAIL: ");
        if NONE_RAN.is_match(line) {
            self.skip(0);
            let name = CTEST_SKIP.captures(line).map(|it| it[1].to_string());
            self.ctest_skips.extend(name);
        } else if let Some(total) = GOOGLE_TEST.captures(line) {
            match &total[1] {
                "0" => self.skip(0),
                _ => self.ran += 1,
            }
        } else if let Some(result) = GO_RESULT.captures(line) {
            let depth = result[1].len();
            let parents = u64::from(self.go_depth.take().is_some_and(|it| it < depth));
            match result.get(2) {
                Some(_) => self.skip(parents),
                None => (self.ran, self.go_depth) = (self.ran + 1 - parents, Some(depth)),
            }
        } else if let Some(total) = UNITTEST.captures(line) {
            let count: u64 = total[2].parse().unwrap_or_default();
            match total.get(1) {
                Some(_) => self.ran += count,
                None => self.skip(count),
            }
        } else if line == "PASS" {
            self.has_passed |= !std::mem::take(&mut self.is_pass_empty);
        } else {
            self.ran += u64::from(SOME_RAN.is_match(line));
        }
    }

    /// Notes skipped tests, of which `counted` have been taken for tests that ran.
    fn skip(&mut self, counted: u64) {
        (self.has_skipped, self.is_pass_empty) = (true, true);
        self.ran = self.ran.saturating_sub(counted);
    }

    pub(crate) fn has_failed(&self) -> bool {
        self.has_failed || self.has_go_failure
    }

    /// Returns whether the outermost runner has failed, and not only one that a test has started.
    pub(crate) fn ends_with_failure(&self) -> bool {
        self.ends_with_failure
    }

    pub(crate) fn ran_no_tests(&self) -> bool {
        self.has_skipped && self.ran == 0 && !self.has_passed
    }

    /// Returns whether ctest has skipped the test `name`. Its fixtures still count as tests that ran.
    pub(crate) fn has_ctest_skipped(&self, name: &str) -> bool {
        self.ctest_skips.contains(name)
    }

    /// Returns whether the output shows a test that ran.
    pub(crate) fn ran_some_test(&self) -> bool {
        self.ran > 0
    }

    /// Returns whether the only result is the one that Go prints without `-test.v`.
    pub(crate) fn may_hide_skips(&self) -> bool {
        self.has_passed && self.ran == 0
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
            ("--- PASS: A|    --- SKIP: A/a|PASS", true),
            (
                "--- PASS: A|    --- SKIP: A/a|    --- PASS: A/b|PASS",
                false,
            ),
            ("Ran 2 tests in 0s|OK (skipped=2)", true),
            ("Ran 2 tests in 0s|OK (skipped=1)", false),
            ("# tests 1|# pass 0|# skipped 1", true),
            ("ℹ pass 0|ℹ pass 10", false),
            ("  0 passing (1ms)|  2 pending", true),
            ("Tests:       2 skipped, 2 total", true),
            ("Tests:       1 skipped, 1 passed, 2 total", false),
            ("I|OK (0 tests)", true),
            ("OK (0 tests)|OK (1 test)", false),
            ("[         0 tests successful      ]", true),
            ("[        10 tests successful      ]", false),
            ("[  PASSED  ] 0 tests.", true),
            ("1/1 Test #1: a ...***Skipped   0.00 sec", true),
            (
                "1/2 Test #1: a ...***Skipped|2/2 Test #2: b ...   Passed  0 sec",
                false,
            ),
            ("done", false),
        ] {
            let mut counts = TestCounts::default();
            output.split('|').for_each(|line| counts.push(line));
            assert_eq!(counts.ran_no_tests(), is_empty, "{output}");
        }
    }

    #[test]
    fn notices_the_total_of_a_failed_run() {
        for (line, has_failed) in [
            ("--- FAIL: TestA (0s)", true),
            ("        --- FAIL: TestOfALoggedChild (0s)", false),
            ("test result: FAILED. 1 passed; 1 failed", true),
            ("test result: ok. 1 passed; 0 failed", false),
            ("== 1 failed, 2 passed in 0.1s ==", true),
            ("1 passed, 1 xfailed in 0.1s", false),
            ("0 failed in 0.1s", false),
            ("FAILED (errors=1)", true),
            ("--- FAIL: A|1 passed in 0.1s", false),
            ("--- FAIL: A|FAIL|1 passed in 0.1s", true),
            ("# fail 2", true),
            ("# fail 0", false),
        ] {
            let mut counts = TestCounts::default();
            line.split('|').for_each(|line| counts.push(line));
            assert_eq!(counts.has_failed(), has_failed, "{line}");
        }
    }
}
