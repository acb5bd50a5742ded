//! The state of the nodes at one moment, read directly from the simulation. It is not part of the
//! history.

use crate::NodeId;
use serde::Serialize;
use std::collections::BTreeMap;

/// The state of all nodes at one point in a run.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct ProbedState {
    /// The state that each running node's service reports.
    pub services: BTreeMap<NodeId, serde_json::Value>,
    /// For each node, a map from the path of each file that a power loss could change now to the
    /// file's number of unsynced bytes.
    pub not_durable: BTreeMap<NodeId, BTreeMap<String, usize>>,
}
