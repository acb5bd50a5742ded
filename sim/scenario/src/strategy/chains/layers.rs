//! The faults of each layer, and the waits in which they land.

use super::{
    landings::{ActiveLayer, Choice},
    policy::Demand,
    timeline::{Start, Timeline, call},
};
use crate::{
    DiskAccess, Span, Target,
    faults::build::{
        self, Delay, Direction, DropMessages, Full, HoldMessages, Kill, Kind, Links, Loss, Pause,
        Preempt, Reorder, ResetConnections, Selector,
    },
    model::Layer,
    values::{Probability, span},
    workloads::has_locks,
};
use squall_history::calls::{CallPoint, Side};
use std::{mem, time::Duration};

/// The most steps into which a delay is divided.
const SLICES_MAX: u32 = 8;

/// The number of system calls that an operator's request is assumed to cost.
const REQUEST_COST: u64 = 300;

impl Choice {
    fn among<T: Clone>(self, variants: &[T]) -> T {
        variants[(self.variant % variants.len() as u64) as usize].clone()
    }
}

impl Timeline<'_> {
    /// Lets time pass under the normal load, and the layers land in it.
    pub(super) fn wait(&mut self, time: Duration) {
        let usual = (self.pace.failover / 4).min(self.pace.operation * 12);
        let slice = usual.max(time / SLICES_MAX);
        let end = self.now + time;
        while !self.layers.is_empty() && self.now < end {
            let rest = end - self.now;
            self.step(rest);
            let repeats = self.layers.iter().any(ActiveLayer::will_repeat);
            let next = if repeats { self.pace.operation } else { slice };
            self.delay(next.min(rest));
        }
        if self.layers.is_empty() {
            self.delay(time);
        }
    }

    /// Lets the layers land on a step, after which the backbone does nothing for the time `rest`.
    pub(super) fn step(&mut self, rest: Duration) {
        let mut all = mem::take(&mut self.layers);
        let was_aiming = mem::take(&mut self.is_aiming);
        let first = self.faults.len();
        for active in &mut all {
            let choice = active.step(self.now);
            mem::swap(&mut self.rng, &mut active.rng);
            if let Some(victims) = active.victims.take_if(|_| active.free_at <= self.now) {
                let down = self.moment();
                self.crash(self.here(), &victims, down);
            }
            if let Some(choice) = choice {
                active.free_at = self.land(active, choice, rest);
            }
            mem::swap(&mut self.rng, &mut active.rng);
        }
        self.layered.extend(first..self.faults.len());
        self.is_aiming = was_aiming;
        self.layers = all;
    }

    /// Waits until the faults of all layers are over, and lets no further one land.
    pub(super) fn end_layers(&mut self) {
        let ends = self.layers.drain(..).map(|active| active.free_at);
        let end = ends.max().unwrap_or_default();
        self.wait(end.saturating_sub(self.now));
    }

    /// Adds a fault of a layer, and returns the time at which it is over.
    fn land(&mut self, active: &mut ActiveLayer, choice: Choice, rest: Duration) -> Duration {
        let node = &self.role(choice);
        let start = self.among_requests();
        self.aim_aside(&[&format!("{} in {}", active.layer.name(), self.chain)]);
        let length = match active.layer {
            Layer::DiskErrors => {
                let length = self.fail_disk(start, node, choice);
                if self.one_in(2) {
                    active.victims = Some(self.name_targets());
                }
                length
            }
            Layer::SlowDisks => self.slow_down_disk(start, node, choice),
            Layer::Stalls => self.stall(start, node, choice, rest),
            Layer::Clocks => self.step_clock(start, node, choice),
            Layer::Messages if self.holds_messages && (active.landings == 1 || !self.one_in(4)) => {
                self.hold_messages()
            }
            Layer::Messages => self.disturb_messages(start, node, choice),
            Layer::Actions => self.act(start),
            Layer::Clients => self.remove_client(start, choice),
            Layer::Bursts => self.add_burst(choice),
        };
        // The load of rounds is so light that most faults would meet no request.
        if !self.steps.is_empty() && self.one_in(2) {
            let count = self.pick(&[1, 4, 4]);
            self.send(true, &self.leader(), count);
        }
        start.time() + length
    }

    fn role(&mut self, choice: Choice) -> Target {
        let one = self.running_follower().unwrap_or(Target::All);
        match choice.role % 8 {
            0..=2 => self.leader(),
            3..=5 => one,
            6 => self.if_leader_known(Target::FOLLOWERS, one),
            _ => Target::All,
        }
    }

    /// Returns a start at which requests are in flight. A step cannot be delayed until then.
    fn among_requests(&mut self) -> Start {
        if !self.steps.is_empty() {
            return self.here();
        }
        let lead = self.operations(1, 3) + self.pace.think / 50;
        let length = lead + self.pace.operation * 2;
        if self.burst_end < self.now + length && !self.pace.is_suite {
            self.burst(self.here(), length);
        }
        self.here().after(lead)
    }

    fn fail_disk(&mut self, start: Start, node: &Target, choice: Choice) -> Duration {
        use DiskAccess::{Read, Sync, Write};
        let lengths = [self.operations(2, 8), self.failovers(30, 100)];
        let length = self.pick(&lengths);
        let access = choice.among(&[Write, Write, Write, Sync, Sync, Read]);
        if access == Write && self.allows(Full::NAME) && self.one_in(6) {
            self.add(start, build::full_disk(node, length));
        } else {
            let failure = self.failure(node, access, length);
            self.add(start, Box::new(failure));
        }
        length
    }

    /// Draws a delay on one of several scales, because the service's own timeouts are unknown.
    fn lateness(&mut self, choice: Choice) -> Duration {
        let scales = [
            self.operations(2, 6),
            self.failovers(20, 80),
            self.failovers(80, 200),
            self.failovers(200, 500),
            (self.rng).duration(Duration::from_secs(1), Duration::from_secs(3)),
        ];
        choice.among(&scales)
    }

    fn slow_down_disk(&mut self, start: Start, node: &Target, choice: Choice) -> Duration {
        let latency = self.lateness(choice);
        let length = latency.max(self.failovers(30, 100));
        self.add(start, build::slow_disk(node, Span::fixed(latency), length));
        length
    }

    fn stall(&mut self, start: Start, node: &Target, choice: Choice, rest: Duration) -> Duration {
        let is_brief = match self.demand {
            Demand::Contention => true,
            Demand::Storage => choice.among(&[true, true, true, false]),
            _ if self.nodes == 1 => choice.among(&[true, true, true, false]),
            _ => choice.among(&[true, false, false, false]),
        };
        if is_brief && self.allows(Preempt::NAME) {
            let length = rest.max(self.time_for(20));
            self.jitter_threads(length);
            return length;
        }
        // The node may learn of a new leader before its step continues.
        let holds = [self.failovers(15, 30), self.failovers(150, 450)];
        let hold = holds[usize::from(!is_brief && !self.one_in(3))];
        self.hold_step(start, node, hold)
    }

    fn step_clock(&mut self, start: Start, node: &Target, choice: Choice) -> Duration {
        let steps = [
            self.failovers(50, 400),
            Duration::from_secs(90),
            Duration::from_secs(3600),
        ];
        let step = self.pick(&steps);
        let all = &Target::All;
        match choice.among(&[
            (all, -1),
            (all, -1),
            (node, -1),
            (all, 1),
            (node, 1),
            (node, 1),
            (node, 0),
        ]) {
            (node, 0) => {
                let length = self.failovers(200, 500);
                self.add(start, build::clock_skew(node, step.min(steps[1]), length));
            }
            (target, sign) => self.jump(start, target, sign, step),
        }
        Duration::ZERO
    }

    /// Drops or holds a few messages between the leader and a follower, often until later terms.
    fn hold_messages(&mut self) -> Duration {
        let follower = self.followers().remove(0);
        let mut ends = [&self.leader(), &follower];
        self.rng.shuffle(&mut ends);
        let skip = self.pick(&[0, 0, 1, 2]);
        let count = self.pick(&[1, 1, 2]);
        let selector = Selector::some(ends, skip, count, self.failovers(80, 400));
        if self.allows(DropMessages::NAME) && self.one_in(4) {
            self.add_now(Box::new(DropMessages { selector }));
        } else {
            self.add_now(Box::new(HoldMessages { selector }));
        }
        Duration::ZERO
    }

    fn disturb_messages(&mut self, start: Start, node: &Target, choice: Choice) -> Duration {
        let mut kinds = [[Delay::NAME; 3], [ResetConnections::NAME; 3]].concat();
        kinds.push(Loss::NAME);
        kinds.extend((self.nodes > 1).then_some(Reorder::NAME));
        kinds.retain(|kind| self.allows(kind));
        if let Some(main) = self
            .main_kind
            .filter(|main| kinds.contains(main) && !self.one_in(4))
        {
            kinds = vec![main];
        }
        let links = match self.nodes {
            1 => Links::Clients,
            _ => self.pick(&[Links::Peers, Links::Peers, Links::All]),
        };
        let length = self.failovers(100, 300);
        match (!kinds.is_empty()).then(|| choice.among(&kinds)) {
            // Only the bytes in flight are late. New connections overtake them.
            Some(Delay::NAME) => {
                let variant = self.rng.bits();
                let late = self.lateness(Choice { variant, ..choice });
                let direction = self.pick(&[Direction::To, Direction::From]);
                let caught = self.operations(1, 3);
                self.add(
                    start,
                    build::delay(node, direction, links, Span::fixed(late), caught),
                );
                return late / 2;
            }
            // Requests take effect, but their responses are lost.
            Some(ResetConnections::NAME) => {
                let point = match links {
                    Links::Peers => CallPoint::Send(Side::Before),
                    Links::Clients | Links::All => CallPoint::Reply(Side::Before),
                };
                let responds = start.within(call(point), self.pace.operation * 3);
                self.add(responds, build::reset_connections(links));
                return Duration::ZERO;
            }
            Some(Loss::NAME) => {
                let rate = Probability::percent(self.pick(&[2, 10, 30]));
                self.add(start, build::loss(node, rate, length));
            }
            Some(_) => {
                let by = span(Duration::ZERO, self.pace.operation);
                self.add(start, build::reorder(by, length));
            }
            None => {}
        }
        length
    }

    fn act(&mut self, start: Start) -> Duration {
        let request = self.request();
        self.aim_aside(&[&request.name, self.chain]);
        self.add(start, request.fault);
        self.cost += REQUEST_COST;
        self.pace.failover / 2
    }

    fn remove_client(&mut self, start: Start, choice: Choice) -> Duration {
        // The run may have only some of the scenario's workloads.
        if !Layer::Clients.applies(self.plan) {
            return Duration::ZERO;
        }
        let client = &Target::SomeClients(1);
        let length = if has_locks(&self.plan.workloads, &self.plan.service) {
            // The time after which a claim expires is unknown.
            Duration::from_secs(self.pick(&[2, 4, 8]))
        } else {
            self.failovers(10, 150)
        };
        let is_killed = choice.among(&[true, false, false]) || !self.allows(Pause::NAME);
        if is_killed && self.allows(Kill::NAME) {
            self.add(start, build::kill(client, length));
        } else {
            self.add(start, build::pause(client, length));
        }
        length
    }

    fn add_burst(&mut self, choice: Choice) -> Duration {
        let affordable = self.pace.budget(self.nodes) / self.pace.operation_cost / 6;
        let writes = choice.among(&[10, 30, self.pace.cycle()]);
        let length = self.time_for(writes.min(affordable));
        if self.burst_end < self.now + length {
            self.burst(self.here(), length);
        }
        length
    }
}
