//! Cluster membership requests and responses.

use serde::{Deserialize, Serialize};
use std::fmt;

/// A cluster member's id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct MemberId(pub u64);

impl fmt::Display for MemberId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:x}", self.0)
    }
}

/// A membership request.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum MemberOp {
    /// Lists all members, linearizably.
    List,
    /// Adds a non-voting member.
    AddLearner {
        /// The new member's peer URL.
        url: String,
    },
    /// Promotes a learner to a voter.
    Promote {
        /// The member to promote.
        member: MemberId,
    },
    /// Removes a member from the cluster.
    Remove {
        /// The member to remove.
        member: MemberId,
    },
}

impl MemberOp {
    /// Returns whether this request can change the membership.
    pub fn may_write(&self) -> bool {
        !matches!(self, MemberOp::List)
    }
}

impl fmt::Display for MemberOp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            MemberOp::List => f.write_str("list the members"),
            MemberOp::AddLearner { url } => write!(f, "add a learner at {url}"),
            MemberOp::Promote { member } => write!(f, "promote member {member}"),
            MemberOp::Remove { member } => write!(f, "remove member {member}"),
        }
    }
}

/// An entry of a member list.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct MemberInfo {
    /// The member's id.
    pub member: MemberId,
    /// Whether the member is a learner, which does not vote.
    pub learner: bool,
}

/// A response to a membership request.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum MemberOutput {
    /// The member list.
    Members {
        /// All members of the cluster.
        members: Vec<MemberInfo>,
    },
    /// The learner was added.
    Added {
        /// The new member's id.
        member: MemberId,
    },
    /// The learner was promoted.
    Promoted,
    /// The member was removed.
    Removed,
}

impl fmt::Display for MemberOutput {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            MemberOutput::Members { members } => {
                let show = |m: &MemberInfo| {
                    format!("{}{}", m.member, if m.learner { " (learner)" } else { "" })
                };
                f.write_str(&members.iter().map(show).collect::<Vec<_>>().join(", "))
            }
            MemberOutput::Added { member } => write!(f, "member {member}"),
            MemberOutput::Promoted => f.write_str("promoted"),
            MemberOutput::Removed => f.write_str("removed"),
        }
    }
}
