//! Passes an arrival at a place to the profile, or to the plan's list of holds.

use super::{
    holds::Request,
    preemption::Policy,
    schedule::{Arrival, Interest},
    state::Kernel,
};
use crate::linux::tracee::Location;
use squall_history::internal::EXIT_PLACE;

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
        let (schedule, lengths) = match (&mut self.preemption.policy, &self.preemption.fault) {
            (Policy::Profiled(profiler), _) => return profiler.arrive(arrival),
            (Policy::Listed(schedule), Some(fault)) => (schedule, fault.policy.stall),
            _ => return Interest::Drop,
        };
        let (mut interest, mut listed, mut is_rival) = (Interest::Drop, None, false);
        for it in &mut schedule.0 {
            is_rival |= it.hold.rivals.iter().any(|rival| rival == arrival.name);
            if it.hold.at == arrival.name {
                let (holds, further) = it.count(arrival.actor);
                interest = interest.max(further);
                listed = listed.or_else(|| holds.then(|| it.hold.clone()));
            }
        }
        if is_rival && !self.note_rival(arrival.name) {
            interest = interest.max(Interest::WhileHolding);
        }
        if let Some(hold) = &listed {
            let nanos = self
                .preemption
                .sampler
                .rng
                .duration(lengths.min, lengths.max)
                .as_nanos() as u64;
            // A request can reach an idle server at any time.
            let usual = if self.commands.is_program_a_test {
                0
            } else {
                nanos
            };
            let wait = hold.wait.map_or(usual, |it| it.as_nanos() as u64);
            let (site, access) = (arrival.site, arrival.access);
            self.hold(
                Request {
                    site,
                    nanos,
                    wait,
                    access,
                    listed,
                },
                locate,
            );
        }
        interest
    }

    /// Ends the holds at a listed place for the rest of the fault.
    pub(super) fn retire_place(&mut self, name: &str) {
        if let Policy::Listed(schedule) = &mut self.preemption.policy {
            schedule.0.retain(|it| it.hold.at != name);
        }
    }
}
