//! Passes an arrival at a place to the profile, or to the plan's list of holds.

use super::{
    holds::Request,
    preemption::Policy,
    sampling::{Interest, SiteId},
    schedule::Arrival,
    sharing::Datum,
    state::Kernel,
};
use crate::linux::tracee::Location;
use squall_history::{EXIT_PLACE, Hold};

impl Kernel {
    /// Profiles or holds an arrival.
    pub(super) fn arrive(
        &mut self,
        arrival: &Arrival,
        locate: impl FnOnce(&Kernel) -> Location,
    ) -> Interest {
        let is_alone = !self.can_race() || self.is_runner(self.threads[self.current].id);
        if is_alone && arrival.name != EXIT_PLACE {
            return Interest::Rest;
        }
        let is_profiled = matches!(self.preemption.policy, Policy::Profiled(_));
        let access = arrival.access.filter(|_| is_profiled);
        let datum = access.map(|it| self.datum_of(arrival.site, it.0));
        let (mut interest, listed, is_rival) = match &mut self.preemption.policy {
            Policy::Profiled(profiler) => return profiler.arrive(arrival, datum),
            Policy::Listed(schedule) => schedule.count(arrival.name, arrival.actor),
            Policy::None | Policy::Sampled(_) => return Interest::Drop,
        };
        if is_rival && !self.note_rival(arrival.name) {
            interest = interest.max(Interest::WhileHolding);
        }
        if let Some(hold) = listed {
            let mut request = self.request_for(arrival.site, hold);
            request.access = arrival.access;
            self.hold(request, locate);
        }
        interest
    }

    /// Returns the data for which `site` has reported this number.
    pub(super) fn datum_of(&self, site: SiteId, address: u64) -> Datum {
        if let SiteId::Named(_) = site {
            return Datum::Named(address);
        }
        // Finding a mapping takes a system call.
        let shared = (self.processes.len() > 1).then(|| self.memory().shared_position(address));
        match shared {
            Some(Ok(Some((inode, offset)))) => Datum::Mapped {
                inode,
                word: offset / 8,
            },
            _ => Datum::Private {
                pid: self.pid,
                word: address / 8,
            },
        }
    }

    /// Draws the times of a listed hold.
    pub(super) fn request_for(&mut self, site: SiteId, hold: Hold) -> Request {
        let fault = self.preemption.fault.as_ref();
        let lengths = fault.expect("a schedule has a fault").policy.stall;
        let drawn = (self.preemption.sampler.rng).duration(lengths.min, lengths.max);
        let nanos = drawn.as_nanos() as u64;
        // A request can reach an idle server at any time.
        let usual = if self.commands.is_program_a_test {
            0
        } else {
            nanos
        };
        Request {
            site,
            nanos,
            wait: hold.wait.map_or(usual, |it| it.as_nanos() as u64),
            access: None,
            listed: Some(hold),
        }
    }

    /// Ends the holds at a listed place for the rest of the fault.
    pub(super) fn retire_place(&mut self, name: &str) {
        if let Policy::Listed(schedule) = &mut self.preemption.policy {
            schedule.0.retain(|it| it.hold.at != name);
        }
    }
}
