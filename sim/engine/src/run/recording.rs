//! Holds the information about one run that is not in its history.

use super::stacks::explaining;
use crate::{Error, Systems, project::from_current_dir};
use squall_history::{
    LostOperation, SimTime,
    stacks::{DumpReason, Stack, StackDump},
};
use squall_machine::FileCallLog;
use squall_report::{Cause, LogTemplates, RunReport};
use squall_run::{
    BinaryRecorder, CallDifference, CallLog, DiskSurvey, RunOptions, TraceEvent, Traffic,
    redact_calls,
};
use squall_scenario::Plan;
use std::{
    collections::BTreeSet,
    fs::File,
    io,
    ops::RangeInclusive,
    path::Path,
    sync::{Arc, OnceLock},
};

/// The tested cause of a checker's violation.
#[derive(Clone)]
pub(crate) struct TestedCause {
    pub(crate) checker: String,
    pub(crate) cause: Cause,
}

/// The file operations that the nodes lost in one run and, if they are unmodified binaries, their
/// output and system calls. The default value records only the lost operations.
///
/// ```no_run
/// use squall_engine::{Error, Systems, artifacts, run::Recording};
/// use squall_scenario::Plan;
///
/// fn run_twice_and_save(plan: &Plan, systems: &Systems) -> Result<(), Error> {
///     let recording = Recording::new(plan, systems)?;
///     let checked = recording.run_until(plan, None, systems)?;
///     recording.recheck(plan, &checked, false, systems)?;
///     artifacts::save_recorded(plan, None, &checked, &recording, "reports".as_ref())?;
///     Ok(())
/// }
/// ```
#[derive(Default)]
pub struct Recording {
    binaries: Option<Arc<BinaryRecorder>>,
    disks: Arc<DiskSurvey>,
    /// The output of passing runs of the plan, with which the reports compare this run's.
    pub(crate) passing_output: Option<LogTemplates>,
    /// A checker, and the tested cause of its violation.
    pub(crate) cause: Option<TestedCause>,
    /// The period whose messages the reports will need, if an earlier run has shown it.
    pub(crate) window: Option<(SimTime, SimTime)>,
    pub(crate) is_brief: bool,
    traffic: OnceLock<Traffic>,
    /// The work of the run and its reruns, once they have ended.
    pub(crate) work: OnceLock<u64>,
}

impl Recording {
    /// Prepares to record one run of `plan`. Calls are written to a temporary file.
    pub fn new(plan: &Plan, systems: &Systems) -> Result<Recording, Error> {
        Recording::within(SimTime(0)..=SimTime::MAX, plan, systems)
    }

    /// Like [`Recording::new`], but records no calls, which makes the run cheaper.
    pub(crate) fn of_output(plan: &Plan, systems: &Systems) -> Result<Recording, Error> {
        Recording::within(SimTime::MAX..=SimTime(0), plan, systems)
    }

    /// Like [`Recording::new`], but records only the calls within `window`.
    pub(crate) fn within(
        window: RangeInclusive<SimTime>,
        plan: &Plan,
        systems: &Systems,
    ) -> Result<Recording, Error> {
        if !systems.get(&plan.system)?.runs_binaries() {
            return Ok(Recording::default());
        }
        let recorder = tempfile::tempfile().and_then(|file| BinaryRecorder::new(file, window));
        let recorder = recorder.map_err(Error::io(&std::env::temp_dir()))?;
        Ok(Recording {
            binaries: Some(Arc::new(recorder)),
            ..Recording::default()
        })
    }

    /// Makes the run log the calls on files that fail, and those that make the operations `lost`.
    pub(crate) fn follow_files(&self, lost: Vec<LostOperation>) -> Arc<FileCallLog> {
        let log = Arc::new(FileCallLog::new(lost));
        self.binaries
            .iter()
            .for_each(|binaries| binaries.stacks().follow_files(log.clone()));
        log
    }

    /// Makes the text report of this run omit hashes, counts of events, idle threads and idle checkers.
    pub fn set_brief(&mut self, is_brief: bool) {
        self.is_brief = is_brief;
    }

    /// Returns the units of work of the run and its reruns, or 0 before they have ended.
    pub fn work(&self) -> u64 {
        self.work.get().copied().unwrap_or(0)
    }

    /// Returns true if the nodes are binaries, so that there are calls to record.
    pub(crate) fn is_active(&self) -> bool {
        self.binaries.is_some()
    }

    /// Returns the options for the run that this value records.
    pub(crate) fn options(&self) -> RunOptions {
        let mut options = RunOptions::default();
        options.binaries.clone_from(&self.binaries);
        options.disks = Some(self.disks.clone());
        options.trace = self.window;
        if self.window.is_some() {
            options.limit_trace();
        }
        options
    }

    pub(super) fn keep_traffic(&self, traffic: Traffic) {
        _ = self.traffic.set(traffic);
    }

    /// Returns the messages of the period `window`, if they were recorded.
    pub(crate) fn traffic_in(&self, window: (SimTime, SimTime)) -> Option<&Traffic> {
        self.traffic.get().filter(|_| self.window == Some(window))
    }

    pub(crate) fn lost_operations(&self) -> Vec<LostOperation> {
        self.disks.lost_operations()
    }

    pub(crate) fn output(&self) -> Vec<TraceEvent> {
        self.binaries
            .as_ref()
            .map_or(vec![], |recorder| recorder.output())
    }

    pub(crate) fn log_templates(&self) -> LogTemplates {
        LogTemplates::of(&self.output())
    }

    /// Returns the stacks that explain the verdicts in `report`.
    pub(crate) fn stacks(
        &self,
        report: &RunReport,
        history: &[squall_history::Entry],
    ) -> Vec<StackDump> {
        self.binaries.as_ref().map_or(vec![], |binaries| {
            with_relative_paths(explaining(report, history, binaries.stacks()))
        })
    }

    /// Returns whether a thread still waited for a timer when its program was taken for stuck.
    pub(crate) fn was_waiting_for_timer(&self) -> bool {
        let is_stuck = |dump: &StackDump| dump.reason == DumpReason::Stuck;
        let logs = self.binaries.iter().map(|binaries| binaries.stacks());
        logs.flat_map(|log| log.dumps(&is_stuck))
            .flat_map(|dump| dump.stacks)
            .flat_map(|stack| stack.threads)
            .any(|thread| thread.has_timeout())
    }

    /// Returns the stacks of the program because of which the run was aborted.
    pub(crate) fn stacks_at_abort(&self) -> Vec<StackDump> {
        let is_abort = |dump: &StackDump| dump.reason == DumpReason::Aborted;
        self.binaries.as_ref().map_or(vec![], |binaries| {
            with_relative_paths(binaries.stacks().dumps(&is_abort))
        })
    }

    /// Adds those stacks to the error of the run.
    pub(crate) fn explain(&self, mut error: Error) -> Error {
        if let Error::Aborted(aborted) = &mut error {
            aborted.stacks = self.stacks_at_abort();
        }
        error
    }

    /// Returns the keys of what the programs observed of the host.
    pub(crate) fn inputs(&self) -> BTreeSet<String> {
        self.binaries
            .as_ref()
            .map(|binaries| binaries.inputs())
            .unwrap_or_default()
    }

    pub(crate) fn calls(&self) -> Result<Option<CallLog>, Error> {
        let file = self.binaries.as_ref().map(|recorder| recorder.calls());
        let file = file.transpose().map_err(Error::io(&std::env::temp_dir()))?;
        Ok(file.map(|file| CallLog::new(Box::new(file))))
    }

    /// Writes the call log, if there is one, to the temporary file `path`. It has the programs' data.
    pub(crate) fn write_calls(&self, path: &Path) -> io::Result<()> {
        if let Some(recorder) = &self.binaries {
            write_log(&mut recorder.calls()?, path)?;
        }
        Ok(())
    }

    /// Like [`Recording::write_calls`], but without the programs' data.
    pub(crate) fn save_calls(&self, path: &Path) -> io::Result<()> {
        if let Some(recorder) = &self.binaries {
            let log = redact_calls(CallLog::new(Box::new(recorder.calls()?)))?;
            write_log(&mut log.as_slice(), path)?;
        }
        Ok(())
    }
}

fn write_log(log: &mut dyn io::Read, path: &Path) -> io::Result<()> {
    // A run can be replayed without its log, but half of one is an error.
    io::copy(log, &mut File::create(path)?)
        .map(drop)
        .inspect_err(|_| _ = std::fs::remove_file(path))
}

/// Makes the source files below the current directory relative to it.
fn with_relative_paths(mut dumps: Vec<StackDump>) -> Vec<StackDump> {
    dumps
        .iter_mut()
        .flat_map(|dump| &mut dump.stacks)
        .for_each(make_relative);
    dumps
}

/// Like [`with_relative_paths`], for one stack.
pub(crate) fn make_relative(stack: &mut Stack) {
    for file in stack
        .frames
        .iter_mut()
        .filter_map(|frame| frame.file.as_mut())
    {
        *file = from_current_dir(file.as_ref()).display().to_string();
    }
}

/// Opens the call log at `path`, if that file exists.
pub(crate) fn open_calls(path: &Path) -> Result<Option<CallLog>, Error> {
    match File::open(path) {
        Ok(file) => Ok(Some(CallLog::new(Box::new(file)))),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(Error::io(path)(error)),
    }
}

/// Returns the first difference between two call logs, if both exist and they differ. See
/// [`CallLog::first_difference`].
pub(crate) fn compare_calls(
    first: Option<CallLog>,
    second: Option<CallLog>,
    allow_prefix: bool,
) -> io::Result<Option<CallDifference>> {
    let logs = first.zip(second);
    logs.map_or(Ok(None), |(a, b)| a.first_difference(b, allow_prefix))
}

/// Describes how two runs of one plan differ, given their digests, the first difference between
/// their calls, and a description of the first difference between their histories.
pub(crate) fn describe_divergence(
    [first, second]: [&str; 2],
    calls: Option<&CallDifference>,
    history: &str,
) -> String {
    match calls {
        Some(calls) if first == second => {
            format!("the same plan gave two runs that differ despite equal histories; {calls}")
        }
        _ => format!(
            "the same plan gave two runs that differ (digests {first} and {second}); {}{history}",
            calls.map_or(String::new(), |calls| format!(
                "{calls}\nin the histories, "
            ))
        ),
    }
}
