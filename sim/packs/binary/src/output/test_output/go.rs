//! Attributes the messages of a Go test binary to its tests. With `-test.v` they precede the
//! results, and parallel tests interleave theirs.

use super::{Failure, MESSAGE_LINES_MAX};
use crate::nodes::crash::pattern;
use regex_lite::Regex;
use std::sync::LazyLock;

/// A line that names the test to which the next messages belong.
static HEADING: LazyLock<Regex> =
    LazyLock::new(|| pattern(r"^(?:=== (RUN|CONT|NAME)|--- (FAIL|PASS|SKIP):) +(\S+)"));

/// A message of `t.Error` or `t.Log`.
static GO_MESSAGE: LazyLock<Regex> = LazyLock::new(|| pattern(r"^[\w.-]+\.go:\d+: "));

/// The position of a message whose text is on the next lines, as testify prints it.
static POSITION: LazyLock<Regex> = LazyLock::new(|| pattern(r"^[\w.-]+\.go:\d+:$"));

const ABORTS: [&str; 3] = [
    "panic: ",
    "fatal error: ",
    "flag provided but not defined: ",
];

#[derive(Default)]
struct Test<'l> {
    name: &'l str,
    /// Its messages of several lines, which are failed assertions.
    assertions: Vec<String>,
    /// Its last message. Earlier ones may only be logs.
    last: Option<String>,
    /// True if its messages come from several lines. Go prints logs and errors alike.
    has_several_sources: bool,
}

/// Returns the message of several lines that starts with the first of `lines`.
fn assertion(lines: &[&str]) -> String {
    let block = lines[1..]
        .iter()
        .take_while(|it| !HEADING.is_match(it) && !it.starts_with("Test:"));
    let error = block.clone().position(|it| it.starts_with("Error:"));
    let text = block.skip(error.unwrap_or(0)).take(MESSAGE_LINES_MAX);
    let text = text.map(|it| it.trim_start_matches("Error:").trim_start());
    format!("{} {}", lines[0], Vec::from_iter(text).join(" "))
}

/// Returns the failed tests in the order of their results. One with a failed subtest is left out,
/// unless it has an assertion of its own.
fn failed_tests<'l>(lines: &[&'l str]) -> Vec<Test<'l>> {
    let (mut tests, mut current, mut failed) = (vec![Test::default()], 0, Vec::new());
    for (at, line) in lines.iter().enumerate() {
        if let Some(heading) = HEADING.captures(line) {
            let part = |index| heading.get(index).map_or("", |it| it.as_str());
            let name = part(3);
            // The first test may have lost its heading, because only the last lines are kept.
            let known = tests
                .iter()
                .rposition(|it| it.name == name || it.name.is_empty());
            current = known.filter(|_| part(1) != "RUN").unwrap_or_else(|| {
                tests.push(Test::default());
                tests.len() - 1
            });
            tests[current].name = name;
            if part(2) == "FAIL" && !failed.contains(&current) {
                failed.push(current);
            }
        } else if POSITION.is_match(line) {
            let message = assertion(&lines[at..]);
            tests[current].assertions.push(message.clone());
            tests[current].last = Some(message);
        } else if GO_MESSAGE.is_match(line) {
            let earlier = tests[current].last.replace(line.to_string());
            tests[current].has_several_sources |=
                earlier.is_some_and(|it| it.split(' ').next() != line.split(' ').next());
        }
    }
    let names = Vec::from_iter(failed.iter().map(|it| tests[*it].name));
    let all = failed.into_iter().map(|it| std::mem::take(&mut tests[it]));
    all.filter(|test| {
        let is_subtest = |it: &&str| {
            it.strip_prefix(test.name)
                .is_some_and(|it| it.starts_with('/'))
        };
        !test.assertions.is_empty() || !names.iter().any(is_subtest)
    })
    .collect()
}

fn abort<'l>(lines: &[&'l str]) -> Option<&'l str> {
    let is_abort = |line: &&str| ABORTS.iter().any(|it| line.starts_with(it));
    lines.iter().copied().find(is_abort)
}

/// Returns a panic, or else the first assertion or the last message of the first test that failed.
pub(super) fn first_failure(lines: &[&str]) -> Option<Failure> {
    let tests = failed_tests(lines);
    match abort(lines) {
        Some(panic) => Some(Failure::new(tests.last().map(|it| it.name), panic)),
        None => {
            let test = tests.first()?;
            let message = test.assertions.first().or(test.last.as_ref());
            Some(Failure {
                is_guess: test.assertions.is_empty() && test.has_several_sources,
                ..Failure::new(Some(test.name), message.map_or("", |it| it))
            })
        }
    }
}
