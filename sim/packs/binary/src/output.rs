//! Interprets a node's output: its role, its events, and the reason for its exit.

pub(crate) mod caught_panic;
pub(crate) mod dead_thread;
pub(crate) mod error_words;
pub(crate) mod exception;
pub(crate) mod first_error;
pub(crate) mod root_cause;
pub(crate) mod sanitizer;
pub(crate) mod test_output;
pub(crate) mod test_results;

use crate::{
    events,
    file::{NodeKind, Pattern},
    output::{exception::Exceptions, first_error::FailedAssertion, root_cause::Tail},
};
use regex_lite::Regex;
use squall_history::{Observation, Role};
use squall_supervisor::Exit;
use std::{collections::VecDeque, sync::LazyLock};

/// The number of lines from the start, and from the end, of a node's output that errors show.
const LINES_SHOWN: usize = 3;

/// The maximum number of characters that errors show of one line.
const LINE_MAX: usize = 400;

/// The signals with which a program crashes by itself.
const CRASH_SIGNALS: [(i32, &str); 5] = [
    (4, "SIGILL"),
    (6, "SIGABRT"),
    (7, "SIGBUS"),
    (8, "SIGFPE"),
    (11, "SIGSEGV"),
];

/// SIGFPE and SIGSEGV, with which no program reacts on purpose to a failed disk or a late thread.
const TRAP_SIGNALS: [i32; 2] = [8, 11];

/// The starts of the lines with which Go's runtime reports them. It checks a divisor by itself.
const GO_TRAPS: [&str; 5] = [
    "[signal SIGFPE: ",
    "[signal SIGSEGV: ",
    "SIGFPE: floating-point exception",
    "SIGSEGV: segmentation violation",
    "panic: runtime error: integer divide by zero",
];

/// The exit code of a Go program after such a report.
const GO_CRASH: i32 = 2;

/// The text that differs between occurrences of one error: timestamps, addresses and long ids.
static VARIABLE_TEXT: LazyLock<Regex> = LazyLock::new(|| {
    let timestamp = r"\d{4}[-/]\d\d[-/]\d\d[T ]\d\d:\d\d:\d\d(?:\.\d+)?(?:Z|[+-]\d\d:?\d\d)?";
    Regex::new(&format!(
        r"(?<time>{timestamp}\s*)|0x[0-9a-f]+|\b[0-9a-f]{{14,}}\b"
    ))
    .expect("the pattern is valid")
});

/// A log line whose level is an error, in the common text and JSON forms.
static ERROR_LEVEL: LazyLock<Regex> = LazyLock::new(|| {
    let pattern =
        r#"\b(?:ERROR|FATAL|CRITICAL)\b|(?i:\blevel"?[=:] ?"?(?:error|fatal|critical)\b)"#;
    Regex::new(pattern).expect("the pattern is valid")
});

/// The reason why a program exited, as far as its output shows.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum ExitReason {
    /// The program panicked or crashed.
    Panic(String),
    /// An uncaught exception ended the program.
    Exception(String),
    /// The program exited in an orderly way.
    Error(String),
}

/// The parts of one process's output that may explain its exit.
#[derive(Default)]
pub(crate) struct OutputSummary {
    first: Vec<String>,
    last: VecDeque<String>,
    has_gap: bool,
    /// The message of the first panic.
    panic: Option<String>,
    /// True after one of the [`GO_TRAPS`].
    has_go_trap: bool,
    /// The location of a Rust panic whose message is on the next line.
    panic_location: Option<String>,
    /// The message of the first line that matched a `fatal` pattern.
    fatal: Option<String>,
    exceptions: Exceptions,
    tail: Tail,
    assertion: FailedAssertion,
}

impl OutputSummary {
    pub(crate) fn push(&mut self, kind: &NodeKind, line: &str) {
        self.push_with(&kind.fatal, line);
    }

    /// Adds a line of a program whose fatal errors match the patterns `fatal`.
    pub(crate) fn push_with(&mut self, fatal: &[Pattern], line: &str) {
        if line.trim().is_empty() {
            return;
        }
        self.exceptions.push(line);
        self.tail.push(line);
        self.assertion.push(line);
        if self.panic.is_none() {
            self.panic = self.panic_message(line);
        }
        self.has_go_trap |= GO_TRAPS.iter().any(|it| line.starts_with(it));
        if self.fatal.is_none() {
            let mut patterns = fatal.iter();
            self.fatal = patterns.find_map(|pattern| fatal_message(&pattern.0, line));
        }
        if self.first.len() < LINES_SHOWN {
            return self.first.push(shorten(line));
        }
        self.last.push_back(shorten(line));
        if self.last.len() > LINES_SHOWN {
            self.last.pop_front();
            self.has_gap = true;
        }
    }

    /// Returns the message if `line` is that of a Go or Rust panic.
    fn panic_message(&mut self, line: &str) -> Option<String> {
        if let Some(location) = self.panic_location.take() {
            return Some(format!("{line} at {location}"));
        }
        if line.starts_with("thread '")
            && let Some((_, location)) = line.split_once(" panicked at ")
        {
            self.panic_location = Some(location.trim_end_matches(':').to_string());
        }
        let message = line
            .strip_prefix("panic: ")
            .or(line.strip_prefix("fatal error: "));
        message.map(str::to_string)
    }

    pub(crate) fn has_panicked(&self) -> bool {
        self.panic.is_some()
    }

    /// Returns whether a *trap*, which is a segmentation or an arithmetic fault, has caused `exit`.
    pub(crate) fn is_trap(&self, exit: Exit) -> bool {
        match exit {
            Exit::Signal(signal) => self.has_go_trap || TRAP_SIGNALS.contains(&signal),
            Exit::Code(GO_CRASH) => self.has_go_trap,
            Exit::Code(code) => TRAP_SIGNALS.contains(&(code - 128)),
        }
    }

    /// Returns the first and last lines as one line of text.
    pub(crate) fn excerpt(&self) -> String {
        if self.first.is_empty() {
            return "It printed nothing".to_string();
        }
        let first = self.first.iter().map(String::as_str);
        let gap = self.has_gap.then_some("[...]");
        let lines: Vec<&str> = first
            .chain(gap)
            .chain(self.last.iter().map(String::as_str))
            .collect();
        let lines = lines.join(" | ");
        let root_cause = self.tail.root_cause();
        match root_cause
            .as_deref()
            .or(self.exceptions.uncaught())
            .map(shorten)
        {
            Some(error) if !lines.contains(&error) => {
                format!("Its error: {error}. Its output: {lines}")
            }
            _ => format!("Its output: {lines}"),
        }
    }

    /// Returns whether the program has described its error, which then needs no cause or function.
    fn is_described(&self) -> bool {
        self.panic.is_some() || self.fatal.is_some()
    }

    /// Returns the error that led to an exit, unless the exit's `message` already identifies it.
    pub(crate) fn root_cause(&self, message: &str) -> Option<String> {
        let cause = generalize(&self.tail.root_cause().filter(|_| !self.is_described())?);
        // Fingerprints ignore text in braces.
        match message.split_once(&cause) {
            Some((before, _)) if !before.contains('{') => None,
            _ => Some(cause),
        }
    }

    /// Returns the `function` that crashed, unless the program has described its error.
    pub(crate) fn failing_function(&self, function: Option<&str>) -> Option<String> {
        function
            .filter(|_| !self.is_described())
            .map(str::to_string)
    }

    /// Returns the error that began a crash, if the last line of output may be unrelated: a crash
    /// handler prints more, and a bad access prints nothing. `has_function` is true if the crashed
    /// function is known.
    pub(crate) fn first_error(&self, exit: Exit, has_function: bool) -> Option<String> {
        let signal = match exit {
            Exit::Signal(signal) => signal,
            Exit::Code(code) => code - 128,
        };
        let name = CRASH_SIGNALS
            .iter()
            .find(|it| it.0 == signal)
            .map(|it| it.1);
        if self.is_described() || (name.is_none() && !has_function) {
            return None;
        }
        // Before `abort`, the last line is usually the reason.
        let silent = name.filter(|it| has_function && *it != "SIGABRT");
        self.assertion
            .text()
            .map(generalize)
            .or(silent.map(str::to_string))
    }

    /// Returns the reason for `exit`, without the text that differs between occurrences.
    pub(crate) fn cause(&self, exit: Exit) -> ExitReason {
        if let Some(message) = &self.panic {
            return ExitReason::Panic(generalize(message));
        }
        if let (Some(message), None, Exit::Code(1..)) =
            (self.exceptions.uncaught(), &self.fatal, exit)
        {
            return ExitReason::Exception(generalize(message));
        }
        // Programs often log their shutdown after the error that caused it.
        let recent = || self.first.iter().chain(&self.last).rev().take(LINES_SHOWN);
        let error = recent().find(|line| ERROR_LEVEL.is_match(line));
        let last_line = error.or(recent().next());
        let message = match (&self.fatal, last_line) {
            (Some(fatal), _) => generalize(fatal),
            (None, Some(line)) => {
                format!("the program {exit} after printing: {}", generalize(line))
            }
            (None, None) => format!("the program {exit}"),
        };
        let is_crash = |signal| CRASH_SIGNALS.iter().any(|it| it.0 == signal);
        match exit {
            Exit::Signal(signal) if is_crash(signal) => ExitReason::Panic(message),
            // A shell reports the signal that ended its command as 128 plus the signal's number.
            Exit::Code(code @ 128..) if is_crash(code - 128) => ExitReason::Panic(message),
            _ => ExitReason::Error(message),
        }
    }
}

/// Returns the observations that a line of output reports.
pub(crate) fn observations(kind: &NodeKind, line: &str) -> Vec<Observation> {
    let roles = kind.leadership.iter().flat_map(|roles| {
        [
            (Role::Leader, Some(&roles.leader)),
            (Role::Candidate, roles.candidate.as_ref()),
            (Role::Follower, roles.follower.as_ref()),
        ]
    });
    let role = roles.into_iter().find_map(|(role, pattern)| {
        Some(Observation::Role {
            term: pattern?.term(line)?,
            role,
            leader: None,
        })
    });
    let events = kind.events.iter();
    let matching = events.filter(|(_, pattern)| pattern.0.is_match(line));
    let events = matching.map(|(name, _)| events::observation(name));
    role.into_iter().chain(events).collect()
}

fn fatal_message(pattern: &Regex, line: &str) -> Option<String> {
    let captures = pattern.captures(line)?;
    let groups = captures.iter().skip(1).flatten();
    let groups: Vec<&str> = groups.map(|group| group.as_str()).collect();
    Some(if groups.is_empty() {
        line.to_string()
    } else {
        groups.join(": ")
    })
}

pub(crate) fn shorten(line: &str) -> String {
    let line = line.trim();
    match line.char_indices().nth(LINE_MAX) {
        Some((end, _)) => format!("{}...", &line[..end]),
        None => line.to_string(),
    }
}

/// Removes the text that differs between occurrences of one error.
pub(crate) fn generalize(message: &str) -> String {
    let replacement = |found: &regex_lite::Captures<'_>| match found.name("time") {
        Some(_) => "",
        None => "_",
    };
    shorten(&VARIABLE_TEXT.replace_all(message, replacement))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::file::SystemFile;

    #[test]
    fn a_trap_is_known_by_its_signal_even_through_a_shell_or_go() {
        let segv = "[signal SIGSEGV: segmentation violation code=0x1]";
        let divide = "panic: runtime error: integer divide by zero";
        let bus = "[signal SIGBUS: bus error code=0x2]";
        for (lines, exit, expected) in [
            (&[][..], Exit::Signal(11), true),
            (&[], Exit::Code(136), true),
            (&[], Exit::Signal(6), false),
            (&[], Exit::Signal(7), false),
            (&[segv], Exit::Code(1), false),
            (&[divide], Exit::Code(2), true),
            (&["panic: runtime error", segv], Exit::Code(2), true),
            (&["fatal error: fault", bus], Exit::Code(2), false),
        ] {
            let mut summary = OutputSummary::default();
            lines.iter().for_each(|it| summary.push_with(&[], it));
            assert_eq!(summary.is_trap(exit), expected, "{lines:?}, {exit}");
        }
    }

    fn shipped(name: &str) -> NodeKind {
        let path = format!(
            "{}/../../../systems/{name}.yaml",
            env!("CARGO_MANIFEST_DIR")
        );
        SystemFile::load(path.as_ref())
            .unwrap()
            .document
            .kinds()
            .remove(0)
    }

    fn summary(lines: &str) -> OutputSummary {
        let (kind, mut summary) = (shipped("etcd"), OutputSummary::default());
        lines.lines().for_each(|line| summary.push(&kind, line));
        summary
    }

    #[test]
    fn extracts_the_cause_of_an_exit() {
        let panic = |text: &str| ExitReason::Panic(text.to_string());
        let error = |text: &str| ExitReason::Error(text.to_string());
        for (lines, exit, expected) in [
            (
                "started\npanic: page 0xc000123 of 8e9e05c52164694d is free\n\ngoroutine 1:",
                Exit::Code(2),
                panic("page _ of _ is free"),
            ),
            (
                "thread 'main' (7) panicked at src/log.rs:3:5:\nlog has a gap\nnote: run with",
                Exit::Code(101),
                panic("log has a gap at src/log.rs:3:5"),
            ),
            (
                r#"{"level":"fatal","msg":"cannot save","error":"no space"}"#,
                Exit::Code(1),
                error("cannot save: no space"),
            ),
            (
                "2024-01-01 00:00:01.000001 C | etcdmain: cannot open the database",
                Exit::Code(1),
                error("etcdmain: cannot open the database"),
            ),
            (
                "2024-01-01 00:00:01.000001 goodbye",
                Exit::Code(0),
                error("the program exited with code 0 after printing: goodbye"),
            ),
            (
                "[INFO] starting\n[ERROR] bad node id\n[INFO] exiting",
                Exit::Code(1),
                error("the program exited with code 1 after printing: [ERROR] bad node id"),
            ),
            (
                "Traceback (most recent call last):\n  File \"a.py\"\nKeyError: 1",
                Exit::Code(1),
                ExitReason::Exception("KeyError: 1".to_string()),
            ),
            (
                "",
                Exit::Code(139),
                panic("the program exited with code 139"),
            ),
            (
                "",
                Exit::Signal(11),
                panic("the program was terminated by signal 11"),
            ),
        ] {
            assert_eq!(summary(lines).cause(exit), expected);
        }
    }

    #[test]
    fn excerpt_shows_the_first_and_last_lines() {
        assert_eq!(summary("").excerpt(), "It printed nothing");
        assert_eq!(
            summary("a\n\nb\nc\nd").excerpt(),
            "Its output: a | b | c | d"
        );
        assert_eq!(
            summary("a\nb\nc\nd\ne\nf\ng\nh").excerpt(),
            "Its output: a | b | c | [...] | f | g | h"
        );
    }

    #[test]
    fn shipped_patterns_find_roles() {
        for (system, line, term, role) in [
            (
                "etcd",
                "raft2024/01/01 INFO: 8e9e became leader at term 12",
                12,
                Role::Leader,
            ),
            (
                "etcd",
                r#"{"msg":"8e9e became candidate at term 3"}"#,
                3,
                Role::Candidate,
            ),
            (
                "squall-node",
                r#"INFO raft role changed member="1" term=4 role=Follower leader="2""#,
                4,
                Role::Follower,
            ),
        ] {
            let leader = None;
            assert_eq!(
                observations(&shipped(system), line),
                [Observation::Role { term, role, leader }]
            );
        }
        assert_eq!(
            observations(&shipped("etcd"), "8e9e became pre-candidate at term 3"),
            []
        );
    }
}
