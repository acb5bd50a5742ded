//! Follows operations, to find the kind of each that succeeds and the node that has served it.

use squall_history::{ClientId, EntryKind, Event, NodeId, OpId};
use std::collections::{BTreeMap, BTreeSet};

/// The success of an operation.
pub(super) struct Acknowledgement {
    pub(super) client: ClientId,
    /// The node that has served it, if that is known.
    pub(super) server: Option<NodeId>,
    /// The events that it is, besides `write-acknowledged`, which every run derives.
    pub(super) events: Vec<Event>,
}

struct OpenOp {
    client: ClientId,
    is_read: bool,
}

#[derive(Default)]
pub(super) struct Acknowledgements {
    open: BTreeMap<OpId, OpenOp>,
    servers: BTreeMap<ClientId, NodeId>,
    /// The clients whose next operation is that of a `send`.
    pub(super) ordered: BTreeSet<ClientId>,
    /// The operations of all `send` faults so far.
    pub(super) sent: BTreeSet<OpId>,
}

impl Acknowledgements {
    /// Follows an entry, and describes it if it is a success.
    pub(super) fn observe(&mut self, what: &EntryKind) -> Option<Acknowledgement> {
        match what {
            &EntryKind::Invoke {
                client,
                op,
                ref ask,
            } => {
                let is_read = ask.is_plain_read();
                self.open.insert(op, OpenOp { client, is_read });
                self.sent.extend(self.ordered.remove(&client).then_some(op));
            }
            EntryKind::Asks { client, node } => _ = self.servers.insert(*client, *node),
            EntryKind::Fail { op, .. } | EntryKind::Info { op, .. } => _ = self.open.remove(op),
            EntryKind::Ok { op, .. } => {
                let OpenOp { client, is_read } = self.open.remove(op)?;
                let server = self.servers.get(&client).copied();
                let read = is_read.then_some(Event::ReadAcknowledged);
                let sent = self.sent.contains(op).then_some(Event::SendAcknowledged);
                return Some(Acknowledgement {
                    client,
                    server: server.filter(|node| *node != NodeId::NONE),
                    events: read.into_iter().chain(sent).collect(),
                });
            }
            _ => {}
        }
        None
    }
}
