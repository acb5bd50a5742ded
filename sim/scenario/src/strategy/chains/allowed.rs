//! The faults that a scenario leaves to its chains.

use crate::{
    faults,
    model::{Scenario, Swarm},
};

/// Returns whether chains may use faults of this kind.
pub(super) fn allows(scenario: &Scenario, name: &str) -> bool {
    let kind = faults::find(name).expect("chains use only registered kinds");
    let has_templates = scenario
        .profile
        .binary
        .iter()
        .any(|it| !it.templates().is_empty());
    let is_unlimited = |swarm: &Swarm| swarm.kinds.0.is_empty() && swarm.families.0.is_empty();
    (scenario.swarm.iter().any(is_unlimited) || scenario.swarm_kinds().any(|it| it.name == name))
        && scenario.why_no_effect(kind).is_none()
        && (!has_templates || scenario.why_not_drawn(kind).is_none())
        && kind.includes.iter().all(|other| scenario.supports(other))
}
