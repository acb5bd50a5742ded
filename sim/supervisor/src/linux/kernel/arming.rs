//! Keeps the breakpoints and the counters of a process up to date.

use super::{
    preemption::Policy,
    process::UserProcess,
    sampling::{Rota, SiteId},
    sites::{ALIVE, Sites, Stage},
    state::Kernel,
};
use crate::linux::{
    end::End,
    tracee::{Breakpoints, Selection, interpreter_of},
};

/// Returns whether the executable at `path` forks only to run scripts or other programs.
fn is_launcher(path: &str) -> bool {
    const NAMES: [&str; 10] = [
        "bash", "cmake", "ctest", "dash", "gmake", "make", "ninja", "sh", "timeout", "xargs",
    ];
    let (dir, name) = path.rsplit_once('/').unwrap_or_default();
    ["/usr/bin", "/bin"].contains(&dir) || NAMES.contains(&name) || interpreter_of(name).is_some()
}

impl Kernel {
    /// Returns the process whose memory the current one uses, which is its parent after `vfork`.
    pub(crate) fn memory_owner(&self) -> u32 {
        let parent = self
            .threads
            .iter()
            .find(|it| it.vfork_child == Some(self.pid));
        parent.map_or(self.pid, |thread| thread.pid)
    }

    /// Returns whether the thread `id` only starts the current process's tests, and waits for them.
    pub(super) fn is_runner(&self, id: u32) -> bool {
        id == self.pid && self.own_sites().breakpoints.is_libtest()
    }

    pub(super) fn own_sites(&self) -> &Sites {
        &self.processes[&self.pid].sites
    }

    /// Returns whether the current process belongs to the service, and can race with another thread
    /// that has the same executable or may share its memory. The forks of a shell or another tool
    /// that starts a test do not count.
    pub(super) fn can_race(&self) -> bool {
        let own = &self.processes[&self.pid];
        let is_tool = self.commands.is_program_a_test
            && !own.sites.has_named_places
            && is_launcher(&own.executable);
        let is_peer = |other: &UserProcess| {
            other.executable == own.executable
                || (own.sites.shares_memory && other.sites.shares_memory)
        };
        let threads = self.threads.iter().filter(|it| !self.is_runner(it.id));
        let mut peers = threads
            .filter(|it| it.pid == self.pid || !is_tool && is_peer(&self.processes[&it.pid]));
        self.is_service(own) && peers.nth(1).is_some()
    }

    fn is_service(&self, process: &UserProcess) -> bool {
        (process.command.is_none() && !self.commands.is_program_a_command)
            || self.process.may_run_own_server()
    }

    /// Returns the interpreter that the current process runs, if it is part of a test.
    pub(super) fn test_interpreter(&self) -> Option<&'static str> {
        interpreter_of(&self.processes[&self.pid].executable)
            .filter(|_| self.commands.is_program_a_test)
    }

    /// Returns a test for the names of the files that are not worth disassembling. Only CPython
    /// needs counters, so that its threads can take turns.
    fn skipped_files(&self) -> fn(&str) -> bool {
        let has_own_slices = self.processes[&self.pid].sites.has_own_slices;
        match self.test_interpreter() {
            _ if has_own_slices && self.preemption.kinds().is_none() => |_| true,
            Some(_) if self.preemption.kinds().is_none() => {
                |name| interpreter_of(name) != Some("python")
            }
            _ => |_| false,
        }
    }

    /// Disassembles the files of the current process, so that clones need not.
    pub(crate) fn prepare_code(&self) -> Result<(), End> {
        let (own, skips) = (&self.processes[&self.pid], self.skipped_files());
        self.process
            .unwatched(|| Breakpoints::prepare(&own.tracee, &own.executable, skips))
    }

    /// Disassembles the files of a frozen server's processes that have several threads. It ignores
    /// errors, which a clone then reports.
    pub(crate) fn prepare_stalls(&self) {
        let is_server = !self.commands.is_program_a_test;
        for (pid, it) in self.processes.iter().filter(|_| is_server) {
            if self.is_service(it) && self.threads_in(*pid).nth(1).is_some() {
                let prepare = || Breakpoints::prepare(&it.tracee, &it.executable, |_| false);
                _ = self.process.unwatched(prepare);
            }
        }
    }

    /// Returns the stage that the current process should be in.
    fn due_stage(&self, can_race: bool) -> Stage {
        let (sites, number) = (&self.processes[&self.pid].sites, self.preemption.number);
        let is_go_test =
            || self.commands.is_program_a_test && sites.breakpoints.go_switch().is_some();
        if sites.is_armed_for(number) {
            sites.stage
        } else if self.preemption.fault.is_none() || !can_race {
            Stage::Nothing
        } else if self.preemption.kinds().is_none() && !sites.has_spawned && is_go_test() {
            Stage::AwaitsSpawn
        } else {
            Stage::Armed(number)
        }
    }

    /// Reads new files if `adds_files` is true, and brings the current process to `stage`.
    fn enter_stage(&mut self, stage: Stage, adds_files: bool) -> Result<(), End> {
        let (interpreter, skips) = (self.test_interpreter(), self.skipped_files());
        let process = self.processes.get_mut(&self.pid).expect(ALIVE);
        let (sites, tracee) = (&mut process.sites, &*process.tracee);
        let thread = &mut self.threads[self.current].traced;
        let is_interpreted = sites.has_named_places || interpreter.is_some();
        let selection = match stage {
            Stage::AwaitsSpawn => &Selection::Spawns,
            Stage::Armed(_) if !is_interpreted || self.preemption.kinds().is_some() => {
                &self.preemption.selection
            }
            Stage::Armed(_) | Stage::Nothing => &Selection::Nothing,
        };
        // Disassembling a large program takes seconds.
        self.process.unwatched(|| {
            if std::mem::replace(&mut sites.stage, stage) != stage {
                sites.breakpoints.select(tracee, thread, selection)?;
                sites.rota = Rota::new(self.clock.now());
            }
            if adds_files {
                sites.breakpoints.add_new_files(
                    (tracee, thread),
                    (&process.executable, skips),
                    selection,
                )?;
                sites.is_complete = true;
            }
            Ok::<_, End>(())
        })?;
        if let (Policy::Profiled(profiler), Stage::Armed(_)) = (&mut self.preemption.policy, stage)
        {
            let machine = sites
                .breakpoints
                .has_generated_code
                .then_some("a virtual machine");
            let runtime = interpreter.or(machine).filter(|_| !sites.has_named_places);
            let has_threads = self
                .threads
                .iter()
                .any(|it| it.pid == self.pid && it.id != it.pid);
            profiler.note_process(runtime, has_threads && !sites.has_spawned);
        }
        Ok(())
    }

    /// Brings the breakpoints up to date, before the current thread runs.
    pub(crate) fn update_breakpoints(&mut self) -> Result<(), End> {
        let is_test = self.commands.is_program_a_test;
        if self.preemption.number == 0 && !is_test || self.memory_owner() != self.pid {
            return Ok(());
        }
        let (mut can_race, sites) = (self.can_race(), self.own_sites());
        let stage = sites.stage;
        // Mapping memory in the thread would discard its signals.
        if !sites.is_complete
            && can_race
            && (is_test || self.preemption.fault.is_some())
            && !self.thread().traced.expects_signal()
        {
            self.enter_stage(stage, true)?;
            can_race = self.can_race();
        }
        let due = self.due_stage(can_race);
        if due != stage {
            self.enter_stage(due, false)?;
        }
        let (has_hold, id) = (self.has_held_thread(), self.thread().id);
        let process = self.processes.get_mut(&self.pid).expect(ALIVE);
        let (sites, mut addresses) = (&mut process.sites, Vec::new());
        while can_race
            && let Some(site) = self
                .preemption
                .sampler
                .next_to_arm(&mut sites.rota, self.clock.now())
        {
            match site {
                SiteId::Instruction(address) => addresses.push(address),
                SiteId::Edge { slot } => _ = process.tracee.memory.write(slot, &[0; 4]),
                SiteId::Call { .. } | SiteId::Named(_) => {}
            }
        }
        if sites.last_thread.replace(id) != Some(id) {
            addresses.append(&mut sites.resting);
        }
        if has_hold {
            addresses.append(&mut sites.idle_rivals);
        }
        sites.breakpoints.arm(&process.tracee, &addresses)
    }
}
