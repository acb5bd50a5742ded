//! The result of a sweep or a merge.

use super::{
    event::{OnEvent, SweepEvent},
    shard::Shard,
};
use crate::{Aborted, Error, Exit, artifacts::SavedRun};
use squall_collections::Collect;
use squall_input::atomic;
use squall_report::{Cause, FailureSummary, Format, RunStatus, ShrunkRun, Sweep};
use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
};

/// The result of a sweep or a merge.
pub struct SweepOutcome {
    /// The totals and failures. Render them with a [`Format`].
    pub sweep: Sweep,
    /// The report directory, which holds the records and the saved runs.
    pub dir: PathBuf,
    /// The requested shard, if none of the sweep's runs were assigned to it. Otherwise `None`.
    pub empty_shard: Option<Shard>,
    pub(super) is_cancelled: bool,
    /// The error that stopped the sweep after it had started.
    pub(super) error: Option<Error>,
}

impl SweepOutcome {
    /// Creates the outcome of a sweep that was neither cancelled nor stopped by an error.
    pub(crate) fn new(sweep: Sweep, dir: PathBuf) -> SweepOutcome {
        SweepOutcome {
            sweep,
            dir,
            empty_shard: None,
            is_cancelled: false,
            error: None,
        }
    }

    /// Returns the sweep's exit code, which is normally determined by the worst verdict of any run.
    pub fn exit(&self) -> Exit {
        let sweep = &self.sweep;
        match sweep.worst() {
            _ if self.empty_shard.is_some() => Exit::Ok,
            _ if self.is_cancelled => Exit::Interrupted,
            _ if sweep.runs() == 0 => Exit::Nothing,
            Some(RunStatus::NonDeterministic) => Exit::NonDeterminism,
            Some(RunStatus::Crashed | RunStatus::TimedOut | RunStatus::OutOfMemory) => {
                Exit::Harness
            }
            Some(RunStatus::Invalid) => Exit::Violation,
            Some(RunStatus::Unknown) => Exit::Inconclusive,
            Some(RunStatus::Valid) | None if !sweep.passed() => Exit::Inconclusive,
            Some(RunStatus::Valid) | None => Exit::Ok,
        }
    }

    /// Returns the sweep's exit code, or the error that stopped the sweep if there was one.
    ///
    /// If the exit code would be [`Exit::Harness`] only because runs were aborted, this returns an
    /// [`Error::Aborted`] for one of those runs. That error has a more specific exit code.
    pub fn into_result(self) -> Result<Exit, Error> {
        let exit = self.exit();
        if let Some(error) = self.error {
            return Err(error);
        }
        let aborted: Option<Vec<Aborted>> = (self.sweep.failures().iter())
            .filter(|record| record.verdict > RunStatus::Invalid)
            .map(|record| Aborted::from_record(record))
            .collect();
        match aborted.into_iter().flatten().min_by_key(|run| run.is_stuck) {
            Some(aborted) if exit == Exit::Harness => Err(Error::Aborted(aborted)),
            _ => Ok(exit),
        }
    }

    /// Writes `report.html` into the report directory.
    pub fn write_html(&self) -> Result<(), Error> {
        write_html(&self.sweep, &self.dir)
    }
}

pub(super) fn write_html(sweep: &Sweep, dir: &Path) -> Result<(), Error> {
    let path = dir.join("report.html");
    atomic::write(&path, Format::HTML.sweep(sweep)?).map_err(Error::io(&path))
}

/// Returns the directories of the saved runs that represent a bug or a fingerprint.
fn example_dirs(sweep: &Sweep) -> BTreeSet<String> {
    let of_bugs = sweep.bugs().into_iter().map(|bug| bug.example);
    let of_groups = sweep.groups().into_iter().map(|group| group.cheapest);
    let all = of_bugs.chain(of_groups);
    all.filter_map(|record| record.kept.clone()).collect_set()
}

/// Loads `failure.json` for each example, for its shrunk run, and for its run with only the needed
/// faults. Runs saved by older releases have no such file.
pub(crate) fn load_summaries(sweep: &mut Sweep, on_event: OnEvent<'_>) {
    let examples = example_dirs(sweep).into_iter().map(SavedRun::new);
    let runs = examples.flat_map(|run| {
        [
            run.shrunk_run(),
            SavedRun::new(run.dir().join(Cause::DIR)),
            run,
        ]
    });
    let secondary = sweep
        .bugs()
        .into_iter()
        .filter(|bug| bug.cause().is_some_and(|cause| cause.is_secondary));
    let secondary = Vec::from_iter(
        secondary
            .filter_map(|bug| bug.cause_dir())
            .map(SavedRun::new),
    );
    for saved in runs.chain(secondary) {
        let path = saved.summary_path();
        match fs::read_to_string(&path).map(|text| FailureSummary::from_json(&text)) {
            Ok(Ok(summary)) => {
                let dir = saved.dir().display().to_string();
                sweep.failure_summaries.insert(dir, summary);
            }
            Ok(Err(reason)) => on_event(SweepEvent::DamagedSummary {
                path: &path,
                reason: reason.to_string(),
            }),
            Err(_) => {}
        }
    }
}

/// Loads the shrunk plan and its `story.txt` for each example that has been shrunk.
pub(crate) fn load_shrunk_plans(sweep: &mut Sweep) {
    let load = |dir: String| {
        let saved = SavedRun::new(&dir);
        let plan = fs::read_to_string(saved.shrunk_plan_path()).ok()?;
        let story = fs::read_to_string(saved.shrunk_run().story_path()).ok()?;
        Some((dir, ShrunkRun { plan, story }))
    };
    sweep.small = example_dirs(sweep).into_iter().filter_map(load).collect();
}
