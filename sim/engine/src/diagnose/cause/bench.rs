//! Runs the experiments on one violation, one at a time, and counts their cost.

use super::{
    Investigation,
    jobs::{ObserveJob, Observed, OutputJob, SaveCauseJob},
};
use crate::{
    Error,
    lab::{
        budget::round_cpu_s,
        executor::Executor,
        experiment::{Experiment, Timings},
    },
    violation::Target,
};
use squall_report::internal::{Cause, LogTemplates};
use squall_scenario::Plan;
use std::{collections::BTreeMap, path::Path, rc::Rc};

/// The most runs for one violation, however large the budget is.
const RUNS_MAX: u32 = 120;

/// The budget is spent, or the experiments cannot continue.
pub(super) struct Stopped;

pub(super) struct Bench<'a> {
    executor: &'a Executor<'a>,
    target: &'a Target,
    /// Given the CPU-seconds that this bench has used, returns whether another run may start.
    may_run: &'a dyn Fn(f64) -> bool,
    /// See [`ObserveJob::alike`].
    pub(super) alike: Option<String>,
    /// If true, any violation of the target's kind counts, whatever its symptom or crash.
    pub(super) is_broad: bool,
    /// If true, no run waits for a late recovery.
    skips_overtime: bool,
    results: BTreeMap<String, Rc<Observed>>,
    /// The plans that did not have the violation.
    passing: Vec<Plan>,
    error: Option<Error>,
    runs: u32,
    pub(super) cpu_s: f64,
}

/// Returns `plan` under the timing `number`. Timing 0 is its own.
pub(super) fn under(plan: &Plan, number: u64) -> Plan {
    let experiment = Experiment::from(plan.clone());
    experiment.under(Timings::AfterSetup, number).plan
}

impl<'a> Bench<'a> {
    pub(super) fn new(
        executor: &'a Executor<'a>,
        target: &'a Target,
        may_run: &'a dyn Fn(f64) -> bool,
    ) -> Bench<'a> {
        Bench {
            executor,
            target,
            may_run,
            alike: None,
            is_broad: false,
            skips_overtime: false,
            results: BTreeMap::new(),
            passing: Vec::new(),
            error: None,
            runs: 0,
            cpu_s: 0.0,
        }
    }

    /// Lets runs skip the overtime, if that cannot make them fail. A service that keeps crashing
    /// spends most of a run there.
    pub(super) fn skip_overtime(&mut self, plan: &Plan, is_wanted: bool) {
        self.skips_overtime = is_wanted
            && self.target.violation.checker != "liveness"
            && plan.command_host().is_none();
    }

    /// Runs `experiment`, unless it has run before.
    pub(super) fn observe(
        &mut self,
        experiment: impl Into<Experiment>,
    ) -> Result<Rc<Observed>, Stopped> {
        self.execute(experiment.into(), false)
    }

    /// Like [`Bench::observe`], with the lost file operations.
    pub(super) fn observe_losses(&mut self, plan: &Plan) -> Result<Rc<Observed>, Stopped> {
        self.execute(plan.clone().into(), true)
    }

    pub(super) fn fails(&mut self, experiment: impl Into<Experiment>) -> Result<bool, Stopped> {
        Ok(self.observe(experiment)?.fails())
    }

    fn execute(&mut self, mut it: Experiment, lists_losses: bool) -> Result<Rc<Observed>, Stopped> {
        if self.skips_overtime {
            it.plan = it.plan.without_overtime();
        }
        let key = format!(
            "{lists_losses} {} {:?} {}",
            self.is_broad,
            it.overrides,
            it.plan.to_yaml_text()
        );
        if let Some(result) = self.results.get(&key) {
            return Ok(result.clone());
        }
        if self.runs >= RUNS_MAX || self.error.is_some() || !(self.may_run)(self.cpu_s) {
            return Err(Stopped);
        }
        let job = ObserveJob {
            target: match self.is_broad {
                true => self.target.violation.clone().into(),
                false => self.target.clone(),
            },
            overrides: it.overrides,
            lists_losses,
            alike: self.alike.clone(),
        };
        let observed = match self.executor.run(job, &it.plan) {
            Ok(observed) => observed,
            // An aborted run has no verdict. As a cure, it could make a new bug pass for a known one.
            Err(Error::Aborted(aborted)) if !aborted.lacks_file => return Err(Stopped),
            Err(Error::Interrupted) => return Err(Stopped),
            // A run that exceeds a limit proves nothing, and must not count as a cure.
            Err(Error::Unfinished { cpu_s, .. }) => {
                self.cpu_s += cpu_s;
                return Err(Stopped);
            }
            Err(error) => {
                self.error = Some(error);
                return Err(Stopped);
            }
        };
        if !observed.fails() && !lists_losses && it.overrides == Default::default() {
            self.passing.push(it.plan);
        }
        self.runs += 1;
        self.cpu_s += observed.cpu_s;
        Ok(self.results.entry(key).or_insert(observed.into()).clone())
    }

    /// Saves the run of `found` below the failed run in `dir`. The cause holds without it.
    pub(super) fn save(&mut self, found: &mut Investigation, dir: &Path) {
        let job = SaveCauseJob {
            target: self.target.clone(),
            passing_output: self.passing_output(&found.plan),
            cause: found.cause.clone(),
            dir: dir.join(Cause::DIR).into(),
        };
        if let Ok((is_saved, cpu_s)) = self.executor.run(job, &found.plan) {
            (self.runs, self.cpu_s) = (self.runs + 1, self.cpu_s + cpu_s);
            found.cause.is_saved = is_saved;
            self.charge(&mut found.cause);
        }
    }

    /// Returns the output of the passing run whose faults are the most like those of `failing`.
    fn passing_output(&mut self, failing: &Plan) -> Option<LogTemplates> {
        let pack = self.executor.systems().get(&failing.system).ok()?;
        let shared = |plan: &&Plan| {
            plan.faults
                .iter()
                .filter(|it| failing.faults.contains(it))
                .count()
        };
        let closest = self
            .passing
            .iter()
            .max_by_key(shared)
            .filter(|_| pack.runs_binaries())?;
        let (templates, cpu_s) = self.executor.run(OutputJob, closest).ok()?;
        (self.runs, self.cpu_s) = (self.runs + 1, self.cpu_s + cpu_s);
        templates
    }

    /// Notes the cost so far in `cause`.
    pub(super) fn charge(&self, cause: &mut Cause) {
        (cause.runs, cause.cpu_s) = (self.runs, round_cpu_s(self.cpu_s));
    }

    /// Returns the error that stopped the experiments, if it was not a limit.
    pub(super) fn finish(self) -> Result<(), Error> {
        self.error.map_or(Ok(()), Err)
    }
}
