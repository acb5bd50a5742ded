//! The messages in which a node reports its state to peers and clients in a consensus protocol.

use crate::NodeId;
use serde::{Deserialize, Serialize};
use std::fmt;

/// The term and the index of a log entry. A more up-to-date log ends with a greater one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct LogPosition {
    /// The term of the leader that created the entry.
    pub term: u64,
    /// The entry's log index.
    pub index: u64,
}

impl fmt::Display for LogPosition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "index {} of term {}", self.index, self.term)
    }
}

/// A message on which its receiver relies. A node need not record one that its earlier observations
/// already justify, so a correct node records few.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ConsensusMessage {
    /// A candidate requests a vote.
    VoteRequest {
        /// The term of the election.
        term: u64,
        /// The end of the log that the candidate claims to have.
        last: LogPosition,
    },
    /// A voter grants a request.
    VoteGrant {
        /// The term of the election.
        term: u64,
        /// The node that gets the vote.
        candidate: NodeId,
        /// The end of the log that the candidate has claimed, unless that log is empty.
        last: Option<LogPosition>,
    },
    /// A follower reports to its leader that it stores the log up to an entry.
    Acknowledgement {
        /// The last entry that the follower acknowledges.
        last: LogPosition,
    },
    /// A leader announces to a follower that the log is committed up to an entry.
    Commit {
        /// The leader's term.
        term: u64,
        /// The last entry that the leader calls committed.
        last: LogPosition,
    },
    /// A leader lets a linearizable read proceed once an index is applied.
    ReadIndex {
        /// The leader's term.
        term: u64,
        /// The index that the read must observe.
        index: u64,
        /// The highest index that any node had applied when the request reached the leader.
        applied: u64,
        /// True if the read began earlier, on the node that has forwarded it.
        is_forwarded: bool,
    },
}

impl ConsensusMessage {
    /// Returns the log index about which the sender makes a statement.
    pub fn index(&self) -> Option<u64> {
        match self {
            ConsensusMessage::VoteRequest { last, .. }
            | ConsensusMessage::Acknowledgement { last }
            | ConsensusMessage::Commit { last, .. } => Some(last.index),
            ConsensusMessage::ReadIndex { index, .. } => Some(*index),
            ConsensusMessage::VoteGrant { .. } => None,
        }
    }
}

/// Writes a phrase that follows the sender's name.
impl fmt::Display for ConsensusMessage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ConsensusMessage::VoteRequest { term, last } => {
                write!(
                    f,
                    "requests votes in term {term} for a log that ends at {last}"
                )
            }
            ConsensusMessage::VoteGrant {
                term, candidate, ..
            } => write!(f, "grants its vote to {candidate} in term {term}"),
            ConsensusMessage::Acknowledgement { last } => {
                write!(f, "acknowledges its log up to {last}")
            }
            ConsensusMessage::Commit { term, last } => {
                write!(
                    f,
                    "announces, as leader of term {term}, that {last} is committed"
                )
            }
            ConsensusMessage::ReadIndex { term, index, .. } => {
                write!(
                    f,
                    "allows, as leader of term {term}, a read at index {index}"
                )
            }
        }
    }
}
