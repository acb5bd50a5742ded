//! Chooses further seeds for a scenario whose open obligations may be due to chance.
//!
//! The seeds come in rounds, and each round depends only on the complete results of the earlier ones. So
//! they are the same for any number of jobs.

use squall_report::{Obligation, SelectedScenario, Sweep, WORK_PER_SECOND};
use squall_scenario::{Evidence, Requirement, Scenario};
use std::collections::BTreeSet;

/// The number of runs after which chance no longer explains a miss in a scenario without a swarm. Such
/// a sweep misses something that one run in five tests about once in 7,500 times.
const RUNS_MAX: usize = 40;

/// The same for a swarm, in which one run in thirty may test something. It is missed once in 900 times.
const SWARM_RUNS_MAX: usize = 200;

/// The work that further seeds may always take. If the requested seeds took more, so may they.
const WORK_MIN: u64 = 60 * WORK_PER_SECOND;

/// The most seeds of a round, which limits the runs after the one that tests the last obligation.
const ROUND_MAX: usize = 8;

/// The most seeds that are added for one value of a parameter.
const DRAWS_OF_VALUE_MAX: usize = 8;

/// The seeds that a sharded sweep adds for each value, since one may have no fault that takes effect.
const DRAWS_OF_SHARDS: usize = 3;

/// The further seeds of one scenario.
pub struct ExtraSeeds {
    /// The lowest seed that may be added.
    first: u64,
    /// The seeds that have been added so far.
    added: BTreeSet<u64>,
    /// The work of the scenario's runs when this first added any.
    earlier_work: Option<u64>,
}

impl ExtraSeeds {
    /// Creates a source of seeds from `first` on, other than those that were `added` before.
    pub fn new(first: u64, added: &[u64]) -> ExtraSeeds {
        ExtraSeeds {
            first,
            added: added.iter().copied().collect(),
            earlier_work: None,
        }
    }

    /// Returns false if [`ExtraSeeds::next_round`] is sure to be empty for any scenario.
    pub(super) fn may_help(sweep: &Sweep, selected: &SelectedScenario) -> bool {
        !open_obligations(sweep, selected).is_empty()
    }

    /// Returns a few seeds for each value of a parameter that `scenario` varies.
    pub(super) fn of_values(&self, scenario: &Scenario) -> Vec<u64> {
        let mut values = scenario.requirements();
        values.retain(|requirement| matches!(requirement.evidence, Evidence::Param { .. }));
        let draws = |value| scenario.seeds_for(value, self.first).take(DRAWS_OF_SHARDS);
        Vec::from_iter(BTreeSet::from_iter(values.iter().flat_map(draws)))
    }

    /// Returns the next round of seeds for `scenario`, which `sweep` has run as `selected`. It is empty if
    /// nothing is open, or if more seeds cannot help or would cost too much.
    pub fn next_round(
        &mut self,
        sweep: &Sweep,
        selected: &SelectedScenario,
        scenario: &Scenario,
    ) -> Vec<u64> {
        let obligations = open_obligations(sweep, selected);
        if obligations.is_empty() || !scenario.has_random_seeds() {
            return vec![];
        }
        let work = sweep.work_of(&selected.scenario);
        let earlier_work = *self.earlier_work.get_or_insert(work);
        let is_spent = work - earlier_work >= earlier_work.max(WORK_MIN);
        if is_spent || !scenario.foreseen_gaps().is_empty() {
            return vec![];
        }
        let runs_max = match scenario.swarm {
            Some(_) => SWARM_RUNS_MAX,
            None => RUNS_MAX,
        };
        let room = runs_max.saturating_sub(sweep.runs_of(&selected.scenario));
        let size = self.added.len().clamp(2, ROUND_MAX).min(room);
        let requirements = scenario.requirements();
        let mut round = BTreeSet::new();
        for obligation in obligations {
            let mut own = requirements.iter();
            let own = own.find(|requirement| requirement.name == obligation.name);
            let is_new = |seed: &u64| !self.added.contains(seed);
            match own {
                // However many runs there are, none may have drawn it.
                Some(
                    value @ Requirement {
                        evidence: Evidence::Param { .. },
                        ..
                    },
                ) => {
                    let seeds = scenario
                        .seeds_for(value, self.first)
                        .take(DRAWS_OF_VALUE_MAX);
                    round.extend(seeds.filter(is_new).take(1));
                }
                Some(requirement) => {
                    let seeds = scenario.seeds_for(requirement, self.first);
                    round.extend(seeds.filter(is_new).take(size));
                }
                None => round.extend((self.first..u64::MAX).filter(is_new).take(size)),
            }
        }
        self.added.extend(&round);
        Vec::from_iter(round)
    }
}

/// Returns the open obligations that a run of the `selected` scenario may test.
fn open_obligations(sweep: &Sweep, selected: &SelectedScenario) -> Vec<Obligation> {
    let mut all = sweep.obligations(selected);
    all.extend(sweep.common_obligations());
    all.retain(|obligation| {
        obligation.is_open() && obligation.may_be_chance && selected.canary.is_none()
    });
    all
}
