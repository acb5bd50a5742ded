//! The chains that test elections and replication.

use super::timeline::{Start, Timeline, call, call_of};
use crate::{
    Party, SiteCause, Span, Target, faults,
    faults::build::{
        self, CrashState, Delay, Direction::*, Flap, Kill, Kind, Links, Restart, Shape, Slow, Word,
    },
    values::span,
};
use squall_history::{
    ClientId, Event, NodeId, Op,
    calls::{CallFilter, CallPoint, Side},
};
use std::time::Duration;

/// The way in which a stale leader is misled, besides its clock.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Twist {
    /// Its last confirmations are older than they seem.
    OldConfirmations,
    /// It is paused for most of its isolation.
    Paused,
    /// Another node restarts, and may forget that it has confirmed the leader.
    Forgotten,
    /// Nothing else happens.
    Quiet,
}

impl Timeline<'_> {
    /// Removes the leader while requests are in flight, and lets it return.
    pub(super) fn failover(&mut self) {
        if self.one_in(4) {
            self.restart_behind_followers();
        }
        if self.allows(Slow::NAME) && self.one_in(6) {
            return self.leave_slow_follower();
        }
        let (leader, follower) = (self.leader(), self.followers().remove(0));
        let (operation, failover) = (self.pace.operation, self.pace.failover);
        // First make the nodes disagree on what has been replicated, or on when they last spoke.
        let lead = self.pick(&[operation * 4, failover / 3, failover * 3 / 2]);
        let until = lead + operation * 3;
        let (prelude, way) = (self.rng.below(8), self.rng.below(8));
        self.aim_at_variant("in flight", format!("{} {}", prelude.min(4), way.min(4)));
        match prelude {
            0 => self.isolate(self.here(), &follower, until),
            1 | 2 => self.add_now(build::cut(&leader, &follower, until)),
            3 => {
                let by = Span::fixed(self.failovers(10, 60));
                self.add_now(build::delay(&leader, (To, Links::Peers), by, until));
            }
            _ => {}
        }
        self.wait(lead);
        self.fill();
        let length = self.failovers(130, 300);
        let start = match self.one_in(2) {
            true => self.on(call(CallPoint::Reply(Side::After)), operation * 3),
            false => self.here(),
        };
        match way {
            // Only one other node, which may be a coordinator, loses contact.
            0 => self.add(start, build::cut(&leader, &follower, length)),
            2 if self.allows(Flap::NAME) && self.one_in(2) => {
                let (down, up) = (self.failovers(30, 100), self.failovers(10, 50));
                self.add(start, build::flap(&leader, down, up, length));
            }
            // The leader is back before anyone has noticed.
            1 => self.crash(start, &leader, operation),
            3 if self.nodes >= 5 => self.isolate_leader(length),
            _ => self.outage(start, &leader, length),
        }
        if self.plan.can_target_leader() && self.one_in(2) {
            // Requests reach the new leader while it is still taking over.
            self.burst(self.on(Event::LeaderChanged, length), operation * 6);
        }
        self.wait(length + failover / 2);
        if self.one_in(2) {
            // The decision must outlive the node that made it.
            let (node, down) = (self.coordinator(), self.moment());
            self.cut_power(self.here(), &node, down);
            self.recover();
        }
    }

    /// Removes the leader while a follower still has writes to store. That follower then restarts,
    /// and the next quorum may depend on what it has kept.
    fn leave_slow_follower(&mut self) {
        let (follower, hold) = (self.followers().remove(0), self.failovers(20, 60));
        self.add_now(build::slow_disk(&follower, Span::fixed(hold), hold));
        let slow = self.name_targets();
        self.burst(self.here(), self.time_for(12).min(hold));
        self.wait(hold * 3 / 4);
        let length = self.failovers(80, 200);
        self.aim_at_variant("slow follower", "");
        self.crash(self.here(), &self.leader(), length);
        self.wait(length.max(self.pace.failover * 3 / 2));
        self.work();
        self.restart(&slow);
    }

    /// Restarts the leader quickly, while the others have writes that it has not completed.
    fn restart_behind_followers(&mut self) {
        let (leader, deaf) = (self.leader(), self.operations(2, 4));
        self.fill();
        self.aim_at_variant("behind its followers", "");
        self.add_now(build::isolate(&leader, To, deaf));
        self.wait(deaf);
        self.restart(&leader);
    }

    /// Cuts the leader off at a quiet moment, together with a client that only reads. No failed
    /// write then reveals to it that it has been replaced, so it depends on its sense of time.
    pub(super) fn stale_leader(&mut self) {
        use Twist::*;
        if self.allows(Delay::NAME) && self.one_in(4) {
            return self.late_confirmations();
        }
        let twist = self.aim_at_new_variant(&[OldConfirmations, Paused, Forgotten, Quiet]);
        let (leader, failover) = (self.leader(), self.pace.failover);
        let others = self.if_leader_known(Target::FOLLOWERS, Target::node(2));
        let quiet = (self.pace.operation * 4).max(failover / 4);
        let length = self.failovers(170, 240);
        if twist == OldConfirmations {
            let by = Span::fixed(self.failovers(40, 90));
            self.add_now(build::delay(&leader, (To, Links::Peers), by, quiet));
        }
        self.keep_writers_from_leader(self.here(), quiet + length);
        self.rest(quiet);
        let (start, step) = (self.here(), self.failovers(300, 6000));
        let direction = if twist == OldConfirmations {
            From
        } else {
            Both
        };
        match direction {
            Both => self.isolate_leader(length),
            _ => self.add(start, build::isolate(&leader, direction, length)),
        }
        // Less time seems to pass for the leader than for the others.
        for (target, sign) in [(&leader, -1), (&others, 1)] {
            self.add(start, build::clock_drift(target, sign * 100_000, length));
            if !self.one_in(3) {
                self.jump(start.after(self.pace.operation), target, sign, step);
            }
        }
        match twist {
            Paused => self.add(start, build::pause(&leader, length * 7 / 8)),
            Forgotten => {
                let node = self.coordinator();
                self.add(start, build::restart(&node));
            }
            OldConfirmations | Quiet => {}
        }
        let written = self.on(Event::WriteAcknowledged, length);
        self.burst(written, self.pace.operation * 2);
        self.wait(length);
        self.rest(failover);
    }

    /// Leaves the leader only the clients that read, if there are such.
    fn keep_writers_from_leader(&mut self, start: Start, length: Duration) {
        let workloads = &self.plan.workloads;
        let writes = workloads
            .iter()
            .take_while(|it| it.asks().iter().any(Op::may_write));
        let count: u32 = writes.map(|it| it.clients()).sum();
        if count > 0 && count < self.plan.clients() {
            let writers = (1..=count).map(|id| Party::Client(ClientId(id)));
            let writers = Target::from_parties(writers.collect());
            self.add(start, build::cut(&self.leader(), &writers, length));
        }
    }

    /// Delivers the responses to the leader's last write only after it has been replaced. The
    /// leader may time them out soon after that, so the delay is close to the time of a failover.
    fn late_confirmations(&mut self) {
        let (leader, operation) = (self.leader(), self.pace.operation);
        let percent = self.pick(&[70, 90, 100, 110, 110, 120, 130, 160]);
        let hold = self.failovers(percent, percent + 10);
        let (length, window) = (
            hold + self.pace.failover / 4,
            self.pace.think * 2 + operation,
        );
        let written = match self.pace.sites.is_empty() {
            true => self.on(call(CallPoint::Reply(Side::After)), window),
            false => self.on(call(self.any_change(Side::Before)), window),
        };
        self.aim_at_variant("late confirmations", percent);
        self.add(
            written,
            build::delay(&leader, (To, Links::Peers), Span::fixed(hold), length),
        );
        self.add(written, faults::idle(operation * 3));
        self.keep_writers_from_leader(written, length);
        self.add(
            written.after(operation * 3 / 2),
            build::isolate(&leader, From, length),
        );
        self.burst(
            self.on(Event::LeaderChanged, window + length),
            operation * 2,
        );
        self.wait(window + length);
    }

    /// Lets a leader collect writes that it cannot commit, and return just as its successor, which
    /// has committed fewer, disappears.
    fn longer_stale_log(&mut self) {
        let (failover, direction) = (self.pace.failover, self.pick(&[Both, From, From]));
        let [idle, length] = [failover * 2, failover * 7 / 2];
        self.aim_at_variant("longer stale log", "");
        self.add_now(build::isolate(&self.leader(), direction, failover / 3));
        self.rush(failover / 3);
        self.isolate(self.here(), &self.leader(), length);
        self.rest(idle);
        let written = self.on(Event::WriteAcknowledged, length - idle);
        self.isolate(written, &self.leader(), failover * 4);
        self.wait(failover * 5);
    }

    /// Like [`longer_stale_log`](Self::longer_stale_log), but all nodes restart in between. If they
    /// forget their terms, the stale log seems to be the newer one.
    fn stale_log_after_restart(&mut self) {
        let (leader, failover, down) = (self.leader(), self.pace.failover, self.moment());
        let (others, back) = (self.followers(), self.pace.restart + failover * 2);
        self.aim_at_variant("stale log after a restart", "");
        self.add_now(build::isolate(&leader, From, failover / 2));
        self.flood(20, failover / 3);
        for node in &others {
            self.crash(self.here(), node, down);
        }
        self.crash(self.here(), &leader, back);
        self.rest(back - failover);
        let written = self.on(Event::WriteAcknowledged, failover * 2);
        let (count, away) = (self.pick(&[1, 3]), self.pace.restart + failover * 4);
        self.outage(written.nth(count), &leader, away);
        self.wait(away + failover);
    }

    /// Removes several leaders in a row, each soon after it takes over. Earlier leaders return with
    /// writes that no other node has.
    pub(super) fn next_leader(&mut self) {
        match self.rng.below(4) {
            0 if self.allows(Kill::NAME) => return self.stale_log_after_restart(),
            0 | 1 => return self.longer_stale_log(),
            _ => {}
        }
        self.fill();
        let length = self.failovers(120, 300);
        self.isolate(self.here(), &self.leader(), length);
        let first = self.name_targets();
        if !self.one_in(3) {
            self.burst(self.here(), self.pace.failover / 2);
        }
        if self.one_in(3) {
            let (delay, down) = (self.failovers(20, 60), self.failovers(100, 400));
            self.crash(self.here().after(delay), &first, down);
        }
        let rounds = self.pick(&[1, 1, 2, 3, 5]);
        self.aim_at_variant("successors", rounds);
        let (failover, window) = (self.pace.failover, length + self.pace.failover * 2 * rounds);
        let elected = self.on(Event::LeaderChanged, window);
        for round in 1..=rounds {
            let tenures = [
                Duration::ZERO,
                self.operations(0, 2),
                self.failovers(10, 50),
                self.failovers(10, 100),
            ];
            let outages = [self.moment(), self.failovers(120, 200), length + failover];
            let (tenure, outage) = (self.pick(&tenures), self.pick(&outages));
            let (start, target) = match self.plan.can_target_leader() {
                true => (elected.nth(round), Target::SUBJECT),
                false => (self.here().after(failover * round), Target::One),
            };
            self.outage(start.after(tenure), &target, outage);
            if round > 1 || self.one_in(2) {
                // Each leader leaves entries of its own term.
                self.burst(start, tenure.min(failover / 8) + self.pace.operation * 2);
            }
        }
        self.wait(window);
    }

    /// Disturbs the choice of a new leader.
    pub(super) fn election(&mut self) {
        match self.rng.below(5) {
            0..=2 if self.nodes > 2 && self.allows(Kill::NAME) && self.allows(Restart::NAME) => {
                self.forgetful_voter()
            }
            0..=3 if self.allows(Delay::NAME) => self.slow_votes(),
            _ => {
                let shape = self.pick(&[Word::Bridge, Word::MajoritiesRing, Word::RandomHalves]);
                let length = self.failovers(200, 400);
                self.aim_at_variant("partial partition", format!("{shape:?}"));
                self.add_now(build::partition(Shape::Predefined(shape), Both, length));
                self.restart(&self.leader());
                self.wait(length);
            }
        }
    }

    /// Restarts a node just after it has voted for one peer, and lets another request its vote.
    fn forgetful_voter(&mut self) {
        let mut nodes: Vec<u32> = (1..=self.nodes).collect();
        self.rng.shuffle(&mut nodes);
        let (voter, first, second) = (nodes[0], nodes[1], Target::node(nodes[2]));
        let (failover, quiet) = (self.pace.failover, self.pace.operation * 4);
        // Equal logs make every node eligible.
        self.rest(quiet);
        self.aim_at_variant("forgetful voter", voter);
        let pair = [voter, first].map(|node| Party::Node(NodeId(node)));
        self.add_now(build::restart(&Target::from_parties(pair.to_vec())));
        self.add_now(build::crash(CrashState::Killed, &second, None));
        let site = self.site(|site| site.cause == SiteCause::Failover);
        let mut sends = CallFilter::new(CallPoint::Send(Side::After));
        sends.path = site.and_then(|site| site.path);
        let window = self.pace.restart + failover / 2;
        let promised = self.on(call_of(voter, sends), window);
        let mute = build::isolate(&Target::node(first), From, self.pace.restart * 5 / 4);
        self.add(promised, mute);
        self.cut_power(promised, &Target::node(voter), self.pace.operation);
        self.add(promised, build::restart(&second));
        self.wait(window + self.pace.restart + failover);
        self.add_now(build::restart(&second));
        self.recover();
    }

    /// Makes round trips take about as long as an election, so that responses arrive in later ones.
    fn slow_votes(&mut self) {
        let (slowest, length) = (self.failovers(40, 90), self.failovers(800, 1600));
        let (by, outage) = (span(slowest / 3, slowest), self.pace.failover * 3 / 2);
        self.aim_at_variant("slow votes", "");
        self.add_now(build::delay(&Target::All, (From, Links::Peers), by, length));
        for part in 0..3 {
            self.outage(self.here().after(length * part / 3), &self.leader(), outage);
        }
        self.wait(length + self.pace.failover);
    }
}
