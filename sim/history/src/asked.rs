//! Whom clients asked.

use crate::{ClientId, Entry, EntryKind, NodeId, OpId};
use std::collections::BTreeMap;

/// The node that each operation was last asked of: who answered it, if it was answered. Operations of clients that tell nobody whom they
/// ask are not there.
pub fn asked_nodes(history: &[Entry]) -> BTreeMap<OpId, NodeId> {
    let mut asks: BTreeMap<ClientId, NodeId> = BTreeMap::new();
    let mut open: BTreeMap<ClientId, OpId> = BTreeMap::new();
    let mut asked = BTreeMap::new();
    for entry in history {
        let (client, op) = match &entry.what {
            EntryKind::Invoke { client, op, .. } => {
                open.insert(*client, *op);
                (client, Some(*op))
            }
            EntryKind::Asks { client, node } => {
                asks.insert(*client, *node);
                (client, open.get(client).copied())
            }
            EntryKind::Ok { op, .. } | EntryKind::Fail { op, .. } | EntryKind::Info { op, .. } => {
                open.retain(|_, asked| asked != op);
                continue;
            }
            _ => continue,
        };
        if let (Some(op), Some(node)) = (op, asks.get(client)) {
            asked.insert(op, *node);
        }
    }
    asked
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{SimTime, Untyped};
    use serde_json::json;

    #[test]
    fn an_operation_is_of_the_node_that_it_was_last_asked_of() {
        let ask = |client, op| EntryKind::Invoke {
            client: ClientId(client),
            op: OpId(op),
            ask: Untyped(json!("put")).into(),
        };
        let asks = |client, node| EntryKind::Asks {
            client: ClientId(client),
            node: NodeId(node),
        };
        let ok = |op| EntryKind::Ok {
            op: OpId(op),
            output: Untyped(json!("done")).into(),
            position: None,
        };
        // The first is refused by n1 and answered by n2, as is the next one; nobody knows of c2.
        let lines = [
            ask(1, 1),
            asks(1, 1),
            ask(2, 2),
            asks(1, 2),
            ok(1),
            ask(1, 3),
            ok(3),
            asks(1, 3),
            ask(1, 4),
        ];
        let history: Vec<Entry> = (0..)
            .zip(lines)
            .map(|(t, what)| Entry {
                t: SimTime(t),
                what,
            })
            .collect();
        let expect = [(1, 2), (3, 2), (4, 3)].map(|(op, node)| (OpId(op), NodeId(node)));
        assert_eq!(asked_nodes(&history), expect.into());
    }
}
