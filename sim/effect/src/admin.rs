//! The administrative requests that faults send to nodes.

use squall_history::NodeId;
use std::fmt;

/// An administrative request to a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Admin {
    /// Transfers the leadership, if the receiving node is the leader.
    TransferLeader {
        /// The new leader.
        to: NodeId,
    },
    /// Discards old revisions of the store.
    Compact {
        /// The number of recent revisions to keep.
        keep: u64,
    },
    /// Writes a snapshot now.
    Snapshot,
    /// Releases the store's unused space.
    Defragment,
    /// Adds a member to the cluster. It becomes a voter once it has caught up with the log.
    AddMember {
        /// The node to add.
        node: NodeId,
    },
    /// Adds a member that replicates the log but is never promoted to a voter.
    AddLearner {
        /// The node to add.
        node: NodeId,
    },
    /// Promotes a learner to a voter.
    Promote {
        /// The learner.
        node: NodeId,
    },
    /// Removes a member.
    RemoveMember {
        /// The node to remove.
        node: NodeId,
    },
    /// Moves a shard to another replica group.
    MoveShard {
        /// A key of the shard to move, or `None` for a random shard that holds keys.
        key: Option<String>,
        /// The destination group, or `None` for a random other group.
        to: Option<u64>,
        /// The seed for choosing the shard and the destination if `key` or `to` is `None`.
        seed: u64,
    },
}

impl fmt::Display for Admin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Admin::TransferLeader { to } => write!(f, "transfer the leadership to {to}"),
            Admin::Compact { keep } => write!(f, "compact, keep {keep} revisions"),
            Admin::Snapshot => f.write_str("take a snapshot"),
            Admin::Defragment => f.write_str("defragment"),
            Admin::AddMember { node } => write!(f, "add member {node}"),
            Admin::AddLearner { node } => write!(f, "add {node} as a learner"),
            Admin::Promote { node } => write!(f, "promote {node} to a voter"),
            Admin::RemoveMember { node } => write!(f, "remove member {node}"),
            Admin::MoveShard { key, to, .. } => {
                let which = key
                    .as_ref()
                    .map_or("a shard".to_string(), |key| format!("the shard of {key}"));
                write!(
                    f,
                    "move {which} to {}",
                    to.map_or("another group".to_string(), |to| format!("group {to}"))
                )
            }
        }
    }
}

/// The reason why an administrative request has not succeeded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AdminError {
    /// The node rejected the request, with this message.
    Rejected(String),
    /// The node accepted the request, but the change did not happen in time.
    TimedOut,
}

impl From<String> for AdminError {
    fn from(message: String) -> AdminError {
        AdminError::Rejected(message)
    }
}
