//! Runs a plan again, using a worker process if the system under test cannot run repeatedly in one
//! process.

use super::{
    monitor::StopAt,
    recording::{Recording, compare_calls, describe_divergence, open_calls},
    single::CheckedRun,
};
use crate::{Error, Systems, history, lab::executor::Job};
use serde::{Deserialize, Serialize};
use squall_history::History;
use squall_scenario::Plan;
use std::{ffi::OsString, path::Path};

/// A job that runs a plan again and returns the run's digest and encoded history.
#[derive(Serialize, Deserialize)]
pub(crate) struct RerunJob {
    fail_fast: bool,
    /// The digest that the run is expected to have. If it matches, the job returns `None` instead
    /// of the history.
    expected_digest: Option<String>,
    /// The file to which the system calls of binaries are written.
    calls: Option<OsString>,
}

/// A run whose digest is not the expected one.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct DifferentRun {
    digest: String,
    /// The encoded history.
    lines: String,
}

impl Job for RerunJob {
    const NAME: &'static str = "rerun";
    type Output = Option<DifferentRun>;

    fn execute(self, plan: &Plan, systems: &Systems) -> Result<Self::Output, Error> {
        let stop_at = self.fail_fast.then(|| StopAt::first_violation(plan));
        let recording = match self.calls {
            Some(_) => Recording::new(plan, systems)?,
            None => Recording::default(),
        };
        let run = recording.run_until(plan, stop_at, systems)?.run;
        if let Some(path) = self.calls.as_ref().map(Path::new) {
            recording.write_calls(path).map_err(Error::io(path))?;
        }
        let differs = self.expected_digest.as_ref() != Some(&run.digest);
        Ok(differs.then(|| DifferentRun {
            digest: run.digest,
            lines: history::encode(&run.history),
        }))
    }
}

/// Runs a plan and returns its history. Uses a worker process if the system under test cannot run
/// repeatedly in one process.
pub fn isolated_history(plan: &Plan, systems: &Systems) -> Result<History, Error> {
    let job = RerunJob {
        fail_fast: false,
        expected_digest: None,
        calls: None,
    };
    let DifferentRun { lines, .. } = job.run(plan, systems)?.unwrap_or_default();
    history::decode(&lines, &*systems.get(&plan.system)?)
}

/// Runs the plan again, and fails with [`Error::NonDeterminism`] if the history differs from that
/// of `first`. Set `fail_fast` if `first` was run with [`StopAt::first_violation`].
pub fn recheck(
    plan: &Plan,
    first: &CheckedRun,
    fail_fast: bool,
    systems: &Systems,
) -> Result<(), Error> {
    Recording::default().recheck(plan, first, fail_fast, systems)
}

impl Recording {
    /// Like [`recheck`], for the run `first` that this value recorded. Binaries must also repeat
    /// their system calls, and the error shows the first call that differs.
    pub fn recheck(
        &self,
        plan: &Plan,
        first: &CheckedRun,
        fail_fast: bool,
        systems: &Systems,
    ) -> Result<(), Error> {
        let file = self.is_active().then(tempfile::NamedTempFile::new);
        let file = file.transpose().map_err(Error::io(&std::env::temp_dir()))?;
        let path = file.as_ref().map(|file| file.path());
        let job = RerunJob {
            fail_fast,
            expected_digest: Some(first.run.digest.clone()),
            calls: path.map(Into::into),
        };
        let second = job.run(plan, systems)?;
        let calls = match path {
            Some(path) => {
                compare_calls(self.calls()?, open_calls(path)?, false).map_err(Error::io(path))?
            }
            None => None,
        };
        if second.is_none() && calls.is_none() {
            return Ok(());
        }
        let digest = second
            .as_ref()
            .map_or(&first.run.digest, |second| &second.digest);
        let difference = second
            .as_ref()
            .and_then(|second| history::decode(&second.lines, &*first.pack).ok())
            .and_then(|second| history::first_difference(&first.run.history, &second))
            .unwrap_or_default();
        let seed = plan.seed.as_deref().unwrap_or_default();
        let reason = describe_divergence([&first.run.digest, digest], calls.as_ref(), &difference);
        Err(Error::NonDeterminism(format!("seed {seed}: {reason}")))
    }
}
