//! Plans the `conditions` of a swarm (a scenario's randomly generated faults). Each condition
//! applies to some seeds only, and adds wide-area latencies, an idle period or one long fault.
//!
//! ```text
//!   0 ── the swarm's faults ── duration │ idle │ load │ long fault │ heal
//! ```

use crate::{
    faults::{self, Fault},
    model::{Condition, DURATION_MAX, Scenario},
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
    if plan.profile.capabilities.tuning
        && plan.cluster.election_timeout.0.min <= Duration::from_secs(1)
    {
        // The defaults of `squall-node`.
        plan.cluster.heartbeat = Duration::from_millis(100);
        plan.cluster.election_timeout = SampledSpan(Span::millis(1_000, 2_000));
        plan.cluster.prompt_elections = true;
    }
    let timeout = (12 * latency.max).min(plan.liveness.within / 2);
    plan.client_options.timeout = plan.client_options.timeout.max(timeout);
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
