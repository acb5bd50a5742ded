//! The chains that test a node's assumptions about threads and clocks.

use super::timeline::{Start, Timeline, readable};
use crate::{
    Span, Target,
    faults::{
        Fault,
        build::{self, Links},
    },
};
use squall_effect::StallPoint::{self, Atomics, Calls, Coverage, Locks, Stores};
use std::time::Duration;

const HOUR: Duration = Duration::from_secs(3600);

const PLACES: [&[StallPoint]; 6] = [
    &[Locks, Atomics, Coverage],
    &[Locks, Atomics, Coverage],
    &[Locks],
    &[Stores, Coverage],
    &[Stores],
    &[Calls],
];

impl Timeline<'_> {
    pub(super) fn preemption(&mut self, length: Duration) -> Box<dyn Fault> {
        let places = self.pick(&PLACES);
        let max = (self.pace.operation * self.pick(&[1, 2, 4]) / 2).min(self.pace.failover / 8);
        build::preempt(places, Span { min: max / 8, max }, length)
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
        let (all, leader) = (&Target::All, &self.leader());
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
        self.fill();
        if self.nodes > 1 && self.one_in(2) {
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
        self.add_now(build::restart(&self.leader()));
        let delay = self.failovers(5, 30);
        self.wait(delay);
        self.jump(self.here(), &Target::All, -1, HOUR);
        self.recover();
    }

    /// Starts the nodes twice at the same wall time, as on hosts without a battery-backed clock.
    fn repeat_start_time(&mut self) {
        let first = self.now;
        self.add_now(build::restart(&Target::All));
        self.recover();
        self.work();
        self.jump(self.here(), &Target::All, -1, self.now - first);
        self.add_now(build::restart(&Target::All));
        self.recover();
    }
}
