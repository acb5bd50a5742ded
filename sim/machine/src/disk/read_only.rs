//! The state in which ext4 rejects every change, until it is mounted again.
//!
//! ext4 aborts a journal that it cannot write, and a sync of a directory writes nothing else. It never
//! returns `EROFS` for one call and accepts the next.

use super::{DiskState, SyncTarget, injected_errors::Injected};
use squall_effect::{Errno, PowerLoss};
use std::io;

/// The reason why a disk is read-only.
pub(super) struct ReadOnly {
    /// The fault that caused it.
    cause: Injected,
    /// True if the changes that are not durable can no longer be written.
    strands_changes: bool,
}

impl DiskState {
    /// Returns whether the disk rejects changes until its host starts another process.
    pub(crate) fn is_read_only(&self) -> bool {
        self.read_only.is_some()
    }

    /// Returns whether the next mount loses the changes that are not durable, like a power loss.
    pub(super) fn has_aborted_journal(&self) -> bool {
        self.read_only.as_ref().is_some_and(|it| it.strands_changes)
    }

    /// Makes the disk writable for a new process.
    pub(super) fn remount(&mut self) {
        if self.has_aborted_journal() {
            self.power_loss(self.now, PowerLoss::Chance);
        }
        self.read_only = None;
        self.first_ticket_of_process = self.next_ticket;
    }

    /// Fails with `EROFS` if the disk is read-only.
    #[inline]
    pub(super) fn check_writable(&self) -> io::Result<()> {
        match self.read_only {
            Some(_) => Err(io::Error::from_raw_os_error(Errno::Erofs.number())),
            None => Ok(()),
        }
    }

    /// Makes the disk read-only if a write has failed with `EROFS`.
    pub(super) fn note_failed_write(&mut self, error: &Injected) {
        if error.1 == Errno::Erofs && self.guarantees.is_ext4() {
            self.read_only.get_or_insert_with(|| ReadOnly {
                cause: error.clone(),
                strands_changes: false,
            });
        }
    }

    /// Aborts the journal if the sync `ticket`, which is about to complete, cannot write it. Fails that
    /// sync if the journal has been aborted while it waited.
    pub(super) fn check_journal(&mut self, ticket: u64) {
        let Some(sync) = self.syncs.get_mut(&ticket) else {
            return;
        };
        if let Some(read_only) = self.read_only.as_ref().filter(|it| it.strands_changes) {
            // A blocking sync has already reported its result.
            if !self.blocking.iter().any(|it| it.ticket == ticket) {
                sync.failure.get_or_insert_with(|| read_only.cause.clone());
            }
        } else if let Some(failure) = &sync.failure
            && ticket >= self.first_ticket_of_process
        {
            let (cause, is_of_dir) = (
                failure.clone(),
                matches!(sync.target, SyncTarget::Dir { .. }),
            );
            if is_of_dir || cause.1 == Errno::Erofs || self.aftermath(ticket).aborts_journal {
                self.read_only = Some(ReadOnly {
                    cause,
                    strands_changes: true,
                });
            }
        }
    }
}
