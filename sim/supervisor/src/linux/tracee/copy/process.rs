//! The steps of copying a process: saving it, forking it, and taking over the fork.

use super::{
    memory::{AnonymousFiles, SCRATCH_LEN, SavedMemory},
    thread::{SavedThread, block_signals},
};
use crate::linux::{
    sys::{pages::SharedPages, trace},
    tracee::{
        inject,
        memory::Memory,
        process::Tracee,
        startup::TRACE_OPTIONS,
        thread::{TracedThread, next_event},
        tracer::share_core_with,
    },
};
use nix::{
    sys::{
        ptrace,
        signal::{Signal, kill},
    },
    unistd::Pid,
};
use std::{collections::BTreeMap, io, sync::Arc};
use syscalls::Sysno;

const THREAD_FLAGS: i32 =
    libc::CLONE_VM | libc::CLONE_FS | libc::CLONE_FILES | libc::CLONE_SIGHAND | libc::CLONE_THREAD;

/// A stopped process that serves as the original of copies.
pub(crate) struct SavedProcess {
    pid: Pid,
    pages: Arc<SharedPages>,
    /// The live threads. A main thread that has exited is not among them, but still exists.
    threads: Vec<SavedThread>,
    memory: SavedMemory,
}

impl SavedProcess {
    /// Saves what can be read without changing the process.
    pub(crate) fn new<'a>(
        tracee: &Tracee,
        threads: impl Iterator<Item = &'a TracedThread>,
    ) -> io::Result<SavedProcess> {
        Ok(SavedProcess {
            pid: tracee.pid,
            pages: tracee.pages.clone(),
            threads: threads.map(SavedThread::new).collect::<Result<_, _>>()?,
            memory: SavedMemory::new(tracee.pid)?,
        })
    }

    /// Saves the rest, and prepares the process for forks. It cannot run its program afterwards,
    /// unless it is [resumed](Self::resume).
    pub(crate) fn prepare(&mut self, files: &mut AnonymousFiles) -> io::Result<()> {
        let (pid, memory) = (self.pid, Memory::new(self.pid));
        block_signals(pid)?;
        let access = (libc::PROT_READ | libc::PROT_WRITE) as u64;
        let flags = (libc::MAP_SHARED | libc::MAP_ANONYMOUS) as u64;
        let scratch = inject::call(pid, Sysno::mmap, &[0, SCRATCH_LEN, access, flags])?;
        // A fork inherits the alternate stack of the main thread.
        for thread in self.threads.iter_mut().filter(|thread| thread.tid != pid) {
            thread.save_signal_stack(&memory, scratch)?;
        }
        self.memory.prepare(pid, &self.pages, files, scratch)?;
        inject::call(pid, Sysno::munmap, &[scratch, SCRATCH_LEN])?;
        Ok(())
    }

    /// Forks the process. The fork is a stopped child of this thread, leads a new process group and
    /// has no tracer.
    pub(crate) fn fork(&self) -> io::Result<Pid> {
        let pid = inject::clone(self.pid, libc::CLONE_PARENT)?;
        let released = self.memory.restore(pid).and_then(|()| release(pid));
        if released.is_err() {
            _ = kill(pid, Signal::SIGKILL);
            trace::reap(pid);
        }
        released.map(|()| pid)
    }

    /// Undoes [`prepare`](Self::prepare), so that the process itself can continue.
    pub(crate) fn resume(&self) -> io::Result<()> {
        self.memory.restore(self.pid)?;
        for thread in &self.threads {
            share_core_with(thread.tid);
            thread.restore(self.pid, thread.tid, &self.pages)?;
        }
        Ok(())
    }

    pub(crate) fn has_thread(&self, tid: Pid) -> bool {
        self.pid == tid || self.threads.iter().any(|thread| thread.tid == tid)
    }

    /// Returns whether the process maps the file with this inode number as shared memory.
    pub(crate) fn shares(&self, inode: u64) -> bool {
        self.memory.shared_files.contains(&inode)
    }

    /// Makes this thread the tracer of the fork `pid`, and gives the fork the original's threads.
    pub(crate) fn take_over(&self, pid: Pid, ids: &mut NewIds) -> io::Result<()> {
        share_core_with(pid);
        ptrace::seize(pid, TRACE_OPTIONS)?;
        next_event(pid)?;
        kill(pid, Signal::SIGCONT)?;
        // This discards the signal, which the program must not receive.
        inject::call(pid, Sysno::getppid, &[])?;
        ids.0.insert(self.pid, pid);
        for thread in self.threads.iter().filter(|thread| thread.tid != self.pid) {
            ids.0.insert(thread.tid, inject::clone(pid, THREAD_FLAGS)?);
        }
        for thread in &self.threads {
            thread.restore(pid, ids.0[&thread.tid], &self.pages)?;
        }
        Ok(())
    }
}

/// Stops tracing a fork, so that a child of this process can trace it.
fn release(pid: Pid) -> io::Result<()> {
    inject::call(pid, Sysno::setpgid, &[])?;
    let die_with_parent = [libc::PR_SET_PDEATHSIG as u64, libc::SIGKILL as u64];
    inject::call(pid, Sysno::prctl, &die_with_parent)?;
    // Yama would let only an ancestor trace the fork. The call fails on a kernel without Yama.
    let allow_tracer = [libc::PR_SET_PTRACER as u64, std::process::id().into()];
    inject::try_call(pid, Sysno::prctl, &allow_tracer)?;
    kill(pid, Signal::SIGSTOP)?;
    Ok(ptrace::detach(pid, None)?)
}

/// The real id of each copied thread, by the id of its original.
#[derive(Default)]
pub(crate) struct NewIds(BTreeMap<Pid, Pid>);

impl NewIds {
    pub(crate) fn apply_to_process(&self, tracee: &mut Tracee) {
        tracee.pid = self.0[&tracee.pid];
        tracee.memory = Memory::new(tracee.pid);
        for tid in tracee.threads().iter_mut() {
            *tid = self.0[tid];
        }
    }

    pub(crate) fn apply_to_thread(&self, thread: &mut TracedThread) {
        thread.tid = self.0[&thread.tid];
    }
}
