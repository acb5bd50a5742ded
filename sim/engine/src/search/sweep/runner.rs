//! Executes a sweep's schedule until it is done or a limit is reached, and tests the causes of its
//! failures with the work that the search can spare.
//!
//! The result does not depend on the number of jobs or on their speed. Seeds run in parallel, but
//! their results are *recorded* in the order of the schedule. All that depends on other runs happens
//! at that point, and delays the next record: saving a first failure, testing a cause, repeating runs
//! with a bug masked, and reaching a limit. The runs that had started beyond a limit are discarded.
//!
//! A budget in seconds depends on speed anyway, so such a sweep records each result as it arrives.

mod parking;
mod reruns;
mod resume;
mod step;

use super::{
    backlog::{Backlog, Pending, drop_unfinished, open_secondary},
    event::{OnEvent, SweepEvent},
    launcher::Launcher,
    launcher::remove_saved,
    masks::Masks,
    passed::Passed,
    queue::{Queue, Ticket},
    records::{RecordLog, is_done},
    request::Request,
    schedule::ScheduledRun,
    settings::Settings,
    shrinking::reserved_ms,
    usage::Usage,
};
use crate::{
    Error,
    artifacts::SavedRun,
    clock::unix_ms,
    diagnose::cause::{Bill, Stage},
    guard::regression,
    lab::budget::round_cpu_s,
    plural::plural,
};
use parking::Parking;
use reruns::{Batch, RerunDone, RerunStep};
use squall_report::{RunResult, TestResult};
use std::{collections::BTreeSet, fs, ops::Range, path::Path};
use step::{Arrived, Finished, Step};

/// The most runs that may have started and still await their record, besides one for each job.
const AHEAD_MAX: usize = 1_000;

/// The reason why a sweep stopped starting runs before the end of its schedule.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum StopReason {
    MaxFailures,
    TimeBudget,
    WorkBudget,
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
            StopReason::WorkBudget => "the budget of work is spent".to_string(),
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
    /// The number of reruns with a bug masked that were due, but were not made.
    pub(super) unmade_reruns: usize,
    /// A scenario with such a rerun, of which no run has got past the bug.
    pub(super) hidden_scenario: Option<String>,
    /// True if a file that the runs depend on has changed while they were in progress.
    pub(super) has_changed_inputs: bool,
}

impl Execution {
    /// Adds the result of [`Launcher::check_inputs`].
    pub(super) fn note_inputs(&mut self, have_changed: Result<bool, Error>) {
        match have_changed {
            Ok(have_changed) => self.has_changed_inputs = have_changed,
            Err(error) => _ = self.error.get_or_insert(error),
        }
    }

    /// Prevents further runs from starting. The completed runs are still reported.
    pub(super) fn fail(&mut self, error: Error) {
        self.stop = Some(StopReason::Error);
        self.error.get_or_insert(error);
    }
}

/// The task of one job.
enum Work {
    /// A step of the run with this place in the queue, and this index in the schedule.
    Run(Ticket, usize, Step),
    Cause(Box<Pending>),
    Rerun(Box<RerunStep>),
}

/// The result of some [`Work`].
enum Done {
    Run(Ticket, usize, Result<Arrived, Error>),
    Cause(Box<RunResult>, Box<Pending>),
    Rerun(Box<RerunDone>),
}

/// The state that only the sweep's own thread has.
struct State {
    execution: Execution,
    backlog: Backlog,
    /// The tests of causes that have been granted, and wait for a job. The next one is last.
    granted: Vec<Pending>,
    masks: Masks,
    batch: Batch,
    /// The indexes of the runs that have not started.
    indexes: Range<usize>,
    /// The runs that have, with their indexes.
    queue: Queue<(usize, Arrived)>,
    parking: Parking,
    /// True once the schedule's last run has been recorded.
    is_at_end: bool,
}

/// The settings and state that all runs of a sweep share.
pub(super) struct Runner<'a> {
    pub(super) runs: &'a [ScheduledRun<'a>],
    /// The number of the sweep's runs that precede these.
    pub(super) earlier_runs: usize,
    pub(super) launcher: &'a Launcher<'a>,
    pub(super) passed: Passed<'a>,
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
    pub(super) fn execute(&self, mut log: RecordLog) -> Execution {
        for run in self.runs {
            let Some(step::LoadedRegression { plan, .. }) = self.regression(run) else {
                continue;
            };
            if let Some(warning) = plan.unrecorded_roles_warning() {
                (self.on_event)(SweepEvent::InputUncertain(&warning));
            }
            if plan.regression.as_ref().is_some_and(regression::is_weak) {
                (self.on_event)(SweepEvent::WeakRegression(&run.entry.path));
            }
        }
        let total = self.runs.len();
        let executor = &self.launcher.executor;
        (self.on_event)(SweepEvent::Started {
            total: self.earlier_runs + total,
        });
        let backlog = self.earlier_backlog(&log);
        let masks = self.earlier_masks(&mut log);
        let mut state = State {
            backlog,
            masks,
            batch: Batch::default(),
            execution: Execution {
                log,
                stop: None,
                error: None,
                unmade_reruns: 0,
                hidden_scenario: None,
                has_changed_inputs: false,
            },
            granted: vec![],
            indexes: 0..total,
            queue: Queue::default(),
            parking: Parking::default(),
            is_at_end: false,
        };
        let next = |state: &mut State| {
            let work = self.next(state);
            work.map_err(|error| state.execution.fail(error))
                .ok()
                .flatten()
        };
        let execute = |work| match work {
            Work::Run(ticket, index, step) => Done::Run(ticket, index, self.take_step(index, step)),
            Work::Cause(mut pending) => Done::Cause(pending.test(self.launcher).into(), pending),
            Work::Rerun(step) => Done::Rerun(self.take_rerun_step(*step).into()),
        };
        let done = |state: &mut State, done| match self.receive(state, done) {
            Ok(()) | Err(Error::Interrupted) => {}
            Err(error) => state.execution.fail(error),
        };
        executor.pool().drive(&mut state, next, execute, done);
        self.note_unmade_reruns(&mut state);
        let mut execution = state.execution;
        execution.log.restore_crashed();
        execution
            .log
            .store_causes()
            .unwrap_or_else(|error| execution.fail(error));
        // Discarded runs may have left the directories of their scenarios empty.
        for scenario in BTreeSet::from_iter(self.runs.iter().map(ScheduledRun::scenario)) {
            _ = fs::remove_dir(self.dir.join(scenario));
        }
        if let Some(note) = self.passed.note() {
            (self.on_event)(SweepEvent::Note(&note));
        }
        (self.on_event)(SweepEvent::RunsEnded);
        execution
    }

    fn is_ordered(&self) -> bool {
        self.settings.time_budget_ms.is_none()
    }

    /// Records the results that are due, and returns the work for a free job.
    fn next(&self, state: &mut State) -> Result<Option<Work>, Error> {
        let ledger = &self.launcher.causes;
        loop {
            if self.launcher.executor.is_cancelled() || state.execution.error.is_some() {
                return self.record_after_abort(state).map(|()| None);
            }
            if let Some(step) = self.next_rerun(state, false)? {
                return Ok(Some(Work::Rerun(step.into())));
            } else if self.is_ordered() && state.batch.is_busy() {
                break;
            }
            // A cause goes before the next record only if the search has earned it.
            if state.execution.stop.is_none() && !state.is_at_end {
                state
                    .granted
                    .extend(state.backlog.take(ledger, Stage::Searching));
            }
            if let Some(pending) = state.granted.pop() {
                return Ok(Some(Work::Cause(pending.into())));
            } else if self.is_ordered()
                && state.backlog.is_testing()
                && state.execution.stop.is_none()
            {
                break;
            }
            let skips = !self.is_ordered() || state.execution.stop.is_some();
            let Some((ticket, (index, arrived))) = state.queue.take(skips) else {
                break;
            };
            let was_parked = state.parking.continued == Some(index);
            if self.is_ordered() && !was_parked && !self.admits(&mut state.execution, index) {
                self.discard(&mut state.execution.log, arrived)?;
            } else if let Some(step) = self.record(state, index, arrived)? {
                state.queue.rejoin(ticket);
                return Ok(Some(Work::Run(ticket, index, step)));
            } else if was_parked {
                state.parking.continued = None;
            }
        }
        if let Some(run) = self
            .next_run(state)?
            .or_else(|| self.continue_parked_run(state))
        {
            return Ok(Some(run));
        } else if state.has_parked_runs() {
            return Ok(None);
        }
        let has_stopped = state.execution.stop.is_some();
        let has_all_records = if self.is_ordered() {
            has_stopped || (state.indexes.is_empty() && state.queue.is_empty())
        } else {
            has_stopped || state.indexes.is_empty()
        };
        if has_all_records && let Some(step) = self.next_rerun(state, true)? {
            return Ok(Some(Work::Rerun(step.into())));
        }
        if has_all_records && !state.batch.is_busy() {
            state.granted = state.backlog.take(ledger, Stage::Finishing);
            state.granted.reverse();
        }
        Ok(state
            .granted
            .pop()
            .map(|pending| Work::Cause(pending.into())))
    }

    /// Records the finished runs of a sweep that was interrupted or has failed, despite any gaps.
    fn record_after_abort(&self, state: &mut State) -> Result<(), Error> {
        let stop = *state.execution.stop.get_or_insert(StopReason::Cancelled);
        let is_beyond_limit =
            self.is_ordered() && !matches!(stop, StopReason::Cancelled | StopReason::Error);
        while let Some((_, (index, arrived))) = state.queue.take(true) {
            if is_beyond_limit {
                self.discard(&mut state.execution.log, arrived)?;
                continue;
            }
            let about = arrived.record().map(|record| {
                format!(
                    "{} seed {}: {}",
                    record.scenario,
                    record.seed,
                    record.verdict.as_str()
                )
            });
            // Most of the remaining steps need no execution, and so succeed even now.
            let step = self.record(state, index, arrived)?;
            match (step.map(|step| self.take_step(index, step)), about) {
                (Some(Ok(finished)), _) => _ = self.record(state, index, finished)?,
                (Some(Err(_)), Some(about)) => (self.on_event)(SweepEvent::Note(&format!(
                    "{about}, but not yet confirmed; --resume repeats it"
                ))),
                _ => {}
            }
        }
        Ok(())
    }

    /// Removes the files of a run that gets no record, unless another process has recorded it.
    fn discard(&self, log: &mut RecordLog, mut arrived: Arrived) -> Result<(), Error> {
        if let Some(record) = arrived.record_mut().filter(|record| record.kept.is_some())
            && !log.has_record(record, self.on_event)?
        {
            remove_saved(record);
        }
        Ok(())
    }

    /// Returns whether the run at `index` would have started if all earlier ones had been recorded
    /// first. If a limit would have prevented it, the sweep stops.
    fn admits(&self, execution: &mut Execution, index: usize) -> bool {
        let run = &self.runs[index];
        let log = &execution.log;
        let is_caught = run.entry.expected.canary.is_some() && log.sweep.is_caught(run.scenario());
        if execution.stop.is_none() && !is_caught {
            execution.stop = self.limit_reached(log, index);
        }
        execution.stop.is_none() && !is_caught
    }

    /// Returns the saved failures whose causes an earlier process has not finished.
    fn earlier_backlog(&self, log: &RecordLog) -> Backlog {
        let mut backlog = Backlog::default();
        let launcher = self.launcher;
        for mut result in log.sweep.failures().into_iter().cloned() {
            drop_unfinished(&mut result);
            launcher.causes.note(&result, Bill::default());
            let is_open = launcher.causes.is_open(&result, &launcher.known)
                || !open_secondary(launcher, &log.sweep, &result).is_empty();
            let saved = result.kept.as_ref().filter(|_| is_open);
            match saved.map(|dir| SavedRun::new(dir).load_plan(launcher.executor.systems())) {
                Some(Ok(plan)) => {
                    let request = Request::of_plan(&plan, String::new(), None);
                    backlog.add(launcher, &request, &log.sweep, result);
                }
                Some(Err(error)) => launcher.warn(&result, &error),
                None => {}
            }
        }
        backlog
    }

    /// Starts the next run, unless the search has ended or must wait for earlier results.
    fn next_run(&self, state: &mut State) -> Result<Option<Work>, Error> {
        while state.execution.stop.is_none()
            && let Some(index) = state.indexes.clone().next()
        {
            let run = &self.runs[index];
            if !self.is_needed(&mut state.execution.log, run)? {
                state.indexes.next();
                continue;
            }
            let limit = self.limit_reached(&state.execution.log, index);
            let is_waiting = state.backlog.is_testing() || state.batch.is_busy();
            let is_ahead = self.is_ordered() && (!state.queue.is_empty() || is_waiting);
            if is_ahead && (limit.is_some() || self.must_wait(state, run)) {
                break;
            }
            state.execution.stop = limit;
            if limit.is_none() {
                state.indexes.next();
                let park_after = self.settings.parking_share().filter(|_| run.is_ordinary());
                let step = Step::Start(state.execution.log.seed_for(run), park_after);
                return Ok(Some(Work::Run(state.queue.join(), index, step)));
            }
        }
        Ok(None)
    }

    /// Returns true if the seed of `run` depends on results that have no record yet, or if those will
    /// probably reach a limit.
    fn must_wait(&self, state: &State, run: &ScheduledRun<'_>) -> bool {
        let log = &state.execution.log;
        let waiting = || {
            state
                .queue
                .results()
                .filter_map(|(_, arrived)| arrived.record())
        };
        let is_new = |record: &&RunResult| {
            record.test_result() == TestResult::Failed && !record.is_known(&self.launcher.known)
        };
        let work_left = self.launcher.causes.work_left();
        !log.can_choose(run)
            || state
                .queue
                .results()
                .any(|(_, arrived)| matches!(arrived, Arrived::Failed(_)))
            || state.queue.len() >= AHEAD_MAX + self.launcher.executor.jobs()
            || self.failures(log) + waiting().filter(is_new).count() as u64
                >= self.settings.max_fail
            || work_left
                .is_some_and(|left| waiting().map(|record| record.work).sum::<u64>() >= left)
    }

    /// Returns the number of failures that count towards their limit.
    fn failures(&self, log: &RecordLog) -> u64 {
        if self.settings.causes.cheap_repeats {
            log.sweep.distinct_failures() as u64
        } else {
            log.sweep.count_failures(false)
        }
    }

    /// Returns false if this process or another has already done `run`.
    fn is_needed(&self, log: &mut RecordLog, run: &ScheduledRun<'_>) -> Result<bool, Error> {
        // Refreshing for each run that is already recorded would make resuming slow.
        if !is_done(&log.sweep, run) {
            log.refresh(self.on_event)?;
        }
        Ok(!is_done(&log.sweep, run))
    }

    /// Returns the limit that prevents starting the run at `index`, if one has been reached.
    fn limit_reached(&self, log: &RecordLog, index: usize) -> Option<StopReason> {
        let run = &self.runs[index];
        let settings = self.settings;
        if self.failures(log) >= settings.max_fail {
            return Some(StopReason::MaxFailures);
        }
        // The first run starts however small the budget is.
        let is_first = index == 0 && log.sweep.runs() == 0;
        let is_due = |deadline| unix_ms() + reserved_ms(&log.sweep, settings) >= deadline;
        if !is_first && self.deadline.is_some_and(is_due) {
            return Some(StopReason::TimeBudget);
        }
        if !is_first && self.launcher.causes.work_left() == Some(0) {
            return Some(StopReason::WorkBudget);
        }
        // Each scenario runs at least once, whatever happened in the others.
        let may_skip = run.is_ordinary() && log.sweep.runs_of(run.scenario()) > 0;
        let is_quiet = |limit| may_skip && log.usage.quiet_runs >= limit;
        settings
            .until_quiet
            .is_some_and(is_quiet)
            .then_some(StopReason::Quiet)
    }

    /// Stores the result of a job.
    fn receive(&self, state: &mut State, done: Done) -> Result<(), Error> {
        let (result, pending) = match done {
            Done::Run(ticket, index, result) => {
                let arrived = match result {
                    Err(Error::Interrupted) => None,
                    result => Some(result.unwrap_or_else(|error| Arrived::Failed(error.into()))),
                };
                state
                    .queue
                    .deliver(ticket, arrived.map(|arrived| (index, arrived)));
                return Ok(());
            }
            Done::Cause(result, pending) => (result, pending),
            Done::Rerun(done) => return self.receive_rerun(state, *done),
        };
        state.masks.note_cause(&result);
        state
            .backlog
            .put_back(&self.launcher.causes, *pending, (*result).clone());
        self.show_costs(state);
        let log = &mut state.execution.log;
        log.add_cause(&result);
        let causes = result
            .findings
            .iter()
            .take(1)
            .flat_map(|finding| &finding.cause);
        if let Some(line) = causes
            .filter(|cause| cause.is_saved)
            .flat_map(|cause| cause.lines())
            .next()
        {
            // A new bug must outlast a kill of the sweep.
            log.store_causes()?;
            (self.on_event)(SweepEvent::CauseFound(&result, &line.to_string()));
        }
        Ok(())
    }

    fn show_costs(&self, state: &State) {
        let ledger = &self.launcher.causes;
        let costs = match state.backlog.waiting_manifestations(ledger) {
            0 => ledger.account().to_string(),
            count => format!("{}; {} to find", ledger.account(), plural(count, "cause")),
        };
        (self.on_event)(SweepEvent::Costs(&costs));
    }

    /// Records the run at `index`, or returns the step that it still needs.
    fn record(
        &self,
        state: &mut State,
        index: usize,
        arrived: Arrived,
    ) -> Result<Option<Step>, Error> {
        let Finished {
            mut record,
            request,
            bill,
        } = match arrived {
            Arrived::Finished(finished) => *finished,
            Arrived::Started(mut started) => {
                let log = &mut state.execution.log;
                let record = &started.first.record;
                // The files are then those of another process too.
                if record.kept.is_some() && log.has_record(record, self.on_event)? {
                    started.may_stay_unsaved = false;
                }
                return Ok(Some(Step::Finish(started)));
            }
            Arrived::Failed(error) => {
                state.execution.fail(*error);
                return Ok(None);
            }
            Arrived::Paused(paused) => return Ok(self.park(state, index, *paused)),
            Arrived::OutOfTime => {
                state.execution.stop.get_or_insert(StopReason::TimeBudget);
                return Ok(None);
            }
        };
        if let Some(earlier_s) = state.parking.cpu_s.remove(&index) {
            record.cpu_s = round_cpu_s(record.cpu_s + earlier_s);
        }
        state.is_at_end |= index + 1 == self.runs.len();
        self.add_record(state, record, &request, bill)
            .map(|()| None)
    }

    /// Stores the final record of a run, and queues the experiments on its failure.
    fn add_record(
        &self,
        state: &mut State,
        mut record: RunResult,
        request: &Request,
        bill: Bill,
    ) -> Result<(), Error> {
        let ledger = &self.launcher.causes;
        ledger.note(&record, bill);
        record.budget_spent = ledger.work_left().map(|_| ledger.account().total().work);
        self.show_costs(state);
        state.masks.add(ledger, request, &record);
        let scenario = record.scenario.clone();
        let seed = record.seed.clone();
        let log = &mut state.execution.log;
        let has_only_plan = record.is_masked() && self.store_plan(log, request, &mut record);
        log.report(record, self.on_event)?;
        if let Some(mut failure) = log.sweep.failed_result(&scenario, &seed).cloned() {
            // The run is saved in full if it proves to have a new bug.
            failure.kept.take_if(|_| has_only_plan);
            state
                .backlog
                .add(self.launcher, request, &log.sweep, failure);
            ledger.reserve(reserved_ms(&log.sweep, self.settings));
        }
        (self.on_event)(SweepEvent::Progress {
            done: log.sweep.seeds_run(),
            total: self.earlier_runs + self.runs.len(),
            failures: log.sweep.failures().len(),
        });
        Ok(())
    }
}
