//! Summarises which nodes have served which operations.

use crate::thresholds::{COMPARED_OPS_MAX, REPEATS_PER_SWITCH, SERVER_SWITCHES_MIN};
use squall_history::{Entry, EntryKind, NodeId, Observation, Op, SimTime, target_nodes};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Default)]
pub(crate) struct Servers {
    pub(crate) ever: BTreeSet<NodeId>,
    /// The nodes whose current process has served an operation after the faults ended.
    pub(crate) since_heal: BTreeSet<NodeId>,
    /// The time at which the faults ended.
    pub(crate) healed: SimTime,
    /// True if nodes report their state, which an unrecorded write would change.
    pub(crate) report_state: bool,
}

impl Servers {
    pub(crate) fn of(history: &[Entry]) -> Servers {
        let (targets, mut servers) = (target_nodes(history), Servers::default());
        for entry in history {
            match &entry.what {
                EntryKind::Node { node, saw } => match saw {
                    Observation::Booted { .. } => _ = servers.since_heal.remove(node),
                    Observation::Apply { .. } | Observation::State { .. } => {
                        servers.report_state = true;
                    }
                    _ => {}
                },
                EntryKind::Ok { op, .. } => {
                    servers.ever.extend(targets.get(op));
                    servers.since_heal.extend(targets.get(op));
                }
                EntryKind::Healed { .. } => {
                    servers.healed = entry.t;
                    servers.since_heal.clear();
                }
                _ => {}
            }
        }
        servers
    }
}

/// Returns the first successful operations, with the nodes that served them.
fn successes(history: &[Entry]) -> impl Iterator<Item = (&Op, Option<NodeId>)> {
    let (targets, mut pending) = (target_nodes(history), BTreeMap::new());
    let all = history.iter().filter_map(move |entry| match &entry.what {
        EntryKind::Invoke { op, ask, .. } => pending.insert(*op, ask).and(None),
        EntryKind::Ok { op, .. } => Some((pending.remove(op)?, targets.get(op).copied())),
        _ => None,
    });
    all.take(COMPARED_OPS_MAX)
}

/// Returns the operations that have succeeded twice, and so can be sent again.
pub(crate) fn repeated_operations(history: &[Entry]) -> Vec<Op> {
    let mut counts = BTreeMap::new();
    let second = successes(history).filter(|(op, _)| {
        let count = counts.entry(op.to_string()).or_insert(0);
        *count += 1;
        *count == 2 && !op.is_command()
    });
    second.map(|(op, _)| op.clone()).collect()
}

/// Returns the nodes that took turns at serving identical operations before the first fault. Neither
/// standbys nor shards do that.
pub(crate) fn interchangeable_nodes(history: &[Entry]) -> BTreeSet<NodeId> {
    let is_calm = |entry: &&Entry| !matches!(entry.what, EntryKind::Effect(_));
    let calm = &history[..history.iter().take_while(is_calm).count()];
    let (mut last, mut repeats, mut switches) = (BTreeMap::new(), 0, Vec::new());
    let (mut served, mut has_returned) = (BTreeSet::new(), false);
    for (op, node) in successes(calm).filter_map(|(op, node)| Some((op.to_string(), node?))) {
        let has_served = !served.insert((op.clone(), node));
        let previous = last.insert(op, node);
        repeats += usize::from(previous.is_some());
        if let Some(previous) = previous.filter(|previous| *previous != node) {
            switches.push([previous, node]);
            // One failover changes the node of every operation, but none changes back.
            has_returned |= has_served;
        }
    }
    if has_returned && switches.len() >= SERVER_SWITCHES_MIN.max(repeats / REPEATS_PER_SWITCH) {
        switches.into_iter().flatten().collect()
    } else {
        BTreeSet::new()
    }
}
