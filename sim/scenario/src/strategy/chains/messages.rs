//! The chains that test timeouts and retries.

use super::timeline::{Timeline, call};
use crate::{
    SiteCause, Span, Target,
    faults::build::{self, Direction, Kill, Kind, Links, Pause, Slow},
};
use squall_history::calls::{CallPoint, Side};
use std::time::Duration;

impl Timeline<'_> {
    fn links(&mut self) -> Links {
        match self.nodes {
            1 => Links::Clients,
            _ => self.pick(&[Links::Peers, Links::Peers, Links::All]),
        }
    }

    /// Holds back messages until their senders have given up, or the leader has changed.
    pub(super) fn late_messages(&mut self) {
        let node = self.any_node();
        // The service's own timeouts are unknown, so try several scales.
        let holds = [
            self.failovers(20, 80),
            self.failovers(80, 200),
            self.failovers(200, 500),
            self.rng
                .duration(Duration::from_secs(1), Duration::from_secs(3)),
        ];
        let hold = self.pick(&holds);
        let late = Span::fixed(hold);
        let links = self.links();
        let direction = self.pick(&[Direction::To, Direction::From]);
        let caught = self.operations(1, 3);
        self.fill();
        match self.rng.below(6) {
            0 if self.allows(Slow::NAME) => {
                let target = self.pick(&[node, Target::All]);
                self.add_now(build::slow_disk(&target, late, hold));
            }
            1 if self.allows(Pause::NAME) => self.add_now(build::pause(&node, hold)),
            // Only the bytes in flight are late. New connections overtake them.
            _ => self.add_now(build::delay(&node, direction, links, late, caught)),
        }
        if self.nodes > 1 && self.one_in(3) {
            self.outage(self.here().after(caught), &self.leader(), hold * 3 / 4);
        }
        self.wait(hold + self.pace.failover / 2);
    }

    /// Pauses or kills clients until their claims expire, while they hold a lock or wait for one.
    pub(super) fn absent_client(&mut self) {
        for _ in 0..3 {
            // The time after which a claim expires is unknown.
            let seconds = self.pick(&[2, 4, 8]);
            let client = Target::SomeClients(1);
            let length = Duration::from_secs(seconds);
            self.aim_at_variant("absent", seconds);
            if self.one_in(4) && self.allows(Kill::NAME) {
                self.add_now(build::kill(&client, length))
            } else {
                self.add_now(build::pause(&client, length))
            }
            self.wait(length / 2);
        }
        self.wait(Duration::from_secs(4));
    }

    /// Lets requests take effect, but loses their responses. The retries may meet a node that has
    /// restarted, compacted its files or taken over since.
    pub(super) fn lost_reply(&mut self) {
        let rare = self.site(|site| site.cause == SiteCause::Load && site.writes > 10);
        let links = self.links();
        let rare = rare.filter(|_| self.one_in(3));
        let start = match &rare {
            Some(site) => self.provoke(site, Side::Before),
            None => {
                self.fill();
                let point = match links {
                    Links::Peers => CallPoint::Send(Side::Before),
                    Links::Clients | Links::All => CallPoint::Reply(Side::Before),
                };
                self.on(call(point), self.pace.operation * 3)
            }
        };
        let mut silence = Duration::ZERO;
        if self.nodes > 1 && self.one_in(3) {
            silence = self.failovers(10, 200);
            let follower = self.followers().remove(0);
            self.add(start, build::isolate(&follower, Direction::To, silence));
        }
        // The record of a request must survive in a snapshot, too.
        let (variant, ending) = match rare {
            Some(_) => ("at a rotation", self.pick(&[0, 1, 2, 2, 2, 3])),
            None => ("under load", self.pick(&[0, 1, 2, 3, 3])),
        };
        self.aim_at_variant(&format!("{variant} {ending}"), "");
        self.add(start.after(silence), build::reset_connections(links));
        let down = self.moment();
        let later = silence + self.failovers(30, 80);
        match ending {
            0 => self.crash(start, &self.leader(), down),
            1 => self.crash(start, &self.leader(), self.pace.failover * 2),
            2 => self.crash(start.after(later), &Target::All, down),
            _ => return self.wait(later),
        }
        self.wait(later + self.pace.failover);
        self.recover();
    }
}
