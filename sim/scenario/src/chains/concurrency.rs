//! The chains that test a node's assumptions about threads and clocks.

use super::timeline::{Start, Timeline, fault, text};
use std::time::Duration;

impl Timeline<'_> {
    pub(super) fn preempt(&mut self, start: &Start, length: Duration) {
        let places = self.pick(&[
            "locks, atomics, coverage",
            "locks, atomics, coverage",
            "locks",
            "stores, coverage",
            "stores",
            "calls",
        ]);
        let longest = (self.pace.operation * self.pick(&[1, 2, 4]) / 2).min(self.pace.failover / 8);
        fault!(
            self,
            start,
            "preempt",
            "target: all, at: [{places}], stall: {}..{}, for: {}",
            text(longest / 8),
            text(longest),
            text(length)
        );
    }

    /// Stalls threads during a burst, which is often long enough to overlap background work.
    pub(super) fn race(&mut self) {
        let writes = self.pick(&[150, 300, self.pace.cycle() * 2]);
        // Stalls slow the service down.
        let length = self.time_for(writes) * 3 / 2;
        self.preempt(&self.here(), length);
        self.rush(length);
        // A race may have made the files differ from the memory.
        if self.one_in(2) {
            self.restart("all");
        }
    }

    /// Steps wall clocks while requests and elections are under way.
    pub(super) fn clock(&mut self) {
        if self.one_in(5) {
            return self.repeat_start_time();
        }
        let leader = self.leader();
        let others = if leader == "leader" {
            "followers"
        } else {
            "one"
        };
        let steps = [
            self.failovers(50, 400),
            Duration::from_secs(90),
            Duration::from_secs(3600),
        ];
        let step = text(self.pick(&steps));
        let (target, sign) = self.pick(&[
            ("all", "-"),
            ("all", "-"),
            ("all", ""),
            (leader, "-"),
            (leader, ""),
            (others, ""),
        ]);
        self.fill();
        if self.nodes > 1 && self.one_in(2) {
            let length = self.failovers(150, 300);
            let delay = self.operations(0, 3);
            self.outage(&self.here(), leader, length);
            let removed = self.name_targets();
            let target = if target == leader { &removed } else { target };
            fault!(
                self,
                self.here().after(delay),
                "clock-jump",
                "target: {target}, by: {sign}{step}"
            );
            self.wait(length);
        } else {
            fault!(
                self,
                self.here(),
                "clock-jump",
                "target: {target}, by: {sign}{step}"
            );
            if self.one_in(2) {
                // Retries then meet records that seem to have expired.
                fault!(
                    self,
                    self.here(),
                    "reset-connections",
                    "target: all, links: all"
                );
            }
            self.work();
        }
        if self.one_in(3) {
            self.restart("all");
        }
    }

    /// Steps all clocks back while the cluster depends on a timer to resume service.
    pub(super) fn step_back_after_restart(&mut self) {
        fault!(self, self.here(), "restart", "target: {}", self.leader());
        let delay = self.failovers(5, 30);
        self.wait(delay);
        fault!(self, self.here(), "clock-jump", "target: all, by: -1h");
        self.recover();
    }

    /// Starts the nodes twice at the same wall time, as on hosts without a battery-backed clock.
    fn repeat_start_time(&mut self) {
        let first = self.now;
        fault!(self, self.here(), "restart", "target: all");
        self.recover();
        self.work();
        fault!(
            self,
            self.here(),
            "clock-jump",
            "target: all, by: -{}",
            text(self.now - first)
        );
        fault!(self, self.here(), "restart", "target: all");
        self.recover();
    }
}
