//! Follows the list of holds in a plan.

use super::{holds::Request, preemption::Policy, sampling::SiteId, state::Kernel};
use crate::linux::tracee::{Location, SiteKind, Use};
use squall_history::internal::{EXIT_PLACE, Hold};
use std::collections::BTreeMap;

/// The most arrivals at a place that are held, for one thread or goroutine and for all. Each costs
/// real time.
const HOLDS_EACH: u32 = 128;
const HOLDS_MAX: u32 = 2_000;

/// The arrival of the current thread at a place.
pub(super) struct Arrival<'a> {
    pub(super) site: SiteId,
    pub(super) name: &'a str,
    pub(super) kind: SiteKind,
    pub(super) is_library: bool,
    /// The thread or the goroutine.
    pub(super) actor: u64,
    pub(super) access: Option<(u64, Use)>,
}

/// The further arrivals at a place that a policy needs to know of.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Interest {
    Drop,
    /// Those during a later hold.
    WhileHolding,
    /// Those of other actors.
    Rest,
    Keep,
}

struct Progress {
    hold: Hold,
    arrivals: u32,
    by_actor: BTreeMap<u64, u32>,
}

impl Progress {
    /// Counts an arrival, and returns whether to hold it.
    fn count(&mut self, actor: u64) -> (bool, Interest) {
        let own = self.by_actor.entry(actor).or_default();
        (self.arrivals, *own) = (self.arrivals + 1, *own + 1);
        match self.hold.arrival {
            Some(number) if self.arrivals < number => (false, Interest::Keep),
            Some(number) => (self.arrivals == number, Interest::Drop),
            None if self.arrivals > HOLDS_MAX => (false, Interest::Drop),
            None if *own > HOLDS_EACH => (false, Interest::Rest),
            None => (true, Interest::Keep),
        }
    }
}

pub(super) struct Schedule(Vec<Progress>);

impl Schedule {
    pub(super) fn new(holds: &[Hold]) -> Schedule {
        let start = |hold: &Hold| Progress {
            hold: hold.clone(),
            arrivals: 0,
            by_actor: BTreeMap::new(),
        };
        Schedule(holds.iter().map(start).collect())
    }
}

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
