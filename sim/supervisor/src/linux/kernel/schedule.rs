//! Follows the list of holds in a plan.

use super::sampling::{Interest, SiteId};
use crate::linux::tracee::{SiteKind, Use};
use squall_history::Hold;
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
    /// The address that the thread is about to use.
    pub(super) access: Option<(u64, Use)>,
}

pub(super) struct Progress {
    pub(super) hold: Hold,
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

pub(super) struct Schedule(pub(super) Vec<Progress>);

impl Schedule {
    pub(super) fn new(holds: &[Hold]) -> Schedule {
        let start = |hold: &Hold| Progress {
            hold: hold.clone(),
            arrivals: 0,
            by_actor: BTreeMap::new(),
        };
        Schedule(holds.iter().map(start).collect())
    }

    /// Counts an arrival at the place `name`. Also returns the hold that applies to it, and whether
    /// the place is the rival of any.
    pub(super) fn count(&mut self, name: &str, actor: u64) -> (Interest, Option<Hold>, bool) {
        let (mut interest, mut listed, mut is_rival) = (Interest::Drop, None, false);
        for it in &mut self.0 {
            is_rival |= it.hold.rivals.iter().any(|rival| rival == name);
            if it.hold.at == name {
                let (holds, further) = it.count(actor);
                interest = interest.max(further);
                listed = listed.or_else(|| holds.then(|| it.hold.clone()));
            }
        }
        (interest, listed, is_rival)
    }
}
