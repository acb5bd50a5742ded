//! The moves that several backbones share.

use super::{
    policy::Demand,
    timeline::{Start, Timeline, readable},
};
use crate::{
    faults::build::{
        self, CrashState, Direction, Kill, Kind, LoseUnsynced, Partition, Pause, Shape,
    },
    target::{PlannedTarget, RoleTarget, Target},
};
use squall_collections::DynSort;
use std::time::Duration;

impl Timeline<'_> {
    pub(super) fn knows_leader(&self) -> bool {
        self.nodes > 1 && self.plan.can_target_leader()
    }

    /// Returns the target for the leader. In a system without one, the first node takes its place.
    pub(super) fn leader(&self) -> Target {
        self.if_leader_known(Target::LEADER, self.nth_node(0))
    }

    /// Returns the node at `index`, in an order in which finished jobs come last.
    fn nth_node(&self, index: u32) -> Target {
        let jobs = self.plan.finished_jobs(self.nodes);
        let mut all = Vec::from_iter(1..=self.nodes);
        all.dyn_sort_by_key(|id| jobs.iter().any(|job| job.0 == *id));
        Target::node(all[index as usize])
    }

    pub(super) fn if_leader_known(&self, target: Target, otherwise: Target) -> Target {
        if self.knows_leader() {
            target
        } else {
            otherwise
        }
    }

    /// Returns a target for each of the other nodes, in random order.
    pub(super) fn followers(&mut self) -> Vec<Target> {
        let follower = |number| Target::Chosen(PlannedTarget::Follower(number));
        let target = |number| self.if_leader_known(follower(number), self.nth_node(number));
        let mut all: Vec<Target> = (1..self.nodes).map(target).collect();
        self.rng.shuffle(&mut all);
        all
    }

    /// Draws a node besides the leader that is no finished job.
    pub(super) fn running_follower(&mut self) -> Option<Target> {
        let jobs = self.plan.finished_jobs(self.nodes);
        let mut others = self.followers();
        others.retain(|other| jobs.iter().all(|job| Target::node(job.0) != *other));
        others.pop()
    }

    /// Returns the target for the leader or, equally often, for another node.
    pub(super) fn any_node(&mut self) -> Target {
        let follower = self.running_follower().filter(|_| self.one_in(2));
        follower.unwrap_or_else(|| self.leader())
    }

    /// Returns the target for a role that serves no clients, or else for one follower.
    pub(super) fn coordinator(&mut self) -> Target {
        let binary = self.plan.profile.binary.as_ref();
        let roles = binary.map_or(&[][..], |binary| &binary.roles);
        let indexes = Vec::from_iter(
            (0..roles.len()).filter(|i| !roles[*i].serves_clients && !roles[*i].is_job),
        );
        if indexes.is_empty() {
            self.followers().remove(0)
        } else {
            Target::Role(RoleTarget::all(roles, self.pick(&indexes)))
        }
    }

    /// Draws one of the `choices` whose `kind` of fault is allowed.
    fn pick_allowed<T: Copy>(&mut self, choices: &[T], kind: fn(T) -> &'static str) -> T {
        let allowed = Vec::from_iter(
            choices
                .iter()
                .copied()
                .filter(|choice| self.allows(kind(*choice))),
        );
        if allowed.is_empty() {
            self.pick(choices)
        } else {
            self.pick(&allowed)
        }
    }

    /// Draws a downtime that is too short for a failover.
    pub(super) fn moment(&mut self) -> Duration {
        self.failovers(1, 10)
    }

    /// Ends the targets' processes abruptly, usually by a power loss, and restarts them after `down`.
    pub(super) fn crash(&mut self, start: Start, target: &Target, down: Duration) {
        use CrashState::{Killed, Lost, Random, Torn};
        let states = [Killed, Killed, Killed, Lost, Lost, Torn];
        match self.pick_allowed(&states, CrashState::kind) {
            Killed if self.one_in(2) => self.crash_in(Random, start, target, down),
            state => self.crash_in(state, start, target, down),
        }
    }

    /// Like [`crash`](Self::crash), but loses as much as a power loss can.
    pub(super) fn cut_power(&mut self, start: Start, target: &Target, down: Duration) {
        if self.allows(LoseUnsynced::NAME) {
            self.crash_in(CrashState::Lost, start, target, down)
        } else {
            self.crash_in(CrashState::Random, start, target, down)
        }
    }

    /// Like [`crash`](Self::crash), but leaves the disks in this state.
    pub(super) fn crash_in(&mut self, how: CrashState, at: Start, target: &Target, down: Duration) {
        self.add(at, build::crash(how, target, Some(down)));
        let is_all = *target == Target::All;
        self.cost += self.pace.restart_cost * u64::from(if is_all { self.nodes } else { 1 });
    }

    /// Crashes the targets now, and waits until the service is back.
    pub(super) fn restart(&mut self, target: &Target) {
        let down = self.moment();
        self.crash(self.here(), target, down);
        self.wait(down);
        self.recover();
    }

    /// Stops the targets gracefully now, and waits until the service is back.
    pub(super) fn stop(&mut self, target: &Target) {
        let grace = self.pace.failover.max(self.pace.restart);
        self.add_now(build::stop(target, grace));
        self.cost += self.pace.restart_cost * u64::from(self.nodes);
        self.wait(grace);
        self.recover();
    }

    /// Cuts the leader off now. In a cluster of five or more, a follower may stay with it.
    pub(super) fn isolate_leader(&mut self, length: Duration) {
        let leader = self.leader();
        let mut others = self.followers();
        if self.nodes < 5 || self.one_in(4) {
            return self.isolate(self.here(), &leader, length);
        }
        self.aim_at_variant("with a follower", "");
        let minority = [leader, others.remove(0)];
        let pairs = minority
            .iter()
            .flat_map(|party| others.iter().map(|other| [party.clone(), other.clone()]));
        self.add_now(build::partition(
            Shape::Cut(pairs.collect()),
            Direction::Both,
            length,
        ));
    }

    pub(super) fn isolate(&mut self, start: Start, target: &Target, length: Duration) {
        self.add(start, build::isolate(target, Direction::Both, length));
    }

    /// Takes the targets away from the cluster in some way.
    pub(super) fn outage(&mut self, start: Start, target: &Target, length: Duration) {
        use Direction::{Both, From};
        let kinds = [&[Partition::NAME; 4][..], &[Pause::NAME], &[Kill::NAME; 2]].concat();
        match self.pick_allowed(&kinds, |kind| kind) {
            Partition::NAME => {
                let direction = self.pick(&[Both, Both, Both, Both, From]);
                self.add(start, build::isolate(target, direction, length));
            }
            Pause::NAME => self.add(start, build::pause(target, length)),
            _ => self.crash(start, target, length),
        }
    }

    /// Waits until restarted nodes serve clients again.
    pub(super) fn recover(&mut self) {
        // A client learns of a power loss only from its timeout.
        let stuck = self.plan.client_options.timeout.min(self.pace.failover);
        self.wait((self.pace.restart * 5 / 4).max(stuck));
    }

    /// Lets the clients complete some operations without faults.
    pub(super) fn work(&mut self) {
        let rounds = if self.pace.is_suite {
            1
        } else {
            self.pick(&[2, 3, 6])
        };
        self.wait((self.pace.think + self.pace.operation) * rounds);
    }

    /// Starts a burst, and waits until every client has a request in flight.
    pub(super) fn fill(&mut self) {
        if self.pace.is_suite {
            // The burst starts one execution, and the next fault comes at any point of it.
            let lead = self.operations(0, 1) + self.pace.think / 50;
            self.burst(self.here(), lead);
            return self.wait(lead);
        }
        let lead = self.operations(1, 3) + self.pace.think / 50;
        self.burst(self.here(), lead + self.pace.operation * 2);
        self.wait(lead);
    }

    /// Steps the targets' wall clocks forwards if `sign` is 1, and backwards if it is -1.
    pub(super) fn jump(&mut self, start: Start, target: &Target, sign: i64, step: Duration) {
        let nanos = readable(step).as_nanos() as i64;
        self.add(start, build::clock_jump(target, sign * nanos));
    }

    /// Cuts the power of all nodes. The followers return first, and have only their own disks.
    pub(super) fn restart_without_leader(&mut self) {
        let down = self.moment();
        let long = self.pace.restart + self.pace.failover;
        self.cut_power(self.here(), &Target::FOLLOWERS, down);
        self.cut_power(self.here(), &Target::LEADER, long);
        self.wait(long);
    }

    pub(super) fn cut_all_power(&mut self) {
        if self.knows_leader() && self.one_in(3) {
            return self.restart_without_leader();
        }
        let down = self.moment();
        self.cut_power(self.here(), &Target::All, down);
        self.wait(down);
    }

    /// Ends the run so that the final reads come from the disks, or from another replica. The exam
    /// of a cluster does that too, after it has looked at the memory that this would cure. Only a run
    /// that aims at storage then needs a power loss that no recovery precedes.
    pub(super) fn expose_storage(&mut self) {
        if self.nodes > 1 && self.demand != Demand::Storage && self.plan.exam_cuts_power() {
            return;
        }
        if !self.one_in(3) {
            self.cut_all_power();
        } else if self.nodes > 1 {
            let length = self.failovers(150, 200);
            self.isolate(self.here(), &self.leader(), length);
            self.wait(length);
        }
    }
}
