//! Why a command could not do its work.

use crate::Exit;
use serde::{Deserialize, Serialize};
use squall_machine::{AbortKind, take_abort};
use squall_report::{Ending, Record, Sweep};
use squall_run::RunError;
use squall_scenario::Diagnostics;
use std::{
    fmt,
    fs::File,
    io::{self, Write},
    os::fd::AsFd,
    path::Path,
};

/// What to look for when one plan gives two different runs.
pub const NONDETERMINISM_CAUSES: &str = "likely causes: iterating over a map whose hasher is seeded from an address (ahash, \
    hashbrown, dashmap: use std's HashMap, a BTreeMap or a fixed seed); ordering or hashing by pointer; values that `main` reads before the \
    simulation starts, such as the time, random numbers or the environment; a thread started in `main`; a build without --cfg tokio_unstable";

/// A command's failure. It is printed once, on standard error, and determines the exit code.
#[derive(Debug)]
pub enum Failure {
    /// A file could not be read or written.
    Io(String, io::Error),
    /// The scenario has errors.
    Scenario(Box<Diagnostics>),
    /// The arguments are inconsistent.
    Usage(String),
    /// The same plan gave two different runs.
    NonDeterminism(String),
    /// The run could not be made.
    Run(RunError),
    /// The simulator could not finish the run.
    Aborted(Aborted),
    /// The failure of a worker process, as that would have printed it.
    Forwarded { exit: Exit, text: String },
}

/// A run that did something unsupported, or made no progress.
#[derive(Debug, Serialize, Deserialize)]
pub struct Aborted {
    is_stuck: bool,
    message: String,
    /// The command that repeats the run, if its plan was saved.
    pub replay: Option<String>,
}

impl Aborted {
    const UNSUPPORTED: &str = "harness/unsupported";
    const NO_PROGRESS: &str = "harness/no-progress";

    /// Returns its record in a sweep.
    pub fn record(&self, scenario: &str, seed: &str) -> Record {
        let (ending, fingerprint) = if self.is_stuck {
            (Ending::TimedOut, Self::NO_PROGRESS)
        } else {
            (Ending::Crashed, Self::UNSUPPORTED)
        };
        Record {
            fingerprint: Some(fingerprint.to_string()),
            ..Record::of_no_run(scenario, seed, ending, self.message.clone())
        }
    }

    fn of_record(record: &Record) -> Option<Aborted> {
        let fingerprint = record
            .fingerprint
            .as_deref()
            .filter(|found| [Self::UNSUPPORTED, Self::NO_PROGRESS].contains(found))?;
        Some(Aborted {
            is_stuck: fingerprint == Self::NO_PROGRESS,
            message: record.reasons.get("harness")?.clone(),
            replay: None,
        })
    }

    /// Returns the exit code of a sweep, or as an error the first of its aborted runs if only those made it [`Exit::Harness`].
    pub fn refine(exit: Exit, sweep: &Sweep) -> Result<Exit, Failure> {
        let failures = sweep.failures();
        let without_verdict = failures
            .iter()
            .filter(|record| record.verdict > Ending::Invalid);
        let aborted: Option<Vec<Aborted>> = without_verdict
            .map(|record| Aborted::of_record(record))
            .collect();
        match aborted
            .into_iter()
            .flatten()
            .min_by_key(|aborted| aborted.is_stuck)
        {
            Some(aborted) if exit == Exit::Harness => Err(Failure::Aborted(aborted)),
            _ => Ok(exit),
        }
    }
}

impl Failure {
    pub fn io(path: &Path) -> impl FnOnce(io::Error) -> Failure + '_ {
        move |e| Failure::Io(path.display().to_string(), e)
    }

    /// Returns the closest exit code that [`Exit`] has a variant for.
    pub fn exit(&self) -> Exit {
        match self {
            Failure::Io(..) | Failure::Usage(_) => Exit::Usage,
            Failure::NonDeterminism(_) => Exit::NonDeterminism,
            Failure::Scenario(_) | Failure::Run(RunError::NoSuchBug { .. }) => Exit::Scenario,
            Failure::Run(RunError::Harness(_)) | Failure::Aborted(_) => Exit::Harness,
            Failure::Forwarded { exit, .. } => *exit,
        }
    }

    /// Returns the exit code of the process.
    pub fn code(&self) -> u8 {
        let Failure::Aborted(aborted) = self else {
            return self.exit() as u8;
        };
        if aborted.is_stuck {
            Exit::NO_PROGRESS
        } else {
            Exit::UNSUPPORTED
        }
    }
}

/// Writes to standard output or error without taking its lock, which the thread of an aborted run may hold for ever.
pub fn write_unlocked(stream: impl AsFd, text: &str) -> io::Result<()> {
    File::from(stream.as_fd().try_clone_to_owned()?).write_all(text.as_bytes())
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Failure::Io(path, e) => writeln!(f, "error: {path}: {e}"),
            Failure::Scenario(diagnostics) => diagnostics.fmt(f),
            Failure::Usage(text) => writeln!(f, "error: {text}"),
            Failure::NonDeterminism(text) => writeln!(f, "error: {text}\n{NONDETERMINISM_CAUSES}"),
            Failure::Run(e) => writeln!(f, "error: {e}"),
            Failure::Aborted(Aborted {
                message, replay, ..
            }) => {
                writeln!(f, "error: {}", message.replace(char::is_control, " "))?;
                replay
                    .iter()
                    .try_for_each(|replay| writeln!(f, "replay      {replay}"))
            }
            Failure::Forwarded { text, .. } => f.write_str(text),
        }
    }
}

impl From<RunError> for Failure {
    /// It must be called on the thread that started the run.
    fn from(e: RunError) -> Failure {
        match take_abort() {
            Some(abort) => Failure::Aborted(Aborted {
                is_stuck: abort.kind == AbortKind::NoProgress,
                message: abort.to_string(),
                replay: None,
            }),
            None => Failure::Run(e),
        }
    }
}

impl From<squall_report::CannotWrite> for Failure {
    fn from(e: squall_report::CannotWrite) -> Failure {
        Failure::Usage(e.to_string())
    }
}
