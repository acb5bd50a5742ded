//! Completes the evidence of the `never` checker, before the exam or the end of the run.
//!
//! A forbidden event is absent from a correct run, and also from any run if its selector has a typo. A
//! prohibition therefore counts as tested only with evidence that each part of its selector could match.

use crate::{
    context::RunContext,
    faults::{call_triggers::CallTriggers, firing::attempts::Attempts},
    phases::failing_requests,
};
use squall_history::{
    EntryKind, Event, Expectation, NodeEvent, NodeId, Notice, Observation, Omission, Role,
    calls::{CallFilter, Callers},
};
use squall_judge::LEADER_UNSEEN;
use std::collections::BTreeMap;

/// The events that cannot be derived before a node has reported that it leads.
const NEED_LEADER: [Event; 4] = [
    Event::ElectionStarted,
    Event::LeaderChanged,
    Event::LeaderDeposed,
    Event::LeaderElected,
];

/// The reason why an event [is invisible](is_invisible), and the next step.
pub(crate) const NO_LEADER: &str = "no node has reported that it leads. Check `leadership`";

/// Records the events of unfinished lines, the outcomes of the requests that must fail, and the
/// prohibitions that nothing could have violated.
pub(crate) fn conclude(context: &RunContext, calls: &CallTriggers) {
    context.recorder.finish_lines(context.machine.now_and_cut());
    if !context.plan.has_expectations() {
        return;
    }
    failing_requests::conclude(context);
    let limits = Vec::from_iter(context.plan.never.iter().map(|never| never.limit()));
    let of_section = limits.iter();
    let mut all =
        BTreeMap::from_iter(of_section.map(|limit| (Expectation::of_limit(limit), limit.event)));
    for step in context.plan.steps() {
        all.extend(step.prohibitions().into_iter().zip(step.forbidden()));
    }
    if all.values().any(|event| is_invisible(context, *event)) {
        let event = LEADER_UNSEEN;
        context.record(EntryKind::Event { event, node: None });
    }
    let mut gaps = BTreeMap::new();
    let mut attempts = Attempts::default();
    for limit in &limits {
        let mut reason = why_no_node(context, limit.event);
        if limit.event.is_acknowledgement() {
            reason = reason.or_else(|| attempts.why_limit_untried(context, limit));
        }
        gaps.extend(reason.map(|reason| (Expectation::of_limit(limit), reason)));
    }
    for (expectation, event) in all {
        gaps.extend(why_unmatchable(context, calls, event).map(|reason| (expectation, reason)));
    }
    for (expectation, reason) in gaps {
        let omission = Omission::in_run(expectation.to_string(), reason);
        context.record(Notice::Unchecked(omission).into());
    }
}

/// Returns the reason to doubt that the selector of `event` matches anything, whatever its nodes.
fn why_unmatchable(context: &RunContext, calls: &CallTriggers, event: Event) -> Option<String> {
    let recorder = &context.recorder;
    if is_invisible(context, event) {
        return Some(NO_LEADER.to_string());
    }
    if let Some(filter) = CallFilter::of(event) {
        let is_unknown = |message: &&String| !recorder.with_assertions(|all| all.knows(message));
        let message = filter.message.as_ref().filter(is_unknown);
        let reason = message.map(|message| {
            format!("no program declared or sent the message {message:?}. Check its spelling")
        });
        return reason.or_else(|| calls.why_unmatchable(event));
    }
    let base = NodeEvent::base(event);
    let is_occurrence =
        |what: &EntryKind| matches!(what, EntryKind::Event { event, .. } if *event == base);
    let name = base.name();
    (recorder.is_printable(name) == Some(false) && !recorder.has_recorded(is_occurrence)).then(|| {
        format!(
            "no node printed the line of `{name}`, and no file of its program has the words of that \
             pattern. Check it in the system file's `events`, and leave out the words that vary"
        )
    })
}

/// Returns the reason why the `on` or the `to` of `event` has selected no node so far.
pub(crate) fn why_no_node(context: &RunContext, event: Event) -> Option<String> {
    let mut selections = Vec::from_iter(NodeEvent::of(event).map(|selected| selected.on));
    if let Some(filter) = CallFilter::of(event) {
        selections.extend(filter.on.into_iter().chain(filter.receiving_role()));
        selections.extend((!filter.to.is_empty()).then(|| Callers::Nodes(&filter.to)));
    }
    let mut selections = selections.into_iter();
    let empty = selections.find(|callers| !has_had_node(context, *callers))?;
    Some(format!(
        "`{empty}` never selected a node. Check `on` and `to`"
    ))
}

/// Returns whether some node has been among `callers`.
fn has_had_node(context: &RunContext, callers: Callers) -> bool {
    let recorder = &context.recorder;
    let exists = |wanted: &NodeId| {
        let is_own =
            |what: &EntryKind| matches!(what, EntryKind::Node { node, .. } if node == wanted);
        wanted.0 <= context.plan.nodes() || recorder.has_recorded(is_own)
    };
    let has_learner = |what: &EntryKind| match what {
        EntryKind::Node { saw, .. } => match saw {
            Observation::Members { learners, .. } => !learners.is_empty(),
            Observation::Membership { learners, .. } => !learners.is_empty(),
            _ => false,
        },
        _ => false,
    };
    match callers {
        Callers::Node(node) => exists(&node),
        Callers::Nodes(nodes) => nodes.iter().any(exists),
        Callers::Named(name) => recorder.has_named_node(name),
        Callers::Learners => recorder.has_recorded(has_learner),
        Callers::Followers if !exists(&NodeId(2)) => false,
        // The others are roles that depend on a leader.
        _ => has_seen_leader(context),
    }
}

fn has_seen_leader(context: &RunContext) -> bool {
    context.recorder.has_recorded(|what| {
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
    })
}

/// Returns whether `event` needs a report of leadership, which no node has made so far.
pub(crate) fn is_invisible(context: &RunContext, event: Event) -> bool {
    let event = NodeEvent::base(event);
    context.plan.profile().capabilities.leaders
        && NEED_LEADER.contains(&event)
        && !context.plan.declares(event)
        && !has_seen_leader(context)
}
