//! The chains that test how a node stores and recovers its data.

use super::timeline::{Start, Timeline, call, call_of};
use crate::{
    DiskAccess, Errno, SiteCause, Span, Target,
    faults::build::{self, CrashState, Kind, TornWrite},
    strategy::pace::{Site, reports, unknown_sites},
};
use squall_history::calls::{
    CallFilter, CallPoint, FileCall, Period,
    Side::{self, After, Before},
};
use std::time::Duration;

impl Timeline<'_> {
    /// Draws one of the sites that `accepts`. A rare site is as likely as a frequent one.
    pub(super) fn site(&mut self, accepts: impl Fn(&Site) -> bool) -> Option<Site> {
        let sites = Vec::from_iter(self.pace.sites.iter().filter(|site| accepts(site)));
        (!sites.is_empty()).then(|| (*self.rng.pick(&sites)).clone())
    }

    /// Like [`site`](Self::site), but falls back to any file, since the probes can miss sites.
    fn any_site(&mut self, accepts: impl Fn(&Site) -> bool) -> Site {
        self.site(&accepts).unwrap_or_else(|| {
            let sites = unknown_sites(self.plan).into_iter().filter(accepts);
            self.pick(&Vec::from_iter(sites))
        })
    }

    /// Draws a site of this call that the load reaches often.
    fn common_site(&mut self, call: FileCall) -> Site {
        self.any_site(|it| it.cause == SiteCause::Load && it.call == call && it.writes < 50)
    }

    /// Makes a node reach `site`, and returns the trigger for that call.
    pub(super) fn provoke(&mut self, site: &Site, side: Side) -> Start {
        let (event, failover) = (site.calls(side).into_event(), self.pace.failover);
        let length = match site.cause {
            SiteCause::Failover if self.nodes > 1 => {
                self.fill();
                self.isolate(self.here(), &self.leader(), failover * 3 / 2);
                failover * 5 / 2
            }
            SiteCause::CatchUp if self.nodes > 1 => {
                self.fall_behind(self.pace.cycle() * 3 / 2);
                self.pace.restart + failover
            }
            SiteCause::Recovery => {
                let (node, down) = (self.any_node(), self.moment());
                self.crash(self.here(), &node, down);
                down + self.pace.restart
            }
            SiteCause::Shutdown => {
                let (node, grace) = (self.any_node(), failover.max(self.pace.restart));
                self.add_now(build::stop(&node, grace));
                grace
            }
            _ => {
                let length = self.time_for(site.writes * 5 / 4 + 12);
                self.burst(self.here(), length);
                // A step can repeat a call, and each node takes it.
                let count = match site.writes {
                    0..=4 => self.rng.in_range(1..=6),
                    _ => self.rng.in_range(1..=self.nodes.into()),
                };
                let start = self.on(event, length).nth(count as u32);
                self.wait(length);
                return start;
            }
        };
        let start = self.on(event, length);
        self.wait(length);
        start
    }

    /// Crashes a node at a file operation, or soon after it, when its result is relied on.
    pub(super) fn crash_at_call(&mut self) {
        let site = self.any_site(|site| site.cause != SiteCause::Recovery);
        let side = self.pick(&[Before, After, After]);
        let start = self.provoke(&site, side);
        let is_shared =
            self.nodes > 1 && matches!(site.cause, SiteCause::Load | SiteCause::Failover);
        if is_shared && self.one_in(3) {
            // If every node crashes at the same point, none can repair the others.
            let (longer, down) = (self.pace.failover * 2, self.moment());
            for node in 1..=self.nodes {
                let call = start.with_event(call_of(node, site.calls(side)), longer);
                self.add(call, build::kill(&Target::SUBJECT, down));
            }
            self.wait(longer);
        } else if is_shared && self.one_in(2) {
            // The same work takes each node past other sites.
            let is_near = |other: &Site| {
                other.cause == site.cause
                    && (other.writes..=other.writes * 4).contains(&site.writes)
            };
            for node in 1..=self.nodes {
                let other = self.site(is_near).unwrap_or(site.clone());
                let calls = other.calls(self.pick(&[Before, After, After]));
                let call = start.with_event(call_of(node, calls), Duration::ZERO);
                self.crash_near(call, &Target::SUBJECT);
            }
        } else {
            let target = self.subject_or_all();
            self.crash_near(start, &target);
        }
        self.recover();
        // What the interrupted step left behind can break its next execution.
        if site.writes > 4 && self.one_in(3) {
            self.rush(self.time_for(site.writes));
        }
    }

    /// Usually draws all nodes, because healthy replicas would repair a single one.
    fn subject_or_all(&mut self) -> Target {
        self.pick(&[Target::SUBJECT, Target::All, Target::All])
    }

    fn crash_near(&mut self, call: Start, target: &Target) {
        let down = self.moment();
        match self.rng.below(4) {
            0 => {
                let delay = self.operations(1, 8);
                self.cut_power(call.after(delay), target, down);
            }
            // The files then stay exactly as the program left them.
            1 => self.add(call, build::kill(target, down)),
            _ => self.crash(call, target, down),
        }
    }

    /// Cuts the power while writes are on their way to the disks.
    pub(super) fn torn_write(&mut self) {
        let site = self.common_site(FileCall::Sync);
        let (start, down) = (self.provoke(&site, Before), self.moment());
        if self.knows_leader() && self.one_in(2) {
            // A change of leader could rewrite the damaged files.
            let (followers, delay) = (Target::FOLLOWERS, self.pace.operation * 2);
            let slow = build::slow_disk(&followers, Span::fixed(delay * 2), delay);
            self.add(start, slow);
            let torn = build::crash(CrashState::Torn, &followers, Some(down));
            self.add(start.after(delay), torn);
            self.recover();
            self.work();
            return self.restart_without_leader();
        }
        if self.allows(TornWrite::NAME) && self.one_in(2) {
            self.crash_in(CrashState::Torn, start, &Target::All, down);
        } else {
            self.crash_in(CrashState::Random, start, &Target::All, down);
        }
        self.recover();
    }

    /// Crashes a node under load, and again while it recovers.
    pub(super) fn crash_in_recovery(&mut self) {
        let (call, when) = match reports(self.plan, FileCall::Write) {
            true => (FileCall::Write, After),
            false => (FileCall::Sync, Before),
        };
        let site = self.common_site(call);
        let (side, down) = (self.pick(&[Before, After]), self.moment());
        let known = self.site(|site| site.cause == SiteCause::Recovery);
        let (calls, count) = match known.filter(|_| !self.one_in(3)) {
            Some(known) => (known.calls(side), 1),
            // Repairs after a torn write may not have occurred in the probes.
            None => {
                let mut calls = CallFilter::new(match call {
                    FileCall::Sync => CallPoint::File(side, call),
                    _ => CallPoint::Change(side),
                });
                calls.during = Some(Period::Recovery);
                (calls, self.pick(&[1, 1, 2, 2, 3, 4, 6]))
            }
        };
        let window = self.time_for(site.writes * 2 + 12) + down + self.pace.restart * 2;
        let again = self.on(calls.into_event(), window).nth(count);
        let first = self.provoke(&site, when);
        let target = self.pick(&[Target::SUBJECT, Target::All]);
        self.crash(first, &target, down);
        self.crash(again, &target, down);
        self.wait(down * 2 + self.pace.restart / 2);
        self.recover();
    }

    /// Cuts the power just after a node has responded. Some nodes return only after the others have
    /// resumed service without them.
    pub(super) fn crash_after_reply(&mut self) {
        let mut order = self.followers();
        let window = self.time_for(16).max(self.pace.operation * 8);
        let forgets = self.pick(&[0, order.len()]);
        if self.nodes > 2 && !self.one_in(4) {
            // The acknowledged writes then reach as few nodes as possible.
            self.isolate(self.here(), &order[order.len() - 1], window);
        }
        // The leader comes last, since the other targets are relative to it.
        order.push(self.leader());
        if !self.one_in(3) {
            let latency = Span::fixed(self.operations(2, 5));
            self.add_now(build::slow_disk(&order[forgets], latency, window));
        }
        let reply = CallPoint::Reply(After);
        let event = call(self.pick(&[reply, reply, CallPoint::UnsyncedSend]));
        let count = self.rng.in_range(2..=8);
        let start = self.on(event, window).nth(count as u32);
        let late = order.len() - 1 - forgets;
        let (down, long) = (self.moment(), self.pace.restart + self.pace.failover);
        for (index, node) in order.iter().enumerate() {
            let is_late = index == late && self.nodes > 1;
            self.cut_power(start, node, if is_late { long } else { down });
        }
        self.rush(window);
        let failover = self.pace.failover;
        self.wait(if self.nodes > 1 { failover } else { down });
        self.recover();
    }

    /// Fails a write or a sync, lets the service continue, and then usually cuts the power.
    pub(super) fn disk_error(&mut self) {
        let is_frequent = !self.one_in(3);
        let site = self.any_site(|site| {
            matches!(site.call, FileCall::Write | FileCall::Sync)
                && (!is_frequent || (site.cause == SiteCause::Load && site.writes < 10))
        });
        let start = self.provoke(&site, Before);
        let (target, length) = (self.subject_or_all(), self.operations(2, 8));
        let access = match site.call {
            FileCall::Sync => DiskAccess::Sync,
            _ => DiskAccess::Write,
        };
        if self.one_in(4) {
            return self.fail_until_power_loss(start, access, length);
        }
        let mut failure = build::io_error(&target, access, length);
        failure.once = true;
        if access == DiskAccess::Write && self.plan.profile.binary.is_some() {
            (failure.errno, failure.partial, failure.once) = self.pick(&[
                (Errno::Eio, false, true),
                (Errno::Enospc, false, false),
                (Errno::Enospc, true, false),
                (Errno::Enospc, true, true),
            ]);
        }
        if site.call == FileCall::Write && self.one_in(6) {
            self.add(start, build::full_disk(&target, length * 4));
        }
        self.add(start, Box::new(failure));
        self.wait(length);
        if self.one_in(3) {
            self.recover();
            self.work();
        }
        if !self.one_in(4) {
            self.cut_all_power();
            self.recover();
        }
    }

    /// Leaves no successful call that could repair the damage of an ignored error.
    fn fail_until_power_loss(&mut self, start: Start, access: DiskAccess, length: Duration) {
        let down = self.moment();
        let failure = build::io_error(&Target::All, access, length);
        self.add(start, Box::new(failure));
        self.cut_power(start.after(length), &Target::All, down);
        self.wait(length + down);
        self.recover();
    }

    /// Writes enough for several rotations and snapshots, with restarts in between.
    pub(super) fn soak(&mut self) {
        let limit = self.cost + self.pace.budget(self.nodes) * 3;
        for _ in 0..24 {
            let writes = self.pace.cycle() * self.pick(&[1, 1, 2, 5]) / 4;
            self.rush(self.time_for(writes));
            if self.one_in(3) {
                let grace = self.pace.failover;
                self.add_now(build::stop(&Target::All, grace));
                self.wait(grace);
                self.recover();
            } else {
                self.restart(&Target::All);
            }
            if self.cost > limit {
                break;
            }
        }
    }
}
