//! Stalls threads at breakpoints and system calls while a `preempt` fault is active.

use super::{
    clock::Deadline,
    sampling::{Sampler, SiteId, Sites},
    state::Kernel,
    thread::Wait,
};
use crate::linux::{end::End, tracee::Location};
use squall_effect::StallPoint;
use squall_history::Stall;

/// The nanoseconds within which Go notices a goroutine that keeps its only CPU, and preempts it.
const GO_TIME_SLICE: u64 = 30_000_000;

/// The nanoseconds that a stalled thread gets to release a spin lock before its waiters try again.
const HEAD_START: u64 = 20_000;

/// The length of `pause` in bytes.
const PAUSE_LEN: u64 = 2;

/// The alignment in bytes that the stacks of all threads and goroutines share.
const STACK_ALIGNMENT: u64 = 2048;

const ALIVE: &str = "the process must be alive";

impl Kernel {
    /// Returns the process whose memory the current one uses, which is its parent after `vfork`.
    pub(crate) fn memory_owner(&self) -> u32 {
        let parent = self
            .threads
            .iter()
            .find(|it| it.vfork_child == Some(self.pid));
        parent.map_or(self.pid, |thread| thread.pid)
    }

    /// Returns whether the current process belongs to the service, and can race with another thread
    /// of the same executable.
    fn can_race(&self) -> bool {
        let own = &self.processes[&self.pid];
        let owners = self.threads.iter().map(|it| &self.processes[&it.pid]);
        let mut peers = owners.filter(|it| it.executable == own.executable);
        own.command.is_none() && !self.commands.is_program_a_command && peers.nth(1).is_some()
    }

    /// Brings the breakpoints up to date, before the current thread runs.
    pub(crate) fn update_breakpoints(&mut self) -> Result<(), End> {
        if self.preemption.number == 0 || self.memory_owner() != self.pid {
            return Ok(());
        }
        let has_stall = self.has_stalled_thread();
        let (number, now, can_race) = (self.preemption.number, self.clock.now(), self.can_race());
        let process = self.processes.get_mut(&self.pid).expect(ALIVE);
        if let Some(outdated) = process.sites.take_if(|it| it.origin.0 != number) {
            let (tracee, thread) = (&process.tracee, &self.threads[self.current].traced);
            outdated.breakpoints.remove_all(tracee)?;
            tracee.line_probes().restore(thread, &tracee.memory)?;
        }
        let Some((_, selection)) = self.preemption.fault.as_ref().filter(|_| can_race) else {
            return Ok(());
        };
        let sites = process.sites.get_or_insert_with(|| Sites::new(number, now));
        if !std::mem::replace(&mut sites.is_complete, true) {
            // Disassembling a large program takes seconds.
            self.process.unwatched(|| {
                sites
                    .breakpoints
                    .add_new_files(&process.tracee, &process.executable, selection)
            })?;
        }
        while let Some(site) = self.preemption.sampler.next_to_arm(sites, now) {
            match site {
                SiteId::Instruction(address) => {
                    sites.breakpoints.set(&process.tracee, address, true)?
                }
                SiteId::Edge { slot } => _ = process.tracee.memory.write(slot, &[0; 4]),
                SiteId::Call { .. } => {}
            }
        }
        while has_stall && let Some(address) = sites.idle_pauses.pop() {
            sites.breakpoints.set(&process.tracee, address, true)?;
        }
        Ok(())
    }

    /// Handles the breakpoint at `address`, which the current thread has hit.
    pub(crate) fn pass_breakpoint(&mut self, address: u64) -> Result<(), End> {
        let (owner, wait) = (self.memory_owner(), self.wait_for_stalled_thread());
        let process = self.processes.get_mut(&owner).expect(ALIVE);
        let sites = process
            .sites
            .as_mut()
            .expect("a breakpoint must have a site");
        let thread = &mut self.threads[self.current];
        let is_pause = sites
            .breakpoints
            .site_at(address)
            .is_some_and(|it| it.kind.is_none());
        if is_pause && wait.is_some() {
            thread.wait = wait;
            return thread.traced.continue_at(address + PAUSE_LEN);
        }
        thread.traced.continue_at(address)?;
        sites.breakpoints.set(&process.tracee, address, false)?;
        if is_pause {
            sites.idle_pauses.push(address);
        } else if let Some(location) = sites.breakpoints.locate(address)
            && owner == self.pid
        {
            self.arrive(SiteId::Instruction(address), location);
        }
        Ok(())
    }

    /// Lets the fault stall the current thread before or after its system call `number`.
    pub(crate) fn pass_call(
        &mut self,
        number: u64,
        name: impl FnOnce() -> String,
    ) -> Result<(), End> {
        let Some((_, selection)) = &self.preemption.fault else {
            return Ok(());
        };
        let process = self.processes.get_mut(&self.pid).expect(ALIVE);
        let Some(sites) = process
            .sites
            .as_mut()
            .filter(|it| it.origin.0 == self.preemption.number)
        else {
            return Ok(());
        };
        // In generated code, calls replace the places that need breakpoints.
        let is_replacement =
            sites.breakpoints.has_generated_code && selection.kinds != [StallPoint::Coverage];
        if !is_replacement && !selection.kinds.contains(&StallPoint::Calls) {
            return Ok(());
        }
        let thread = &self.threads[self.current];
        let (address, stack) = (
            thread.traced.instruction_pointer(),
            thread.traced.stack_pointer()?,
        );
        let (depth, has_returned) = (stack % STACK_ALIGNMENT, thread.call.is_none());
        let site = SiteId::Call {
            number,
            address,
            depth,
            has_returned,
        };
        if !sites.is_armed(site)
            || sites
                .breakpoints
                .function_at(address)
                .is_some_and(|it| it.is_go_runtime())
        {
            return Ok(());
        }
        let mut callers = sites
            .breakpoints
            .callers(&process.tracee, stack)
            .into_iter();
        let caller = match &selection.functions {
            Some(pattern) => callers.find(|it| pattern.is_match(&it.function)),
            None => callers
                .min_by_key(|it| it.is_library)
                .or_else(|| Some(Location::unknown())),
        };
        match caller {
            Some(caller) => {
                let side = if has_returned { "after" } else { "before" };
                let position = format!("{}, {side} `{}`", caller.position, name());
                // Go hands over the CPU of a thread that is in a system call.
                self.arrive(
                    site,
                    Location {
                        position,
                        is_go: false,
                        ..caller
                    },
                );
            }
            None => sites.retire(site),
        }
        Ok(())
    }

    pub(super) fn arrive(&mut self, site: SiteId, location: Location) {
        let (preemption, now) = (&mut self.preemption, self.clock.now());
        let is_test = self.commands.is_program_a_test;
        let choose = if is_test {
            Sampler::arrive_in_test
        } else {
            Sampler::arrive
        };
        let process = self.processes.get_mut(&self.pid).expect(ALIVE);
        if let (Some((fault, _)), Some(sites)) = (&preemption.fault, &mut process.sites)
            && now < preemption.end
            && let Some(drawn) = choose(
                &mut preemption.sampler,
                sites,
                (site, &location),
                fault.policy.stall,
                now,
            )
        {
            let least = if location.is_go && self.cpus == 1 && !is_test {
                GO_TIME_SLICE
            } else {
                0
            };
            let nanos = drawn.max(least).min(preemption.end - now);
            preemption.sampler.charge(nanos, now);
            let thread = &mut self.threads[self.current];
            thread.stall = Some((site, now + nanos));
            thread.wait = Some(Wait::delay(self.clock.after(nanos)));
            (fault.on_stall)(Stall::new(
                thread.id,
                nanos,
                location.function,
                location.position,
            ));
        }
    }

    /// Returns a wait until just after the next stalled thread continues, if there is one.
    fn wait_for_stalled_thread(&self) -> Option<Wait> {
        let running = self.threads.iter().filter(|it| !it.is_stopped);
        let end = running.filter_map(|it| Some(it.stall?.1)).min()?;
        Some(Wait::delay(Deadline::Monotonic(
            end.max(self.clock.now()) + HEAD_START,
        )))
    }

    /// Makes the current thread, which was found spinning, wait for all stalled ones. Finding it
    /// is expensive, so their sites get no further stalls.
    pub(crate) fn wait_out_stalls(&mut self) {
        let mut last = self.clock.now();
        for thread in &self.threads {
            let Some((site, end)) = thread.stall else {
                continue;
            };
            last = last.max(end);
            if let Some(sites) = &mut self.processes.get_mut(&thread.pid).expect(ALIVE).sites {
                sites.retire(site);
            }
        }
        self.thread().wait = Some(Wait::delay(Deadline::Monotonic(last + HEAD_START)));
    }

    /// Returns whether the fault keeps a thread other than the current one from running.
    pub(crate) fn has_stalled_thread(&self) -> bool {
        self.preemption.number > 0 && self.wait_for_stalled_thread().is_some()
    }
}
