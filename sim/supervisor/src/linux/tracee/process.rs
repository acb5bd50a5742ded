//! The real process: its threads, its shared pages, and its death.

use super::{
    memory::Memory,
    thread::{TracedThread, next_event},
};
use crate::linux::{
    end::End,
    sys::{
        pages::SharedPages,
        trace::{self, Event, Resume},
    },
};
use nix::{
    errno::Errno,
    sys::{
        signal::{Signal, kill},
        wait::{Id, WaitPidFlag, waitid},
    },
    unistd::Pid,
};
use std::{fs::File, os::fd::AsRawFd, time::Duration};

/// A traced process. Dropping it kills the process.
pub(crate) struct Tracee {
    pub(super) pid: Pid,
    /// The threads other than the main thread.
    others: Vec<Pid>,
    pub(crate) memory: Memory,
    pub(crate) pages: SharedPages,
}

impl Tracee {
    pub(super) fn new(pid: Pid, pages: SharedPages) -> Tracee {
        Tracee {
            pid,
            others: Vec::new(),
            memory: Memory::new(pid),
            pages,
        }
    }

    /// Executes `clone` in `parent`, and returns the new thread, which has not run yet.
    pub(crate) fn clone_thread(
        &mut self,
        parent: &mut TracedThread,
        args: [u64; 6],
    ) -> Result<TracedThread, End> {
        let result = parent.execute(libc::SYS_clone, args);
        let child = parent.child.take();
        self.others.extend(child);
        result?;
        let Some(tid) = child else {
            return Err(End::Unsupported(
                "the host cannot create another thread: raise `ulimit -u` or the container's \
                 limit on processes, or use fewer jobs"
                    .to_string(),
            ));
        };
        next_event(tid)?;
        let mut child = TracedThread::new(tid)?;
        // The child inherits the arguments that the program passed, not those that were executed.
        child.regs.rdi = parent.regs.rdi;
        child.store_registers()?;
        child.hidden_mask = parent.hidden_mask;
        Ok(child)
    }

    /// Lets a thread that is stopped before `exit` execute it. The main thread stays stopped
    /// instead, because the process's memory is accessed through it.
    pub(crate) fn exit_thread(&mut self, thread: &TracedThread) -> Result<(), End> {
        if thread.tid == self.pid {
            return Ok(());
        }
        loop {
            thread.resume(Resume::Continue, 0)?;
            if let Event::Gone(_) = next_event(thread.tid)? {
                self.others.retain(|tid| *tid != thread.tid);
                return Ok(());
            }
        }
    }

    /// Makes `signal` pending for a thread, which receives it when it is resumed.
    pub(crate) fn send_signal(&self, thread: &TracedThread, signal: i32) -> Result<(), End> {
        trace::send_signal(self.pid, thread.tid, signal).map_err(End::lost)
    }

    /// Executes `mmap` in `thread` with the given arguments, but on the supervisor's `file`, and
    /// returns the raw result. The program holds a real descriptor only during this function.
    pub(crate) fn map_file(
        &self,
        thread: &mut TracedThread,
        file: &File,
        is_writable: bool,
        mut args: [u64; 6],
    ) -> Result<i64, End> {
        let path = format!("/proc/{}/fd/{}\0", std::process::id(), file.as_raw_fd());
        let flags = if is_writable {
            libc::O_RDWR
        } else {
            libc::O_RDONLY
        };
        let open = |path| thread.execute(libc::SYS_open, [path, flags as u64, 0, 0, 0, 0]);
        let fd = self
            .pages
            .lend(path.as_bytes(), open)
            .map_err(End::lost)??;
        if fd < 0 {
            return Err(End::Unsupported(format!(
                "cannot pass a file to the program through /proc ({}): mount /proc for this PID \
                 namespace, and do not run Squall with setuid or file capabilities",
                Errno::from_raw(-fd as i32).desc()
            )));
        }
        args[4] = fd as u64;
        let address = thread.execute(libc::SYS_mmap, args)?;
        thread.execute(libc::SYS_close, [fd as u64, 0, 0, 0, 0, 0])?;
        Ok(address)
    }

    /// Kills the process with SIGKILL and reaps it. Returns the CPU time that it used, or zero if
    /// it was already reaped.
    pub(crate) fn kill(&mut self) -> Duration {
        // The id of a reaped process may already belong to another one.
        let peek = WaitPidFlag::WEXITED | WaitPidFlag::WNOHANG | WaitPidFlag::WNOWAIT;
        if self.pid.as_raw() == 0 || waitid(Id::Pid(self.pid), peek) == Err(Errno::ECHILD) {
            return Duration::ZERO;
        }
        _ = kill(self.pid, Signal::SIGKILL);
        // The main thread can be reaped only after all others.
        for tid in self.others.drain(..) {
            trace::reap(tid);
        }
        trace::reap(std::mem::replace(&mut self.pid, Pid::from_raw(0)))
    }
}

impl Drop for Tracee {
    fn drop(&mut self) {
        self.kill();
    }
}
