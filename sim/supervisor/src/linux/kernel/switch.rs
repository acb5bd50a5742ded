//! The current process, and the switch from one process to another.

use super::{
    family::Member,
    process::{Context, UserProcess},
    state::Kernel,
    thread::Thread,
};
use crate::linux::tracee::{TracedThread, Tracee};
use std::{mem::swap, sync::Arc};

impl Kernel {
    /// Returns the id of the current process.
    pub(crate) fn pid(&self) -> u32 {
        self.pid
    }

    pub(crate) fn own_process(&mut self) -> &mut UserProcess {
        self.processes
            .get_mut(&self.pid)
            .expect("the current process must be alive")
    }

    /// Returns the relations of the current process.
    pub(crate) fn own_member(&mut self) -> &mut Member {
        self.family
            .get_mut(&self.pid)
            .expect("the current process must be alive")
    }

    /// Returns the threads of the current process, oldest first.
    pub(crate) fn own_threads(&self) -> impl Iterator<Item = &Thread> {
        self.threads.iter().filter(|thread| thread.pid == self.pid)
    }

    /// Makes the live process `pid` the current one.
    pub(crate) fn enter(&mut self, pid: u32) {
        if pid == self.pid {
            return;
        }
        let previous = std::mem::replace(&mut self.pid, pid);
        self.tracee = self.own_process().tracee.clone();
        let mut context = self
            .own_process()
            .context
            .take()
            .expect("the process was not current");
        self.files.swap(&mut context.descriptors);
        swap(&mut self.fs.working_dir, &mut context.working_dir);
        swap(&mut self.fs.umask, &mut context.umask);
        swap(
            &mut self.fs.outside.layout.executable,
            &mut context.executable,
        );
        swap(&mut self.clock.busy, &mut context.busy);
        if let Some(previous) = self.processes.get_mut(&previous) {
            previous.context = Some(context);
        }
    }

    /// Adds a fork of the current process, and returns its id.
    pub(crate) fn add_child(&mut self, tracee: Tracee, main: TracedThread) -> u32 {
        self.last_thread_id += 1;
        let (pid, Member { group, session, .. }) = (self.last_thread_id, *self.own_member());
        let context = Context {
            descriptors: self.files.inherit(),
            working_dir: self.fs.working_dir.clone(),
            umask: self.fs.umask,
            executable: self.fs.outside.layout.executable.clone(),
            busy: 0,
        };
        let child = UserProcess {
            context: Some(context),
            signals: self.own_process().signals.inherit(),
            limits: self.own_process().limits.clone(),
            is_main: false,
            ..UserProcess::first(Arc::new(tracee))
        };
        self.processes.insert(pid, child);
        self.family
            .insert(pid, Member::new(self.pid, group, session));
        self.threads.push(Thread::new(pid, pid, main));
        pid
    }

    /// Kills the real process behind the current one, and removes its threads. This releases a
    /// parent that waits in `vfork`.
    pub(crate) fn end_threads(&mut self) {
        self.process.add_cpu_time(self.tracee.kill());
        let pid = self.pid;
        self.threads.retain(|thread| thread.pid != pid);
        for thread in &mut self.threads {
            if thread.vfork_child.take_if(|child| *child == pid).is_some() {
                thread.wait = None;
            }
        }
    }
}
