//! Records the output and the traffic of a client's command, and explains its failure.

use crate::{crash::pattern, file::Pattern, output::shorten, test_output::summarize};
use regex_lite::Regex;
use squall_run::CommandFailure;
use squall_supervisor::{Exit, Outage, OutputStream, ProcessEvent, ProcessObserver, Traffic};
use std::{
    collections::VecDeque,
    sync::{Arc, LazyLock, Mutex, MutexGuard},
};

/// The number of last lines that are searched for the failure.
const LINES_MAX: usize = 4000;

/// The number of last lines that a violation shows.
const LINES_SHOWN: usize = 30;

const INDENT_MAX: usize = 40;

/// `EX_TEMPFAIL`, with which a command reports an outage.
const TEMPORARY_FAILURE: Exit = Exit::Code(75);

/// The errors of client libraries for outages that gRPC, TLS or a partial response hides.
static OUTAGE_ERROR: LazyLock<Regex> = LazyLock::new(|| {
    pattern(concat!(
        r"(?i)\btimed out\b|\bi/o timeout|Timeout(Error|Exception)\b|deadline[ _]?exceeded|",
        r"(code|status)\W{1,3}unavailable\b|\b5\d\d\W{1,2}(server error|internal|bad gateway|service un|gateway)",
    ))
});

static ASSERTION: LazyLock<Regex> =
    LazyLock::new(|| pattern(r"(?i)\bassert(ion)?(\b|error|failed)"));

/// The words of an assertion about the success of a request, as opposed to its data.
static REQUEST_FAILURE: LazyLock<Regex> = LazyLock::new(|| {
    pattern(
        r"(?i)connect|refused|reset|time(d )?out|unavailable|is_ok|\bErr\b|returncode|assert (False|None)",
    )
});

static ADDRESS: LazyLock<Regex> = LazyLock::new(|| pattern("0x[0-9a-f]{8,}"));

#[derive(Default)]
struct Attempt {
    lines: VecDeque<String>,
    traffic: Traffic,
    has_outage_line: bool,
    exit: Option<Exit>,
}

struct State {
    outages: Vec<Pattern>,
    /// The observer that finds the reports of sanitizers, which no outage excuses.
    observer: ProcessObserver,
    current: Attempt,
    ended: Option<Attempt>,
}

/// The record of one execution, which has several attempts if the command uses `until`.
#[derive(Clone)]
pub(crate) struct Transcript(Arc<Mutex<State>>);

impl Transcript {
    pub(crate) fn new(outages: Vec<Pattern>, observer: ProcessObserver) -> Transcript {
        Transcript(Arc::new(Mutex::new(State {
            outages,
            observer,
            current: Attempt::default(),
            ended: None,
        })))
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().expect("this mutex is never poisoned")
    }

    /// Returns the record for the traffic of the attempt that is about to start.
    pub(crate) fn begin(&self) -> Traffic {
        self.state().current.traffic.clone()
    }

    pub(crate) fn push(&self, stream: OutputStream, line: &str) {
        let State {
            outages,
            observer,
            current,
            ..
        } = &mut *self.state();
        if stream == OutputStream::Stderr {
            observer(0, ProcessEvent::ErrorLine(line));
        }
        let indent = (line.len() - line.trim_start().len()).min(INDENT_MAX);
        current.has_outage_line |= outages.iter().any(|it| it.0.is_match(line));
        current.lines.extend(
            Some(shorten(line))
                .filter(|it| !it.is_empty())
                .map(|it| " ".repeat(indent) + &it),
        );
        if current.lines.len() > LINES_MAX {
            current.lines.pop_front();
        }
    }

    pub(crate) fn end(&self, exit: Exit) {
        let mut state = self.state();
        state.current.exit = Some(exit);
        state.ended = Some(std::mem::take(&mut state.current));
    }

    /// Adds the command's own words, its output and any sign of an outage to `failure`.
    pub(crate) fn explain(&self, mut failure: CommandFailure) -> CommandFailure {
        let state = self.state();
        let attempt = state.ended.as_ref().unwrap_or(&state.current);
        let mut lines = Vec::from_iter(
            attempt
                .lines
                .iter()
                .map(|it| ADDRESS.replace_all(it, "_").into_owned()),
        );
        let summary = summarize(&lines);
        failure.outage = attempt.outage(summary.as_deref().unwrap_or_default());
        failure.reason.extend(summary.map(|it| format!(": {it}")));
        if lines.len() > LINES_SHOWN {
            lines.splice(..lines.len() - LINES_SHOWN, ["[...]".to_string()]);
        }
        failure.output = lines;
        failure
    }
}

impl Attempt {
    fn outage(&self, summary: &str) -> Option<&'static str> {
        let is_about_data = ASSERTION.is_match(summary) && !REQUEST_FAILURE.is_match(summary);
        Some(match self.traffic.last_outage() {
            _ if self.exit.is_none() => "waiting during a fault",
            _ if self.exit == Some(TEMPORARY_FAILURE) => "a temporary failure",
            _ if self.has_outage_line => "output that matches `outages`",
            // Many libraries return this as an ordinary response, which a test may ignore.
            Some((Outage::ServerError, _)) => "an HTTP 5xx response",
            // The command handled the error, reached the service, and rejected its response.
            Some((_, true)) if is_about_data => return None,
            Some((Outage::Refused, _)) => "a refused connection",
            Some((Outage::Unanswered, _)) => "an unanswered request",
            Some(_) => "a broken connection",
            None if OUTAGE_ERROR.is_match(summary) => "a failed request",
            None => return None,
        })
    }
}
