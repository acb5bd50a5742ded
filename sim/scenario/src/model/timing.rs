//! Rejects timing settings under which no leader can be elected or no simulated time can pass.

use super::{cluster::Cluster, swarm::Vary};
use crate::{
    Capabilities,
    effect::Party,
    language::{Check, Part},
    values::format_duration,
    workloads::Workload,
};
use squall_history::{NodeId, Op};
use std::time::Duration;

/// Checks that a scenario's timing settings allow elections and let simulated time pass. Skips the
/// settings that `swarm.vary` randomizes.
pub(super) fn check(
    cluster: &Cluster,
    workloads: &[Box<dyn Workload>],
    vary: &[Vary],
    check: &mut Check<'_>,
) {
    let Some(capabilities) = check
        .capabilities()
        .filter(|_| !vary.contains(&Vary::Latency))
    else {
        return;
    };
    let timeouts_vary = vary.contains(&Vary::Timeouts);
    if capabilities.tuning && !timeouts_vary {
        check_elections(cluster, check);
    }
    if is_network_instant(cluster) {
        let syncs_take_time = timeouts_vary || !cluster.disk.sync.0.max.is_zero();
        check_time_passes(workloads, capabilities, syncs_take_time, check);
    }
}

/// Returns the lowest one-way latency with which any node can reach a majority of a cluster of
/// `nodes` nodes.
fn latency_to_majority(cluster: &Cluster, nodes: u32) -> Duration {
    let between = cluster.network.zones.as_ref().filter(|zones| {
        let zone = |id: u32| {
            zones
                .groups
                .iter()
                .position(|group| group.contains(&Party::Node(NodeId(id))))
        };
        (1..=nodes).all(|id| {
            (1..=nodes).filter(|other| zone(*other) == zone(id)).count() <= nodes as usize / 2
        })
    });
    cluster
        .network
        .latency
        .0
        .min
        .saturating_add(between.map_or(Duration::ZERO, |zones| zones.between.0.min))
}

/// Reports an error if no leader can be elected. That is the case if getting a vote (a round trip
/// plus the voter's disk sync) takes at least as long as a candidate waits. A candidate waits no
/// longer than the shortest election timeout.
fn check_elections(cluster: &Cluster, check: &mut Check<'_>) {
    let timeout = cluster.election_timeout.0.min;
    let sync = cluster.disk.sync.0.min;
    // With `eager_elections`, at least a third of the timeout is reserved for the old leader.
    let (limit, share) = if cluster.eager_elections {
        (timeout / 3 * 2, "two thirds of ")
    } else {
        (timeout, "")
    };
    let round_trips = cluster
        .nodes
        .0
        .iter()
        .filter(|nodes| **nodes > 1)
        .map(|nodes| latency_to_majority(cluster, *nodes).saturating_mul(2));
    let Some(round_trip) = round_trips
        .max()
        .filter(|round_trip| round_trip.saturating_add(sync) >= limit)
    else {
        return;
    };
    let vote = round_trip.saturating_add(sync);
    let enough = Duration::from_secs(vote.saturating_mul(4).as_secs().saturating_add(1));
    let [vote, round_trip, sync, timeout, enough] =
        [vote, round_trip, sync, timeout, enough].map(format_duration);
    let text = format!(
        "no leader can be elected: a vote takes at least {vote}, but a candidate waits only for \
         {share}the shortest `election_timeout` ({timeout}). Each vote needs a network round trip \
         ({round_trip} at this `latency`) and a disk sync ({sync})"
    );
    check.error("cluster", text).help = Some(format!(
        "set `election_timeout: {enough}`, or lower the latency or the sync time"
    ));
}

fn is_network_instant(cluster: &Cluster) -> bool {
    let network = &cluster.network;
    network.latency.0.max.is_zero()
        && network.loss.numerator == 0
        && network
            .zones
            .as_ref()
            .is_none_or(|zones| zones.between.0.max.is_zero())
}

/// Reports workloads that would stop simulated time. On a network without latency, a client that
/// never pauses and never waits for a disk performs endless operations at one instant.
fn check_time_passes(
    workloads: &[Box<dyn Workload>],
    capabilities: Capabilities,
    syncs_take_time: bool,
    check: &mut Check<'_>,
) {
    for workload in workloads {
        let mut never_pauses = false;
        (*workload.boxed()).parts(&mut |key, part| {
            never_pauses |= key == "think" && matches!(part, Part::Span(span) if span.max.is_zero())
        });
        let waits_for_disk =
            capabilities.durable && syncs_take_time && workload.asks().iter().any(Op::may_write);
        if never_pauses && !waits_for_disk {
            let text = format!(
                "no simulated time can pass: `latency` is 0, and the clients of the `{}` workload \
                 have `think: 0s` and never wait for a disk",
                workload.kind()
            );
            check.error("workloads", text).help = Some(
                "set `think` or the network's `latency` above 0, for example to 1ms".to_string(),
            );
        }
    }
}
