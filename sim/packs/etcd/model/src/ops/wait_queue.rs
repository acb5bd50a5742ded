//! Requests and responses for locks and elections.
//!
//! Both are wait queues of keys. The client with the oldest key holds the lock or leads the
//! election.

use super::LeaseId;
use serde::{Deserialize, Serialize};
use std::fmt;

/// The etcd service that manages a wait queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum WaitQueueKind {
    /// etcd's Lock service.
    Lock,
    /// etcd's Election service.
    Election,
}

/// A client's entry in a wait queue: a key attached to a lease.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Ticket {
    /// The key: `name/<lease in hex>`.
    pub key: String,
    /// The fencing token: the key's create revision, so later clients have higher tokens. It is 0
    /// if the key did not exist at the revision at which the server granted the lock.
    pub token: u64,
    /// The lease that the key is attached to.
    pub lease: LeaseId,
}

/// A request to a lock or an election.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum WaitQueueOp {
    /// Joins the wait queue and waits to reach its head: etcd's `Lock` or `Campaign`.
    Acquire {
        /// The service to call.
        kind: WaitQueueKind,
        /// The name of the lock or election.
        name: String,
        /// The lease to attach the queue entry to.
        lease: LeaseId,
        /// The candidate's value in an election. Empty for a lock.
        value: String,
        /// The maximum time to wait, in milliseconds.
        wait_ms: u64,
    },
    /// Writes the [`work_key`], which represents the resource that the lock protects.
    Work {
        /// The name of the lock or election.
        name: String,
        /// The queue entry with which the client believes that it holds the lock or leads the
        /// election.
        place: Ticket,
        /// The value to write.
        value: String,
        /// Whether the write is applied only if the client still holds the lock or leads the
        /// election.
        fenced: bool,
    },
    /// Changes the leader's value without a new election.
    Proclaim {
        /// The name of the election.
        name: String,
        /// The leader's entry in the wait queue.
        place: Ticket,
        /// The new value.
        value: String,
    },
    /// Leaves the wait queue: etcd's `Unlock` or `Resign`.
    Release {
        /// The service to call.
        kind: WaitQueueKind,
        /// The name of the lock or election.
        name: String,
        /// The client's entry in the wait queue, which this request removes.
        place: Ticket,
    },
    /// Queries the current leader.
    Leader {
        /// The name of the election.
        name: String,
    },
    /// Streams changes of the leader.
    Observe {
        /// The name of the election.
        name: String,
        /// The time to keep the stream open, in milliseconds.
        #[serde(rename = "lasts_ms")]
        duration_ms: u64,
    },
}

/// Returns the key that holders of the lock or election `name` write to: `work/<name>`. If `name`
/// starts with a `{tag}`, which selects its shard, the tag stays at the front. The key is then in
/// the same shard as the wait queue.
pub fn work_key(name: &str) -> String {
    match name.split_once('}') {
        Some((tag, rest)) if tag.starts_with('{') => format!("{tag}}}work/{rest}"),
        _ => format!("work/{name}"),
    }
}

impl WaitQueueOp {
    /// Returns the name of the lock or election.
    pub fn name(&self) -> &str {
        match self {
            WaitQueueOp::Acquire { name, .. }
            | WaitQueueOp::Work { name, .. }
            | WaitQueueOp::Proclaim { name, .. }
            | WaitQueueOp::Release { name, .. }
            | WaitQueueOp::Leader { name }
            | WaitQueueOp::Observe { name, .. } => name,
        }
    }

    /// Returns whether this request can change the store.
    pub fn may_write(&self) -> bool {
        !matches!(
            self,
            WaitQueueOp::Leader { .. } | WaitQueueOp::Observe { .. }
        )
    }
}

impl fmt::Display for WaitQueueOp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            WaitQueueOp::Acquire {
                kind: WaitQueueKind::Lock,
                name,
                lease,
                ..
            } => write!(f, "lock {name} on lease {lease}"),
            WaitQueueOp::Acquire {
                kind: WaitQueueKind::Election,
                name,
                lease,
                value,
                ..
            } => {
                write!(f, "campaign for {name} as {value} on lease {lease}")
            }
            WaitQueueOp::Work {
                name,
                place,
                value,
                fenced,
            } => {
                let fencing = if *fenced {
                    "fenced by"
                } else {
                    "unfenced, with"
                };
                write!(
                    f,
                    "write {value} under {name}, {fencing} token {}",
                    place.token
                )
            }
            WaitQueueOp::Proclaim { name, place, value } => {
                write!(f, "proclaim {value} for {name}, token {}", place.token)
            }
            WaitQueueOp::Release {
                kind: WaitQueueKind::Lock,
                name,
                place,
            } => write!(f, "unlock {name}, token {}", place.token),
            WaitQueueOp::Release {
                kind: WaitQueueKind::Election,
                name,
                place,
            } => write!(f, "resign from {name}, token {}", place.token),
            WaitQueueOp::Leader { name } => write!(f, "leader of {name}"),
            WaitQueueOp::Observe { name, duration_ms } => {
                write!(f, "observe {name} for {duration_ms} ms")
            }
        }
    }
}

/// The leader of an election.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct LeaderInfo {
    /// The key of the leader's queue entry.
    pub key: String,
    /// The key's create revision, which is the fencing token.
    pub token: u64,
    /// The value that the leader campaigned with or last proclaimed.
    pub value: String,
    /// The revision that wrote `value`.
    pub revision: u64,
}

/// A response from a lock or an election.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum WaitQueueOutput {
    /// The client acquired the lock or won the election.
    Held {
        /// The client's entry in the wait queue, which includes its fencing token.
        place: Ticket,
    },
    /// The response to a write of the [`work_key`].
    Worked {
        /// Whether the write was applied. A write with `fenced` set is rejected if the client's
        /// entry is no longer in the wait queue.
        yes: bool,
    },
    /// The leader's `Proclaim` request succeeded, so the election has the new value.
    Proclaimed,
    /// The client left the wait queue, giving up the lock or the leadership.
    Released,
    /// The response to a leader query.
    Led {
        /// The leader, or `None` if there is none.
        leader: Option<LeaderInfo>,
    },
    /// The stream of leader changes has ended, because its duration elapsed or the server closed
    /// it.
    Observed,
}

impl fmt::Display for WaitQueueOutput {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            WaitQueueOutput::Held { place } => write!(f, "held, token {}", place.token),
            WaitQueueOutput::Worked { yes: true } => f.write_str("done"),
            WaitQueueOutput::Worked { yes: false } => f.write_str("rejected: the lock was lost"),
            WaitQueueOutput::Proclaimed => f.write_str("ok"),
            WaitQueueOutput::Released => f.write_str("released"),
            WaitQueueOutput::Led {
                leader: Some(leader),
            } => {
                write!(f, "{} (token {})", leader.value, leader.token)
            }
            WaitQueueOutput::Led { leader: None } => f.write_str("no leader"),
            WaitQueueOutput::Observed => f.write_str("finished observing"),
        }
    }
}
