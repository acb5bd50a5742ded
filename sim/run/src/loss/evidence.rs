//! Reads from a history what the faults have shown about the nodes.

use squall_history::{
    DiskHealth, EffectChange as Change, Entry, EntryKind, NodeId, Observation, Party, target_nodes,
};
use std::collections::BTreeSet;

/// Returns how directly the faults have hit `node`, or 0 if none has touched it.
pub(super) fn exposure(history: &[Entry], node: NodeId) -> u32 {
    let party = Party::Node(node);
    let weight = |entry: &Entry| match &entry.what {
        EntryKind::Effect(effect) if effect.took_effect() && effect.concerns(party) => {
            match &effect.change {
                Change::Cut { links }
                | Change::Shape { links, .. }
                | Change::ResetConnections { links, .. }
                    if links
                        .iter()
                        .any(|(from, to)| *from != party && *to != party) =>
                {
                    1
                }
                _ => 4,
            }
        }
        _ => 0,
    };
    history.iter().map(weight).sum()
}

/// Returns the node that acknowledged the last write, if that is known.
pub(super) fn last_writer(history: &[Entry]) -> Option<NodeId> {
    let (mut writes, mut last) = (BTreeSet::new(), None);
    for entry in history {
        match &entry.what {
            EntryKind::Invoke { op, ask, .. } if ask.is_plain_write() => _ = writes.insert(*op),
            EntryKind::Ok { op, .. } if writes.remove(op) => last = Some(*op),
            _ => {}
        }
    }
    target_nodes(history).get(&last?).copied()
}

/// Returns whether a write began and succeeded while a node was down, paused, partitioned from a peer
/// or had a failing disk. That never happens in a cluster that needs all its nodes.
pub(super) fn wrote_without_a_node(history: &[Entry]) -> bool {
    let (mut down, mut failing, mut faults) = (BTreeSet::new(), BTreeSet::new(), 0u32);
    let mut writes = BTreeSet::new();
    for entry in history {
        match &entry.what {
            EntryKind::Node { node, saw } => match saw {
                Observation::Stopped => _ = down.insert(*node),
                Observation::Booted { .. } => _ = down.remove(node),
                Observation::Disk {
                    disk: DiskHealth::Failing,
                } => _ = failing.insert(*node),
                Observation::Disk { .. } => _ = failing.remove(node),
                _ => {}
            },
            EntryKind::Effect(effect) => {
                let is_node = |party: &Party| matches!(party, Party::Node(_));
                let removes_node = match &effect.change {
                    Change::Cut { links } => links.iter().any(|(a, b)| is_node(a) && is_node(b)),
                    Change::Pause => effect.on.iter().any(is_node),
                    _ => false,
                };
                faults += u32::from(removes_node && effect.is_start());
                faults = faults.saturating_sub(u32::from(removes_node && effect.is_end()));
            }
            EntryKind::Invoke { op, ask, .. } if ask.is_plain_write() => _ = writes.insert(*op),
            EntryKind::Ok { op, .. } if writes.contains(op) => return true,
            EntryKind::Healed { .. } => return false,
            _ => {}
        }
        if faults == 0 && down.is_empty() && failing.is_empty() {
            writes.clear();
        }
    }
    false
}
