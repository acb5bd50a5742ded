//! The output of pytest and unittest. Without `-v`, they name only the tests that fail.

use super::{Results, TestCounts, TestStatus, total};
use crate::nodes::crash::pattern;
use regex_lite::Regex;
use std::{collections::BTreeSet, sync::LazyLock};

/// A line of `pytest -v`, whose second form is that of pytest-xdist.
static PYTEST_RESULT: LazyLock<Regex> = LazyLock::new(|| {
    pattern(concat!(
        r"^(?:(\S+::\S.*?) (PASSED|FAILED|ERROR|SKIPPED|XFAIL|XPASS)\b.*|",
        r"\[gw\d+\] \[.*?\] ([A-Z]+) (\S+::.*?) *)$",
    ))
});

/// An entry of pytest's summary. The first line of the message follows the name.
static PYTEST_FAILURE: LazyLock<Regex> =
    LazyLock::new(|| pattern(r"^(?:FAILED|ERROR) ([^\s\[]+(?:\[.*?\])?)(?: - |$)"));

/// The line with which pytest ends at the limit of `--maxfail`.
static PYTEST_STOP: LazyLock<Regex> = LazyLock::new(|| pattern(r"^!+ stopping after \d+ failures"));

static PYTEST_TOTALS: LazyLock<Regex> =
    LazyLock::new(|| pattern(r"^[= ]*(no tests ran|\d+ ([a-z]+))(, \d+ [a-z ]+)* in [\d.]+s"));

/// The labels with which pytest's totals can start, other than those of errors.
const PYTEST_LABELS: [&str; 8] = [
    "failed",
    "passed",
    "skipped",
    "deselected",
    "xfailed",
    "xpassed",
    "warning",
    "warnings",
];

static UNITTEST_TOTAL: LazyLock<Regex> = LazyLock::new(|| pattern(r"^Ran (\d+) tests? in"));

static UNITTEST_RESULT: LazyLock<Regex> =
    LazyLock::new(|| pattern(r"^(\w+ \([\w.]+\)) \.\.\. (ok$|FAIL$|ERROR$|skipped )"));

/// The part of pytest's output that is being printed.
#[derive(Default, PartialEq)]
enum Section {
    #[default]
    Progress,
    Messages,
    Summary,
}

#[derive(Default)]
pub(super) struct Pytest {
    section: Section,
    /// The tests that have been listed as failed in the current run, which the summary repeats.
    listed: Vec<String>,
    passed: usize,
}

impl Pytest {
    pub(super) fn push(&mut self, line: &str, results: &mut Results, counts: &mut TestCounts) {
        let totals = line
            .contains(" in ")
            .then(|| PYTEST_TOTALS.captures(line))
            .flatten();
        if let Some(totals) = &totals {
            self.count(line, totals.get(2).map(|it| it.as_str()), counts);
        }
        results.has_hit_limit |= results.failures > 1 && PYTEST_STOP.is_match(line);
        let heading = line.starts_with('=').then(|| line.trim_matches(['=', ' ']));
        match (&self.section, heading) {
            (_, Some("FAILURES" | "ERRORS")) => {
                (self.section, results.has_failed) = (Section::Messages, true);
                results.is_open = true;
            }
            (_, Some("short test summary info")) => self.section = Section::Summary,
            _ if totals.is_some() && !line.starts_with(' ') => {
                let failed = total(line, &["failed", "error", "errors"]);
                results.has_failed_totals |= failed > 0;
                if self.section != Section::Messages || (failed > 0 && failed == results.failures) {
                    let passed = total(line, &["passed", "xfailed", "xpassed"]);
                    results.is_inconsistent |= self.passed > passed;
                    results.close(failed);
                    *self = Pytest::default();
                }
            }
            (Section::Summary, _) => {
                if let Some(failure) = PYTEST_FAILURE.captures(line)
                    && !self.listed.iter().any(|it| is_same_test(it, &failure[1]))
                {
                    results.add_late_failure(&failure[1]);
                }
            }
            (Section::Progress, _) if line.contains("::") => {
                let Some(parts) = PYTEST_RESULT.captures(line) else {
                    return;
                };
                let (id, status) = match parts.get(1) {
                    Some(id) => (id.as_str(), &parts[2]),
                    None => (&parts[4], &parts[3]),
                };
                match status {
                    "PASSED" | "XFAIL" | "XPASS" => {
                        self.passed += 1;
                        results.add(id, TestStatus::Passed);
                    }
                    "FAILED" | "ERROR" => {
                        self.listed.push(id.to_string());
                        results.add(id, TestStatus::Failed);
                    }
                    "SKIPPED" => results.add(id, TestStatus::Skipped),
                    _ => {}
                }
            }
            _ => {}
        }
    }

    /// Adds a line of totals, unless its `first` label shows that another program printed it.
    fn count(&self, line: &str, first: Option<&str>, counts: &mut TestCounts) {
        let is_pytest = match first {
            Some("error" | "errors" | "warning" | "warnings") if line.contains(" error") => {
                line.starts_with('=') || self.section != Section::Progress
            }
            Some(label) => PYTEST_LABELS.contains(&label),
            None => true,
        };
        if !is_pytest {
            return;
        }
        counts.counts_skips |= total(line, &["skipped"]) > 0;
        let ran = total(line, &["failed", "passed", "xfailed", "xpassed"]);
        if total(line, &["failed", "error", "errors"]) > 0 {
            counts.count(ran.max(1));
            counts.fail();
        } else if total(line, &["passed"]) > 0 {
            counts.pass(ran);
        } else {
            counts.count(ran);
        }
    }
}

/// Returns whether a name from the summary is that of a `listed` test. A parameter can look like the
/// start of the message, and a list can add the file that a test is inherited from.
fn is_same_test(listed: &str, name: &str) -> bool {
    (listed.strip_prefix(name)).is_some_and(|rest| rest.is_empty() || rest.starts_with(' '))
}

#[derive(Default)]
pub(super) struct Unittest {
    /// The tests that have been listed as failed, and have had no heading yet.
    listed: BTreeSet<String>,
    /// True after the first failure's heading, which follows all results.
    is_in_messages: bool,
    /// True if the last line was the rule above a heading.
    follows_rule: bool,
}

impl Unittest {
    pub(super) fn push(&mut self, line: &str, results: &mut Results, counts: &mut TestCounts) {
        let is_rule = line.len() == 70 && line.bytes().all(|it| it == b'=');
        if std::mem::replace(&mut self.follows_rule, is_rule)
            && let Some(heading) = line.strip_prefix("FAIL: ").or(line.strip_prefix("ERROR: "))
        {
            self.is_in_messages = true;
            // The parameters of a subtest follow the name.
            let id = heading.split_inclusive(')').next().unwrap_or(heading);
            self.listed.remove(id);
            results.add_late_failure(id);
        } else if line.starts_with("FAILED (") {
            results.is_inconsistent |= !self.listed.is_empty();
            let failures = total(line, &["failures", "errors", "unexpected successes"]);
            results.close(failures);
            if failures > 0 {
                counts.fail();
            }
            *self = Unittest::default();
        } else if line.starts_with("Ran ")
            && let Some(ran) = UNITTEST_TOTAL.captures(line)
        {
            counts.pass(ran[1].parse().unwrap_or(1));
        } else if line.starts_with("OK (")
            && let skipped @ 1.. = total(line, &["skipped"])
        {
            counts.skip(skipped);
            counts.counts_skips = true;
        } else if !self.is_in_messages
            && line.contains(") ... ")
            && let Some(parts) = UNITTEST_RESULT.captures(line)
        {
            let status = match &parts[2] {
                "ok" => TestStatus::Passed,
                "skipped " => TestStatus::Skipped,
                _ => TestStatus::Failed,
            };
            results.add(&parts[1], status);
            if status == TestStatus::Failed {
                // The totals count the headings.
                results.failures -= 1;
                self.listed.insert(parts[1].to_string());
            }
        }
    }
}
