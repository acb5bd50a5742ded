//! The runs that experiments consist of.

use super::Experiment;
use crate::{
    Error, Systems, build_info, history, inputs,
    lab::{
        change::Change,
        executor::{Executor, Job, job_cpu_s},
        work,
    },
    later::{THOROUGH, add_later_violations},
    run::{CheckedRun, Recording, run_changed},
    violation::{Failure, Selection, Target},
};
use digest_io::IoWrapper;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use squall_history::History;
use squall_judge::{EARLY_FAULTS, check_fault_times, without_minimization};
use squall_report::{Examined, RunResult};
use squall_scenario::Plan;
use std::{fs, io};

/// Runs `experiment`, and returns whether the violation occurred.
pub(crate) fn occurs(
    executor: &Executor<'_>,
    target: &Target,
    experiment: &Experiment,
) -> Result<bool, Error> {
    let job = DetectJob {
        target: target.clone(),
        change: experiment.change.clone(),
    };
    executor.run(job, &experiment.plan)
}

/// The job of [`occurs`]. It ends the run as soon as the answer is known.
#[derive(Serialize, Deserialize)]
pub(crate) struct DetectJob {
    target: Target,
    change: Change,
}

impl Job for DetectJob {
    const NAME: &'static str = "detect";
    type Output = bool;

    fn execute(self, plan: &Plan, systems: &Systems) -> Result<bool, Error> {
        let DetectJob { target, change } = self;
        Ok(target.detect(plan, &change, systems)?.is_some())
    }
}

/// Runs `plan`, and returns the violation that `selection` chooses, along with the run's history.
/// Returns `None` if the run has no such violation.
pub(crate) fn find_failure(
    executor: &Executor<'_>,
    plan: &Plan,
    selection: Selection,
) -> Result<Option<(Failure, History)>, Error> {
    let job = FindFailureJob(selection.clone());
    let own = FindFailureJob(selection);
    // Without a worker, the history need not be encoded and decoded.
    if let Some(found) = executor.in_process(plan, move |plan, systems| own.find(plan, systems)) {
        return found;
    }
    let Some((failure, lines)) = executor.run(job, plan)? else {
        return Ok(None);
    };
    let pack = executor.systems().get(&plan.system)?;
    Ok(Some((failure, history::decode(&lines, &*pack)?)))
}

/// The job of [`find_failure`].
#[derive(Serialize, Deserialize)]
pub(crate) struct FindFailureJob(Selection);

impl FindFailureJob {
    fn find(self, plan: &Plan, systems: &Systems) -> Result<Option<(Failure, History)>, Error> {
        let checked = run_changed(plan, &Change::default(), systems)?;
        let Some(mut failure) = self.0.choose(plan, &checked) else {
            return Ok(None);
        };
        let (witness, history) = (failure.target.find(&checked), checked.run.history);
        failure.logs = witness.and_then(|witness| squall_report::logs_picture(&history, &witness));
        Ok(Some((failure, history)))
    }
}

impl Job for FindFailureJob {
    const NAME: &'static str = "find-failure";
    type Output = Option<(Failure, String)>;

    fn execute(self, plan: &Plan, systems: &Systems) -> Result<Self::Output, Error> {
        let found = self.find(plan, systems)?;
        Ok(found.map(|(failure, history)| (failure, history::encode(&history))))
    }
}

/// Returns true if the bug of `plan` may be in the service's startup, so that an attempt counts even
/// if all its faults are early.
pub fn may_test_startup(plan: &Plan) -> bool {
    !plan
        .regression
        .iter()
        .any(|settings| settings.after_startup)
}

/// Returns the ids of the steps without a fault that have waited in vain.
pub(crate) fn failed_waits(report: &squall_report::RunReport) -> impl Iterator<Item = String> {
    let missed = report.facts.missed.iter();
    missed
        .filter(|fault| fault.kind == squall_scenario::WAIT_KIND)
        .map(|fault| fault.id.clone())
}

/// Returns the result of a run of a plan that is known to have exposed a bug. Its `named` field also
/// has the generated ids of faults, so that two faults of one kind can be distinguished.
pub(crate) fn attempt_result(plan: &Plan, checked: &CheckedRun) -> RunResult {
    let mut result = RunResult::of(&checked.report, &checked.run.history);
    result.examined = Examined::of(&checked.run.history);
    for fault in checked.report.facts.faults.keys() {
        result.named.entry(fault.id.clone()).or_insert(1);
    }
    (result.missed).extend(failed_waits(&checked.report));
    if may_test_startup(plan) {
        result.allow_early_faults();
    }
    result
}

/// The result of a run, and what identifies the code that produced it.
#[derive(Serialize, Deserialize)]
pub(crate) struct OwnRun {
    pub(crate) result: RunResult,
    /// A hash of the history, the system's environment and the system calls. It is `None` if the run was not recorded.
    observed: Option<String>,
}

impl OwnRun {
    /// Describes a run that `recording` has recorded from its start.
    pub(crate) fn recorded(plan: &Plan, checked: &CheckedRun, recording: &Recording) -> OwnRun {
        let observe = || -> io::Result<String> {
            let calls = tempfile::NamedTempFile::new()?;
            recording.write_calls(calls.path())?;
            let pack = &checked.pack;
            let mut hasher = IoWrapper(Sha256::new());
            let environment = inputs::environment(std::iter::once(pack));
            serde_json::to_writer(&mut hasher, &(&checked.run.digest, environment))?;
            io::copy(&mut fs::File::open(calls.path())?, &mut hasher)?;
            Ok(hex::encode(hasher.0.finalize()))
        };
        OwnRun {
            observed: observe().ok(),
            ..OwnRun::unrecorded(plan, checked)
        }
    }

    #[cfg(test)]
    pub(crate) fn made_up(result: RunResult) -> OwnRun {
        let observed = None;
        OwnRun { result, observed }
    }

    fn unrecorded(plan: &Plan, checked: &CheckedRun) -> OwnRun {
        let mut result = attempt_result(plan, checked);
        if check_fault_times(&checked.run.history).is_some() {
            result.events.insert(EARLY_FAULTS.to_string(), 1);
        }
        let observed = None;
        OwnRun { result, observed }
    }

    /// Returns a hash that identifies this run of `plan`, and the build that made it.
    pub(super) fn identity(&self, plan: &Plan) -> Option<String> {
        let observed = self.observed.as_ref()?;
        let build = &build_info::current().fingerprint;
        let lock = build_info::LOCK_HASH;
        let plan = plan.to_yaml_text();
        let all = format!("{observed} {build} {lock} {plan}");
        Some(hex::encode(Sha256::digest(all)))
    }
}

/// A job that runs a plan to its end with all of its checkers. If all faults were early, the
/// result's events include [`EARLY_FAULTS`].
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct ResultJob {
    change: Change,
    /// If true, the result also has the violations that follow the first one of each checker.
    finds_later: bool,
    start: Start,
}

#[derive(Clone, Copy, Serialize, Deserialize)]
enum Start {
    /// In a clone, if possible.
    Clone,
    /// From scratch, without a change.
    Scratch,
    /// Like [`Start::Scratch`], with a [`Recording`].
    Recorded,
}

impl ResultJob {
    pub(super) fn new(change: Change, finds_later: bool) -> ResultJob {
        ResultJob {
            change,
            finds_later,
            start: Start::Clone,
        }
    }

    /// Returns the same job without a clone, unless it has a change.
    pub(super) fn without_clone(self) -> Option<ResultJob> {
        let start = Start::Scratch;
        self.change
            .is_empty()
            .then_some(ResultJob { start, ..self })
    }

    pub(super) fn recorded(finds_later: bool) -> ResultJob {
        ResultJob {
            start: Start::Recorded,
            ..ResultJob::new(Change::default(), finds_later)
        }
    }
}

impl Job for ResultJob {
    const NAME: &'static str = "result";
    type Output = OwnRun;

    fn execute(self, plan: &Plan, systems: &Systems) -> Result<OwnRun, Error> {
        let recording = match self.start {
            Start::Recorded => Recording::new(plan, systems)?,
            Start::Clone | Start::Scratch => Recording::default(),
        };
        let run = || match self.start {
            Start::Clone => run_changed(plan, &self.change, systems),
            Start::Scratch | Start::Recorded => recording.run_until(plan, None, systems),
        };
        // A known failure is recognized by its summary, which minimization can change.
        let (checked, spent) = work::metered(|| {
            if self.finds_later {
                run()
            } else {
                without_minimization(run)
            }
        });
        let checked = checked?;
        let mut run = match self.start {
            Start::Recorded => OwnRun::recorded(plan, &checked, &recording),
            Start::Clone | Start::Scratch => OwnRun::unrecorded(plan, &checked),
        };
        if self.finds_later {
            add_later_violations(&mut run.result, &checked, THOROUGH);
        }
        run.result.cpu_s = job_cpu_s(run.result.cpu_s);
        run.result.work = spent.own;
        Ok(run)
    }
}
