//! The [`Platform`] trait, with implementations that need only POSIX and the `sysinfo` crate.

use std::{cell::RefCell, os::unix::process::parent_id, path::PathBuf, thread, time::Duration};
use sysinfo::{Pid, Process, ProcessRefreshKind, ProcessesToUpdate, System};

/// The interval at which a process checks that its parent is alive.
const PARENT_POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The unit of `ru_maxrss`, in bytes.
const MAXRSS_UNIT: u64 = if cfg!(target_vendor = "apple") {
    1
} else {
    1024
};

/// The operations that depend on the operating system.
pub trait Platform: Sync {
    /// Returns a path to the running executable. On Linux it stays valid if the file is replaced.
    fn executable(&self) -> PathBuf {
        std::env::current_exe().unwrap_or_default()
    }

    /// Disables address space randomization, starting with this process's next `exec`. Returns true
    /// if that is a change. It is async-signal-safe.
    fn disable_randomization_on_exec(&self) -> bool {
        false
    }

    /// Kills this process when its parent exits. This does not affect [`can_fork`](Self::can_fork).
    fn die_with_parent(&self) {
        let parent = parent_id();
        thread::spawn(move || {
            while parent_id() == parent {
                thread::park_timeout(PARENT_POLL_INTERVAL);
            }
            // `exit` could block on a lock that a stuck run holds.
            rustix::process::kill_process(rustix::process::getpid(), rustix::process::Signal::KILL)
        });
    }

    /// Returns whether a fork of this process may continue without `exec`. The system libraries of
    /// macOS do not support that.
    fn can_fork(&self) -> bool {
        false
    }

    /// Requests huge pages for the heap, if there are any.
    fn use_huge_pages(&self) {}

    /// Returns the highest resident memory that this process has had.
    fn peak_resident_bytes(&self) -> Option<u64> {
        Some(u64::try_from(rusage(libc::RUSAGE_SELF).ru_maxrss).ok()? * MAXRSS_UNIT)
    }

    /// Restarts the measurement of the peak. Only a platform that can fork needs this.
    fn reset_peak_resident_bytes(&self) {}

    /// Returns the resident memory of this process.
    fn own_resident_bytes(&self) -> Option<u64> {
        self.resident_bytes(std::process::id())
    }

    /// Returns the resident memory of a process, or `None` if it does not exist.
    fn resident_bytes(&self, pid: u32) -> Option<u64> {
        inspect(pid, ProcessRefreshKind::with_memory, Process::memory)
    }

    /// Like [`resident_bytes`](Self::resident_bytes), but on Linux it divides each shared page
    /// among its processes, which is much slower.
    fn proportional_bytes(&self, pid: u32) -> Option<u64> {
        self.resident_bytes(pid)
    }

    /// Returns the CPU time of a process. On Linux it includes that of the programs that it has
    /// supervised and waited for.
    fn cpu_time(&self, pid: u32) -> Option<Duration> {
        let millis = Process::accumulated_cpu_time;
        inspect(pid, ProcessRefreshKind::with_cpu, millis).map(Duration::from_millis)
    }

    /// Returns the children of a worker, which are supervised programs and clones. Only Linux has
    /// those.
    fn children(&self, _pid: u32) -> Vec<u32> {
        Vec::new()
    }

    /// Like [`children`](Self::children), but includes the children of all clones.
    fn descendants(&self, pid: u32) -> Vec<u32> {
        self.children(pid)
    }

    /// Returns true if a process is known to have exited, even if it has not been waited for.
    fn has_ended(&self, _pid: u32) -> bool {
        false
    }

    /// Returns true if the main thread of a process is known to wait for a lock.
    fn waits_for_lock(&self, _pid: u32) -> bool {
        false
    }

    /// Returns true if all other threads of this process are known to be asleep, and none of them
    /// waits for another process.
    fn other_threads_sleep(&self) -> bool {
        false
    }
}

/// A platform that overrides nothing.
pub(super) struct Portable;

impl Platform for Portable {}

/// Reads one measurement of a process, which `select` names.
fn inspect(
    pid: u32,
    select: fn(ProcessRefreshKind) -> ProcessRefreshKind,
    read: fn(&Process) -> u64,
) -> Option<u64> {
    thread_local! {
        static SYSTEM: RefCell<Option<System>> = RefCell::new(System::new().ok());
    }
    let pid = Pid::from_u32(pid);
    let kind = select(ProcessRefreshKind::nothing().without_tasks());
    SYSTEM.with_borrow_mut(|system| {
        let system = system.as_mut()?;
        system.refresh_processes_specifics(ProcessesToUpdate::Some(&[pid]), true, kind);
        system.process(pid).map(read)
    })
}

pub(super) fn rusage(who: libc::c_int) -> libc::rusage {
    // SAFETY: `rusage` holds only integers, so zeros are valid, and the call only writes to it.
    unsafe {
        let mut usage: libc::rusage = std::mem::zeroed();
        libc::getrusage(who, &mut usage);
        usage
    }
}
