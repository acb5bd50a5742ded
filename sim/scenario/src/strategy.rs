//! The strategies that turn a scenario and a seed into settings and faults.
//!
//! [`plan`](crate::plan()) calls each step of [`Strategy`] for every entry of [`REGISTRY`] that
//! applies, before it starts the next step. A strategy draws from streams with labels of its
//! own, so it does not change what the others draw.

mod aimed;
pub(crate) mod chains;
mod conditions;
pub(crate) mod crash_points;
pub(crate) mod pace;
mod params;
mod picked;
pub(crate) mod requests;
mod rotation;
mod settings;
mod steps;
mod test_schedules;
#[cfg(test)]
mod tests;
mod unseen;
mod vary;
mod warm_up;

pub(crate) use chains::combinations;
pub(crate) use rotation::Rotation;

use crate::{Decoder, model::Scenario, plan::Draft, yaml::SourceLocation};

/// Every strategy. The order is part of each seed's plan, so a new one goes last.
pub(crate) const REGISTRY: &[&dyn Strategy] = &[
    &crash_points::CrashPoints,
    &vary::VariedSettings,
    &test_schedules::TestSchedules,
    &picked::PickedKinds,
    &aimed::AimedSequences,
    // These take some seeds from the chains, so they precede them.
    &unseen::UnseenRestarts,
    &chains::StackCases,
    &chains::FocusedChains,
    &conditions::Conditions,
    &warm_up::WarmSetups,
    &requests::Requests,
    &steps::Steps,
    &params::VariedParams,
];

/// One way to search for bugs. All steps are optional.
pub(crate) trait Strategy {
    /// Returns whether the scenario uses this strategy.
    fn applies(&self, scenario: &Scenario) -> bool;

    /// Reports the keys of the `swarm` section at `place` that would have no effect.
    fn check(&self, _decoder: &mut Decoder, _scenario: &Scenario, _place: SourceLocation) {}

    /// Derives the seed's run from one that all seeds share, which `share` plans. The result
    /// replaces the scenario, and its remaining choices are also the same for all seeds.
    fn branch(&self, _scenario: &Scenario, _seed: u64, _share: &Share<'_>) -> Option<Scenario> {
        None
    }

    /// Returns the seed from which all streams derive.
    fn mix_seed(&self, _scenario: &Scenario, seed: u64) -> u64 {
        seed
    }

    /// Draws the run's cluster, clients, workloads or duration.
    fn draw_settings(&self, _draft: &mut Draft<'_>) {}

    /// Adds faults. The settings are final by now, and the scenario's own faults are scheduled.
    fn draw_faults(&self, _draft: &mut Draft<'_>) {}
}

/// A function that resolves a scenario's random choices in the same way for every seed.
pub(crate) type Share<'s> = dyn Fn(&Scenario) -> Scenario + 's;

/// Reports the keys of the `swarm` section at `place` that would have no effect.
pub(crate) fn check(decoder: &mut Decoder, scenario: &Scenario, place: SourceLocation) {
    for strategy in REGISTRY
        .iter()
        .filter(|strategy| strategy.applies(scenario))
    {
        strategy.check(decoder, scenario, place);
    }
}
