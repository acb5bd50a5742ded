//! Decides which arrivals at a site stall a thread. Times are in nanoseconds.
//!
//! A site is disarmed when a thread reaches it. Disarmed sites are armed again one by one, at random,
//! whenever as much time has passed as all stalls have taken. A site in a hot loop
//! therefore gets no more stalls, and costs no more, than any other.
//!
//! If the fault includes loads, each load and store is first profiled for a few arrivals. Those whose
//! data no other thread uses then get few turns.

use crate::linux::tracee::Location;
use squall_effect::Span;
use squall_history::SeededStream;
use std::collections::{BTreeMap, BTreeSet};

/// The time between the arming of two sites, while no stall has to be made up for.
const ARMING_INTERVAL: u64 = 250_000;

/// The most sites that are armed at once after an idle period.
const ARMING_BURST: u64 = 8;

/// A site counts as rare if it was armed for this long before a thread reached it.
const RARE_AFTER: u64 = 100_000_000;

/// The debt, in stalls of the greatest length, at which no further stall begins.
const DEBT_MAX: u64 = 12;

/// The arrivals for which a load or a store is profiled, and the most repeated ones in a process.
const VISITS: u8 = 3;
const REVISITS_MAX: u32 = 12_000;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum SiteId {
    /// A place that an interpreter has reported, with a number for its name.
    Named(usize),
    Instruction(u64),
    /// A coverage callback, with the address of its slot in the library.
    Edge {
        slot: u64,
    },
    /// The depth of the stack distinguishes the callers of one wrapper in the C library.
    Call {
        number: u64,
        address: u64,
        depth: u64,
        has_returned: bool,
    },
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

#[derive(Clone, Copy, PartialEq)]
enum Tier {
    Rare,
    /// Several threads use the data of these sites.
    Contended,
    Common,
    /// Also the loads and stores that a profile has found private.
    Library,
}

/// The tiers from which the next site is armed. Each entry is equally likely.
const TIERS: [Tier; 13] = {
    use Tier::{Common, Contended, Library, Rare};
    [
        Rare, Rare, Rare, Rare, Contended, Contended, Contended, Contended, Common, Common, Common,
        Common, Library,
    ]
};

/// The sites of one process that take turns.
#[derive(Clone, Default)]
pub(super) struct Rota {
    /// The time at which all sites were armed.
    start: u64,
    /// The sites that threads have reached, each with the time since which it is armed again.
    reached: BTreeMap<SiteId, Option<u64>>,
    /// Whether a thread has reached a site in the program's own code.
    has_own: bool,
    /// The sites that wait to be armed, by [`Tier`].
    disarmed: [Vec<SiteId>; 4],
    /// The arrivals at each site that is being profiled, and those after each site's first.
    visits: BTreeMap<SiteId, u8>,
    revisits: u32,
    /// The sites at which the profile has found no contention.
    uncontended: BTreeSet<SiteId>,
}

impl Rota {
    pub(super) fn new(start: u64) -> Rota {
        Rota {
            start,
            ..Rota::default()
        }
    }

    pub(super) fn is_armed(&self, site: SiteId) -> bool {
        self.reached.get(&site) != Some(&None)
    }

    /// Counts an arrival towards the profile of a site, which may be a load or a store that
    /// `lacks_rivals` so far. Returns `None` if the site takes turns instead.
    pub(super) fn profile(
        &mut self,
        site: SiteId,
        lacks_rivals: bool,
        now: u64,
    ) -> Option<Interest> {
        let visits = self.visits.remove(&site).unwrap_or(0) + 1;
        if !lacks_rivals || (visits == 1 && self.reached.contains_key(&site)) {
            self.uncontended.remove(&site);
            return None;
        }
        if visits < VISITS && self.revisits < REVISITS_MAX {
            self.visits.insert(site, visits);
            self.reached.insert(site, Some(now));
            self.revisits += 1;
            return Some(Interest::Rest);
        }
        self.reached.insert(site, None);
        self.uncontended.insert(site);
        self.disarmed[Tier::Library as usize].push(site);
        Some(Interest::Drop)
    }

    /// Gives more turns to a site, if the profile has missed that its data is contended.
    pub(super) fn promote(&mut self, site: SiteId) {
        let waiting = &mut self.disarmed[Tier::Library as usize];
        if self.uncontended.remove(&site)
            && let Some(index) = waiting.iter().position(|it| *it == site)
        {
            waiting.swap_remove(index);
            self.disarmed[Tier::Contended as usize].push(site);
        }
    }

    /// Disarms a site for the rest of the fault.
    pub(super) fn retire(&mut self, site: SiteId) {
        self.reached.insert(site, None);
        self.disarmed
            .iter_mut()
            .for_each(|tier| tier.retain(|it| *it != site));
    }
}

/// The random choices and the budget of stalls, which a program's processes share.
pub(super) struct Sampler {
    pub(super) rng: SeededStream,
    /// The time by which the program will have made up for its stalls.
    pub(super) repaid_at: u64,
    /// True for a test program, which may pass a racy place only once.
    pub(super) is_eager: bool,
}

impl Sampler {
    /// Returns a site to arm, if one is due.
    pub(super) fn next_to_arm(&mut self, sites: &mut Rota, now: u64) -> Option<SiteId> {
        if self.repaid_at > now || sites.disarmed.iter().all(Vec::is_empty) {
            return None;
        }
        self.repaid_at = self
            .repaid_at
            .max(now.saturating_sub(ARMING_BURST * ARMING_INTERVAL))
            + ARMING_INTERVAL;
        let tiers = Vec::from_iter(
            TIERS
                .into_iter()
                .filter(|it| !sites.disarmed[*it as usize].is_empty()),
        );
        let tier = &mut sites.disarmed[*self.rng.pick(&tiers) as usize];
        let site = tier.swap_remove(self.rng.below(tier.len() as u64) as usize);
        sites.reached.insert(site, Some(now));
        Some(site)
    }

    /// Disarms a site that a thread has reached. Returns the length of the stall, if there is one.
    pub(super) fn arrive(
        &mut self,
        sites: &mut Rota,
        (site, location, is_contended): (SiteId, &Location, bool),
        lengths: Span,
        now: u64,
    ) -> Option<u64> {
        let earlier = sites.reached.insert(site, None);
        let tier = match now - earlier.unwrap_or(Some(sites.start))? {
            _ if location.is_library => Tier::Library,
            RARE_AFTER.. => Tier::Rare,
            _ if is_contended => Tier::Contended,
            _ => Tier::Common,
        };
        sites.disarmed[tier as usize].push(site);
        sites.has_own |= tier != Tier::Library;
        // All sites start out armed, so most first arrivals only show that a site is in use.
        let odds = match (earlier, tier) {
            (None, Tier::Library) => 64,
            (None, Tier::Common | Tier::Contended) if self.is_eager => 3,
            (None, Tier::Common | Tier::Contended) => 8,
            // Libraries have so many sites that one is always ready to use up the budget.
            (Some(_), Tier::Library) if sites.has_own => 8,
            (None, Tier::Rare) | (Some(_), _) => 1,
        };
        let [least, most] =
            [lengths.min, lengths.max].map(|it| it.as_nanos().clamp(1, 1 << 50) as u64);
        let is_affordable = self.rng.below(DEBT_MAX * most) >= self.repaid_at.saturating_sub(now);
        (is_affordable && self.rng.ratio(1, odds)).then(|| match tier {
            // There may be no second chance, so the stall must be long enough to matter.
            Tier::Rare => self.rng.in_range(least..=most),
            Tier::Contended | Tier::Common | Tier::Library => {
                let low = least << self.rng.in_range(0..=(most / least).ilog2().into());
                self.rng.in_range(low..=most.min(2 * low))
            }
        })
    }

    /// Accounts for a stall that starts now.
    pub(super) fn charge(&mut self, nanos: u64, now: u64) {
        self.repaid_at = self.repaid_at.max(now) + nanos;
    }
}
