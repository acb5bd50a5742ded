//! Deprecated names from earlier releases.

use crate::{Slot, mvcc::RequestError, mvcc::Store, pb::internal::SlotMark};
use std::collections::BTreeSet;

impl RequestError {
    #[deprecated(note = "renamed to `from_message`")]
    #[doc(hidden)]
    pub fn by_text(text: &str) -> Option<RequestError> {
        Self::from_message(text)
    }
}

impl Store {
    #[deprecated(note = "renamed to `rebalanced_at`")]
    #[doc(hidden)]
    pub fn leveled(&self) -> u64 {
        self.rebalanced_at()
    }

    #[deprecated(note = "renamed to `serves`")]
    #[doc(hidden)]
    pub fn has(&self, mark: &SlotMark) -> bool {
        self.serves(mark)
    }

    #[deprecated(note = "renamed to `slot_state`")]
    #[doc(hidden)]
    pub fn holding(&self, slot: Slot) -> (u64, bool) {
        self.slot_state(slot)
    }

    #[deprecated(note = "renamed to `overwrite_epochs`")]
    #[doc(hidden)]
    pub fn take_for_epochs(&mut self, index: u64) {
        self.overwrite_epochs(index)
    }

    #[deprecated(note = "renamed to `compacted_for`")]
    #[doc(hidden)]
    pub fn floor_at(&self, key: &[u8]) -> i64 {
        self.compacted_for(key)
    }

    #[deprecated(note = "renamed to `key_groups`")]
    #[doc(hidden)]
    pub fn noted(&self, grant: u64) -> impl Iterator<Item = u64> {
        self.key_groups(grant)
    }

    #[deprecated(note = "renamed to `ending_leases`")]
    #[doc(hidden)]
    pub fn ending(&self) -> impl Iterator<Item = (i64, u64, &BTreeSet<u64>)> {
        self.ending_leases()
    }

    #[deprecated(note = "renamed to `running_hash`")]
    #[doc(hidden)]
    pub fn chain(&self) -> u32 {
        self.running_hash()
    }
}
