//! Follows what each node does in response to its peers.
//!
//! A node has *lapsed* if it keeps receiving from its peers, but has stopped replying to them, or has
//! stopped syncing while they do. Only what the node did regularly before the first fault can lapse.

use super::odd_lines::OddLines;
use squall_history::{NodeId, SimTime};
use squall_machine::{DeviceEvent, HostId, PacketEvent, Tap, Wire, WireEvent};
use std::{
    collections::BTreeMap,
    sync::{Mutex, MutexGuard},
    time::Duration,
};

/// A lapse has at least this number of missed occasions, over at least this time.
const MISSED_MIN: u64 = 6;
const LAPSE_MIN: Duration = Duration::from_millis(300);

/// The time after a message from a peer in which a node counts as connected.
const CONNECTED_FOR: Duration = Duration::from_millis(250);

/// A habit is regular if the node has used at least one in this many occasions for each peer.
const OCCASIONS_PER_USE: u64 = 4;

/// One thing that a node does in response to its peers.
#[derive(Clone, Copy, Default)]
pub(crate) struct Habit {
    uses: u64,
    occasions: u64,
    /// This is set at the first fault, or by a lapse before it.
    is_regular: Option<bool>,
    /// The occasions since the last use, and the times of the first and the latest of them.
    missed: u64,
    missed_from: SimTime,
    missed_until: SimTime,
    pub(crate) is_recorded: bool,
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

    pub(crate) fn forget_lapse(&mut self) {
        self.missed = 0;
        self.is_recorded = false;
    }

    /// Decides whether the habit is regular, unless that has been decided.
    pub(crate) fn settle(&mut self, peers: u64) {
        let is_regular = self.uses > 0 && self.uses * OCCASIONS_PER_USE * peers >= self.occasions;
        self.is_regular.get_or_insert(is_regular);
    }

    fn is_missed(&self) -> bool {
        self.missed >= MISSED_MIN && self.missed_until.since(self.missed_from) >= LAPSE_MIN
    }

    pub(crate) fn has_lapsed(&self) -> bool {
        self.is_regular == Some(true) && self.is_missed()
    }
}

#[derive(Default)]
pub(crate) struct Node {
    pub(crate) replies: Habit,
    pub(crate) syncs: Habit,
    /// The time of the latest message from each peer.
    heard: BTreeMap<HostId, SimTime>,
    /// The latest boot whose unreadiness has been recorded.
    pub(crate) unready_boot: u32,
}

/// The habits of each node.
pub(crate) struct Habits {
    hosts: u32,
    nodes: Mutex<BTreeMap<NodeId, Node>>,
    lines: Mutex<OddLines>,
}

impl Habits {
    pub(crate) fn new(hosts: u32) -> Habits {
        Habits {
            hosts,
            nodes: Mutex::default(),
            lines: Mutex::default(),
        }
    }

    pub(crate) fn lines(&self) -> MutexGuard<'_, OddLines> {
        self.lines.lock().expect("this mutex is never poisoned")
    }

    pub(crate) fn nodes(&self) -> MutexGuard<'_, BTreeMap<NodeId, Node>> {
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

impl Tap for Habits {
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
            habit.settle(4);
            miss(&mut habit, 1_000);
            assert_eq!(habit.has_lapsed(), !lapses_early);
        }
    }
}
