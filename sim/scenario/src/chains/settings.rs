//! Draws the settings that a scenario with chains leaves open.

use super::{allowed::is_open, pace::Pace, workloads};
use crate::{
    model::{Chain, Condition, Scenario, Sticky, Vary},
    values::{Number, SampledSpan, Span},
};
use squall_history::SeededStream;
use std::time::Duration;

/// Draws the open settings for a run that concentrates on `chain`, and returns the run's pace.
pub(super) fn draw(plan: &mut Scenario, chain: Chain, nodes: u32, rng: &mut SeededStream) -> Pace {
    let (mut pace, measured) = (Pace::of(plan, nodes), plan.cluster.clone());
    draw_hardware(plan, chain, &pace, rng);
    plan.adapt_deadline(&measured);
    pace.adapt(&measured, &plan.cluster, nodes);
    draw_clients(plan, chain, &pace, nodes, rng);
    workloads::draw(plan, chain, &mut pace, nodes, rng);
    pace
}

fn draw_hardware(plan: &mut Scenario, chain: Chain, pace: &Pace, rng: &mut SeededStream) {
    let up_to = |max: Duration| SampledSpan(Span { min: max / 4, max });
    let fast = up_to(Duration::from_micros(400));
    let may_be_wide = plan.swarm_shape.conditions.0.contains(&Condition::Wan);
    if is_open(plan, "cluster.network.latency", Vary::Latency) && !may_be_wide {
        let latency = &mut plan.cluster.network.latency;
        *latency = *rng.pick(&[fast, up_to(Duration::from_millis(2)), *latency]);
    }
    let may_be_slow = plan
        .swarm_shape
        .conditions
        .0
        .contains(&Condition::SlowDisks);
    if is_open(plan, "cluster.disk.sync", Vary::Timeouts)
        && !may_be_slow
        && plan.profile.capabilities.durable
    {
        // With a slow disk, messages overtake syncs.
        let slow = up_to(Duration::from_millis(
            (pace.failover.as_millis() as u64 / 16).clamp(4, 24),
        ));
        let sync = &mut plan.cluster.disk.sync;
        *sync = match chain {
            Chain::Race | Chain::Soak | Chain::LaggingNode => *rng.pick(&[fast, *sync]),
            _ => *rng.pick(&[fast, *sync, slow, slow]),
        };
    }
    if plan.cpus.is_none() && plan.profile.binary.is_some() {
        plan.cpus = match chain {
            Chain::Race => Some(4),
            _ => rng.ratio(1, 6).then_some(4),
        };
    }
}

fn draw_clients(
    plan: &mut Scenario,
    chain: Chain,
    pace: &Pace,
    nodes: u32,
    rng: &mut SeededStream,
) {
    if is_open(plan, "clients.timeout", Vary::ClientTimeout) {
        // A short timeout keeps clients sending in an outage. A long one exposes late responses.
        let short = (pace.operation * 10).max(pace.failover / 4);
        let (medium, long) = (short.max(pace.failover), short.max(pace.failover * 5));
        let timeout = match chain {
            Chain::Race | Chain::LateMessages | Chain::LostReply => long,
            Chain::StaleLeader => short,
            Chain::Failover | Chain::NextLeader => *rng.pick(&[short, short, long]),
            _ => *rng.pick(&[short, short, medium]),
        };
        let longest = (plan.liveness.within / 3).min(Duration::from_secs(30));
        let millis = timeout.min(longest).as_millis() as u64;
        plan.client_options.timeout = Duration::from_millis(millis.max(1));
    }
    if is_open(plan, "clients.sticky", Vary::Sticky) && nodes > 1 && plan.available.is_none() {
        let is_sticky = match chain {
            Chain::StaleLeader => true,
            Chain::Failover | Chain::NextLeader => rng.ratio(1, 2),
            Chain::Election | Chain::LateMessages | Chain::Random => rng.ratio(1, 4),
            _ => false,
        };
        plan.client_options.sticky = is_sticky.then_some(Sticky::Each);
        if is_sticky && plan.profile.capabilities.retries && !plan.stated.has("clients.retries") {
            plan.client_options.retries = Some(Number(0));
        }
    }
}
