//! Computes which site and which fault have their turn at a seed.
//!
//! A *combination* is a site, a role and a fault: a crash, an error, a read error or a stall. Each
//! chain has a fixed order of its combinations, and its consecutive seeds begin with consecutive
//! ones. The rest of a run draws other sites.
//!
//! A site has no call stack, because five CPU-minutes hardly suffice for the 76 combinations that a
//! small cluster has without one. Of two callers of the same call, a crash reaches the rarer one
//! through the site that precedes it.

use super::{
    allowed::allows,
    catalog::{order, turns},
};
use crate::{
    SiteCause,
    faults::build::{Kind, Preempt},
    model::{Chain, Scenario},
    site_faults::{Combination, Site, SiteFault, sites_of},
    strategy::Draft,
};
use squall_history::{calls::Callers, stream};

/// Returns the combinations that the scenario's chains take in turn.
pub(crate) fn combinations(scenario: &Scenario) -> Vec<Combination> {
    if scenario.calibration().is_none() {
        return Vec::new();
    }
    let chains = turns(scenario, scenario.cluster.smallest());
    let mut faults = Vec::from(SiteFault::ALL);
    faults.retain(|fault| chains.iter().any(|turn| turn.chain == fault.chain()));
    faults.retain(|fault| *fault != SiteFault::Stall || allows(scenario, Preempt::NAME));
    let has_leader = scenario.cluster.smallest() > 1
        && scenario.can_target_leader()
        && scenario.calibration().is_some_and(|calibration| {
            calibration.leader.is_some() && calibration.dependencies.is_empty()
        });
    let mut all = Vec::new();
    for site in sites_of(scenario) {
        // The other sites occur while roles change, or in only one role.
        let roles = if has_leader && site.cause == SiteCause::Load {
            &[Some(Callers::Leader), Some(Callers::Followers)][..]
        } else {
            &[None]
        };
        for on in roles.iter().copied() {
            let fitting = faults.iter().filter(|fault| fault.fits(&site));
            all.extend(fitting.map(|fault| Combination {
                site: Site { on, ..site.clone() },
                fault: *fault,
            }));
        }
    }
    all
}

/// Returns the site and the fault whose turn it is. The seeds of `chain` take all that it has in turn.
pub(super) fn due_site(draft: &Draft<'_>, chain: Chain) -> Option<Combination> {
    let mut all = combinations(draft.scenario);
    all.retain(|combination| combination.fault.chain() == chain);
    stream(0, "order of sites").shuffle(&mut all);
    let turns = turns(&draft.plan, draft.nodes);
    let round = draft.turn / turns.len() as u64;
    let place = draft.turn as usize % turns.len();
    let order = order(turns, round);
    let count = |of: &[Chain]| of.iter().filter(|other| **other == chain).count() as u64;
    // Most seeds of `stall` hold up threads that change no file.
    let period = if chain == Chain::Stall {
        1 + u64::from(draft.nodes)
    } else {
        1
    };
    let turn = round * count(&order) + count(&order[..place]);
    if !turn.is_multiple_of(period) {
        return None;
    }
    let index = (turn / period).checked_rem(all.len() as u64)?;
    Some(all.swap_remove(index as usize))
}
