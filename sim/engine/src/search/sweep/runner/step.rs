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
        request::{Recheck, Request},
        schedule::ScheduledRun,
        seed::Save,
        settle::{Scope, Started},
    },
};
use squall_report::{RunResult, TestResult};
use squall_scenario::{Plan, Regression};

/// The key of the notes in a record that reports show with its failure.
const NOTE_SOURCE: &str = "harness";

pub(super) enum Step {
    /// Executes the run with this seed, as far as that does not depend on earlier runs. It pauses after
    /// the given work.
    Start(u64, Option<u64>),
    /// Does the rest, now that all of them have been recorded.
    Finish(Box<Started>),
}

/// A run that needs no further step.
pub(super) struct Finished {
    pub(super) record: RunResult,
    /// The request with which to test its cause.
    pub(super) request: Request,
    pub(super) bill: Bill,
}

/// A run that has paused after this work.
pub(super) struct Paused {
    pub(super) seed: u64,
    pub(super) work: u64,
    pub(super) bill: Bill,
}

/// The result of a [`Step`].
pub(super) enum Arrived {
    Started(Box<Started>),
    Finished(Box<Finished>),
    Paused(Box<Paused>),
    /// The time budget ended between the attempts of a regression.
    OutOfTime,
    /// The sweep itself has failed, unless the run proves to be beyond a limit.
    Failed(Box<Error>),
}

impl Arrived {
    pub(super) fn finished(record: RunResult, request: Request, bill: Bill) -> Arrived {
        Arrived::Finished(Box::new(Finished {
            record,
            request,
            bill,
        }))
    }

    pub(super) fn record(&self) -> Option<&RunResult> {
        match self {
            Arrived::Started(started) => Some(&started.first.record),
            Arrived::Finished(finished) => Some(&finished.record),
            Arrived::Paused(_) | Arrived::OutOfTime | Arrived::Failed(_) => None,
        }
    }

    pub(super) fn record_mut(&mut self) -> Option<&mut RunResult> {
        match self {
            Arrived::Started(started) => Some(&mut started.first.record),
            Arrived::Finished(finished) => Some(&mut finished.record),
            Arrived::Paused(_) | Arrived::OutOfTime | Arrived::Failed(_) => None,
        }
    }
}

/// The plan of a regression, and the settings of its attempts.
pub(super) struct LoadedRegression {
    pub(super) plan: Plan,
    pub(super) settings: Regression,
}

impl Runner<'_> {
    /// Executes a step of the run at `index`.
    pub(super) fn take_step(&self, index: usize, step: Step) -> Result<Arrived, Error> {
        let run = &self.runs[index];
        let (seed, park_after) = match step {
            Step::Start(seed, park_after) => (seed, park_after),
            Step::Finish(started) => return self.finish(run, *started),
        };
        let mut request = self.request_for(run, seed);
        request.task.save = Save::In(without_leading_dash(self.dir).into());
        let recheck = request.recheck(self.is_first(index), self.settings.recheck_percent);
        if let Some(LoadedRegression { plan, settings }) = self.regression(run) {
            return self.run_regression(run, &plan, &settings, request, recheck);
        }
        request.task.park_after = park_after;
        let started = self.launcher.start(&request, recheck)?;
        if let Some(work) = started.first.parked {
            let bill = started.abandon();
            Ok(Arrived::Paused(Box::new(Paused { seed, work, bill })))
        } else if self.is_ordered() && self.launcher.depends_on_order(&started) {
            Ok(Arrived::Started(started.into()))
        } else {
            self.finish(run, started)
        }
    }

    pub(super) fn request_for(&self, run: &ScheduledRun<'_>, seed: u64) -> Request {
        match run.probe {
            Some(probe) => Request::of_probe(run.entry, probe),
            None => Request::of(run.entry, seed, self.bugs, None),
        }
    }

    /// Returns true for the first seed of a scenario or, if the sweep has none, for its first run.
    fn is_first(&self, index: usize) -> bool {
        self.earlier_runs == 0
            && index == (self.runs.iter().position(|run| run.seed.is_some())).unwrap_or(0)
    }

    fn finish(&self, run: &ScheduledRun<'_>, started: Started) -> Result<Arrived, Error> {
        let mut request = started.request.clone();
        request.task.concluded = None;
        let settled = self.launcher.finish(started, Scope::Sweep)?;
        let mut record = settled.run.record;
        if let Some(probe) = run
            .probe
            .filter(|_| record.test_result() == TestResult::Failed)
        {
            let note = record.notes.entry(NOTE_SOURCE.to_string());
            note.or_insert_with(|| probe.about.clone());
        }
        Ok(Arrived::finished(record, request, settled.bill))
    }

    fn run_regression(
        &self,
        run: &ScheduledRun<'_>,
        plan: &Plan,
        settings: &Regression,
        mut request: Request,
        recheck: Recheck,
    ) -> Result<Arrived, Error> {
        let launcher = self.launcher;
        let mut bill = Bill::default();
        let plan_text = plan.to_yaml_text();
        let system = request.system.clone();
        let terms = (recheck, self.settings.limits(), launcher.known.is_empty());
        let file = std::path::absolute(&run.entry.path).ok();
        let key = format!("{terms:?} {file:?} {settings:?} {plan_text}");
        if let Some(pass) = self.passed.find(&system, &key, &launcher.executor) {
            launcher.store_inputs()?;
            return Ok(Arrived::finished(pass.record, request, pass.bill));
        }
        let mut is_complete = true;
        let record = regression::sweep_attempts(plan, settings, &launcher.known, |number| {
            if number > 0 && self.deadline.is_some_and(|deadline| unix_ms() >= deadline) {
                return Ok(None);
            }
            request.task.attempt = Some(number);
            let started =
                launcher.start(&request, if number == 0 { recheck } else { Recheck::No })?;
            let settled = launcher.finish(started, Scope::Alone)?;
            bill.add(settled.bill);
            let run = settled.run;
            // A variation that has reached a limit may finish, and fail, another time.
            is_complete &= !run.record.digest.is_empty();
            Ok(Some(run.record))
        })?;
        if let Some(record) = record.as_ref().filter(|_| is_complete) {
            self.passed
                .store(&system, &key, record, &bill, &launcher.executor);
        }
        // A new failure is that of the last attempt.
        Ok(record.map_or(Arrived::OutOfTime, |record| {
            Arrived::finished(record, request, bill)
        }))
    }

    /// Returns the plan and the settings of `run` if it is a regression. An error in the file is
    /// left for the worker to report.
    pub(super) fn regression(&self, run: &ScheduledRun<'_>) -> Option<LoadedRegression> {
        run.entry.plan.as_ref()?;
        let systems = self.launcher.executor.systems();
        let loaded = scenario::load_unmeasured(&run.entry.path, self.bugs, systems).ok()?;
        let settings = regression::settings(&loaded, &run.entry.path)?;
        Some(LoadedRegression {
            plan: loaded.plan(0),
            settings,
        })
    }
}
