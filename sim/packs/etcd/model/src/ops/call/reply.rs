//! The response to a [`Call`](super::Call).

use super::{Header, LeaderKey, Member, NodeStatus, StoredKey, WatchProgress, list};
use crate::ops::{LeaseId, MemberId};
use serde::{Deserialize, Serialize};
use std::fmt;

/// A response with all of its fields, or a rejection that depends on the service's state.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Reply {
    /// The response header. A rejection has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub header: Option<Header>,
    /// The other fields.
    pub body: Body,
}

/// The fields of a response other than its header.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Body {
    /// The response has no other fields.
    Done,
    /// The server rejected the request, which had no effect.
    Rejected {
        /// The error.
        reason: Rejection,
        /// The name of the gRPC status code.
        code: String,
    },
    /// The response to a lease grant.
    Granted {
        /// The lease's id.
        lease: LeaseId,
        /// The granted time to live, in seconds.
        ttl: i64,
        /// The response's `error` field.
        error: String,
    },
    /// The responses of a keep-alive stream.
    Renewed {
        /// Each response's lease and time to live, which is 0 if the lease does not exist.
        leases: Vec<(LeaseId, i64)>,
    },
    /// The response to a time-to-live query.
    TimeToLive {
        /// The lease's id.
        lease: LeaseId,
        /// The remaining time in seconds, or -1 if the lease does not exist.
        ttl: i64,
        /// The granted time to live in seconds, or 0 if the lease does not exist.
        granted_ttl: i64,
        /// The lease's keys.
        keys: Vec<String>,
    },
    /// The list of all leases.
    Leases {
        /// Their ids.
        leases: Vec<LeaseId>,
    },
    /// The keys that were read, or the previous state of the keys that were written or deleted.
    Keys {
        /// The keys, sorted.
        keys: Vec<StoredKey>,
    },
    /// A `Lock` or `Campaign` call returned.
    Acquired {
        /// The key of the client's entry in the queue.
        key: String,
        /// The entry, if the call was `Campaign`.
        leader: Option<LeaderKey>,
    },
    /// A `Lock` or `Campaign` call is still waiting. The header is that of the last read.
    Waiting {
        /// The round's keys, read from the node that serves the call.
        keys: Vec<StoredKey>,
        /// The number of reads that found the call's key at the head of its queue.
        reads_at_head: u32,
    },
    /// A session was opened.
    Session {
        /// The session's id.
        session: u64,
    },
    /// A period on a watch stream has ended.
    Watched(WatchProgress),
    /// The response to a membership request.
    Members {
        /// The new member, if the request added one.
        added: Option<Member>,
        /// All members.
        members: Vec<Member>,
    },
    /// The response to a status request.
    Status(NodeStatus),
    /// The response to `Hash` or `HashKV`.
    Hash {
        /// The hash.
        hash: u32,
        /// The store's compaction revision. It is 0 for `Hash`.
        compacted: i64,
    },
    /// The response to an alarm request.
    Alarms {
        /// Each alarm's member and type.
        alarms: Vec<(MemberId, i32)>,
    },
    /// A snapshot was downloaded.
    Snapshot {
        /// Each message's number of bytes, and the number that it reported as remaining.
        chunks: Vec<(u64, u64)>,
        /// Whether the last message is the SHA-256 hash of the others.
        checksum_matches: bool,
    },
}

/// The reason for which a server rejected a request.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Rejection {
    /// The lease does not exist.
    LeaseNotFound,
    /// A lease with this id exists.
    LeaseExists,
    /// The time to live is above the maximum.
    TtlTooLarge,
    /// A put keeps the value or the lease of a key that does not exist.
    KeyNotFound,
    /// The entry of a waiting call was deleted.
    EntryDeleted,
    /// The entry is not in the election.
    NotElected,
    /// The election has no candidates.
    NoCandidate,
    /// The request has no leader key.
    NoLeaderKey,
    /// The session was evicted or never opened.
    SessionNotFound,
    /// The client has acknowledged the response to this request.
    Acknowledged,
    /// The session metadata is malformed.
    InvalidMark,
    /// The member does not exist.
    MemberNotFound,
    /// Another member has one of the peer URLs.
    UrlExists,
    /// The peer URLs are missing or malformed.
    InvalidUrls,
    /// The cluster cannot have another learner.
    TooManyLearners,
    /// The member is not a learner.
    NotLearner,
    /// The learner has not caught up.
    LearnerNotReady,
    /// The member cannot become the leader.
    BadTransferee,
    /// The revision has been compacted.
    Compacted,
    /// The node has not reached the revision.
    FutureRevision,
    /// The request is invalid for another reason, which has this message.
    Other(String),
}

impl Rejection {
    /// Returns the name of the gRPC status code that etcd uses for this error. The lock and
    /// election services use `unknown` for all errors.
    pub fn code(&self) -> Option<&'static str> {
        use Rejection as R;
        Some(match self {
            R::LeaseNotFound | R::SessionNotFound | R::MemberNotFound => "not-found",
            R::TtlTooLarge | R::Compacted | R::FutureRevision => "out-of-range",
            R::KeyNotFound | R::Acknowledged | R::InvalidMark | R::InvalidUrls => {
                "invalid-argument"
            }
            R::EntryDeleted | R::NotElected | R::NoCandidate | R::NoLeaderKey => "unknown",
            R::LeaseExists
            | R::UrlExists
            | R::TooManyLearners
            | R::NotLearner
            | R::LearnerNotReady
            | R::BadTransferee => "failed-precondition",
            R::Other(_) => return None,
        })
    }
}

impl fmt::Display for Rejection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        use Rejection as R;
        f.write_str(match self {
            R::LeaseNotFound => "lease not found",
            R::LeaseExists => "lease already exists",
            R::TtlTooLarge => "TTL too large",
            R::KeyNotFound => "key not found",
            R::EntryDeleted => "queue entry deleted",
            R::NotElected => "not the election's leader",
            R::NoCandidate => "the election has no leader",
            R::NoLeaderKey => "no leader key",
            R::SessionNotFound => "session not found",
            R::Acknowledged => "response already acknowledged",
            R::InvalidMark => "invalid session metadata",
            R::MemberNotFound => "member not found",
            R::UrlExists => "peer URL already exists",
            R::InvalidUrls => "invalid peer URLs",
            R::TooManyLearners => "too many learners",
            R::NotLearner => "not a learner",
            R::LearnerNotReady => "learner not in sync",
            R::BadTransferee => "bad leader transferee",
            R::Compacted => "revision compacted",
            R::FutureRevision => "future revision",
            R::Other(message) => message,
        })
    }
}

impl fmt::Display for Reply {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.body {
            Body::Done => f.write_str("ok"),
            Body::Rejected { reason, .. } => write!(f, "rejected: {reason}"),
            Body::Granted { lease, ttl, error } if error.is_empty() => {
                write!(f, "lease {lease}, {ttl} s")
            }
            Body::Granted { lease, error, .. } => write!(f, "lease {lease}, error: {error}"),
            Body::Renewed { leases } => {
                let renewals = leases.iter().map(|(id, ttl)| format!("{id} for {ttl} s"));
                write!(f, "renewed {}", list(renewals))
            }
            Body::TimeToLive {
                lease,
                ttl,
                granted_ttl,
                keys,
            } => write!(
                f,
                "lease {lease}, {ttl} s of {granted_ttl} s left, keys [{}]",
                list(keys)
            ),
            Body::Leases { leases } => write!(f, "leases [{}]", list(leases)),
            Body::Keys { keys } => write!(f, "{{{}}}", list(keys)),
            Body::Acquired { key, leader: None } => write!(f, "held as {key}"),
            Body::Acquired {
                key,
                leader: Some(leader),
            } => write!(
                f,
                "elected in {} as {key} (created {}, lease {})",
                leader.name, leader.revision, leader.lease
            ),
            Body::Waiting { keys, .. } => write!(f, "waiting, with {{{}}}", list(keys)),
            Body::Session { session } => write!(f, "session {session}"),
            Body::Watched(progress) => write!(
                f,
                "{} watches running at revision {}",
                progress.running.len(),
                progress.revision
            ),
            Body::Members { added, members } => {
                if let Some(added) = added {
                    write!(f, "added {added}; ")?;
                }
                write!(f, "members [{}]", list(members))
            }
            Body::Status(status) => write!(
                f,
                "leader {:x} in term {}, index {}, applied {}",
                status.leader, status.term, status.index, status.applied
            ),
            Body::Hash { hash, compacted } => write!(f, "hash {hash:08x}, compacted {compacted}"),
            Body::Alarms { alarms } => write!(f, "{} alarms", alarms.len()),
            Body::Snapshot { chunks, .. } => write!(f, "a snapshot in {} chunks", chunks.len()),
        }
    }
}
