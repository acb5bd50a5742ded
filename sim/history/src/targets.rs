//! Determines the node that each operation was sent to.

use crate::{ClientId, Entry, EntryKind, NodeId, OpId};
use std::collections::BTreeMap;

/// Returns the last node that each operation was sent to. For an operation that got a response,
/// this is the node that responded.
///
/// Operations whose node is not known are omitted.
pub fn target_nodes(history: &[Entry]) -> BTreeMap<OpId, NodeId> {
    let mut current_targets: BTreeMap<ClientId, NodeId> = BTreeMap::new();
    let mut open: BTreeMap<ClientId, OpId> = BTreeMap::new();
    let mut targets = BTreeMap::new();
    for entry in history {
        let (client, op) = match &entry.what {
            EntryKind::Invoke { client, op, .. } => {
                open.insert(*client, *op);
                (client, Some(*op))
            }
            EntryKind::Asks { client, node } => {
                current_targets.insert(*client, *node);
                (client, open.get(client).copied())
            }
            EntryKind::Ok { op, .. } | EntryKind::Fail { op, .. } | EntryKind::Info { op, .. } => {
                open.retain(|_, targets| targets != op);
                continue;
            }
            _ => continue,
        };
        if let (Some(op), Some(node)) = (op, current_targets.get(client)) {
            targets.insert(op, *node);
        }
    }
    targets.retain(|_, node| *node != NodeId::NONE);
    targets
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{SimTime, Untyped};
    use serde_json::json;

    #[test]
    fn operation_maps_to_its_last_target() {
        let invoke = |client, op| EntryKind::Invoke {
            client: ClientId(client),
            op: OpId(op),
            ask: Untyped(json!("put")).into(),
        };
        let target = |client, node| EntryKind::Asks {
            client: ClientId(client),
            node: NodeId(node),
        };
        let ok = |op| EntryKind::Ok {
            op: OpId(op),
            output: Untyped(json!("done")).into(),
            position: None,
        };
        // op1 is retried on n2, which also serves op3. c2 never reports its target.
        let lines = [
            invoke(1, 1),
            target(1, 1),
            invoke(2, 2),
            target(1, 2),
            ok(1),
            invoke(1, 3),
            ok(3),
            target(1, 3),
            invoke(1, 4),
        ];
        let history: Vec<Entry> = (0..)
            .zip(lines)
            .map(|(t, what)| Entry {
                t: SimTime(t),
                what,
            })
            .collect();
        let expect = [(1, 2), (3, 2), (4, 3)].map(|(op, node)| (OpId(op), NodeId(node)));
        assert_eq!(target_nodes(&history), expect.into());
    }
}
