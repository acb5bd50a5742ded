//! Finds the operations that have put a required or forbidden acknowledgement to the test.
//!
//! The absence of an acknowledgement says nothing about the service if no client has tried to get one.

use crate::context::RunContext;
use squall_history::{ClientId, Entry, EntryKind, Event, NodeEvent, NodeId, Op, OpId, SimTime};
use std::collections::{BTreeMap, BTreeSet};

/// The operations of the event's kind that clients have directed at its nodes in a period.
#[derive(Default)]
pub(super) struct Attempts {
    /// Those that have ended without that acknowledgement.
    pub(super) failed: Vec<OpId>,
    /// Those that have not ended, each with the time of its invocation.
    pub(super) pending: Vec<(OpId, SimTime)>,
    /// True if one that began in the period has got it.
    pub(super) has_success: bool,
    /// True if one has succeeded at an unknown node, which may be among the event's.
    pub(super) is_unattributed: bool,
}

/// An operation that had not ended when the period began.
struct Operation {
    id: OpId,
    invoked: SimTime,
    /// The nodes that it was directed at, in order.
    nodes: Vec<NodeId>,
    /// `None` while it is pending.
    has_succeeded: Option<bool>,
}

/// Returns the wanted operations in `history` that had not ended before the time `since`.
fn operations(
    history: &[Entry],
    since: SimTime,
    is_wanted: &dyn Fn(OpId, &Op) -> bool,
) -> Vec<Operation> {
    let mut servers = BTreeMap::<ClientId, NodeId>::new();
    let mut latest = BTreeMap::<ClientId, OpId>::new();
    let mut open = BTreeMap::<OpId, Operation>::new();
    let mut ended = Vec::new();
    for entry in history {
        match &entry.what {
            EntryKind::Invoke { client, op, ask } if is_wanted(*op, ask) => {
                let operation = Operation {
                    id: *op,
                    invoked: entry.t,
                    nodes: Vec::from_iter(servers.get(client).copied()),
                    has_succeeded: None,
                };
                latest.insert(*client, *op);
                open.insert(*op, operation);
            }
            EntryKind::Asks { client, node } => {
                servers.insert(*client, *node);
                if let Some(operation) = latest.get(client).and_then(|op| open.get_mut(op)) {
                    // A client names the node of its first attempt only after the invocation.
                    if operation.invoked == entry.t && *node != NodeId::NONE {
                        operation.nodes.clear();
                    }
                    operation.nodes.push(*node);
                }
            }
            EntryKind::Ok { op, .. } | EntryKind::Fail { op, .. } | EntryKind::Info { op, .. } => {
                let has_succeeded = Some(matches!(entry.what, EntryKind::Ok { .. }));
                let operation = open.remove(op).filter(|_| entry.t > since);
                ended.extend(operation.map(|operation| Operation {
                    has_succeeded,
                    ..operation
                }));
            }
            _ => {}
        }
    }
    ended.extend(open.into_values());
    ended
}

impl Attempts {
    /// Returns the attempts to get the acknowledgement `event` from the time `since` until now.
    pub(super) fn of(context: &RunContext, event: Event, since: SimTime) -> Attempts {
        let recorder = &context.recorder;
        let sent: BTreeSet<OpId> = recorder.sent_operations();
        let base = NodeEvent::base(event);
        let is_wanted = |id: OpId, op: &Op| match base {
            Event::SendAcknowledged => sent.contains(&id),
            Event::ReadAcknowledged => op.is_plain_read(),
            _ => op.may_write(),
        };
        let on = NodeEvent::of(event).map(|selected| selected.on);
        let is_selected = |node: &NodeId| {
            *node != NodeId::NONE && on.is_some_and(|on| recorder.is_among(on, *node))
        };
        let mut attempts = Attempts::default();
        for operation in recorder.inspect(|history| operations(history, since, &is_wanted)) {
            let server = operation.nodes.last().filter(|node| **node != NodeId::NONE);
            match operation.has_succeeded {
                _ if operation.invoked < since => {}
                Some(true) if on.is_none() || server.is_some_and(is_selected) => {
                    attempts.has_success = true;
                }
                Some(true) if server.is_none() => attempts.is_unattributed = true,
                _ if on.is_some() && !operation.nodes.iter().any(is_selected) => {}
                Some(_) => attempts.failed.push(operation.id),
                None => attempts.pending.push((operation.id, operation.invoked)),
            }
        }
        attempts
    }
}
