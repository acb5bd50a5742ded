//! The `nodes` format: a log for each node, with the events observed on it and the faults that
//! affected it.

use super::{Format, SavedFiles, nodes_of};
use crate::{RunReport, node_log::node_log};
use squall_history::Entry;

pub(super) const FORMAT: Format = Format {
    for_people: true,
    run: Some(write),
    saved_files: SavedFiles::EachNode(node_log, "one node's events and the faults that hit it"),
    ..Format::new("nodes", "each node's events and the faults that hit it")
};

fn write(report: &RunReport, history: &[Entry]) -> String {
    let nodes = nodes_of(report, history).into_iter();
    nodes
        .map(|id| format!("{id}\n{}", node_log(history, id)))
        .collect::<Vec<_>>()
        .join("\n")
}
