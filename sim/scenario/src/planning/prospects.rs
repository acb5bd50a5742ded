//! Decides by planning alone which seeds can test a [`Requirement`].

use super::plan;
use crate::{
    Plan,
    model::{
        CANDIDATES_PER_RUN, Scenario, SwarmShape,
        requirements::{Evidence, LEFT_OUT, Requirement},
        untestable::STABLE_LEADER,
    },
    strategy::SEEDS_PER_SETUP,
};
use squall_collections::Collect;
use std::collections::{BTreeMap, BTreeSet};

/// The number of plans that must all lack a fault for it to be foreseen as untested.
const PLANS_TO_FORESEE: u64 = 100;

/// The most plans that are made in search of one that can test a requirement.
const PLANS_TO_SEARCH: u64 = 400;

/// The reason for a fault that planning or the run has left out to protect data.
pub const SPARED: &str = "it would destroy data on more nodes than may fail, so it was left out. Set \
    `allow_data_loss: true` to apply it";

/// A requirement that no seed can test.
#[derive(Clone, Debug)]
pub struct ForeseenGap {
    /// The name of the requirement.
    pub name: String,
    /// The reason, and the next step.
    pub reason: String,
}

/// The faults and steps of a plan, by their names in its scenario.
pub struct PlanIndex<'p> {
    plan: &'p Plan,
    occurrences: BTreeMap<&'p str, Vec<&'p str>>,
    dropped: BTreeSet<&'p str>,
}

impl Plan {
    /// Indexes the faults and steps. Reuse the result, because a plan may have thousands.
    pub fn index(&self) -> PlanIndex<'_> {
        let mut occurrences: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        for (id, origin) in &self.origins {
            occurrences.entry(origin).or_default().push(id);
        }
        // A scenario that is already a plan keeps its ids.
        if self.origins.is_empty() {
            let of_faults = self.planned_faults().iter().map(|fault| &*fault.id);
            let of_steps = self.steps().into_iter().map(|step| &*step.id);
            occurrences.extend(of_faults.chain(of_steps).map(|id| (id, vec![id])));
        }
        let notes = self.dropped.iter().filter_map(|note| note.split_once(": "));
        PlanIndex {
            plan: self,
            occurrences,
            dropped: notes.map(|(id, _)| id).collect_set(),
        }
    }

    /// Restores the link to the faults and steps of `scenario` in a plan that was read from its text.
    pub fn trace_to(&mut self, scenario: &Scenario) {
        let is_scripted = !scenario.faults.is_empty() || !scenario.steps.is_empty();
        let seed = self.seed.as_ref().and_then(|seed| seed.parse().ok());
        if let Some(seed) = seed.filter(|_| is_scripted) {
            self.set_origins(plan(scenario, seed).origins.clone());
        }
    }
}

impl<'p> PlanIndex<'p> {
    /// Returns the ids that the scenario's fault or step `name` has in the plan, including those that
    /// planning has dropped.
    pub fn occurrences_of(&self, name: &str) -> &[&'p str] {
        self.occurrences.get(name).map_or(&[], Vec::as_slice)
    }

    /// Returns whether planning has dropped the fault `id` to protect data.
    pub fn has_dropped(&self, id: &str) -> bool {
        self.dropped.contains(id)
    }

    /// Returns false if the seed of the plan has not drawn what `requirement` needs.
    pub fn has_drawn(&self, requirement: &Requirement) -> bool {
        let plan = self.plan;
        match &requirement.evidence {
            Evidence::Fault { .. } | Evidence::Step => {
                !self.occurrences_of(&requirement.name).is_empty()
            }
            Evidence::Param { name, value } => {
                let default = plan.profile().allowed_params().values(name).first();
                plan.params().get(name).or(default) == Some(value)
            }
            Evidence::Drawn => !plan.faults_that_use(&requirement.name).is_empty(),
            Evidence::Nodes(nodes) => plan.nodes() == *nodes,
            // Short runs omit it.
            Evidence::VerdictAfterFault(_) if requirement.name == "quorum-writes" => {
                plan.quorum_writes.is_some()
            }
            Evidence::Command(command) => plan.chosen_commands().contains(&command),
            Evidence::Verdict(_) | Evidence::VerdictAfterFault(_) | Evidence::Event(_) => true,
        }
    }
}

impl Scenario {
    /// Returns the requirements that no run can test, unless the scenario accepts them.
    pub fn foreseen_gaps(&self) -> Vec<ForeseenGap> {
        let mut scripted = self.clone();
        scripted.swarm = None;
        scripted.swarm_shape = SwarmShape::default();
        scripted.crash_points = None;
        scripted.requests = None;
        scripted.remove_calibration();
        let plans = || (0..PLANS_TO_FORESEE).map(|seed| plan(&scripted, seed));
        let accepted = self.accepted_gaps().into_iter().collect_set();
        let mut open = self.requirements();
        open.retain(|requirement| !accepted.contains(&requirement.name));
        let mut gaps = Vec::new();
        let mut faults = Vec::new();
        for Requirement { name, evidence } in open {
            match evidence {
                Evidence::VerdictAfterFault(_) if self.leaves_out(&name) => {
                    let reason = LEFT_OUT.to_string();
                    gaps.push(ForeseenGap { name, reason });
                }
                Evidence::Verdict(reason) if name == STABLE_LEADER => {
                    gaps.push(ForeseenGap { name, reason });
                }
                Evidence::Fault { .. } => faults.push(name),
                _ => {}
            }
        }
        let mut dropped = BTreeSet::new();
        for plan in plans() {
            let index = plan.index();
            faults.retain(|name| {
                let ids = index.occurrences_of(name);
                dropped.extend((!ids.is_empty()).then(|| name.clone()));
                ids.iter().all(|id| index.has_dropped(id))
            });
            if faults.is_empty() {
                break;
            }
        }
        let steps = self.steps().into_iter().map(|step| &step.id).collect_set();
        for name in faults {
            // A step may be one of very many choices.
            let is_step = steps.contains(&name);
            if dropped.contains(&name) {
                let reason = SPARED.to_string();
                gaps.push(ForeseenGap { name, reason });
            } else if !is_step {
                let reason =
                    "its times lie beyond the end of the faults. Lengthen `duration`".to_string();
                gaps.push(ForeseenGap { name, reason });
            }
        }
        gaps
    }

    /// Returns whether each seed is a new sample, unlike those of a plan, of crash points or of requests.
    pub fn has_random_seeds(&self) -> bool {
        self.crash_points.is_none()
            && self.requests.is_none()
            && Plan::try_from(self.clone()).is_err()
    }

    /// Returns seeds from `first` on whose plans can test `requirement`.
    pub fn seeds_for<'s>(
        &'s self,
        requirement: &'s Requirement,
        first: u64,
    ) -> impl Iterator<Item = u64> + 's {
        let shares_value =
            matches!(requirement.evidence, Evidence::Param { .. }) && self.has_setup_phase();
        // Consecutive seeds share a setup phase, and with it their parameters.
        let stride = match (shares_value, self.swarm_shape.feedback) {
            (true, true) => SEEDS_PER_SETUP * CANDIDATES_PER_RUN + 1,
            (true, false) => SEEDS_PER_SETUP + 1,
            (false, _) => 1,
        };
        let seeds = (0..PLANS_TO_SEARCH).map_while(move |step| first.checked_add(step * stride));
        // A value counts only after a fault.
        let needs_fault =
            matches!(requirement.evidence, Evidence::Param { .. }) && self.swarm.is_some();
        seeds.filter(move |seed| {
            let plan = plan(self, *seed);
            plan.index().has_drawn(requirement)
                && !(needs_fault && plan.planned_faults().is_empty())
        })
    }
}
