//! The timeouts that apply once all faults have ended. They scale with the plan's settings, so that
//! a slow but healthy system is not reported as stuck.

use crate::thresholds::{OVERDUE_PAUSE_MAX, QUEUEING_MAX};
use squall_machine::WINDOW;
use squall_scenario::{Capacity, ClientOptions, Plan};
use std::time::Duration;

/// Returns the pause between two tests of a service that has been overdue for this long. The pauses
/// grow, so that a wait of minutes takes few tests and still measures the delay within a quarter.
pub(crate) fn thinned(overdue: Duration) -> Duration {
    (overdue / 4).min(OVERDUE_PAUSE_MAX)
}

/// Returns the time for which a message can wait behind a bulk transfer on a limited link.
fn queueing(plan: &Plan) -> Duration {
    let time = Capacity::of(plan).transfer_time(WINDOW as u64);
    time.min(QUEUEING_MAX)
}

/// Returns the client options that apply once all faults have ended. The timeout is the longest of
/// the default recovery timeout, the duration of the slowest operation, and `clients.timeout`. The
/// last is capped at a third of `liveness.within` to leave time for retries.
pub(crate) fn healed_clients(plan: &Plan) -> ClientOptions {
    let options = ClientOptions::after_heal(&plan.cluster.network, plan.latency_bound.as_ref());
    let requested = plan.client_options.timeout.min(plan.liveness.within / 3);
    ClientOptions {
        timeout: options
            .timeout
            .max(requested)
            .max(plan.cluster.slowest_operation()),
        ..options
    }
}

/// Returns the minimum time that replicas get to converge after the last operation. Followers may
/// learn of a commit only with a heartbeat, and of a new leader only after a failover.
pub(crate) fn settling(plan: &Plan) -> Duration {
    let delay = (plan.cluster.heartbeat * 2).max(plan.profile().failover.unwrap_or_default());
    Duration::from_secs(3).max(delay + plan.cluster.slowest_operation() + queueing(plan))
}

/// Returns the time for which a leader must last for its group to count as settled. Returns `None`
/// if leaders may change without a fault, by design or because heartbeats can be late.
pub(crate) fn stable_tenure(plan: &Plan) -> Option<Duration> {
    (plan.stable_leader && plan.cluster.has_timely_heartbeats())
        .then(|| Duration::from_secs(2).max(plan.slowest_failover() * 2))
}

/// Returns the time by which the cluster is slower than the checkers' fixed deadlines assume. They
/// allow for an election timeout of 2 s and an operation of 3 s.
pub(crate) fn slack(plan: &Plan) -> Duration {
    let failover = plan.profile().failover.unwrap_or_default();
    let election = plan.cluster.election_timeout.0.min.max(failover);
    let operation = plan.cluster.slowest_operation() + queueing(plan);
    election.saturating_sub(Duration::from_secs(2))
        + operation.saturating_sub(Duration::from_secs(3))
}
