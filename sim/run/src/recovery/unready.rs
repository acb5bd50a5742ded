//! Finds the members that should be ready at the end of a run, but are not.

use crate::{context::RunContext, membership::Membership};
use squall_history::{EntryKind, NodeId};
use squall_judge::{NEVER_READY, NOT_REJOINED};

/// Returns an event for each such member. `reporting` lists those that have a final state, which
/// shows that they work. A node that is being removed or has a damaged disk need not be ready, and one
/// that the cluster has not added is not a member.
pub(crate) fn unready_nodes(
    context: &RunContext,
    membership: &Membership,
    reporting: &[NodeId],
) -> Vec<EntryKind> {
    let members = membership.members();
    let is_exempt = |id: NodeId| {
        reporting.contains(&id)
            || context.recorder.is_damaged(id)
            || membership.state(id).is_leaving
    };
    let event = |&id: &NodeId| {
        let is_running = context.machine.is_running(context.machine.node(id));
        let (is_starting, was_ready, awaits_restart) = {
            let state = membership.state(id);
            (
                state.starting.is_some(),
                state.was_ever_ready,
                state.awaits_restart,
            )
        };
        let was_ready = match (is_starting, was_ready) {
            _ if !is_running && !awaits_restart => return None,
            (true, _) => was_ready,
            (false, true) => return None,
            (false, false) => silent_node_was_active(context, &members, id)?,
        };
        let event = if was_ready { NOT_REJOINED } else { NEVER_READY };
        let node = Some(id);
        Some(EntryKind::Event { event, node })
    };
    members
        .iter()
        .filter(|id| !is_exempt(**id))
        .filter_map(event)
        .collect()
}

/// Records the result of [`unready_nodes`], and the error that each of those nodes has printed.
pub(crate) fn record_unready(
    context: &RunContext,
    membership: &Membership,
    events: Vec<EntryKind>,
) {
    for event in events {
        if let EntryKind::Event {
            node: Some(node), ..
        } = event
        {
            membership.note_printed_error(node);
        }
        context.record(event);
    }
}

/// Infers the readiness of a node that does not report it. The node is *silent* if its process has
/// no listener and has sent nothing, unlike that of another member. Returns whether an earlier process
/// sent anything, or `None` if the node is not silent.
fn silent_node_was_active(context: &RunContext, members: &[NodeId], node: NodeId) -> Option<bool> {
    let (io, machine) = (context.recorder.io.as_ref()?, &context.machine);
    let is_active =
        |id: &NodeId| io.has_sent_since_boot(*id) || machine.is_listening(machine.node(*id));
    (!is_active(&node) && members.iter().any(is_active)).then(|| io.has_sent(node))
}
