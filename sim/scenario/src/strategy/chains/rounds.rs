//! The backbone that replaces leader after leader.
//!
//! A round has four parts, and draws the moves of each anew:
//!
//! ```text
//!   limit the leader's reach, and write │ remove it │ election │ term: write, read, bring nodes back
//! ```
//!
//! A removed node stays away until the quorum needs it, so it returns with an old log and old
//! beliefs. Runs differ in the moves that they favour.
//!
//! A move is small and knows no bug. Each round draws its moves anew, because a budget may hold
//! only a few runs. A run also has *favourites*, which three rounds in four have: with equal odds,
//! three terms in a row would rarely have the same rare move. Rounds send their own writes and
//! reads under a light load, because operations cost more than elections do.
//!
//! Unless a line of output reveals it, a leader is known only after its first messages, because one round trip does not
//! distinguish a vote from any other request. A brief term therefore follows the calls: the first
//! follower to change a file is the candidate, the next messages to it are votes, and its next send
//! is that of a leader. A wrong guess wastes only that round.
//!
//! A step cannot branch. If an election fails, its round waits until the timeout, and then removes
//! the previous leader again.

use super::{
    landings::ActiveLayer,
    timeline::{Timeline, call},
};
use crate::{
    SiteCause, Span, Target,
    faults::build::{
        self, Delay,
        Direction::{Both, From, To},
        Flap, Kill, Kind, Links, Pause, Shape, Word,
    },
    model::Chain,
    values::span,
};
use squall_history::{
    Event,
    calls::{CallFilter, CallPoint, Callers, Side},
};
use std::{
    collections::VecDeque,
    ops::{Deref, DerefMut},
    time::Duration,
};

/// The most rounds in a run.
const ROUNDS_MAX: usize = 40;

/// The failovers for which a fault lasts, if no later round ends it.
const LONG: u32 = 12;

/// The name of the node that has begun the latest election.
const CANDIDATE: &str = "candidate";

/// What a round may have besides the removal of a leader.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Move {
    /// No write is in flight at the removal, so none reveals it to the leader.
    Quiet,
    /// The leader takes writes that it cannot send.
    Tail,
    /// The removed node keeps running. Otherwise it may also crash, pause or keep some links.
    Isolate,
    /// The leader only restarts, and a follower is removed instead.
    Swap,
    /// Less time seems to pass for the removed node than for the others.
    SlowClock,
    /// Round trips take about as long as the election.
    SlowVotes,
    /// A candidate or its voter restarts during the election.
    Interrupt,
    /// The term ends after a few messages, without a write.
    Brief,
    /// All nodes restart after a removal.
    Forget,
    /// The new leader acknowledges a write while the removed nodes are still away.
    Stale,
    /// A node restarts while it catches up.
    Relapse,
    /// Some nodes restart during the term.
    Bounce,
}

/// How often a move is played.
struct Odds {
    action: Move,
    /// Unless the move is a favourite of the run, it is played once in this many chances.
    one_in: u64,
    /// The chains whose runs always have the move as a favourite.
    favoured_by: &'static [Chain],
}

#[rustfmt::skip]
const MOVES: &[Odds] = {
    use {Chain::*, Move::*};
    &[
        Odds { action: Quiet, one_in: 5, favoured_by: &[StaleLeader, NextLeader] },
        Odds { action: Isolate, one_in: 3, favoured_by: &[NextLeader] },
        Odds { action: Tail, one_in: 5, favoured_by: &[NextLeader] },
        Odds { action: Swap, one_in: 10, favoured_by: &[] },
        Odds { action: SlowClock, one_in: 20, favoured_by: &[StaleLeader] },
        Odds { action: SlowVotes, one_in: 20, favoured_by: &[] },
        Odds { action: Interrupt, one_in: 10, favoured_by: &[] },
        Odds { action: Brief, one_in: 5, favoured_by: &[NextLeader, Election] },
        Odds { action: Forget, one_in: 12, favoured_by: &[Election] },
        Odds { action: Stale, one_in: 2, favoured_by: &[StaleLeader] },
        Odds { action: Relapse, one_in: 6, favoured_by: &[] },
        Odds { action: Bounce, one_in: 6, favoured_by: &[] },
    ]
};

/// The sets of favourites among which a run of `failover` draws, with their weights.
const STYLES: [(Chain, usize); 4] = [
    (Chain::Failover, 5),
    (Chain::StaleLeader, 3),
    (Chain::NextLeader, 4),
    (Chain::Election, 3),
];

struct Rounds<'t, 'p> {
    timeline: &'t mut Timeline<'p>,
    /// The moves that most rounds have. A bug often needs the same one in several terms.
    favourites: Vec<Move>,
    /// The ids of the faults that keep each removed node away, from the earliest.
    away: VecDeque<Vec<String>>,
    /// True if the leader must be cut off at once, because it has sent the messages that it may.
    is_due: bool,
}

impl<'p> Deref for Rounds<'_, 'p> {
    type Target = Timeline<'p>;

    fn deref(&self) -> &Timeline<'p> {
        self.timeline
    }
}

impl DerefMut for Rounds<'_, '_> {
    fn deref_mut(&mut self) -> &mut Self::Target {
        self.timeline
    }
}

/// Plays rounds until the run has cost `budget`.
pub(super) fn play(
    timeline: &mut Timeline<'_>,
    mut main: Chain,
    layers: Vec<ActiveLayer>,
    budget: u64,
) {
    if main == Chain::Failover {
        let styles = STYLES
            .iter()
            .flat_map(|(style, weight)| vec![*style; *weight]);
        main = timeline.pick(&Vec::from_iter(styles));
    }
    // The writes up to a snapshot can cost as much as all rounds.
    if !timeline.one_in(5) {
        timeline.rotation = None;
    }
    timeline.begin_steps();
    // A leader is inferred from a few writes.
    timeline.rush(timeline.time_for(10));
    let own = MOVES.iter().filter(|odds| odds.favoured_by.contains(&main));
    let mut rounds = Rounds {
        favourites: own
            .chain([timeline.rng.pick(MOVES)])
            .map(|odds| odds.action)
            .collect(),
        timeline,
        away: VecDeque::new(),
        is_due: false,
    };
    let place = format!("{:?}", rounds.favourites);
    rounds.aim_at_variant(&place, "");
    let mut leader = rounds.wait_for_leader(Duration::ZERO);
    rounds.layers = layers;
    for _ in 0..ROUNDS_MAX {
        rounds.depose(leader);
        leader = if rounds.plays(Move::Brief) {
            rounds.brief_term()
        } else {
            rounds.term()
        };
        if rounds.cost > budget || rounds.now >= rounds.plan.duration {
            break;
        }
    }
    rounds.layers.clear();
    rounds.show();
    rounds.bring_back(0);
    timeline.wait(timeline.pace.failover / 2);
    // A restart would cure a node that is stuck.
    if timeline.one_in(2) {
        timeline.expose_storage();
    }
}

impl Rounds<'_, '_> {
    fn plays(&mut self, what: Move) -> bool {
        let odds = MOVES
            .iter()
            .find(|odds| odds.action == what)
            .map_or(1, |odds| odds.one_in);
        if self.favourites.contains(&what) {
            self.rng.ratio(3, 4)
        } else {
            self.one_in(odds)
        }
    }

    /// Reads on every node, writes, and reads again, so that the damage so far shows.
    fn show(&mut self) {
        let operation = self.pace.operation;
        let leader = self.leader();
        if self.one_in(2) {
            self.send(false, &Target::All, 1);
            self.wait(operation);
        }
        let through = self.pick(&[leader, Target::All]);
        self.send(true, &through, 1);
        let limit = (self.pace.failover / 2).max(operation * 3);
        self.wait_for(Event::WriteAcknowledged, 1, [operation, limit]);
        self.send(false, &Target::All, 1);
        self.wait(operation * 3 / 2);
    }

    /// Lets the earliest removed nodes return, until at most `count` are away.
    fn bring_back(&mut self, count: usize) {
        let surplus = self.away.len().saturating_sub(count);
        self.timeline.end(self.away.drain(..surplus).flatten());
    }

    /// Waits for the next leader, and returns it. In a system without one, any node takes its place.
    fn wait_for_leader(&mut self, usual: Duration) -> Target {
        if !self.knows_leader() {
            self.wait(usual * 2);
            return self.any_node();
        }
        let limit = self.pace.restart + self.pace.failover * 2;
        self.wait_for(Event::LeaderElected, 1, [usual, limit]);
        Target::LEADER
    }

    /// Waits for one of the first `most` calls at `point` by these nodes.
    fn wait_for_call(&mut self, point: CallPoint, on: Callers, most: u64, usual: Duration) {
        let mut calls = CallFilter::new(point);
        let count = self.rng.in_range(1..=most);
        calls.on = (on != Callers::Followers || self.knows_leader()).then_some(on);
        let limit = usual + self.pace.failover;
        self.wait_for(calls.into_event(), count as u32, [usual, limit]);
    }

    /// Waits until a node begins an election, as far as its calls show that.
    fn wait_for_candidate(&mut self) {
        let saves = self
            .pace
            .sites
            .iter()
            .any(|site| site.cause == SiteCause::Failover);
        let point = if saves || (self.plan.profile.capabilities.durable && !self.one_in(3)) {
            self.any_change(Side::After)
        } else {
            CallPoint::Send(Side::Before)
        };
        self.timeline.wait(self.pace.operation * 2);
        self.wait_for_call(point, Callers::Followers, 1, self.pace.failover * 3 / 4);
        self.name_subject(CANDIDATE);
    }

    /// Waits until this many messages, which should be votes, are on their way to the candidate.
    fn wait_for_votes(&mut self, count: u32) {
        let mut votes = CallFilter::new(CallPoint::Send(Side::After));
        votes.set_receivers(Callers::Named(CANDIDATE));
        let times = [self.pace.operation, self.pace.failover];
        self.wait_for(votes.into_event(), count, times);
    }

    /// Crashes the targets, and restarts them before any timer expires.
    fn bounce(&mut self, target: &Target) {
        let start = self.here();
        let down = self.moment();
        self.crash(start, target, down);
    }

    /// Makes the nodes disagree on what the leader has done, and removes it.
    fn depose(&mut self, leader: Target) {
        let mut others = self.followers();
        others.push(self.leader());
        others.retain(|node| *node != leader);
        let leader = &leader;
        let follower = &others[0];
        let mut ids = vec![];
        let is_due = std::mem::take(&mut self.is_due);
        if !is_due && !self.plays(Move::Quiet) {
            ids = self.ids_of(|timeline| timeline.limit_reach(leader, follower));
            self.start_writes(leader);
        }
        if self.plays(Move::Tail) {
            let mute = build::isolate(leader, From, self.pace.failover * LONG);
            let operation = self.pace.operation;
            ids.extend(self.ids_of(|timeline| timeline.add_now(mute)));
            let (batches, count) = self.pick(&[(1, 1), (1, 3), (1, 8), (1, 8), (3, 8)]);
            for _ in 0..batches {
                self.send(true, leader, count);
                self.wait(operation);
            }
        }
        let isolates = self.plays(Move::Isolate);
        if self.nodes > 2 && self.plays(Move::Swap) {
            // The next quorum depends on what the leader has stored.
            self.bounce(leader);
            self.end(ids);
            ids = self.ids_of(|timeline| timeline.remove(follower, isolates));
        } else {
            ids.extend(self.ids_of(|timeline| timeline.remove(leader, isolates)));
        }
        if self.plays(Move::Forget) {
            self.bounce(&Target::All);
        } else if self.plays(Move::SlowClock) {
            self.slow_down_clock(leader);
        }
        // The others return as soon as the quorum needs them.
        self.away.push_back(ids);
        self.bring_back(((self.nodes as usize - 1) / 2).max(1));
    }

    /// Starts a few writes, and waits until they are part of the way.
    fn start_writes(&mut self, leader: &Target) {
        let (count, through) = self.pick(&[(1, leader), (4, leader), (1, &Target::All)]);
        let operation = self.pace.operation;
        self.send(true, through, count);
        if self.one_in(3) {
            let replied = call(CallPoint::Reply(Side::After));
            return self.wait_for(replied, 1, [operation, operation * 2]);
        }
        let lead = self.operations(0, 1) + operation / 4;
        self.wait(lead);
        if self.one_in(6) {
            let links = self.pick(&[Links::Peers, Links::All]);
            self.add_now(build::reset_connections(links));
        }
    }

    /// Lets less time seem to pass for the leader than for the others.
    fn slow_down_clock(&mut self, leader: &Target) {
        let step = self.failovers(300, 6000);
        let length = self.pace.failover * 2;
        let others = self.if_leader_known(Target::FOLLOWERS, Target::One);
        for (target, sign) in [(leader, -1), (&others, 1)] {
            self.add_now(build::clock_drift(target, sign * 100_000, length));
            if !self.one_in(3) {
                self.timeline.jump(self.here(), target, sign, step);
            }
        }
    }

    /// Waits for the next leader, and may disturb its election.
    fn elect(&mut self) -> Target {
        let failover = self.pace.failover;
        if self.allows(Delay::NAME) && self.plays(Move::SlowVotes) {
            let slowest = self.failovers(30, 60);
            let length = self.failovers(150, 300);
            let by = span(slowest / 2, slowest);
            self.add_now(build::delay(&Target::All, From, Links::Peers, by, length));
            return self.wait_for_leader(length);
        }
        if self.plays(Move::Interrupt) {
            self.wait_for_candidate();
            let change = self.any_change(Side::After);
            if self.plan.profile.capabilities.durable && self.one_in(2) {
                self.wait_for_call(change, Callers::Followers, 6, Duration::ZERO)
            } else {
                self.wait_for_votes(1)
            }
            self.bounce(&Target::SUBJECT);
        }
        self.wait_for_leader(failover * 3 / 4)
    }

    /// Lets the next leader answer reads, or else only send a drawn number of messages.
    fn brief_term(&mut self) -> Target {
        let operation = self.pace.operation;
        let nodes = self.nodes;
        let sends = CallPoint::Send(Side::Before);
        if self.one_in(3) {
            let leader = self.elect();
            self.send(false, &Target::All, 1);
            let tenures = [self.operations(0, 2), self.failovers(10, 50)];
            let tenure = self.pick(&tenures);
            self.wait(tenure);
            self.send(false, &leader, 1);
            self.wait(operation);
            return leader;
        }
        let most = self.pick(&[1, nodes * 3]).into();
        self.is_due = true;
        if self.plan.sees_wins() {
            let leader = self.elect();
            if most > 1 {
                self.wait_for_call(sends, Callers::Leader, most, operation);
            }
            return leader;
        }
        // An inferred leader is known only after its first messages.
        self.wait_for_candidate();
        self.wait_for_votes(self.nodes / 2);
        self.wait_for_call(sends, Callers::Named(CANDIDATE), most, operation);
        Target::bound(CANDIDATE)
    }

    /// Lets the next leader serve clients, and often repair the nodes that were away.
    fn term(&mut self) -> Target {
        let mut leader = self.elect();
        let failover = self.pace.failover;
        let is_stale = self.plays(Move::Stale);
        if is_stale {
            self.show();
        }
        if self.one_in(2) {
            self.reach_rotation();
        }
        if !is_stale || self.one_in(2) {
            self.bring_back(0);
            if self.plan.profile.capabilities.durable && self.plays(Move::Relapse) {
                let change = self.any_change(Side::After);
                self.wait_for_call(change, Callers::Followers, 4, failover / 4);
                self.bounce(&Target::SUBJECT);
            }
            let lead = self.failovers(0, 60);
            self.wait(lead);
            self.show();
        }
        if self.plays(Move::Bounce) {
            let one = self.coordinator();
            let target = self.pick(&[Target::All, Target::FOLLOWERS, one]);
            self.bounce(&target);
            if target == Target::All {
                leader = self.wait_for_leader(failover);
                self.show();
            }
        }
        leader
    }
}

impl Timeline<'_> {
    /// Often keeps the leader's next messages, or the responses, from some nodes or disks.
    fn limit_reach(&mut self, leader: &Target, follower: &Target) {
        let brief = self.pace.operation * 4;
        let hold = self.failovers(40, 160);
        let late = Span::fixed(hold);
        let long = self.pace.failover * LONG;
        match self.rng.below(8) {
            1 => self.add_now(build::isolate(leader, From, long)),
            2 => self.add_now(build::isolate(leader, To, long)),
            3 => self.add_now(build::cut(leader, follower, brief)),
            4 => self.add_now(build::delay(leader, To, Links::Peers, late, brief)),
            5 => {
                let node = self.pick(&[leader, leader, follower]);
                self.add_now(build::slow_disk(node, Span::fixed(hold / 4), hold / 4));
            }
            _ => {}
        }
    }

    /// Removes a node until a later step ends that. Unless this `isolates` it, the way is drawn.
    fn remove(&mut self, node: &Target, isolates: bool) {
        let start = self.here();
        let long = self.pace.failover * LONG;
        let way = self.rng.in_range(if isolates { 11..=15 } else { 0..=15 });
        self.aim_at_variant("removal", way.min(11));
        match way {
            0..=5 if self.allows(Kill::NAME) => {
                let down = if way == 0 { self.moment() } else { long };
                self.crash(start, node, down);
            }
            6..=8 if self.allows(Pause::NAME) => self.add_now(build::pause(node, long)),
            // Only one other node, which may be a coordinator, loses contact.
            9 if self.knows_leader() && *node == Target::LEADER => {
                let other = self.coordinator();
                self.add_now(build::cut(node, &other, long));
            }
            10 if self.allows(Flap::NAME) && self.one_in(2) => {
                let down = self.failovers(30, 100);
                let up = self.failovers(10, 50);
                self.add_now(build::flap(node, down, up, long / 4));
            }
            10 => {
                let shape = self.pick(&[Word::Bridge, Word::MajoritiesRing, Word::RandomHalves]);
                self.add_now(build::partition(Shape::Predefined(shape), Both, long));
            }
            11..=12 if self.nodes > 3 && *node == self.leader() => self.isolate_leader(long),
            _ => self.isolate(start, node, long),
        }
    }
}
