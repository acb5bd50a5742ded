//! The faults that a scenario leaves to its chains.

use crate::{
    faults::{
        self, FaultKind,
        build::{Kind, SendOps, Spike},
    },
    model::{Scenario, Swarm},
};

/// Returns whether the system lets chains use a kind that the swarm selects.
fn is_usable(scenario: &Scenario, kind: &FaultKind) -> bool {
    let mut binary = scenario.profile.binary.iter();
    let has_templates = binary.any(|binary| !binary.templates().is_empty());
    scenario.why_no_effect(kind).is_none()
        && (!has_templates || scenario.why_not_drawn(kind).is_none())
        && kind.includes.iter().all(|other| scenario.supports(other))
}

fn selected_kinds(scenario: &Scenario) -> Vec<&'static FaultKind> {
    let is_unlimited = |swarm: &Swarm| swarm.kinds.0.is_empty() && swarm.families.0.is_empty();
    if scenario.swarm.iter().any(is_unlimited) {
        // No chain adds a learner.
        Vec::from_iter(
            faults::REGISTRY
                .iter()
                .filter(|kind| kind.name != faults::PROMOTE),
        )
    } else {
        scenario.swarm_kinds().collect()
    }
}

/// Returns the kinds of fault that chains may use.
pub(super) fn allowed_kinds(scenario: &Scenario) -> Vec<&'static str> {
    let kinds = selected_kinds(scenario).into_iter();
    let mut all = Vec::from_iter(
        kinds
            .filter(|kind| is_usable(scenario, kind))
            .map(|kind| kind.name),
    );
    // A single operation is the smallest burst.
    all.extend(all.contains(&Spike::NAME).then_some(SendOps::NAME));
    all
}

/// Returns whether chains may use faults of this kind.
pub(crate) fn allows(scenario: &Scenario, name: &str) -> bool {
    let kinds = selected_kinds(scenario);
    kinds
        .iter()
        .any(|kind| kind.name == name && is_usable(scenario, kind))
}
