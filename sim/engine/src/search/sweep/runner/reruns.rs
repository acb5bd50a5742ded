//! Executes and records the reruns in which a bug is [masked](crate::search::sweep::masks).
//!
//! Those of one batch run in parallel, and are recorded in order before the next seed is.

use super::{
    Runner, State, StopReason,
    step::{Arrived, Finished},
};
use crate::{
    Error,
    artifacts::{run_dir, save_plan},
    clock::unix_ms,
    search::sweep::{
        event::SweepEvent,
        launcher::{remove_saved, without_leading_dash},
        masks::Rerun,
        queue::{Queue, Ticket},
        records::RecordLog,
        request::{Recheck, Request},
        seed::Save,
        settle::{Scope, Started},
    },
};
use squall_report::{RunResult, TestResult};

/// The task of one job: the first execution of a rerun, or else the rest of it.
pub(super) struct RerunStep {
    ticket: Ticket,
    rerun: Rerun,
    started: Option<Box<Started>>,
}

/// The result of a [`RerunStep`].
pub(super) struct RerunDone(Ticket, Rerun, Result<Option<Arrived>, Error>);

/// The batch of reruns that is in progress.
#[derive(Default)]
pub(super) struct Batch {
    /// Those that wait for a job. The next one is last.
    unstarted: Vec<Rerun>,
    queue: Queue<(Rerun, Arrived)>,
}

impl Batch {
    pub(super) fn is_busy(&self) -> bool {
        !self.unstarted.is_empty() || !self.queue.is_empty()
    }
}

impl Runner<'_> {
    /// Returns whether `--max-fail` allows another failed rerun. Where it counts runs, reruns have a
    /// count of their own, because the frequent bug would leave them none.
    fn may_fail(&self, log: &RecordLog) -> bool {
        let failures = if self.settings.causes.cheap_repeats {
            self.failures(log)
        } else {
            log.sweep.count_failures(true)
        };
        failures < self.settings.max_fail
    }

    /// Returns whether the limits of the sweep allow further reruns.
    fn has_room(&self, state: &State) -> bool {
        matches!(state.execution.stop, None | Some(StopReason::MaxFailures))
            && self.may_fail(&state.execution.log)
            && self.launcher.causes.work_left() != Some(0)
            && self.deadline.is_none_or(|deadline| unix_ms() < deadline)
    }

    /// Notes the reruns that a finished sweep has not made, and the limit that prevented them.
    pub(super) fn note_unmade_reruns(&self, state: &mut State) {
        let ledger = &self.launcher.causes;
        let systems = self.launcher.executor.systems();
        state.masks.give_up(state.batch.unstarted.drain(..));
        let unmade = state.masks.unmade(ledger, systems);
        let count = state.batch.queue.len() + unmade.values().sum::<usize>();
        let sweep = &state.execution.log.sweep;
        let is_hidden = |scenario: &String| {
            !state.masks.has_rerun(scenario) && !sweep.has_passing_run(scenario)
        };
        state.execution.hidden_scenario = unmade.into_keys().find(is_hidden);
        let limit = if ledger.work_left() == Some(0) {
            StopReason::WorkBudget
        } else if self.deadline.is_some_and(|deadline| unix_ms() >= deadline) {
            StopReason::TimeBudget
        } else {
            StopReason::MaxFailures
        };
        state.execution.unmade_reruns = count;
        state.execution.stop = state.execution.stop.or((count > 0).then_some(limit));
    }

    /// Records the reruns that are due, and returns the next step of one. `is_last` is true if no seed
    /// is left.
    pub(super) fn next_rerun(
        &self,
        state: &mut State,
        is_last: bool,
    ) -> Result<Option<RerunStep>, Error> {
        loop {
            while let Some((ticket, (rerun, arrived))) = state.batch.queue.take(false) {
                if let Some(step) = self.record_rerun(state, ticket, rerun, arrived)? {
                    return Ok(Some(step));
                }
            }
            if !state.batch.unstarted.is_empty() && !self.has_room(state) {
                state.masks.give_up(state.batch.unstarted.drain(..));
            }
            if let Some(rerun) = state.batch.unstarted.pop() {
                let ticket = state.batch.queue.join();
                let started = None;
                return Ok(Some(RerunStep {
                    ticket,
                    rerun,
                    started,
                }));
            }
            if state.batch.is_busy() || state.backlog.is_testing() {
                return Ok(None);
            }
            let mut reruns = state.masks.take(&self.launcher.causes, is_last);
            if reruns.is_empty() {
                return Ok(None);
            }
            reruns.reverse();
            state.batch.unstarted = reruns;
        }
    }

    pub(super) fn take_rerun_step(&self, step: RerunStep) -> RerunDone {
        let RerunStep {
            ticket,
            mut rerun,
            started,
        } = step;
        let result = match started {
            None => self.start_rerun(&mut rerun),
            Some(started) => {
                let mut request = started.request.clone();
                request.task.concluded = None;
                let finished = self.launcher.finish(*started, Scope::Sweep);
                finished.map(|settled| {
                    Some(Arrived::finished(settled.run.record, request, settled.bill))
                })
            }
        };
        RerunDone(ticket, rerun, result)
    }

    fn start_rerun(&self, rerun: &mut Rerun) -> Result<Option<Arrived>, Error> {
        let Some(mut request) = rerun.request(self.launcher.executor.systems())? else {
            return Ok(None);
        };
        request.task.save = Save::In(without_leading_dash(self.dir).into());
        let started = self.launcher.start(&request, Recheck::No)?;
        Ok(Some(Arrived::Started(started.into())))
    }

    pub(super) fn receive_rerun(
        &self,
        state: &mut State,
        RerunDone(ticket, rerun, result): RerunDone,
    ) -> Result<(), Error> {
        let (arrived, outcome) = match result {
            Ok(arrived) => (arrived, Ok(())),
            Err(error) => (None, Err(error)),
        };
        state
            .batch
            .queue
            .deliver(ticket, arrived.map(|step| (rerun, step)));
        outcome
    }

    /// Records or drops a rerun, or returns the step that it still needs.
    fn record_rerun(
        &self,
        state: &mut State,
        ticket: Ticket,
        rerun: Rerun,
        arrived: Arrived,
    ) -> Result<Option<RerunStep>, Error> {
        match arrived {
            Arrived::Started(mut started) => {
                // With one job, a rerun beyond a limit would not have started.
                let is_admitted = if self.is_ordered() {
                    self.has_room(state)
                } else {
                    self.may_fail(&state.execution.log)
                };
                let log = &mut state.execution.log;
                let record = &mut started.first.record;
                // The files are then those of an earlier process.
                let is_recorded = log.has_record(record, self.on_event)?;
                record.kept.take_if(|_| is_recorded);
                if !is_admitted {
                    state.masks.give_up([rerun]);
                    log.sweep.add_other_cost(record.cpu_s);
                    started.abandon();
                    return Ok(None);
                }
                if record.test_result() != TestResult::Failed || record.filed_violation().is_some()
                {
                    state.masks.note_rerun(&record.scenario);
                }
                let has_uncovered = rerun.has_uncovered(record);
                if has_uncovered && !is_recorded {
                    state.batch.queue.rejoin(ticket);
                    return Ok(Some(RerunStep {
                        ticket,
                        rerun,
                        started: Some(started),
                    }));
                }
                if record.filed_violation().is_none() {
                    self.note_undecided(record);
                    if record.test_result() != TestResult::Failed {
                        self.note_unrecorded(record);
                    }
                } else if !has_uncovered && !state.masks.put_back(&self.launcher.causes, rerun) {
                    self.note_unrecorded(record);
                }
                log.sweep.add_other_cost(record.cpu_s);
                self.launcher.causes.pay(started.abandon());
            }
            Arrived::Finished(finished) => {
                let Finished {
                    mut record,
                    request,
                    bill,
                } = *finished;
                rerun.describe_in(&mut record);
                self.add_record(state, record, &request, bill)?;
            }
            Arrived::Paused(_) | Arrived::OutOfTime | Arrived::Failed(_) => {
                unreachable!("a rerun has no such result")
            }
        }
        Ok(None)
    }

    /// Saves the plan of a rerun that is not worth saving in full, because no seed reproduces it.
    /// Returns true for such a rerun.
    pub(super) fn store_plan(
        &self,
        log: &RecordLog,
        request: &Request,
        record: &mut RunResult,
    ) -> bool {
        if log.sweep.repeats_known(record) {
            remove_saved(record);
        }
        if record.kept.is_some() {
            return false;
        }
        let dir = without_leading_dash(self.dir);
        let loaded = request.task.load(self.launcher.executor.systems());
        match loaded.and_then(|task| save_plan(&task.plan, &run_dir(&dir, &task.plan))) {
            Ok(saved) => record.kept = Some(saved.dir().display().to_string()),
            Err(error) => record.note_unsaved(error),
        }
        true
    }

    /// Reports a rerun that has neither passed nor shown a violation.
    fn note_undecided(&self, record: &RunResult) {
        if record.test_result() == TestResult::Failed {
            let RunResult { scenario, seed, .. } = record;
            let text = format!(
                "{scenario} seed {seed}: the rerun with a bug masked ended with {}",
                record.group()
            );
            (self.on_event)(SweepEvent::Note(&text));
        }
    }
}
