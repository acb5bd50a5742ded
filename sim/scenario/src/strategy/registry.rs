//! The list of all strategies.

use super::{
    addresses, aimed, chains, conditions, crash_points, interface::Strategy, params, picked,
    requests, rounds, steps, test_schedules, unseen, vary, warm_up,
};
use crate::{Decoder, model::Scenario, yaml::SourceLocation};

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
    // This changes the faults that have been drawn, but not those of the scenario's steps.
    &addresses::NewAddresses,
    &steps::Steps,
    &params::VariedParams,
    &rounds::RoundSettings,
];

/// Reports the keys of the `swarm` section at `place` that would have no effect.
pub(crate) fn check(decoder: &mut Decoder, scenario: &Scenario, place: SourceLocation) {
    for strategy in REGISTRY
        .iter()
        .filter(|strategy| strategy.applies(scenario))
    {
        strategy.check(decoder, scenario, place);
    }
}
