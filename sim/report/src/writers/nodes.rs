//! The `nodes` format: a log for each node, with the events observed on it and the faults that
//! affected it.

use super::{Format, SavedFiles, nodes_of};
use crate::{RunReport, node_log::node_log};
use squall_history::Entry;
use squall_wire::TraceEvent;

pub(super) const FORMAT: Format = Format {
    for_people: true,
    run: Some(|report, history| write(report, history, &[])),
    saved_files: SavedFiles::EachNode(
        "one node's events, the faults that hit it and, for a binary, its output",
    ),
    ..Format::new("nodes", "each node's events and the faults that hit it")
};

pub(super) fn write(report: &RunReport, history: &[Entry], output: &[TraceEvent]) -> String {
    let nodes = nodes_of(report, history).into_iter();
    nodes
        .map(|id| format!("{id}\n{}", node_log(history, output, id)))
        .collect::<Vec<_>>()
        .join("\n")
}
