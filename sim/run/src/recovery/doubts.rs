//! Notices nodes that may be stuck, before a fault can cure them.
//!
//! A node is in doubt if it has not become ready within a failover, and is not hindered or is about
//! to be stopped. It is also in doubt if it has *lapsed*: it keeps receiving from its peers, but has
//! stopped replying to them, or has stopped syncing while they do. Only what the node did regularly before the first fault can lapse.
//!
//! A doubt decides nothing. The engine ends the faults there in another run, which checks the nodes.

use crate::{context::RunContext, faults::interpreter::Interpreter};
use squall_history::{EntryKind, Event, EventKind, EventSubject, NodeId, SimTime};
use squall_machine::{DeviceEvent, HostId, PacketEvent, Tap, Wire, WireEvent};
use std::{
    collections::BTreeMap,
    sync::{Mutex, MutexGuard},
    time::Duration,
};

/// The event recorded before the first fault that meets a doubt about a node.
pub const NODE_IN_DOUBT: Event = Event::custom(&EventKind {
    name: "node-in-doubt",
    subject: Some(EventSubject::Node),
    about: "a node seemed stuck when a fault was due, so a rerun without that fault checked it",
});

/// A lapse has at least this number of missed occasions, over at least this time.
const MISSED_MIN: u64 = 6;
const LAPSE_MIN: Duration = Duration::from_millis(300);

/// The time after a message from a peer in which a node counts as connected.
const CONNECTED_FOR: Duration = Duration::from_millis(250);

/// A habit is regular if the node has used at least one in this many occasions for each peer.
const OCCASIONS_PER_USE: u64 = 4;

/// One thing that a node does in response to its peers.
#[derive(Clone, Copy, Default)]
struct Habit {
    uses: u64,
    occasions: u64,
    /// This is set at the first fault, or by a lapse before it.
    is_regular: Option<bool>,
    /// The occasions since the last use, and the times of the first and the latest of them.
    missed: u64,
    missed_from: SimTime,
    missed_until: SimTime,
    is_recorded: bool,
}

impl Habit {
    fn note_occasion(&mut self, at: SimTime) {
        if self.missed == 0 {
            self.missed_from = at;
        }
        self.missed_until = at;
        self.missed += 1;
        self.occasions += 1;
        if self.is_missed() {
            self.is_regular.get_or_insert(false);
        }
    }

    fn note_use(&mut self) {
        self.uses += 1;
        self.forget_lapse();
    }

    fn forget_lapse(&mut self) {
        self.missed = 0;
        self.is_recorded = false;
    }

    fn is_missed(&self) -> bool {
        self.missed >= MISSED_MIN && self.missed_until.since(self.missed_from) >= LAPSE_MIN
    }

    fn has_lapsed(&self) -> bool {
        self.is_regular == Some(true) && self.is_missed()
    }
}

#[derive(Default)]
struct Node {
    replies: Habit,
    syncs: Habit,
    /// The time of the latest message from each peer.
    heard: BTreeMap<HostId, SimTime>,
    /// The latest boot whose unreadiness has been recorded.
    unready_boot: u32,
}

/// The habits of each node.
pub(crate) struct Doubts {
    hosts: u32,
    nodes: Mutex<BTreeMap<NodeId, Node>>,
}

impl Doubts {
    pub(crate) fn new(hosts: u32) -> Doubts {
        let nodes = Mutex::default();
        Doubts { hosts, nodes }
    }

    fn nodes(&self) -> MutexGuard<'_, BTreeMap<NodeId, Node>> {
        self.nodes.lock().expect("this mutex is never poisoned")
    }

    /// Calls `change` with the node on `host`, if `peer` has another node.
    fn between_peers(&self, host: HostId, peer: HostId, change: impl FnOnce(&mut Node)) {
        if let (Ok(id), Ok(other)) = (host.node(self.hosts), peer.node(self.hosts))
            && id != other
        {
            change(self.nodes().entry(id).or_default());
        }
    }

    fn note_sent(&self, from: HostId, to: HostId) {
        self.between_peers(from, to, |node| node.replies.note_use());
    }

    fn note_received(&self, at: SimTime, host: HostId, from: HostId) {
        self.between_peers(host, from, |node| {
            node.replies.note_occasion(at);
            node.heard.insert(from, at);
        });
    }
}

impl Tap for Doubts {
    fn wire(&self, wire: Wire<'_>) {
        match wire.what {
            WireEvent::Sent(_) => self.note_sent(wire.from, wire.to),
            WireEvent::Arrived(1..) => self.note_received(wire.at, wire.to, wire.from),
            _ => {}
        }
    }

    fn packet(&self, at: SimTime, from: HostId, to: HostId, event: PacketEvent<'_>) {
        match event {
            PacketEvent::DatagramSent { .. } => self.note_sent(from, to),
            PacketEvent::DatagramEnded { loss: None, .. } => self.note_received(at, to, from),
            _ => {}
        }
    }

    fn device(&self, at: SimTime, host: HostId, event: DeviceEvent<'_>) {
        let (DeviceEvent::Syncs { .. }, Ok(syncing)) = (event, host.node(self.hosts)) else {
            return;
        };
        for (id, node) in self.nodes().iter_mut() {
            if *id == syncing {
                node.syncs.note_use();
            } else if node
                .heard
                .get(&host)
                .is_some_and(|heard| at.since(*heard) <= CONNECTED_FOR)
            {
                node.syncs.note_occasion(at);
            }
        }
    }

    fn log(&self, _: SimTime, _: HostId, _: &'static str, _: String) {}

    fn wants_logs(&self) -> bool {
        false
    }
}

/// Returns whether a habit of `node` has lapsed.
pub(crate) fn is_lapsing(context: &RunContext, node: NodeId) -> bool {
    context.doubts.as_ref().is_some_and(|doubts| {
        let nodes = doubts.nodes();
        nodes
            .get(&node)
            .is_some_and(|node| node.replies.has_lapsed() || node.syncs.has_lapsed())
    })
}

/// Returns whether the next fault would probably meet a lapse that has not been recorded.
pub(crate) fn has_new_lapse(context: &RunContext) -> bool {
    let machine = &context.machine;
    let is_new = |habit: &Habit| habit.has_lapsed() && !habit.is_recorded;
    let mut lapsed = context.doubts.iter().flat_map(|doubts| {
        let nodes = doubts.nodes();
        let lapsed = nodes
            .iter()
            .filter(|(_, node)| is_new(&node.replies) || is_new(&node.syncs));
        // The machine must not be locked after the nodes.
        Vec::from_iter(lapsed.map(|(id, _)| machine.node(*id)))
    });
    lapsed.any(|host| machine.is_running(host) && !machine.is_paused(host))
}

/// Records each new doubt. Call this just before a fault takes effect, and before it is `stopping` a node.
pub(crate) fn record(interpreter: &Interpreter, stopping: Option<NodeId>) {
    let (context, membership) = (&*interpreter.context, &interpreter.membership);
    let Some(doubts) = &context.doubts else {
        return;
    };
    let machine = &context.machine;
    let members = membership.members();
    let is_running = |id: &NodeId| machine.is_running(machine.node(*id));
    let (now, is_cut) = machine.now_and_cut();
    let is_unhindered = !is_cut && members.iter().all(is_running);
    let peers = u64::from(context.plan.nodes() - 1);
    for id in members {
        let is_overdue = (is_unhindered || stopping == Some(id))
            && membership.is_starting(id)
            && now.since(membership.state(id).booted_at) >= context.plan.slowest_failover();
        let is_active = is_running(&id) && !machine.is_paused(machine.node(id));
        let boot = membership.state(id).boots;
        let mut nodes = doubts.nodes();
        let node = nodes.entry(id).or_default();
        let mut is_new =
            is_active && is_overdue && std::mem::replace(&mut node.unready_boot, boot) != boot;
        for habit in [&mut node.replies, &mut node.syncs] {
            let is_regular =
                habit.uses > 0 && habit.uses * OCCASIONS_PER_USE * peers >= habit.occasions;
            habit.is_regular.get_or_insert(is_regular);
            if !is_active {
                habit.forget_lapse();
            }
            is_new |= habit.has_lapsed() && !std::mem::replace(&mut habit.is_recorded, true);
        }
        drop(nodes);
        if is_new && !context.recorder.is_damaged(id) {
            let (event, node) = (NODE_IN_DOUBT, Some(id));
            context.record(EntryKind::Event { event, node });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_habit_that_has_lapsed_before_the_first_fault_raises_no_doubt() {
        for lapses_early in [false, true] {
            let mut habit = Habit::default();
            let miss = |habit: &mut Habit, from_ms: u64| {
                (0..10).for_each(|n| habit.note_occasion(SimTime((from_ms + n * 50) * 1_000_000)));
            };
            if lapses_early {
                miss(&mut habit, 0);
            }
            habit.note_use();
            habit.is_regular.get_or_insert(true);
            miss(&mut habit, 1_000);
            assert_eq!(habit.has_lapsed(), !lapses_early);
        }
    }
}
