//! Decides which node acts as the leader, from the times and sizes of delivered messages.
//!
//! Only messages between *replicas* count. These are the nodes that acknowledge writes or receive
//! data during most writes, which excludes coordinators and sentinels. A node becomes the leader
//!
//! * if it is the *hub*, at one end of nearly all recent messages;
//! * if there is no single hub, by acknowledging all recent writes;
//! * while the previous leader is absent, by acknowledging one write, or by starting two round trips
//!   in quick succession, such as a vote and the first append.
//!
//! A node that announces its win leads at once. Such announcements replace the last rule, which is only
//! a quick guess. The other two still correct a false one.

use squall_history::{NodeId, SimTime};
use std::{
    cmp::Reverse,
    collections::{BTreeMap, VecDeque},
    time::Duration,
};

/// The number of recent messages in which a hub is sought.
const WINDOW: usize = 32;
/// The largest size that counts for one message, so that a bulk transfer does not decide alone.
const BYTES_MAX: usize = 1024;
/// The number of writes that reveal the replicas, or that one node must acknowledge in a row.
const WRITES: u32 = 4;
/// The credit at which a node counts as a replica for the rest of the run.
const CREDIT_MAX: i32 = 24;
/// Data that arrives within this time of earlier data belongs to the same message.
const PIECE_GAP: Duration = Duration::from_millis(1);
/// The silence that ends an exchange. No leader is absent after a shorter one.
const EXCHANGE_GAP: Duration = Duration::from_millis(50);
/// The time in which a restarted node connects to its peers, which resembles an election.
const HANDSHAKE: Duration = Duration::from_millis(150);
/// The time for which a node must outdo a busy leader. One that reconnects does so briefly.
const CHALLENGE: Duration = Duration::from_secs(1);

#[derive(Default)]
struct Node {
    is_running: bool,
    has_led: bool,
    has_served: bool,
    has_replicated: bool,
    /// The time of the current process's first message to or from a replica.
    joined_at: Option<SimTime>,
    /// Positive if the node received data during more than two thirds of the recent writes.
    credit: i32,
    /// The last arrival from each replica.
    received: BTreeMap<NodeId, SimTime>,
}

struct Message {
    from: NodeId,
    to: NodeId,
    bytes: usize,
}

/// Messages between two nodes without a long silence.
struct Exchange {
    initiator: NodeId,
    last_sender: NodeId,
    last_at: SimTime,
    /// The number of runs of messages in one direction.
    turns: u32,
}

struct Leader {
    id: NodeId,
    has_stopped: bool,
    /// The last time at which a replica received its data.
    active_at: SimTime,
}

#[derive(Default)]
pub(super) struct Model {
    nodes: BTreeMap<NodeId, Node>,
    window: VecDeque<Message>,
    exchanges: BTreeMap<[NodeId; 2], Exchange>,
    leader: Option<Leader>,
    /// A decaying maximum of the leader's silences, which approximates its heartbeat interval.
    pace: Duration,
    /// The time since which the evidence has favoured another node than the leader.
    challenged_at: Option<SimTime>,
    expects_writes: bool,
    writes: u32,
    /// The node that acknowledged the last write, and how many it has acknowledged in a row.
    streak: Option<(NodeId, u32)>,
    /// True once nodes other than the leader are known to acknowledge writes.
    forwards: bool,
    /// True once a node has announced a win.
    has_announcements: bool,
}

impl Model {
    pub(super) fn new(expects_writes: bool) -> Model {
        Model {
            expects_writes,
            ..Model::default()
        }
    }

    /// Returns the node that last led clearly, unless it has stopped since.
    pub(super) fn leader(&self) -> Option<NodeId> {
        self.leader
            .as_ref()
            .filter(|it| !it.has_stopped)
            .map(|it| it.id)
    }

    /// Returns the leader, or else the busiest running node.
    pub(super) fn best_guess(&self) -> Option<NodeId> {
        let running = self.nodes.iter().filter(|(_, node)| node.is_running);
        let rank = |id: &NodeId| (self.is_replica(*id), self.bytes_from(*id), Reverse(*id));
        self.leader()
            .or_else(|| running.map(|(id, _)| *id).max_by_key(rank))
    }

    pub(super) fn set_running(&mut self, id: NodeId, is_running: bool) {
        let node = self.node(id);
        (node.is_running, node.joined_at) = (is_running, None);
        if let Some(leader) = self.leader.as_mut().filter(|it| it.id == id && !is_running) {
            leader.has_stopped = true;
            self.window.clear();
            self.streak = None;
        }
    }

    /// Notes that data from one node has reached another.
    pub(super) fn delivered(&mut self, now: SimTime, from: NodeId, to: NodeId, bytes: usize) {
        if !self.is_replica(from) {
            return;
        }
        let previous = self.node(to).received.insert(from, now);
        if !self.is_replica(to) {
            return;
        }
        if let Some(leader) = self.leader.as_mut().filter(|it| it.id == from) {
            let silence = now
                .since(leader.active_at)
                .min(self.pace * 2 + EXCHANGE_GAP);
            (self.pace, leader.active_at) = (silence.max(self.pace * 15 / 16), now);
        }
        let joined = [from, to].map(|id| *self.node(id).joined_at.get_or_insert(now));
        let is_handshake = joined.iter().any(|at| now.since(*at) < HANDSHAKE);
        if !is_handshake {
            let is_piece = previous.is_some_and(|at| now.since(at) < PIECE_GAP);
            self.remember(Message { from, to, bytes }, is_piece);
        }
        match self
            .extend_exchange(now, from, to)
            .filter(|_| !is_handshake)
        {
            Some(initiator) if self.may_guess(now) && !self.has_coordinator() => {
                self.elect(now, initiator)
            }
            _ => self.review(now),
        }
    }

    /// Notes that `server` has acknowledged a write that began at the time `invoked`.
    pub(super) fn acknowledged(&mut self, now: SimTime, server: NodeId, invoked: SimTime) {
        self.learn_replicas(server, invoked);
        let (node, leader) = (&self.nodes[&server], self.leader.as_ref().map(|it| it.id));
        let has_consulted = |peer: NodeId| node.received.get(&peer) >= Some(&invoked);
        let may_have_forwarded = leader.is_some_and(has_consulted);
        // A deposed leader may continue to acknowledge writes in isolation.
        let may_be_deposed = node.has_led && self.leader().is_some();
        let takes_turns = self
            .streak
            .is_some_and(|(other, count)| count < WRITES && has_consulted(other));
        self.forwards |=
            takes_turns || (may_have_forwarded && self.hubs() == Vec::from_iter(leader));
        let earlier = self
            .streak
            .filter(|(id, _)| *id == server)
            .map_or(0, |(_, count)| count);
        self.streak = Some((server, earlier + 1));
        if self.may_guess(now) && !(self.forwards || may_have_forwarded || may_be_deposed) {
            self.elect(now, server)
        } else {
            self.review(now)
        }
    }

    /// Notes that a node has printed the line of a winner.
    pub(super) fn announced(&mut self, now: SimTime, id: NodeId) {
        self.has_announcements = true;
        self.elect(now, id);
    }

    fn may_guess(&self, now: SimTime) -> bool {
        !self.has_announcements && self.is_leader_absent(now)
    }

    fn node(&mut self, id: NodeId) -> &mut Node {
        self.nodes.entry(id).or_default()
    }

    fn is_replica(&self, id: NodeId) -> bool {
        let takes_part =
            |node: &Node| node.has_served || node.has_led || node.has_replicated || node.credit > 0;
        self.writes == 0 || self.nodes.get(&id).is_some_and(takes_part)
    }

    /// Returns whether a node stays out of writes. After a failover that such a node directs, the
    /// first exchange may well be a replica's request to its new primary.
    fn has_coordinator(&self) -> bool {
        self.nodes.keys().any(|id| !self.is_replica(*id))
    }

    fn learn_replicas(&mut self, server: NodeId, invoked: SimTime) {
        self.writes += 1;
        self.node(server).has_served = true;
        for node in self.nodes.values_mut().filter(|node| node.is_running) {
            let is_reached = node.received.values().any(|at| *at >= invoked);
            node.credit = (node.credit + if is_reached { 1 } else { -2 }).clamp(-4, CREDIT_MAX);
            node.has_replicated |= node.credit == CREDIT_MAX;
        }
        let mut window = std::mem::take(&mut self.window);
        window.retain(|it| self.is_replica(it.from) && self.is_replica(it.to));
        self.window = window;
    }

    fn remember(&mut self, message: Message, is_piece: bool) {
        let is_same_link = |it: &&mut Message| (it.from, it.to) == (message.from, message.to);
        if is_piece && let Some(start) = self.window.iter_mut().rfind(is_same_link) {
            start.bytes += message.bytes;
            return;
        }
        if self.window.len() == WINDOW {
            self.window.pop_front();
        }
        self.window.push_back(message);
    }

    /// Returns the initiator of the message's exchange, if this completes its second round trip.
    fn extend_exchange(&mut self, now: SimTime, from: NodeId, to: NodeId) -> Option<NodeId> {
        let new = || Exchange {
            initiator: from,
            last_sender: from,
            last_at: now,
            turns: 1,
        };
        let exchange = self
            .exchanges
            .entry([from.min(to), from.max(to)])
            .or_insert_with(new);
        if now.since(exchange.last_at) > EXCHANGE_GAP {
            *exchange = new();
        }
        let is_turn = exchange.last_sender != from;
        exchange.turns += u32::from(is_turn);
        (exchange.last_sender, exchange.last_at) = (from, now);
        (is_turn && exchange.turns == 4).then_some(exchange.initiator)
    }

    fn is_leader_absent(&self, now: SimTime) -> bool {
        let limit = EXCHANGE_GAP.max(self.pace * 3 / 2);
        self.leader
            .as_ref()
            .is_some_and(|it| it.has_stopped || now.since(it.active_at) > limit)
    }

    fn bytes_from(&self, id: NodeId) -> usize {
        let sent = self.window.iter().filter(|it| it.from == id);
        sent.map(|it| it.bytes.min(BYTES_MAX)).sum()
    }

    /// Returns whether there are enough recent messages, and `percent` of them involve the node.
    fn has_share(&self, id: NodeId, percent: usize) -> bool {
        let own = self.window.iter().filter(|it| it.from == id || it.to == id);
        self.window.len() >= WINDOW / 2 && own.count() * 100 >= self.window.len() * percent
    }

    /// Returns the hub, or two hubs if only those nodes communicate.
    fn hubs(&self) -> Vec<NodeId> {
        let is_hub = |id: &NodeId| self.has_share(*id, 90);
        self.nodes.keys().copied().filter(is_hub).collect()
    }

    /// Applies the rules that do not depend on the previous leader's absence.
    fn review(&mut self, now: SimTime) {
        // The first writes may all be forwarded to a hub that is not yet apparent.
        let is_sparse = (1..WINDOW / 2).contains(&self.window.len());
        if self.expects_writes && self.writes < if is_sparse { 2 * WRITES } else { WRITES } {
            return;
        }
        let streak = self
            .streak
            .filter(|(_, count)| *count >= WRITES && !self.forwards);
        let (server, hubs) = (streak.map(|(id, _)| id), self.hubs());
        // Of two nodes, the one that replicates to the other sends more.
        let rank = |id: &NodeId| {
            let weight = if self.leader() == Some(*id) { 3 } else { 2 };
            (server == Some(*id), self.bytes_from(*id) * weight)
        };
        let is_tie = self.leader().is_some_and(|id| self.has_share(id, 70));
        let hub = hubs
            .into_iter()
            .max_by_key(rank)
            .filter(|id| self.bytes_from(*id) > 0);
        let is_vacant = self.leader.is_none() || self.is_leader_absent(now);
        let server = server.filter(|id| is_vacant || !self.nodes[id].has_led);
        let challenger = hub.or(server).filter(|id| self.leader() != Some(*id));
        self.challenged_at = challenger.and(self.challenged_at.or(Some(now)));
        let is_brief = self
            .challenged_at
            .is_some_and(|at| now.since(at) < CHALLENGE);
        if let Some(id) = challenger.filter(|id| !(is_tie && is_brief) || server == Some(*id)) {
            self.elect(now, id);
        }
    }

    fn elect(&mut self, now: SimTime, id: NodeId) {
        if self.leader() == Some(id) || !self.node(id).is_running {
            return;
        }
        self.node(id).has_led = true;
        self.leader = Some(Leader {
            id,
            has_stopped: false,
            active_at: now,
        });
        // The evidence for the previous leader must not restore it.
        self.window.clear();
        self.streak = None;
    }
}
