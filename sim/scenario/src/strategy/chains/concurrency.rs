//! The chains that test a node's assumptions about threads and clocks.

use super::{
    allowed::allows,
    timeline::{Start, Timeline, readable},
};
use crate::{
    Scenario, Span, Target,
    faults::{
        Fault,
        build::{self, FailpointFault, Kind, Links, Preempt, Slow},
    },
};
use squall_effect::StallPoint::{self, Atomics, Calls, Coverage, Loads, Locks, Stores};
use squall_history::calls::Side;
use std::time::Duration;

const HOUR: Duration = Duration::from_secs(3600);

const PLACES: [&[StallPoint]; 7] = [
    &[Locks, Atomics, Coverage],
    &[Locks, Atomics, Coverage],
    &[Locks],
    &[Loads, Stores, Locks, Atomics],
    &[Loads, Stores, Coverage],
    &[Stores, Coverage],
    &[Calls],
];

/// Returns the allowed kinds of fault that hold up one step of a node, each as often as it is drawn.
pub(super) fn ways_to_stall(scenario: &Scenario) -> Vec<&'static str> {
    let all = [
        (Preempt::NAME, 2),
        (FailpointFault::NAME, 7),
        (Slow::NAME, 2),
    ];
    let has_points = scenario
        .service
        .failpoints
        .iter()
        .any(|point| !point.only_moves);
    let is_usable = |kind| allows(scenario, kind) && (has_points || kind != FailpointFault::NAME);
    let allowed = all.into_iter().filter(|(kind, _)| is_usable(*kind));
    allowed
        .flat_map(|(kind, weight)| vec![kind; weight])
        .collect()
}

impl Timeline<'_> {
    /// Holds up one step of a node while its other threads continue: several in turn for a moment,
    /// one until the node has lost its leadership or its leader, or each until files have rotated.
    pub(super) fn stall(&mut self) {
        let stalls_threads = self.allows(Preempt::NAME);
        if stalls_threads && (self.nodes == 1 || self.pace.due.is_some() || self.one_in(12)) {
            return self.stall_across_rotations();
        }
        if self.one_in(3) {
            for _ in 0..4 {
                let hold = self.failovers(15, 30);
                self.hold_step(hold, "briefly");
                self.burst(self.here().after(hold * 2 / 3), self.pace.operation * 3);
                self.wait(hold);
            }
            return;
        }
        let hold = self.failovers(150, 450);
        let kind = self.hold_step(hold, "across a failover");
        // A leader whose disk hangs may lose its followers without any help.
        if !self.one_in(if kind == Slow::NAME { 2 } else { 4 }) {
            // The node may learn of the new leader before the step continues, or after.
            let length = self.failovers(110, 250);
            self.isolate(self.here(), &self.leader(), length);
            self.wait(length.saturating_sub(hold) + self.pace.failover / 2);
        }
        self.wait(hold);
    }

    /// Stalls one thread after another for so long that the data which it has looked up can move.
    fn stall_across_rotations(&mut self) {
        let affordable = self.pace.budget(self.nodes) / self.pace.operation_cost;
        let writes = match self.pace.value_size {
            0 => self.pace.cycle() * 2,
            _ => self.pick(&[30, 60, 120]),
        };
        let max = self.time_for(writes.min(affordable / 2));
        let stall = Span { min: max / 2, max };
        if let Some(site) = self.due_site() {
            // The next calls of the step take turns, and a later step may overtake it.
            let start = self.provoke(&site, Side::Before);
            self.aim_at_site(&site, "stall");
            self.add(
                start,
                build::preempt(&Target::SUBJECT, &[Calls], stall, max),
            );
            self.rush(max);
            return self.restart(&Target::All);
        }
        // Such data is looked up under a lock, or in memory that processes share.
        let places = self.pick(&PLACES[1..5]);
        let length = self.time_for(affordable);
        let length = length.min(max * 20);
        self.aim_at_variant("across rotations", format!("{places:?}"));
        self.add_now(build::preempt(&Target::All, places, stall, length));
        self.rush(length);
    }

    /// Stalls a step, usually of the leader, with requests in flight. Returns the kind of fault.
    fn hold_step(&mut self, hold: Duration, variant: &str) -> &'static str {
        let node = if self.one_in(4) {
            self.any_node()
        } else {
            self.leader()
        };
        let kind = self.pick(&ways_to_stall(self.plan));
        let caught = self.operations(2, 4);
        self.fill();
        let (place, fault) = match kind {
            Preempt::NAME => {
                let places = self.pick(&PLACES);
                let stall = Span::fixed(hold);
                (
                    format!("{places:?}"),
                    build::preempt(&node, places, stall, hold + caught),
                )
            }
            Slow::NAME => (
                "sync".to_string(),
                build::slow_disk(&node, Span::fixed(hold), hold),
            ),
            _ => {
                let points = self
                    .plan
                    .service
                    .failpoints
                    .iter()
                    .filter(|point| !point.only_moves);
                let point = *self.pick(&Vec::from_iter(points));
                (
                    point.name.to_string(),
                    build::delay_at(point, &node, hold, hold),
                )
            }
        };
        self.aim(&[&format!("stall at {place}"), variant]);
        self.add_now(fault);
        self.wait(caught);
        kind
    }

    pub(super) fn preemption(&mut self, length: Duration) -> Box<dyn Fault> {
        let places = self.pick(&PLACES);
        let max = (self.pace.operation * self.pick(&[1, 2, 4]) / 2).min(self.pace.failover / 8);
        build::preempt(&Target::All, places, Span { min: max / 8, max }, length)
    }

    /// Steps the targets' wall clocks forwards if `sign` is 1, and backwards if it is -1.
    pub(super) fn jump(&mut self, start: Start, target: &Target, sign: i64, step: Duration) {
        let nanos = readable(step).as_nanos() as i64;
        self.add(start, build::clock_jump(target, sign * nanos));
    }

    /// Stalls threads during a burst, which is often long enough to overlap background work.
    pub(super) fn race(&mut self) {
        let writes = self.pick(&[150, 300, self.pace.cycle() * 2]);
        // Stalls slow the service down.
        let length = self.time_for(writes) * 3 / 2;
        let stalls = self.preemption(length);
        self.add_now(stalls);
        self.rush(length);
        // A race may have made the files differ from the memory.
        if self.one_in(2) {
            self.restart(&Target::All);
        }
    }

    /// Steps wall clocks while requests and elections are under way.
    pub(super) fn clock(&mut self) {
        if self.one_in(5) {
            return self.repeat_start_time();
        }
        let all = &Target::All;
        let leader = &self.leader();
        let others = &self.if_leader_known(Target::FOLLOWERS, Target::One);
        let steps = [self.failovers(50, 400), Duration::from_secs(90), HOUR];
        let step = self.pick(&steps);
        let choices = [
            (all, -1),
            (all, -1),
            (all, 1),
            (leader, -1),
            (leader, 1),
            (others, 1),
        ];
        let (target, sign) = self.pick(&choices);
        let has_outage = self.nodes > 1 && self.one_in(2);
        self.fill();
        let variant = format!("step {sign}, outage {has_outage}");
        self.aim_at_variant(&variant, format!("{target:?}"));
        if has_outage {
            let length = self.failovers(150, 300);
            let delay = self.operations(0, 3);
            self.outage(self.here(), leader, length);
            let removed = self.name_targets();
            let target = if target == leader { &removed } else { target };
            self.jump(self.here().after(delay), target, sign, step);
            self.wait(length);
        } else {
            self.jump(self.here(), target, sign, step);
            if self.one_in(2) {
                // Retries then meet records that seem to have expired.
                self.add_now(build::reset_connections(Links::All));
            }
            self.work();
        }
        if self.one_in(3) {
            self.restart(&Target::All);
        }
    }

    /// Steps all clocks back while the cluster depends on a timer to resume service.
    pub(super) fn step_back_after_restart(&mut self) {
        self.aim_at_variant("step back after a restart", "");
        self.add_now(build::restart(&self.leader()));
        let delay = self.failovers(5, 30);
        self.wait(delay);
        self.jump(self.here(), &Target::All, -1, HOUR);
        self.recover();
    }

    /// Starts the nodes twice at the same wall time, as on hosts without a battery-backed clock.
    fn repeat_start_time(&mut self) {
        let first = self.now;
        self.aim_at_variant("same start time", "");
        self.add_now(build::restart(&Target::All));
        self.recover();
        self.work();
        self.jump(self.here(), &Target::All, -1, self.now - first);
        self.add_now(build::restart(&Target::All));
        self.recover();
    }
}

#[cfg(test)]
mod tests {
    use super::{PLACES, StallPoint};

    #[test]
    fn every_kind_of_place_is_drawn() {
        for (word, kind) in StallPoint::WORDS {
            assert!(PLACES.iter().any(|place| place.contains(kind)), "{word}");
        }
    }
}
