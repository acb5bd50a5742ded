//! The output of a Go test binary, and that of `go test -json`.

use super::{Results, TestCounts, TestStatus, indentation};
use serde_json::Value as Json;

/// The indentation of a subtest's result, and of a message, relative to the test's result.
const INDENT: usize = 4;

#[derive(Default)]
pub(super) struct Reader {
    /// The test of the last result, after its ancestors. Only their subtests can follow.
    path: Vec<String>,
    /// True if each test announces its start.
    is_verbose: bool,
    has_panicked: bool,
    /// True after a panic or a fatal error, which may be that of a child process.
    pub(super) has_crashed: bool,
    /// The indentation of the last test if it ran. It does not count if subtests follow.
    counted: Option<usize>,
}

impl Reader {
    pub(super) fn push(&mut self, line: &str, results: &mut Results, counts: &mut TestCounts) {
        self.count(line, counts);
        if let Some(name) = line.strip_prefix("=== RUN ") {
            results.running.insert(name.trim().to_string());
            self.is_verbose = true;
        }
        // Go prints no totals. A binary ends with `FAIL` or a panic, and `go test` adds the package.
        self.has_panicked |= line.starts_with("panic: ");
        if line == "FAIL" || line.starts_with("panic: ") {
            results.is_inconsistent |= !results.running.is_empty() && !self.has_panicked;
            results.has_failed_totals |= std::mem::take(&mut results.is_open);
        } else if line.starts_with("FAIL\t") {
            results.is_inconsistent |= results.is_open;
        }
        // The further lines of a message are indented twice, and so have no parent in the path.
        let (indent, text) = indentation(line);
        let depth = indent / INDENT;
        self.path.truncate(depth);
        let Some((status, name)) = result(text) else {
            return;
        };
        let has_parent = self.path.last().is_none_or(|it| name.starts_with(it));
        if indent == self.path.len() * INDENT && has_parent {
            results.is_inconsistent |= self.is_verbose && !results.running.contains(name);
            results.add(name, status);
            self.path.push(format!("{name}/"));
        }
    }

    /// Derives the totals, which Go does not print.
    pub(super) fn count(&mut self, line: &str, counts: &mut TestCounts) {
        self.has_crashed |= line.starts_with("panic: ") || line.starts_with("fatal error: ");
        let (indent, text) = indentation(line);
        if let Some((status, _)) = result(text) {
            let parents = usize::from(self.counted.take().is_some_and(|it| it < indent));
            if status == TestStatus::Skipped {
                counts.skip(parents);
            } else {
                self.counted = Some(indent);
                counts.ran = counts.ran.saturating_add(1 - parents);
            }
            if (status, indent) == (TestStatus::Failed, 0) {
                (counts.has_open_failure, counts.ends_with_failure) = (true, true);
            }
        } else if line.starts_with("testing: warning: no tests to run") {
            counts.count(0);
        } else if line == "PASS" {
            counts.ends_with_failure = false;
            counts.has_bare_pass |= !std::mem::take(&mut counts.is_pass_empty);
        } else if line == "FAIL" || line.starts_with("FAIL\t") || line.starts_with("panic: ") {
            counts.has_failed |= counts.has_open_failure;
        }
    }
}

/// Parses the status and the name in a test's result.
fn result(text: &str) -> Option<(TestStatus, &str)> {
    let (status, rest) = text.split_once(": ")?;
    let status = match status {
        "--- PASS" => TestStatus::Passed,
        "--- FAIL" => TestStatus::Failed,
        "--- SKIP" => TestStatus::Skipped,
        _ => return None,
    };
    Some((status, rest.split(' ').next()?))
}

/// Parses a line of `go test -json`.
pub(super) fn event(line: &str) -> Option<Json> {
    let is_candidate = line.starts_with("{\"Time\":") || line.starts_with("{\"Action\":");
    let event: Json = serde_json::from_str(is_candidate.then_some(line)?).ok()?;
    event["Action"].is_string().then_some(event)
}

pub(super) fn push_event(event: &Json, results: &mut Results) {
    let id = match (event["Package"].as_str(), event["Test"].as_str()) {
        (Some(package), Some(test)) => format!("{package}.{test}"),
        (None, Some(test)) => test.to_string(),
        (_, None) => return,
    };
    match event["Action"].as_str() {
        Some("run") => drop(results.running.insert(id)),
        Some("pass") => results.add(&id, TestStatus::Passed),
        Some("fail") => results.add(&id, TestStatus::Failed),
        Some("skip") => results.add(&id, TestStatus::Skipped),
        _ => {}
    }
    // No message is an event, so a failure needs no confirmation.
    results.has_failed_totals |= std::mem::take(&mut results.is_open);
}
