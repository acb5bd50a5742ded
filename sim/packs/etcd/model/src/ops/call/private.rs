//! Requests about state that only one client uses.
//!
//! A client works in *rounds*. Each round has its own key prefix, leases, locks and sessions, so a
//! checker can predict every response from the round's earlier requests.

use super::list;
use crate::ops::{LeaseId, WaitQueueKind};
use serde::{Deserialize, Serialize};
use std::fmt;

/// The start of every round's key prefix.
pub const PRIVATE_PREFIX: &str = "private/";

/// The service that a round tests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Family {
    /// Leases and their keys.
    Lease,
    /// Locks and elections.
    Queue,
    /// Client sessions.
    Session,
}

impl Family {
    /// Returns the word that follows [`PRIVATE_PREFIX`] in the prefix of a round.
    pub fn as_str(self) -> &'static str {
        match self {
            Family::Lease => "lease",
            Family::Queue => "queue",
            Family::Session => "session",
        }
    }
}

/// A request of one round.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct PrivateCall {
    /// The round's key prefix, such as `private/lease/c1-2/`.
    pub prefix: String,
    /// The number of nodes to skip, counted from the client's current node.
    pub hop: u32,
    /// The request's place in a session, if it is sent in one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub session: Option<SessionMark>,
    /// The request.
    pub request: PrivateRequest,
}

impl PrivateCall {
    /// Returns the service that the round tests.
    pub fn family(&self) -> Family {
        let name = self.prefix.split('/').nth(1);
        [Family::Queue, Family::Session]
            .into_iter()
            .find(|family| name == Some(family.as_str()))
            .unwrap_or(Family::Lease)
    }
}

/// The metadata that places a request in a client session.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct SessionMark {
    /// The session's id.
    pub session: u64,
    /// The request's sequence number.
    pub sequence: u64,
    /// The client acknowledges the responses to all requests with a lower number than this.
    pub acknowledged: u64,
}

/// A candidate's entry in an election: etcd's `LeaderKey`.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct LeaderKey {
    /// The name of the election.
    pub name: String,
    /// The key of the entry.
    pub key: String,
    /// The key's create revision.
    pub revision: u64,
    /// The key's lease.
    pub lease: LeaseId,
}

/// A key with all of its fields: etcd's `KeyValue`.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct StoredKey {
    /// The key.
    pub key: String,
    /// The value.
    pub value: String,
    /// The key's lease, or 0.
    pub lease: LeaseId,
    /// The revision that created the key.
    pub created: u64,
    /// The revision that wrote the value.
    pub modified: u64,
    /// The number of writes since the key was created.
    pub version: u64,
}

/// Returns the key with which `lease` waits for the lock or election `name`.
pub fn queue_key(name: &str, lease: LeaseId) -> String {
    format!("{name}/{lease}")
}

/// The content of a [`PrivateCall`]. A lease or key that it names may no longer exist.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PrivateRequest {
    /// Grants a lease.
    Grant {
        /// The lease's id, or 0 to let the server choose one.
        lease: LeaseId,
        /// The requested time to live, in seconds.
        ttl: i64,
    },
    /// Revokes a lease.
    Revoke {
        /// The lease.
        lease: LeaseId,
    },
    /// Renews leases on one stream.
    KeepAlive {
        /// The leases, in the order of their requests.
        leases: Vec<LeaseId>,
    },
    /// Queries a lease.
    TimeToLive {
        /// The lease.
        lease: LeaseId,
        /// Whether the response lists the lease's keys.
        keys: bool,
    },
    /// Lists all leases.
    Leases,
    /// Writes a key, and returns its previous state.
    Put {
        /// The key.
        key: String,
        /// The new value, or `None` to keep the current one.
        value: Option<String>,
        /// The new lease, 0 to detach the key, or `None` to keep the current lease.
        lease: Option<LeaseId>,
    },
    /// Deletes keys, and returns their previous state.
    Delete {
        /// The key, or `None` for all keys of the round.
        key: Option<String>,
    },
    /// Reads all keys of the round.
    Read,
    /// Starts a `Lock` or `Campaign` call. If the call has to wait, it stays open for
    /// [`PrivateRequest::Await`].
    Acquire {
        /// The service to call.
        kind: WaitQueueKind,
        /// The name of the lock or election.
        name: String,
        /// The lease, or 0 to let the server grant one.
        lease: LeaseId,
        /// The candidate's value. Empty for a lock.
        value: String,
    },
    /// Checks whether an open `Lock` or `Campaign` call has returned.
    Await {
        /// The name of the lock or election.
        name: String,
        /// The call's lease.
        lease: LeaseId,
        /// Whether to cancel the call if it is still waiting.
        cancel: bool,
    },
    /// Releases a lock.
    Unlock {
        /// The key that the lock returned.
        key: String,
    },
    /// Changes a leader's value.
    Proclaim {
        /// The leader's entry. The server must reject `None`.
        leader: Option<LeaderKey>,
        /// The new value.
        value: String,
    },
    /// Leaves an election.
    Resign {
        /// The leader's entry. The server must reject `None`.
        leader: Option<LeaderKey>,
    },
    /// Queries the leader of an election.
    Leader {
        /// The name of the election.
        name: String,
        /// Whether to take the first response of `Observe` and drop the stream, instead of calling
        /// `Leader`.
        observe: bool,
    },
    /// Opens a client session.
    OpenSession,
}

impl PrivateRequest {
    /// Returns whether this request can change the service's state.
    pub fn may_write(&self) -> bool {
        !matches!(
            self,
            PrivateRequest::TimeToLive { .. }
                | PrivateRequest::Leases
                | PrivateRequest::Read
                | PrivateRequest::Leader { .. }
        )
    }
}

impl fmt::Display for StoredKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} = {} (lease {}, created {}, modified {}, version {})",
            self.key, self.value, self.lease, self.created, self.modified, self.version
        )
    }
}

impl fmt::Display for PrivateCall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        use PrivateRequest as R;
        let entry = |leader: &Option<LeaderKey>| match leader {
            Some(leader) => format!("{} (created {})", leader.key, leader.revision),
            None => "no leader key".to_string(),
        };
        match &self.request {
            R::Grant { lease, ttl } => write!(f, "grant lease {lease} for {ttl} s"),
            R::Revoke { lease } => write!(f, "revoke lease {lease}"),
            R::KeepAlive { leases } => write!(f, "keep leases {} alive", list(leases)),
            R::TimeToLive { lease, keys: false } => write!(f, "time left of lease {lease}"),
            R::TimeToLive { lease, .. } => write!(f, "time left and keys of lease {lease}"),
            R::Leases => f.write_str("list the leases"),
            R::Put { key, value, lease } => {
                let value = value.as_deref().unwrap_or("(unchanged)");
                let lease = lease.map_or("(unchanged)".to_string(), |lease| lease.to_string());
                write!(f, "put {key} = {value} on lease {lease}")
            }
            R::Delete { key: Some(key) } => write!(f, "delete {key}"),
            R::Delete { key: None } => write!(f, "delete {}*", self.prefix),
            R::Read => write!(f, "range {}*", self.prefix),
            R::Acquire {
                kind: WaitQueueKind::Lock,
                name,
                lease,
                ..
            } => write!(f, "lock {name} on lease {lease}"),
            R::Acquire {
                name, lease, value, ..
            } => write!(f, "campaign for {name} as {value} on lease {lease}"),
            R::Await {
                name,
                lease,
                cancel,
            } => {
                let verb = if *cancel { "cancel" } else { "continue" };
                write!(f, "{verb} the wait for {name} on lease {lease}")
            }
            R::Unlock { key } => write!(f, "unlock {key}"),
            R::Proclaim { leader, value } => write!(f, "proclaim {value} with {}", entry(leader)),
            R::Resign { leader } => write!(f, "resign with {}", entry(leader)),
            R::Leader {
                name,
                observe: false,
            } => write!(f, "leader of {name}"),
            R::Leader { name, .. } => write!(f, "observe {name} once"),
            R::OpenSession => f.write_str("open a session"),
        }?;
        self.session.map_or(Ok(()), |mark| {
            write!(
                f,
                " as request {} of session {}, acknowledging those below {}",
                mark.sequence, mark.session, mark.acknowledged
            )
        })
    }
}
