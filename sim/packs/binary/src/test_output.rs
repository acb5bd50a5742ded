//! Finds the line in a failed test's output that states the failure.

use crate::{crash::pattern, output::shorten};
use regex_lite::Regex;
use std::sync::LazyLock;

/// The line of a Python, Java or Node exception that has its type and its message.
static EXCEPTION: LazyLock<Regex> = LazyLock::new(|| {
    pattern(r#"^(Exception in thread ".*" |Caused by: )?[\w.$]*(Error|Exception)( \[\w+\])?(:|$)"#)
});

/// A message of Go's `t.Error` or `t.Log`.
pub(crate) static GO_MESSAGE: LazyLock<Regex> = LazyLock::new(|| pattern(r"^[\w.-]+\.go:\d+: "));

static TRACE: LazyLock<Regex> = LazyLock::new(|| {
    pattern(concat!(
        r"^(Traceback \(|During handling of|The above exception|node:\S+:\d+$|Node\.js v\d|",
        r"[.sEF]+$|ERROR: \w+ \(|Ran \d+ tests? in|FAILED \(errors=)| \.\.\. ERROR$",
    ))
});

const GO_FAIL: &str = "--- FAIL: ";

/// The first line of a Rust panic, with the name of its thread.
static RUST_PANIC: LazyLock<Regex> =
    LazyLock::new(|| pattern(r"thread '(.*)'(?: \(\d+\))? panicked at .*:$"));

/// Returns the failure that pytest, a Go or Rust test, or an uncaught exception reports in `lines`.
/// For any other output, returns the last line that is not blank.
pub(crate) fn summarize(lines: &[String]) -> Option<String> {
    let lines = trimmed(lines);
    let known = [pytest, rust, go, exception]
        .iter()
        .find_map(|find| find(&lines));
    known.as_deref().or(lines.last().copied()).map(shorten)
}

/// Returns every failure that pytest, Go or Rust reports in `lines`, with each chained exception.
pub(crate) fn test_failures(lines: &[String]) -> Vec<String> {
    let lines = trimmed(lines);
    let blocks = lines.split(|it| !is_pytest_error(it));
    let mut all = Vec::from_iter(blocks.filter_map(|it| Some(it.first()?[1..].trim().to_string())));
    let is_go_failure = |line: &str| line.starts_with(GO_FAIL);
    let mut start = 0;
    for (at, line) in lines.iter().enumerate() {
        if RUST_PANIC.is_match(line) {
            all.extend(rust(&lines[at..]));
        } else if is_go_failure(line) {
            let is_subtest = at > 0 && is_go_failure(lines[at - 1]);
            all.extend((!is_subtest).then(|| go(&lines[start..])).flatten());
            start = at + 1;
        }
    }
    all
}

/// Returns the lines that have the type and the message of an exception.
pub(crate) fn exceptions(lines: &[String]) -> Vec<String> {
    let mut is_in_traceback = false;
    let all = lines
        .iter()
        .filter(|it| !it.starts_with(' '))
        .filter(|line| {
            std::mem::replace(&mut is_in_traceback, line.starts_with("Traceback ("))
                || EXCEPTION.is_match(line)
        });
    all.cloned().collect()
}

/// Returns whether `line` is a heading in the report of an exception, or of unittest.
pub(crate) fn is_trace_heading(line: &str) -> bool {
    TRACE.is_match(line) || EXCEPTION.is_match(line)
}

fn trimmed(lines: &[String]) -> Vec<&str> {
    Vec::from_iter(lines.iter().map(|it| it.trim()).filter(|it| !it.is_empty()))
}

fn is_pytest_error(line: &&str) -> bool {
    line.starts_with("E  ") || *line == "E"
}

/// Returns the last of the chained exceptions of the first test that failed.
fn pytest(lines: &[&str]) -> Option<String> {
    let rest = &lines[lines.iter().position(is_pytest_error)?..];
    let test = rest
        .split(|it| it.starts_with("__") && it.ends_with("__"))
        .next()?;
    let error = test
        .rsplit(|it| !is_pytest_error(it))
        .find_map(|block| block.first())?;
    Some(error[1..].to_string())
}

fn rust(lines: &[&str]) -> Option<String> {
    let at = lines.iter().position(|it| RUST_PANIC.is_match(it))?;
    let mut message = lines.get(at + 1)?.to_string();
    if let [left, right, ..] = lines[at + 2..]
        && left.starts_with("left:")
    {
        message = format!("{message} ({left}, {right})");
    }
    Some(match &RUST_PANIC.captures(lines[at])?[1] {
        "main" | "<unnamed>" => message,
        test => format!("{test}: {message}"),
    })
}

fn go(lines: &[&str]) -> Option<String> {
    const ABORTS: [&str; 3] = [
        "panic: ",
        "fatal error: ",
        "flag provided but not defined: ",
    ];
    let panic = lines
        .iter()
        .find(|line| ABORTS.iter().any(|it| line.starts_with(it)));
    let Some(first) = lines.iter().position(|it| it.starts_with(GO_FAIL)) else {
        return panic.map(|it| it.to_string());
    };
    // A subtest follows its parent.
    let end = first
        + lines[first..]
            .iter()
            .take_while(|it| it.starts_with(GO_FAIL))
            .count();
    let test = lines[end - 1][GO_FAIL.len()..].split(' ').next()?;
    let is_own = |it: &&&str| !it.starts_with("--- ") && !it.starts_with("=== ");
    let is_message = |it: &&&str| GO_MESSAGE.is_match(it);
    let after = lines[end..]
        .iter()
        .take_while(is_own)
        .filter(is_message)
        .last();
    // With `-test.v`, the messages precede the result.
    let before = lines[..first]
        .iter()
        .rev()
        .take_while(is_own)
        .find(is_message);
    Some(match panic.or(after).or(before) {
        Some(message) => format!("{test}: {message}"),
        None => format!("{test} failed"),
    })
}

fn exception(lines: &[&str]) -> Option<String> {
    let has_trace = lines
        .iter()
        .any(|it| it.starts_with("Traceback (") || it.starts_with("at "));
    let last = lines.iter().rfind(|it| has_trace && EXCEPTION.is_match(it));
    last.map(|it| it.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_the_failure_of_each_test_runner() {
        for (output, expected) in [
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
            ("first|last| ", "last"),
        ] {
            let lines = Vec::from_iter(output.split('|').map(String::from));
            assert_eq!(summarize(&lines).as_deref(), Some(expected));
        }
        assert_eq!(summarize(&[]), None);
    }
}
