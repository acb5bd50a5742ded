//! The supervisor's own resource limits, which its programs inherit.

use nix::{
    errno::Errno,
    sys::signal::{SaFlags, SigAction, SigHandler, SigSet, Signal, sigaction},
};
use std::cell::Cell;

thread_local! {
    static EXCEEDED_FILE_SIZE: Cell<bool> = const { Cell::new(false) };
}

/// Returns the soft limit on a resource, or `None` if it is unlimited.
pub(crate) fn soft_limit(resource: i64) -> Option<u64> {
    let mut limits = [libc::RLIM_INFINITY; 2];
    // SAFETY: the call writes two words to `limits`.
    unsafe { libc::syscall(libc::SYS_getrlimit, resource, &raw mut limits) };
    Some(limits[0]).filter(|soft| *soft != libc::RLIM_INFINITY)
}

/// Makes a file that outgrows `ulimit -f` set [`has_exceeded_file_size`], and not kill the process.
pub(crate) fn detect_file_size_limit() -> Result<(), Errno> {
    extern "C" fn note(_: i32) {
        EXCEEDED_FILE_SIZE.set(true);
    }
    let action = SigAction::new(
        SigHandler::Handler(note),
        SaFlags::SA_ONSTACK,
        SigSet::empty(),
    );
    // SAFETY: the handler only sets a thread-local that needs no initialization.
    unsafe { sigaction(Signal::SIGXFSZ, &action) }?;
    SigSet::from(Signal::SIGXFSZ).thread_unblock()
}

/// Returns whether `ulimit -f` has failed an operation of this thread.
pub(crate) fn has_exceeded_file_size() -> bool {
    EXCEEDED_FILE_SIZE.get()
}

/// Raises the soft limit on open files to the hard limit. Each read-only file that a program has
/// open takes one real descriptor, and all nodes share them.
pub(crate) fn allow_most_files() {
    let mut limit = libc::rlimit {
        rlim_cur: 0,
        rlim_max: 0,
    };
    // SAFETY: both calls access only `limit`.
    unsafe {
        if libc::getrlimit(libc::RLIMIT_NOFILE, &raw mut limit) == 0 {
            limit.rlim_cur = limit.rlim_max;
            libc::setrlimit(libc::RLIMIT_NOFILE, &raw const limit);
        }
    }
}
