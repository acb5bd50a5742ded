//! Runs a saved plan again, to reproduce its result or to inspect it.

mod error;
mod file_tree;
mod files;

pub use error::ReplayError;
pub use file_tree::WrittenTree;
pub(crate) use files::FilesJob;
pub use files::{WrittenFiles, WrittenNode};
pub use squall_machine::FileView;

use crate::{
    EnvironmentMismatch, Error, Systems,
    artifacts::{BuildMismatch, SavedDigest, SavedRun, environment_mismatch, plan_path},
    bundle::RunInput,
    guard::regression::{self, header},
    history,
    inputs::Scope,
    lab::{executor::Job, simulate},
    run::{
        CheckedRun, Recording, isolated_history,
        recording::{compare_calls, open_calls},
        run_once,
    },
    scenario::{self, load_plan},
    violation::{Target, saved_target},
};
use files::CopyAt;
use squall_collections::{Collect, DynSort};
use squall_history::{
    Entry, EntryKind, History, Party, SimTime, digest_of,
    stacks::{DumpReason, StackDump},
};
use squall_input::atomic;
use squall_judge::Verdict;
use squall_machine::StackLog;
use squall_report::{CommandLine, Moment};
use squall_run::{CallDifference, Pack, Run, RunSnapshot, TraceEvent, causal_chain};
use squall_scenario::Plan;
use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

/// A plan that has been loaded for replaying.
///
/// Methods that run the plan do so in the calling process. For some systems, only the first run in
/// a process is deterministic; see [`crate::run`].
///
/// ```no_run
/// use squall_engine::{Error, Systems, replay::Replay};
/// use std::path::Path;
///
/// fn is_still_failing(saved_run: &Path, systems: &Systems) -> Result<bool, Error> {
///     let replay = Replay::open(saved_run, systems)?;
///     if let Some(mismatch) = &replay.build_mismatch {
///         eprintln!("warning: {mismatch}");
///     }
///     Ok(!replay.run()?.report.violated().is_empty())
/// }
/// ```
pub struct Replay<'a> {
    /// The plan.
    pub plan: Plan,
    /// The differences between the current build of the program and the build that saved the run,
    /// if there are any.
    pub build_mismatch: Option<BuildMismatch>,
    /// The differences between the current programs, the files that they read, the CPU and the
    /// kernel and those of the saved run, if there are any.
    pub environment_mismatch: Option<EnvironmentMismatch>,
    /// The command line that replays the plan.
    pub command: String,
    /// The path that was passed to [`Replay::open`].
    path: PathBuf,
    input: RunInput,
    pack: Arc<dyn Pack>,
    systems: &'a Systems,
}

/// The state of the cluster at one point in simulated time.
pub struct Snapshot {
    at: SimTime,
    history: History,
    inside: RunSnapshot,
}

impl Snapshot {
    /// Returns the snapshot in a form that can be printed as text or JSON.
    pub fn moment(&self) -> Moment<'_> {
        let (state, in_flight) = &self.inside;
        Moment {
            at: self.at,
            history: &self.history,
            inside: Some((state, in_flight)),
        }
    }
}

/// The occurrences of one event in a run.
pub struct Occurrences {
    history: History,
    /// The index in `history` of each occurrence.
    indexes: Vec<usize>,
}

impl Occurrences {
    /// Returns the cluster's state at each occurrence of the event, as the nodes had last reported
    /// it.
    pub fn moments(&self) -> impl ExactSizeIterator<Item = Moment<'_>> {
        self.indexes.iter().map(|&index| Moment {
            at: self.history[index].t,
            history: &self.history[..=index],
            inside: None,
        })
    }
}

/// A summary of a packet capture.
#[derive(Clone, Copy, Debug)]
pub struct Capture {
    /// The size of the file in bytes.
    pub bytes: usize,
    /// The time at which the run ended.
    pub end: SimTime,
}

impl<'a> Replay<'a> {
    /// Loads the plan at `path`: a plan file, a saved run, an exported archive, or `-` for
    /// standard input. The original plan of a saved run is used, even if it has been shrunk.
    pub fn open(path: &Path, systems: &'a Systems) -> Result<Replay<'a>, Error> {
        let input = RunInput::open(path)?;
        let file = plan_path(&input.path);
        let command = if path == Path::new("-") {
            CommandLine::new("replay").arg("-")
        } else {
            CommandLine::replay(input.display_name(&file))
        };
        let plan = load_plan(&file, systems)?;
        Ok(Replay {
            build_mismatch: SavedRun::new(&input.path).build_mismatch()?,
            environment_mismatch: environment_mismatch(&file, systems),
            pack: systems.get(&plan.system)?,
            plan,
            command: command.to_string(),
            path: path.to_path_buf(),
            input,
            systems,
        })
    }

    /// Runs and checks the plan. Fails with [`Error::NonDeterminism`] if the history differs from
    /// that of the saved run although the build and the environment are the same.
    pub fn run(&self) -> Result<CheckedRun, Error> {
        let recording = Recording::new(&self.plan, self.systems)?;
        let checked = recording.run_until(&self.plan, None, self.systems)?;
        if let Some(saved) = self.digest_mismatch(&checked.run)?
            && let Err(error) = self.require_other_build(&saved)
        {
            return Err(match self.call_mismatch(&checked.run, &recording) {
                Ok(Some(calls)) => Error::NonDeterminism(format!("{error}; {calls}")),
                _ => error,
            });
        }
        Ok(checked)
    }

    /// Returns the first difference between the system calls of the saved run and those of `run`,
    /// which are in `recording`. Returns `None` if they match or either run has no log of calls.
    pub fn call_mismatch(
        &self,
        run: &Run,
        recording: &Recording,
    ) -> Result<Option<CallDifference>, Error> {
        if !self.input.path.is_dir() {
            return Ok(None);
        }
        let saved = SavedRun::new(&self.input.path);
        let is_complete = saved
            .digest()
            .is_some_and(|saved| saved.stopped_after.is_none());
        let path = saved.calls_path();
        compare_calls(
            open_calls(&path)?,
            recording.calls()?,
            run.stopped || !is_complete,
        )
        .map_err(|error| {
            let reason = format!("cannot read the saved system calls: {error}");
            Error::invalid_file(self.input.display_name(&path).as_ref(), reason)
        })
    }

    /// Makes the run unknown if a single run of the scenario that was saved with it would be, because
    /// it has not tested a required claim. Fails if that scenario cannot be read.
    pub fn mark_gap(&self, checked: &mut CheckedRun) -> Result<(), Error> {
        let plan = plan_path(&self.input.path);
        let source = plan.with_file_name("scenario.yaml");
        let is_original = plan
            .parent()
            .is_some_and(|dir| SavedRun::new(dir).plan_path() == plan);
        if is_original && source.is_file() {
            let loaded = scenario::load_unmeasured(&source, &[], self.systems)?;
            // Only planning shows which of the plan's faults are the scenario's own.
            if loaded.scenario.swarm.is_none() {
                let plan = loaded.plan(checked.report.seed.parse().unwrap_or(0));
                crate::search::sweep::seed::mark_gap(&loaded.scenario, &plan, checked);
            }
        }
        Ok(())
    }

    /// Returns true if the plan belongs to a saved run that has a digest.
    pub fn has_saved_digest(&self) -> bool {
        SavedRun::new(&self.input.path).digest().is_some()
    }

    /// Returns the saved run's digest if `run` differs from the saved run. If either run was
    /// stopped early, only the entries that both runs reached are compared.
    pub fn digest_mismatch(&self, run: &Run) -> Result<Option<SavedDigest>, Error> {
        let saved_run = SavedRun::new(&self.input.path);
        let Some(saved) = saved_run.digest() else {
            return Ok(None);
        };
        let matches = match saved.stopped_after {
            Some(len) if run.history.len() >= len => digest_of(&run.history[..len]) == saved.digest,
            _ if run.stopped => {
                let saved_history = saved_run.load_history(&*self.pack)?;
                saved_history.starts_with(&run.history)
            }
            Some(_) => false,
            None => run.digest == saved.digest,
        };
        Ok((!matches).then_some(saved))
    }

    /// Returns a line for each input that differs from the saved run's, each preceded by a newline.
    /// Unlike `environment_mismatch`, it includes those that seldom matter, such as modification times.
    pub fn changed_inputs(&self) -> Option<String> {
        let exact = SavedRun::new(&self.input.path).mismatch(&*self.pack, Scope::Exact);
        let mismatch = exact.as_ref().or(self.environment_mismatch.as_ref());
        let lines = mismatch
            .map(|mismatch| mismatch.changes.to_string())
            .into_iter();
        lines.chain(self.changed_params()).reduce(|a, b| a + &b)
    }

    /// Returns a line for each parameter of the saved run that `--set` changes.
    fn changed_params(&self) -> Vec<String> {
        let path = SavedRun::new(&self.input.path).plan_path();
        let source = scenario::read_source(&path).unwrap_or_default();
        let line = |(name, value): (&String, &String)| {
            let saved = squall_scenario::recorded_param(&source, name)?;
            (saved != *value).then(|| format!("\n  --set `{name}`: {saved:?} -> {value:?}"))
        };
        self.plan.params().iter().filter_map(line).collect()
    }

    /// Checks that a [digest mismatch](Replay::digest_mismatch) can be explained by a change of
    /// build or environment. Succeeds if either differs from that of the saved run, and otherwise
    /// fails with [`Error::NonDeterminism`].
    pub fn require_other_build(&self, saved: &SavedDigest) -> Result<(), Error> {
        if self.build_mismatch.is_some() || self.changed_inputs().is_some() {
            return Ok(());
        }
        Err(Error::NonDeterminism(format!(
            "the replayed run differs from the run saved in {} (digest {}), although the same \
             build produced both runs",
            self.path.display(),
            saved.digest
        )))
    }

    /// Returns true if the plan is known to have failed: it is a regression or a shrunk plan, or
    /// belongs to a saved run that had a violation.
    pub fn failed_before(&self) -> bool {
        let file = plan_path(&self.input.path);
        let saved = SavedRun::new(file.with_file_name(""));
        (file == saved.plan_path() && saved.story_path().exists())
            || scenario::load_unmeasured(&file, &[], self.systems).is_ok_and(|loaded| {
                regression::settings(&loaded, &file).is_some()
                    || header::settings(&loaded.source).violation.is_some()
            })
    }

    /// Returns whether the plan is a regression whose bug may be in the service's startup, so that a
    /// run counts even if all its faults are early.
    pub fn may_test_startup(&self) -> bool {
        let file = plan_path(&self.input.path);
        let is_regression = self.plan.regression.is_some()
            || scenario::load_unmeasured(&file, &[], self.systems)
                .is_ok_and(|loaded| regression::settings(&loaded, &file).is_some());
        is_regression && regression::may_test_startup(&self.plan)
    }

    /// If a sweep found a new violation behind a known one in this saved run, puts it in the report
    /// in place of the known one. Returns its `CHECKER/KIND` if other checkers also failed.
    pub fn prefer_new_violation(&self, checked: &mut CheckedRun) -> Result<Option<String>, Error> {
        let of_regression = || Target::of_regression(self.plan.regression.as_ref()?);
        if let Some(target) = saved_target(&plan_path(&self.input.path))?.or_else(of_regression)
            && let Some(witness) = target.find(checked)
            && let Some((_, verdict)) = checked
                .report
                .verdicts
                .iter_mut()
                .find(|(name, _)| *name == target.violation.checker)
        {
            *verdict = Verdict::Invalid(Box::new(witness));
            return Ok((checked.report.violated().len() > 1).then(|| target.violation.to_string()));
        }
        Ok(None)
    }

    /// Returns true if a sweep saved this plan because two runs of it differed. The plan must be
    /// run twice to reproduce such a failure.
    pub fn is_nondeterministic(&self) -> bool {
        self.input.path.join("b.jsonl").exists()
    }

    /// Runs the plan until `at`, and returns the state of the cluster.
    pub fn snapshot(&self, at: SimTime) -> Result<Snapshot, Error> {
        self.run_to(at, None)
    }

    /// Like [`Replay::snapshot`], but also returns the stacks of all programs, those of nodes first.
    pub fn snapshot_with_stacks(&self, at: SimTime) -> Result<(Snapshot, Vec<StackDump>), Error> {
        if !self.pack.runs_binaries() {
            let system = self.plan.system.clone();
            return Err(ReplayError::NoStacks { system }.into());
        }
        let log = Arc::new(StackLog::default());
        let snapshot = self.run_to(at, Some(log.clone()))?;
        let mut dumps = log.dumps(&|dump| dump.reason == DumpReason::Requested);
        dumps.dyn_sort_by_key(|dump| {
            (
                dump.host.starts_with('c'),
                dump.host.len(),
                dump.host.clone(),
            )
        });
        Ok((snapshot, dumps))
    }

    fn run_to(&self, at: SimTime, stacks: Option<Arc<StackLog>>) -> Result<Snapshot, Error> {
        let (run, inside) = simulate::up_to(&self.plan, self.pack.clone(), at, stacks)?;
        let requested = at;
        let end = end_time(&run);
        Ok(Snapshot {
            at,
            history: run.history,
            inside: inside.ok_or(ReplayError::AfterEnd { requested, end })?,
        })
    }

    /// Runs the plan, and returns the occurrences of the event with this name. Fails if there are
    /// none.
    pub fn occurrences(&self, event: &str) -> Result<Occurrences, Error> {
        let history = run_once(&self.plan, self.systems)?.run.history;
        let name = |entry: &Entry| match &entry.what {
            EntryKind::Event { event, .. } => Some(event.name()),
            _ => None,
        };
        let indexes: Vec<usize> = (0..history.len())
            .filter(|index| name(&history[*index]) == Some(event))
            .collect();
        if indexes.is_empty() {
            let occurred: BTreeSet<&str> = history.iter().filter_map(name).collect_set();
            return Err(Error::Replay(ReplayError::NoSuchEvent {
                event: event.to_string(),
                occurred: occurred.into_iter().map(str::to_string).collect(),
            }));
        }
        Ok(Occurrences { history, indexes })
    }

    /// Runs and checks the plan, recording the messages and log lines between two times.
    pub fn trace(&self, window: (SimTime, SimTime)) -> Result<CheckedRun, Error> {
        self.trace_recorded(window, &Recording::default())
    }

    /// Like [`Replay::trace`], and records the run in `recording`.
    pub fn trace_recorded(
        &self,
        window: (SimTime, SimTime),
        recording: &Recording,
    ) -> Result<CheckedRun, Error> {
        let mut checked = recording.run_traced(&self.plan, window, self.systems)?;
        let (requested, _) = window;
        let end = end_time(&checked.run);
        if requested > end {
            return Err(ReplayError::AfterEnd { requested, end }.into());
        }
        checked.report.replay = Some(self.command.clone());
        Ok(checked)
    }

    /// Runs the plan until the time `to`, and passes `on_call` a line for each system call since
    /// `from`. If the run is aborted, this passes the calls up to that point and then fails.
    pub fn system_calls(
        &self,
        (from, to): (SimTime, SimTime),
        on_call: &mut dyn FnMut(&str),
    ) -> Result<(), Error> {
        let recording = Recording::within(from..=to, &self.plan, self.systems)?;
        if !recording.is_active() {
            let system = self.plan.system.clone();
            return Err(ReplayError::NotBinaries { system }.into());
        }
        let mut options = recording.options();
        options.until = Some(to + Duration::from_nanos(1));
        let result = simulate::from_start(&self.plan, self.pack.clone(), options);
        for line in recording.calls()?.into_iter().flatten() {
            on_call(&line.map_err(Error::io(&std::env::temp_dir()))?);
        }
        let requested = from;
        let end = end_time(&result?.0);
        if requested > end {
            return Err(ReplayError::AfterEnd { requested, end }.into());
        }
        Ok(())
    }

    /// Runs the plan, and returns the chain of events that led to the last message that `host`
    /// received within the given interval.
    pub fn causes_of(
        &self,
        host: Party,
        (from, to): (SimTime, SimTime),
    ) -> Result<Vec<TraceEvent>, Error> {
        let trace = self.trace((from, to))?.report.told;
        let chain = causal_chain(&trace, host, to);
        if chain.is_empty() {
            return Err(ReplayError::NoMessage { host, from, to }.into());
        }
        Ok(chain.iter().map(|index| trace[*index].clone()).collect())
    }

    /// Writes each node's files to `dir/n1`, `dir/n2` and so on. Fails unless `dir` is new or empty.
    ///
    /// The files are those at the time `at`. Without one, this runs the plan twice, and writes the
    /// files at its violation or else at its end.
    pub fn write_files(
        &self,
        dir: &Path,
        at: Option<SimTime>,
        view: FileView,
    ) -> Result<WrittenFiles, Error> {
        files::require_unused(dir)?;
        let job = |at| FilesJob {
            dir: dir.into(),
            at,
            only_durable: view == FileView::Durable,
        };
        if let Some(at) = at {
            return job(CopyAt::Time(at)).execute(&self.plan, self.systems);
        }
        let mut checked = self.run()?;
        self.prefer_new_violation(&mut checked)?;
        let violation = checked.failure_summary().violation_time();
        job(violation.map_or(CopyAt::End, CopyAt::Violation)).run(&self.plan, self.systems)
    }

    /// Runs the plan, and writes all network traffic to a pcapng file.
    pub fn capture_packets(&self, file: &Path) -> Result<Capture, Error> {
        let (run, packets) = simulate::captured(&self.plan, self.pack.clone())?;
        let pcapng = packets.write(Vec::new()).map_err(Error::io(file))?;
        atomic::write(file, &pcapng).map_err(Error::io(file))?;
        Ok(Capture {
            bytes: pcapng.len(),
            end: end_time(&run),
        })
    }

    /// Runs the plan, and describes the first difference from another run, if there is one.
    ///
    /// `other` is a saved run, a `.jsonl` history, or a plan, which is then run too.
    pub fn diff(&self, other: &Path) -> Result<Option<String>, Error> {
        self.difference(other, false)
    }

    /// Like [`Replay::diff`]. If `ignores_times` is true, it compares only what each node, client and
    /// fault does.
    pub fn difference(&self, other: &Path, ignores_times: bool) -> Result<Option<String>, Error> {
        let replayed = run_once(&self.plan, self.systems)?.run.history;
        let file = if other.is_dir() {
            SavedRun::new(other).history_path()
        } else {
            other.to_path_buf()
        };
        let is_recorded = file.extension().is_some_and(|ext| ext == "jsonl") && file.exists();
        let origin = if is_recorded {
            "as recorded"
        } else {
            "run now"
        };
        let own_name = format!("{} (run now)", self.path.display());
        let other_name = format!("{} ({origin})", other.display());
        let other = if is_recorded {
            history::read(&file, &*self.pack)?
        } else {
            isolated_history(&load_plan(&plan_path(other), self.systems)?, self.systems)?
        };
        let sides = [(&*own_name, &*replayed), (&*other_name, &*other)];
        Ok(squall_report::history_difference(sides, ignores_times))
    }
}

fn end_time(run: &Run) -> SimTime {
    SimTime(0) + run.sim
}
