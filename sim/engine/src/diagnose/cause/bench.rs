//! The series of experiments on one violation.

use super::{
    Investigation,
    jobs::{ObserveJob, Observed, OutputJob, Question, SaveCauseJob},
};
use crate::{
    Error,
    lab::{
        budget::round_cpu_s,
        executor::Executor,
        experiment::{Experiment, Timings},
        series::{Halt, Series},
        work::{Cost, metered},
    },
    violation::Target,
};
use squall_report::{Cause, LogTemplates};
use squall_scenario::Plan;
use std::{path::Path, sync::Arc};

/// A plan, and its run with the violation.
#[derive(Clone)]
pub(super) struct FailedPlan {
    pub(super) plan: Plan,
    pub(super) run: Arc<Observed>,
}

/// The experiments on one violation so far.
#[derive(Default)]
pub(super) struct Notes {
    series: Series<String, Observed>,
    /// The plans that did not have the violation.
    passing: Vec<Plan>,
    /// The plan with the least work and its run, once those experiments have ended.
    pub(super) cheapest: Option<FailedPlan>,
    pub(super) runs: u32,
    /// The work that has counted towards a [ration](Bench::ration).
    rationed: u64,
}

pub(super) struct Bench<'a> {
    pub(super) executor: &'a Executor<'a>,
    pub(super) target: &'a Target,
    /// Given the cost of this bench so far, returns whether another run may start.
    may_run: &'a dyn Fn(Cost) -> bool,
    /// See [`ObserveJob::alike`].
    pub(super) alike: Option<String>,
    /// If true, any violation of the target's kind counts, whatever its symptom or crash.
    pub(super) is_broad: bool,
    /// If true, no run waits for a late recovery.
    skips_overtime: bool,
    /// If true, a failing run comes with its history.
    pub(super) wants_history: bool,
    /// The work after which no further run starts, while the experiments are on optional details.
    pub(super) ration: Option<u64>,
    pub(super) notes: &'a mut Notes,
    /// The cost that `notes` had at the start.
    earlier: Cost,
    /// True once `may_run` has prevented a run.
    pub(super) is_paused: bool,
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
        may_run: &'a dyn Fn(Cost) -> bool,
        notes: &'a mut Notes,
    ) -> Bench<'a> {
        Bench {
            executor,
            target,
            may_run,
            alike: None,
            is_broad: false,
            skips_overtime: false,
            wants_history: false,
            ration: None,
            earlier: notes.series.cost,
            notes,
            is_paused: false,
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
    ) -> Result<Arc<Observed>, Halt> {
        let question = if self.wants_history {
            Question::History
        } else {
            Question::Fails
        };
        self.execute(experiment.into(), question)
    }

    /// Runs `plan` from scratch for a question that is not whether it fails.
    pub(super) fn query(&mut self, plan: &Plan, question: Question) -> Result<Arc<Observed>, Halt> {
        self.execute(plan.clone().into(), question)
    }

    pub(super) fn fails(&mut self, experiment: impl Into<Experiment>) -> Result<bool, Halt> {
        Ok(self.observe(experiment)?.fails())
    }

    /// Runs `experiment`, and returns the observations that `question` selects.
    pub(super) fn execute(
        &mut self,
        mut experiment: Experiment,
        question: Question,
    ) -> Result<Arc<Observed>, Halt> {
        if self.skips_overtime {
            experiment.plan = experiment.plan.without_overtime();
        }
        let is_check = matches!(question, Question::Fails | Question::History);
        let key = format!(
            "{:?} {} {:?} {}",
            (!is_check).then_some(&question),
            self.is_broad,
            experiment.change,
            experiment.plan.to_yaml_text()
        );
        let job = ObserveJob {
            target: if self.is_broad {
                self.target.violation.clone().into()
            } else {
                self.target.clone()
            },
            change: experiment.change.clone(),
            question,
            alike: self.alike.clone(),
        };
        let used = self.used();
        let notes = &mut *self.notes;
        let is_rationed_out = self.ration.is_some_and(|ration| notes.rationed >= ration);
        let may_start = || {
            if is_rationed_out {
                return false;
            }
            self.is_paused |= !(self.may_run)(used);
            !self.is_paused
        };
        notes.series.run(key, may_start, || {
            let (observed, spent) = metered(|| self.executor.run(job, &experiment.plan));
            let observed = Observed {
                work: spent.own,
                ..observed?
            };
            if !observed.fails() && is_check && experiment.change.is_empty() {
                notes.passing.push(experiment.plan);
            }
            notes.runs += 1;
            notes.rationed += self.ration.map_or(0, |_| observed.work);
            let cpu_s = observed.cpu_s;
            Ok((observed, cpu_s))
        })
    }

    /// Returns the cost of the runs of this bench.
    pub(super) fn used(&self) -> Cost {
        self.notes.series.cost - self.earlier
    }

    /// Adds the code behind the failure to the cause of `found`, and saves its run
    /// in `dir`. The cause holds without either.
    pub(super) fn conclude(&mut self, found: &mut Investigation, dir: Option<&Path>) {
        let job = SaveCauseJob {
            target: self.target.clone(),
            passing_output: dir.and_then(|_| self.passing_output(&found.plan)),
            cause: found.cause.clone(),
            dir: dir.map(Into::into),
        };
        if let Ok(code) = self
            .notes
            .series
            .count(|| self.executor.run(job, &found.plan))
        {
            self.notes.runs += 1;
            found.cause.is_saved = code.is_some() && dir.is_some();
            found.cause.code = code.unwrap_or_default();
            self.charge(&mut found.cause);
        }
    }

    /// Returns the output of the passing run whose faults are the most like those of `failing`.
    fn passing_output(&mut self, failing: &Plan) -> Option<LogTemplates> {
        let pack = self.executor.systems().get(&failing.system).ok()?;
        let shared = |plan: &&Plan| {
            plan.faults
                .iter()
                .filter(|fault| failing.faults.contains(fault))
                .count()
        };
        let closest = self
            .notes
            .passing
            .iter()
            .max_by_key(shared)
            .filter(|_| pack.runs_binaries())?;
        let run = || self.executor.run(OutputJob, closest);
        let templates = self.notes.series.count(run).ok()?;
        self.notes.runs += 1;
        templates
    }

    /// Notes the cost so far in `cause`.
    pub(super) fn charge(&self, cause: &mut Cause) {
        cause.runs = self.notes.runs;
        cause.cpu_s = round_cpu_s(self.notes.series.cost.cpu_s);
    }

    /// Returns the first error of an experiment.
    pub(super) fn finish(self) -> Result<(), Error> {
        self.notes.series.error.take().map_or(Ok(()), Err)
    }
}
