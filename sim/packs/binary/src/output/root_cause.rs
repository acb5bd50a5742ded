//! Parses the errors that runtimes and structured logs print: exceptions with their causes, crash reports
//! and entries in JSON.

use regex_lite::Regex;
use serde_json::Value as Json;
use std::sync::LazyLock;

/// The number of words that are reported of an Erlang term.
const TERM_WORDS_MAX: usize = 16;

/// The strength of the evidence that an error ended the program.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Severity {
    /// A structured log entry with the level of an error.
    Error,
    /// An exception or a crash report, which ends at least a thread or a process.
    Exception,
    /// An entry after which the program aborts.
    Abort,
}

impl Severity {
    /// Returns the number of unindented lines after which the program has evidently continued.
    pub(super) fn reach(self) -> usize {
        match self {
            Severity::Exception => 25,
            Severity::Error => 60,
            Severity::Abort => usize::MAX,
        }
    }
}

struct Patterns {
    /// The first line of a JVM, .NET or JavaScript exception, or of its cause.
    exception: Regex,
    /// A log entry below the level of an error.
    harmless: Regex,
    /// A log entry of any level.
    entry: Regex,
    postgres: Regex,
    /// The messages with which PostgreSQL ends only a session.
    session_end: Regex,
    erlang: Regex,
}

static PATTERNS: LazyLock<Patterns> = LazyLock::new(|| {
    let pattern = |text| Regex::new(text).expect("the pattern is valid");
    Patterns {
        exception: pattern(concat!(
            r#"^(?:Exception in thread ".*?" |Unhandled [eE]xception[.:] |"#,
            r"(?<cause>Caused by: | ---> | +\[cause\]: ))?",
            r"(?<text>[\w.$]*(?:Exception|Error|Throwable)[\w$]*(?: [\[(]\w+[\])])?(?::.*)?)$",
        )),
        harmless: pattern(r"\b(?:TRACE|DEBUG|INFO|WARN|WARNING)\b"),
        entry: pattern(r"\b(?:TRACE|DEBUG|INFO|WARN|WARNING|ERROR|FATAL)\b"),
        postgres: pattern(r"\b(PANIC|FATAL):  (.+)"),
        session_end: pattern(concat!(
            "^(?:the database system is|terminating |connection to client|sorry, too many|",
            "could not connect to the primary|could not receive data from WAL)",
        )),
        erlang: pattern(concat!(
            r"(?:exception (?:exit|error|throw):|\*\* Reason for termination ==?|",
            r"Kernel pid terminated \(\w+\)|init terminating in do_boot |",
            r"Runtime terminating during boot|(?:Error|Exception) during startup:)(.*)",
        )),
    }
});

/// Returns the first reason for an abort in `lines`, or else the latest of the most severe errors.
pub(super) fn root_cause(lines: &[&str]) -> Option<String> {
    let (mut best, mut distance) = (None::<(Severity, String)>, 0);
    for index in (0..lines.len()).rev() {
        let (before, rest) = lines.split_at(index);
        if let Some((severity, text)) = error_at(before, rest)
            && distance <= severity.reach()
            && (severity == Severity::Abort || best.as_ref().is_none_or(|it| it.0 < severity))
        {
            best = Some((severity, text));
        }
        distance += usize::from(!is_indented(rest[0]));
    }
    best.map(|(_, text)| text)
}

/// Returns the innermost function of the program itself in the trace of the last exception with `message`.
pub(super) fn raising_function(lines: &[&str], message: &str) -> Option<String> {
    let at = lines.iter().rposition(|line| line.ends_with(message))?;
    let is_in_trace = |line: &&&str| is_indented(line);
    let mut python = lines[..at].iter().rev().take_while(is_in_trace);
    let in_python = python.find_map(|line| {
        let (place, function) = line.trim().strip_prefix("File ")?.rsplit_once(", in ")?;
        let is_standard = place.contains("/lib/python3") && !place.contains("-packages/");
        (!is_standard).then_some(function)
    });
    let later = lines[at + 1..].iter().take_while(is_in_trace);
    let mut functions = later.filter_map(|line| frame(line));
    // JavaScript shows only the place of a function without a name.
    let own = || functions.find(|name| !is_runtime(name) && !name.contains(':'));
    in_python.or_else(own).map(str::to_string)
}

/// Returns whether the first of `lines` has the form of an error, but the program has handled it.
pub(super) fn is_handled(before: &[&str], lines: &[&str]) -> bool {
    let ends_session = |found: regex_lite::Captures<'_>| PATTERNS.session_end.is_match(&found[2]);
    PATTERNS
        .postgres
        .captures(lines[0])
        .is_some_and(ends_session)
        || (PATTERNS.exception.is_match(lines[0]) && is_logged_as_harmless(before, lines))
}

/// A handled exception is logged with a low level, and further entries follow it.
fn is_logged_as_harmless(before: &[&str], lines: &[&str]) -> bool {
    before
        .last()
        .is_some_and(|it| PATTERNS.harmless.is_match(it))
        && lines.iter().skip(1).any(|it| PATTERNS.entry.is_match(it))
        && !lines[0].starts_with("Exception in thread")
        && !lines[0].starts_with("Unhandled")
}

fn is_runtime(function: &str) -> bool {
    let packages = ["java.", "jdk.", "sun.", "System."];
    packages.iter().any(|it| function.starts_with(it))
}

pub(super) fn is_indented(line: &str) -> bool {
    line.starts_with([' ', '\t'])
}

/// Returns the function, if `line` is a frame of a stack trace.
pub(super) fn frame(line: &str) -> Option<&str> {
    let call = line.trim_start().strip_prefix("at ")?;
    call.split(['(', ' ']).next().filter(|_| is_indented(line))
}

/// Returns the error that starts with the first of `lines`.
pub(super) fn error_at(before: &[&str], lines: &[&str]) -> Option<(Severity, String)> {
    json(lines[0])
        .or_else(|| postgres(lines[0]))
        .or_else(|| cpp(lines))
        .or_else(|| {
            let trace = python(lines).or_else(|| stack_trace(lines));
            let text = trace
                .filter(|_| !is_logged_as_harmless(before, lines))
                .or_else(|| erlang(lines))?;
            Some((Severity::Exception, text))
        })
}

fn cpp(lines: &[&str]) -> Option<(Severity, String)> {
    let kind = lines[0].strip_prefix("terminate called after throwing an instance of ")?;
    let what = lines.get(1).and_then(|it| it.strip_prefix("  what():"));
    Some((
        Severity::Abort,
        what.map_or(kind.trim_matches('\''), str::trim).to_string(),
    ))
}

fn python(lines: &[&str]) -> Option<String> {
    lines[0].strip_suffix("Traceback (most recent call last):")?;
    let message = lines[1..].iter().find(|line| !is_indented(line))?;
    Some(message.to_string())
}

/// Returns the innermost cause of an exception. If it has no message, the service's function that
/// raised it distinguishes it from others.
fn stack_trace(lines: &[&str]) -> Option<String> {
    let pattern = &PATTERNS.exception;
    let outer = pattern
        .captures(lines[0])
        .filter(|it| it.name("cause").is_none())?;
    let is_part = |line: &&&str| is_indented(line) || line.starts_with("Caused by: ");
    let trace = &lines[..=lines[1..].iter().take_while(is_part).count()];
    trace.iter().find_map(|line| frame(line))?;
    let mut inner = (1..trace.len()).rev();
    let cause = inner.find_map(|index| Some((index, pattern.captures(trace[index])?)));
    let (index, found) = cause.unwrap_or((0, outer));
    let mut functions = trace[index..].iter().filter_map(|line| frame(line));
    let text = &found["text"];
    Some(match functions.find(|name| !is_runtime(name)) {
        Some(function) if !text.contains(':') => format!("{text} in {function}"),
        _ => text.to_string(),
    })
}

fn postgres(line: &str) -> Option<(Severity, String)> {
    let found = PATTERNS.postgres.captures(line)?;
    let severity = match &found[1] {
        "PANIC" => Severity::Abort,
        _ if PATTERNS.session_end.is_match(&found[2]) => return None,
        _ => Severity::Exception,
    };
    Some((severity, format!("{}: {}", &found[1], &found[2])))
}

/// Returns the reason in a crash report, without the brackets that would hide it from fingerprints.
fn erlang(lines: &[&str]) -> Option<String> {
    let found = PATTERNS.erlang.captures(lines[0])?;
    // A logger may repeat its prefix on each line.
    let prefix = lines[0][..found.get(0)?.start()].trim_end();
    let mut term = found[1].to_string();
    for line in &lines[1..] {
        if !term.is_empty() && term.matches('{').count() <= term.matches('}').count() {
            break;
        }
        term += line.strip_prefix(prefix).unwrap_or(line);
    }
    let words = term.split(|c| " {}[](),*\"\\".contains(c));
    let words = Vec::from_iter(words.filter(|it| !it.is_empty()).take(TERM_WORDS_MAX));
    (!words.is_empty()).then(|| words.join(" "))
}

fn json(line: &str) -> Option<(Severity, String)> {
    let entry: Json = serde_json::from_str(line).ok()?;
    let text = |paths: &[&str]| paths.iter().find_map(|it| entry.pointer(it)?.as_str());
    let level = text(&["/s", "/level", "/severity", "/log.level"])?;
    let severity = match level.to_lowercase().as_str() {
        "f" | "fatal" | "panic" | "critical" => Severity::Abort,
        "e" | "error" => Severity::Error,
        _ => return None,
    };
    let message = text(&["/msg", "/message", "/fields/message"]);
    let detail = text(&[
        "/error",
        "/error.message",
        "/error/message",
        "/err",
        "/err/message",
        "/fields/error",
        "/attr/error",
        "/attr/error/errmsg",
        "/attr/expr",
        "/attr/message",
    ]);
    let parts = message.into_iter().chain(detail);
    let parts = Vec::from_iter(parts.filter_map(|part| part.trim().lines().next()));
    (!parts.is_empty()).then(|| (severity, parts.join(": ")))
}

#[cfg(test)]
mod tests {
    use crate::output::log::OutputLog;
    use std::time::Duration;

    /// Each case is some output, and its cause after `=>`.
    const CASES: &str = include_str!("root_cause_cases.txt");

    fn log(output: &str, later_lines: usize) -> OutputLog {
        let later = std::iter::repeat_n("closing", later_lines);
        OutputLog::of(output.lines().chain(later))
    }

    #[test]
    fn finds_a_recent_error_in_each_format() {
        for case in CASES.split("\n\n") {
            let (output, expected) = case.split_once("\n=>").unwrap();
            let cause = |later| super::root_cause(&log(output, later).last_lines());
            assert_eq!(cause(5).unwrap_or_default(), expected.trim(), "{output}");
            assert_eq!(cause(300), None, "{output}");
            let quote = log(output, 5).error_before(Duration::ZERO).unwrap();
            assert!(quote.text.ends_with(expected.trim()), "{}", quote.text);
        }
    }
}
