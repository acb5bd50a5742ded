//! Finds the line in a failed test's output that states the failure. It only serves as a title.

mod go;

use crate::{
    nodes::crash::pattern,
    output::{log::OutputLog, shorten},
};
use regex_lite::Regex;
use std::{fmt, sync::LazyLock, time::Duration};

/// The line of a Python, Java or Node exception that has its type and its message.
static EXCEPTION: LazyLock<Regex> = LazyLock::new(|| {
    pattern(r#"^(Exception in thread ".*" |Caused by: )?[\w.$]*(Error|Exception)( \[\w+\])?(:|$)"#)
});

/// The first line of a Rust panic, with the name of its thread.
static RUST_PANIC: LazyLock<Regex> =
    LazyLock::new(|| pattern(r"thread '(.*)'(?: \(\d+\))? panicked at .*:$"));

/// The first line of a failed test in the TAP output of Node's test runner, with the test's name.
static TAP_FAILURE: LazyLock<Regex> = LazyLock::new(|| pattern(r"^not ok \d+ - (.*)"));

/// The number of lines that are kept of a message.
const MESSAGE_LINES_MAX: usize = 4;

/// One failure in a test's output.
pub(crate) struct Failure {
    test: Option<String>,
    /// Empty if the test failed without a message.
    message: String,
    /// True if the message may be a log line.
    is_guess: bool,
}

impl Failure {
    fn new(test: Option<&str>, message: &str) -> Failure {
        Failure {
            test: test.map(shorten),
            message: shorten(message),
            is_guess: false,
        }
    }

    fn guess(test: Option<&str>, message: &str) -> Failure {
        Failure {
            is_guess: true,
            ..Failure::new(test, message)
        }
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (&self.test, self.message.as_str()) {
            (None, message) => f.write_str(message),
            (Some(test), "") => write!(f, "{test} failed"),
            (Some(test), message) => write!(f, "{test}: {message}"),
        }
    }
}

/// Returns the first failure that a test runner or an uncaught exception reports in `lines`. For
/// any other output, returns the last line that is not blank.
pub(crate) fn summarize(lines: &[String]) -> Option<Failure> {
    let (indented, lines) = (lines, trimmed(lines));
    pytest(&lines)
        .or_else(|| rust(&lines))
        .or_else(|| go::first_failure(&lines))
        .or_else(|| node(&lines))
        .or_else(|| exception(&lines))
        .or_else(|| unittest(indented))
        .or_else(|| tap(&lines))
        .or_else(|| Some(Failure::guess(None, lines.last()?)))
}

/// Like [`summarize`], but prefers the first relevant error to the last line.
pub(crate) fn headline(lines: &[String]) -> Option<Failure> {
    let found = summarize(lines)?;
    if !found.is_guess || found.test.is_some() {
        return Some(found);
    }
    let log = OutputLog::of(lines.iter().map(String::as_str));
    Some(Failure::guess(None, &log.last_words(Duration::ZERO)?))
}

/// Returns the title of a run whose runner has reported the tests `failed`. It has a message only if
/// that is known to be the failure of one of them. Without such tests, this is like [`headline`].
pub(crate) fn title(failed: &[&str], lines: &[String]) -> Option<Failure> {
    let found = headline(lines)?;
    let test = match (found.test.as_deref(), failed) {
        (None, []) => return Some(found),
        (Some(test), []) => test,
        (None, [only]) => only,
        // The results of TAP have numbers instead of names.
        (Some(test), [first, ..]) if failed.contains(&test) || first.starts_with("test ") => test,
        (_, [first, ..]) => return Some(Failure::new(Some(first), "")),
    };
    Some(Failure::new(
        Some(test),
        if found.is_guess { "" } else { &found.message },
    ))
}

fn trimmed(lines: &[String]) -> Vec<&str> {
    Vec::from_iter(lines.iter().map(|it| it.trim()).filter(|it| !it.is_empty()))
}

fn is_pytest_error(line: &&str) -> bool {
    line.starts_with("E  ") || *line == "E"
}

/// Returns the last of the chained exceptions of the first test that failed.
fn pytest(lines: &[&str]) -> Option<Failure> {
    let rest = &lines[lines.iter().position(|it| it.starts_with("E  "))?..];
    let test = rest
        .split(|it| it.starts_with("__") && it.ends_with("__"))
        .next()?;
    let error = test
        .rsplit(|it| !is_pytest_error(it))
        .find_map(|block| block.first())?;
    Some(Failure::new(None, &error[1..]))
}

fn rust(lines: &[&str]) -> Option<Failure> {
    let at = lines.iter().position(|it| RUST_PANIC.is_match(it))?;
    let mut message = lines.get(at + 1)?.to_string();
    if let [left, right, ..] = lines[at + 2..]
        && left.starts_with("left:")
    {
        message = format!("{message} ({left}, {right})");
    }
    let thread = RUST_PANIC.captures(lines[at])?.get(1)?.as_str();
    let test = Some(thread).filter(|it| !matches!(*it, "main" | "<unnamed>"));
    Some(Failure::new(test, &message))
}

/// Returns the first failure in the TAP output of Node's test runner, which has a YAML block for each.
fn node(lines: &[&str]) -> Option<Failure> {
    (0..lines.len()).find_map(|at| {
        let test = TAP_FAILURE.captures(lines[at])?.get(1)?.as_str();
        let block = lines[at + 1..].strip_prefix(&["---"])?;
        let block = block.split(|it| *it == "...").next()?;
        let kind = block.iter().find_map(|it| it.strip_prefix("failureType: "));
        if test.contains(" # TODO") || kind == Some("'subtestsFailed'") {
            return None;
        }
        let mut rest = block.iter().skip_while(|it| !it.starts_with("error: "));
        let message = match rest.next().map_or("", |it| &it["error: ".len()..]) {
            "|-" => {
                let text = rest.take_while(|it| !it.starts_with("code: "));
                Vec::from_iter(text.take(MESSAGE_LINES_MAX).copied()).join(" ")
            }
            text => text.to_string(),
        };
        Some(Failure::new(Some(test), &message))
    })
}

/// Returns the first failed test in other TAP output.
fn tap(lines: &[&str]) -> Option<Failure> {
    let mut tests = lines
        .iter()
        .filter_map(|it| TAP_FAILURE.captures(it)?.get(1));
    let test = tests.find(|it| !it.as_str().contains(" # TODO"))?;
    Some(Failure::new(Some(test.as_str()), ""))
}

fn exception(lines: &[&str]) -> Option<Failure> {
    let has_trace = lines
        .iter()
        .any(|it| it.starts_with("Traceback (") || it.starts_with("at "));
    let last = lines.iter().rfind(|it| has_trace && EXCEPTION.is_match(it));
    last.map(|it| Failure::new(None, it))
}

/// Returns the exception that ends unittest's last traceback, whatever the name of its type.
fn unittest(lines: &[String]) -> Option<Failure> {
    lines.last().filter(|it| it.starts_with("FAILED ("))?;
    let start = lines.iter().rposition(|it| it.starts_with("Traceback ("))?;
    let line = lines[start + 1..].iter().find(|it| !it.starts_with(' '))?;
    Some(Failure::new(None, line))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_the_failure_of_each_test_runner() {
        for (output, expected) in [
            ("1..2|not ok 1 - add|ok 2 - read", "add failed"),
            (
                "__ a __|E   OSError|raise|E   KeyError: 1|E   more|__ b __|E   no|2 failed",
                "KeyError: 1",
            ),
            (
                "--- FAIL: TestA (0s)|  --- FAIL: TestA/b (0s)|  a.go:9: lost|FAIL",
                "TestA/b: a.go:9: lost",
            ),
            (
                "=== RUN TestA|  a.go:9: lost|--- FAIL: TestA (0s)|FAIL",
                "TestA: a.go:9: lost",
            ),
            (
                "thread 'sum' (7) panicked at a.rs:1:2:|odd| left: 1|right: 2|FAILED",
                "sum: odd (left: 1, right: 2)",
            ),
            (
                "Traceback (most recent call last):|AssertionError: 2|FAILED",
                "AssertionError: 2",
            ),
            (
                "=== RUN TestA|a.go:1: log|=== RUN TestA/a|a.go:7: EOF|=== RUN TestA/b|a.go:8: fine|--- FAIL: TestA (0s)|--- FAIL: TestA/a (0s)|--- PASS: TestA/b (0s)",
                "TestA/a: a.go:7: EOF",
            ),
            (
                "=== RUN A|=== PAUSE A|=== RUN B|=== CONT A|a.go:1: lost|=== NAME B|a.go:2: fine|--- PASS: B (0s)|--- FAIL: A (0s)",
                "A: a.go:1: lost",
            ),
            (
                "=== RUN A|a.go:9:|Error Trace: /a.go:9|Error: Not equal:|expected: 1|actual  : 2|Test: A|--- FAIL: A (0s)",
                "A: a.go:9: Not equal: expected: 1 actual  : 2",
            ),
            (
                "--- FAIL: A (0s)|panic: nil map|a.go:1: log",
                "A: panic: nil map",
            ),
            ("--- FAIL: A (0s)|FAIL", "A failed"),
            (
                "not ok 1 - a # TODO|---|error: 'x'|...|not ok 2 - b|---|error: 'fetch failed'|...|# duration_ms 3",
                "b: 'fetch failed'",
            ),
            (
                "E|ERROR: a (T.a)|Traceback (|  File a.py|http.IncompleteRead: 3|FAILED (errors=1)",
                "http.IncompleteRead: 3",
            ),
            ("first|last| ", "last"),
        ] {
            let lines = Vec::from_iter(output.split('|').map(String::from));
            assert_eq!(summarize(&lines).unwrap().to_string(), expected);
        }
        assert!(summarize(&[]).is_none());
    }
}
