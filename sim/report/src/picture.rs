//! Draws a violation as a text timeline. The timeline shows the faults and the operations that
//! prove the violation. If there are no such operations, it shows the nodes' states instead.
//!
//! ```text
//!                           12.301s                                    14.377s
//!   c1  put k3 = c1-88      ├──┤                                              n1: ok
//!   c2  get k3                      ├─────┤                                   n3: c1-80
//!   partition-2                ████████████████████
//! ```

use crate::{
    RunReport,
    bands::{bands, draw_bands},
    chart::sorted_violations,
    names::NodeNames,
    plain::{flat, one_line, printable},
    replicas::{Storyboard, replay, storyboard_text},
    states::{labelled, node_lanes},
    values::response,
};
use squall_history::{CompletedOp, Entry, OpEnd, SimTime, View, target_nodes};
use squall_judge::Witness;
use squall_linear::Lanes;
use std::time::Duration;

/// The widths, in characters, of a timeline's three parts: the row names, the time axis and the
/// notes.
#[derive(Clone, Copy)]
struct Widths {
    names: usize,
    columns: usize,
    /// The width of the notes on the right.
    notes: usize,
}

impl Widths {
    /// The widths for a wide terminal or a file.
    const WIDE: Widths = Widths {
        names: 26,
        columns: 56,
        notes: 400,
    };

    /// Returns the widths that fit a terminal with the given number of columns.
    fn of(terminal: Option<usize>) -> Widths {
        let Some(columns) = terminal.filter(|columns| *columns < 110) else {
            return Widths::WIDE;
        };
        let (names, notes) = ((columns / 4).max(10), (columns / 4).max(10));
        Widths {
            names,
            columns: columns.saturating_sub(names + notes + 6).max(20),
            notes,
        }
    }
}

const OPS_MAX: usize = 30;
const BANDS_MAX: usize = 12;

/// Draws the witness's operations or, if it has none, the nodes' states before the violation.
pub(crate) fn picture(
    history: &[Entry],
    witness: &Witness,
    terminal: Option<usize>,
    names: &NodeNames,
) -> Option<String> {
    let widths = Widths::of(terminal);
    if witness.ops.is_empty() {
        Some(nodes(history, witness.at, widths, names))
    } else {
        operations(history, witness, widths, names)
    }
}

/// Draws the nodes' replicated logs at the steps around a violation. Returns `None` unless `witness`
/// cites a step in a log, or nodes have committed different entries.
pub fn logs_picture(history: &[Entry], witness: &Witness) -> Option<String> {
    let board = Storyboard::of(&replay(history), &[witness]).filter(|it| it.is_evidence)?;
    Some(printable(&storyboard_text(
        &board,
        None,
        &NodeNames::default(),
    )))
}

/// Like [`logs_picture`], for the violation of `report` that the logs explain best.
pub(crate) fn named_logs_picture(
    report: &RunReport,
    history: &[Entry],
    names: &NodeNames,
) -> Option<String> {
    let witnesses = Vec::from_iter(sorted_violations(report).into_iter().map(|it| it.1));
    if witnesses.is_empty() {
        return None;
    }
    let board = Storyboard::of(&replay(history), &witnesses).filter(|it| it.is_evidence)?;
    Some(storyboard_text(&board, report.columns, names))
}

/// The length of the period shown before a violation.
const BEFORE: Duration = Duration::from_secs(2);

/// Creates an empty timeline with its time axis.
fn lanes(first: SimTime, last: SimTime, widths: Widths) -> Lanes {
    let mut lanes = Lanes::new(widths.names, widths.columns);
    lanes.axis(&first.to_string(), &last.to_string());
    lanes
}

/// Draws the nodes' roles and the faults before `at`, followed by a table of the nodes' states.
fn nodes(history: &[Entry], at: SimTime, widths: Widths, names: &NodeNames) -> String {
    let first = SimTime(at.0.saturating_sub(BEFORE.as_nanos() as u64));
    let last = at.max(first + Duration::from_millis(1));
    let mut lanes = lanes(first, last, widths);
    let states = node_lanes(history, (first, last), widths.columns, 'C');
    for (label, lane, note) in labelled(states, history, (first, last), names) {
        lanes.lane(&label, &lane, &one_line(&note, widths.notes));
    }
    draw_bands(
        &mut lanes,
        history,
        (first, last),
        BANDS_MAX,
        widths.notes.min(26),
        names,
    );
    let drawn = lanes.text();
    format!(
        "{drawn}\n  L leader   C candidate   · running   x down\n\n{}\n",
        crate::moment::node_table(history, at, names)
    )
}

fn operations(
    history: &[Entry],
    witness: &Witness,
    widths: Widths,
    names: &NodeNames,
) -> Option<String> {
    let ops: Vec<CompletedOp> = View::new(history)
        .ops()
        .iter()
        .filter(|op| witness.ops.contains(&op.id))
        .cloned()
        .collect();
    let first = ops.iter().map(|op| op.invoked).min()?;
    let ended = |op: &CompletedOp| {
        if let OpEnd::Ok(at, _) | OpEnd::Fail(at) = op.end {
            at
        } else {
            SimTime(0)
        }
    };
    let last = ops
        .iter()
        .map(ended)
        .max()?
        .max(witness.at)
        .max(first + Duration::from_millis(1));

    // Widen the window to include a fault that ended just before, because it is often the trigger.
    let before = SimTime(first.0.saturating_sub((last.0 - first.0) / 10));
    let first = if bands(history, before, first)
        .iter()
        .any(|(_, _, _, to)| *to < first)
    {
        before
    } else {
        first
    };

    let mut lanes = lanes(first, last, widths);
    let (targets, cited) = (target_nodes(history), Vec::from_iter(&ops));
    for op in ops.iter().take(OPS_MAX) {
        let (to, response) = match &op.end {
            OpEnd::Ok(at, output) => (*at, response(op, output, &cited)),
            OpEnd::Fail(at) => (*at, "failed".to_string()),
            OpEnd::Open => (last, "unknown outcome".to_string()),
        };
        let [from, to] = [op.invoked, to].map(|at| lanes.column(at.0, first.0, last.0));
        let bar = lanes.bar(from, to, op.end == OpEnd::Open);
        // The node that responded, or else the last one that was tried.
        let by = targets
            .get(&op.id)
            .map_or(String::new(), |node| format!("{}: ", names.name(node)));
        lanes.lane(
            &flat(&format!("{} {}", op.client, op.ask)),
            &bar,
            &one_line(&format!("{by}{response}"), widths.notes),
        );
    }
    lanes.more(ops.len().saturating_sub(OPS_MAX), "operations");
    draw_bands(
        &mut lanes,
        history,
        (first, last),
        BANDS_MAX,
        widths.notes.min(26),
        names,
    );
    Some(lanes.text())
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_history::{EntryKind, NodeId, Observation, Role};

    #[test]
    fn the_nodes_before_a_violation_are_drawn_however_close_their_changes_are() {
        let role = |ms: u64, node, role| Entry {
            t: SimTime(ms * 1_000_000),
            what: EntryKind::Node {
                node: NodeId(node),
                saw: Observation::Role {
                    term: 2,
                    role,
                    leader: None,
                },
            },
        };
        let history = [
            role(100, 1, Role::Follower),
            role(3_000, 2, Role::Candidate),
            role(3_001, 2, Role::Leader),
            role(3_990, 1, Role::Candidate),
            role(3_999, 1, Role::Leader),
            role(4_000, 2, Role::Follower),
        ];
        let shown = nodes(
            &history,
            SimTime(4_000_000_000),
            Widths::WIDE,
            &NodeNames::default(),
        );
        let lanes: Vec<&str> = shown.lines().skip(1).take(2).collect();
        assert!(
            lanes[0].starts_with("  n1") && lanes[0].contains("·····") && lanes[0].ends_with('L'),
            "{shown}"
        );
        assert!(
            lanes[1].starts_with("  n2") && lanes[1].contains("LLLLL"),
            "{shown}"
        );
        assert!(
            shown.contains("n1     ") && shown.contains("leader"),
            "{shown}"
        );
    }
}
