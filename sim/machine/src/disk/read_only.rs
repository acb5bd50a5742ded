//! The state in which ext4 rejects every change, until it is mounted again.
//!
//! ext4 aborts a journal that it cannot write, and a sync of a directory writes nothing else. It never
//! returns `EROFS` for one call and accepts the next.

use super::{DiskState, SyncTarget, injected_errors::Injected};
use squall_effect::{DiskChange, Errno, PowerLoss};
use squall_history::SimTime;
use std::io;

/// The reason why a disk is read-only.
pub(super) struct ReadOnly {
    /// The fault that caused it.
    cause: Injected,
    /// True if the changes that are not durable can no longer be written.
    strands_changes: bool,
}

/// The faults that a system is meant to survive, among those that a remount amounts to.
#[derive(Clone, Copy)]
pub(crate) struct RemountLimits {
    /// If false, the disk never becomes read-only.
    pub(crate) may_restart: bool,
    /// If false, the journal never aborts.
    pub(crate) may_lose_changes: bool,
}

impl RemountLimits {
    pub(super) const NONE: RemountLimits = RemountLimits {
        may_restart: true,
        may_lose_changes: true,
    };
}

impl DiskState {
    /// Returns whether the disk rejects changes until its host starts another process, or will do so
    /// once the syncs in flight have completed.
    pub(crate) fn is_read_only(&self) -> bool {
        let aborts = |ticket: &u64| self.abort_cause(*ticket).is_some();
        self.read_only.is_some() || self.syncs.keys().any(aborts)
    }

    /// Returns whether the disk is read-only, although its device works again.
    pub(crate) fn awaits_remount(&self) -> bool {
        let fails = |it| {
            matches!(
                it,
                &DiskChange::Errors { .. } | &DiskChange::SingleError { .. }
            )
        };
        self.is_read_only() && !self.faults.iter().any(fails)
    }

    fn may_become_read_only(&self) -> bool {
        self.guarantees.is_ext4() && self.remount_limits.may_restart
    }

    /// Returns the failure of the pending sync `ticket`, if it aborts the journal.
    fn abort_cause(&self, ticket: u64) -> Option<&Injected> {
        let sync = self.syncs.get(&ticket).filter(|it| !it.done)?;
        let cause = sync.failure.as_ref()?;
        let may_abort = self.may_become_read_only()
            && self.remount_limits.may_lose_changes
            && ticket >= self.first_ticket_of_process;
        let is_certain = matches!(sync.target, SyncTarget::Dir { .. }) || cause.1 == Errno::Erofs;
        (may_abort && (is_certain || self.aftermath(ticket).aborts_journal)).then_some(cause)
    }

    /// Returns whether the next mount loses the changes that are not durable, like a power loss.
    pub(crate) fn has_aborted_journal(&self) -> bool {
        self.read_only.as_ref().is_some_and(|it| it.strands_changes)
    }

    /// Makes the disk writable for a new process.
    pub(super) fn remount(&mut self, now: SimTime) {
        if self.has_aborted_journal() {
            self.power_loss(now, PowerLoss::Chance);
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
        if error.1 == Errno::Erofs && self.may_become_read_only() {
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
        } else if let Some(cause) = self.abort_cause(ticket).cloned() {
            self.read_only = Some(ReadOnly {
                cause,
                strands_changes: true,
            });
        }
    }
}
