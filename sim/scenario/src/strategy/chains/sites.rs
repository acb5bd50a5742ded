//! Chooses file sites, and makes nodes reach them.

use super::timeline::{Start, Timeline};
use crate::{
    SiteCause, Target,
    faults::build,
    site_faults::{Site, reports},
    strategy::pace::unknown_sites,
};
use squall_history::calls::{CallPoint, FileCall, Side};

impl Timeline<'_> {
    /// Draws one of the sites that `accepts`, if possible one at which the run does not aim yet. A
    /// rare site is as likely as a frequent one.
    pub(super) fn site(&mut self, accepts: impl Fn(&Site) -> bool) -> Option<Site> {
        let mut sites = Vec::from_iter(self.pace.sites.iter().filter(|site| accepts(site)));
        let is_new = |site: &&Site| !self.has_aimed_at(&site.name());
        if sites.iter().any(is_new) {
            sites.retain(is_new);
        }
        (!sites.is_empty()).then(|| (*self.rng.pick(&sites)).clone())
    }

    /// Returns the site whose turn it is, once, if the run's values reach it.
    pub(super) fn due_site(&mut self) -> Option<Site> {
        (self.pace.due.take()).filter(|site| site.value_size <= self.pace.value_size)
    }

    /// Like [`site`](Self::site), but falls back to any file, since the probes can miss sites.
    pub(super) fn any_site(&mut self, accepts: impl Fn(&Site) -> bool) -> Site {
        self.site(&accepts).unwrap_or_else(|| {
            let sites = unknown_sites(self.plan).into_iter().filter(accepts);
            self.pick(&Vec::from_iter(sites))
        })
    }

    /// Draws a site of this call that the load reaches often.
    pub(super) fn common_site(&mut self, call: FileCall) -> Site {
        self.any_site(|site| site.cause == SiteCause::Load && site.call == call && site.writes < 50)
    }

    /// Makes a node reach `site`, and returns the trigger for that call.
    pub(super) fn provoke(&mut self, site: &Site, side: Side) -> Start {
        let event = site.calls(side).into_event();
        let failover = self.pace.failover;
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
                let node = self.any_node();
                let down = self.moment();
                self.crash(self.here(), &node, down);
                down + self.pace.restart
            }
            SiteCause::Shutdown => {
                let node = self.any_node();
                let grace = failover.max(self.pace.restart);
                self.add_now(build::stop(&node, grace));
                grace
            }
            _ => {
                let length = self.time_for(self.writes_until(site));
                self.burst(self.here(), length);
                // A step can repeat a call, and each node takes it.
                let count = match site.writes {
                    0..=4 => self.rng.in_range(1..=6),
                    _ if site.on.is_some() => 1,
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

    /// Returns the point of all changes to files that the system reports.
    pub(super) fn any_change(&self, side: Side) -> CallPoint {
        if reports(self.plan, FileCall::Write) {
            CallPoint::Change(side)
        } else {
            CallPoint::File(side, FileCall::Sync)
        }
    }

    /// Returns the number of writes within which the load should reach `site`.
    pub(super) fn writes_until(&self, site: &Site) -> u64 {
        let by_bytes = site
            .bytes
            .and_then(|bytes| bytes.checked_div(self.pace.value_size));
        let measured = by_bytes.unwrap_or(u64::MAX).min(site.writes) * 5 / 4 + 12;
        // Larger values are costly.
        let affordable = self.pace.budget(self.nodes) / self.pace.operation_cost / 2;
        if self.pace.value_size > site.value_size {
            measured.min(affordable.max(12))
        } else {
            measured
        }
    }

    /// States that the next fault is meant for `site`, and what it does there.
    pub(super) fn aim_at_site(&mut self, site: &Site, what: &str) {
        self.aim(&[&site.name(), what]);
    }

    /// Usually draws all nodes, because healthy replicas would repair a single one.
    pub(super) fn subject_or_all(&mut self) -> Target {
        self.pick(&[Target::SUBJECT, Target::All, Target::All])
    }
}
