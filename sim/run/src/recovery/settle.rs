//! The last phase of a run, in which replicas converge and report their final state.

use crate::{
    context::RunContext,
    membership::Membership,
    record::divergence::first_difference,
    recovery::{
        timeouts::{settling, thinned},
        unready::{record_unready, unready_nodes},
    },
    thresholds::PROCESS_STABLE_AFTER,
};
use squall_history::{EntryKind, NodeId, Notice, Observation, SimTime};
use squall_judge::FINAL_STATE_MISSING;
use std::time::Duration;

/// The interval at which the replicas' states are compared.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Waits until the nodes that have exited by themselves stay up, or the deadline passes. A restart
/// loop that faults excused at first then has time to show.
async fn await_stable_processes(context: &RunContext, membership: &Membership, deadline: SimTime) {
    let boots = || -> u32 {
        let states = membership
            .members()
            .into_iter()
            .map(|id| membership.state(id));
        states
            .filter(|state| state.has_exited)
            .map(|state| state.boots)
            .sum()
    };
    let mut before = 0;
    while before != boots() && context.now() < deadline {
        before = boots();
        context.sleep(PROCESS_STABLE_AFTER).await;
    }
}

/// The state of the replicas at the end of the wait.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Replicas {
    Settled,
    /// Only nodes that need not report a state lack one.
    Excused,
    /// A node is unready, or its state is missing or differs.
    Straggling,
}

/// Returns the position in a log that all `states` are at, if there is one. If they differ, no further
/// entry or snapshot will make them equal.
fn common_index<'s>(mut states: impl Iterator<Item = Option<&'s [Observation]>>) -> Option<u64> {
    let index = |state: Option<&[Observation]>| match state {
        Some(&[Observation::Final { applied, .. }]) if applied > 0 => Some(applied),
        _ => None,
    };
    let first = states.next().and_then(index);
    first.filter(|_| states.all(|state| index(state) == first))
}

/// Records a value that differs between `nodes`, which are at `index`, if they show their states.
fn note_difference(context: &RunContext, membership: &Membership, nodes: &[NodeId], index: u64) {
    let mut states = membership.holdings().services;
    states.retain(|node, _| nodes.contains(node));
    if let Some(difference) = first_difference(index, &states) {
        context.record(Notice::Diverged(difference.into()).into());
    }
}

/// Waits until all running replicas are ready and have the same state, or the deadline passes. Then
/// records the state of each.
///
/// `deadline` includes the overtime, which is spent only if the run would otherwise not be valid, and
/// may yet become so. It ends early once `gives_up` returns true.
pub(crate) async fn settle(
    context: &RunContext,
    membership: &Membership,
    deadline: SimTime,
    gives_up: &dyn Fn() -> bool,
) -> Replicas {
    let usual = deadline
        .since(context.now())
        .saturating_sub(context.plan.overtime());
    let due = deadline.min(context.now() + usual.max(settling(&context.plan)));
    let earliest = due.min(context.now() + settling(&context.plan));
    await_stable_processes(context, membership, due).await;
    loop {
        membership.query_final_states(deadline).await;
        let finals = membership.final_states();
        let settled = finals
            .iter()
            .all(|(_, saw)| saw.is_some() && *saw == finals[0].1);
        let reporting = finals.iter().filter(|(_, saw)| saw.is_some());
        let reporting = Vec::from_iter(reporting.map(|(node, _)| *node));
        let unready = unready_nodes(context, membership, &reporting);
        let is_done = settled && unready.is_empty();
        // Some services report no state, and a node with a damaged disk need not report one.
        let is_excused = |(node, saw): &&(NodeId, Option<_>)| {
            saw.is_none()
                && (context.recorder.is_damaged(*node)
                    || (reporting.is_empty() && !membership.has_queries()))
        };
        let states = Vec::from_iter(finals.iter().filter(|it| !is_excused(it)));
        let is_valid = unready.is_empty()
            && states
                .iter()
                .all(|(_, saw)| saw.is_some() && *saw == states[0].1);
        let index = common_index(states.iter().map(|(_, saw)| saw.as_deref()));
        let has_diverged = unready.is_empty() && index.is_some();
        let end = if is_valid || has_diverged {
            due
        } else {
            deadline
        };
        if is_done || context.now() >= end || (context.now() >= earliest && gives_up()) {
            if !is_done {
                context.note_stuck();
            }
            record_unready(context, membership, unready);
            if membership.has_queries() && finals.iter().all(|(_, saw)| saw.is_none()) {
                context.record(EntryKind::Event {
                    event: FINAL_STATE_MISSING,
                    node: None,
                });
            }
            if let Some(index) = index.filter(|_| has_diverged && !is_valid) {
                note_difference(context, membership, &reporting, index);
            }
            for (node, saw) in finals {
                for saw in saw.into_iter().flatten() {
                    context.record(EntryKind::Node { node, saw });
                }
            }
            return match (is_done, is_valid) {
                (true, _) => Replicas::Settled,
                (false, true) => Replicas::Excused,
                (false, false) => Replicas::Straggling,
            };
        }
        // The last query must start before the deadline.
        let (now, last) = (context.now(), deadline.since(context.now()));
        let pause = thinned(now.since(due)).min(last.saturating_sub(POLL_INTERVAL));
        let end = now + pause.max(POLL_INTERVAL);
        context.machine.sleep_until(end).await;
    }
}
