//! Applies a command to the store. A command creates at most one revision.

use super::{
    Store,
    applied::{Applied, AppliedResponse},
    bug_switches::Bugs,
    write_batch::WriteBatch,
};
use crate::pb::internal::{LeaseMeant, command};
use squall_env::Env;

/// Applies a command. `term` is the term of its log entry.
pub fn apply<E: Env>(store: &mut Store, request: &command::Request, term: u64) -> Applied {
    apply_with_grants::<E>(store, request, &[], term)
}

/// Applies a command and returns its result. `term` is the term of the command's log entry.
///
/// If `expected_grants` lists a lease, a put with that lease succeeds only if the lease has the
/// listed grant number. Grant numbers distinguish leases that reuse an id.
pub(super) fn apply_with_grants<E: Env>(
    store: &mut Store,
    request: &command::Request,
    expected_grants: &[LeaseMeant],
    term: u64,
) -> Applied {
    let mut change = WriteBatch {
        revision: store.revision + 1,
        store,
        changed: false,
        bugs: Bugs::enabled::<E>(),
        expected_grants,
    };
    let result = match request {
        command::Request::Put(put) => change.put(put).map(AppliedResponse::Put),
        command::Request::DeleteRange(delete) => {
            Ok(AppliedResponse::DeleteRange(change.delete(delete)))
        }
        command::Request::Txn(txn) => change.txn(txn).map(AppliedResponse::Txn),
        command::Request::Compact(compact) => change
            .compact(compact.revision)
            .map(AppliedResponse::Compact),
        command::Request::LeaseGrant(grant) => change.grant(grant).map(AppliedResponse::LeaseGrant),
        command::Request::LeaseRevoke(revoke) => {
            change.revoke(revoke.id).map(AppliedResponse::LeaseRevoke)
        }
        command::Request::LeaseExpiry(over) => {
            change.expire(over, term).map(AppliedResponse::LeaseRevoke)
        }
        command::Request::Member(member) => {
            Ok(AppliedResponse::Member(change.update_member(member)))
        }
        command::Request::SessionOpen(open) => {
            Ok(AppliedResponse::SessionOpen(change.open_session(open.most)))
        }
        command::Request::SessionJoin(join) => Ok(AppliedResponse::SessionOpen(
            change.join_session(join.session, join.most),
        )),
        command::Request::SlotStep(step) => {
            change.slot_step(step).map(AppliedResponse::LeaseRevoke)
        }
        command::Request::LeaseStep(step) => {
            change.lease_step(step).map(AppliedResponse::LeaseRevoke)
        }
    };
    let (changed, revision) = (change.changed, change.revision);
    if changed {
        store.revision = revision;
    }
    Applied {
        result,
        revision: store.revision,
    }
}
