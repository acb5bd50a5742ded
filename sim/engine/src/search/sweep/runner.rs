//! Executes a sweep's schedule until it is done or a limit is reached, and tests the causes of its
//! failures in the time that the search can spare.

use super::{
    backlog::{Backlog, Pending},
    event::{OnEvent, SweepEvent},
    launcher::{Launcher, without_leading_dash},
    records::{RecordLog, is_done},
    request::Request,
    schedule::ScheduledRun,
    seed::{Save, SeedRun},
    settings::Settings,
    shrinking::reserved_ms,
    usage::Usage,
};
use crate::{
    Error, artifacts::SavedRun, clock::unix_ms, diagnose::cause::Stage, guard::regression,
    plural::plural, scenario,
};
use squall_report::{
    TestResult,
    internal::{Extent, RunResult, SweepResults},
};
use squall_scenario::{Plan, Regression};
use std::{ops::Range, path::Path};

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

/// The work of one job.
enum Work {
    /// The run with this index in the schedule, and its seed.
    Run(usize, u64),
    Cause(Box<Pending>),
}

/// The result of some [`Work`], and what is needed to test its cause further.
enum Done {
    Run(RunResult, Box<Request>),
    Cause(RunResult, Box<Pending>),
    /// The time budget ended between the attempts of a regression.
    OutOfTime,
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
        let (mut indexes, ledger) = (0..total, &self.launcher.causes);
        let next = |(state, backlog): &mut (Execution, Backlog)| {
            if executor.is_cancelled() {
                state.stop.get_or_insert(StopReason::Cancelled);
            }
            if executor.is_cancelled() || state.error.is_some() {
                return None;
            }
            // A cause goes before the next seed only if the search has earned its time.
            let is_searching = state.stop.is_none() && !indexes.is_empty();
            if is_searching && let Some(failure) = backlog.take(ledger, Stage::Searching) {
                return Some(Work::Cause(failure.into()));
            }
            if let Some(run) = self.next_run(state, &mut indexes) {
                return Some(run);
            }
            let failure = backlog.take(ledger, Stage::Finishing)?;
            Some(Work::Cause(failure.into()))
        };
        let execute = |work| match work {
            Work::Run(index, seed) => self.run(index, seed),
            Work::Cause(mut pending) => Ok(Done::Cause(pending.test(self.launcher), pending)),
        };
        let done =
            |(state, backlog): &mut (Execution, Backlog), result: Result<Done, Error>| match result
                .and_then(|it| self.record(state, backlog, it))
            {
                Ok(()) | Err(Error::Interrupted) => {}
                Err(error) => state.fail(error),
            };
        let backlog = self.earlier_backlog(&log);
        let mut both = (
            Execution {
                log,
                stop: None,
                error: None,
            },
            backlog,
        );
        executor.pool().drive(&mut both, next, execute, done);
        let (mut state, _) = both;
        state.log.store_causes().unwrap_or_else(|it| state.fail(it));
        (self.on_event)(SweepEvent::RunsEnded);
        state
    }

    /// Returns the saved failures whose causes an earlier process has not finished.
    fn earlier_backlog(&self, log: &RecordLog) -> Backlog {
        let (mut backlog, launcher) = (Backlog::default(), self.launcher);
        let failures = log.sweep.failures().into_iter();
        for mut result in
            failures.filter_map(|it| log.sweep.failed_result(&it.scenario, &it.seed).cloned())
        {
            for finding in &mut result.findings {
                finding
                    .cause
                    .take_if(|it| it.extent != Extent::Repeat && !it.is_saved);
            }
            launcher.causes.note(&result);
            let saved = result
                .kept
                .as_ref()
                .filter(|_| launcher.causes.is_open(&result, &launcher.known));
            match saved.map(|dir| SavedRun::new(dir).load_plan(launcher.executor.systems())) {
                Some(Ok(plan)) => backlog.add(
                    launcher,
                    Request::of_plan(&plan, String::new(), None),
                    result,
                ),
                Some(Err(error)) => launcher.warn(&result, &error),
                None => {}
            }
        }
        backlog
    }

    /// Returns the next of the runs with these `indexes`, unless the search has ended.
    fn next_run(&self, state: &mut Execution, indexes: &mut Range<usize>) -> Option<Work> {
        loop {
            let index = indexes.next().filter(|_| state.stop.is_none())?;
            let run = &self.runs[index];
            match self.is_needed(&mut state.log, run) {
                Ok(false) => {}
                Ok(true) => {
                    state.stop = self.limit_reached(&state.log, run, index);
                    return state
                        .stop
                        .is_none()
                        .then(|| Work::Run(index, state.log.seed_for(run)));
                }
                Err(error) => state.fail(error),
            }
        }
    }

    /// Executes the run at `index`, twice if it is chosen for a determinism check.
    fn run(&self, index: usize, seed: u64) -> Result<Done, Error> {
        let run = &self.runs[index];
        let mut request = match run.probe {
            Some(probe) => Request::of_probe(run.entry, probe),
            None => Request::of(run.entry, seed, self.bugs, None),
        };
        request.task.save = Save::In(without_leading_dash(self.dir).into());
        let recheck = request.is_rechecked(index == 0, self.settings.recheck_percent);
        let Some((plan, settings)) = self.regression(run) else {
            let SeedRun {
                mut record, trace, ..
            } = self.launcher.run(&request, recheck)?;
            request.task.trace = trace;
            if let Some(probe) = run
                .probe
                .filter(|_| record.test_result() == TestResult::Failed)
            {
                let note = record.notes.entry(NOTE_SOURCE.to_string());
                note.or_insert_with(|| probe.about.clone());
            }
            return Ok(Done::Run(record, request.into()));
        };
        let record =
            regression::sweep_attempts((&plan, &settings), &self.launcher.known, |number| {
                if number > 0 && self.deadline.is_some_and(|deadline| unix_ms() >= deadline) {
                    return Ok(None);
                }
                request.task.attempt = Some(number);
                let run = self.launcher.run(&request, recheck && number == 0)?;
                Ok(Some(run.record))
            })?;
        // A new failure is that of the last attempt.
        Ok(record.map_or(Done::OutOfTime, |it| Done::Run(it, request.into())))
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

    fn record(
        &self,
        state: &mut Execution,
        backlog: &mut Backlog,
        done: Done,
    ) -> Result<(), Error> {
        let (log, ledger) = (&mut state.log, &self.launcher.causes);
        let costs = match backlog.waiting_manifestations(ledger) {
            0 => ledger.account().to_string(),
            count => format!("{}; {} to find", ledger.account(), plural(count, "cause")),
        };
        (self.on_event)(SweepEvent::Costs(&costs));
        let (record, request) = match done {
            Done::Run(record, request) => (record, request),
            Done::Cause(result, pending) => {
                backlog.put_back(ledger, *pending, &result);
                log.add_cause(&result);
                let causes = result.findings.iter().take(1).flat_map(|it| &it.cause);
                if let Some(line) = causes
                    .filter(|it| it.is_saved)
                    .flat_map(|it| it.lines())
                    .next()
                {
                    // A new bug must outlast a kill of the sweep.
                    log.store_causes()?;
                    (self.on_event)(SweepEvent::CauseFound(
                        &result.to_record(),
                        &line.to_string(),
                    ));
                }
                return Ok(());
            }
            Done::OutOfTime => {
                state.stop.get_or_insert(StopReason::TimeBudget);
                return Ok(());
            }
        };
        let (scenario, seed) = (record.scenario.clone(), record.seed.clone());
        log.report(record, self.on_event)?;
        if let Some(failure) = log.sweep.failed_result(&scenario, &seed) {
            backlog.add(self.launcher, *request, failure.clone());
            ledger.reserve(reserved_ms(&log.sweep, self.settings));
        }
        (self.on_event)(SweepEvent::Progress {
            done: log.sweep.runs(),
            total: self.runs.len(),
            failures: log.sweep.failures().len(),
        });
        Ok(())
    }
}
