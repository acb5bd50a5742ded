//! Decides from the exit of one process, and from its runtime's report, whether it crashed. Only the
//! signal and the type of an error classify a crash. Its message does not.

use crate::output::{ExitReason, OutputSummary, generalize, shorten};
use regex_lite::Regex;
use squall_history::{Identity, Subject};
use squall_supervisor::{Exit, ProcessEnd};
use std::{collections::VecDeque, sync::LazyLock};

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

/// The standard error of one process.
#[derive(Default)]
pub(crate) struct ErrorLog {
    summary: OutputSummary,
    /// The last lines, or those around the first panic.
    lines: VecDeque<String>,
    lines_since_panic: usize,
}

impl ErrorLog {
    pub(crate) fn push(&mut self, line: &str) {
        self.summary.push_with(&[], line);
        self.lines_since_panic += usize::from(self.summary.has_panicked());
        if !line.is_empty() && self.lines_since_panic < LINES_MAX {
            if self.lines.len() == LINES_MAX {
                self.lines.pop_front();
            }
            self.lines.push_back(shorten(line));
        }
    }

    /// Returns the crash, unless the process succeeded or another one ended it on purpose.
    pub(crate) fn crash(&self, end: &ProcessEnd<'_>) -> Option<Crash> {
        if end.exit == Exit::Code(0) || SIGNALS.iter().any(|(signal, _)| end.was_sent(*signal)) {
            return None;
        }
        let (default, mut message) = self.reason(end.exit, end.has_panicked())?;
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
        // A bare `assert` has no message that would distinguish it from others.
        if default == Nature::Unhandled
            && let Some(frame) = self
                .lines
                .iter()
                .rev()
                .find_map(|it| PYTHON_FRAME.captures(it))
        {
            message = format!("{message} in {}", &frame[1]);
        }
        let has_cause = nature != Nature::ErrorExit || end.ends_program;
        let cause = self.summary.root_cause(&message).filter(|_| has_cause);
        let mut identity =
            Identity::error(message, cause, self.summary.failing_function(end.function));
        // Unlike a node's, this message never has unrelated output.
        identity.first_error = self
            .summary
            .first_error(end.exit, false)
            .filter(|_| matches!(end.exit, Exit::Signal(_)));
        let output = self.lines.iter().map(|line| generalize(line)).collect();
        Some(Crash {
            nature,
            identity,
            output,
            is_trap,
            exit: end.exit,
        })
    }

    fn reason(&self, exit: Exit, has_panicked: bool) -> Option<(Nature, String)> {
        Some(match (exit, self.summary.cause(exit)) {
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
            (_, ExitReason::Error(message)) if has_panicked => (Nature::Unhandled, message),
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
