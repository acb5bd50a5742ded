//! Writes old changes to the device without a sync, as the kernel's flusher threads do.
//!
//! Only a fault can reveal whether this has happened. It therefore needs no timer, and catches up
//! before each fault.

use super::{DiskState, WRITEBACK_INTERVAL};
use squall_history::SimTime;
use std::time::Duration;

/// The time for which a change stays only in the cache, like Linux's `dirty_expire_centisecs`.
pub(super) const EXPIRY: Duration = Duration::from_secs(30);

impl DiskState {
    /// Sets the time of the changes that follow. An occasional writeback frees their predecessors.
    #[inline]
    pub(super) fn advance(&mut self, now: SimTime) {
        self.now = now;
        self.names.now = now;
        if now >= self.next_writeback {
            self.write_back(now);
        }
    }

    /// Makes the changes that have expired by `now` durable, if possible.
    pub(crate) fn write_back(&mut self, now: SimTime) {
        self.next_writeback = now + WRITEBACK_INTERVAL;
        self.write_back_before(now - (EXPIRY + WRITEBACK_INTERVAL));
    }

    /// Makes the changes before `expired` durable. Returns false if the device is failing or they
    /// may still be reverted.
    pub(crate) fn write_back_before(&mut self, expired: SimTime) -> bool {
        if self.has_blocking_syncs() || self.fails_syncs() || self.has_aborted_journal() {
            return false;
        }
        self.dirty.retain(|id| {
            self.inodes.get_mut(id).is_some_and(|inode| {
                inode.write_back(expired);
                inode.is_at_risk()
            })
        });
        self.names.write_back(expired);
        self.drop_unreachable_inodes();
        true
    }
}
