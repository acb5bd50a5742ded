//! Blocking syncs, and the changes to files that follow them.
//!
//! A simulated process cannot be suspended inside a function call, so the code after a blocking
//! sync runs before the sync completes. Its changes are applied at once, so that it reads what it
//! wrote, and are reverted if the process dies during the sync.

use super::{
    Blocking, DiskState, SyncTarget,
    inode::{Inode, Metadata, Undo},
};
use crate::queue::Queue;
use squall_history::FileChange;
use std::ops::Range;

impl DiskState {
    pub(super) fn write(&mut self, inode: u64, offset: usize, data: &[u8]) {
        self.write_as(FileChange::Write, inode, offset, data);
    }

    /// Like [`DiskState::write`], for a change that reports describe as `call`.
    pub(super) fn write_as(&mut self, call: FileChange, inode: u64, offset: usize, data: &[u8]) {
        if data.is_empty() {
            return;
        }
        let now = self.now;
        self.record(inode, |file| file.undo_of(now, offset..offset + data.len()));
        self.dirty.insert(inode);
        self.was_written = true;
        let (is_journaled, names) = (self.guarantees.journaled_names, self.names.changes);
        let file = self.inode(inode);
        if is_journaled {
            file.journal_write(offset..offset + data.len(), names);
        }
        file.write_as(call, now, offset, data);
        self.note_cached(inode, offset..offset + data.len());
    }

    pub(super) fn truncate(&mut self, inode: u64, len: usize) {
        let now = self.now;
        self.record(inode, |file| {
            if len < file.len() {
                Undo::Truncation
            } else {
                file.undo_of(now, file.data().len()..len)
            }
        });
        self.resize(inode, |file| file.truncate(now, len));
    }

    /// Changes the length of a file with `change`, and releases the space that this frees.
    pub(super) fn resize(&mut self, inode: u64, change: impl FnOnce(&mut Inode)) {
        self.dirty.insert(inode);
        self.was_written = true;
        let before = self.space_of(inode);
        let (is_journaled, names) = (self.guarantees.journaled_names, self.names.changes);
        let (may_revert, file) = (self.has_blocking_syncs(), self.inode(inode));
        let (len, allocated) = (file.len(), file.allocated());
        change(file);
        if (len, allocated) != (file.len(), file.allocated()) {
            file.journal_layout(names);
        }
        // ext4 does this for a file that is being rewritten, and XFS after any truncation.
        file.writes_on_close |= file.len() == 0 || (file.len() < len && !is_journaled);
        if !may_revert {
            file.limit_truncations();
        }
        let freed = before.saturating_sub(self.space_of(inode));
        self.release(freed);
    }

    /// Starts a sync of the file `inode`, and returns the [`SyncTarget`] that identifies the data
    /// to make durable: all changes to `bytes` so far. Later changes are tracked separately, and
    /// this sync does not cover them.
    pub(super) fn file_target(
        &mut self,
        inode: u64,
        bytes: Range<usize>,
        metadata: Metadata,
    ) -> SyncTarget {
        self.record(inode, |_| Undo::SyncBegan);
        let file = self.inode(inode);
        SyncTarget::File {
            inode,
            upto: file.names_committed_by(&bytes, metadata),
            coverage: file.begin_sync(bytes),
        }
    }

    fn record(&mut self, inode: u64, undo: impl FnOnce(&Inode) -> Undo) {
        if let Some(blocking) = self.blocking.back_mut() {
            blocking.undo.push((inode, undo(&self.inodes[&inode])));
        }
    }

    /// Returns whether the process has continued past a blocking sync that is still in flight.
    pub(crate) fn has_blocking_syncs(&self) -> bool {
        !self.blocking.is_empty()
    }

    /// Records that the process continues past the blocking sync `ticket` before that sync
    /// completes. Returns false if the process has already continued past a later sync, which
    /// covers this one.
    pub(super) fn block_on(&mut self, ticket: u64) -> bool {
        let is_latest = self.blocking.back().is_none_or(|last| last.ticket < ticket);
        if is_latest {
            self.blocking.push_back(Blocking {
                ticket,
                changes: self.names.changes,
                next_ticket: self.next_ticket,
                undo: Vec::new(),
            });
        }
        is_latest
    }

    /// Handles the completion of the sync `ticket`. If it is the oldest blocking sync, the changes
    /// made after it can no longer be reverted, and this returns true.
    pub(crate) fn unblock(&mut self, ticket: u64) -> bool {
        let was_blocking = self
            .blocking
            .pop_front_if(|blocking| blocking.ticket == ticket)
            .is_some();
        if was_blocking {
            self.syncs.remove(&ticket);
        }
        was_blocking
    }

    /// Cancels the completion events of all syncs up to and including the last blocking sync, and
    /// returns the tickets of those syncs in order.
    pub(crate) fn unschedule_blocking(&mut self, queue: &mut Queue) -> Vec<u64> {
        let Some(last) = self.blocking.back() else {
            return Vec::new();
        };
        let scheduled = self
            .syncs
            .range_mut(..=last.ticket)
            .filter_map(|(ticket, sync)| queue.cancel(sync.completion.take()?).then_some(*ticket));
        scheduled.collect()
    }

    /// Reverts everything that followed the start of the oldest blocking sync. That sync itself
    /// stays in flight.
    pub(crate) fn revert_to_blocking_sync(&mut self, queue: &mut Queue) {
        let Some(&Blocking {
            next_ticket,
            changes,
            ..
        }) = self.blocking.front()
        else {
            return;
        };
        for (inode, undo) in self
            .blocking
            .drain(..)
            .flat_map(|blocking| blocking.undo)
            .rev()
        {
            // A file that has lost its last name and handle may be gone already.
            if let Some(inode) = self.inodes.get_mut(&inode) {
                inode.revert(undo);
            }
        }
        self.names.revert_to(changes);
        for key in self
            .syncs
            .split_off(&next_ticket)
            .into_values()
            .filter_map(|sync| sync.completion)
        {
            queue.cancel(key);
        }
        self.free_at = self
            .syncs
            .values()
            .map(|sync| sync.started_at + sync.max_duration())
            .max()
            .unwrap_or(self.free_at);
    }
}
