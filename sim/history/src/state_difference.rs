//! The difference between two replicas that have applied the same log entries.

use crate::NodeId;
use serde::{Deserialize, Serialize};
use std::fmt;

/// One value that differs between two replicas, or between two lives of one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StateDifference {
    /// The part of the state, such as `keys`, if the service names its parts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub part: Option<String>,
    /// The name of the value, such as `the number of keys`.
    pub name: String,
    /// The log index at which the replicas were compared.
    pub index: u64,
    /// The value that was reported first.
    pub earlier: ReplicaValue,
    /// The value that differs from it.
    pub later: ReplicaValue,
    /// True if the later value comes from a snapshot.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_from_snapshot: bool,
}

/// A value that a replica holds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplicaValue {
    /// The replica.
    pub node: NodeId,
    /// The value, as reports show it.
    pub value: String,
}

impl fmt::Display for StateDifference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let StateDifference {
            name,
            index,
            earlier,
            later,
            ..
        } = self;
        write!(
            f,
            "at index {index}, {name} was {} on {}, but is {} ",
            earlier.value, earlier.node, later.value
        )?;
        if self.is_from_snapshot {
            write!(f, "in the snapshot that {} loaded", later.node)
        } else if later.node == earlier.node {
            f.write_str("there after a restart")
        } else {
            write!(f, "on {}", later.node)
        }
    }
}
