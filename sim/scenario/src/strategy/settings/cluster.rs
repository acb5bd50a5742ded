//! Draws the settings of the cluster and of its clients.

use super::focus::Focus;
use crate::{
    model::{Capacity, Chain, ClientOptions, Heal, Layer, Scenario, Spec, Sticky},
    strategy::{
        Draft,
        chains::{Backbone, Demand},
    },
    values::{Number, SampledSpan, Span},
    workloads::value_size,
};
use squall_history::SeededStream;
use std::time::Duration;

/// The size that is assumed for the values of a workload without a larger `value_size`.
const SMALL_VALUE_BYTES: u64 = 2 << 10;

/// The size that is assumed for a request without its value.
const REQUEST_BYTES: u64 = 256;

/// The longest time that a fast link or disk takes.
const FAST: Duration = Duration::from_micros(400);

fn between(min: Duration, max: Duration) -> SampledSpan {
    SampledSpan(Span { min, max })
}

fn up_to(max: Duration) -> SampledSpan {
    between(max / 4, max)
}

fn millis(min: u64, max: u64) -> SampledSpan {
    SampledSpan(Span::millis(min, max))
}

/// Returns the longest client timeout that allows for this many attempts after the heal.
fn longest_timeout(plan: &Scenario, attempts: u32) -> Duration {
    (plan.liveness.within / attempts).min(Duration::from_secs(30))
}

pub(super) fn size(draft: &mut Draft<'_>, rng: &mut SeededStream) {
    let size = rng.in_range(u64::from(draft.nodes.min(7))..=7) as u32;
    // Another size must not change the roles of the nodes that a scenario names, or turn a single
    // server into several.
    let is_allowed = draft.plan.profile.binary.iter().all(|binary| {
        let is_last_open = binary.roles.last().is_none_or(|last| last.count.is_none());
        is_last_open && binary.accepts_size(size) && draft.nodes > 1
    });
    if is_allowed && !draft.is_short {
        draft.nodes = size;
    }
}

pub(super) fn shards(draft: &mut Draft<'_>, rng: &mut SeededStream) {
    if draft.plan.cluster.shards.0 > 1 {
        draft.plan.cluster.shards = Number(rng.in_range(2..=4));
    }
}

pub(super) fn elections(draft: &mut Draft<'_>, rng: &mut SeededStream) {
    let cluster = &mut draft.plan.cluster;
    cluster.eager_elections = rng.ratio(2, 3);
    // Such an election timeout should span at least five heartbeats.
    let shortest = cluster.heartbeat * 5;
    if cluster.eager_elections && cluster.election_timeout.0.min < shortest {
        cluster.election_timeout = between(shortest, shortest * 2);
    }
}

/// A pre-vote protects only availability. A system file can vary its own with a parameter.
pub(super) fn chain_pre_vote(focus: &mut Focus<'_>) {
    let plan = &mut *focus.plan;
    let is_tunable = plan.profile.capabilities.tuning && plan.profile.binary.is_none();
    let is_free = plan.available.is_none() && plan.quorum_writes.is_none() && plan.never.is_empty();
    // The scenario's own faults may wait for a pre-vote.
    if focus.shape.chain.has_rounds() && is_tunable && is_free && plan.faults.is_empty() {
        plan.cluster.pre_vote = !focus.rng.ratio(1, 4);
    }
}

pub(super) fn snapshots(draft: &mut Draft<'_>, rng: &mut SeededStream) {
    let every = &mut draft.plan.cluster.snapshot_every.0;
    *every = *rng.pick(&[20, 20, 20, 40, 100, *every]);
}

pub(super) fn latency(draft: &mut Draft<'_>, rng: &mut SeededStream) {
    let cluster = &mut draft.plan.cluster;
    let near = between(Duration::from_micros(100), Duration::from_millis(1));
    // A round trip must fit into an election timeout several times.
    let far = cluster.election_timeout.0.min / 10;
    cluster.network.latency = *rng.pick(&[near, millis(1, 10), between(far / 3, far)]);
}

/// Draws wide-area latencies, and sets the timeouts that an operator would use with them.
pub(super) fn wide_area(plan: &mut Scenario, rng: &mut SeededStream) {
    let latency = *rng.pick(&[millis(40, 45), millis(50, 80), millis(100, 150)]);
    plan.cluster.network.latency = latency;
    lengthen_elections(plan);
    let timeout = (12 * latency.0.max).min(plan.liveness.within / 2);
    plan.client_options.timeout = plan.client_options.timeout.max(timeout);
}

pub(super) fn chain_latency(focus: &mut Focus<'_>) {
    let latency = &mut focus.plan.cluster.network.latency;
    *latency = match focus.shape.chain {
        // Many requests must arrive before the leader gives up.
        Chain::LongTail => up_to(FAST),
        // Timers then expire in the middle of an election or a catch-up.
        chain if chain.has_rounds() && focus.rng.ratio(1, 2) => {
            let slow = (focus.pace.failover.as_millis() as u64 / 48).clamp(2, 24);
            up_to(Duration::from_millis(slow))
        }
        _ => *focus.rng.pick(&[up_to(FAST), up_to(FAST * 5), *latency]),
    };
}

/// Draws a bandwidth at which one request from every client delays a heartbeat by most of the time
/// that it can spare.
pub(super) fn slow_links(plan: &mut Scenario, rng: &mut SeededStream) {
    let least = plan.cluster.election_timeout.0.min / 10;
    let margin = Capacity::of(plan).heartbeat_margin().max(least);
    let bandwidth = Capacity::bandwidth_for(burst(plan), margin * *rng.pick(&[2, 3, 3]) / 4);
    plan.bandwidth = Some(bandwidth.next_multiple_of(1 << 10));
    allow_for_writes(plan);
}

pub(super) fn sync_and_timers(draft: &mut Draft<'_>, rng: &mut SeededStream) {
    let Spec {
        cluster, profile, ..
    } = &mut draft.plan.file.spec;
    // A short run needs fast elections, to fit several of them.
    let (heartbeat, low) = *rng.pick(if draft.is_short {
        &[(50, 150), (50, 150), (50, 150), (100, 300)]
    } else {
        &[(50, 150), (100, 300), (100, 300), (250, 1_000)]
    });
    let snapshot_every = *rng.pick(&[40, 200, 500, 5_000]);
    let sync = *rng.pick(&[between(FAST / 2, FAST / 2), millis(1, 3), millis(3, 25)]);
    if profile.capabilities.tuning {
        cluster.heartbeat = Duration::from_millis(heartbeat);
        cluster.election_timeout = millis(low, 2 * low);
        cluster.snapshot_every = Number(snapshot_every);
        if let Some(binary) = &profile.binary {
            binary.raise_election_timeout(cluster);
        }
    }
    if profile.capabilities.durable {
        cluster.disk.sync = sync;
    }
}

pub(super) fn slow_disks(plan: &mut Scenario, rng: &mut SeededStream) {
    let longest = *rng.pick(&[40, 100, 200]);
    plan.cluster.disk.sync = millis(longest / 2, longest);
    lengthen_elections(plan);
    allow_for_writes(plan);
}

pub(super) fn chain_sync(focus: &mut Focus<'_>) {
    // With a slow disk, messages overtake syncs.
    let slow_ms = (focus.pace.failover.as_millis() as u64 / 16).clamp(4, 24);
    let fast = up_to(FAST);
    let slow = up_to(Duration::from_millis(slow_ms));
    let is_durable = focus.plan.profile.capabilities.durable;
    let sync = &mut focus.plan.cluster.disk.sync;
    let shape = focus.shape;
    let has_long_bursts = match shape.backbone {
        Backbone::Steady => matches!(shape.demand, Demand::Contention | Demand::Storage),
        _ => matches!(shape.chain, Chain::LaggingNode | Chain::LongTail),
    };
    *sync = match (is_durable, has_long_bursts) {
        (false, _) => *sync,
        (_, true) => *focus.rng.pick(&[fast, *sync]),
        _ => *focus.rng.pick(&[fast, *sync, slow, slow]),
    };
}

pub(super) fn chain_cpus(focus: &mut Focus<'_>) {
    if focus.plan.cpus.is_none() && focus.plan.profile.binary.is_some() {
        let shape = focus.shape;
        let stalls_threads =
            shape.main_layer() == Some(Layer::Stalls) || shape.chain == Chain::Stall;
        // Each combination of size, CPUs and faults on messages needs a setup of its own.
        let is_free = focus.nodes == focus.plan.cluster.smallest() && !shape.holds_messages;
        let is_drawn = (focus.rng.ratio(1, 8) || stalls_threads) && is_free;
        let is_needed = stalls_threads && shape.backbone != Backbone::Rounds;
        focus.plan.cpus = (is_drawn || is_needed).then_some(4);
    }
}

pub(super) fn heal(draft: &mut Draft<'_>, rng: &mut SeededStream) {
    draft.plan.liveness.heal = *rng.pick(&[Heal::All, Heal::Quorum]);
}

/// Adapts a default deadline, and the pace, to the network and the disks that were drawn.
pub(super) fn chain_deadline(focus: &mut Focus<'_>) {
    focus.plan.adapt_deadline(&focus.measured);
    focus
        .pace
        .adapt(&focus.measured, &focus.plan.cluster, focus.nodes);
}

pub(super) fn client_timeout(draft: &mut Draft<'_>, rng: &mut SeededStream) {
    let plan = &mut draft.plan;
    let drawn = *rng.pick(&[100, 300, 300, 1_000, 1_000, 3_000]);
    // A healthy cluster must be able to respond in time.
    let trips = ClientOptions::network_allowance(&plan.cluster.network);
    let timeout = Duration::from_millis(drawn).max(trips + 6 * plan.cluster.disk.sync.0.max);
    if timeout <= longest_timeout(plan, 2) {
        plan.client_options.timeout = timeout;
    }
}

pub(super) fn chain_client_timeout(focus: &mut Focus<'_>) {
    let operation = focus.pace.operation;
    let failover = focus.pace.failover;
    // A short timeout keeps clients sending in an outage. A long one exposes late responses.
    let short = (operation * 10).max(failover / 4);
    let medium = short.max(failover);
    let long = short.max(failover * 5);
    let timeout = match focus.shape.chain {
        _ if matches!(focus.shape.demand, Demand::Contention | Demand::Retries) => long,
        Chain::Deploy => long,
        Chain::LongTail => short,
        chain if chain.has_rounds() => *focus.rng.pick(&[medium, long, long]),
        Chain::Stall => *focus.rng.pick(&[short, long]),
        _ => *focus.rng.pick(&[short, short, medium]),
    };
    let millis = timeout.min(longest_timeout(focus.plan, 3)).as_millis() as u64;
    focus.plan.client_options.timeout = Duration::from_millis(millis.max(1));
}

pub(super) fn sticky(draft: &mut Draft<'_>, rng: &mut SeededStream) {
    draft.plan.client_options.sticky = rng.ratio(1, 2).then_some(Sticky::Each);
}

pub(super) fn chain_sticky(focus: &mut Focus<'_>) {
    let plan = &mut *focus.plan;
    if focus.nodes == 1 || plan.available.is_some() {
        return;
    }
    let is_sticky = match focus.shape.chain {
        Chain::Stall => focus.rng.ratio(3, 4),
        Chain::Random => focus.rng.ratio(1, 4),
        _ if focus.shape.demand == Demand::Retries => focus.rng.ratio(1, 6),
        _ => false,
    };
    plan.client_options.sticky = is_sticky.then_some(Sticky::Each);
    if is_sticky && plan.profile.capabilities.retries && !plan.stated.has("clients.retries") {
        plan.client_options.retries = Some(Number(0));
    }
}

/// Estimates the total size of one request from every client.
fn burst(plan: &Scenario) -> u64 {
    let request = |workload| value_size(workload).max(SMALL_VALUE_BYTES) + REQUEST_BYTES;
    let all = plan.workloads.iter();
    all.map(|workload| u64::from(workload.clients()) * request(&**workload))
        .sum()
}

/// Lengthens the clients' timeout to the time that a write needs, as far as it also applies after
/// the heal.
fn allow_for_writes(plan: &mut Scenario) {
    let needed = Capacity::of(plan).write_time(burst(plan));
    let millis = (needed.as_millis() + 1).min(longest_timeout(plan, 3).as_millis());
    let timeout = &mut plan.client_options.timeout;
    *timeout = Duration::from_millis(millis as u64).max(*timeout);
}

/// Sets the timeouts that an operator would use on slow hardware.
fn lengthen_elections(plan: &mut Scenario) {
    if plan.profile.capabilities.tuning
        && plan.cluster.election_timeout.0.min <= Duration::from_secs(1)
    {
        // The defaults of `squall-node`.
        plan.cluster.heartbeat = Duration::from_millis(100);
        plan.cluster.election_timeout = millis(1_000, 2_000);
        plan.cluster.eager_elections = true;
    }
}
