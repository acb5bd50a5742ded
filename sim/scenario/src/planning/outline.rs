//! Describes what the run of a seed will attempt, at a fraction of the cost of planning it.

use crate::{
    faults::need::{KILL, LOAD, POWER_LOSS},
    model::{Aim, Chain, Scenario},
    strategy::{Draft, REGISTRY, Rotation},
    workloads::{value_size, weights},
};
use squall_collections::Collect;
use std::{collections::BTreeSet, ops::Range};

/// The name under which the seeds that have only unseen restarts take their turn.
const UNSEEN: &str = "unseen-restarts";

/// The intentions of one seed.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Outline {
    /// The chain that the run concentrates on.
    pub chain: &'static str,
    /// The situations that it tries to bring about.
    pub aims: Vec<Aim>,
    /// Its estimated cost, relative to a typical run.
    pub cost: f64,
    /// The features that a failure may need, such as `power-loss` or `large values`. They are not
    /// known for a run with random faults.
    pub features: Option<BTreeSet<String>>,
}

/// Returns whether the scenario lets a sweep choose its seeds.
pub fn has_feedback(scenario: &Scenario) -> bool {
    scenario.swarm_shape.feedback
}

/// The part of the seeds that concentrates on one chain.
pub struct ChainShare {
    /// The name of the chain.
    pub chain: &'static str,
    /// Its share, in arbitrary units.
    pub share: u32,
}

/// Outlines the seeds of a scenario with chains.
pub struct Outliner {
    scenario: Scenario,
    rotation: Rotation,
}

impl Outliner {
    /// Takes a scenario that already has its calibration.
    pub fn new(scenario: Scenario) -> Outliner {
        let rotation = Rotation::of(&scenario);
        Outliner { scenario, rotation }
    }

    /// Returns each chain with its share of the seeds.
    pub fn chains(&self) -> Vec<ChainShare> {
        let named = |(chain, share): (Option<Chain>, u32)| ChainShare {
            chain: name(chain),
            share,
        };
        self.rotation.shares().into_iter().map(named).collect()
    }

    /// Returns those of `seeds` that concentrate on `chain`, in the scenario's smallest cluster.
    pub fn seeds_of(&self, chain: &str, seeds: Range<u64>) -> impl Iterator<Item = u64> {
        let all = self.rotation.chains_of(seeds);
        all.filter_map(move |(seed, due)| (name(due) == chain).then_some(seed))
    }

    /// Returns the outline of the plan for `seed`.
    pub fn outline(&self, seed: u64) -> Outline {
        let strategies = || {
            REGISTRY
                .iter()
                .filter(|strategy| strategy.applies(&self.scenario))
        };
        let mixed = strategies().fold(seed, |seed, strategy| {
            strategy.mix_seed(&self.scenario, seed)
        });
        let mut draft = Draft::new(&self.scenario, seed, mixed);
        strategies().for_each(|strategy| strategy.draw_settings(&mut draft));
        let chain = self.rotation.chains_of(seed..seed + 1).next();
        // A kind of fault that chains rarely draw is worth a run by itself.
        let kinds = draft
            .pending
            .iter()
            .map(|scheduled| scheduled.fault.kind())
            .collect_set();
        let aim = |kind| Aim {
            parts: vec![format!("fault {kind}")],
            trigger: None,
        };
        draft.aims.extend(kinds.into_iter().map(aim));
        Outline {
            chain: name(chain.and_then(|(_, chain)| chain)),
            features: draft.is_focused.then(|| features(&draft)),
            aims: draft.aims,
            cost: draft.cost,
        }
    }
}

fn name(chain: Option<Chain>) -> &'static str {
    chain.map_or(UNSEEN, Chain::name)
}

fn features(draft: &Draft<'_>) -> BTreeSet<String> {
    let needs = draft.pending.iter().map(|scheduled| scheduled.fault.need());
    let mut names = needs.filter(|need| *need != LOAD).collect_set();
    if names.contains(POWER_LOSS) {
        names.insert(KILL);
    }
    let mut operations = Vec::new();
    for workload in &draft.plan.workloads {
        let used = (0..)
            .zip(weights(&**workload))
            .filter(|(_, weight)| *weight > 0);
        operations.extend(used.map(|(op, _)| format!("{} operation {op}", workload.kind())));
        names.insert(workload.kind());
        names.extend((value_size(&**workload) > 0).then_some("large values"));
    }
    let places = draft.aims.iter().map(|aim| aim.parts[0].clone());
    let all = names
        .into_iter()
        .map(String::from)
        .chain(places)
        .chain(operations);
    all.chain([format!("{} nodes", draft.nodes)]).collect_set()
}
