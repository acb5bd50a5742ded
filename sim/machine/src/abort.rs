//! The reasons for which a run ends without a verdict.

use std::{cell::RefCell, fmt};

/// The class of an [`Abort`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum AbortKind {
    /// A process did something that the simulator cannot model or confine to one host.
    Unsupported,
    /// Simulated time stopped advancing.
    NoProgress,
    /// A node's program never became ready, although no fault prevented that.
    Startup,
    /// A client program broke its protocol, or kept exiting.
    Client,
    /// An operation of the simulator itself failed.
    Internal,
    /// A program from a portable archive needs a file that the archive lacks.
    MissingFile,
}

/// The reason why the simulator could not continue a run. This is not a verdict on the service.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Abort {
    /// The class of the abort.
    pub kind: AbortKind,
    /// The error message, which names the host, the cause and the fix.
    pub message: String,
}

impl fmt::Display for Abort {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kind = match self.kind {
            AbortKind::Unsupported => "unsupported",
            AbortKind::NoProgress => "no progress",
            AbortKind::Startup => "failed to start",
            AbortKind::Client => "client error",
            AbortKind::Internal => "internal error",
            AbortKind::MissingFile => "missing file",
        };
        write!(f, "{kind}: {}", self.message)
    }
}

thread_local! {
    static LAST: RefCell<Option<Abort>> = const { RefCell::new(None) };
}

/// Takes the [`Abort`] of the last run that this thread started, or returns `None` if that run was
/// not aborted. The error that the run returned holds the same message as a `String`.
pub fn take_abort() -> Option<Abort> {
    LAST.take()
}

/// Like [`take_abort`], but leaves an abort whose kind is not wanted.
pub fn take_abort_if(is_wanted: impl FnOnce(AbortKind) -> bool) -> Option<Abort> {
    LAST.with_borrow_mut(|last| last.take_if(|it| is_wanted(it.kind)))
}

pub(crate) fn set_last(abort: Option<Abort>) {
    LAST.set(abort);
}
