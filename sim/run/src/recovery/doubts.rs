//! Notices nodes that may be stuck, before a fault can cure them.
//!
//! A node is in doubt if it has not become ready within a failover, and is not hindered or is about
//! to be stopped. It is also in doubt if one of its [habits](crate::record::habits) has lapsed, or if
//! it prints [odd lines](crate::record::odd_lines).
//!
//! A doubt decides nothing. The engine ends the faults there in another run, which checks the nodes.

use crate::{
    context::RunContext,
    faults::interpreter::Interpreter,
    record::habits::{Habit, Habits},
};
use squall_history::{
    EffectChange as Change, EntryKind, Event, EventKind, EventSubject, NodeId, Party,
};
use std::{collections::BTreeSet, time::Duration};

/// The time that a node gets to catch up after a fault that has slowed it.
const CATCH_UP: Duration = Duration::from_millis(300);

/// The longest time for which a fault that slows a node explains its lapses.
const SLOWED_MAX: Duration = Duration::from_secs(10);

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

/// Returns whether no link is cut, and all members run, except finished jobs.
pub(crate) fn is_whole(context: &RunContext) -> bool {
    let machine = &context.machine;
    let size = context.plan.nodes();
    let members = context.recorder.members();
    let mut nodes = members.unwrap_or_else(|| (1..=size).map(NodeId).collect());
    for job in context.plan.finished_jobs(size) {
        nodes.remove(&job);
    }
    let mut hosts = nodes.into_iter().map(|id| machine.node(id));
    !machine.now_and_cut().1
        && hosts.all(|host| machine.is_running(host) && !machine.is_paused(host))
}

/// Returns the nodes whose disk, threads or messages a fault holds up, or has just held up.
fn slowed_nodes(context: &RunContext) -> BTreeSet<NodeId> {
    let now = context.now();
    context.recorder.inspect(|history| {
        let recent = history
            .iter()
            .rev()
            .take_while(|entry| now.since(entry.t) < SLOWED_MAX);
        let mut ended = BTreeSet::new();
        let mut slowed = BTreeSet::new();
        for entry in recent {
            let EntryKind::Effect(effect) = &entry.what else {
                continue;
            };
            if effect.is_end() && now.since(entry.t) >= CATCH_UP {
                ended.insert(&effect.fault.id);
            }
            let is_slowing = matches!(
                effect.change,
                Change::Disk { .. }
                    | Change::Dns { .. }
                    | Change::Shape { .. }
                    | Change::Said { .. }
                    | Change::Failpoint { .. }
            );
            if is_slowing && effect.is_start() && !ended.contains(&effect.fault.id) {
                let nodes = (1..=context.plan.nodes()).map(NodeId);
                slowed.extend(nodes.filter(|id| effect.concerns(Party::Node(*id))));
            }
        }
        slowed
    })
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

/// Returns whether the next fault would probably meet a doubt that has not been recorded.
pub(crate) fn has_new_doubt(context: &RunContext) -> bool {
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
        || habits(context).is_some_and(|habits| !habits.lines().suspects.is_empty())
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
    habits.lines().note_fault();
    let suspects = std::mem::take(&mut habits.lines().suspects);
    let has_lapse = members.iter().any(|id| is_lapsing(context, *id));
    let slowed = if has_lapse {
        slowed_nodes(context)
    } else {
        BTreeSet::new()
    };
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
        is_new |= is_active && suspects.contains(&id);
        for habit in [&mut node.replies, &mut node.syncs] {
            habit.settle(peers);
            if !is_active || slowed.contains(&id) {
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
