//! The timeouts that apply once all faults have ended. They scale with the plan's settings, so that
//! a slow but healthy system is not reported as stuck.

use squall_scenario::{ClientOptions, Plan};
use std::time::Duration;

/// The number of one-way network trips that the slowest operation needs on a new connection. That
/// operation connects, opens a session and writes, all through a follower.
const TRIPS: u32 = 16;

/// The number of disk syncs that the slowest operation may wait for, including those queued ahead
/// of its own.
const SYNCS: u32 = 8;

/// Returns an upper bound on the duration of one operation in a healthy system.
fn slowest_operation(plan: &Plan) -> Duration {
    let network = &plan.cluster.network;
    let latency = network.latency.0.max
        + network
            .zones
            .as_ref()
            .map_or(Duration::ZERO, |zones| zones.between.0.max);
    latency * TRIPS + plan.cluster.disk.sync.0.max * SYNCS
}

/// Returns the client options that apply once all faults have ended. The timeout is the longest of
/// the default recovery timeout, the duration of the slowest operation, and `clients.timeout`. The
/// last is capped at a third of `liveness.within` to leave time for retries.
pub(crate) fn healed_clients(plan: &Plan) -> ClientOptions {
    let options = ClientOptions::after_heal(&plan.cluster.network, plan.prompt.as_ref());
    let requested = plan.client_options.timeout.min(plan.liveness.within / 3);
    ClientOptions {
        timeout: options.timeout.max(requested).max(slowest_operation(plan)),
        ..options
    }
}

/// Returns the minimum time that replicas get to converge after the last operation. Followers may
/// learn of a commit only with a heartbeat.
pub(crate) fn settling(plan: &Plan) -> Duration {
    Duration::from_secs(3).max(plan.cluster.heartbeat * 2 + slowest_operation(plan))
}
