//! The chains that test how a node stores and recovers its data.

use super::timeline::{Start, Timeline, call, call_of};
use crate::{
    SiteCause, Span, Target,
    faults::build::{self, CrashState, Kind, Slow, TornWrite},
    site_faults::{Site, reports},
};
use squall_history::calls::{
    CallFilter, CallPoint, FileCall, Period,
    Side::{self, After, Before},
};
use std::time::Duration;

/// A time that exceeds the interval at which ext4 commits its journal.
const LONG_SYNC: Duration = Duration::from_secs(7);

/// A moment for a crash, relative to a call at a site.
#[derive(Clone, Copy, Debug)]
enum Point {
    At(Side),
    /// Before the node's later call of this kind with this number. A step of several calls has its
    /// most unsynced data before a sync.
    Following(CallPoint, u32),
    /// A few operations later, when the call's result is relied on.
    Later,
}

impl Timeline<'_> {
    fn crash_point(&mut self, site: &Site) -> Point {
        let sees_steps = !site.is_frequent() && reports(self.plan, FileCall::Write);
        if site.call == FileCall::Create && self.one_in(3) {
            // Few programs expect to find an empty file.
            return Point::At(After);
        }
        match self.rng.below(if sees_steps { 8 } else { 4 }) {
            0 => Point::At(Before),
            1 | 2 => Point::At(After),
            3 => Point::Later,
            4..=6 => Point::Following(
                CallPoint::File(Before, FileCall::Sync),
                self.pick(&[1, 1, 2, 3]),
            ),
            _ => Point::Following(CallPoint::Change(Before), self.pick(&[2, 3, 4, 6])),
        }
    }

    /// Crashes the targets at `point`, in the period of the trigger `reached`.
    fn crash_at(
        &mut self,
        site: &Site,
        point: Point,
        reached: Start,
        node: Option<u32>,
        target: &Target,
    ) {
        let mut calls = site.calls(After);
        let mut longer = Duration::ZERO;
        match point {
            Point::At(side) => calls = site.calls(side),
            Point::Following(later, _) => {
                calls.follows = Some((site.call, site.pattern().to_string()));
                calls.point = later;
                calls.path = None;
                longer = self.pace.operation * 4;
            }
            Point::Later => {}
        }
        let event = match node {
            Some(node) => call_of(node, calls),
            None => calls.into_event(),
        };
        let start = match point {
            Point::Following(_, count) => reached.with_event(event, longer).nth(count),
            _ if node.is_some() => reached.with_event(event, longer),
            _ => reached.with_event(event, longer).nth(reached.count()),
        };
        let down = self.moment();
        // Feedback treats similar points as one.
        let kind = match point {
            Point::Following(CallPoint::File(..), 2..) => "a later sync".to_string(),
            Point::Following(CallPoint::Change(_), _) => "a later change".to_string(),
            _ => format!("{point:?}"),
        };
        self.aim_at_site(site, &kind);
        match point {
            Point::Later => {
                let delay = self.operations(1, 8);
                self.cut_power(start.after(delay), target, down);
            }
            // A step may rely on the order in which its unsynced changes reach the disk.
            Point::Following(CallPoint::File(..), _) if !self.one_in(4) => {
                self.crash_in(CrashState::Random, start, target, down)
            }
            // The files then stay exactly as the program left them.
            _ if self.one_in(4) => self.crash_in(CrashState::Killed, start, target, down),
            _ => self.crash(start, target, down),
        }
    }

    /// Crashes a node at a file operation, within the step that it belongs to, or soon after it.
    pub(super) fn crash_at_call(&mut self) {
        let due = self.due_site();
        let site = (due.clone())
            .unwrap_or_else(|| self.any_site(|site| site.cause != SiteCause::Recovery));
        if site.cause == SiteCause::Recovery {
            return self.crash_twice(Some(site));
        }
        let point = self.crash_point(&site);
        let reached = self.provoke(&site, After);
        let is_shared =
            self.nodes > 1 && matches!(site.cause, SiteCause::Load | SiteCause::Failover);
        if is_shared && due.is_none() && self.one_in(3) {
            // If every node crashes at the same point, none can repair the others.
            let reached = reached.longer(self.pace.failover * 2);
            for node in 1..=self.nodes {
                self.crash_at(&site, point, reached, Some(node), &Target::SUBJECT);
            }
            self.wait(self.pace.failover * 2);
        } else {
            let is_alone = !is_shared || self.one_in(3);
            let target = if is_alone {
                self.subject_or_all()
            } else {
                Target::SUBJECT
            };
            self.crash_at(&site, point, reached, None, &target);
            if !is_alone {
                self.crash_at_several(&site, reached);
            }
        }
        self.recover();
        // What the interrupted step left behind can break its next execution.
        if site.writes > 4 && self.one_in(3) {
            self.rush(self.time_for(self.writes_until(&site)));
        }
    }

    /// Crashes each node at other sites that the work for `site` reaches too. If there are many, each
    /// node gets up to three, since it usually resumes the interrupted step after its restart.
    fn crash_at_several(&mut self, site: &Site, reached: Start) {
        let is_near = |other: &Site| {
            other.cause == site.cause && (other.writes..=other.writes * 4).contains(&site.writes)
        };
        let near = self.pace.sites.iter().filter(|site| is_near(site)).count() as u32;
        let rounds = (near / self.nodes).clamp(1, self.pick(&[1, 2, 3]));
        let more = (self.pace.restart + self.pace.failover / 2) * (rounds - 1);
        for index in 0..rounds * self.nodes {
            let node = index % self.nodes + 1;
            let other = self.site(is_near).unwrap_or(site.clone());
            let point = self.crash_point(&other);
            let reached = reached.longer(more);
            self.crash_at(&other, point, reached, Some(node), &Target::SUBJECT);
        }
        self.wait(more);
    }

    /// Cuts the power while writes are on their way to the disks.
    pub(super) fn torn_write(&mut self) {
        if self.allows(Slow::NAME) && self.one_in(8) {
            return self.crash_in_long_sync();
        }
        let site = self.common_site(FileCall::Sync);
        let start = self.provoke(&site, Before);
        let down = self.moment();
        if self.knows_leader() && self.one_in(2) {
            // A change of leader could rewrite the damaged files.
            let followers = Target::FOLLOWERS;
            let delay = self.pace.operation * 2;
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

    /// Cuts the power during syncs that take so long that the file system has stored the new lengths
    /// of files, but not yet their contents.
    fn crash_in_long_sync(&mut self) {
        let latency = Span::fixed(LONG_SYNC * 2);
        let down = self.moment();
        let limit = self.cost + self.pace.budget(self.nodes);
        self.aim_at_variant("long sync", "");
        // Most of these crashes leave ordinary files.
        for _ in 0..6 {
            // A sync ends with the fault that delays it.
            let busy = self.time_for(10);
            let length = busy + LONG_SYNC + down;
            self.add_now(build::slow_disk(&Target::All, latency, length));
            self.rush(busy);
            self.rest(LONG_SYNC);
            self.crash_in(CrashState::Random, self.here(), &Target::All, down);
            self.wait(down);
            self.recover();
            if self.cost > limit {
                break;
            }
        }
    }

    /// Crashes a node under load, and again while it recovers.
    pub(super) fn crash_in_recovery(&mut self) {
        let known = self.site(|site| site.cause == SiteCause::Recovery);
        let known = known.filter(|_| !self.one_in(3));
        self.crash_twice(known);
    }

    /// Aims the later crashes at the `known` site, or else at any of the recovery's first changes.
    fn crash_twice(&mut self, known: Option<Site>) {
        let (call, when) = if reports(self.plan, FileCall::Write) {
            self.pick(&[(FileCall::Write, After), (FileCall::Sync, Before)])
        } else {
            (FileCall::Sync, Before)
        };
        let site = self.common_site(call);
        let side = self.pick(&[Before, After]);
        let down = self.moment();
        // Repairs after a torn write may not have occurred in the probes.
        let calls = known.as_ref().map_or_else(
            || {
                let mut calls = CallFilter::new(self.any_change(side));
                calls.during = Some(Period::Recovery);
                calls
            },
            |known| known.calls(side),
        );
        let crashes = self.pick(&[1, 1, 1, 2, 3]);
        let window = self.time_for(site.writes * 2 + 12) + (down + self.pace.restart * 2) * crashes;
        let again = self.on(calls.into_event(), window);
        let first = self.provoke(&site, when);
        let target = self.pick(&[Target::SUBJECT, Target::All]);
        let mut total = 0;
        self.crash(first, &target, down);
        for _ in 0..crashes {
            let count = match known.as_ref().map(|site| site.call) {
                None => self.pick(&[1, 1, 2, 2, 3, 4, 5, 6, 8]),
                Some(FileCall::Write | FileCall::Sync) => self.pick(&[1, 1, 1, 2, 3, 4]),
                // A recovery rarely repeats such a call.
                Some(_) => 1,
            };
            let place = known.as_ref().map_or("recovery".to_string(), Site::name);
            self.aim(&[&place, &format!("{side:?} call {count}")]);
            total += count;
            if self.one_in(3) {
                self.crash_in(CrashState::Killed, again.nth(total), &target, down)
            } else {
                self.crash(again.nth(total), &target, down)
            }
            self.wait(down + self.pace.restart / 2);
        }
        self.wait(down);
        self.recover();
    }

    /// Cuts the power just after a node has responded. Some nodes return only after the others have
    /// resumed service without them.
    pub(super) fn crash_after_reply(&mut self) {
        let mut order = self.followers();
        let window = self.time_for(16).max(self.pace.operation * 8);
        let forgets = self.pick(&[0, order.len()]);
        self.aim_at_variant(["follower", "leader"][usize::from(forgets > 0)], "");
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
        let down = self.moment();
        let long = self.pace.restart + self.pace.failover;
        for (index, node) in order.iter().enumerate() {
            let is_late = index == late && self.nodes > 1;
            self.cut_power(start, node, if is_late { long } else { down });
        }
        self.rush(window);
        let failover = self.pace.failover;
        self.wait(if self.nodes > 1 { failover } else { down });
        self.recover();
    }
}
