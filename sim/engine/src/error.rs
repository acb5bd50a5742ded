//! The engine's error type.

use crate::{
    Exit,
    search::{merge::MergeError, sweep::SweepError},
    tools::{night::NightError, score::ScoreError},
};
use serde::{Deserialize, Serialize};
use squall_history::ReadError;
use squall_history::stacks::StackDump;
use squall_machine::{AbortKind, take_abort};
use squall_report::{RunResult, RunStatus, UnsupportedReport};
use squall_run::RunError;
use squall_scenario::Diagnostics;
use std::{
    fmt, io,
    path::{Path, PathBuf},
};

/// Advice to show after [`Error::NonDeterminism`].
pub const NONDETERMINISM_CAUSES: &str = "likely causes: (1) iterating over a map whose hasher is \
    seeded from a memory address, as in ahash, hashbrown and dashmap (use std's HashMap, a \
    BTreeMap or a fixed seed instead); (2) ordering or hashing by pointer; (3) reading the time, \
    random numbers, the environment or similar values in `main`, before the simulation starts; \
    (4) starting a thread in `main`; (5) building without --cfg tokio_unstable";

/// Advice to show after [`Error::NonDeterminism`] if the nodes are unmodified binaries.
pub const BINARY_NONDETERMINISM_CAUSES: &str = "likely causes: (1) the program uses a CPU \
    instruction for random numbers that this computer cannot hide (run `squall doctor`); (2) it \
    reads a file or loads a library of the host that has changed; (3) a bug in Squall, which the \
    first differing call helps to find";

/// An error that prevented an engine function from completing.
///
/// A violation that a checker finds is a result, not an error.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// A file could not be read or written.
    #[error("{}: {error}", path.display())]
    Io {
        /// The file or directory.
        path: PathBuf,
        /// The operating system's error.
        error: io::Error,
    },
    /// A file's contents could not be parsed.
    #[error("{}: {reason}", path.display())]
    InvalidFile {
        /// The file.
        path: PathBuf,
        /// The parser's message.
        reason: String,
    },
    /// A file was written by a newer version of Squall.
    #[error(
        "{} has a newer format than this program can read: use a newer version of Squall",
        path.display()
    )]
    NewerFormat {
        /// The file.
        path: PathBuf,
    },
    /// A history file could not be parsed.
    #[error("{}: {error}", path.display())]
    History {
        /// The file.
        path: PathBuf,
        /// The parse error, with its line number.
        error: ReadError,
    },
    /// A scenario has errors. They display as compiler-style diagnostics over several lines.
    #[error(transparent)]
    Scenario(Box<Diagnostics>),
    /// A plan was required, but the file is a scenario with unresolved random choices.
    #[error(
        "{} is a scenario, not a plan ({reason}): run it with `squall run`, or turn it into a \
         plan with `squall plan`",
        path.display()
    )]
    NotAPlan {
        /// The file.
        path: PathBuf,
        /// The part of the scenario that still depends on a seed.
        reason: String,
    },
    /// A directory or archive does not contain a saved run.
    #[error(
        "{} has no plan.yaml: pass the directory of one saved run, or a file written by the \
         `export` command",
        path.display()
    )]
    NotASavedRun {
        /// The directory or archive.
        path: PathBuf,
    },
    /// The command needs a failing plan, but running the plan produced no violation.
    #[error("{name} does not fail: there is nothing to {operation}")]
    DoesNotFail {
        /// The path of the plan or its archive.
        name: String,
        /// The command that needs a failing plan, such as `shrink`.
        operation: &'static str,
    },
    /// The name given for a regression (a saved plan that every sweep runs first) is empty or has a
    /// character that is not allowed.
    #[error("`{name}` is not a valid name: use only letters, digits, dashes and underscores")]
    InvalidName {
        /// The rejected name.
        name: String,
    },
    /// A regression (a saved plan that every sweep runs first) with this name already exists.
    #[error("{} exists: choose another --name", path.display())]
    RegressionExists {
        /// The existing file.
        path: PathBuf,
    },
    /// A range of commits cannot be bisected.
    #[error(transparent)]
    Bisect(#[from] crate::tools::bisect::BisectError),
    /// A recorded history cannot be checked.
    #[error(transparent)]
    Check(#[from] crate::check::CheckError),
    /// Recording a history from a real cluster failed.
    #[error(transparent)]
    Record(#[from] crate::tools::record::RecordError),
    /// A replayed run does not contain the requested time, event or message.
    #[error(transparent)]
    Replay(#[from] crate::replay::ReplayError),
    /// The program could not be rebuilt with profile-guided optimization.
    #[error(transparent)]
    Tune(#[from] crate::tools::tune::TuneError),
    /// An external program, such as git, failed.
    #[error("{command}: {stderr}")]
    Tool {
        /// The program and its arguments.
        command: String,
        /// The program's error output.
        stderr: String,
    },
    /// Writing the reference pages would overwrite a file that Squall did not generate.
    #[error(
        "{} exists and is not a generated page; remove it or choose another directory",
        path.display()
    )]
    NotGenerated {
        /// The existing file.
        path: PathBuf,
    },
    /// No system with this name is registered.
    #[error("unknown system `{name}`; the systems are: {}", known.join(", "))]
    UnknownSystem {
        /// The requested name.
        name: String,
        /// The registered names.
        known: Vec<String>,
    },
    /// A scenario or plan needs a system file that was not given, or does not fit the given one.
    #[error("{name} {reason}")]
    WrongSystemFile {
        /// The path of the scenario or plan.
        name: String,
        /// The mismatch and its fix.
        reason: String,
    },
    /// The chosen report format cannot render this kind of result.
    #[error("{0}")]
    Format(UnsupportedReport),
    /// A command has to rebuild the program, but the program's sources are not in the current
    /// directory.
    #[error(
        "`{program} {command}` needs its sources to rebuild {program}, but {} has no {manifest}. \
         Run the command in {expected_in}, or pass --build COMMAND",
        dir.display()
    )]
    SourcesNotFound {
        /// The program's file name.
        program: &'static str,
        /// The subcommand that needs the sources.
        command: String,
        /// The current directory.
        dir: PathBuf,
        /// The manifest file that was not found in `dir` or any of its ancestors.
        manifest: &'static str,
        /// A description of the directory to run the command in.
        expected_in: &'static str,
    },
    /// A sweep could not be started, resumed or read.
    #[error(transparent)]
    Sweep(#[from] SweepError),
    /// The selected scenarios, bugs or seeds cannot be scored.
    #[error(transparent)]
    Score(#[from] ScoreError),
    /// Sweeps could not be merged.
    #[error(transparent)]
    Merge(#[from] MergeError),
    /// The files for a scheduled sweep job could not be generated, or the file of that job's past
    /// results could not be updated.
    #[error(transparent)]
    Night(#[from] NightError),
    /// The files for a scheduled sweep job were not written, because the sweep would fail with this
    /// error.
    #[error("no job was written, because a sweep of these scenarios would fail")]
    JobNotWritten(#[source] Box<Error>),
    /// A command of the load gets only errors, even without faults. The text has its output.
    #[error("{0}")]
    TestsFail(String),
    /// A source of a program has changed since its build, so its result would be about old code.
    #[error("{0}")]
    StaleProgram(String),
    /// The arguments are invalid in a way that no other variant describes.
    #[error("{0}")]
    Usage(String),
    /// The operation was cancelled before it had a result.
    #[error("interrupted before there was a result")]
    Interrupted,
    /// Two runs of one plan differed. The text describes the first difference.
    #[error("{0}")]
    NonDeterminism(String),
    /// The run could not be started, or the harness failed during it.
    #[error(transparent)]
    Run(RunError),
    /// The simulator could not finish the run.
    #[error("{0}")]
    Aborted(Aborted),
    /// A run exceeded a limit, or its process died.
    #[error("{reason}{}", match status {
        RunStatus::TimedOut => ": raise --run-timeout",
        RunStatus::OutOfMemory => ": raise --memory-limit",
        _ => "",
    })]
    #[non_exhaustive]
    Unfinished {
        /// The status that a sweep records for such a run.
        status: RunStatus,
        /// The limit that was exceeded, or the last output of the process.
        reason: String,
        /// The CPU-seconds that the run had used.
        cpu_s: f64,
    },
    /// A worker process was needed, but `main` has not called [`serve_if_worker`].
    ///
    /// [`serve_if_worker`]: crate::serve_if_worker
    #[error(
        "cannot start a worker process: call `squall_engine::serve_if_worker` at the top of `main`"
    )]
    WorkersNotEnabled,
    /// A worker process failed with an error that cannot be serialized, so only its message and
    /// exit code are available.
    #[error("{message}")]
    Worker {
        /// The exit code of the original error.
        exit: Exit,
        /// The message of the original error.
        message: String,
    },
}

impl Error {
    /// Returns a function for `map_err` that attaches `path` to an I/O error.
    pub fn io(path: &Path) -> impl FnOnce(io::Error) -> Error + '_ {
        move |error| Error::Io {
            path: path.to_path_buf(),
            error,
        }
    }

    /// Creates an [`Error::InvalidFile`].
    pub fn invalid_file(path: &Path, reason: impl fmt::Display) -> Error {
        Error::InvalidFile {
            path: path.to_path_buf(),
            reason: reason.to_string(),
        }
    }

    /// Creates an error for a bug in the harness itself, such as a panic in a checker.
    pub fn harness(message: impl Into<String>) -> Error {
        Error::Run(RunError::Harness(message.into()))
    }

    /// Returns the record of the run, if the error is that one run was aborted or did not finish.
    pub(crate) fn to_result(&self, scenario: &str, seed: &str) -> Option<RunResult> {
        match self {
            Error::Aborted(aborted) => Some(aborted.to_result(scenario, seed)),
            Error::Unfinished {
                status,
                reason,
                cpu_s,
            } => {
                let mut record =
                    RunResult::without_verdict(scenario, seed, *status, reason.clone());
                record.cpu_s = *cpu_s;
                Some(record)
            }
            _ => None,
        }
    }

    /// Returns the exit code for this error as an [`Exit`]. For a run that the simulator aborted,
    /// this is [`Exit::Harness`], and [`Error::code`] returns a more specific code.
    pub fn exit(&self) -> Exit {
        match self {
            Error::NonDeterminism(_) => Exit::NonDeterminism,
            Error::Scenario(_) | Error::Run(RunError::NoSuchBug { .. }) => Exit::Scenario,
            Error::Run(RunError::Harness(_))
            | Error::Aborted(_)
            | Error::Unfinished { .. }
            | Error::WorkersNotEnabled => Exit::Harness,
            Error::Interrupted => Exit::Interrupted,
            Error::TestsFail(_) | Error::StaleProgram(_) => Exit::Inconclusive,
            Error::Worker { exit, .. } => *exit,
            Error::Sweep(SweepError::NothingSelected)
            | Error::Score(ScoreError::NoScenarios { .. }) => Exit::Nothing,
            Error::JobNotWritten(cause) => cause.exit(),
            _ => Exit::Usage,
        }
    }

    /// Returns the process exit code for this error. For a run that the simulator aborted, this is
    /// [`Exit::NO_PROGRESS`] or [`Exit::UNSUPPORTED`]. Otherwise it is the value of
    /// [`Error::exit`].
    pub fn code(&self) -> u8 {
        match self {
            Error::Aborted(aborted) if aborted.is_stuck => Exit::NO_PROGRESS,
            Error::Aborted(_) => Exit::UNSUPPORTED,
            _ => self.exit() as u8,
        }
    }
}

impl From<RunError> for Error {
    /// Converts a run error, producing [`Error::Aborted`] if the simulator aborted the run. Call
    /// this on the thread that started the run, because the abort reason is stored per thread.
    fn from(error: RunError) -> Error {
        match take_abort() {
            Some(abort) if abort.kind == AbortKind::Internal => Error::harness(abort.message),
            Some(abort) => Error::Aborted(Aborted {
                is_stuck: abort.kind == AbortKind::NoProgress,
                is_startup: abort.kind == AbortKind::Startup,
                lacks_file: abort.kind == AbortKind::MissingFile,
                message: abort.to_string(),
                stacks: vec![],
                replay: None,
            }),
            None => Error::Run(error),
        }
    }
}

impl From<UnsupportedReport> for Error {
    fn from(error: UnsupportedReport) -> Error {
        Error::Format(error)
    }
}

impl From<Diagnostics> for Error {
    fn from(diagnostics: Diagnostics) -> Error {
        Error::Scenario(Box::new(diagnostics))
    }
}

/// A run that the simulator stopped because the service did something that cannot be simulated,
/// or because simulated time stopped advancing.
#[derive(Debug, Serialize, Deserialize)]
pub struct Aborted {
    /// True if simulated time stopped advancing.
    pub is_stuck: bool,
    /// True if a node's program failed to start. A sweep's record does not keep this.
    pub(crate) is_startup: bool,
    /// True if a portable archive lacks a file. A sweep's record does not keep this.
    pub(crate) lacks_file: bool,
    message: String,
    /// The stacks of the program that did not start or never waited, if they were captured.
    #[serde(default)]
    pub stacks: Vec<StackDump>,
    /// The command that repeats the run, or the reason why its plan could not be saved.
    pub replay: Option<String>,
}

impl Aborted {
    const UNSUPPORTED: &str = "harness/unsupported";
    const NO_PROGRESS: &str = "harness/no-progress";

    /// Returns the entry that represents this aborted run in a sweep's results.
    pub(crate) fn to_result(&self, scenario: &str, seed: &str) -> RunResult {
        let (ending, fingerprint) = if self.is_stuck {
            (RunStatus::TimedOut, Self::NO_PROGRESS)
        } else {
            (RunStatus::Crashed, Self::UNSUPPORTED)
        };
        RunResult::aborted(scenario, seed, ending, fingerprint, self.message.clone())
    }

    /// Recovers the abort from a record written by [`Aborted::to_result`]. Returns `None` if the
    /// run was not aborted.
    pub(crate) fn from_record(record: &RunResult) -> Option<Aborted> {
        let fingerprint = record
            .fingerprint
            .as_deref()
            .filter(|found| [Self::UNSUPPORTED, Self::NO_PROGRESS].contains(found))?;
        Some(Aborted {
            is_startup: false,
            lacks_file: false,
            is_stuck: fingerprint == Self::NO_PROGRESS,
            message: record.main_reason().to_string(),
            stacks: vec![],
            replay: None,
        })
    }
}

impl fmt::Display for Aborted {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message.replace(char::is_control, " "))
    }
}
