//! Waits for a clone, and reaps its programs, which are children of the template.

use crate::linux::sys::fork::reap_child;
use nix::{
    sys::signal::{Signal, kill, killpg},
    unistd::Pid,
};
use std::{io, os::unix::process::ExitStatusExt, process::ExitStatus, sync::Arc};

/// A process group whose members are children of this process. Dropping it kills and reaps them.
pub(super) struct Group(pub(super) Pid);

impl Group {
    /// Reaps the members that have exited, and passes each id and wait status to `report`. Returns
    /// whether any member is left.
    fn reap_exited(&self, mut report: impl FnMut(Pid, i32)) -> bool {
        loop {
            match reap_child(-self.0.as_raw(), libc::WNOHANG) {
                Ok(Some((pid, status))) => report(pid, status),
                result => return result.is_ok(),
            }
        }
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        // The id of an empty group may already belong to another one.
        if self.reap_exited(|_, _| {}) {
            _ = killpg(self.0, Signal::SIGKILL);
            while reap_child(-self.0.as_raw(), 0).is_ok() {}
        }
    }
}

/// The template's handle to a clone. Dropping it kills and reaps the clone and its programs.
pub struct RunningClone {
    pid: Pid,
    /// The result of reaping the clone: its wait status.
    status: Option<nix::Result<i32>>,
    /// The clone's own group, which also has the programs that it starts.
    own_group: Group,
    /// For each copied process, the group of that process and its forks.
    copies: Vec<Group>,
    _permit: Arc<()>,
}

impl RunningClone {
    pub(super) fn new(pid: Pid, copies: Vec<Group>, permit: Arc<()>) -> RunningClone {
        RunningClone {
            pid,
            status: None,
            own_group: Group(pid),
            copies,
            _permit: permit,
        }
    }

    /// Returns the clone's process id.
    pub fn id(&self) -> u32 {
        self.pid.as_raw() as u32
    }

    /// Waits for the clone to exit, and then kills and reaps its programs. The CPU time of all of
    /// them is then part of this process's `RUSAGE_CHILDREN`.
    ///
    /// Call this early and on the simulation's thread, because it also reaps the programs that exit
    /// while the clone runs.
    ///
    /// # Errors
    /// If other code has reaped the clone.
    pub fn wait(mut self) -> io::Result<ExitStatus> {
        Ok(ExitStatus::from_raw(self.reap()?))
    }

    fn reap(&mut self) -> nix::Result<i32> {
        loop {
            if let Some(status) = self.status {
                return status;
            }
            // The thread's tick timer interrupts this wait.
            let reaped = reap_child(self.pid.as_raw(), 0).transpose();
            self.status = reaped.map(|result| result.map(|(_, status)| status));
            self.reap_programs();
        }
    }

    /// Notes that the child `pid`, which may be this clone, was reaped with this wait status.
    pub(super) fn note_exit(&mut self, pid: Pid, status: i32) {
        if pid == self.pid {
            self.status = Some(Ok(status));
        }
    }

    pub(super) fn reap_programs(&mut self) {
        self.copies.retain(|group| group.reap_exited(|_, _| {}));
        self.own_group.reap_exited(|pid, status| {
            if pid == self.pid {
                self.status = Some(Ok(status));
            }
        });
    }
}

impl Drop for RunningClone {
    fn drop(&mut self) {
        if self.status.is_none() {
            _ = kill(self.pid, Signal::SIGKILL);
            _ = self.reap();
        }
    }
}
