//! The strategy for the `swarm.conditions` that depend on the rest of the run: slow links, an idle
//! period and one long fault. Each applies to some seeds only.
//!
//! ```text
//!   0 ── the swarm's faults ── duration │ idle │ load │ long fault │ heal
//! ```

use super::{
    Strategy,
    picked::ATTEMPTS,
    settings::{draw_condition, select},
};
use crate::{
    faults::{self, Fault, long_fault},
    model::{Condition, DURATION_MAX, Scenario},
    strategy::Draft,
    values::Span,
};
use std::time::Duration;

/// The time for which the load runs without faults after an idle period. The same fault-free time
/// precedes a long fault, so that the cluster has a leader when that fault starts.
const RECOVERY: Duration = Duration::from_secs(2);

/// The time by which a long fault outlasts `quorum_writes.within`, so that clients can still try
/// every node after that deadline.
const OVERTIME: Duration = Duration::from_secs(5);

pub(super) struct Conditions;

impl Strategy for Conditions {
    fn applies(&self, scenario: &Scenario) -> bool {
        scenario.swarm.is_some() && !scenario.swarm_shape.conditions.0.is_empty()
    }

    fn draw_settings(&self, draft: &mut Draft<'_>) {
        // The bandwidth follows the size of values, which chains may have drawn.
        draw_condition(draft, Condition::SlowLinks);
    }

    fn draw_faults(&self, draft: &mut Draft<'_>) {
        let recovery = draft.plan.stretch(RECOVERY, DURATION_MAX);
        let duration = draft.plan.duration;
        let end = draft.faults_end();
        if let Some(mut rng) = select(draft, Condition::Idle, 2) {
            let idle = Span::millis(3_000, 6_000).draw(&mut rng);
            append(draft, duration, idle + recovery, &*faults::idle(idle));
        }
        let always = select(draft, Condition::QuorumFault, 1);
        let is_always = always.is_some();
        if let Some(mut rng) = always.or_else(|| select(draft, Condition::LongFault, 2)) {
            let plan = &draft.plan;
            let nodes = draft.nodes;
            let deadline = plan.quorum_writes.as_ref().map(|property| property.within);
            let length = deadline.unwrap_or(plan.liveness.within) + OVERTIME;
            let kinds = plan.swarm.iter().flat_map(|swarm| &swarm.kinds.0);
            let kinds = Vec::from_iter(kinds.map(|kind| kind.0));
            let draw = |_| {
                if is_always {
                    let earlier = draft.faults.iter().map(|occurrence| &*occurrence.fault);
                    long_fault::draw_for_quorum(
                        &mut rng,
                        &plan.profile,
                        nodes,
                        &kinds,
                        earlier,
                        length,
                    )
                } else {
                    long_fault::draw(&mut rng, plan.profile.capabilities, nodes, length)
                }
            };
            let fault = (0..ATTEMPTS)
                .map(draw)
                .find(|fault| plan.supports(fault.kind()));
            let start = plan.duration.max(end + recovery);
            if let Some(fault) = fault {
                append(draft, start, length, &*fault);
            }
        }
    }
}

/// Extends the run by a period of this `length` that begins with `fault`.
fn append(draft: &mut Draft<'_>, start: Duration, length: Duration, fault: &dyn Fault) {
    if start + length <= DURATION_MAX {
        draft.plan.duration = start + length;
        if draft.room() > 0 {
            draft.add_at(start, fault, &format!("swarm tail {}", fault.kind()));
        }
    }
}
