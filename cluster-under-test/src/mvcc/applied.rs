//! The result of applying a command.

use super::RequestError;
use crate::pb::{
    etcdserverpb::{
        CompactionResponse, DeleteRangeResponse, LeaseGrantResponse, LeaseRevokeResponse,
        PutResponse, TxnResponse,
    },
    internal::{self, MemberInfo, applied},
};

/// The result of applying a command to the store, together with the store's revision afterwards.
/// The response's `header` field is not filled in.
#[derive(Clone, Debug, PartialEq)]
pub struct Applied {
    /// The response, or the reason that the command had no effect.
    pub result: Result<AppliedResponse, RequestError>,
    /// The store's revision after the command.
    pub revision: i64,
}

/// The response to a successfully applied command.
#[derive(Clone, Debug, PartialEq)]
pub enum AppliedResponse {
    /// The response to a put.
    Put(PutResponse),
    /// The response to a range deletion.
    DeleteRange(DeleteRangeResponse),
    /// The response to a transaction.
    Txn(TxnResponse),
    /// The response to a compaction.
    Compact(CompactionResponse),
    /// The response to a lease grant.
    LeaseGrant(LeaseGrantResponse),
    /// The response to a lease revocation or expiry. Internal commands also return this variant
    /// when they update a lease across Raft groups or move a hash slot.
    LeaseRevoke(LeaseRevokeResponse),
    /// A member's attributes after an update.
    Member(MemberInfo),
    /// The id of a client session that this Raft group has opened, or has added after another group
    /// opened it.
    SessionOpen(u64),
}

impl Applied {
    /// Converts the result to its protobuf form.
    pub fn to_wire(self) -> internal::Applied {
        let result = match self.result {
            Ok(AppliedResponse::Put(put)) => applied::Result::Put(put),
            Ok(AppliedResponse::DeleteRange(delete)) => applied::Result::DeleteRange(delete),
            Ok(AppliedResponse::Txn(txn)) => applied::Result::Txn(txn),
            Ok(AppliedResponse::Compact(compact)) => applied::Result::Compact(compact),
            Ok(AppliedResponse::LeaseGrant(grant)) => applied::Result::LeaseGrant(grant),
            Ok(AppliedResponse::LeaseRevoke(revoke)) => applied::Result::LeaseRevoke(revoke),
            Ok(AppliedResponse::Member(member)) => applied::Result::Member(member),
            Ok(AppliedResponse::SessionOpen(id)) => applied::Result::SessionOpen(id),
            Err(error) => applied::Result::Error(error.to_string()),
        };
        internal::Applied {
            result: Some(result),
            revision: self.revision,
        }
    }

    /// Converts a result from its protobuf form. Returns `None` for a result or error that this
    /// version does not know.
    pub fn from_wire(wire: internal::Applied) -> Option<Applied> {
        let result = match wire.result? {
            applied::Result::Put(put) => Ok(AppliedResponse::Put(put)),
            applied::Result::DeleteRange(delete) => Ok(AppliedResponse::DeleteRange(delete)),
            applied::Result::Txn(txn) => Ok(AppliedResponse::Txn(txn)),
            applied::Result::Compact(compact) => Ok(AppliedResponse::Compact(compact)),
            applied::Result::LeaseGrant(grant) => Ok(AppliedResponse::LeaseGrant(grant)),
            applied::Result::LeaseRevoke(revoke) => Ok(AppliedResponse::LeaseRevoke(revoke)),
            applied::Result::Member(member) => Ok(AppliedResponse::Member(member)),
            applied::Result::SessionOpen(id) => Ok(AppliedResponse::SessionOpen(id)),
            applied::Result::Error(text) => Err(RequestError::from_message(&text)?),
        };
        Some(Applied {
            result,
            revision: wire.revision,
        })
    }
}
