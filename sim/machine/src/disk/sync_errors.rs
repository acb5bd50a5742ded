//! Reports a failed sync once to each open file, as Linux has done since 4.13.

use squall_effect::Errno;
use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};

/// The latest failed sync of a file.
#[derive(Clone, Copy)]
pub(super) struct SyncError {
    ticket: u64,
    errno: Errno,
    /// False until an open file has reported the error.
    pub(super) is_reported: bool,
}

impl SyncError {
    /// Stores the failure of the sync `ticket` in `latest`, unless that is at least as recent.
    pub(super) fn record(latest: &mut Option<SyncError>, ticket: u64, errno: Errno) {
        if latest.is_none_or(|error| error.ticket < ticket) {
            *latest = Some(SyncError {
                ticket,
                errno,
                is_reported: false,
            });
        }
    }
}

/// The ticket of the latest failed sync that an open file no longer has to report.
#[derive(Clone)]
pub(super) struct ErrorCursor(Arc<AtomicU64>);

impl ErrorCursor {
    /// Returns the cursor of a newly opened file. It reports `latest` only if no other file has.
    pub(super) fn new(latest: Option<SyncError>) -> ErrorCursor {
        let reported = latest.filter(|error| error.is_reported);
        ErrorCursor(Arc::new(reported.map_or(0, |error| error.ticket).into()))
    }

    /// Returns the error of `latest`, unless this cursor has passed it.
    pub(super) fn report(&self, latest: &mut Option<SyncError>) -> Option<Errno> {
        let error = latest.as_mut()?;
        error.is_reported = true;
        (self.0.swap(error.ticket, Ordering::Relaxed) < error.ticket).then_some(error.errno)
    }
}
