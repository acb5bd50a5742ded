//! Forks the supervisor's own process, and reaps the processes of such a clone.

use nix::{
    errno::Errno,
    sys::{
        prctl::set_pdeathsig,
        signal::Signal,
        wait::{Id, WaitPidFlag, waitid},
    },
    unistd::{Pid, getpid, getppid, setsid},
};
use std::cell::Cell;

/// The exit code of a clone that could not take over its programs (`EX_OSERR`).
pub(crate) const TAKEOVER_FAILED: i32 = 71;

/// The relation of a thread's simulation to snapshots.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Role {
    Ordinary,
    /// A snapshot has been taken, so the programs never run again.
    Template,
    Clone,
}

thread_local! {
    pub(crate) static ROLE: Cell<Role> = const { Cell::new(Role::Ordinary) };
}

/// Forks this process. Returns the clone's id, or `None` in the clone, which leads a new session
/// and is killed when the calling thread exits.
pub(crate) fn fork() -> Result<Option<Pid>, Errno> {
    let template = getpid();
    // SAFETY: the clone has only this thread. Data that another thread was changing is behind a
    // lock that then stays held, so the clone can block on such data but never observe it.
    match Errno::result(unsafe { libc::fork() })? {
        0 => {
            ROLE.set(Role::Clone);
            if set_pdeathsig(Signal::SIGKILL).and(setsid()).is_err() || getppid() != template {
                exit_clone(TAKEOVER_FAILED);
            }
            Ok(None)
        }
        pid => Ok(Some(Pid::from_raw(pid))),
    }
}

/// Ends a clone at once, without the destructors and exit handlers that it has inherited.
pub fn exit_clone(status: i32) -> ! {
    // SAFETY: the call takes no pointer.
    unsafe { libc::_exit(status) }
}

/// Returns a child of this thread that has exited or has an event for its tracer, and leaves it so.
pub(crate) fn peek_child() -> Option<Pid> {
    let flags = WaitPidFlag::WEXITED
        | WaitPidFlag::WNOHANG
        | WaitPidFlag::WNOWAIT
        | WaitPidFlag::__WNOTHREAD;
    waitid(Id::All, flags).ok()?.pid()
}

/// Reaps a child as `waitpid` does, and returns its id and wait status. Returns `None` if a signal
/// or `WNOHANG` ended the wait.
pub(crate) fn reap_child(selector: i32, options: i32) -> Result<Option<(Pid, i32)>, Errno> {
    let mut status = 0;
    // SAFETY: `status` is writable.
    match Errno::result(unsafe { libc::waitpid(selector, &mut status, options) }) {
        Ok(0) | Err(Errno::EINTR) => Ok(None),
        pid => Ok(Some((Pid::from_raw(pid?), status))),
    }
}
