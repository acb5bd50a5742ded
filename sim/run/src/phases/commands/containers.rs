//! Checks the nodes' health after the faults, and records what the run could not test about containers.

use crate::{
    clients::command_failure::CommandFailure, context::RunContext, membership::Membership,
};
use squall_effect::Party;
use squall_history::{
    EntryKind, Event, EventKind, EventSubject, IncidentKind, NodeId, Notice, Subject,
    named_incident,
};
use std::time::Duration;

const VOLUME_WITHOUT_FAULTS: Event = Event::custom(&EventKind {
    name: "volume-without-faults",
    subject: Some(EventSubject::Node),
    about: "a node could write to a shared volume that its own disk faults do not reach",
});

const HEALTH_SKIPPED: Event = Event::custom(&EventKind {
    name: squall_history::claims::HEALTH_SKIPPED,
    subject: Some(EventSubject::Node),
    about: "a node failed its health check after the faults, but a member was down or damaged",
});

/// The first pause between two attempts at a check. It doubles, because starts are expensive.
const PAUSE_MIN: Duration = Duration::from_millis(500);

/// Records each node that has a volume without faults.
pub(super) fn note_volumes(context: &RunContext, membership: &Membership) {
    for node in membership.members() {
        if membership.state(node).has_volume_without_faults {
            let (event, node) = (VOLUME_WITHOUT_FAULTS, Some(node));
            context.record(EntryKind::Event { event, node });
        }
    }
}

/// Records a violation for the first ready node whose health check keeps failing.
pub(super) async fn check_health(context: &RunContext, membership: &Membership) {
    let (machine, members) = (&context.machine, membership.members());
    // A check may include the node's dependencies.
    let is_whole = members.iter().all(|id| {
        let awaits_restart = membership.state(*id).awaits_restart;
        (awaits_restart || machine.is_running(machine.node(*id)))
            && !context.recorder.is_damaged(*id)
    });
    let timeout = if is_whole {
        context.plan.liveness.within + context.plan.overtime()
    } else {
        Duration::ZERO
    };
    for node in members {
        let Some(failure) = lasting_failure(context, membership, node, timeout).await else {
            continue;
        };
        if !is_whole {
            let (event, node) = (HEALTH_SKIPPED, Some(node));
            context.record(EntryKind::Event { event, node });
            continue;
        }
        let message = format!(
            "its health check passed earlier, but now {}",
            failure.summary()
        );
        let roles = context.plan.roles(context.plan.nodes());
        let role = roles.iter().find(|group| group.nodes.contains(&node));
        let name = role.map_or("health".to_string(), |group| {
            format!("health-{}", group.role.name)
        });
        let (subject, output) = (
            Subject::Check(name),
            [failure.output, failure.notes].concat(),
        );
        let incident = named_incident(IncidentKind::FailedCheck, subject, message, output);
        let host = Party::Node(node);
        return context.record(Notice::Incident { host, incident }.into());
    }
}

/// Runs the node's check until it passes, and otherwise returns its last failure after `timeout`. The
/// rules for exits and for readiness cover a node that is not ready.
async fn lasting_failure(
    context: &RunContext,
    membership: &Membership,
    node: NodeId,
    timeout: Duration,
) -> Option<CommandFailure> {
    let (deadline, mut pause) = (context.now() + timeout, PAUSE_MIN);
    loop {
        let check = membership.state(node).health_check.clone();
        let check = check.filter(|_| !membership.is_starting(node))?;
        let process = context.machine.process(context.machine.node(node))?;
        let failure = process.spawn(check()).await.ok()?.err()?;
        if context.now() >= deadline {
            return Some(failure);
        }
        context
            .sleep(pause.min(deadline.since(context.now())))
            .await;
        pause *= 2;
    }
}
