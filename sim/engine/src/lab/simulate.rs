//! Simulates a plan in this process, from the latest state that it shares with an earlier run.

use super::{
    change::Change,
    executor::clones::{Cloned, Record},
    work,
};
use crate::{Error, Systems};
use squall_history::{IncidentKind, SimTime, incidents};
use squall_machine::StackLog;
use squall_report::RunStatus;
use squall_run::{
    ContinueFn, Pack, PacketCapture, Run, RunOptions, RunSnapshot, Traffic, run_with_traffic,
};
use squall_scenario::Plan;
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

/// Runs `plan` in a clone of its setup phase, if that is possible.
pub(crate) fn after_setup(
    plan: &Plan,
    change: &Change,
    should_continue: Option<ContinueFn>,
    record: Record,
    pack: &Arc<dyn Pack>,
    systems: &Systems,
) -> Option<Cloned> {
    let mut branch = change.branch(plan);
    branch.should_continue = should_continue;
    systems.clones().run(branch, record, pack)
}

/// Runs an experiment until a function from `monitor` stops it. See [`squall_run::Branch::by_phases`].
pub(crate) fn monitored(
    plan: &Plan,
    change: &Change,
    monitor: &dyn Fn() -> ContinueFn,
    by_phases: bool,
    systems: &Systems,
) -> Result<Run, Error> {
    let pack = systems.get(&plan.system)?;
    let clones = systems.clones();
    let branch = || {
        let mut branch = change.branch(plan);
        branch.should_continue = Some(monitor());
        branch.by_phases = by_phases;
        branch
    };
    let whole = || match plan
        .has_setup_phase()
        .then(|| clones.run(branch(), Record::Nothing, &pack))
        .flatten()
    {
        Some(cloned) => Ok(cloned.run),
        None if by_phases => {
            let run = || squall_run::run_by_phases(plan, pack.clone(), monitor());
            Ok(work::from_start(run)?)
        }
        None => {
            let mut options = change.options();
            options.should_continue = Some(monitor());
            Ok(from_start(plan, pack.clone(), options)?.0)
        }
    };
    let can_pause = pack.runs_binaries() && pack.may_share_process() && clones.is_enabled();
    match change.reseed.filter(|_| can_pause) {
        Some((at, _)) => clones.prefix.run(branch(), at, &pack, &whole),
        None => whole(),
    }
}

/// Runs an experiment whose history is not checked. Fails if it does not finish.
pub(crate) fn unchecked(plan: &Plan, change: &Change, systems: &Systems) -> Result<Run, Error> {
    let pack = systems.get(&plan.system)?;
    let run = match systems
        .clones()
        .run(change.branch(plan), Record::Nothing, &pack)
    {
        Some(cloned) => cloned.run,
        None => from_start(plan, pack, change.options())?.0,
    };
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
