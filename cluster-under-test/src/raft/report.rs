//! Functions that report the state machine's membership and shard state to an [`Observer`].

use super::types::Types;
use crate::{mvcc::Store, observe::Observer, slot::Slot};
use openraft::type_config::alias::StoredMembershipOf;
use squall_env::Env;

/// Reports an applied membership and its log index.
pub(super) fn report_members<E: Env>(
    observer: &dyn Observer,
    stored: &StoredMembershipOf<Types<E>>,
) {
    let Some(id) = stored.log_id() else { return };
    let (voters, learners): (Vec<u64>, Vec<u64>) = (
        stored.membership().voter_ids().collect(),
        stored.membership().non_write_voter_ids().collect(),
    );
    observer.members(id.index, &voters, &learners);
}

/// Reports the state of a hash slot to the observer: its epoch (which increases each time the slot
/// moves), whether this store serves the slot, and a hash of the slot's data.
pub(super) fn report_slot(observer: &dyn Observer, store: &Store, slot: Slot) {
    let (epoch, here) = store.slot_state(slot);
    observer.slot(slot.0, epoch, here, store.hash_slot(slot));
}
