//! Draws the states of nodes and the outcomes of clients' operations as rows of a text timeline.

use crate::names::NodeNames;
use squall_collections::{Collect, Lookup};
use squall_history::{ClientId, Entry, EntryKind, NodeId, Observation, OpEnd, Role, SimTime, View};
use squall_linear::Lanes;
use std::collections::{BTreeMap, BTreeSet};

/// Returns each change of a node's state, with its term if known. The states are `L` (leader), `C`
/// (candidate), `·` (running) and `x` (down).
pub(crate) fn changes(
    history: &[Entry],
) -> impl Iterator<Item = (SimTime, NodeId, char, Option<u64>)> {
    history.iter().filter_map(|entry| {
        let EntryKind::Node {
            node,
            saw: observation,
        } = &entry.what
        else {
            return None;
        };
        let (state, term) = match observation {
            Observation::Booted { .. } => ('·', None),
            Observation::Role {
                role: Role::Follower | Role::Learner,
                term,
                ..
            } => ('·', Some(*term)),
            Observation::Stopped => ('x', None),
            Observation::Role {
                role: Role::Leader,
                term,
                ..
            } => ('L', Some(*term).filter(|term| *term > 0)),
            Observation::Role {
                role: Role::Candidate,
                term,
                ..
            } => ('C', Some(*term)),
            _ => return None,
        };
        Some((entry.t, *node, state, term))
    })
}

/// A node's row in a timeline, while the row is being drawn.
struct NodeLane {
    cells: Vec<char>,
    /// The first column that has not been drawn.
    from: usize,
    /// The symbol of the node's current state.
    now: char,
}

/// Draws a timeline row from `first` to `last` for each observed node, using the state symbols of
/// [`changes`]. The `candidate` argument is the symbol to draw in place of `C`.
pub(crate) fn node_lanes(
    history: &[Entry],
    (first, last): (SimTime, SimTime),
    columns: usize,
    candidate: char,
) -> Vec<(NodeId, String)> {
    let scale = Lanes::new(0, columns);
    let mut lanes: BTreeMap<NodeId, NodeLane> = BTreeMap::new();
    for (at, node, state, _) in changes(history).take_while(|(at, ..)| *at <= last) {
        let state = if state == 'C' { candidate } else { state };
        let column = scale.column(at.0, first.0, last.0);
        let lane = lanes.entry(node).or_insert_with(|| NodeLane {
            cells: vec![' '; columns],
            from: 0,
            now: ' ',
        });
        if lane.from < column {
            lane.cells[lane.from..column].fill(lane.now);
        }
        let within = at >= first;
        // Keep a leadership or candidacy visible even if it lasted less than one column.
        if !(within && matches!(lane.cells[column], 'L' | 'C')) {
            lane.cells[column] = state;
        }
        (lane.from, lane.now) = (column + usize::from(within), state);
    }
    let whole = |(
        node,
        NodeLane {
            mut cells,
            from,
            now,
        },
    ): (NodeId, NodeLane)| {
        cells[from..].fill(now);
        (node, cells.into_iter().collect())
    };
    lanes.into_iter().map(whole).collect()
}

/// Labels the rows that [`node_lanes`] has drawn for `window`, as (label, row, note). In a system with
/// several roles, the nodes that only keep running share one row, whose note names them.
pub(crate) fn labelled(
    lanes: Vec<(NodeId, String)>,
    history: &[Entry],
    (first, last): (SimTime, SimTime),
    names: &NodeNames,
) -> Vec<(String, String, String)> {
    let is_steady = |(node, lane): &(NodeId, String)| {
        // A restart may be too short to appear in the row.
        !names.is_empty()
            && lane.chars().all(|it| it == '·')
            && !changes(history).any(|(at, of, ..)| of == *node && first < at && at <= last)
    };
    let folds = lanes.iter().filter(|it| is_steady(it)).count() > 1;
    let (steady, others): (Vec<_>, Vec<_>) =
        (lanes.into_iter()).partition(|it| folds && is_steady(it));
    let folded = steady.first().map(|(_, lane)| {
        let all = Vec::from_iter(steady.iter().map(|(node, _)| names.label(node)));
        (format!("{} nodes", all.len()), lane.clone(), all.join(", "))
    });
    let others = others.into_iter();
    let others = others.map(|(node, lane)| (names.label(node), lane, String::new()));
    others.chain(folded).collect()
}

/// Draws a timeline row of each client's operations, up to the time `last`. The symbols are `█`
/// (ok), `?` (unknown), `!` (failed) and `─` (pending). The clients in `folded` share the row of the
/// last of them.
pub(crate) fn client_lanes(
    history: &[Entry],
    last: SimTime,
    columns: usize,
    folded: &BTreeSet<ClientId>,
) -> BTreeMap<ClientId, String> {
    let scale = Lanes::new(0, columns);
    let mut lanes: BTreeMap<ClientId, Vec<char>> = BTreeMap::new();
    let ended: Lookup<_, SimTime> = history
        .iter()
        .filter_map(|e| {
            if let EntryKind::Info { op, .. } = &e.what {
                Some((*op, e.t))
            } else {
                None
            }
        })
        .collect();
    for op in View::new(history).ops() {
        let shared = folded.last().filter(|_| folded.contains(&op.client));
        let client = *shared.unwrap_or(&op.client);
        let lane = lanes.entry(client).or_insert_with(|| vec![' '; columns]);
        let (at, mark) = match op.end {
            OpEnd::Ok(at, _) => (at, '█'),
            OpEnd::Fail(at) => (at, '!'),
            OpEnd::Open => (ended.get(&op.id).copied().unwrap_or(last), '?'),
        };
        let [from, to] = [op.invoked, at].map(|at| scale.column(at.0, 0, last.0));
        lane[from..to]
            .iter_mut()
            .filter(|c| **c == ' ')
            .for_each(|c| *c = '─');
        // Each column shows its worst outcome.
        let rank = |c: char| " ─█!?".chars().position(|r| r == c);
        if rank(mark) > rank(lane[to]) {
            lane[to] = mark;
        }
    }
    lanes
        .into_iter()
        .map(|(client, lane)| (client, lane.into_iter().collect()))
        .collect_map()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lanes_show_brief_leaders_and_state_from_before_the_window() {
        let entry = |ms: u64, node, observation| Entry {
            t: SimTime(ms * 1_000_000),
            what: EntryKind::Node {
                node: NodeId(node),
                saw: observation,
            },
        };
        let role = |role| Observation::Role {
            term: 1,
            role,
            leader: None,
        };
        let history = [
            entry(10, 1, role(Role::Leader)),
            entry(20, 3, role(Role::Leader)),
            entry(40, 3, role(Role::Follower)),
            entry(50, 2, role(Role::Candidate)),
            entry(501, 2, role(Role::Leader)),
            entry(502, 2, role(Role::Follower)),
            entry(700, 1, Observation::Stopped),
            entry(900, 2, Observation::Stopped),
            entry(1200, 2, role(Role::Leader)),
        ];
        let drawn = |candidate| {
            let lanes = node_lanes(
                &history,
                (SimTime(100_000_000), SimTime(1_100_000_000)),
                11,
                candidate,
            );
            lanes
                .into_iter()
                .map(|(node, lane)| format!("{node} {lane}"))
                .collect::<Vec<_>>()
        };
        assert_eq!(
            drawn('C'),
            ["n1 LLLLLLxxxxx", "n2 CCCCL···xxx", "n3 ···········"]
        );
        assert_eq!(
            drawn('·'),
            ["n1 LLLLLLxxxxx", "n2 ····L···xxx", "n3 ···········"]
        );
    }
}
