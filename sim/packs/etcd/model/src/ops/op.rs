//! Requests, and their effects on keys.

mod accesses;
pub(super) mod call;

use super::kv::KvRequest;
use super::{CompletedOp, LeaseOp, MemberOp, OpEnd, StreamEvent, WaitQueueOp, output::Output};
use serde::{Deserialize, Serialize};
use squall_history::{Access, OpRequest};
use std::time::Duration;

/// A client's request to the system under test.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub enum Op {
    /// A linearizable read of one key.
    Get {
        /// The key to read.
        key: String,
    },
    /// Writes one key.
    Put {
        /// The key to write.
        key: String,
        /// The value to write.
        value: String,
    },
    /// Compare-and-swap: writes `value` if the key currently holds `expect`.
    Cas {
        /// The key to compare and write.
        key: String,
        /// The expected value, or `None` if the key must be absent.
        expect: Option<String>,
        /// The value to write.
        value: String,
    },
    /// Deletes one key.
    Delete {
        /// The key to delete.
        key: String,
    },
    /// Reads every key with a prefix.
    Range {
        /// The key prefix.
        prefix: String,
        /// The revision to read, or `None` for the latest.
        at: Option<u64>,
    },
    /// Atomically runs `then` if every comparison holds, and `otherwise` if not.
    Txn {
        /// The conditions that decide whether `then` or `otherwise` runs.
        compare: Vec<Compare>,
        /// The steps to run if all conditions hold.
        then: Vec<TxnStep>,
        /// The steps to run if a condition does not hold.
        otherwise: Vec<TxnStep>,
    },
    /// Deletes every key in `from..to`. The response contains the deleted keys and values.
    DeleteRange {
        /// The start of the range, inclusive.
        from: String,
        /// The end of the range, exclusive.
        to: String,
    },
    /// Reads several ranges in one transaction, and then optionally writes a key.
    Reads {
        /// The ranges to read.
        reads: Vec<Read>,
        /// The write that follows the reads, if any.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        put: Option<Put>,
        /// Whether the node responds from its local state, which may be stale. Not valid with
        /// `put`.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        serializable: bool,
    },
    /// Discards the store's history before a revision.
    Compact {
        /// The oldest revision that remains readable.
        revision: u64,
    },
    /// Streams every change to the keys with a prefix.
    Watch {
        /// The key prefix.
        prefix: String,
        /// The first revision to deliver, or `None` to start after the current revision.
        from: Option<u64>,
        /// The time to keep the watch open, in milliseconds.
        #[serde(rename = "lasts_ms")]
        duration_ms: u64,
        /// Whether the client periodically requests progress notifications.
        progress: bool,
        /// Whether to watch only the key that equals `prefix`.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        single: bool,
        /// The kind of change to filter out, if any.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        without: Option<ChangeKind>,
    },
    /// A key-value operation in a client session. It is applied once, even if it is resent.
    Once {
        /// The operation to apply.
        op: Box<Op>,
        /// The number of responses to collect. If it is greater than 1, the client resends the
        /// request even after it has succeeded.
        #[serde(rename = "answers")]
        responses: u32,
        /// Whether the client abandons its current session and starts a new one before sending the
        /// request.
        #[serde(rename = "anew", default, skip_serializing_if = "std::ops::Not::not")]
        new_session: bool,
    },
    /// A lease request.
    Lease(LeaseOp),
    /// A lock or election request.
    Line(WaitQueueOp),
    /// A cluster membership request.
    Member(MemberOp),
    /// A request with every field to a service other than KV, or an abandoned request.
    Call(Box<call::Call>),
    /// A request to the example greeting service.
    Hello {
        /// The name that the response must contain.
        name: String,
    },
    /// A request to the KV service that can set any field. Only the `kv-api` checker models its
    /// keys, so methods such as [`Op::keys`] and [`Op::changes`] omit them.
    Kv(Box<KvRequest>),
}

/// A kind of change to a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ChangeKind {
    /// Changes that write a value.
    Puts,
    /// Changes that delete a key.
    Deletes,
}

impl ChangeKind {
    /// Returns the kind of a change whose new value is `value`. `None` is a deletion.
    pub fn of(value: Option<&str>) -> ChangeKind {
        if value.is_some() {
            ChangeKind::Puts
        } else {
            ChangeKind::Deletes
        }
    }

    /// Returns the name that scenarios and histories use for this kind.
    pub fn as_str(self) -> &'static str {
        match self {
            ChangeKind::Puts => "puts",
            ChangeKind::Deletes => "deletes",
        }
    }
}

/// A read of every key with a prefix, as part of [`Op::Reads`].
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Read {
    /// The key prefix.
    pub prefix: String,
    /// The revision to read, or `None` for the latest.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at: Option<u64>,
}

/// A write of one key, as part of [`Op::Reads`].
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Put {
    /// The key.
    pub key: String,
    /// The value to write.
    pub value: String,
}

/// A transaction's condition on the value of one key.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Compare {
    /// The key.
    pub key: String,
    /// The expected value, or `None` if the key must be absent.
    #[serde(rename = "holds")]
    pub equals: Option<String>,
}

/// A step of a transaction.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum TxnStep {
    /// Reads a key.
    Get {
        /// The key to read.
        key: String,
    },
    /// Writes a key.
    Put {
        /// The key to write.
        key: String,
        /// The value to write.
        value: String,
    },
    /// Deletes a key.
    Delete {
        /// The key to delete.
        key: String,
    },
}

impl TxnStep {
    /// Returns the key that this step accesses.
    pub fn key(&self) -> &str {
        match self {
            TxnStep::Get { key } | TxnStep::Put { key, .. } | TxnStep::Delete { key } => key,
        }
    }

    /// Returns the key's value after this step: `None` for a read, and `Some(None)` for a delete.
    pub fn written_value(&self) -> Option<Option<&str>> {
        match self {
            TxnStep::Get { .. } => None,
            TxnStep::Put { value, .. } => Some(Some(value)),
            TxnStep::Delete { .. } => Some(None),
        }
    }
}

/// A change that an operation makes, or may make, to one key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Change<'o> {
    /// The key.
    pub key: &'o str,
    /// The new value, or `None` for a deletion.
    pub value: Option<&'o str>,
}

impl Op {
    /// Returns the key of a get, put, compare-and-swap or delete, and `None` for other operations.
    pub fn key(&self) -> Option<&str> {
        match self {
            Op::Get { key } | Op::Put { key, .. } | Op::Cas { key, .. } | Op::Delete { key } => {
                Some(key)
            }
            Op::Once { op, .. } => op.key(),
            Op::Range { .. }
            | Op::Txn { .. }
            | Op::DeleteRange { .. }
            | Op::Reads { .. }
            | Op::Compact { .. }
            | Op::Kv(_) => None,
            Op::Watch { .. }
            | Op::Lease(_)
            | Op::Line(_)
            | Op::Member(_)
            | Op::Call(_)
            | Op::Hello { .. } => None,
        }
    }

    /// Returns the individual keys that this operation names. Ranges, and keys that belong to
    /// leases or wait queues, are not included.
    pub fn keys(&self) -> Vec<&str> {
        match self {
            Op::Get { key } | Op::Put { key, .. } | Op::Cas { key, .. } | Op::Delete { key } => {
                vec![key]
            }
            Op::Once { op, .. } => op.keys(),
            Op::Range { .. } | Op::DeleteRange { .. } | Op::Compact { .. } | Op::Kv(_) => vec![],
            Op::Watch { .. }
            | Op::Lease(_)
            | Op::Line(_)
            | Op::Member(_)
            | Op::Call(_)
            | Op::Hello { .. } => {
                vec![]
            }
            Op::Reads { put, .. } => put.iter().map(|put| put.key.as_str()).collect(),
            Op::Txn {
                compare,
                then,
                otherwise,
            } => compare
                .iter()
                .map(|c| c.key.as_str())
                .chain(then.iter().chain(otherwise).map(TxnStep::key))
                .collect(),
        }
    }

    /// Returns whether this is a key-value read or write that is checked for linearizability.
    ///
    /// Returns `false` for compactions, watches, serializable reads, greetings, and lease, lock and
    /// membership requests.
    pub fn is_kv(&self) -> bool {
        match self {
            Op::Once { op, .. } => op.is_kv(),
            Op::DeleteRange { .. } => true,
            Op::Reads { serializable, .. } => !serializable,
            Op::Compact { .. } | Op::Kv(_) => false,
            Op::Get { .. }
            | Op::Put { .. }
            | Op::Cas { .. }
            | Op::Delete { .. }
            | Op::Range { .. }
            | Op::Txn { .. } => true,
            Op::Watch { .. }
            | Op::Lease(_)
            | Op::Line(_)
            | Op::Member(_)
            | Op::Call(_)
            | Op::Hello { .. } => false,
        }
    }

    /// Returns whether this is a request to etcd's KV service: a read, a write, a transaction or a
    /// compaction. Only these requests can appear in a scripted workload.
    pub fn is_scriptable(&self) -> bool {
        self.is_kv() || matches!(self, Op::Reads { .. } | Op::Compact { .. })
    }

    /// Returns the key changes that this operation made, given its response. Without a response,
    /// returns every change that it might have made.
    ///
    /// Lease and lock requests return no changes. Neither does a range delete, because its keys
    /// depend on the rest of the history: see [`super::View::ops`].
    pub fn changes(&self, output: Option<&Output>) -> Vec<Change<'_>> {
        let one = |key, value| vec![Change { key, value }];
        match (self, output) {
            (Op::Once { op, .. }, Some(Output::Once { output, .. })) => op.changes(Some(output)),
            (Op::Once { op, .. }, output) => op.changes(output),
            (
                Op::Watch { .. }
                | Op::Lease(_)
                | Op::Line(_)
                | Op::Member(_)
                | Op::Call(_)
                | Op::Hello { .. },
                _,
            ) => vec![],
            (Op::DeleteRange { .. } | Op::Compact { .. } | Op::Kv(_), _) => vec![],
            (Op::Reads { put, .. }, _) => put
                .iter()
                .flat_map(|put| one(&put.key, Some(put.value.as_str())))
                .collect(),
            (Op::Get { .. } | Op::Range { .. }, _)
            | (Op::Cas { .. }, Some(Output::Swapped { yes: false })) => vec![],
            (Op::Put { key, value } | Op::Cas { key, value, .. }, _) => {
                one(key, Some(value.as_str()))
            }
            (Op::Delete { .. }, Some(Output::Deleted { count: 0 })) => vec![],
            (Op::Delete { key }, _) => one(key, None),
            (
                Op::Txn {
                    then, otherwise, ..
                },
                output,
            ) => {
                let steps: Vec<&TxnStep> = match output {
                    Some(Output::Txn {
                        succeeded: true, ..
                    }) => then.iter().collect(),
                    Some(Output::Txn {
                        succeeded: false, ..
                    }) => otherwise.iter().collect(),
                    _ => then.iter().chain(otherwise).collect(),
                };
                steps
                    .into_iter()
                    .filter_map(|step| {
                        Some(Change {
                            key: step.key(),
                            value: step.written_value()?,
                        })
                    })
                    .collect()
            }
        }
    }

    /// Returns the oldest past revision that this operation reads, if it reads any.
    pub fn earliest_revision(&self) -> Option<u64> {
        match self {
            Op::Range { at, .. } => *at,
            Op::Reads { reads, .. } => reads.iter().filter_map(|read| read.at).min(),
            Op::Once { op, .. } => op.earliest_revision(),
            _ => None,
        }
    }
}

impl Op {
    /// Returns the operation's kind as one word, such as `get`.
    pub fn verb(&self) -> &'static str {
        match self {
            Op::Get { .. } => "get",
            Op::Put { .. } => "put",
            Op::Cas { .. } => "cas",
            Op::Delete { .. } => "delete",
            Op::Range { .. } => "range",
            Op::Txn { .. } => "txn",
            Op::DeleteRange { .. } => "delete-range",
            Op::Reads { .. } => "reads",
            Op::Compact { .. } => "compact",
            Op::Kv(request) => request.verb(),
            Op::Watch { .. } => "watch",
            Op::Once { .. } => "once",
            Op::Lease(_) => "lease",
            Op::Line(_) => "line",
            Op::Member(_) => "member",
            Op::Call(call) => call.verb(),
            Op::Hello { .. } => "hello",
        }
    }

    /// Returns how long this operation is meant to block, such as the duration of a watch or of a
    /// wait for a lock. Returns zero for operations that do not block.
    pub fn max_duration(&self) -> Duration {
        match self {
            Op::Watch { duration_ms, .. } | Op::Line(WaitQueueOp::Observe { duration_ms, .. }) => {
                Duration::from_millis(*duration_ms)
            }
            Op::Line(WaitQueueOp::Acquire { wait_ms, .. }) => Duration::from_millis(*wait_ms),
            Op::Call(call) => call.max_duration(),
            _ => Duration::ZERO,
        }
    }

    /// Returns whether this operation can change the service's state.
    pub fn may_write(&self) -> bool {
        match self {
            Op::Lease(request) => request.may_write(),
            Op::Line(request) => request.may_write(),
            Op::Member(request) => request.may_write(),
            Op::Call(call) => call.may_write(),
            Op::Once { op, .. } => op.may_write(),
            Op::DeleteRange { .. } | Op::Compact { .. } => true,
            Op::Kv(request) => request.may_write(),
            kv => !kv.changes(None).is_empty(),
        }
    }
}

impl OpRequest for Op {
    fn verb(&self) -> &'static str {
        self.verb()
    }

    fn may_write(&self) -> bool {
        self.may_write()
    }

    fn changes_stored_state(&self) -> bool {
        // A call also succeeds if the server rejects it.
        self.may_write() && !matches!(self, Op::Lease(LeaseOp::KeepAlive { .. }) | Op::Call(_))
    }

    fn max_duration(&self) -> Duration {
        self.max_duration()
    }

    fn may_change_members(&self) -> bool {
        matches!(self, Op::Member(_)) || self.call().is_some_and(call::Call::is_admin)
    }

    fn omitted_bytes(&self) -> usize {
        serde_json::to_value(self).map_or(0, |json| super::padding::omitted_bytes(&json))
    }

    fn named_keys(&self) -> Vec<&str> {
        self.sent().keys()
    }

    fn accesses_to<'o>(
        &'o self,
        key: &str,
        output: Option<&'o squall_history::Output>,
    ) -> Vec<Access<&'o str>> {
        accesses::accesses(self, key, output.and_then(|it| it.get()))
    }
}

impl From<Op> for squall_history::Op {
    fn from(op: Op) -> squall_history::Op {
        squall_history::Op::new(op)
    }
}

impl From<KvRequest> for Op {
    fn from(request: KvRequest) -> Op {
        Op::Kv(Box::new(request))
    }
}

impl From<StreamEvent> for squall_history::StreamEvent {
    fn from(event: StreamEvent) -> squall_history::StreamEvent {
        squall_history::StreamEvent::new(event)
    }
}

/// An extension trait that returns the key changes of a completed operation.
pub trait Changes {
    /// Returns the changes that the operation made or may have made. A failed operation made none.
    fn changes(&self) -> Vec<Change<'_>>;
}

impl Changes for CompletedOp {
    fn changes(&self) -> Vec<Change<'_>> {
        match &self.end {
            OpEnd::Ok(_, output) => self.ask.changes(Some(output)),
            OpEnd::Fail(_) => vec![],
            OpEnd::Open => self.ask.changes(None),
        }
    }
}
