//! Builds histories for tests. Times are in milliseconds.

use squall_history::{
    ClientId, Effect, EffectChange, EffectResult, Entry, EntryKind, FaultRef, NodeId, Observation,
    OpId, Party, Role, SimTime, Untyped,
};

pub(crate) fn entry(ms: u64, what: EntryKind) -> Entry {
    Entry {
        t: SimTime(ms * 1_000_000),
        what,
    }
}

pub(crate) fn node(id: u32) -> Party {
    Party::Node(NodeId(id))
}

pub(crate) fn observed(ms: u64, node: u32, observation: Observation) -> Entry {
    entry(
        ms,
        EntryKind::Node {
            node: NodeId(node),
            saw: observation,
        },
    )
}

pub(crate) fn leads(ms: u64, node: u32, term: u64) -> Entry {
    observed(
        ms,
        node,
        Observation::Role {
            term,
            role: Role::Leader,
            leader: None,
        },
    )
}

pub(crate) fn cut(links: &[(u32, u32)]) -> EffectChange {
    EffectChange::Cut {
        links: links
            .iter()
            .map(|(from, to)| (node(*from), node(*to)))
            .collect(),
    }
}

pub(crate) fn effect(
    ms: u64,
    id: &str,
    on: &[u32],
    change: EffectChange,
    result: EffectResult,
) -> Entry {
    let on = on.iter().copied().map(node).collect();
    entry(
        ms,
        EntryKind::Effect(Box::new(Effect {
            fault: FaultRef::from_planned_id(id),
            on,
            change,
            result,
        })),
    )
}

/// Returns the entries of an operation that takes one millisecond.
pub(crate) fn operation(ms: u64, id: u64, request: &str, response: &str) -> [Entry; 2] {
    let op = OpId(id);
    let invoke = EntryKind::Invoke {
        client: ClientId(1),
        op,
        ask: Untyped(request.into()).into(),
    };
    [
        entry(ms, invoke),
        entry(
            ms + 1,
            EntryKind::Ok {
                op,
                output: Untyped(response.into()).into(),
                position: None,
            },
        ),
    ]
}
