//! Reads from a history what the faults have shown about the nodes.

use squall_collections::Collect;
use squall_history::{EffectChange as Change, Entry, EntryKind, NodeId, Party, target_nodes};
use std::collections::{BTreeMap, BTreeSet};

/// Returns how directly the faults have hit each of `nodes`, which is 0 if none has touched it.
pub(super) fn exposures(history: &[Entry], nodes: Vec<NodeId>) -> BTreeMap<NodeId, u32> {
    let effects = Vec::from_iter(history.iter().filter_map(|entry| match &entry.what {
        EntryKind::Effect(effect) if effect.took_effect() => Some(effect),
        _ => None,
    }));
    let exposure = |node| {
        let party = Party::Node(node);
        let own = effects.iter().filter(|it| it.concerns(party));
        let weights = own.map(|effect| match &effect.change {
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
        });
        (node, weights.sum())
    };
    nodes.into_iter().map(exposure).collect_map()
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
