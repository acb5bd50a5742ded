//! Derives the reason for a program's exit, and the identity of that failure, from its output.

use super::{
    exception::Exceptions,
    generalize,
    log::OutputLog,
    root_cause::{raising_function, root_cause},
};
use crate::file::Pattern;
use squall_history::Identity;
use squall_supervisor::{Exit, ProcessEnd};
use std::time::Duration;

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

/// The starts of the panics of Go's runtime, which are the same wherever they occur.
const GO_ERRORS: [&str; 3] = [
    "assignment to entry in nil map",
    "interface conversion: ",
    "runtime error: ",
];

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

impl ExitReason {
    pub(crate) fn message(&self) -> &str {
        let (ExitReason::Panic(text) | ExitReason::Exception(text) | ExitReason::Error(text)) =
            self;
        text
    }
}

/// The functions on the stack of a crash.
#[derive(Clone, Default)]
pub(crate) struct CrashFunctions {
    /// The one in which the failure began.
    pub(crate) origin: Option<String>,
    /// The one in which the process ended.
    pub(crate) innermost: Option<String>,
}

impl CrashFunctions {
    pub(crate) fn of(end: &ProcessEnd<'_>) -> CrashFunctions {
        CrashFunctions {
            origin: end.function.map(str::to_string),
            innermost: end.innermost_function.map(str::to_string),
        }
    }
}

/// The end of a program.
pub(crate) struct Ending {
    pub(crate) exit: Exit,
    /// The time, by the host's clock.
    pub(crate) at: Duration,
    pub(crate) functions: CrashFunctions,
}

/// Returns the name of the crash signal that caused `exit`. A shell reports it as 128 plus its number.
pub(super) fn crash_signal(exit: Exit) -> Option<&'static str> {
    let number = match exit {
        Exit::Signal(signal) => signal,
        Exit::Code(code) => code - 128,
    };
    let found = CRASH_SIGNALS.iter().find(|(known, _)| *known == number);
    found.map(|(_, name)| *name)
}

/// The parts of one process's output that may explain its exit.
#[derive(Default)]
pub(crate) struct OutputSummary {
    pub(crate) log: OutputLog,
    /// The message of the first panic.
    pub(super) panic: Option<String>,
    /// True after one of the [`GO_TRAPS`].
    has_go_trap: bool,
    /// The location of a Rust panic whose message is on the next line.
    panic_location: Option<String>,
    /// The message of the first line that matched a `fatal` pattern.
    pub(super) fatal: Option<String>,
    exceptions: Exceptions,
}

impl OutputSummary {
    pub(crate) fn with_log(log: OutputLog) -> OutputSummary {
        OutputSummary {
            log,
            ..OutputSummary::default()
        }
    }

    /// Adds a line of a program whose fatal errors match the patterns `fatal`.
    pub(crate) fn push(&mut self, fatal: &[Pattern], at: Duration, line: &str) {
        if line.trim().is_empty() {
            return;
        }
        self.exceptions.push(line);
        self.log.push(at, line);
        if self.panic.is_none() {
            self.panic = self.panic_message(line);
        }
        self.has_go_trap |= GO_TRAPS.iter().any(|it| line.starts_with(it));
        if self.fatal.is_none() {
            let mut patterns = fatal.iter();
            self.fatal = patterns.find_map(|pattern| fatal_message(pattern, line));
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

    /// Returns whether the program has panicked, or a crash signal has caused `exit`.
    pub(crate) fn is_crash(&self, exit: Exit) -> bool {
        matches!(self.cause_after(exit, None), ExitReason::Panic(_))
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

    /// Returns the error of a program that has ended at the time `at`, and both ends of its output.
    pub(crate) fn excerpt(&self, at: Duration) -> String {
        let error = self.log.error_before(at).map(|quote| quote.text);
        self.log.excerpt(error.as_deref())
    }

    /// Returns whether the program has described its error, which then needs no cause.
    pub(super) fn is_described(&self) -> bool {
        self.panic.is_some() || self.fatal.is_some()
    }

    /// Returns the innermost cause of an exception, unless the exit's `message` already identifies it.
    pub(super) fn underlying_error(&self, message: &str) -> Option<String> {
        let cause = root_cause(&self.log.last_lines()).filter(|_| !self.is_described());
        unless_stated(generalize(&cause?), message)
    }

    /// Returns whether a bad access has ended the program, which did not expect it. Its last lines are
    /// then unrelated.
    fn is_surprised(end: &Ending) -> bool {
        let CrashFunctions { origin, innermost } = &end.functions;
        let is_silent = crash_signal(end.exit).is_some_and(|name| name != "SIGABRT");
        is_silent && origin.is_some() && origin == innermost
    }

    /// Returns the error that the program has printed about its end.
    fn own_error(&self, end: &Ending) -> Option<String> {
        let quote = self.log.error_before(end.at)?;
        (quote.is_fatal || !Self::is_surprised(end)).then(|| generalize(&quote.text))
    }

    /// Returns the reason for the exit, without the text that differs between occurrences.
    pub(crate) fn cause(&self, end: &Ending) -> ExitReason {
        let last_words = if Self::is_surprised(end) {
            self.own_error(end)
        } else {
            self.log.last_words(end.at)
        };
        self.cause_after(end.exit, last_words.as_deref())
    }

    /// Like [`OutputSummary::cause`]. `line` is quoted if the program has not described its error.
    pub(super) fn cause_after(&self, exit: Exit, line: Option<&str>) -> ExitReason {
        if let Some(message) = &self.panic {
            return ExitReason::Panic(generalize(message));
        }
        if let (Some(message), None, Exit::Code(1..)) =
            (self.exceptions.uncaught(), &self.fatal, exit)
        {
            return ExitReason::Exception(generalize(message));
        }
        let message = match (&self.fatal, line) {
            (Some(fatal), _) => generalize(fatal),
            (None, Some(line)) => {
                format!("the program {exit} after printing: {}", generalize(line))
            }
            (None, None) => format!("the program {exit}"),
        };
        match crash_signal(exit) {
            Some(_) => ExitReason::Panic(message),
            None => ExitReason::Error(message),
        }
    }

    /// Returns the function that raised the uncaught exception, if there is one.
    pub(crate) fn raising_function(&self) -> Option<String> {
        raising_function(&self.log.last_lines(), self.exceptions.uncaught()?)
    }

    /// Returns the identity of an end that `message` describes.
    pub(crate) fn identity(&self, message: String, end: &Ending) -> Identity {
        let function = end.functions.origin.clone();
        if self.is_described() {
            let panic = self.panic.as_deref().unwrap_or_default();
            let is_generic = GO_ERRORS.iter().any(|start| panic.starts_with(start));
            return Identity::error(message, None, function.filter(|_| is_generic));
        }
        if matches!(self.cause_after(end.exit, None), ExitReason::Exception(_)) {
            let cause = self.underlying_error(&message);
            return Identity::error(message, cause, function);
        }
        let (error, signal) = (self.own_error(end), crash_signal(end.exit));
        let is_crash = signal.is_some() || function.is_some();
        let cause = error
            .clone()
            .and_then(|error| unless_stated(error, &message));
        let mut identity = Identity::error(message, cause, function);
        let signal = signal.filter(|_| Self::is_surprised(end));
        identity.first_error = (error.filter(|_| is_crash)).or(signal.map(str::to_string));
        identity
    }
}

/// Returns `cause`, unless `message` has it. Fingerprints ignore text in braces.
fn unless_stated(cause: String, message: &str) -> Option<String> {
    match message.split_once(&cause) {
        Some((before, _)) if !before.contains('{') => None,
        _ => Some(cause),
    }
}

fn fatal_message(pattern: &Pattern, line: &str) -> Option<String> {
    let groups = pattern.groups_in_shown(line)?;
    Some(if groups.is_empty() {
        line.to_string()
    } else {
        groups.join(": ")
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::output::tests::shipped;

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
            lines
                .iter()
                .for_each(|it| summary.push(&[], Duration::ZERO, it));
            assert_eq!(summary.is_trap(exit), expected, "{lines:?}, {exit}");
        }
    }

    fn summary(lines: &str) -> OutputSummary {
        let (kind, mut summary) = (shipped("etcd"), OutputSummary::default());
        for line in lines.lines() {
            summary.push(&kind.fatal, Duration::ZERO, line);
        }
        summary
    }

    fn ending(exit: Exit, function: Option<&str>) -> Ending {
        let origin = function.map(str::to_string);
        let innermost = origin.clone();
        Ending {
            exit,
            at: Duration::ZERO,
            functions: CrashFunctions { origin, innermost },
        }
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
            assert_eq!(summary(lines).cause(&ending(exit, None)), expected);
        }
    }

    #[test]
    fn a_bad_access_is_not_named_after_an_error_that_merely_precedes_it() {
        let end = ending(Exit::Signal(11), Some("parse"));
        for (lines, expected) in [
            ("ERROR bad request", "SIGSEGV"),
            ("FATAL the log has a gap\nbye", "FATAL the log has a gap"),
        ] {
            let summary = summary(lines);
            let message = summary.cause(&end).message().to_string();
            assert!(!message.contains("bad request") && !message.contains("bye"));
            assert_eq!(
                summary.identity(message, &end).first_error.unwrap(),
                expected
            );
        }
    }

    #[test]
    fn an_error_of_the_language_has_its_function() {
        for trace in [
            "Traceback (most recent call last):\n  File \"a.py\", line 9, in main\n    load()\n  File \"a.py\", \
             line 2, in load\n  File \"/usr/lib/python3.11/os.py\", line 1, in get\nKeyError: 1",
            "Exception in thread \"main\" java.lang.NullPointerException\n\tat java.base/java.util.Objects.a(O.java:1)\n\
             \tat load(A.java:2)\n\tat main(A.java:9)",
            "TypeError: f is not a function\n    at /a.js:1:1\n    at load (/a.js:2:1)\nNode.js v26.0.0",
        ] {
            assert_eq!(summary(trace).raising_function().unwrap(), "load");
        }
        let end = ending(Exit::Code(2), Some("main.load"));
        let function = |panic| summary(panic).identity(String::new(), &end).function;
        assert!(function("panic: runtime error: index out of range").is_some());
        assert!(function("panic: the log has a gap").is_none());
    }
}
