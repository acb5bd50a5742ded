//! The part of a scheduled run that one job executes.

use super::Runner;
use crate::{
    Error,
    clock::unix_ms,
    diagnose::cause::Bill,
    guard::regression,
    scenario,
    search::sweep::{
        launcher::without_leading_dash,
        request::Request,
        schedule::ScheduledRun,
        seed::Save,
        settle::{Scope, Started},
    },
};
use squall_report::{TestResult, internal::RunResult};
use squall_scenario::{Plan, Regression};

/// The key of the notes in a record that reports show with its failure.
const NOTE_SOURCE: &str = "harness";

pub(super) enum Step {
    /// Executes the run with this seed, as far as that does not depend on earlier runs.
    Start(u64),
    /// Does the rest, now that all of them have been recorded.
    Finish(Box<Started>),
}

/// The result of a [`Step`].
pub(super) enum Arrived {
    Started(Box<Started>),
    /// The record, the request with which to test its cause, and the costs.
    Finished(Box<(RunResult, Request, Bill)>),
    /// The time budget ended between the attempts of a regression.
    OutOfTime,
    /// The sweep itself has failed, unless the run proves to be beyond a limit.
    Failed(Box<Error>),
}

impl Arrived {
    pub(super) fn record(&self) -> Option<&RunResult> {
        match self {
            Arrived::Started(started) => Some(&started.first.record),
            Arrived::Finished(finished) => Some(&finished.0),
            Arrived::OutOfTime | Arrived::Failed(_) => None,
        }
    }

    pub(super) fn record_mut(&mut self) -> Option<&mut RunResult> {
        match self {
            Arrived::Started(started) => Some(&mut started.first.record),
            Arrived::Finished(finished) => Some(&mut finished.0),
            Arrived::OutOfTime | Arrived::Failed(_) => None,
        }
    }
}

impl Runner<'_> {
    /// Executes a step of the run at `index`.
    pub(super) fn take_step(&self, index: usize, step: Step) -> Result<Arrived, Error> {
        let run = &self.runs[index];
        let seed = match step {
            Step::Start(seed) => seed,
            Step::Finish(started) => return self.finish(run, *started),
        };
        let mut request = match run.probe {
            Some(probe) => Request::of_probe(run.entry, probe),
            None => Request::of(run.entry, seed, self.bugs, None),
        };
        request.task.save = Save::In(without_leading_dash(self.dir).into());
        let recheck = request.is_rechecked(index == 0, self.settings.recheck_percent);
        if let Some((plan, settings)) = self.regression(run) {
            return self.run_regression((&plan, &settings), request, recheck);
        }
        let started = self.launcher.start(&request, recheck)?;
        match self.is_ordered() && self.launcher.depends_on_order(&started) {
            true => Ok(Arrived::Started(started.into())),
            false => self.finish(run, started),
        }
    }

    fn finish(&self, run: &ScheduledRun<'_>, started: Started) -> Result<Arrived, Error> {
        let mut request = started.request.clone();
        request.task.concluded = None;
        let (finished, bill) = self.launcher.finish(started, Scope::Sweep)?;
        let mut record = finished.record;
        if let Some(probe) = run
            .probe
            .filter(|_| record.test_result() == TestResult::Failed)
        {
            let note = record.notes.entry(NOTE_SOURCE.to_string());
            note.or_insert_with(|| probe.about.clone());
        }
        Ok(Arrived::Finished((record, request, bill).into()))
    }

    fn run_regression(
        &self,
        regression: (&Plan, &Regression),
        mut request: Request,
        recheck: bool,
    ) -> Result<Arrived, Error> {
        let (launcher, mut bill) = (self.launcher, Bill::default());
        let record = regression::sweep_attempts(regression, &launcher.known, |number| {
            if number > 0 && self.deadline.is_some_and(|deadline| unix_ms() >= deadline) {
                return Ok(None);
            }
            request.task.attempt = Some(number);
            let started = launcher.start(&request, recheck && number == 0)?;
            let (run, its_bill) = launcher.finish(started, Scope::Alone)?;
            bill.add(its_bill);
            Ok(Some(run.record))
        })?;
        // A new failure is that of the last attempt.
        Ok(record.map_or(Arrived::OutOfTime, |it| {
            Arrived::Finished((it, request, bill).into())
        }))
    }

    /// Returns the plan and the settings of `run` if it is a regression. An error in the file is
    /// left for the worker to report.
    pub(super) fn regression(&self, run: &ScheduledRun<'_>) -> Option<(Plan, Regression)> {
        run.entry.plan.as_ref()?;
        let systems = self.launcher.executor.systems();
        let loaded = scenario::load_unmeasured(&run.entry.path, self.bugs, systems).ok()?;
        let settings = regression::settings(&loaded, &run.entry.path)?;
        Some((loaded.plan(0), settings))
    }
}
