//! Restarts the nodes that have had disk errors, if their service or their file system needs this to resume.

use crate::{clients::driver::Driver, faults::interpreter::Interpreter};
use squall_effect::Effect;
use squall_history::{EntryKind, Event, EventKind, FaultRef, NodeId};
use squall_judge::{RESTART_DID_NOT_HELP, RESTART_HELPED, nodes_with_disk_errors};
use squall_machine::SimEnv;
use std::time::Duration;

/// The interval at which the result of a trial restart is checked.
const POLL: Duration = Duration::from_millis(100);

/// The event recorded when a service that claims to recover from disk errors gets no chance to.
const RECOVERY_UNTESTED: Event = Event::custom(&EventKind {
    name: "disk-recovery-untested",
    subject: None,
    about: "a node was restarted because its file system was read-only, so it did not have to \
            recover from the disk error by itself",
});

fn supports(interpreter: &Interpreter, kind: &str) -> bool {
    let profile = interpreter.context.plan.profile();
    profile.unsupported_faults.iter().all(|it| it.0 != kind)
}

/// Keeps disk errors from causing a restart or a loss of data that the system does not support.
pub(crate) fn limit_remounts(interpreter: &Interpreter) {
    let (plan, machine) = (&interpreter.context.plan, &interpreter.context.machine);
    let may_restart = supports(interpreter, "kill");
    let may_lose =
        supports(interpreter, "disk-lose-unsynced") && supports(interpreter, "disk-torn-write");
    // A cache is emptied after a power loss, but would have to start on what a remount leaves.
    let caches = plan.caches(plan.nodes());
    for id in interpreter.membership.hosts().keys() {
        let may_lose = may_lose && !caches.contains(id);
        machine.limit_remounts(machine.node(*id), may_restart, may_lose);
    }
}

/// Restarts the nodes whose file system is still read-only although their disk works again.
pub(crate) fn restart_read_only_nodes(interpreter: &Interpreter) {
    let mut nodes = interpreter.membership.started();
    nodes.retain(|id| awaits_remount(interpreter, *id) && !interpreter.damage.has_error_fault(*id));
    restart(interpreter, &nodes);
}

/// Returns whether a restart of `node` is possible, and would make its file system work again.
pub(crate) fn awaits_remount(interpreter: &Interpreter, node: NodeId) -> bool {
    let machine = &interpreter.context.machine;
    let host = machine.node(node);
    machine.awaits_remount(host)
        && machine.is_running(host)
        && !machine.was_signalled(host)
        && interpreter.membership.may_boot(node)
}

/// Returns the nodes whose running process has had disk errors.
fn affected_nodes(interpreter: &Interpreter) -> Vec<NodeId> {
    let (context, machine) = (&interpreter.context, &interpreter.context.machine);
    let mut nodes = context.recorder.inspect(|it| nodes_with_disk_errors(it));
    nodes.retain(|id| machine.is_running(machine.node(*id)));
    nodes.retain(|id| interpreter.membership.may_boot(*id));
    nodes
}

/// Returns the nodes that must be restarted before the service has to make progress.
pub(crate) fn nodes_needing_restart(interpreter: &Interpreter) -> Vec<NodeId> {
    let (context, machine) = (&interpreter.context, &interpreter.context.machine);
    let recovers = context.plan.profile().guarantees.recovers_from_disk_errors;
    // No service can recover on a file system that must be mounted again.
    let is_read_only = |id: &NodeId| machine.is_disk_read_only(machine.node(*id));
    if recovers && !interpreter.membership.started().iter().any(is_read_only) {
        return Vec::new();
    }
    let mut nodes = affected_nodes(interpreter);
    nodes.retain(|id| !recovers || is_read_only(id));
    nodes
}

/// Kills and starts the processes of `nodes`. Their hosts keep running, so no data is lost unless
/// a journal has been aborted.
pub(crate) fn restart(interpreter: &Interpreter, nodes: &[NodeId]) {
    let (context, power_loss) = (&interpreter.context, None);
    let recovers = context.plan.profile().guarantees.recovers_from_disk_errors;
    for &node in nodes {
        if recovers
            && context
                .machine
                .is_disk_read_only(context.machine.node(node))
        {
            let event = RECOVERY_UNTESTED;
            context.record(EntryKind::Event { event, node: None });
        }
        interpreter.perform(&FaultRef::heal(), Effect::Kill { node, power_loss });
        interpreter.perform(&FaultRef::heal(), Effect::Boot { node });
    }
}

/// If the service of a system file has missed the recovery deadline after disk errors, records
/// whether a restart cures it.
pub(crate) async fn try_restart(interpreter: &Interpreter, driver: &Driver<SimEnv>) {
    let context = &interpreter.context;
    let profile = context.plan.profile();
    let may_kill = supports(interpreter, "kill");
    let applies = || !driver.has_recovered() && !affected_nodes(interpreter).is_empty();
    if profile.binary.is_none() || !may_kill || !applies() {
        return;
    }
    // An operation from before the deadline must not succeed because of the restart.
    context.sleep(driver.abandon_timeout()).await;
    if !applies() {
        return;
    }
    restart(interpreter, &affected_nodes(interpreter));
    driver.thin_after(None);
    let end = context.now() + context.plan.liveness.within;
    while !driver.has_recovered() && context.now() < end {
        context.sleep(POLL).await;
    }
    let event = if driver.has_recovered() {
        RESTART_HELPED
    } else {
        RESTART_DID_NOT_HELP
    };
    context.record(EntryKind::Event { event, node: None });
}
