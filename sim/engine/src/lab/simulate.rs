//! Simulates a plan in this process, from the latest state that it shares with an earlier run.

use super::{
    change::Change,
    executor::clones::{Cloned, NotCloned, Record, Request},
    probe, work,
};
use crate::{Error, Systems};
use squall_history::{IncidentKind, SimTime, incidents};
use squall_machine::StackLog;
use squall_report::RunStatus;
use squall_run::{
    Branch, CallSurvey, ContinueFn, Pack, PacketCapture, Run, RunOptions, RunSnapshot, Traffic,
    run_with_traffic,
};
use squall_scenario::{
    Plan,
    probe::{Observed, Stop},
};
use std::sync::Arc;

/// Runs `plan` without a clone, as a final result or a recording needs.
pub(crate) fn from_start(
    plan: &Plan,
    pack: Arc<dyn Pack>,
    options: RunOptions,
) -> Result<(Run, Traffic), Error> {
    Ok(work::from_start(|| run_with_traffic(plan, pack, options))?)
}

/// Like [`from_start`], and returns the state at the time `at`.
pub(crate) fn up_to(
    plan: &Plan,
    pack: Arc<dyn Pack>,
    at: SimTime,
    stacks: Option<Arc<StackLog>>,
) -> Result<(Run, Option<RunSnapshot>), Error> {
    let run = || squall_run::run_to_with_stacks(plan, pack, at, stacks);
    Ok(work::from_start(run)?)
}

/// Like [`from_start`], and returns all packets.
pub(crate) fn captured(plan: &Plan, pack: Arc<dyn Pack>) -> Result<(Run, PacketCapture), Error> {
    Ok(work::from_start(|| squall_run::run_captured(plan, pack))?)
}

/// Makes a run in a clone, if that is possible.
pub(crate) fn in_clone(request: Request<'_>, systems: &Systems) -> Result<Cloned, NotCloned> {
    let pack = systems
        .get(&request.plan.system)
        .map_err(|_| NotCloned::Impossible)?;
    systems.clones().run(request, &pack)
}

/// Runs an experiment until a function from `monitor` stops it. See [`squall_run::Branch::by_phases`].
pub(crate) fn monitored(
    plan: &Plan,
    change: &Change,
    monitor: &dyn Fn() -> Option<ContinueFn>,
    by_phases: bool,
    systems: &Systems,
) -> Result<Run, Error> {
    let pack = systems.get(&plan.system)?;
    let clones = systems.clones();
    if plan.has_setup_phase() || pack.runs_binaries() {
        let request = Request {
            should_continue: monitor(),
            by_phases,
            ..Request::new(plan, change)
        };
        if let Ok(cloned) = clones.run(request, &pack) {
            return Ok(cloned.run);
        }
    }
    let mut branch = change.branch(plan);
    branch.should_continue = monitor();
    branch.by_phases = by_phases;
    let (run, past) = work::from_start_without(
        || squall_run::run_branch(branch, pack.clone()),
        |result| {
            result
                .as_ref()
                .map_or(0, |(_, past)| change.free_work(past))
        },
    )?;
    if let Some(course) = clones.course(plan, change, &*pack) {
        clones.remember(course, past);
    }
    Ok(run)
}

/// Runs `branch` in a clone, as an experiment would, and returns the time of the checkpoint that an
/// earlier run had left for it. That is 0 without one. Returns `None` if it needs a run from scratch.
pub fn run_in_branch(mut branch: Branch, systems: &Systems) -> Option<(Run, SimTime)> {
    let change = Change::of(&branch);
    let request = Request {
        should_continue: branch.should_continue.take(),
        by_phases: branch.by_phases,
        ..Request::new(&branch.plan, &change)
    };
    let cloned = in_clone(request, systems).ok()?;
    Some((cloned.run, cloned.start))
}

/// Runs a probe until its rule `stop` ends it.
pub(crate) fn probe(plan: &Plan, stop: Stop, systems: &Systems) -> Result<Observed, Error> {
    let pack = systems.get(&plan.system)?;
    // The tests may run in the setup phase, which a survey must then include.
    if pack.may_share_process() && !plan.runs_test() && plan.resend().is_none() {
        let change = Change::default();
        let request = Request {
            record: Record::Probe(stop.clone()),
            ..Request::new(plan, &change)
        };
        if let Some(observed) = in_clone(request, systems)
            .ok()
            .and_then(|cloned| cloned.observed)
        {
            return Ok(observed);
        }
    }
    let survey = Arc::new(CallSurvey::default());
    let branch = probe::branch(plan, stop.clone(), survey.clone());
    let mut options = RunOptions::default();
    options.calls = Some(survey.clone());
    options.until = branch.until;
    options.should_continue = branch.should_continue;
    options.set_trial(branch.trial);
    let (run, _) = from_start(plan, pack.clone(), options)?;
    Ok(probe::observe(plan, &stop, &run, &survey, &*pack))
}

/// Runs an experiment whose history is not checked. Fails if it does not finish.
pub(crate) fn unchecked(plan: &Plan, change: &Change, systems: &Systems) -> Result<Run, Error> {
    let run = monitored(plan, change, &|| None, false, systems)?;
    require_finished(&run).map(|()| run)
}

/// Fails if `run`, or a rerun that its verdict needs, was cut short or aborted. It then cannot show
/// that anything is absent.
pub(crate) fn require_finished(run: &Run) -> Result<(), Error> {
    // Only the summary of the assertions and the end can follow an abort.
    let mut last = incidents(run.history.iter().rev().take(3)).map(|(_, _, incident)| incident);
    let reason = match last.find(|incident| incident.kind == IncidentKind::Aborted) {
        Some(abort) => abort.message,
        None if run.overflowed => "its history was too long".to_string(),
        None => return Ok(()),
    };
    Err(Error::Unfinished {
        status: RunStatus::Unknown,
        reason,
        cpu_s: run.cpu.as_secs_f64(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_history::{Entry, EntryKind, Incident, NodeId, Notice, Party};

    #[test]
    fn an_aborted_or_truncated_run_shows_no_absence() {
        let incident = |kind| {
            let incident = Incident::new(kind, "why".to_string(), vec![]);
            let host = Party::Node(NodeId(1));
            Notice::Incident { host, incident }.into()
        };
        for (what, overflowed, is_finished) in [
            (EntryKind::End, false, true),
            (incident(IncidentKind::FailedCommand), false, true),
            (incident(IncidentKind::Aborted), false, false),
            (EntryKind::End, true, false),
        ] {
            let t = SimTime(0);
            let run = Run {
                history: vec![Entry { t, what }],
                digest: String::new(),
                sim: Default::default(),
                cpu: Default::default(),
                overflowed,
                stopped: false,
            };
            assert_eq!(require_finished(&run).is_ok(), is_finished, "{run:?}");
        }
    }
}
