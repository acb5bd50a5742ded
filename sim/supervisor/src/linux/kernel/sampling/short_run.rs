//! Chooses the stalls of a test program. Times are in nanoseconds.
//!
//! A test may pass a racy place only once, so a site's first arrivals count the most, and it is armed
//! again at once. Tests also have deadlines, so stalls take only a small share of any longer period.

use super::{Sampler, SiteId, Sites, Tier};
use crate::linux::tracee::Location;
use squall_effect::Span;
use std::collections::BTreeMap;

/// The odds against a stall. Long odds leave some of the budget for the later tests of a suite.
const ODDS: [u64; 6] = [2, 3, 4, 8, 16, 64];
/// The factor by which the odds are longer in libraries.
const LIBRARY_FACTORS: [u64; 3] = [4, 32, 256];
/// The number of arrivals up to which a site is armed again at once.
const VISITS: [u32; 3] = [4, 16, 64];
/// The number of such arrivals in a run. Each costs real time.
const VISITS_MAX: u32 = 4_000;
/// The time that makes up for a stall, as a multiple of its length.
const REPAYMENT: u64 = 4;
/// The total length of the short stalls that may come in a burst.
const BURST: u64 = 4_000_000;
/// The beginnings of the names of functions in test runners.
const RUNNERS: [&str; 8] = [
    "testing.",
    "testing/",
    "flag.",
    "testing::",
    "test::",
    "<test::",
    "getopts::",
    "Catch::",
];

/// The choices that last for a whole run, and its budgets.
pub(crate) struct ShortRun {
    odds: u64,
    library_factor: u64,
    visits_per_site: u32,
    visits_left: u32,
    repaid_at: u64,
}

/// The arrivals of one process.
#[derive(Clone, Default)]
pub(super) struct Visits {
    counts: BTreeMap<SiteId, u32>,
    /// The sites to arm again.
    due: Vec<SiteId>,
    /// The latest arrival and its time. Its thread must first execute the site's instruction.
    latest: Option<(SiteId, u64)>,
}

impl Visits {
    pub(super) fn next_due(&mut self, now: u64) -> Option<SiteId> {
        let index = self
            .due
            .iter()
            .position(|it| self.latest != Some((*it, now)))?;
        Some(self.due.swap_remove(index))
    }

    pub(super) fn forget(&mut self, site: SiteId) {
        self.due.retain(|it| *it != site);
    }
}

impl Sampler {
    /// Like [`Sampler::arrive`], for a test program.
    pub(crate) fn arrive_in_test(
        &mut self,
        sites: &mut Sites,
        (site, location): (SiteId, &Location),
        lengths: Span,
        now: u64,
    ) -> Option<u64> {
        if sites.reached.insert(site, None) == Some(None) {
            return None;
        }
        let rng = &mut self.rng;
        let run = self.short_run.get_or_insert_with(|| ShortRun {
            odds: *rng.pick(&ODDS),
            library_factor: *rng.pick(&LIBRARY_FACTORS),
            visits_per_site: *rng.pick(&VISITS),
            visits_left: VISITS_MAX,
            repaid_at: now,
        });
        // An unoptimized program calls its standard library for each atomic operation.
        let is_library = (location.is_library && !location.function.contains("atomic"))
            || RUNNERS.iter().any(|it| location.function.starts_with(it));
        let (tier, odds, visits) = match is_library {
            true => (Tier::Library, run.odds * run.library_factor, VISITS[0]),
            false => (Tier::Common, run.odds, run.visits_per_site),
        };
        let count = sites.visits.counts.entry(site).or_default();
        *count += 1;
        sites.visits.latest = Some((site, now));
        if *count < visits && run.visits_left > 0 {
            run.visits_left -= 1;
            sites.visits.due.push(site);
        } else {
            sites.disarmed[tier as usize].push(site);
        }
        let [least, most] =
            [lengths.min, lengths.max].map(|it| it.as_nanos().clamp(1, 1 << 50) as u64);
        let length = rng.ratio(1, odds).then(|| rng.in_range(least..=most))?;
        // Libraries must leave half of the budget to the program's own code.
        let burst = BURST.clamp(most, 40 * most) >> u32::from(is_library);
        let repaid_at = run.repaid_at.max(now) + length * REPAYMENT;
        (repaid_at - now <= burst * REPAYMENT).then(|| {
            run.repaid_at = repaid_at;
            length
        })
    }
}
