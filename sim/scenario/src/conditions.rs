//! Plans the `conditions` of a swarm (a scenario's randomly generated faults). Each condition
//! applies to some seeds only, and adds wide-area latencies, slow disks, slow links, an idle period
//! or one long fault.
//!
//! ```text
//!   0 ── the swarm's faults ── duration │ idle │ load │ long fault │ heal
//! ```

use crate::{
    faults::{self, Fault},
    language::Part,
    model::{Capacity, Condition, DURATION_MAX, Scenario},
    values::{SampledSpan, Span},
};
use squall_history::{SeededStream, stream};
use std::time::Duration;

/// The time for which the load runs without faults after an idle period. The same fault-free time
/// precedes a long fault, so that the cluster has a leader when that fault starts.
const RECOVERY: Duration = Duration::from_secs(2);

/// The time by which a long fault outlasts `quorum_writes.within`, so that clients can still try
/// every node after that deadline.
const OVERTIME: Duration = Duration::from_secs(5);

/// The size that is assumed for the values of a workload without a larger `value_size`.
const SMALL_VALUE_BYTES: u64 = 2 << 10;

/// The size that is assumed for a request without its value.
const REQUEST_BYTES: u64 = 256;

/// Returns the random number generator for planning `condition`, or `None` unless the scenario
/// lists the condition and this seed enables it. On average, one seed in `odds` enables it.
fn select(plan: &Scenario, condition: Condition, seed: u64, odds: u64) -> Option<SeededStream> {
    let mut rng = stream(seed, &format!("swarm condition {}", condition.name()));
    (plan.swarm_shape.conditions.0.contains(&condition) && rng.below(odds) == 0).then_some(rng)
}

/// Applies the `wan` condition if this seed enables it: sets wide-area latencies, and the timeouts
/// that an operator would use with them.
pub(crate) fn draw_wan(plan: &mut Scenario, seed: u64) {
    let Some(mut rng) = select(plan, Condition::Wan, seed, 3) else {
        return;
    };
    let latency = *rng.pick(&[
        Span::millis(40, 45),
        Span::millis(50, 80),
        Span::millis(100, 150),
    ]);
    plan.cluster.network.latency = SampledSpan(latency);
    lengthen_elections(plan);
    let timeout = (12 * latency.max).min(plan.liveness.within / 2);
    plan.client_options.timeout = plan.client_options.timeout.max(timeout);
}

/// Applies the `slow-disks` condition if this seed enables it.
pub(crate) fn draw_slow_disks(plan: &mut Scenario, seed: u64) {
    let Some(mut rng) = select(plan, Condition::SlowDisks, seed, 3) else {
        return;
    };
    let longest = *rng.pick(&[40, 100, 200]);
    plan.cluster.disk.sync = SampledSpan(Span::millis(longest / 2, longest));
    lengthen_elections(plan);
    allow_for_writes(plan);
}

/// Applies the `slow-links` condition if this seed enables it. The links get a bandwidth at which
/// one request from every client delays a heartbeat by most of the time that it can spare.
pub(crate) fn draw_slow_links(plan: &mut Scenario, seed: u64) {
    let Some(mut rng) = select(plan, Condition::SlowLinks, seed, 2) else {
        return;
    };
    let least = plan.cluster.election_timeout.0.min / 10;
    let margin = Capacity::of(plan).heartbeat_margin().max(least);
    let bandwidth = Capacity::bandwidth_for(burst(plan), margin * *rng.pick(&[2, 3, 3]) / 4);
    plan.bandwidth = Some(bandwidth.next_multiple_of(1 << 10));
    allow_for_writes(plan);
}

/// Estimates the total size of one request from every client.
fn burst(plan: &Scenario) -> u64 {
    let mut total = 0;
    for workload in &plan.workloads {
        let mut value = SMALL_VALUE_BYTES;
        (*workload.boxed()).parts(&mut |key, part| {
            if let ("value_size", Part::Number(size, ..)) = (key, part) {
                value = value.max(*size);
            }
        });
        total += u64::from(workload.clients()) * (value + REQUEST_BYTES);
    }
    total
}

/// Lengthens the clients' timeout to the time that a write needs, as far as it also applies after
/// the heal.
fn allow_for_writes(plan: &mut Scenario) {
    let needed = Capacity::of(plan).write_time(burst(plan));
    let longest = (plan.liveness.within / 3).min(Duration::from_secs(30));
    let millis = (needed.as_millis() + 1).min(longest.as_millis());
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
        plan.cluster.election_timeout = SampledSpan(Span::millis(1_000, 2_000));
        plan.cluster.prompt_elections = true;
    }
}

/// Extends the plan by an idle period, one long fault, or both, if the scenario's `conditions` list
/// them and this seed enables them. Returns the added faults with their start times. `faults_end`
/// is the time at which the other faults are over.
pub(crate) fn draw_tail(
    plan: &mut Scenario,
    seed: u64,
    nodes: u32,
    faults_end: Duration,
) -> Vec<(Duration, Box<dyn Fault>)> {
    let recovery = plan.stretch(RECOVERY, DURATION_MAX);
    let mut tail = Vec::new();
    let mut append = |plan: &mut Scenario, start: Duration, length: Duration, fault| {
        if start + length <= DURATION_MAX {
            plan.duration = start + length;
            tail.push((start, fault));
        }
    };
    if let Some(mut rng) = select(plan, Condition::Idle, seed, 2) {
        let idle = Span::millis(3_000, 6_000).draw(&mut rng);
        append(plan, plan.duration, idle + recovery, faults::idle(idle));
    }
    if let Some(mut rng) = select(plan, Condition::LongFault, seed, 2) {
        let length = plan
            .quorum_writes
            .as_ref()
            .map_or(plan.liveness.within, |property| property.within)
            + OVERTIME;
        let draw = |_| faults::long_fault::draw(&mut rng, plan.profile.capabilities, nodes, length);
        let mut drawn = (0..crate::swarm_fit::ATTEMPTS).map(draw);
        if let Some(fault) = drawn.find(|fault| plan.supports(fault.kind())) {
            let start = plan.duration.max(faults_end + recovery);
            append(plan, start, length, fault);
        }
    }
    tail
}
