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
    if (context.plan.forbidden_events()).any(|event| is_invisible(context, event)) {
        let event = LEADER_UNSEEN;
        context.record(EntryKind::Event { event, node: None });
    }
}

/// Returns whether `event` needs a report of leadership, which no node has made so far.
pub(crate) fn is_invisible(context: &RunContext, event: Event) -> bool {
    let event = NodeEvent::base(event);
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
    context.plan.profile().capabilities.leaders
        && NEED_LEADER.contains(&event)
        && !context.plan.declares(event)
        && !context.recorder.has_recorded(is_leader)
}
