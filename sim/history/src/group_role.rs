//! Selects nodes by their role in one replica group.

use crate::NodeId;
use std::fmt;

/// One of the replica groups of a cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ReplicaGroup {
    /// The group with this number. Group 0 is the only one of a cluster without shards.
    Number(u64),
    /// The group that serves this key or, while its shard moves, has last served it.
    OfKey(&'static str),
}

impl ReplicaGroup {
    /// The group to which the target `leader` and the events of leadership refer.
    pub const FIRST: ReplicaGroup = ReplicaGroup::Number(0);
}

/// The leader or the followers of a replica group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GroupRole {
    /// The winner of the group's latest election, if it still runs.
    Leader(ReplicaGroup),
    /// All other nodes, if the group has such a leader.
    Followers(ReplicaGroup),
}

impl GroupRole {
    /// Returns the group.
    pub fn group(self) -> ReplicaGroup {
        match self {
            GroupRole::Leader(group) | GroupRole::Followers(group) => group,
        }
    }

    /// Returns the key with which a scenario selects the role.
    pub fn key(self) -> &'static str {
        match self {
            GroupRole::Leader(_) => "leader_of",
            GroupRole::Followers(_) => "followers_of",
        }
    }

    /// Returns whether `node` has the role while the group has this `leader`.
    pub fn includes(self, node: NodeId, leader: Option<NodeId>) -> bool {
        match self {
            GroupRole::Leader(_) => leader == Some(node),
            GroupRole::Followers(_) => leader.is_some_and(|leader| leader != node),
        }
    }
}

impl fmt::Display for GroupRole {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let role = self.key();
        match self.group() {
            ReplicaGroup::Number(number) => write!(f, "{{ {role}: {number} }}"),
            ReplicaGroup::OfKey(key) => write!(f, "{{ {role}: {{ key: {key} }} }}"),
        }
    }
}
