//! Finds the error behind an exit in a program's last lines, which often only announce the shutdown.
//!
//! The search prefers the first fatal entry, such as PostgreSQL's `PANIC` or a JSON line with that
//! level. Otherwise it takes the last error of a runtime, or PostgreSQL's `FATAL`, within 25
//! unindented lines of the end, or else the last error in JSON within 60 lines. Warnings do not
//! count.

use regex_lite::Regex;
use serde_json::Value as Json;
use std::{collections::VecDeque, sync::LazyLock};

/// The number of lines that are searched.
const LINES_MAX: usize = 300;

/// The number of bytes that are searched in each line.
const LINE_MAX: usize = 4_096;

/// The number of frames that are stored of each stack trace.
const FRAMES_MAX: usize = 8;

/// The number of words that are reported of an Erlang term.
const TERM_WORDS_MAX: usize = 16;

/// The strength of the evidence that an error ended the program.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Severity {
    /// A structured log entry with the level of an error.
    Error,
    /// An exception or a crash report, which ends at least a thread or a process.
    Exception,
    /// An entry after which the program aborts.
    Abort,
}

impl Severity {
    /// Returns the number of unindented lines after which the program has evidently continued.
    fn reach(self) -> usize {
        match self {
            Severity::Exception => 25,
            Severity::Error => 60,
            Severity::Abort => LINES_MAX,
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

/// The end of a program's output.
#[derive(Default)]
pub(crate) struct Tail {
    lines: VecDeque<String>,
    /// The number of stack frames that the output ends with.
    frames: usize,
}

impl Tail {
    pub(crate) fn push(&mut self, line: &str) {
        self.frames = frame(line).map_or(0, |_| self.frames + 1);
        if self.frames > FRAMES_MAX {
            return;
        }
        if self.lines.len() == LINES_MAX {
            self.lines.pop_front();
        }
        let start = &line[..line.floor_char_boundary(LINE_MAX)];
        self.lines.push_back(start.trim_end().to_string());
    }

    /// Returns the first reason for an abort, or else the latest of the most severe errors.
    pub(crate) fn root_cause(&self) -> Option<String> {
        let lines = Vec::from_iter(self.lines.iter().map(String::as_str));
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
}

fn is_indented(line: &str) -> bool {
    line.starts_with([' ', '\t'])
}

/// Returns the function, if `line` is a frame of a stack trace.
fn frame(line: &str) -> Option<&str> {
    let call = line.trim_start().strip_prefix("at ")?;
    call.split(['(', ' ']).next().filter(|_| is_indented(line))
}

/// Returns the error that starts with the first of `lines`.
fn error_at(before: &[&str], lines: &[&str]) -> Option<(Severity, String)> {
    json(lines[0])
        .or_else(|| postgres(lines[0]))
        .or_else(|| cpp(lines))
        .or_else(|| {
            let trace = python(lines).or_else(|| stack_trace(lines));
            // A handled exception is logged with a low level, and further entries follow it.
            let is_handled = || {
                lines.iter().skip(1).any(|it| PATTERNS.entry.is_match(it))
                    && !lines[0].starts_with("Exception in thread")
                    && !lines[0].starts_with("Unhandled")
                    && before
                        .last()
                        .is_some_and(|it| PATTERNS.harmless.is_match(it))
            };
            let text = trace.filter(|_| !is_handled()).or_else(|| erlang(lines))?;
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
    let is_runtime = |name: &str| {
        ["java.", "jdk.", "sun.", "System."]
            .iter()
            .any(|it| name.starts_with(it))
    };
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
    use super::Tail;

    /// Each case is some output, and its cause after `=>`.
    const CASES: &str = include_str!("root_cause_cases.txt");

    fn cause(output: &str, later_lines: usize) -> String {
        let mut tail = Tail::default();
        output.lines().for_each(|line| tail.push(line));
        (0..later_lines).for_each(|_| tail.push("closing"));
        tail.root_cause().unwrap_or_default()
    }

    #[test]
    fn finds_a_recent_error_in_each_format() {
        for case in CASES.split("\n\n") {
            let (output, expected) = case.split_once("\n=>").unwrap();
            assert_eq!(cause(output, 5), expected.trim(), "{output}");
            assert_eq!(cause(output, 300), "", "{output}");
        }
    }
}
