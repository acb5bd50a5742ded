//! Executes a sweep's schedule until it is done or a limit is reached.

use super::{
    event::{OnEvent, SweepEvent},
    launcher::{Launcher, Request, without_leading_dash},
    records::{RecordLog, is_done},
    schedule::ScheduledRun,
    seed::Save,
    settings::Settings,
    shrinking::reserved_ms,
    usage::Usage,
};
use crate::{Error, clock::unix_ms, guard::regression, scenario};
use squall_report::{TestResult, internal::RunResult};
use squall_scenario::{Plan, Regression};
use std::path::Path;

/// The key of the notes in a record that reports show with its failure.
const NOTE_SOURCE: &str = "harness";

/// The reason why a sweep stopped starting runs before the end of its schedule.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum StopReason {
    MaxFailures,
    TimeBudget,
    /// The last `until_quiet` runs produced no event, fault or failure that had not been seen
    /// before.
    Quiet,
    Cancelled,
    /// The sweep itself had an error, such as a full disk.
    Error,
}

impl StopReason {
    pub(super) fn describe(self, usage: &Usage) -> String {
        match self {
            StopReason::MaxFailures => "reached --max-fail".to_string(),
            StopReason::TimeBudget => "the time budget is spent".to_string(),
            StopReason::Quiet => format!(
                "nothing new in {} runs; the last new result was {}",
                usage.quiet_runs, usage.last_new
            ),
            StopReason::Cancelled => "interrupted; continue with --resume".to_string(),
            StopReason::Error => "the sweep itself failed".to_string(),
        }
    }
}

/// The state of a sweep's runs.
pub(super) struct Execution {
    pub(super) log: RecordLog,
    pub(super) stop: Option<StopReason>,
    /// The error that stopped the sweep, if the reason is [`StopReason::Error`].
    pub(super) error: Option<Error>,
}

impl Execution {
    /// Prevents further runs from starting. The completed runs are still reported.
    fn fail(&mut self, error: Error) {
        self.stop = Some(StopReason::Error);
        self.error.get_or_insert(error);
    }
}

/// The settings and state that all runs of a sweep share.
pub(super) struct Runner<'a> {
    pub(super) runs: &'a [ScheduledRun<'a>],
    pub(super) launcher: &'a Launcher<'a>,
    pub(super) settings: &'a Settings,
    pub(super) bugs: &'a [String],
    /// The sweep's directory.
    pub(super) dir: &'a Path,
    /// The end of the time budget, in milliseconds since the Unix epoch.
    pub(super) deadline: Option<u64>,
    pub(super) on_event: OnEvent<'a>,
}

impl Runner<'_> {
    /// Executes the runs that `log` has no record of.
    pub(super) fn execute(&self, log: RecordLog) -> Execution {
        for run in self.runs {
            let Some((plan, _)) = self.regression(run) else {
                continue;
            };
            if let Some(warning) = plan.unrecorded_roles_warning() {
                (self.on_event)(SweepEvent::InputUncertain(&warning));
            }
            if plan.regression.as_ref().is_some_and(regression::is_weak) {
                (self.on_event)(SweepEvent::WeakRegression(&run.entry.path));
            }
        }
        let (total, executor) = (self.runs.len(), &self.launcher.executor);
        (self.on_event)(SweepEvent::Started { total });
        let mut indexes = 0..total;
        let next = |state: &mut Execution| loop {
            if executor.is_cancelled() {
                state.stop.get_or_insert(StopReason::Cancelled);
            }
            let index = indexes.next().filter(|_| state.stop.is_none())?;
            match self.is_needed(&mut state.log, &self.runs[index]) {
                Ok(false) => {}
                Ok(true) => {
                    state.stop = self.limit_reached(&state.log, &self.runs[index], index);
                    let may_start = state.stop.is_none();
                    return may_start.then(|| (index, state.log.seed_for(&self.runs[index])));
                }
                Err(error) => state.fail(error),
            }
        };
        let done = |state: &mut Execution, result| match result {
            Ok(Some(record)) => {
                (self.record(&mut state.log, record)).unwrap_or_else(|it| state.fail(it))
            }
            Ok(None) => _ = state.stop.get_or_insert(StopReason::TimeBudget),
            Err(Error::Interrupted) => {}
            Err(error) => state.fail(error),
        };
        let mut state = Execution {
            log,
            stop: None,
            error: None,
        };
        executor.pool().drive(
            &mut state,
            next,
            |(index, seed)| self.run(index, seed),
            done,
        );
        (self.on_event)(SweepEvent::RunsEnded);
        state
    }

    /// Executes the run at `index`, twice if it is chosen for a determinism check. Returns `None` if
    /// the time budget ended between the attempts of a regression.
    fn run(&self, index: usize, seed: u64) -> Result<Option<RunResult>, Error> {
        let run = &self.runs[index];
        let mut request = match run.probe {
            Some(probe) => Request::of_probe(run.entry, probe),
            None => Request::of(run.entry, seed, self.bugs, None),
        };
        request.task.save = Save::In(without_leading_dash(self.dir).into());
        let recheck = request.is_rechecked(index == 0, self.settings.recheck_percent);
        let Some((plan, settings)) = self.regression(run) else {
            let mut record = self.launcher.run(&request, recheck)?.record;
            if let Some(probe) = run
                .probe
                .filter(|_| record.test_result() == TestResult::Failed)
            {
                let note = record.notes.entry(NOTE_SOURCE.to_string());
                note.or_insert_with(|| probe.about.clone());
            }
            return Ok(Some(record));
        };
        regression::sweep_attempts((&plan, &settings), &self.launcher.known, |number| {
            if number > 0 && self.deadline.is_some_and(|deadline| unix_ms() >= deadline) {
                return Ok(None);
            }
            request.task.attempt = Some(number);
            let run = self.launcher.run(&request, recheck && number == 0)?;
            Ok(Some(run.record))
        })
    }

    /// Returns the plan and the settings of `run` if it is a regression. An error in the file is
    /// left for the worker to report.
    fn regression(&self, run: &ScheduledRun<'_>) -> Option<(Plan, Regression)> {
        run.entry.plan.as_ref()?;
        let systems = self.launcher.executor.systems();
        let loaded = scenario::load_unmeasured(&run.entry.path, self.bugs, systems).ok()?;
        let settings = regression::settings(&loaded, &run.entry.path)?;
        Some((loaded.plan(0), settings))
    }

    /// Returns false if this process or another has already done `run`.
    fn is_needed(&self, log: &mut RecordLog, run: &ScheduledRun<'_>) -> Result<bool, Error> {
        // Refreshing for each run that is already recorded would make resuming slow.
        if !is_done(&log.sweep, run) {
            log.refresh(self.on_event)?;
        }
        Ok(!is_done(&log.sweep, run))
    }

    /// Returns the limit that prevents starting `run`, if one has been reached. `index` is the
    /// run's position in the schedule.
    fn limit_reached(
        &self,
        log: &RecordLog,
        run: &ScheduledRun<'_>,
        index: usize,
    ) -> Option<StopReason> {
        let settings = self.settings;
        let failures = match settings.causes.cheap_repeats {
            true => log.sweep.distinct_failures(),
            false => log.sweep.failures().len(),
        };
        if failures as u64 >= settings.max_fail {
            return Some(StopReason::MaxFailures);
        }
        // The first run starts however small the budget is.
        let is_first = index == 0 && log.sweep.runs() == 0;
        let is_due = |deadline| unix_ms() + reserved_ms(&log.sweep, settings) >= deadline;
        if !is_first && self.deadline.is_some_and(is_due) {
            return Some(StopReason::TimeBudget);
        }
        // Each scenario runs at least once, whatever happened in the others.
        let may_skip = run.is_ordinary() && log.sweep.runs_of(run.scenario()) > 0;
        let is_quiet = |limit| may_skip && log.usage.quiet_runs >= limit;
        settings
            .until_quiet
            .is_some_and(is_quiet)
            .then_some(StopReason::Quiet)
    }

    fn record(&self, log: &mut RecordLog, record: RunResult) -> Result<(), Error> {
        log.report(record, self.on_event)?;
        (self.on_event)(SweepEvent::Progress {
            done: log.sweep.runs(),
            total: self.runs.len(),
            failures: log.sweep.failures().len(),
        });
        Ok(())
    }
}
