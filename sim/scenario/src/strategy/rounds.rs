//! Draws the latency and the parameters that a scenario with rounds of `steps` does not state.
//!
//! Rounds search by interrupting the system again and again. On a fast network and with its default
//! batch sizes, a system finishes an election or a catch-up within a millisecond, so that hardly any
//! interruption falls inside one. Most seeds therefore get slow links and small limits. The others keep
//! the defaults, which have bugs of their own.

use super::Strategy;
use crate::{
    model::{ClientOptions, Item, Scenario},
    strategy::Draft,
    values::{SampledSpan, Span},
};

/// One seed in this many keeps the default latency, and one in this many keeps the default parameters.
const SEEDS_PER_DEFAULT: u64 = 8;

/// The number of the longest latencies that fit into an election timeout.
const HOPS_PER_ELECTION: u32 = 10;

pub(super) struct RoundSettings;

fn has_rounds<S>(items: &[Item<S>]) -> bool {
    items.iter().any(|item| match item {
        Item::Single(_) => false,
        Item::Group(rounds, all) => *rounds > 1 || has_rounds(all),
        Item::Choice(all) => has_rounds(all),
    })
}

impl Strategy for RoundSettings {
    fn applies(&self, scenario: &Scenario) -> bool {
        // A swarm draws its own settings, and a timing seed belongs to those of one run. The seeds of a
        // system file share a setup phase and a calibration, which depend on the settings.
        // The author has chosen any limits for the defaults, and a correct service may exceed them otherwise.
        let has_limits = scenario.has_assertions()
            || !scenario.never.is_empty()
            || scenario.available.is_some()
            || scenario.latency_bound.is_some()
            || scenario.quorum_writes.is_some();
        has_rounds(&scenario.steps)
            && !has_limits
            && scenario.swarm.is_none()
            && scenario.world_seed.is_none()
            && scenario.profile.binary.is_none()
    }

    fn draw_settings(&self, draft: &mut Draft<'_>) {
        draw_latency(draft);
        draw_params(draft);
    }
}

fn draw_latency(draft: &mut Draft<'_>) {
    let scenario = draft.scenario;
    let keeps_default = draft.stream("rounds latency").ratio(1, SEEDS_PER_DEFAULT);
    if keeps_default || scenario.stated.is_written("cluster.network") {
        return;
    }
    let plan = &mut draft.plan;
    let max = plan.cluster.election_timeout.0.min / HOPS_PER_ELECTION;
    let mut network = plan.cluster.network.clone();
    network.latency = SampledSpan(Span { min: max / 3, max });
    // A healthy cluster must still respond in time.
    if ClientOptions::network_allowance(&network) <= plan.client_options.timeout {
        plan.cluster.network = network;
        plan.adapt_deadline(&scenario.cluster);
    }
}

fn draw_params(draft: &mut Draft<'_>) {
    if draft.stream("rounds params").ratio(1, SEEDS_PER_DEFAULT) {
        return;
    }
    let scenario = draft.scenario;
    let profile = &scenario.profile;
    for (name, _, others) in profile.allowed_params().varied() {
        let mut rng = draft.stream(&format!("rounds param {name}"));
        let is_open = !scenario.stated.is_written(&format!("params.{name}"))
            && !profile.overrides_param(name);
        if is_open && rng.ratio(3, 4) {
            draft
                .plan
                .params
                .insert(name.clone(), rng.pick(others).clone());
        }
    }
}
