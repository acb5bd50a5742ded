//! The result of checking a history, and the notifications that are sent during the check.

use crate::Exit;
use squall_history::History;
use squall_judge::{Verdict, VerdictKind};
use squall_linear::{CheckResult, RawHistory};
use squall_report::{CheckReport, CheckedBy, ModelCheck, Symptoms};
use std::{fmt, time::Duration};

/// The result of [`check`](fn@crate::check::check).
///
/// It owns the parsed history, which can take as long to free as to check. A program that is about
/// to exit can [`forget`](std::mem::forget) it.
pub struct CheckOutcome {
    pub(super) file: String,
    pub(super) results: Results,
    pub(super) symptoms: Symptoms,
    pub(super) cancelled: bool,
    /// The parsed history. It is never read; holding it lets the caller decide when to free it.
    pub(super) _history: Option<History>,
}

/// The verdicts of a check.
pub(super) enum Results {
    Model(Box<ModelResult>),
    Checkers {
        verdicts: Vec<(&'static str, Verdict)>,
        /// The reason why the check stopped before all checkers had finished, if it did.
        stopped: Option<String>,
        cpu: Duration,
        /// `verdicts` divided into the rows that people see.
        rows: Vec<(&'static str, Verdict)>,
    },
}

/// The result of checking a history against a model. It owns the data that a [`ModelCheck`] report
/// borrows.
pub(super) struct ModelResult {
    pub(super) model: String,
    pub(super) input: InputInfo,
    pub(super) result: CheckResult,
    /// The parsed calls of the history, from which reports take the details of each call. If this
    /// is `None`, reports identify calls by number only.
    pub(super) calls: Option<RawHistory>,
    pub(super) witness: bool,
    pub(super) check_cpu: Duration,
    pub(super) peak_mb: f64,
}

/// Information about the input file that is available once the history has been read.
#[derive(Clone, Copy, Default)]
pub(super) struct InputInfo {
    /// The name of the file's format. It is empty if reading did not finish.
    pub(super) format: &'static str,
    pub(super) read_cpu: Duration,
    /// True if a Squall history lacks its final entry.
    pub(super) is_truncated: bool,
}

impl CheckOutcome {
    /// Returns the verdicts in the form that a [`squall_report::Format`] renders.
    pub fn report(&self) -> CheckReport<'_> {
        self.report_with(false)
    }

    /// Like [`CheckOutcome::report`]. With `uses_rows`, `no-panic` is divided as in a run's text.
    pub fn report_with(&self, uses_rows: bool) -> CheckReport<'_> {
        let by = match &self.results {
            Results::Model(model) => CheckedBy::Model(ModelCheck {
                model: &model.model,
                format: model.input.format,
                judged: &model.result,
                history: model.calls.as_ref(),
                witness: model.witness,
                whole: !model.input.is_truncated,
                took: (model.input.read_cpu, model.check_cpu),
                peak_mb: model.peak_mb,
            }),
            Results::Checkers {
                verdicts,
                stopped,
                cpu,
                rows,
            } => CheckedBy::Checkers {
                verdicts: if uses_rows { rows } else { verdicts },
                stopped: stopped.as_deref(),
                cpu: *cpu,
            },
        };
        let file = self.file.clone();
        CheckReport { file, by }
    }

    /// Returns the symptoms of the violations.
    pub fn symptoms(&self) -> &Symptoms {
        &self.symptoms
    }

    /// Returns the exit code for the overall verdict.
    pub fn exit(&self) -> Exit {
        match self.report().verdict() {
            VerdictKind::Valid => Exit::Ok,
            VerdictKind::Invalid => Exit::Violation,
            VerdictKind::Unknown if self.cancelled => Exit::Interrupted,
            VerdictKind::Unknown => Exit::Inconclusive,
        }
    }
}

/// A notification that [`check`](fn@crate::check::check) sends to its caller while it runs, to
/// report progress or an early result.
#[non_exhaustive]
pub enum CheckEvent<'a> {
    /// The check is still running. This is sent periodically after the first CPU-second.
    Progress {
        /// The current stage.
        stage: CheckStage,
        /// The CPU time used so far.
        cpu: Duration,
    },
    /// The history is not linearizable. The counterexample has not been minimized yet.
    Violation(&'a CheckOutcome),
    /// The check has exceeded a limit or was cancelled, but is in a stage that cannot be stopped.
    ///
    /// This is sent from another thread, with the results so far. To enforce the limit, report them
    /// and exit the process. Otherwise the check returns when that stage ends.
    Overrun(&'a CheckOutcome),
}

/// The stage of a running check. It displays as a short status.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub enum CheckStage {
    /// The history is being parsed.
    Reading,
    /// The checker is searching for a linearization that the model accepts.
    Searching {
        /// The number of history events that the search has processed for the key that it is
        /// checking.
        events: usize,
    },
    /// A counterexample is being minimized.
    Minimizing,
    /// A system's checkers are running, one after another.
    Checkers {
        /// The number of checkers that have finished.
        finished: usize,
    },
}

impl fmt::Display for CheckStage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            CheckStage::Reading => f.write_str("reading the history"),
            CheckStage::Searching { events } => {
                write!(f, "checking: {events} events processed for the current key")
            }
            CheckStage::Minimizing => f.write_str("minimizing the counterexample"),
            CheckStage::Checkers { finished } => write!(f, "{finished} checkers finished"),
        }
    }
}
