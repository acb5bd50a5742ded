//! Plans a swarm's `conditions`: wide-area links, an idle period, and one long fault.
//!
//! ```text
//!   0 ── the swarm's faults ── duration │ idle │ load │ long fault │ heal
//! ```

use crate::{
    faults::{self, Fault},
    model::{Condition, DURATION_MAX, Scenario},
    values::{Each, Span},
};
use squall_history::{SeededStream, stream};
use std::time::Duration;

/// How long the load runs after an idle period, and before a long fault so that it finds a leader.
const RECOVERY: Duration = Duration::from_secs(2);

/// How much longer than `quorum_writes.within` a long fault lasts, so that clients can try every node after the bound.
const OVERTIME: Duration = Duration::from_secs(5);

/// Returns the condition's random stream if the scenario has the condition and this seed is among the one in `odds` that get it.
fn select(plan: &Scenario, condition: Condition, seed: u64, odds: u64) -> Option<SeededStream> {
    let mut draws = stream(seed, &format!("swarm condition {}", condition.name()));
    (plan.conditions.contains(&condition) && draws.below(odds) == 0).then_some(draws)
}

/// Gives some seeds wide-area links, with the timeouts that an operator would use for them.
pub(crate) fn draw_wan(plan: &mut Scenario, seed: u64) {
    let Some(mut draws) = select(plan, Condition::Wan, seed, 3) else {
        return;
    };
    let latency = *draws.pick(&[
        Span::millis(40, 45),
        Span::millis(50, 80),
        Span::millis(100, 150),
    ]);
    plan.cluster.network.latency = Each(latency);
    if plan.service.gives.tuning && plan.cluster.election_timeout.0.min <= Duration::from_secs(1) {
        // The defaults of `squall-node`.
        plan.cluster.heartbeat = Duration::from_millis(100);
        plan.cluster.election_timeout = Each(Span::millis(1_000, 2_000));
        plan.cluster.prompt_elections = true;
    }
    let timeout = (12 * latency.max).min(plan.liveness.within / 2);
    plan.client_options.timeout = plan.client_options.timeout.max(timeout);
}

/// Extends some seeds by an idle period or a long fault. `faults_end` is when the other faults are over. Returns each with its start.
pub(crate) fn draw_tail(
    plan: &mut Scenario,
    seed: u64,
    nodes: u32,
    faults_end: Duration,
) -> Vec<(Duration, Box<dyn Fault>)> {
    let mut tail = Vec::new();
    let mut append = |plan: &mut Scenario, start: Duration, length: Duration, fault| {
        if start + length <= DURATION_MAX {
            plan.duration = start + length;
            tail.push((start, fault));
        }
    };
    if let Some(mut draws) = select(plan, Condition::Idle, seed, 2) {
        let idle = Span::millis(3_000, 6_000).draw(&mut draws);
        append(plan, plan.duration, idle + RECOVERY, faults::idle(idle));
    }
    if let Some(mut draws) = select(plan, Condition::LongFault, seed, 2) {
        let length = plan
            .quorum_writes
            .as_ref()
            .map_or(plan.liveness.within, |property| property.within)
            + OVERTIME;
        let fault = faults::lasting::draw(&mut draws, plan.service.gives, nodes, length);
        append(
            plan,
            plan.duration.max(faults_end + RECOVERY),
            length,
            fault,
        );
    }
    tail
}
