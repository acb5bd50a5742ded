//! Decides from the exit of one process, and from its runtime's report, whether it crashed. Only the
//! signal and the type of an error classify a crash. Its message does not.

use crate::output::{
    generalize, shorten,
    stored::{FormerLog, FormerReading},
    summary::{CrashFunctions, Ending, ExitReason, OutputSummary},
};
use regex_lite::Regex;
use squall_history::{Identity, Subject};
use squall_input::secrets::Secrets;
use squall_supervisor::{Exit, OutputStream, ProcessEnd};
use std::{collections::VecDeque, sync::LazyLock, time::Duration};

/// The number of lines of output that a crash is reported with.
const LINES_MAX: usize = 16;

/// The signals with which a process crashes.
const SIGNALS: [(i32, &str); 6] = [
    (4, "SIGILL"),
    (5, "SIGTRAP"),
    (6, "SIGABRT"),
    (7, "SIGBUS"),
    (8, "SIGFPE"),
    (11, "SIGSEGV"),
];

const SIGABRT: i32 = 6;

/// SIGINT, SIGQUIT and SIGTERM, which runtimes turn into exceptions and stack dumps.
pub(crate) const STOP_SIGNALS: [i32; 3] = [2, 3, 15];

/// The exit codes after a panic in Go and in Rust.
const PANIC_CODES: [i32; 2] = [2, 101];

pub(crate) fn pattern(text: &str) -> Regex {
    Regex::new(text).expect("the pattern is valid")
}

/// The starts of the errors whose type, or whose text from the runtime, shows a bug.
/// `TypeError` is missing, because JavaScript's `fetch` throws it during an outage.
static NATURES: LazyLock<[(Nature, Regex); 2]> = LazyLock::new(|| {
    let assertion =
        r"^([\w.]*Assertion(Failed)?Error\b|assertion (`.*` )?failed|Assertion .*failed)";
    let bug = concat!(
        r"^([\w.]*(Attribute|Index|Key|Name|NotImplemented|Reference|UnboundLocal|ZeroDivision)Error\b|",
        r"[\w.]*(NullPointer|OutOfBounds)Exception\b|runtime error: |index out of bounds: |",
        r"range (start|end) index \d+ out of range|slice index starts at |(start |end )?byte index \d+ is |",
        r"attempt to divide by zero|attempt to calculate the remainder with a divisor of zero|",
        r"internal error: entered unreachable code|",
        r"attempt to .* with overflow|concurrent map |assignment to entry in nil map|",
        r"SIG(ILL|TRAP|ABRT|BUS|FPE|SEGV)$)",
    );
    [
        (Nature::Assertion, pattern(assertion)),
        (Nature::Bug, pattern(bug)),
    ]
});

/// A `TypeError`, other than those of `fetch`.
static TYPE_ERROR: LazyLock<[Regex; 2]> =
    LazyLock::new(|| [r"^TypeError\b", r"^TypeError: (fetch failed|terminated)$"].map(pattern));

/// The line that C's `assert` or a C++ exception prints before an abort.
static ABORT_REASON: LazyLock<Regex> =
    LazyLock::new(|| pattern(r"Assertion .*failed|what\(\): .*"));

/// A frame of a Python traceback, with its function.
static PYTHON_FRAME: LazyLock<Regex> =
    LazyLock::new(|| pattern(r#"^File ".*", line \d+, in (.+)"#));

/// The likely cause of a crash.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Nature {
    Assertion,
    /// A signal such as SIGSEGV, or an error of the language such as a bad index.
    Bug,
    /// Any other panic or exception.
    Unhandled,
    /// Only an exit code other than 0.
    ErrorExit,
}

impl Nature {
    /// Classifies a node's panic or exception.
    fn of_error(message: &str) -> Nature {
        match TYPE_ERROR.each_ref().map(|it| it.is_match(message)) {
            [true, false] => Nature::Bug,
            _ => Nature::of_client_error(message),
        }
    }

    /// Classifies a client's panic or exception.
    pub(crate) fn of_client_error(message: &str) -> Nature {
        let known = NATURES.iter().find(|(_, it)| it.is_match(message));
        known.map_or(Nature::Unhandled, |(nature, _)| *nature)
    }
}

/// Returns whether an exception is a failed assertion or an error of the language.
pub(crate) fn is_bug(message: &str) -> bool {
    matches!(Nature::of_error(message), Nature::Assertion | Nature::Bug)
}

pub(crate) struct Crash {
    pub(crate) nature: Nature,
    /// The error, with its cause and function.
    pub(crate) identity: Identity,
    pub(crate) output: Vec<String>,
    /// True for a segmentation or an arithmetic fault.
    pub(crate) is_trap: bool,
    exit: Exit,
}

impl Crash {
    /// Returns the nature of a client's crash. An abort is how some clients end with an exception.
    pub(crate) fn client_nature(&self) -> Nature {
        let may_be_exception = matches!(self.exit, Exit::Code(_) | Exit::Signal(SIGABRT));
        match &self.identity.subject {
            Subject::Error(message) if may_be_exception && self.nature != Nature::ErrorExit => {
                Nature::of_client_error(message)
            }
            _ => self.nature,
        }
    }
}

/// The output of one process.
#[derive(Default)]
pub(crate) struct ErrorLog {
    summary: OutputSummary,
    former: FormerLog,
    /// The last lines of its standard error, or those around the first panic.
    lines: VecDeque<String>,
    lines_since_panic: usize,
}

impl ErrorLog {
    /// Adds a line of the standard output. It may be quoted, but runtimes do not report crashes there.
    pub(crate) fn push_output(&mut self, at: Duration, line: &str) {
        self.summary.log.push(at, line);
    }

    pub(crate) fn push_error(&mut self, at: Duration, line: &str) {
        self.summary.push(&[], at, line);
        self.former.push(OutputStream::Stderr, line);
        self.lines_since_panic += usize::from(self.summary.has_panicked());
        if !line.is_empty() && self.lines_since_panic < LINES_MAX {
            if self.lines.len() == LINES_MAX {
                self.lines.pop_front();
            }
            self.lines.push_back(shorten(line));
        }
    }

    /// Returns the crash, unless the process succeeded or another one ended it on purpose.
    pub(crate) fn crash(&self, end: &ProcessEnd<'_>, at: Duration) -> Option<Crash> {
        if end.exit == Exit::Code(0) || SIGNALS.iter().any(|(signal, _)| end.was_sent(*signal)) {
            return None;
        }
        let ending = Ending {
            exit: end.exit,
            at,
            functions: CrashFunctions::of(end),
        };
        let (default, message) = self.reason(end, self.summary.cause(&ending))?;
        let is_trap = end.is_handling_trap() || self.summary.is_trap(end.exit);
        let nature = match default {
            Nature::Unhandled if is_trap => Nature::Bug,
            Nature::Unhandled => Nature::of_error(&message),
            known => known,
        };
        let was_stopped = STOP_SIGNALS.iter().any(|signal| end.was_sent(*signal));
        if was_stopped && !matches!(nature, Nature::Assertion | Nature::Bug) {
            return None;
        }
        let trim = |mut identity: Identity| {
            identity
                .cause
                .take_if(|_| nature == Nature::ErrorExit && !end.ends_program);
            // The message already has a signal, and an error that precedes an exit code.
            let is_stated = |error: &mut String| SIGNALS.iter().any(|(_, name)| name == error);
            identity
                .first_error
                .take_if(|error| matches!(end.exit, Exit::Code(_)) || is_stated(error));
            identity
        };
        let identity = self
            .summary
            .identity(self.with_frame(default, message), &ending);
        let readings = self.former.readings(&Secrets::default(), end.exit);
        let identity = trim(identity).formerly(readings.iter().filter_map(|lines| {
            let former = FormerReading::of(lines, &[], &self.summary);
            let (default, message) = self.reason(end, former.cause(&ending))?;
            Some(trim(
                former.identity(self.with_frame(default, message), &ending),
            ))
        }));
        let output = self.lines.iter().map(|line| generalize(line)).collect();
        Some(Crash {
            nature,
            identity,
            output,
            is_trap,
            exit: end.exit,
        })
    }

    /// Adds the function of a Python exception. A bare `assert` has no message that would distinguish it.
    fn with_frame(&self, nature: Nature, message: String) -> String {
        let mut lines = self.lines.iter().rev();
        match lines.find_map(|line| PYTHON_FRAME.captures(line)) {
            Some(frame) if nature == Nature::Unhandled => format!("{message} in {}", &frame[1]),
            _ => message,
        }
    }

    fn reason(&self, end: &ProcessEnd<'_>, cause: ExitReason) -> Option<(Nature, String)> {
        Some(match (end.exit, cause) {
            (Exit::Signal(signal), cause) => {
                let (_, name) = SIGNALS.iter().find(|(known, _)| *known == signal)?;
                let printed = self.lines.back().and_then(|line| ABORT_REASON.find(line));
                match (cause, printed) {
                    (ExitReason::Panic(message), _) if self.summary.has_panicked() => {
                        (Nature::Bug, message)
                    }
                    (_, Some(reason)) => (Nature::Bug, generalize(reason.as_str())),
                    _ => (Nature::Bug, name.to_string()),
                }
            }
            (Exit::Code(code), ExitReason::Panic(message)) if PANIC_CODES.contains(&code) => {
                (Nature::Unhandled, message)
            }
            (_, ExitReason::Error(message)) if end.has_panicked() => (Nature::Unhandled, message),
            (_, ExitReason::Exception(message)) => (Nature::Unhandled, message),
            (_, ExitReason::Panic(message) | ExitReason::Error(message)) => {
                (Nature::ErrorExit, message)
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::{Crash, Exit, Identity, Nature, Nature::*};

    #[test]
    fn only_the_type_of_an_error_classifies_a_crash() {
        for (kind, expected) in [
            ("AssertionError", Assertion),
            ("assertion `left == right` failed", Assertion),
            ("KeyError", Bug),
            ("java.lang.NullPointerException", Bug),
            ("ConnectionResetError", Unhandled),
            ("ValueError", Unhandled),
        ] {
            for words in ["timeout", "assertion failed", "KeyError", "out of bounds"] {
                let crash = Crash {
                    nature: Unhandled,
                    exit: Exit::Code(1),
                    identity: Identity::error(format!("{kind}: {words}"), None, None),
                    output: vec![],
                    is_trap: false,
                };
                assert_eq!(crash.client_nature(), expected);
                assert_eq!(Nature::of_error(&format!("{kind}: {words}")), expected);
            }
        }
    }
}
