//! The output of pytest and unittest. Without `-v`, they name only the tests that fail.

use super::{Results, TestStatus};
use crate::crash::pattern;
use regex_lite::Regex;
use std::sync::LazyLock;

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

static PYTEST_TOTALS: LazyLock<Regex> =
    LazyLock::new(|| pattern(r"^(=+ )?\d+ [a-z]+(, \d+ [a-z ]+)* in [\d.]+s"));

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
    /// True if the tests are listed as they run. The summary may then have whole messages.
    is_verbose: bool,
}

impl Pytest {
    pub(super) fn push(&mut self, line: &str, results: &mut Results) {
        let heading = line.starts_with('=').then(|| line.trim_matches(['=', ' ']));
        match (&self.section, heading) {
            (_, Some("FAILURES" | "ERRORS")) => {
                (self.section, results.has_failed) = (Section::Messages, true);
            }
            (_, Some("short test summary info")) => self.section = Section::Summary,
            (Section::Summary, _) if PYTEST_TOTALS.is_match(line) => {
                self.section = Section::Progress
            }
            (Section::Summary, _) if !self.is_verbose => {
                if let Some(failure) = PYTEST_FAILURE.captures(line) {
                    results.add_late_failure(&failure[1]);
                }
            }
            (Section::Progress, _) if line.contains("::") => {
                let Some(parts) = PYTEST_RESULT.captures(line) else {
                    return;
                };
                self.is_verbose = true;
                let (id, status) = match parts.get(1) {
                    Some(id) => (id.as_str(), &parts[2]),
                    None => (&parts[4], &parts[3]),
                };
                match status {
                    "PASSED" | "XFAIL" | "XPASS" => results.add(id, TestStatus::Passed),
                    "FAILED" | "ERROR" => results.add(id, TestStatus::Failed),
                    "SKIPPED" => results.add(id, TestStatus::Skipped),
                    _ => {}
                }
            }
            _ => {}
        }
    }
}

#[derive(Default)]
pub(super) struct Unittest {
    /// True after the first failure's heading, which follows all results.
    is_in_messages: bool,
    /// True if the last line was the rule above a heading.
    follows_rule: bool,
}

impl Unittest {
    pub(super) fn push(&mut self, line: &str, results: &mut Results) {
        let is_rule = line.len() == 70 && line.bytes().all(|it| it == b'=');
        if std::mem::replace(&mut self.follows_rule, is_rule)
            && let Some(heading) = line.strip_prefix("FAIL: ").or(line.strip_prefix("ERROR: "))
        {
            self.is_in_messages = true;
            // The parameters of a subtest follow the name.
            results.add_late_failure(heading.split_inclusive(')').next().unwrap_or(heading));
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
        }
    }
}
