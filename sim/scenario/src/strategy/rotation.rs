//! Computes which chain and which site have their turn at a seed, without planning the seed.

use super::{Strategy, chains, unseen};
use crate::{
    SiteCause,
    faults::build::{Kind, Preempt},
    model::{Chain, Scenario},
    plan::Draft,
    site_faults::{Site, SiteFault, sites_of},
};
use squall_history::{calls::Callers, stream};
use std::{collections::BTreeMap, ops::Range};

/// The order in which a scenario's seeds take turns. Unseen restarts take their seeds first, then the
/// cases of a stack, and then all chains. A chain of `None` means unseen restarts.
pub(crate) struct Rotation {
    has_unseen: bool,
    stack_slots: Vec<Option<Chain>>,
    turns: Vec<(Chain, u32)>,
}

impl Rotation {
    pub(crate) fn of(scenario: &Scenario) -> Rotation {
        Rotation {
            has_unseen: unseen::UnseenRestarts.applies(scenario),
            stack_slots: chains::stack_slots(scenario),
            turns: chains::turns(scenario, scenario.cluster.smallest()),
        }
    }

    /// Returns each chain's share of the seeds, in arbitrary units.
    pub(crate) fn shares(&self) -> BTreeMap<Option<Chain>, u32> {
        let mut shares = BTreeMap::new();
        for slot in &self.stack_slots {
            for (chain, _) in &self.turns {
                *shares.entry(slot.or(Some(*chain))).or_default() += 1;
            }
        }
        let unseen = shares.values().sum::<u32>() / (unseen::PERIOD as u32 - 1);
        shares.extend(self.has_unseen.then_some((None, unseen.max(1))));
        shares
    }

    /// Returns each seed with its chain.
    pub(crate) fn chains_of(
        &self,
        seeds: Range<u64>,
    ) -> impl Iterator<Item = (u64, Option<Chain>)> {
        let (count, mut current) = (self.turns.len() as u64, None);
        let mut chain_of = move |seed| {
            let turn = if self.has_unseen {
                unseen::chain_turn(seed)?
            } else {
                seed
            };
            let (of_stack, turn) = chains::stack_turn(&self.stack_slots, turn);
            of_stack.or_else(|| {
                let round = turn.checked_div(count)?;
                current.take_if(|(drawn, _)| *drawn != round);
                let draw = || (round, chains::order(self.turns.clone(), round));
                Some(current.get_or_insert_with(draw).1[(turn % count) as usize])
            })
        };
        seeds.map(move |seed| (seed, chain_of(seed)))
    }
}

/// Returns the combinations that the scenario's chains take in turn.
pub(crate) fn combinations(scenario: &Scenario) -> Vec<(Site, SiteFault)> {
    if scenario.calibration().is_none() {
        return Vec::new();
    }
    let chains = Rotation::of(scenario).shares();
    let mut faults = Vec::from(SiteFault::ALL);
    faults.retain(|it| chains.contains_key(&Some(it.chain())));
    faults.retain(|it| *it != SiteFault::Stall || chains::allows(scenario, Preempt::NAME));
    let has_leader = scenario.cluster.smallest() > 1
        && scenario.can_target_leader()
        && scenario
            .calibration()
            .is_some_and(|it| it.leader.is_some() && it.dependencies.is_empty());
    let mut all = Vec::new();
    for site in sites_of(scenario) {
        // The other sites occur while roles change, or in only one role.
        let roles = match has_leader && site.cause == SiteCause::Load {
            true => &[Some(Callers::Leader), Some(Callers::Followers)][..],
            false => &[None],
        };
        for on in roles.iter().copied() {
            let fitting = faults.iter().filter(|it| it.fits(&site));
            all.extend(fitting.map(|fault| (Site { on, ..site.clone() }, *fault)));
        }
    }
    all
}

/// Returns the site and the fault whose turn it is. The seeds of `chain` take all that it has in turn.
pub(super) fn due_site(draft: &Draft<'_>, chain: Chain) -> Option<(Site, SiteFault)> {
    let mut all = combinations(draft.scenario);
    all.retain(|(_, fault)| fault.chain() == chain);
    stream(0, "order of sites").shuffle(&mut all);
    let turns = chains::turns(&draft.plan, draft.nodes);
    let (round, place) = (
        draft.turn / turns.len() as u64,
        draft.turn as usize % turns.len(),
    );
    let order = chains::order(turns, round);
    let count = |of: &[Chain]| of.iter().filter(|it| **it == chain).count() as u64;
    // Most seeds of `stall` hold up threads that change no file.
    let period = if chain == Chain::Stall {
        1 + u64::from(draft.nodes)
    } else {
        1
    };
    let turn = round * count(&order) + count(&order[..place]);
    let turn = turn.is_multiple_of(period).then_some(turn / period)?;
    Some(all.swap_remove(turn.checked_rem(all.len() as u64)? as usize))
}
