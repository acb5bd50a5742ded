//! The runs of a sweep: which there are, and which of them a part has. That needs no scenario, so that whoever merges parts knows it, too.

use serde::{Deserialize, Serialize};
use squall_report::Selected;
use std::{collections::BTreeMap, ops::Range, path::PathBuf};

/// A scenario or a plan of a sweep, as far as it says which runs there are and what is expected of them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Chosen {
    pub(crate) path: PathBuf,
    /// The seed that a plan came from; `None`: it is a scenario, and has one run for each seed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) plan: Option<String>,
    /// Of a canary: how many seeds it has, however many others do.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) within_seeds: Option<u64>,
    /// What is expected of it. (How many seeds it has depends on the part.)
    pub(crate) expected: Selected,
    /// What its pack says: [`squall_run::Pack::may_share_process`].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) may_share_process: bool,
}

/// One run. There may be millions of them.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Item<'c> {
    pub(crate) of: &'c Chosen,
    /// `None`: it is a plan.
    pub(super) seed: Option<u64>,
    /// Which of the parts has it, from 0 on, if there are as many parts as anybody likes: the remainder.
    place: u64,
}

impl<'c> Item<'c> {
    /// Returns whether this is a seed of an ordinary scenario, rather than a plan or a seed of a canary.
    pub(super) fn is_ordinary(&self) -> bool {
        self.seed.is_some() && self.of.within_seeds.is_none()
    }

    pub(crate) fn scenario(&self) -> &'c str {
        &self.of.expected.scenario
    }

    pub(crate) fn seed_text(&self) -> String {
        self.seed.map_or_else(
            || self.of.plan.clone().unwrap_or_default(),
            |seed| seed.to_string(),
        )
    }

    /// Whether this part has it.
    pub(crate) fn is_in(&self, part: Option<(u64, u64)>) -> bool {
        part.is_none_or(|(i, n)| self.place % n == i - 1)
    }
}

/// Returns the runs of a shard, or of the whole sweep, in order: plans, then canaries, then all other scenarios seed by seed.
///
/// Canaries come early so that a sweep that stops on a budget has still decided them.
pub(crate) fn items(
    chosen: &[Chosen],
    seeds: Range<u64>,
    part: Option<(u64, u64)>,
) -> impl Iterator<Item = Item<'_>> {
    let (plans, scenarios): (Vec<_>, Vec<_>) = chosen.iter().partition(|one| one.plan.is_some());
    let (canaries, others): (Vec<_>, Vec<_>) = scenarios
        .into_iter()
        .partition(|one| one.within_seeds.is_some());
    let (first, after_plans, width) = (seeds.start, plans.len() as u64, others.len() as u64);
    let plans = plans.into_iter().zip(0..).map(|(of, place)| Item {
        of,
        seed: None,
        place,
    });
    // A canary has its own number of seeds. They all belong to one shard, because the first violation makes the rest unnecessary.
    let longest = canaries
        .iter()
        .filter_map(|of| of.within_seeds)
        .max()
        .unwrap_or(0);
    let rounds = (0..longest).flat_map(move |k| {
        let active = canaries
            .iter()
            .copied()
            .zip(0..)
            .filter(|(of, _)| of.within_seeds > Some(k));
        active
            .map(|(of, place)| Item {
                of,
                seed: Some(first.saturating_add(k)),
                place,
            })
            .collect::<Vec<_>>()
    });
    let seeded = (0..seeds.end.saturating_sub(first).saturating_mul(width)).map(move |n| Item {
        of: others[(n % width) as usize],
        seed: Some(first + n / width),
        place: after_plans + n,
    });
    plans
        .chain(rounds)
        .chain(seeded)
        .filter(move |item| item.is_in(part))
}

/// What is expected of those that have a run among these.
pub(crate) fn expected<'c>(items: impl Iterator<Item = Item<'c>>) -> Vec<Selected> {
    let mut all: Vec<Selected> = Vec::new();
    let mut counts: BTreeMap<&str, u64> = BTreeMap::new();
    for item in items {
        let count = counts.entry(item.scenario()).or_default();
        *count += 1;
        if *count == 1 {
            all.push(item.of.expected.clone());
        }
    }
    all.iter_mut()
        .for_each(|selected| selected.seeds = counts[selected.scenario.as_str()]);
    all
}
