//! The runners of which only the totals are read: Node, Mocha, Jest, JUnit, GoogleTest and ctest.

use super::TestCounts;
use crate::nodes::crash::pattern;
use regex_lite::Regex;
use std::{collections::BTreeSet, sync::LazyLock};

static NONE_RAN: LazyLock<Regex> = LazyLock::new(|| {
    pattern(concat!(
        r"^([#ℹ] pass 0$| +0 passing|Tests: +(\d+ (skipped|todo), )+\d+ total|",
        r"OK \(0 tests\)$|\[ +0 tests successful +\]|\[  PASSED  \] 0 test|",
        r"No tests were found!!!| *\d+/\d+ Test +#\d+: .*\*\*\*(Skipped|Not Run \(Disabled\)))",
    ))
});

static SOME_RAN: LazyLock<Regex> = LazyLock::new(|| {
    pattern(concat!(
        r"^([#ℹ] pass \d+$| +\d+ passing|Tests: .*\d+ passed|",
        r"OK \(\d+ tests?\)$|\[ +\d+ tests successful +\]|\[  PASSED  \] \d+ test|",
        r" *\d+/\d+ Test +#\d+: .* Passed )",
    ))
});

static SOME_FAILED: LazyLock<Regex> =
    LazyLock::new(|| pattern(r"^([#ℹ] fail [1-9]| +\d+ failing$|Tests: +\d+ failed)"));

/// The totals of JUnit, GoogleTest and ctest after a failure.
static LAST_FAILED: LazyLock<Regex> = LazyLock::new(|| {
    pattern(concat!(
        r"^(Tests run: \d+,  Failures: [1-9]\d*$|\[ +[1-9]\d* tests failed +\]|",
        r"\[  FAILED  \] \d+ tests?, listed below:|\d+% tests passed, [1-9]\d* tests failed out of)",
    ))
});

static CTEST_SKIP: LazyLock<Regex> =
    LazyLock::new(|| pattern(r"^ *\d+/\d+ Test +#\d+: (.*) \.*\*\*\*Skipped"));

#[derive(Default)]
pub(super) struct Reader {
    pub(super) ctest_skips: BTreeSet<String>,
    /// True if the totals of JUnit, GoogleTest or ctest report a failure, and no test has run since.
    pub(super) ends_with_failure: bool,
}

impl Reader {
    pub(super) fn push(&mut self, line: &str, counts: &mut TestCounts) {
        if SOME_FAILED.is_match(line) {
            counts.fail();
        }
        self.ends_with_failure |= LAST_FAILED.is_match(line);
        if NONE_RAN.is_match(line) {
            counts.count(0);
            let name = CTEST_SKIP.captures(line).map(|it| it[1].to_string());
            self.ctest_skips.extend(name);
        } else if SOME_RAN.is_match(line) {
            counts.count(1);
        }
    }
}
