//! The chain that tests how a node copes with a disk that fails for a moment.

use super::timeline::{Start, Timeline};
use crate::{DiskAccess, Errno, SiteCause, Target, faults::build, values::Probability};
use squall_history::calls::{FileCall, Side::Before};
use std::time::Duration;

/// The way in which the nodes' processes end after an error, if they do.
#[derive(Clone, Copy, Debug)]
enum Ending {
    KeepRunning,
    Stop,
    Kill,
    PowerLoss,
}

impl Timeline<'_> {
    /// Fails a call, lets the service continue, and then usually ends its process in some way.
    pub(super) fn disk_error(&mut self) {
        use Ending::*;
        if self.cuts_power() && self.one_in(6) {
            return self.fail_sync_before_power_loss();
        }
        let ending = self.pick(&[
            KeepRunning,
            KeepRunning,
            Stop,
            Stop,
            Kill,
            PowerLoss,
            PowerLoss,
            PowerLoss,
        ]);
        if self.one_in(5) {
            self.fail_read(ending);
        } else if !self.fail_change(ending) {
            return;
        }
        if self.one_in(3) {
            self.recover();
            self.work();
        }
        match ending {
            // A clean shutdown may mark the damaged files as sound.
            Stop => self.stop(&Target::All),
            Kill => {
                let down = self.moment();
                self.add_now(build::kill(&Target::All, down));
                self.wait(down);
                self.recover();
            }
            PowerLoss => {
                self.cut_all_power();
                self.recover();
            }
            KeepRunning => {}
        }
    }

    /// Fails a write, a sync or a change of length. Returns whether the process survives that.
    fn fail_change(&mut self, ending: Ending) -> bool {
        let is_frequent = !self.one_in(2);
        let site = self.any_site(|site| {
            matches!(
                site.call,
                FileCall::Write | FileCall::Sync | FileCall::Truncate
            ) && (!is_frequent || (site.cause == SiteCause::Load && site.writes < 10))
        });
        let start = self.provoke(&site, Before);
        let (target, length) = (self.subject_or_all(), self.operations(2, 8));
        let access = match site.call {
            FileCall::Sync => DiskAccess::Sync,
            _ => DiskAccess::Write,
        };
        if self.one_in(5) {
            self.aim_at_site(&site, "errors until a crash");
            self.fail_until_power_loss(start, access, length);
            return false;
        }
        if is_frequent && site.call == FileCall::Sync && self.one_in(3) {
            // A later write to the same page repairs most single failures.
            let length = self.time_for(60);
            let mut failure = build::io_error(&Target::All, access, length);
            failure.rate = Probability::percent(25);
            self.aim_at_site(&site, &format!("several errors, then {ending:?}"));
            self.add_now(Box::new(failure));
            self.rush(length);
            return true;
        }
        let mut failure = build::io_error(&target, access, length);
        failure.once = true;
        if site.call == FileCall::Write && self.plan.profile.binary.is_some() {
            (failure.errno, failure.partial, failure.once) = self.pick(&[
                (Errno::Eio, false, true),
                (Errno::Enospc, false, false),
                (Errno::Enospc, true, false),
                (Errno::Enospc, true, true),
            ]);
        }
        self.aim_at_site(&site, &format!("error, then {ending:?}"));
        if site.call != FileCall::Sync && self.one_in(6) {
            self.add(start, build::full_disk(&target, length * 4));
        }
        self.add(start, Box::new(failure));
        self.wait(length);
        true
    }

    /// Fails one sync on each node, and cuts the power before a later sync can store the same page.
    /// The crash precedes the next sync, or the one after it, since the next may be a retry.
    fn fail_sync_before_power_loss(&mut self) {
        let site = self.common_site(FileCall::Sync);
        let start = self.provoke(&site, Before);
        let (later, down) = (self.pick(&[1, 2, 2]), self.moment());
        let length = self.pace.operation * 6;
        let mut failure = build::io_error(&Target::All, DiskAccess::Sync, length);
        failure.once = true;
        self.aim_at_site(&site, &format!("error, then a crash {later} syncs later"));
        self.add(start, Box::new(failure));
        let crash = start.longer(length).nth(start.count() + later * self.nodes);
        self.cut_power(crash, &Target::All, down);
        self.wait(length + down);
        self.recover();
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

    /// Fails one read on each node. Most reads follow a restart, which empties a service's caches.
    fn fail_read(&mut self, ending: Ending) {
        let (down, in_recovery) = (self.moment(), self.one_in(2));
        self.add_now(build::kill(&Target::All, down));
        self.cost += self.pace.restart_cost * u64::from(self.nodes);
        let mut length = down + self.pace.restart;
        if !in_recovery {
            self.wait(length);
            length = self.time_for(self.pace.cycle().min(100));
            self.burst(self.here(), length);
        }
        let mut failure = build::io_error(&Target::All, DiskAccess::Read, length);
        // The first read is rarely the one that matters.
        failure.rate = Probability::percent(self.pick(&[100, 50, 20, 5]));
        failure.once = true;
        let period = if in_recovery {
            "in recovery"
        } else {
            "in service"
        };
        self.aim(&["read", period, &format!("{ending:?}")]);
        self.add_now(Box::new(failure));
        self.wait(length);
        self.recover();
    }
}
