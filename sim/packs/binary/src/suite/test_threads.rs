//! Decides which deaths of threads fail a test that exits with 0. Tests also end threads on purpose,
//! to poison a lock or to check that a pool recovers.

use crate::{
    nodes::crash::{is_bug, pattern},
    output::dead_thread::DeadThread,
};
use regex_lite::Regex;
use squall_history::{Incident, Observation};
use squall_run::{PanicFate, thread_panic};
use squall_supervisor::{ProcessEvent, host};
use std::{collections::BTreeSet, path::Path, sync::LazyLock};

/// The most deaths that are kept of each [`DeathKind`].
const DEATHS_MAX: usize = 32;

/// The errors with which containers report a race.
static RACE: LazyLock<Regex> = LazyLock::new(|| {
    pattern(r"^(RuntimeError: .* during iteration|java\.util\.ConcurrentModificationException)")
});

/// The end of a Python traceback whose last statement does nothing but fail.
static DELIBERATE: LazyLock<Regex> =
    LazyLock::new(|| pattern(r"\n +(raise \w|.*\b1 ?//? ?0\b).*\n([ ~^]+\n)?\w"));

static RUST_ASSERTION: LazyLock<Regex> = LazyLock::new(|| pattern(r"\b(debug_)?assert!\("));

/// The statement or the error with which a worker commonly ends once its test has dropped a channel.
static CLOSED_CHANNEL: LazyLock<Regex> =
    LazyLock::new(|| pattern(r"\.(send\(.*\)|recv\(\))\.(unwrap|expect)\(|: (Send|Recv)Error\b"));

/// The warning with which pytest replaces Python's report.
static PYTEST_WARNING: LazyLock<Regex> =
    LazyLock::new(|| pattern(r"^  \S.*: PytestUnhandledThreadExceptionWarning: (.*)"));

#[derive(Clone, Copy, PartialEq)]
enum DeathKind {
    /// A failed assertion, or an error of the language.
    Bug,
    /// Such a failure in a detached Rust thread of this process. A scope or a pool may pass the panic on.
    Panic(u32),
    /// Any other exception outside a pool.
    Exception,
}

#[derive(Default)]
pub(crate) struct TestThreads {
    deaths: Vec<(DeathKind, DeadThread)>,
    /// The place and the process of each other Rust panic, and its fate unless that process catches one.
    panics: BTreeSet<(String, u32, PanicFate)>,
    /// The processes that have caught a panic, as `should_panic` does.
    catchers: BTreeSet<u32>,
    /// The lines of pytest's current warning.
    warning: Option<String>,
}

impl TestThreads {
    pub(crate) fn observe(&mut self, pid: u32, event: ProcessEvent<'_>) {
        match event {
            ProcessEvent::ThreadDied {
                report,
                is_main: false,
                has_lost_caller,
            } if !report.starts_with("thread '") => self.add_exception(report, has_lost_caller),
            ProcessEvent::ThreadPanicked {
                report,
                name,
                function,
                place,
                is_detached,
                is_failed_check,
                ..
            } => {
                let source = place.and_then(|(path, line)| source_line(path.as_ref(), line));
                let is_assertion = source
                    .as_ref()
                    .is_some_and(|it| RUST_ASSERTION.is_match(it) && !it.contains("assert!(false"));
                let thread =
                    match (DeadThread::of(report), place) {
                        (Some(thread), _) => thread,
                        (None, Some((path, line))) => DeadThread::unreported(name, function)
                            .at_line(path, line, source.as_deref()),
                        (None, None) => DeadThread::unreported(name, function),
                    };
                let is_failure =
                    is_failed_check || is_assertion || (source.is_none() && is_bug(&thread.error));
                let is_shutdown = CLOSED_CHANNEL.is_match(report)
                    || source.is_some_and(|it| CLOSED_CHANNEL.is_match(&it));
                if is_detached && is_failure {
                    self.add(DeathKind::Panic(pid), thread);
                } else if !is_shutdown {
                    let place = thread.place.unwrap_or_else(|| "an unknown place".into());
                    let fate = if is_detached {
                        PanicFate::Lost
                    } else {
                        PanicFate::Received
                    };
                    self.panics.insert((place, pid, fate));
                }
            }
            ProcessEvent::PanicCaught => _ = self.catchers.insert(pid),
            _ => {}
        }
    }

    /// Reads a line of the program's output.
    pub(crate) fn push(&mut self, line: &str) {
        if let Some(report) = &mut self.warning
            && let Some(text) = line.strip_prefix("  ")
        {
            report.extend([text, "\n"]);
        } else if let Some(report) = self.warning.take() {
            self.add_exception(&report, true);
        } else if line.contains("Pytest") {
            self.warning = PYTEST_WARNING
                .captures(line)
                .map(|it| format!("{}\n", &it[1]));
        }
    }

    fn add_exception(&mut self, report: &str, only_if_bug: bool) {
        let Some(thread) = DeadThread::of(report) else {
            return;
        };
        let is_deliberate =
            DELIBERATE.is_match(report) && !thread.error.starts_with("AssertionError");
        if (is_bug(&thread.error) || RACE.is_match(&thread.error)) && !is_deliberate {
            self.add(DeathKind::Bug, thread);
        } else if !only_if_bug && !report.contains("/java.util.concurrent.") {
            self.add(DeathKind::Exception, thread);
        }
    }

    fn add(&mut self, kind: DeathKind, thread: DeadThread) {
        if self.deaths.iter().filter(|it| it.0 == kind).count() < DEATHS_MAX {
            self.deaths.push((kind, thread));
        }
    }

    /// Returns the Rust panics that may be deliberate. Only other runs of the test can show that.
    pub(crate) fn panics(&self) -> impl Iterator<Item = Observation> {
        self.panics.iter().map(|(place, pid, fate)| {
            if self.catchers.contains(pid) {
                thread_panic(place, PanicFate::Received)
            } else {
                thread_panic(place, *fate)
            }
        })
    }

    /// Returns the first death that is a failure. `has_runner` is true if a runner has passed a test.
    pub(crate) fn take_failure(&mut self, has_runner: bool) -> Option<Incident> {
        let found = self.deaths.drain(..).find(|(kind, _)| match kind {
            DeathKind::Bug => true,
            DeathKind::Panic(pid) => !self.catchers.contains(pid),
            DeathKind::Exception => !has_runner,
        });
        found.map(|(_, thread)| thread.into_incident())
    }
}

fn source_line(path: &Path, line: u32) -> Option<String> {
    let is_source = path.extension().is_some_and(|it| it == "rs") && host::is_file(path);
    let text = host::read_to_string(is_source.then_some(path)?).ok()?;
    text.lines()
        .nth(line.checked_sub(1)? as usize)
        .map(String::from)
}
