//! Request validation and request errors. The messages are etcd's, because clients match on them.

use crate::pb::{
    etcdserverpb::{RangeRequest, RequestOp, TxnRequest, request_op::Request},
    internal::command,
};
use bytes::Bytes;
use std::collections::BTreeSet;
use tonic::Status;

/// The maximum number of operations in one branch of a transaction (etcd's `--max-txn-ops`).
const TXN_OPS_MAX: usize = 128;

/// The maximum nesting depth of transactions. Every node must be able to decode a proposal, and the
/// protobuf decoder stops at 100 levels.
const TXN_DEPTH_MAX: usize = 32;

/// The maximum TTL of a lease, in seconds (etcd's `MaxLeaseTTL`).
const LEASE_TTL_MAX: i64 = 9_000_000_000;

/// The reason that a request was rejected.
///
/// A rejected request had no effect. After a session error, an earlier attempt of the same request
/// may still have been applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RequestError {
    /// The key is empty.
    #[error("etcdserver: key is not provided")]
    EmptyKey,
    /// A put has both `ignore_value` and a value.
    #[error("etcdserver: value is provided")]
    ValueProvided,
    /// A put has both `ignore_lease` and a lease.
    #[error("etcdserver: lease is provided")]
    LeaseProvided,
    /// One branch of a transaction puts a key twice, or both puts and deletes it.
    #[error("etcdserver: duplicate key given in txn request")]
    DuplicateKey,
    /// A transaction has too many operations or is nested too deeply.
    #[error("etcdserver: too many operations in txn request")]
    TooManyOps,
    /// A put has `ignore_value` or `ignore_lease`, but the key does not exist.
    #[error("etcdserver: key not found")]
    KeyNotFound,
    /// The requested revision has been compacted.
    #[error("etcdserver: mvcc: required revision has been compacted")]
    Compacted,
    /// The requested revision is later than the current one.
    #[error("etcdserver: mvcc: required revision is a future revision")]
    FutureRevision,
    /// The lease does not exist.
    #[error("etcdserver: requested lease not found")]
    LeaseNotFound,
    /// A lease with this id already exists.
    #[error("etcdserver: lease already exists")]
    LeaseExists,
    /// The lease's TTL exceeds the maximum.
    #[error("etcdserver: too large lease TTL")]
    LeaseTtlTooLarge,
    /// The session was evicted or never opened.
    #[error("squall: session not found: it was evicted or never opened")]
    SessionNotFound,
    /// The client has already acknowledged the response to this request.
    #[error("squall: the client has already acknowledged this session request")]
    SessionPast,
    /// The session has too many unacknowledged responses.
    #[error(
        "squall: too many unacknowledged requests in this session: acknowledge earlier responses"
    )]
    SessionFull,
    /// The keys now belong to another Raft group.
    #[error("squall: the shard has moved")]
    ShardMoved,
    /// The shard cannot be moved, because it is already moving or is already in the target Raft
    /// group.
    #[error("squall: the shard is already moving, or is already in that group")]
    ShardMoving,
}

impl RequestError {
    /// All variants.
    const ALL: [RequestError; 16] = [
        RequestError::EmptyKey,
        RequestError::ValueProvided,
        RequestError::LeaseProvided,
        RequestError::DuplicateKey,
        RequestError::TooManyOps,
        RequestError::KeyNotFound,
        RequestError::Compacted,
        RequestError::FutureRevision,
        RequestError::LeaseNotFound,
        RequestError::LeaseExists,
        RequestError::LeaseTtlTooLarge,
        RequestError::SessionNotFound,
        RequestError::SessionPast,
        RequestError::SessionFull,
        RequestError::ShardMoved,
        RequestError::ShardMoving,
    ];

    /// Returns the error with this message, if there is one.
    pub fn from_message(text: &str) -> Option<RequestError> {
        Self::ALL
            .into_iter()
            .find(|error| error.to_string() == text)
    }
}

impl From<RequestError> for Status {
    fn from(error: RequestError) -> Status {
        let text = error.to_string();
        match error {
            RequestError::EmptyKey
            | RequestError::ValueProvided
            | RequestError::LeaseProvided
            | RequestError::DuplicateKey
            | RequestError::TooManyOps
            | RequestError::KeyNotFound
            | RequestError::SessionPast => Status::invalid_argument(text),
            RequestError::Compacted
            | RequestError::FutureRevision
            | RequestError::LeaseTtlTooLarge => Status::out_of_range(text),
            RequestError::LeaseNotFound | RequestError::SessionNotFound => Status::not_found(text),
            RequestError::SessionFull => Status::resource_exhausted(text),
            RequestError::ShardMoved => Status::unavailable(text),
            RequestError::LeaseExists | RequestError::ShardMoving => {
                Status::failed_precondition(text)
            }
        }
    }
}

/// Validates a range request.
pub fn check_range(request: &RangeRequest) -> Result<(), RequestError> {
    if request.key.is_empty() {
        Err(RequestError::EmptyKey)
    } else {
        Ok(())
    }
}

/// Validates a command before it is proposed.
pub fn check_command(request: &command::Request) -> Result<(), RequestError> {
    match request {
        command::Request::Put(put) => {
            if put.key.is_empty() {
                return Err(RequestError::EmptyKey);
            }
            if put.ignore_value && !put.value.is_empty() {
                return Err(RequestError::ValueProvided);
            }
            if put.ignore_lease && put.lease != 0 {
                return Err(RequestError::LeaseProvided);
            }
            Ok(())
        }
        command::Request::DeleteRange(delete) if delete.key.is_empty() => {
            Err(RequestError::EmptyKey)
        }
        command::Request::LeaseGrant(grant) if grant.ttl > LEASE_TTL_MAX => {
            Err(RequestError::LeaseTtlTooLarge)
        }
        command::Request::DeleteRange(_)
        | command::Request::Compact(_)
        | command::Request::LeaseGrant(_)
        | command::Request::LeaseRevoke(_)
        | command::Request::LeaseExpiry(_)
        | command::Request::Member(_)
        | command::Request::LeaseStep(_)
        | command::Request::SlotStep(_)
        | command::Request::SessionJoin(_)
        | command::Request::SessionOpen(_) => Ok(()),
        command::Request::Txn(txn) => {
            // Check in etcd's order, so that the same error is reported first.
            check_txn(txn, TXN_OPS_MAX, TXN_DEPTH_MAX)?;
            check_duplicate_writes(&txn.success)?;
            check_duplicate_writes(&txn.failure).map(drop)
        }
    }
}

/// Validates a transaction. `ops_left` and `depth_left` limit its number of operations and its
/// nesting depth. As in etcd, a parent's operations count against the limit of its nested
/// transactions.
fn check_txn(txn: &TxnRequest, ops_left: usize, depth_left: usize) -> Result<(), RequestError> {
    let ops = txn
        .compare
        .len()
        .max(txn.success.len())
        .max(txn.failure.len());
    if ops > ops_left || depth_left == 0 {
        return Err(RequestError::TooManyOps);
    }
    if txn.compare.iter().any(|c| c.key.is_empty()) {
        return Err(RequestError::EmptyKey);
    }
    for branch in [&txn.success, &txn.failure] {
        for op in branch {
            check_op(op, ops_left - ops, depth_left - 1)?;
        }
    }
    Ok(())
}

fn check_op(op: &RequestOp, ops_left: usize, depth_left: usize) -> Result<(), RequestError> {
    match &op.request {
        Some(Request::RequestRange(range)) => check_range(range),
        Some(Request::RequestPut(put)) => check_command(&command::Request::Put(put.clone())),
        Some(Request::RequestDeleteRange(delete)) => {
            check_command(&command::Request::DeleteRange(delete.clone()))
        }
        Some(Request::RequestTxn(txn)) => check_txn(txn, ops_left, depth_left),
        // etcd returns this error for an empty operation.
        None => Err(RequestError::KeyNotFound),
    }
}

/// The writes that one branch of a transaction may perform, including those in both branches of its
/// nested transactions.
#[derive(Default)]
struct Writes {
    puts: BTreeSet<Bytes>,
    deletes: Vec<(Bytes, Bytes)>,
}

impl Writes {
    fn deletes(&self, key: &[u8]) -> bool {
        self.deletes
            .iter()
            .any(|(start, end)| in_range(key, start, end))
    }
}

/// Returns whether `key` is in `[start, end)`, or equals `start` if `end` is empty. As in etcd's
/// validation, an `end` of `"\0"` does not mean unbounded here, so a deletion with that `end` never
/// conflicts with a put.
fn in_range(key: &[u8], start: &[u8], end: &[u8]) -> bool {
    match end {
        [] => key == start,
        end => key >= start && key < end,
    }
}

/// Checks that no possible execution of a transaction branch puts a key twice, or both puts and
/// deletes it.
///
/// Only one branch of a nested transaction runs, so its two branches may put the same keys. Like
/// etcd's `checkIntervals`, this accepts a put in one nested transaction followed by a deletion in
/// a later one.
fn check_duplicate_writes(ops: &[RequestOp]) -> Result<Writes, RequestError> {
    let requests = || ops.iter().filter_map(|op| op.request.as_ref());
    let mut all = Writes::default();
    for request in requests() {
        if let Request::RequestDeleteRange(delete) = request {
            all.deletes
                .push((delete.key.clone(), delete.range_end.clone()));
        }
    }
    for request in requests() {
        let Request::RequestTxn(txn) = request else {
            continue;
        };
        let (then, other) = (
            check_duplicate_writes(&txn.success)?,
            check_duplicate_writes(&txn.failure)?,
        );
        if then
            .puts
            .union(&other.puts)
            .any(|key| all.puts.contains(key) || all.deletes(key))
        {
            return Err(RequestError::DuplicateKey);
        }
        all.puts.extend(then.puts.into_iter().chain(other.puts));
        all.deletes
            .extend(then.deletes.into_iter().chain(other.deletes));
    }
    for request in requests() {
        let Request::RequestPut(put) = request else {
            continue;
        };
        if all.deletes(&put.key) || !all.puts.insert(put.key.clone()) {
            return Err(RequestError::DuplicateKey);
        }
    }
    Ok(all)
}
