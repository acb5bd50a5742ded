//! The real process: its threads, its shared pages, and its death.

use super::{
    FIRST_REALTIME_SIGNAL,
    address_space::{AddressSpace, Backing},
    line_probes::LineProbes,
    memory::Memory,
    thread::{TracedThread, next_event},
    trap_signal::TrapSignal,
};
use crate::linux::{
    end::End,
    sys::{
        pages::SharedPages,
        trace::{self, Event, Resume, SignalInfo},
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
use std::{
    fs::File,
    os::fd::AsRawFd,
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};

/// A traced process. Dropping it kills the process.
pub(crate) struct Tracee {
    pub(super) pid: Pid,
    /// The threads that have not been reaped, starting with the main thread.
    threads: Mutex<Vec<Pid>>,
    pub(crate) memory: Memory,
    /// The pages, which a forked process shares with its parent.
    pub(crate) pages: Arc<SharedPages>,
    executable: Arc<File>,
    /// The free addresses, if they are cached. Processes that share their memory share this too.
    pub(super) space: Arc<Mutex<Option<AddressSpace>>>,
    /// Processes that share their memory share these too.
    line_probes: Arc<Mutex<LineProbes>>,
    trap_signal: Mutex<TrapSignal>,
    /// True if the process has inherited a seccomp filter from the supervisor.
    pub(super) has_outer_filter: bool,
}

/// Executes `clone` in `parent`, and passes the new thread's id to `adopt`, which must see to it
/// that the thread is reaped. The thread has not run yet.
fn clone<T>(
    parent: &mut TracedThread,
    args: [u64; 6],
    adopt: impl FnOnce(Pid) -> T,
) -> Result<(T, TracedThread), End> {
    let result = parent.execute(libc::SYS_clone, args);
    let child = parent.child.take().map(|tid| (tid, adopt(tid)));
    result?;
    let Some((tid, owner)) = child else {
        return Err(End::Unsupported(
            "the host cannot create another thread or process: raise `ulimit -u` or the \
             container's limit on processes, or use fewer jobs"
                .to_string(),
        ));
    };
    next_event(tid)?;
    let mut child = TracedThread::new(tid)?;
    // The child inherits the arguments that the program passed, not those that were executed.
    let regs = &mut child.regs;
    [regs.rdi, regs.rsi, regs.rdx, regs.r10, regs.r8, regs.r9] = parent.call().1;
    child.store_registers()?;
    child.hidden_mask = parent.hidden_mask;
    Ok((owner, child))
}

/// Returns the path, with a terminating zero, at which a program can open the supervisor's `file`.
pub(super) fn descriptor_path(file: &File) -> String {
    format!("/proc/{}/fd/{}\0", std::process::id(), file.as_raw_fd())
}

impl Tracee {
    pub(super) fn new(pid: Pid, pages: Arc<SharedPages>, executable: Arc<File>) -> Tracee {
        Tracee {
            pid,
            threads: Mutex::new(vec![pid]),
            memory: Memory::new(pid),
            pages,
            executable,
            space: Arc::default(),
            line_probes: Arc::default(),
            trap_signal: Mutex::default(),
            has_outer_filter: trace::has_seccomp_filter(),
        }
    }

    /// Returns a link to the program's executable. The real `/proc/PID/exe` names the loader's stub.
    pub(crate) fn executable_link(&self) -> String {
        format!("/proc/self/fd/{}", self.executable.as_raw_fd())
    }

    pub(super) fn threads(&self) -> MutexGuard<'_, Vec<Pid>> {
        self.threads.lock().expect("this mutex is never poisoned")
    }

    pub(crate) fn line_probes(&self) -> MutexGuard<'_, LineProbes> {
        self.line_probes
            .lock()
            .expect("this mutex is never poisoned")
    }

    pub(crate) fn trap_signal(&self) -> MutexGuard<'_, TrapSignal> {
        self.trap_signal
            .lock()
            .expect("this mutex is never poisoned")
    }

    /// Executes `clone` in `parent`, and returns the new thread.
    pub(crate) fn clone_thread(
        &self,
        parent: &mut TracedThread,
        args: [u64; 6],
    ) -> Result<TracedThread, End> {
        clone(parent, args, |tid| self.threads().push(tid)).map(|((), thread)| thread)
    }

    /// Like [`Tracee::clone_thread`], but for flags that create a process, without an exit signal.
    ///
    /// The new process is a child of the supervisor, which therefore reaps it. The program gets no
    /// real `SIGCHLD`, and no process depends on the life of another.
    pub(crate) fn fork(
        &self,
        parent: &mut TracedThread,
        mut args: [u64; 6],
    ) -> Result<(Tracee, TracedThread), End> {
        args[0] |= libc::CLONE_PARENT as u64;
        clone(parent, args, |pid| {
            let mut child = Tracee::new(pid, self.pages.clone(), self.executable.clone());
            if args[0] & libc::CLONE_VM as u64 != 0 {
                child.space = self.space.clone();
                child.line_probes = self.line_probes.clone();
            } else {
                child.line_probes().clone_from(&self.line_probes());
            }
            *child.trap_signal() = *self.trap_signal();
            child
        })
    }

    /// Lets a thread that is stopped before `exit` execute it. The main thread stays stopped
    /// instead, because the process's memory is accessed through it.
    pub(crate) fn exit_thread(&self, thread: &mut TracedThread) -> Result<(), End> {
        if thread.tid == self.pid {
            return Ok(());
        }
        if !thread.is_before_call {
            thread.restart_call()?;
        }
        loop {
            thread.resume(Resume::Continue, 0)?;
            if let Event::Gone(_) = next_event(thread.tid)? {
                self.threads().retain(|tid| *tid != thread.tid);
                return Ok(());
            }
        }
    }

    /// Makes a signal pending for a thread, which receives it when it is resumed.
    pub(crate) fn send_signal(
        &self,
        thread: &mut TracedThread,
        info: SignalInfo,
    ) -> Result<(), End> {
        // The kernel merges a standard signal with one that is already pending.
        if info.number >= FIRST_REALTIME_SIGNAL
            || thread
                .sent_signals
                .iter()
                .all(|sent| sent.number != info.number)
        {
            thread.sent_signals.push(info);
        }
        trace::send_signal(self.pid, thread.tid, info.number).map_err(End::failed("send a signal"))
    }

    /// Executes `mmap` in `thread` with the given arguments, but on the supervisor's `file`, and
    /// returns the raw result. The program holds a real descriptor only during this function.
    pub(crate) fn map_file(
        &self,
        thread: &mut TracedThread,
        file: &File,
        backing: Backing,
        is_writable: bool,
        mut args: [u64; 6],
    ) -> Result<i64, End> {
        let path = descriptor_path(file);
        let flags = if is_writable {
            libc::O_RDWR
        } else {
            libc::O_RDONLY
        };
        let open = |path| thread.execute(libc::SYS_open, [path, flags as u64, 0, 0, 0, 0]);
        let fd = self
            .pages
            .lend(path.as_bytes(), open)
            .map_err(End::failed("pass a path to the program"))??;
        if fd < 0 {
            return Err(End::Unsupported(format!(
                "cannot pass a file to the program through /proc ({}): mount /proc for this PID \
                 namespace, and do not run Squall with setuid or file capabilities",
                Errno::from_raw(-fd as i32).desc()
            )));
        }
        args[4] = fd as u64;
        let address = self.map(thread, args, backing)?;
        thread.execute(libc::SYS_close, [fd as u64, 0, 0, 0, 0, 0])?;
        Ok(address)
    }

    /// Kills the process with SIGKILL and reaps it. Returns the CPU time that it used, or zero if
    /// it was already reaped.
    pub(crate) fn kill(&self) -> Duration {
        let threads = std::mem::take(&mut *self.threads());
        // The id of a reaped process may already belong to another one.
        let peek = WaitPidFlag::WEXITED | WaitPidFlag::WNOHANG | WaitPidFlag::WNOWAIT;
        if threads.is_empty() || waitid(Id::Pid(self.pid), peek) == Err(Errno::ECHILD) {
            return Duration::ZERO;
        }
        _ = kill(self.pid, Signal::SIGKILL);
        // The main thread can be reaped only after all others.
        for tid in &threads[1..] {
            trace::reap(*tid);
        }
        trace::reap(self.pid)
    }
}

impl Drop for Tracee {
    fn drop(&mut self) {
        self.kill();
    }
}
