//! Computes which chain has its turn at a seed, without planning the seed.

use super::{Strategy, chains, unseen};
use crate::model::{Chain, Scenario};
use std::{collections::BTreeMap, ops::Range};

/// The order in which a scenario's seeds take turns. Unseen restarts take their seeds first, then the
/// cases of a stack, and then all chains. A chain of `None` means unseen restarts.
pub(crate) struct Rotation {
    has_unseen: bool,
    stack_slots: Vec<Option<Chain>>,
    turns: Vec<chains::Turn>,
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
            for turn in &self.turns {
                *shares.entry(slot.or(Some(turn.chain))).or_default() += 1;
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
        let count = self.turns.len() as u64;
        let mut current = None;
        let mut chain_of = move |seed| {
            let turn = if self.has_unseen {
                unseen::chain_turn(seed)?
            } else {
                seed
            };
            let of_stack = chains::stack_turn(&self.stack_slots, turn);
            of_stack.slot.or_else(|| {
                let round = of_stack.turn.checked_div(count)?;
                current.take_if(|(drawn, _)| *drawn != round);
                let draw = || (round, chains::order(self.turns.clone(), round));
                let (_, order) = current.get_or_insert_with(draw);
                Some(order[(of_stack.turn % count) as usize])
            })
        };
        seeds.map(move |seed| (seed, chain_of(seed)))
    }
}
