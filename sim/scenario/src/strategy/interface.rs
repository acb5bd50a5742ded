//! The steps in which a strategy takes part in planning.

use super::draft::Draft;
use crate::{Decoder, model::Scenario, yaml::SourceLocation};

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
