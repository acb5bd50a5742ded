//! Names a failure as release 0c36d01e did, so that stored known failures and regressions still match it.
//!
//! Those files have only a hash of the name, which cannot be converted. That release read lines with their
//! escape sequences, and got buffered lines only at a normal exit. It quoted one of the last three, and named
//! the innermost function.

use super::{
    assertion::is_assertion,
    generalize, shorten,
    summary::{Ending, ExitReason, OutputSummary, crash_signal},
};
use crate::file::Pattern;
use regex_lite::Regex;
use squall_history::Identity;
use squall_input::secrets::Secrets;
use squall_supervisor::{Exit, OutputStream, ProcessEvent, as_shown};
use std::{collections::VecDeque, sync::LazyLock, time::Duration};

/// The number of lines, and of their bytes, that are stored.
const LINES_MAX: usize = 2_000;
const BYTES_MAX: usize = 1 << 20;
const LINE_MAX: usize = 4_096;

/// A log line whose level is an error, in the common text and JSON forms.
static ERROR_LEVEL: LazyLock<Regex> = LazyLock::new(|| {
    let pattern =
        r#"\b(?:ERROR|FATAL|CRITICAL)\b|(?i:\blevel"?[=:] ?"?(?:error|fatal|critical)\b)"#;
    Regex::new(pattern).expect("the pattern is valid")
});

/// The assertions that the release recognised, among those that are recognised today.
static ASSERTION: LazyLock<Regex> = LazyLock::new(|| {
    let pattern = r"(?i)\bassert(ion)?\b.*\bfail|\bfailed assert|Check failed: |^\w+\(\): |stack smashing|^double free";
    Regex::new(pattern).expect("the pattern is valid")
});

/// The text that replaces a secret.
static HIDDEN: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"\$\{[^}]+\}").expect("the pattern is valid"));

/// The last lines of a program, as it has printed them.
#[derive(Default)]
pub(crate) struct FormerLog {
    lines: VecDeque<(OutputStream, String)>,
    bytes: usize,
    /// True if the standard output may have been buffered.
    was_buffered: bool,
}

impl FormerLog {
    pub(crate) fn observe(&mut self, event: ProcessEvent<'_>) {
        match event {
            ProcessEvent::Printed(stream, line) => self.push(stream, line),
            ProcessEvent::WritesByLine => self.was_buffered = true,
            _ => {}
        }
    }

    pub(crate) fn push(&mut self, stream: OutputStream, line: &str) {
        let line = &line[..line.floor_char_boundary(LINE_MAX)];
        if line.trim().is_empty() {
            return;
        }
        self.bytes += line.len();
        self.lines.push_back((stream, line.to_string()));
        while (self.lines.len() > LINES_MAX || self.bytes > BYTES_MAX)
            && let Some((_, oldest)) = self.lines.pop_front()
        {
            self.bytes -= oldest.len();
        }
    }

    /// Returns each sequence of lines that the release may have read before `exit`.
    pub(crate) fn readings(&self, secrets: &Secrets, exit: Exit) -> Vec<Vec<String>> {
        let of = |streams: &[OutputStream]| {
            let lines = self.lines.iter().filter(|(own, _)| streams.contains(own));
            Vec::from_iter(lines.map(|(_, line)| hide(secrets, line)))
        };
        let mut readings = vec![of(&[OutputStream::Stdout, OutputStream::Stderr])];
        let mut lines = of(&[OutputStream::Stderr]);
        if self.was_buffered && lines.len() < self.lines.len() {
            if crash_signal(exit).is_none() {
                lines.extend(of(&[OutputStream::Stdout]));
            }
            readings.push(lines);
        }
        // It hid fewer secrets. A fingerprint ignores a word with a digit, which most of them are.
        if self
            .lines
            .iter()
            .any(|(_, line)| secrets.hide(line) != **line)
        {
            let as_number = |line: &String| HIDDEN.replace_all(line, "0").into_owned();
            readings.push(readings[0].iter().map(as_number).collect());
        }
        readings
    }
}

/// Returns `line` without secrets. It keeps its escape sequences, unless one of them splits a secret.
fn hide(secrets: &Secrets, line: &str) -> String {
    let hidden = secrets.hide(line);
    let shown = as_shown(&hidden);
    match secrets.hide(&shown) {
        text if text == shown => hidden.to_string(),
        text => text.into_owned(),
    }
}

/// One way in which the release may have read an output.
pub(crate) struct FormerReading {
    pub(crate) summary: OutputSummary,
    last_line: Option<String>,
    assertion: Option<String>,
}

impl FormerReading {
    /// `current` supplies a panic or a `fatal` line that precedes `lines`.
    pub(crate) fn of(lines: &[String], fatal: &[Pattern], current: &OutputSummary) -> Self {
        let mut summary = OutputSummary::default();
        for line in lines {
            summary.push(fatal, Duration::ZERO, line);
        }
        if !summary.is_described() {
            (summary.panic, summary.fatal) = (current.panic.clone(), current.fatal.clone());
        }
        let recent = || lines.iter().rev().take(3).map(|line| shorten(line));
        let error = recent().find(|line| ERROR_LEVEL.is_match(line));
        let is_known = |line: &String| is_assertion(line) && ASSERTION.is_match(line);
        let assertion = lines.iter().position(is_known).map(|at| {
            let text = shorten(&lines[at]);
            match lines.get(at + 1) {
                Some(next) if text.ends_with(['=', ':']) => format!("{text} {}", next.trim()),
                _ => text,
            }
        });
        FormerReading {
            summary,
            last_line: error.or(recent().next()),
            assertion: assertion.map(|text| generalize(&shorten(&text))),
        }
    }

    pub(crate) fn cause(&self, end: &Ending) -> ExitReason {
        let line = self.last_line.as_deref();
        self.summary.cause_after(end.exit, line)
    }

    /// Returns the identity of an end that `message` describes.
    pub(crate) fn identity(&self, message: String, end: &Ending) -> Identity {
        let cause = self.summary.underlying_error(&message);
        let mut identity = Identity::error(message, cause, None);
        let (signal, function) = (crash_signal(end.exit), &end.functions.innermost);
        if !self.summary.is_described() && (signal.is_some() || function.is_some()) {
            let silent = signal.filter(|name| function.is_some() && *name != "SIGABRT");
            identity.function.clone_from(function);
            identity.first_error = self.assertion.clone().or(silent.map(str::to_string));
        }
        identity
    }
}
