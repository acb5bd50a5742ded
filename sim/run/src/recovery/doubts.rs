//! Notices nodes that may be stuck, before a fault can cure them.
//!
//! A node is in doubt if it has not become ready within a failover, and is not hindered or is about
//! to be stopped. It is also in doubt if one of its [habits](crate::record::habits) has lapsed.
//!
//! A doubt decides nothing. The engine ends the faults there in another run, which checks the nodes.

use crate::{
    context::RunContext,
    faults::interpreter::Interpreter,
    record::habits::{Habit, Habits},
};
use squall_history::{EntryKind, Event, EventKind, EventSubject, NodeId};

/// The event recorded before the first fault that meets a doubt about a node.
pub const NODE_IN_DOUBT: Event = Event::custom(&EventKind {
    name: "node-in-doubt",
    subject: Some(EventSubject::Node),
    about: "a node seemed stuck when a fault was due, so a rerun without that fault checked it",
});

/// Returns the nodes' habits if the run can branch, which is what makes a doubt cheap to check.
fn habits(context: &RunContext) -> Option<&Habits> {
    context
        .habits
        .as_deref()
        .filter(|_| context.plan.has_ticks())
}

/// Returns whether a habit of `node` has lapsed.
pub(crate) fn is_lapsing(context: &RunContext, node: NodeId) -> bool {
    habits(context).is_some_and(|habits| {
        let nodes = habits.nodes();
        nodes
            .get(&node)
            .is_some_and(|node| node.replies.has_lapsed() || node.syncs.has_lapsed())
    })
}

/// Returns whether the next fault would probably meet a lapse that has not been recorded.
pub(crate) fn has_new_lapse(context: &RunContext) -> bool {
    let machine = &context.machine;
    let is_new = |habit: &Habit| habit.has_lapsed() && !habit.is_recorded;
    let mut lapsed = habits(context).into_iter().flat_map(|habits| {
        let nodes = habits.nodes();
        let lapsed = nodes
            .iter()
            .filter(|(_, node)| is_new(&node.replies) || is_new(&node.syncs));
        // The machine must not be locked after the nodes.
        Vec::from_iter(lapsed.map(|(id, _)| machine.node(*id)))
    });
    lapsed.any(|host| machine.is_running(host) && !machine.is_paused(host))
}

/// Records each new doubt. Call this just before a fault takes effect, and before it is `stopping` a node.
pub(crate) fn record(interpreter: &Interpreter, stopping: Option<NodeId>) {
    let (context, membership) = (&*interpreter.context, &interpreter.membership);
    let Some(habits) = habits(context) else {
        return;
    };
    let machine = &context.machine;
    let members = membership.members();
    let is_running = |id: &NodeId| machine.is_running(machine.node(*id));
    let (now, is_cut) = machine.now_and_cut();
    let is_unhindered = !is_cut && members.iter().all(is_running);
    let peers = u64::from(context.plan.nodes() - 1);
    for id in members {
        let is_overdue = (is_unhindered || stopping == Some(id))
            && membership.is_starting(id)
            && now.since(membership.state(id).booted_at) >= context.plan.slowest_failover();
        let is_active = is_running(&id) && !machine.is_paused(machine.node(id));
        let boot = membership.state(id).boots;
        let mut nodes = habits.nodes();
        let node = nodes.entry(id).or_default();
        let mut is_new =
            is_active && is_overdue && std::mem::replace(&mut node.unready_boot, boot) != boot;
        for habit in [&mut node.replies, &mut node.syncs] {
            habit.settle(peers);
            if !is_active {
                habit.forget_lapse();
            }
            is_new |= habit.has_lapsed() && !std::mem::replace(&mut habit.is_recorded, true);
        }
        drop(nodes);
        if is_new && !context.recorder.is_damaged(id) {
            let (event, node) = (NODE_IN_DOUBT, Some(id));
            context.record(EntryKind::Event { event, node });
        }
    }
}
