//! Lease requests and responses.

use serde::{Deserialize, Serialize};
use std::fmt;

/// A server may raise a shorter time to live than this to its minimum, in seconds.
pub(crate) const MAX_MINIMUM_TTL: u64 = 60;

/// A lease's id, which the server assigns.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct LeaseId(pub i64);

impl fmt::Display for LeaseId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:x}", self.0)
    }
}

/// A lease request.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum LeaseOp {
    /// Grants a new lease.
    Grant {
        /// The time to live, in seconds.
        ttl: u64,
        /// Whether the client renews the lease in the background, as etcd's client library does.
        /// Renewals stop when the lease is revoked or expires, or when the client exits.
        keep: bool,
    },
    /// Renews a lease once.
    KeepAlive {
        /// The lease to renew.
        lease: LeaseId,
    },
    /// Revokes a lease and deletes its keys.
    Revoke {
        /// The lease to revoke.
        lease: LeaseId,
    },
    /// Queries a lease's remaining time to live and its keys.
    TimeLeft {
        /// The lease to query.
        lease: LeaseId,
    },
    /// Writes a key that is deleted when the lease ends.
    Attach {
        /// The lease to attach the key to.
        lease: LeaseId,
        /// The key to write.
        key: String,
        /// The value to write.
        value: String,
    },
}

impl LeaseOp {
    /// Returns the lease that this request refers to, or `None` for a grant.
    pub fn lease(&self) -> Option<LeaseId> {
        match self {
            LeaseOp::Grant { .. } => None,
            LeaseOp::KeepAlive { lease }
            | LeaseOp::Revoke { lease }
            | LeaseOp::TimeLeft { lease }
            | LeaseOp::Attach { lease, .. } => Some(*lease),
        }
    }

    /// Returns as much of a `granted` time to live as this request can explain.
    pub fn possible_ttl(&self, granted: u64) -> u64 {
        let requested = match self {
            LeaseOp::Grant { ttl, .. } => *ttl,
            _ => 0,
        };
        granted.min(requested.max(MAX_MINIMUM_TTL))
    }

    /// Returns whether this request can change the service's state.
    pub fn may_write(&self) -> bool {
        !matches!(self, LeaseOp::TimeLeft { .. })
    }
}

impl fmt::Display for LeaseOp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            LeaseOp::Grant { ttl, keep: false } => write!(f, "grant a lease of {ttl} s"),
            LeaseOp::Grant { ttl, keep: true } => {
                write!(f, "grant a lease of {ttl} s and keep it alive")
            }
            LeaseOp::KeepAlive { lease } => write!(f, "keep lease {lease} alive"),
            LeaseOp::Revoke { lease } => write!(f, "revoke lease {lease}"),
            LeaseOp::TimeLeft { lease } => write!(f, "time left of lease {lease}"),
            LeaseOp::Attach { lease, key, value } => {
                write!(f, "put {key} = {value} on lease {lease}")
            }
        }
    }
}

/// A response to a lease request.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum LeaseOutput {
    /// The lease was granted.
    Granted {
        /// The new lease's id.
        lease: LeaseId,
        /// The granted time to live, in seconds.
        ttl: u64,
    },
    /// The response to a keep-alive.
    Renewed {
        /// The new time to live in seconds, or 0 if the lease does not exist.
        ttl: u64,
    },
    /// The lease was revoked.
    Revoked,
    /// The response to a time-to-live query.
    Left {
        /// The remaining time in seconds, rounded down, or -1 if the lease does not exist.
        ttl: i64,
        /// The keys attached to the lease.
        keys: Vec<String>,
    },
    /// The key was written and attached to the lease.
    Attached,
}

impl fmt::Display for LeaseOutput {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            LeaseOutput::Granted { lease, ttl } => write!(f, "lease {lease}, {ttl} s"),
            LeaseOutput::Renewed { ttl: 0 } | LeaseOutput::Left { ttl: -1, .. } => {
                f.write_str("no such lease")
            }
            LeaseOutput::Renewed { ttl } => write!(f, "renewed for {ttl} s"),
            LeaseOutput::Revoked => f.write_str("revoked"),
            LeaseOutput::Left { ttl, keys } => {
                write!(f, "{ttl} s left, keys [{}]", keys.join(", "))
            }
            LeaseOutput::Attached => f.write_str("ok"),
        }
    }
}
