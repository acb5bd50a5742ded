//! The chain that tests how a node copes with a disk that fails for a moment.

use super::timeline::Timeline;
use crate::{
    DiskAccess, Errno, Target,
    faults::build::{self, CrashState, IoError},
    model::Chain,
    site_faults::{Site, SiteFault},
    values::Probability,
};
use squall_history::calls::{FileCall, Side::Before};
use std::time::Duration;

impl Timeline<'_> {
    /// Fails a call, lets the service work with the consequences, and then usually ends its process.
    /// A seed with a turn fails either reads or changes, so that a bug in one cannot hide the others.
    pub(super) fn disk_error(&mut self) {
        let turn = self
            .pace
            .fault
            .filter(|fault| fault.chain() == Chain::DiskError);
        let reads = turn.map_or_else(|| self.one_in(5), |turn| turn == SiteFault::ReadError);
        let fault = [SiteFault::Error, SiteFault::ReadError][usize::from(reads)];
        match self.due_site() {
            Some(site) => self.fail_at(&site, fault),
            None if reads && self.one_in(2) => self.fail_first_reads(),
            None => {
                let is_frequent = !self.one_in(3);
                let site =
                    self.any_site(|site| fault.fits(site) && (site.is_frequent() || !is_frequent));
                self.fail_at(&site, fault);
            }
        }
        let down = self.moment();
        match self.rng.below(8) {
            0 | 1 => return,
            // A clean shutdown may mark the damaged files as sound.
            2 | 3 => return self.stop(&Target::All),
            4 => self.crash_in(CrashState::Killed, self.here(), &Target::All, down),
            _ => self.cut_all_power(),
        }
        self.wait(down);
        self.recover();
    }

    fn fail_at(&mut self, site: &Site, fault: SiteFault) {
        let start = self.provoke(site, Before);
        let access = match site.call {
            _ if fault == SiteFault::ReadError => DiskAccess::Read,
            FileCall::Write | FileCall::Truncate | FileCall::Create => DiskAccess::Write,
            FileCall::Sync | FileCall::Rename | FileCall::Remove => DiskAccess::Sync,
        };
        let mut target = self.subject_or_all();
        let mut length = self.operations(2, 8);
        let odds = if access == DiskAccess::Sync { 2 } else { 5 };
        let is_fatal = fault == SiteFault::Error && self.one_in(odds);
        if is_fatal {
            target = Target::All;
        } else if access == DiskAccess::Read {
            length *= 4;
        }
        let mut failure = self.failure(&target, access, length);
        self.aim_at_site(site, &format!("{fault:?}, crash {is_fatal}"));
        if is_fatal {
            // No later call may store the same page. The next sync can be a retry, so it may succeed.
            failure.once = access == DiskAccess::Sync && site.is_frequent() && !self.one_in(3);
            let later = start.count() + self.pick(&[1, 2, 2]) * self.nodes;
            let crash = if failure.once {
                start.longer(length).nth(later)
            } else {
                start.after(length)
            };
            let down = self.moment();
            self.add(start, Box::new(failure));
            self.cut_power(crash, &Target::All, down);
            self.wait(length + down);
            return self.recover();
        }
        // What the failed step has left behind may do no harm until its next execution.
        let life = self.time_for(self.writes_until(site));
        if site.is_frequent() && self.one_in(3) {
            // A later write to the same page repairs most single failures.
            failure = build::io_error(&Target::All, access, life * 2);
            failure.rate = Probability::percent(25);
        } else if access == DiskAccess::Write && self.one_in(6) {
            self.add(start, build::full_disk(&target, length * 4));
        }
        self.add(start, Box::new(failure));
        self.rush(life);
    }

    /// Draws the way in which an access fails.
    pub(super) fn failure(
        &mut self,
        target: &Target,
        access: DiskAccess,
        length: Duration,
    ) -> IoError {
        let mut failure = build::io_error(target, access, length);
        failure.once = true;
        if access == DiskAccess::Read {
            // The first read is rarely the one that matters.
            failure.rate = Probability::percent(self.pick(&[100, 50, 20, 5]));
            failure.once = self.one_in(2);
        } else if access == DiskAccess::Write && self.plan.profile.binary.is_some() {
            (failure.errno, failure.partial, failure.once) = self.pick(&[
                (Errno::Eio, false, true),
                (Errno::Enospc, false, false),
                (Errno::Enospc, true, false),
                (Errno::Enospc, true, true),
            ]);
        }
        failure
    }

    /// Fails reads in a recovery or just after it, while the service's caches are empty.
    fn fail_first_reads(&mut self) {
        let down = self.moment();
        let in_recovery = self.one_in(2);
        self.crash_in(CrashState::Killed, self.here(), &Target::All, down);
        let mut length = down + self.pace.restart;
        if !in_recovery {
            self.wait(length);
            length = self.time_for(self.pace.cycle().min(100));
            self.burst(self.here(), length);
        }
        let failure = self.failure(&Target::All, DiskAccess::Read, length);
        self.aim(&["read", &format!("in recovery {in_recovery}")]);
        self.add_now(Box::new(failure));
        self.wait(length);
        self.recover();
    }
}
