//! Completes the evidence of the `never` checker, before the run cuts off nodes or ends.

use crate::context::RunContext;
use squall_history::{EntryKind, Event, NodeEvent, Observation, Role};
use squall_judge::LEADER_UNSEEN;

/// The events that cannot be derived before a node has reported that it leads.
const NEED_LEADER: [Event; 4] = [
    Event::ElectionStarted,
    Event::LeaderChanged,
    Event::LeaderDeposed,
    Event::LeaderElected,
];

/// Records the events of unfinished lines, and whether a forbidden event could not have been seen.
pub(crate) fn conclude(context: &RunContext) {
    context.recorder.finish_lines(context.machine.now_and_cut());
    let plan = &context.plan;
    let needs_leader = |event: Event| NEED_LEADER.contains(&event) && !plan.declares(event);
    let mut forbidden = plan.never.iter().map(|never| never.limit().event);
    let is_leader = |what: &EntryKind| {
        matches!(
            what,
            EntryKind::Node {
                saw: Observation::Role {
                    role: Role::Leader,
                    ..
                },
                ..
            }
        )
    };
    if plan.profile().capabilities.leaders
        && forbidden.any(|event| needs_leader(NodeEvent::base(event)))
        && !context.recorder.has_recorded(is_leader)
    {
        let event = LEADER_UNSEEN;
        context.record(EntryKind::Event { event, node: None });
    }
}
