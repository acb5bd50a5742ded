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

impl Item<'_> {
    pub(crate) fn scenario(&self) -> &str {
        &self.of.expected.scenario
    }

    pub(crate) fn seed_text(&self) -> String {
        self.seed.map_or_else(|| self.of.plan.clone().unwrap_or_default(), |seed| seed.to_string())
    }

    /// Whether this part has it.
    pub(crate) fn is_in(&self, part: Option<(u64, u64)>) -> bool {
        part.is_none_or(|(i, n)| self.place % n == i - 1)
    }
}

/// Every run of this part, or of all of them: plans once, then all scenarios seed by seed, then canaries.
pub(crate) fn items(chosen: &[Chosen], seeds: Range<u64>, part: Option<(u64, u64)>) -> Vec<Item<'_>> {
    let (plans, scenarios): (Vec<_>, Vec<_>) = chosen.iter().partition(|one| one.plan.is_some());
    let (canaries, others): (Vec<_>, Vec<_>) = scenarios.into_iter().partition(|one| one.within_seeds.is_some());
    let plans = plans.into_iter().map(|of| (of, None));
    let seeded = seeds.clone().flat_map(|seed| others.iter().map(move |of| (*of, Some(seed))));
    let single = plans.chain(seeded).zip(0..).map(|((of, seed), place)| Item { of, seed, place });
    // A canary has as many seeds as it says, however many others have, and belongs to one part whole: it ends with its first failure.
    let first = seeds.start;
    let whole = canaries
        .iter()
        .zip(0..)
        .flat_map(|(of, place)| (0..of.within_seeds.unwrap_or(0)).map(move |k| Item { of, seed: Some(first.saturating_add(k)), place }));
    single.chain(whole).filter(|item| item.is_in(part)).collect()
}

/// What is expected of those that have a run among these.
pub(crate) fn expected(items: &[Item<'_>]) -> Vec<Selected> {
    let mut all: Vec<Selected> = Vec::new();
    let mut counts: BTreeMap<&str, u64> = BTreeMap::new();
    for item in items {
        *counts.entry(item.scenario()).or_default() += 1;
        if counts[item.scenario()] == 1 {
            all.push(item.of.expected.clone());
        }
    }
    all.iter_mut().for_each(|selected| selected.seeds = counts[selected.scenario.as_str()]);
    all
}
