//! The chains that test how a node catches up.

use super::{
    actions::requests,
    timeline::{Timeline, call},
};
use crate::{
    SiteCause, Target,
    faults::build::{self, Bandwidth, Kill, Kind, Links},
};
use squall_history::{
    Event,
    calls::{CallFilter, CallPoint, FileCall, Period, Side},
};
use std::time::Duration;

/// The bytes that an entry is assumed to take besides its value.
const ENTRY_BYTES: u64 = 64;

/// The lowest bandwidth of a slow transfer, in bytes per second.
const BANDWIDTH_MIN: u64 = 8 << 10;

/// The number of consecutive syncs after which a returning node loses power.
const STEPS: u32 = 5;

impl Timeline<'_> {
    /// Removes a node until the others have done this many writes, and returns its target.
    pub(super) fn fall_behind(&mut self, writes: u64) -> Target {
        let node = self.any_node();
        let busy = self.time_for(writes);
        // Even the loss of a follower can stop the service until the cluster notices it.
        let pause = self.pace.failover * 3 / 2;
        self.fill();
        if self.allows(Kill::NAME) && !self.one_in(3) {
            // Unlike after a power loss, clients are refused at once and move on.
            self.add_now(build::kill(&node, pause + busy));
        } else {
            self.isolate(self.here(), &node, pause + busy);
        }
        let target = self.name_targets();
        self.wait(pause);
        self.rush(busy);
        target
    }

    /// Lets a node catch up under load, and then depends on its copy.
    pub(super) fn lagging_node(&mut self) {
        let cycle = self.pace.cycle();
        if self.allows(Bandwidth::NAME) && self.one_in(if self.pace.value_size > 0 { 2 } else { 6 })
        {
            return self.interrupt_transfer(cycle * 3 / 2);
        }
        let writes = self.pick(&[20, cycle / 3, cycle * 3 / 2, cycle * 3 / 2]);
        if self.nodes > 2 && self.knows_leader() && self.allows(Kill::NAME) && self.one_in(3) {
            return self.rely_on_half_synced(writes);
        }
        if self.knows_leader() && self.one_in(5) {
            return self.return_to_restarted(writes);
        }
        let node = self.fall_behind(writes);
        let window = self.pace.restart + self.pace.failover;
        let site = self.site(|site| site.cause == SiteCause::CatchUp);
        let transfer = site.map(|site| self.on(site.calls(Side::Before).into_event(), window));
        let returned = self.here();
        self.burst(transfer.unwrap_or(returned), self.time_for(40));
        let delays = [self.operations(0, 4), self.failovers(5, 60), window];
        let start = transfer.filter(|_| self.one_in(2)).unwrap_or(returned);
        let start = start.after(self.pick(&delays));
        let down = self.moment();
        let length = self.failovers(150, 250);
        let way = self.rng.below(3);
        self.aim_at_variant(&format!("behind {way}"), writes);
        match way {
            0 => self.crash(start, &node, down),
            1 => self.outage(start, &self.leader(), length),
            _ => {
                self.outage(start, &self.leader(), length + self.pace.restart);
                self.crash(start, &node, down);
            }
        }
        self.wait(window + length);
    }

    /// Lets a node return to a leader that has restarted, and so has only its files to send.
    fn return_to_restarted(&mut self, writes: u64) {
        let followers = self.followers();
        let busy = self.time_for(writes);
        let length = busy + self.pace.restart + self.pace.failover;
        self.aim_at_variant("restarted peers", writes);
        self.isolate(self.here(), &followers[0], length);
        self.rush(busy);
        for node in followers[1..].iter().chain([&self.leader()]) {
            self.add_now(build::restart(node));
        }
        self.cost += self.pace.restart_cost * u64::from(self.nodes - 1);
        self.wait(length - busy + self.pace.failover * 2);
    }

    /// Crashes a node while it catches up, together with the leader. The next quorum consists of
    /// that node and one that has not seen it return.
    fn rely_on_half_synced(&mut self, writes: u64) {
        let followers = self.followers();
        let failover = self.pace.failover;
        let away = self.time_for(writes) + failover / 2;
        let window = self.pace.restart + failover * 2;
        self.add_now(build::kill(&followers[0], away + failover / 4));
        let lagging = self.name_targets();
        self.wait(failover / 2);
        self.rush(away - failover / 2);
        self.add_now(build::kill(&followers[1], window + failover / 2));
        let other = self.name_targets();
        self.wait(failover / 4);
        let site = self.site(|site| {
            matches!(
                site.cause,
                SiteCause::CatchUp | SiteCause::Failover | SiteCause::Recovery
            )
        });
        let (mut calls, count) = match site.as_ref().filter(|_| !self.one_in(3)) {
            Some(site) => (site.calls(Side::After), 1),
            None => (
                CallFilter::new(self.any_change(Side::After)),
                self.pick(&[1, 2, 3, 4, 6, 8, 12]),
            ),
        };
        calls.during = None;
        self.aim_at_variant("half synced", format!("{calls} {count}"));
        let start = self.on(calls.into_event(), window).nth(count);
        // All nodes but the lagging one stay down until the other has returned.
        self.crash(start, &Target::All, window * 2 + failover);
        self.wait(window + failover / 4);
        self.add_now(build::restart(&lagging));
        self.add_now(build::restart(&other));
        self.wait(window + failover);
        self.recover();
    }

    /// Lets a node catch up over a link so slow that faults can interrupt the transfer.
    fn interrupt_transfer(&mut self, writes: u64) {
        let node = self.fall_behind(writes);
        let failover = self.pace.failover;
        let bytes = writes.min(self.pace.cycle()) * (self.pace.value_size + ENTRY_BYTES);
        let limit = (bytes as f64 / (failover * self.pick(&[4, 8])).as_secs_f64()) as u64;
        let begun = self.here();
        let has_requests = !requests(self.plan).is_empty();
        let mut total = self.pace.restart;
        // Each interruption makes the transfer start again.
        for _ in 0..4 {
            total += self.failovers(60, 150);
            let start = begun.after(total);
            let length = self.failovers(100, 450);
            let way = self.rng.below(if has_requests { 8 } else { 4 });
            self.aim_at_variant("slow transfer", way.min(4));
            match way {
                0 => self.add(start, build::reset_connections(Links::Peers)),
                1 => self.outage(start, &self.leader(), length),
                2 => self.outage(start, &node, length),
                // The sender gives up, and the receiver later finds all that was sent.
                3 => self.add(start, build::pause(&node, length)),
                _ => {
                    let request = self.request();
                    self.add(start, request.fault);
                }
            }
            total += if (1..=3).contains(&way) {
                length
            } else {
                Duration::ZERO
            };
        }
        total += failover;
        self.add_now(build::bandwidth(&node, limit.max(BANDWIDTH_MIN), total));
        self.rest(total);
        self.work();
    }

    /// Lets an isolated leader collect many writes that it cannot commit, and return to a cluster
    /// that has committed fewer, which may already be in a snapshot.
    pub(super) fn long_tail(&mut self) {
        let failover = self.pace.failover;
        let cycle = self.pace.cycle().min(300);
        let (tail, committed) = self.pick(&[
            (60, 5),
            (cycle * 3, cycle * 3 / 2),
            (cycle * 3, cycle * 3 / 2),
            (30, cycle * 3 / 2),
        ]);
        let elected = failover * 3 / 2;
        let busy = self.time_for(committed);
        self.fill();
        let end = self.now + elected + busy + self.pace.operation * 4;
        self.isolate_leader(end - self.now);
        self.flood(tail, failover / 2);
        self.rest((end - busy - self.pace.operation * 4).saturating_sub(self.now));
        self.rush(busy);
        let variant = format!("{tail} behind {committed}");
        let down = self.moment();
        if self.one_in(3) {
            self.wait(end.saturating_sub(self.now));
            // The node with the longer log may win the next election.
            let delays = [self.operations(0, 1), self.failovers(10, 100)];
            let start = self.here().after(self.pick(&delays));
            self.aim_at_variant("election", &variant);
            self.outage(start, &self.leader(), failover * 2);
            self.burst(
                self.on(Event::LeaderChanged, failover * 3),
                self.pace.operation * 4,
            );
            return self.wait(failover * 3);
        }
        // Without load, only the node that returns changes its files.
        let begun = self.now;
        let window = end.saturating_sub(self.now) + failover * 2;
        if !self.one_in(4) {
            self.rest(window + self.pace.restart * STEPS);
            self.aim_at_variant("every step", &variant);
            return self.crash_after_every_sync(end.max(begun), down);
        }
        self.rest(window);
        let point = self.any_change(Side::After);
        let count = self.rng.in_range(1..=7) as u32;
        self.aim_at_variant(&variant, count);
        let start = self
            .between(call(point), end.max(begun), self.now)
            .nth(count);
        self.cut_power(start, &Target::SUBJECT, down);
        self.recover();
    }

    /// Cuts the power after each of the first syncs between `from` and now. A node that resumes its
    /// work after every restart thereby meets all the crash points of that work in one run.
    fn crash_after_every_sync(&mut self, from: Duration, down: Duration) {
        let mut syncs = CallFilter::new(CallPoint::File(Side::After, FileCall::Sync));
        syncs.during = Some(Period::Service);
        let synced = self.between(syncs.into_event(), from, self.now);
        for count in 1..=STEPS {
            self.cut_power(synced.nth(count), &Target::SUBJECT, down);
        }
        self.recover();
    }
}
