//! Tracks the paths by which data can legitimately move in a run: messages and disk reads.
//!
//! All nodes run in one OS process, so they share statics and thread-locals, which also survive a
//! simulated restart. The events recorded here let reports warn about such shared memory, and let
//! checkers recognize results that only shared memory can explain.

use squall_history::{
    ClientId, EntryKind, Event, EventKind, EventSubject, NodeId, Observation, SimTime,
};
use squall_machine::{DeviceEvent, HostId, PacketEvent, Tap, Wire, WireEvent};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Mutex, MutexGuard},
};

/// An event that is recorded at the end of a run for each node that was restarted and never read
/// its disk afterwards.
pub static RESTART_WITHOUT_DISK_READ: EventKind = EventKind {
    name: "restart-without-disk-read",
    subject: Some(EventSubject::Node),
    about: "a restarted node never read its disk",
};

/// An event that is recorded at the end of a run with several nodes if no node received data from
/// another node.
pub static NO_PEER_MESSAGES: EventKind = EventKind {
    name: "no-peer-messages",
    subject: None,
    about: "the nodes exchanged no messages",
};

/// An event that is recorded along with [`NO_PEER_MESSAGES`] if a client sent data to a node other
/// than its assigned target. Clients may then have carried data between the nodes.
pub static CLIENT_SIDE_ROUTING: EventKind = EventKind {
    name: "client-side-routing",
    subject: None,
    about: "a client sent data to a node other than its assigned target",
};

#[derive(Default)]
struct IoState {
    /// The node that each client was last directed to.
    targets: BTreeMap<ClientId, NodeId>,
    /// The number of times each client has written to a connection.
    sends: BTreeMap<ClientId, u64>,
    /// The nodes that have sent data. The value is true if the current process has.
    senders: BTreeMap<NodeId, bool>,
    restarted: BTreeSet<NodeId>,
    read_after_restart: BTreeSet<NodeId>,
    peer_messages: bool,
    client_side_routing: bool,
}

pub(crate) struct IoTracker {
    nodes: u32,
    seen: Mutex<IoState>,
}

impl IoTracker {
    pub(crate) fn new(nodes: u32) -> IoTracker {
        IoTracker {
            nodes,
            seen: Mutex::default(),
        }
    }

    fn seen(&self) -> MutexGuard<'_, IoState> {
        self.seen.lock().expect("this mutex is never poisoned")
    }

    /// Updates the tracked state with a history entry.
    pub(crate) fn observe(&self, what: &EntryKind) {
        match what {
            EntryKind::Asks { client, node } if *node != NodeId::NONE => {
                _ = self.seen().targets.insert(*client, *node)
            }
            EntryKind::Node {
                node,
                saw:
                    Observation::Booted {
                        incarnation: 2.., ..
                    },
            } => {
                let mut seen = self.seen();
                seen.restarted.insert(*node);
                seen.senders
                    .entry(*node)
                    .and_modify(|current| *current = false);
            }
            _ => {}
        }
    }

    pub(crate) fn disk_read(&self, host: HostId) {
        let mut seen = self.seen();
        if let Some(node) = host
            .node(self.nodes)
            .ok()
            .filter(|node| seen.restarted.contains(node))
        {
            seen.read_after_restart.insert(node);
        }
    }

    fn sent(&self, from: HostId, to: HostId) {
        if let Ok(node) = from.node(self.nodes) {
            self.seen().senders.insert(node, true);
        }
        let Err(client) = from.node(self.nodes) else {
            return;
        };
        let (mut seen, client) = (self.seen(), ClientId(client));
        *seen.sends.entry(client).or_default() += 1;
        if (to.node(self.nodes)).is_ok_and(|to| seen.targets.get(&client) != Some(&to)) {
            seen.client_side_routing = true;
        }
    }

    fn arrived(&self, from: HostId, to: HostId) {
        if from != to && from.node(self.nodes).is_ok() && to.node(self.nodes).is_ok() {
            self.seen().peer_messages = true;
        }
    }

    /// Returns how many times the client has written to a connection.
    pub(crate) fn sends(&self, client: ClientId) -> u64 {
        self.seen().sends.get(&client).copied().unwrap_or(0)
    }

    /// Returns whether any process of the node has written to a connection.
    pub(crate) fn has_sent(&self, node: NodeId) -> bool {
        self.seen().senders.contains_key(&node)
    }

    /// Returns whether the node's latest process has written to a connection.
    pub(crate) fn has_sent_since_boot(&self, node: NodeId) -> bool {
        self.seen().senders.get(&node) == Some(&true)
    }

    pub(crate) fn has_peer_messages(&self) -> bool {
        self.seen().peer_messages
    }

    /// Returns the events to record at the end of the run.
    pub(crate) fn findings(&self) -> Vec<EntryKind> {
        let seen = self.seen();
        let event = |kind: &'static EventKind, node| EntryKind::Event {
            event: Event::custom(kind),
            node,
        };
        let unread = seen.restarted.difference(&seen.read_after_restart);
        let mut found: Vec<EntryKind> = unread
            .map(|node| event(&RESTART_WITHOUT_DISK_READ, Some(*node)))
            .collect();
        if self.nodes > 1 && !seen.peer_messages {
            found.push(event(&NO_PEER_MESSAGES, None));
            found.extend(
                seen.client_side_routing
                    .then(|| event(&CLIENT_SIDE_ROUTING, None)),
            );
        }
        found
    }
}

impl Tap for IoTracker {
    fn wire(&self, wire: Wire<'_>) {
        match wire.what {
            WireEvent::Sent(_) => self.sent(wire.from, wire.to),
            WireEvent::Arrived(1..) => self.arrived(wire.from, wire.to),
            _ => {}
        }
    }

    fn packet(&self, _: SimTime, from: HostId, to: HostId, event: PacketEvent<'_>) {
        match event {
            PacketEvent::DatagramSent { .. } => self.sent(from, to),
            PacketEvent::DatagramEnded { loss: None, .. } => self.arrived(from, to),
            _ => {}
        }
    }

    fn device(&self, _: SimTime, _: HostId, _: DeviceEvent<'_>) {}

    fn log(&self, _: SimTime, _: HostId, _: &'static str, _: String) {}

    fn wants_logs(&self) -> bool {
        false
    }
}
