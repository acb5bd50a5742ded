//! Finds a crash after which waiting for a late recovery cannot change the verdict.

use crate::faults::interpreter::Interpreter;
use squall_history::{Party, SimTime};
use squall_judge::{NO_PANIC, program_findings};

/// Returns whether any crash could end the overtime. A command would take that for a failure of its
/// own, a plan that expects a violation may be waiting for just this one, and a rerun that decides
/// another run's verdict reports no crash.
pub(super) fn may_give_up(interpreter: &Interpreter) -> bool {
    let plan = &interpreter.context.plan;
    let is_rerun =
        plan.cut_off().is_some() || plan.loss_run().is_some() || plan.errors_to_measure().is_some();
    plan.has_ticks()
        && !is_rerun
        && plan.command_host().is_none()
        && plan.expect.checker().is_none()
        && (plan.checkers.is_empty() || plan.checkers.iter().any(|name| name == NO_PANIC))
}

/// Returns the time of the first violation since `healed` by a node that is down or not ready now.
pub(super) fn lasting_crash(interpreter: &Interpreter, healed: SimTime) -> Option<SimTime> {
    let (context, membership) = (&interpreter.context, &interpreter.membership);
    let mut down = membership.members();
    down.retain(|id| {
        !context.machine.is_running(context.machine.node(*id)) || membership.is_starting(*id)
    });
    if down.is_empty() || !may_give_up(interpreter) {
        return None;
    }
    let findings = context.recorder.inspect(program_findings);
    let witnesses = findings.into_iter().map(|finding| finding.witness);
    witnesses
        .filter(|witness| {
            down.iter()
                .any(|id| witness.hosts.contains(&Party::Node(*id)))
        })
        .map(|witness| witness.at)
        .find(|at| *at >= healed)
}
