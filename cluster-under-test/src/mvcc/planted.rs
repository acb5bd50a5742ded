//! Deliberately faulty code, which runs only when one of the store's planted bugs is enabled.

use super::{RequestError, Store, range, write_batch::WriteBatch};
use crate::{
    pb::{
        etcdserverpb::{
            Compare, RangeRequest, RangeResponse, TxnRequest,
            compare::{CompareTarget, TargetUnion},
            request_op::Request,
        },
        internal::SlotMark,
    },
    slot::Slot,
};

/// Implements the planted bug `txn-not-atomic`: applies the first operation of a transaction's
/// success branch, if it is a write, before the comparisons are evaluated.
pub(super) fn apply_first_write(
    batch: &mut WriteBatch<'_>,
    txn: &TxnRequest,
) -> Result<(), RequestError> {
    match txn.success.first().and_then(|op| op.request.as_ref()) {
        Some(Request::RequestPut(put)) => batch.put(put).map(drop),
        Some(Request::RequestDeleteRange(delete)) => {
            batch.delete(delete);
            Ok(())
        }
        Some(Request::RequestRange(_) | Request::RequestTxn(_)) | None => Ok(()),
    }
}

/// Implements the planted bug `txn-reads-now`: executes a range request at the current revision
/// instead of the requested one.
pub(super) fn range_ignoring_revision(
    store: &Store,
    request: &RangeRequest,
) -> Result<RangeResponse, RequestError> {
    let current = RangeRequest {
        revision: 0,
        ..request.clone()
    };
    range(store, &current)
}

/// Returns whether a comparison tests a fencing token, that is, a non-zero create revision. With
/// the planted bug `no-fencing`, such comparisons always succeed.
pub(super) fn is_fencing_compare(compare: &Compare) -> bool {
    compare.target() == CompareTarget::Create
        && !matches!(compare.target_union, Some(TargetUnion::CreateRevision(0)))
}

/// Returns whether the hash slot in `mark` left this store in the epoch right after `mark.epoch`.
/// (Each move of a slot starts a new epoch.) With the planted bug `shard-handoff-loses`, the store
/// still accepts writes to such a slot.
pub(super) fn is_just_frozen(store: &Store, mark: &SlotMark) -> bool {
    store.slot_state(Slot(mark.slot as u16)) == (mark.epoch + 1, false)
}
