//! Sends signals to processes and threads, and reports a process's changes to its parent.

use super::{
    actions::Action,
    family::Change,
    init::{INIT, OUTSIDE},
    signals::{STOP_SIGNALS, Signal, signal_bit},
    state::Kernel,
    thread::Thread,
    timers::Expiry,
};
use crate::{linux::end::End, program::Exit};

fn threads_of(threads: &mut [Thread], pid: u32) -> impl Iterator<Item = &mut Thread> {
    threads.iter_mut().filter(move |thread| thread.pid == pid)
}

impl Kernel {
    /// Sets a disposition of the current process. Ignoring a signal discards it wherever it is
    /// pending.
    pub(crate) fn set_action(&mut self, number: i32, action: Action) {
        self.own_process().signals.actions[number as usize] = action;
        if action.ignores(number) {
            self.discard(self.pid, number);
        }
    }

    fn discard(&mut self, pid: u32, number: i32) {
        if let Some(process) = self.processes.get_mut(&pid) {
            process.signals.pending.discard(number);
        }
        threads_of(&mut self.threads, pid)
            .for_each(|thread| thread.pending_signals.discard(number));
    }

    /// Sends a signal to the current thread, as the result of its own system call.
    pub(crate) fn raise(&mut self, number: i32) {
        let signal = Signal::from_process(number, libc::SI_USER, self.sender());
        self.thread().pending_signals.add(signal);
    }

    /// Returns the signals that are pending for the current thread or its process.
    pub(crate) fn pending_signals(&mut self) -> u64 {
        self.thread().pending_signals.set() | self.own_process().signals.pending.set()
    }

    /// Removes and returns the lowest signal in `set` that is pending for the current thread.
    pub(crate) fn take_signal(&mut self, set: u64) -> Option<Signal> {
        let process = self.processes.get_mut(&self.pid)?;
        process.signals.take(&mut self.threads[self.current], set)
    }

    /// Starts the handler of the next signal that the current thread must handle, and returns its
    /// disposition. Fails with [`End::Exited`] for a signal that ends the process.
    pub(crate) fn deliver_signal(&mut self) -> Result<Option<Action>, End> {
        let process = self
            .processes
            .get_mut(&self.pid)
            .expect("the current process must be alive");
        let thread = &mut self.threads[self.current];
        let Some((signal, action)) = process.signals.take_handled(thread)? else {
            return Ok(None);
        };
        process
            .tracee
            .send_signal(&mut thread.traced, signal.info())?;
        Ok(Some(action))
    }

    /// Fails with [`End::Exited`] if the current thread is about to receive a fatal signal.
    pub(crate) fn check_fatal_signals(&mut self) -> Result<(), End> {
        let signals = &self.processes[&self.pid].signals;
        signals
            .fatal_signal(&self.threads[self.current])?
            .map_or(Ok(()), |number| Err(End::Exited(Exit::Signal(number))))
    }

    /// Returns a process that must end before any thread runs, and the signal that ends it.
    ///
    /// A fatal signal other than `SIGKILL` normally takes effect when its thread runs. A thread in
    /// `vfork` or in a sync may not run for a long time, and its process must not continue
    /// meanwhile. As on Linux, only a process's last thread finishes its sync.
    pub(crate) fn next_killed(&mut self) -> Result<Option<(u32, i32)>, End> {
        if let Some(pid) = self.killed.pop_front() {
            return Ok(Some((pid, libc::SIGKILL)));
        }
        for thread in self
            .threads
            .iter()
            .filter(|thread| thread.is_uninterruptible())
        {
            let is_sibling = |other: &Thread| other.pid == thread.pid && other.id != thread.id;
            if let Some(number) = self.processes[&thread.pid].signals.fatal_signal(thread)?
                && (thread.vfork_child.is_some() || self.threads.iter().any(is_sibling))
            {
                return Ok(Some((thread.pid, number)));
            }
        }
        Ok(None)
    }

    /// Offers the signals in `set` that were sent to the current process to its other threads,
    /// because its thread at `index` will not handle them.
    pub(crate) fn hand_over_signals(&mut self, index: usize, set: u64) {
        let own = &mut self.threads[index].pending_signals;
        if let Some(process) = self.processes.get_mut(&self.pid)
            && own.hand_over(set, &mut process.signals.pending)
        {
            self.signal_board.note_signal();
            threads_of(&mut self.threads, self.pid).for_each(Thread::wake_for_signal);
        }
    }

    /// Sends a signal to the process `pid`, or to its thread `target`. As on Linux, the main thread
    /// gets a signal for the process if it can. Returns false if too many signals are queued.
    pub(crate) fn send_signal(
        &mut self,
        pid: u32,
        target: Option<u32>,
        mut signal: Signal,
    ) -> Result<bool, End> {
        signal.is_for_process = target.is_none();
        if !self.control_process(pid, signal)? {
            return Ok(true);
        }
        let has_sender = matches!(signal.code, libc::SI_USER | libc::SI_TKILL | libc::SI_QUEUE);
        if has_sender && signal.fields.source as u32 == pid && pid == self.pid {
            self.note_own_signal(signal.number);
            if signal.number == libc::SIGABRT {
                // On Linux, `abort` in process 1 falls back to a `SIGSEGV`, which hides the cause.
                self.own_process().signals.harmless &= !signal_bit(libc::SIGABRT);
            }
        }
        let is_target = |thread: &&mut Thread| target.is_none_or(|id| id == thread.id);
        let thread = threads_of(&mut self.threads, pid).find(is_target);
        let (Some(thread), Some(process)) = (thread, self.processes.get_mut(&pid)) else {
            return Ok(true);
        };
        if has_sender && signal.fields.source as u32 != pid {
            process.signals.from_others |= signal_bit(signal.number);
        }
        let is_blocked = thread.traced.signal_mask()? & signal_bit(signal.number) != 0;
        if is_blocked {
            self.signal_board.note_signal();
        } else if target.is_none() && process.signals.ignores(signal.number) {
            return Ok(true);
        }
        if target.is_some() || !is_blocked {
            thread.wake_for_signal();
            return Ok(thread.pending_signals.add(signal));
        }
        threads_of(&mut self.threads, pid).for_each(Thread::wake_for_signal);
        Ok(process.signals.pending.add(signal))
    }

    /// Sends a fault's signal to every process and continues the stopped ones, as systemd does by
    /// default. A server therefore gets it even if the script that started it does not forward it.
    /// In a container, only the first process gets it.
    pub(crate) fn request_stop(&mut self, number: i32) -> Result<(), End> {
        self.is_stopping = true;
        let signal = Signal::from_process(number, libc::SI_USER, self.init.operator());
        for pid in Vec::from_iter(self.processes.keys().copied()) {
            if !self.init.is_in_container() || pid == self.init.first_and_parent().0 {
                self.send_signal(pid, None, signal)?;
            }
            self.set_stopped(pid, Change::Continued)?;
        }
        Ok(())
    }

    /// Returns the process `id`, or the members of a process group if `id` is negative.
    pub(crate) fn processes_named(&self, id: i32) -> Vec<u32> {
        let members = self.family.iter();
        let named = members
            .filter(|(pid, member)| id.unsigned_abs() == if id < 0 { member.group } else { **pid });
        named.map(|(pid, _)| *pid).collect()
    }

    /// Sends `SIGIO` for the events of files that have requested it.
    pub(crate) fn signal_file_owners(&mut self) -> Result<(), End> {
        for owner in self.files.owners_to_signal() {
            for pid in self.processes_named(owner) {
                self.send_signal(pid, None, Signal::new(libc::SIGIO, libc::SI_KERNEL))?;
            }
        }
        Ok(())
    }

    /// Sends the signals of the timers that have expired. Returns the monotonic time of the next
    /// expiration.
    pub(crate) fn fire_timers(&mut self) -> Result<Option<u64>, End> {
        let (mut expired, mut next) = (Vec::new(), None::<u64>);
        for (pid, process) in &mut self.processes {
            for timer in &mut process.timers {
                // Only the current process has used CPU time since the last check.
                if *pid == self.pid || matches!(timer.expiry, Some(Expiry::At(_))) {
                    let signal = timer.poll(&self.clock, process.busy);
                    expired.extend(signal.map(|signal| (*pid, timer.thread, signal)));
                }
                if let Some(Expiry::At(deadline)) = timer.expiry {
                    next = next
                        .into_iter()
                        .chain([self.clock.monotonic(deadline)])
                        .min();
                }
            }
        }
        for (pid, thread, signal) in expired {
            self.send_signal(pid, thread, signal)?;
        }
        Ok(next)
    }

    /// Kills, stops or continues a process, if `signal` does that. Returns whether the signal must
    /// also be made pending.
    fn control_process(&mut self, pid: u32, signal: Signal) -> Result<bool, End> {
        let Some(process) = self.processes.get(&pid) else {
            return Ok(false);
        };
        let number = signal.number;
        let is_fault = signal.code == libc::SI_USER && signal.fields.source as u32 == OUTSIDE;
        let has_default_action = process.signals.actions[number as usize].handler == 0;
        match number {
            libc::SIGKILL | libc::SIGSTOP if pid == INIT && !is_fault => return Ok(false),
            libc::SIGKILL => {
                self.killed.push_back(pid);
                return Ok(false);
            }
            libc::SIGCONT => {
                STOP_SIGNALS
                    .into_iter()
                    .for_each(|stop| self.discard(pid, stop));
                self.set_stopped(pid, Change::Continued)?;
            }
            _ if STOP_SIGNALS.contains(&number) => {
                self.discard(pid, libc::SIGCONT);
                let main = threads_of(&mut self.threads, pid).next();
                let mask = main.map_or(Ok(0), |main| main.traced.signal_mask())?;
                let can_stop = has_default_action && mask & signal_bit(number) == 0;
                if number == libc::SIGSTOP || (can_stop && !self.is_group_orphaned(pid)) {
                    self.set_stopped(pid, Change::Stopped(number))?;
                    return Ok(false);
                }
            }
            _ => {}
        }
        Ok(true)
    }

    /// Returns whether no process could act as the shell of the group that `pid` is in. Only
    /// `SIGSTOP` stops such a group.
    fn is_group_orphaned(&self, pid: u32) -> bool {
        let own = &self.family[&pid];
        let members = self
            .family
            .values()
            .filter(|member| member.group == own.group);
        !members
            .filter_map(|member| self.family.get(&member.parent))
            .any(|parent| parent.group != own.group && parent.session == own.session)
    }

    fn set_stopped(&mut self, pid: u32, change: Change) -> Result<(), End> {
        let (is_stopped, mut has_changed) = (change != Change::Continued, false);
        for thread in threads_of(&mut self.threads, pid) {
            has_changed |= std::mem::replace(&mut thread.is_stopped, is_stopped) != is_stopped;
        }
        if has_changed {
            self.report_change(pid, change)
        } else {
            Ok(())
        }
    }

    /// Records a change of the process `pid` for its parent, and sends `SIGCHLD`. A process that has
    /// exited is reaped at once if its parent does not collect results.
    pub(crate) fn report_change(&mut self, pid: u32, change: Change) -> Result<(), End> {
        let child = self.credentials_of(pid).sender(pid);
        let member = self
            .family
            .get_mut(&pid)
            .expect("the process has not been reaped");
        member.change = Some(change);
        let (parent, signal) = (member.parent, change.signal(child, member.finished_busy));
        let action = self
            .processes
            .get(&parent)
            .map(|parent| parent.signals.actions[libc::SIGCHLD as usize]);
        let action = action.filter(|action| action.handler as usize != libc::SIG_IGN);
        let has_exited = matches!(change, Change::Exited(_));
        if has_exited && action.is_none_or(|action| action.has_flag(libc::SA_NOCLDWAIT)) {
            self.family.remove(&pid);
        }
        if action.is_some_and(|action| has_exited || !action.has_flag(libc::SA_NOCLDSTOP)) {
            self.send_signal(parent, None, signal)?;
        }
        self.wakeups.note_change();
        Ok(())
    }
}
