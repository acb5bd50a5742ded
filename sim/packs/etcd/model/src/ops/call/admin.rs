//! Membership and maintenance requests, and the parts of their responses.

use super::list;
use crate::ops::MemberId;
use serde::{Deserialize, Serialize};
use std::fmt;

/// A request to etcd's Cluster or Maintenance service.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum AdminRequest {
    /// Lists the members.
    List {
        /// Whether the list must be up to date.
        linearizable: bool,
    },
    /// Adds a member.
    Add {
        /// The member's peer URLs.
        urls: Vec<String>,
        /// Whether the member is a learner.
        learner: bool,
    },
    /// Changes a member's peer URLs.
    Update {
        /// The member.
        member: MemberId,
        /// The new URLs.
        urls: Vec<String>,
    },
    /// Promotes a learner.
    Promote {
        /// The member.
        member: MemberId,
    },
    /// Removes a member.
    Remove {
        /// The member.
        member: MemberId,
    },
    /// Queries a node's status.
    Status,
    /// Hashes a node's whole store.
    Hash,
    /// Hashes a node's keys up to a revision.
    HashKv {
        /// The revision, or 0 for the current one.
        revision: u64,
    },
    /// Lists the alarms, or clears a member's `NOSPACE` alarm.
    Alarm {
        /// The member whose alarm to clear, or `None` to list the alarms.
        clear: Option<MemberId>,
    },
    /// Defragments a node's store.
    Defragment,
    /// Downloads a snapshot of a node's store.
    Snapshot,
    /// Transfers leadership.
    MoveLeader {
        /// The new leader.
        target: MemberId,
    },
}

impl AdminRequest {
    /// Returns whether this request can change the membership or the leader.
    pub fn may_write(&self) -> bool {
        matches!(
            self,
            AdminRequest::Add { .. }
                | AdminRequest::Update { .. }
                | AdminRequest::Promote { .. }
                | AdminRequest::Remove { .. }
                | AdminRequest::MoveLeader { .. }
        )
    }
}

/// A member with all of its fields.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Member {
    /// The member's id.
    pub id: MemberId,
    /// The member's name, which is empty until it has started.
    pub name: String,
    /// The URLs at which other members reach it.
    pub peer_urls: Vec<String>,
    /// The URLs at which clients reach it, which are empty until it has started.
    pub client_urls: Vec<String>,
    /// Whether the member is a learner.
    pub learner: bool,
    /// Whether the client knows from a peer URL that the member is a node of the run, which faults
    /// may add and remove.
    pub is_node: bool,
}

/// The response to a status request.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct NodeStatus {
    /// The server's version.
    pub version: String,
    /// The size of the store, in bytes.
    pub db_size: i64,
    /// The part of `db_size` that holds data.
    pub db_size_in_use: i64,
    /// The leader's member id, or 0 if the node knows of no leader.
    pub leader: u64,
    /// The node's Raft term.
    pub term: u64,
    /// The node's Raft log index.
    pub index: u64,
    /// The index of the last applied entry.
    pub applied: u64,
    /// The node's alarms and other errors.
    pub errors: Vec<String>,
    /// Whether the node is a learner.
    pub learner: bool,
}

impl fmt::Display for Member {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let role = if self.learner { " (learner)" } else { "" };
        write!(f, "{}{role} at {}", self.id, self.peer_urls.join(" and "))
    }
}

impl fmt::Display for AdminRequest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        use AdminRequest as R;
        match self {
            R::List { linearizable: true } => f.write_str("list the members"),
            R::List { .. } => f.write_str("list the members serializably"),
            R::Add { urls, learner } => {
                let role = if *learner { "learner" } else { "voter" };
                write!(f, "add a {role} at [{}]", list(urls))
            }
            R::Update { member, urls } => write!(f, "move member {member} to [{}]", list(urls)),
            R::Promote { member } => write!(f, "promote member {member}"),
            R::Remove { member } => write!(f, "remove member {member}"),
            R::Status => f.write_str("status"),
            R::Hash => f.write_str("hash the store"),
            R::HashKv { revision } => write!(f, "hash the keys at revision {revision}"),
            R::Alarm { clear: None } => f.write_str("list the alarms"),
            R::Alarm { clear: Some(id) } => write!(f, "clear the alarm of member {id}"),
            R::Defragment => f.write_str("defragment"),
            R::Snapshot => f.write_str("download a snapshot"),
            R::MoveLeader { target } => write!(f, "transfer leadership to member {target}"),
        }
    }
}
