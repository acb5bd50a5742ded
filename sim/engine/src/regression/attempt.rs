//! Runs and checks a plan under numbered timing seeds.

use crate::{
    Error, Systems,
    budget::Budget,
    isolate::{Job, job_cpu_s},
    later::{THOROUGH, add_later_violations},
    parallel,
    run::{differs_from_clone, run_once, run_with_overrides},
    violation::timing_seed,
};
use serde::{Deserialize, Serialize};
use squall_judge::{EARLY_FAULTS, check_fault_times, without_minimization};
use squall_report::{Record, RunReport, RunStatus};
use squall_scenario::Plan;
use std::{fmt, ops::Range};

/// The number of attempts that each have their own setup phase, and the number of later attempts
/// that share one. The phase may decide whether a bug occurs, for example by electing the leader.
const ATTEMPTS_PER_SETUP: u64 = 8;

/// Returns the plan of the attempt with this number. Attempt 0 is the plan itself.
pub fn attempt_plan(plan: &Plan, number: u64) -> Plan {
    let setup = match number {
        0 => return plan.clone(),
        1..ATTEMPTS_PER_SETUP => number,
        _ => number - number % ATTEMPTS_PER_SETUP,
    };
    plan.with_world_seed(timing_seed(number))
        .with_setup_seed(timing_seed(setup))
}

/// Returns the record of an attempt. Unlike that of other runs, its `named` field also has the
/// generated ids of faults, so that two faults of one kind can be distinguished.
pub fn attempt_record(report: &RunReport) -> Record {
    let mut record = Record::of(report, report.canary.as_deref());
    for fault in report.facts.faults.keys() {
        record.named.entry(fault.id.clone()).or_insert(1);
    }
    record
}

/// Returns true if the bug of `plan` may be in the service's startup, so that an attempt counts even
/// if all its faults are early.
pub fn may_test_startup(plan: &Plan) -> bool {
    !plan
        .regression
        .iter()
        .any(|settings| settings.after_startup)
}

/// The progress of a command that tries timing seeds. It displays as one line.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct AttemptProgress {
    /// The number of runs so far.
    pub runs: usize,
    /// The CPU-seconds used so far.
    pub cpu_s: f64,
}

impl fmt::Display for AttemptProgress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { runs, cpu_s } = self;
        write!(f, "trying timings: {runs} runs, {cpu_s:.0} CPU-seconds")
    }
}

/// Runs attempts in parallel, and counts them.
pub(crate) struct Attempts<'a> {
    systems: &'a Systems,
    pub(crate) jobs: usize,
    pub(crate) runs: usize,
    pub(crate) job: AttemptJob,
    /// The fingerprints of the failures that have also been run from scratch.
    confirmed: Vec<Option<String>>,
    on_progress: &'a (dyn Fn(AttemptProgress) + Sync),
}

impl<'a> Attempts<'a> {
    pub(crate) fn new(
        systems: &'a Systems,
        jobs: usize,
        on_progress: &'a (dyn Fn(AttemptProgress) + Sync),
    ) -> Attempts<'a> {
        Attempts {
            systems,
            jobs: jobs.max(1),
            runs: 0,
            job: AttemptJob::default(),
            confirmed: Vec::new(),
            on_progress,
        }
    }

    /// Runs `plans`, and returns their records in order. The list is shorter if the work was
    /// cancelled.
    pub(crate) fn run(&mut self, plans: &[Plan], budget: Budget<'_>) -> Result<Vec<Record>, Error> {
        let run = |plan: &Plan| self.job.run_cancellable(plan, self.systems, budget.cancel);
        let results = parallel::map(plans, self.jobs, run).into_iter();
        let finished = results.take_while(|result| !matches!(result, Err(Error::Interrupted)));
        let mut records = finished.collect::<Result<Vec<_>, _>>()?;
        for (plan, record) in plans.iter().zip(&mut records) {
            self.confirm(plan, record, budget)?;
        }
        self.runs += records.len();
        let (runs, cpu_s) = (self.runs, budget.used_s());
        (self.on_progress)(AttemptProgress { runs, cpu_s });
        Ok(records)
    }

    /// Repeats a clone's failure from scratch if it is new, and replaces `record` if the runs differ.
    fn confirm(
        &mut self,
        plan: &Plan,
        record: &mut Record,
        budget: Budget<'_>,
    ) -> Result<(), Error> {
        let clones = self.systems.clones();
        let is_new =
            record.verdict == RunStatus::Invalid && !self.confirmed.contains(&record.fingerprint);
        if !(is_new && plan.has_setup_phase() && clones.is_enabled()) {
            return Ok(());
        }
        let job = AttemptJob {
            from_scratch: true,
            ..self.job
        };
        match job.run_cancellable(plan, self.systems, budget.cancel) {
            Ok(again) if again.digest == record.digest => self.confirmed.push(again.fingerprint),
            Ok(again) => {
                clones.disable(&differs_from_clone(&again.seed));
                *record = again;
            }
            Err(Error::Interrupted) => {}
            Err(error) => return Err(error),
        }
        Ok(())
    }

    /// Runs those of the attempts `numbers` that are not yet in `records`, until `is_done` returns
    /// true or the budget is spent. The number of jobs does not affect where `is_done` stops.
    pub(crate) fn extend(
        &mut self,
        records: &mut Vec<Record>,
        plan: &Plan,
        numbers: Range<u64>,
        budget: Budget<'_>,
        is_done: impl Fn(&[Record]) -> bool,
    ) -> Result<(), Error> {
        loop {
            let next = numbers.clone().skip(records.len()).take(self.jobs);
            let plans: Vec<Plan> = next.map(|number| attempt_plan(plan, number)).collect();
            if plans.is_empty() || is_done(records) || budget.is_spent() {
                return Ok(());
            }
            for record in self.run(&plans, budget)? {
                if !is_done(records) {
                    records.push(record);
                }
            }
        }
    }
}

/// A job that runs a plan to its end with all of its checkers. If all faults were early, the
/// record's events include [`EARLY_FAULTS`].
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub(crate) struct AttemptJob {
    /// If true, the record also has the violations that follow the first one of each checker.
    pub(crate) finds_later_violations: bool,
    /// If true, no clone is used.
    from_scratch: bool,
}

impl Job for AttemptJob {
    const NAME: &'static str = "attempt";
    type Output = Record;

    fn execute(self, plan: &Plan, systems: &Systems) -> Result<Record, Error> {
        let run = || match self.from_scratch {
            true => run_once(plan, systems),
            false => run_with_overrides(plan, Default::default(), None, systems),
        };
        // A known failure is recognized by its summary, which minimization can change.
        let result = match self.finds_later_violations {
            true => run(),
            false => without_minimization(run),
        };
        let mut record = match result {
            Err(Error::Aborted(aborted)) => {
                aborted.to_record(&plan.name, plan.seed.as_deref().unwrap_or_default())
            }
            result => {
                let checked = result?;
                let mut record = attempt_record(&checked.report);
                if may_test_startup(plan) {
                    record.allow_early_faults();
                }
                if check_fault_times(&checked.run.history).is_some() {
                    record.events.insert(EARLY_FAULTS.to_string(), 1);
                }
                if self.finds_later_violations {
                    add_later_violations(&mut record, &checked, THOROUGH);
                }
                record
            }
        };
        record.cpu_s = job_cpu_s(record.cpu_s);
        Ok(record)
    }
}
