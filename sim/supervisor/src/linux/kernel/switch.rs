//! The current process, its children and its threads.

use super::{
    family::{Change, Member},
    init::{INIT, Init},
    process::UserProcess,
    settings::Settings,
    state::Kernel,
    thread::Thread,
};
use crate::{
    linux::{
        credentials::{Credentials, Sender},
        tracee::{TracedThread, Tracee},
    },
    program::Exit,
};
use squall_collections::Collect;
use std::collections::BTreeSet;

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

    /// Returns the threads of the process `pid`, oldest first.
    pub(crate) fn threads_in(&self, pid: u32) -> impl Iterator<Item = &Thread> {
        self.threads.iter().filter(move |thread| thread.pid == pid)
    }

    /// Returns the index of the thread `id`, where 0 means the current one. After a main thread has
    /// exited, its id names the oldest thread of its process.
    pub(crate) fn thread_index(&self, id: u32) -> Option<usize> {
        match id {
            0 => Some(self.current),
            _ => self
                .threads
                .iter()
                .position(|it| it.id == id || it.pid == id),
        }
    }

    /// Returns the settings of the thread or zombie `id`, where 0 means the current thread.
    pub(crate) fn settings_of(&self, id: u32) -> Option<Settings> {
        match self.thread_index(id) {
            Some(index) => Some(self.threads[index].settings.clone()),
            None if id == INIT => {
                let credentials = match &self.init {
                    Init::Forwarder(credentials) => credentials.clone(),
                    Init::Manager { .. } | Init::Program => Credentials::default(),
                };
                Some(Settings::first("init", self.cpus, credentials))
            }
            None => Some(self.family.get(&id)?.settings.clone()),
        }
    }

    /// Returns the credentials of the current thread, or of the current process if none of its
    /// threads runs.
    pub(crate) fn credentials(&self) -> Credentials {
        match self.threads.get(self.current) {
            Some(thread) if thread.pid == self.pid => thread.settings.credentials.clone(),
            _ => self.credentials_of(self.pid),
        }
    }

    /// Returns the credentials of the thread or zombie `id`.
    pub(crate) fn credentials_of(&self, id: u32) -> Credentials {
        self.settings_of(id).unwrap_or_default().credentials
    }

    /// Replaces the current thread's credentials. Acting as another user or group cancels the
    /// signal for the parent's death.
    pub(crate) fn set_credentials(&mut self, new: Credentials) {
        let acting = |it: &Credentials| [it.user, it.group].map(|ids| (ids.effective, ids.file));
        if acting(&new) != acting(&self.credentials()) {
            self.own_process().parent_death_signal = 0;
        }
        self.thread().settings.credentials = new;
    }

    /// Returns the origin of the current thread's signals and messages.
    pub(crate) fn sender(&self) -> Sender {
        self.credentials().sender(self.pid)
    }

    /// Returns whether the current thread may access the memory and limits of the process `pid`.
    pub(crate) fn may_inspect(&self, pid: u32) -> bool {
        pid == self.pid || self.credentials().may_inspect(&self.credentials_of(pid))
    }

    /// Makes the live process `pid` the current one.
    pub(crate) fn enter(&mut self, pid: u32) {
        assert!(self.processes.contains_key(&pid), "process {pid} is dead");
        self.pid = pid;
        if !self.commands.running.is_empty() {
            let command = self.processes[&pid].command;
            self.commands
                .switch(command, &mut self.fs.outside, &mut self.output);
        }
    }

    /// Returns the live processes of a command, or those of the program itself for `None`.
    pub(crate) fn processes_of(&self, command: Option<u32>) -> Vec<u32> {
        let own = self
            .processes
            .iter()
            .filter(|(_, it)| it.command == command);
        own.map(|(pid, _)| *pid).collect()
    }

    /// Notes that the process `pid` of the command `id` is gone. The first process takes the others
    /// with it, and the last one completes the command.
    pub(crate) fn leave_command(&mut self, id: u32, pid: u32, exit: Exit) {
        let others = self.processes_of(Some(id));
        if let Some(command) = self.commands.running.get_mut(&pid) {
            command.exit = Some(exit);
            self.killed.extend(&others);
        }
        self.commands
            .switch(None, &mut self.fs.outside, &mut self.output);
        if others.is_empty()
            && let Some(mut command) = self.commands.running.remove(&id)
        {
            command.output.flush();
            _ = command.caller.send(command.exit.unwrap_or(exit));
        }
    }

    /// Asserts that the processes, their relations, their threads and their files agree.
    pub(crate) fn audit(&self) {
        let live: BTreeSet<u32> = self.processes.keys().copied().collect_set();
        let mut members = self.family.clone();
        members.retain(|_, member| !matches!(member.change, Some(Change::Exited(_))));
        assert_eq!(live, members.into_keys().collect(), "live relatives");
        let owners = self.threads.iter().map(|thread| thread.pid);
        assert_eq!(live, owners.collect(), "processes with threads");
        let tables = self.processes.values().map(|process| &process.descriptors);
        self.files.audit(tables.flat_map(|table| table.files()));
    }

    /// Adds a fork of the current process, and returns its id.
    pub(crate) fn add_child(&mut self, tracee: Tracee, main: TracedThread) -> u32 {
        self.last_thread_id += 1;
        let (pid, &Member { group, session, .. }) = (self.last_thread_id, &self.family[&self.pid]);
        let parent = self.own_process();
        let (executable, working_dir) = (parent.executable.clone(), parent.working_dir.clone());
        let child = UserProcess {
            descriptors: parent.descriptors.clone(),
            umask: parent.umask,
            signals: parent.signals.inherit(),
            limits: parent.limits.clone(),
            is_main: false,
            command: parent.command,
            has_tested_streams: parent.has_tested_streams,
            sites: parent.sites.clone(),
            edge_names: parent.edge_names.clone(),
            ..UserProcess::first(tracee, executable, working_dir)
        };
        for id in child.descriptors.files() {
            self.files.retain(id);
        }
        self.processes.insert(pid, child);
        let mut member = Member::new(self.pid, group, session);
        member.started = self.clock.now();
        self.family.insert(pid, member);
        let settings = self.thread().settings.inherit();
        self.threads.push(Thread::new(pid, pid, main, settings));
        self.audit();
        pid
    }

    /// Kills the real process behind the current one, and removes its threads. This releases a
    /// parent that waits in `vfork`.
    pub(crate) fn end_threads(&mut self) {
        self.own_member().settings = self.settings_of(self.pid).unwrap_or_default();
        self.process.note_memory(self.memory().peak_size());
        self.process.add_cpu_time(self.tracee().kill());
        let pid = self.pid;
        self.threads.retain(|thread| thread.pid != pid);
        self.io_contexts.retain(|(owner, _), _| *owner != pid);
        for thread in &mut self.threads {
            if thread.vfork_child.take_if(|child| *child == pid).is_some() {
                thread.wait = None;
            }
        }
    }
}
