//! Passes the arrivals at breakpoints and system calls to the policy of the `preempt` fault.

use super::{
    holds::Request,
    preemption::Policy,
    profile::PROFILE_LINGER,
    sampling::{Interest, SiteId},
    schedule::Arrival,
    sites::ALIVE,
    state::Kernel,
    thread::Wait,
};
use crate::linux::{
    end::End,
    tracee::{Location, SiteKind, Use},
};
use squall_effect::StallPoint;
use squall_history::EXIT_PLACE;

/// The nanoseconds within which Go notices a goroutine that keeps its only CPU, and preempts it.
const GO_TIME_SLICE: u64 = 30_000_000;

/// The alignment in bytes that the stacks of all threads and goroutines share.
const STACK_ALIGNMENT: u64 = 2048;

const KNOWN: &str = "a breakpoint must have a site";

impl Kernel {
    /// Handles the breakpoint at `address`, which the current thread has hit.
    pub(crate) fn pass_breakpoint(&mut self, address: u64) -> Result<(), End> {
        let owner = self.memory_owner();
        let sites = &mut self.processes.get_mut(&owner).expect(ALIVE).sites;
        let (code, thread) = (&sites.breakpoints, &mut self.threads[self.current]);
        let (site, function) = code
            .site_at(address)
            .zip(code.function_at(address))
            .expect(KNOWN);
        let access = thread.traced.access(&site, function);
        let actor = if function.is_go {
            thread.traced.goroutine()
        } else {
            thread.id.into()
        };
        thread.traced.continue_at(address)?;
        thread.traced.has_arrived = true;
        sites.has_spawned |= site.kind == SiteKind::Spawn;
        let id = SiteId::Instruction(address);
        let interest = if owner != self.pid {
            Interest::Rest
        } else if site.kind == SiteKind::Switch {
            sites.last_thread = None;
            Interest::Drop
        } else if self.preemption.kinds().is_some() {
            let location = code.locate(address).expect(KNOWN);
            let is_plain = matches!(
                site.kind,
                SiteKind::Point(StallPoint::Loads | StallPoint::Stores)
            );
            self.sample_arrival(id, location, access.map(|it| (actor, it)), is_plain)
        } else {
            let (name, is_library) = code.place_at(address).expect(KNOWN);
            let arrival = Arrival {
                site: id,
                name: &name,
                kind: site.kind,
                is_library,
                actor,
                access,
            };
            let locate = |k: &Kernel| k.processes[&owner].sites.breakpoints.locate(address);
            match self.pass_for_runner(&arrival)? {
                Some(interest) => interest,
                None => self.arrive(&arrival, |k| locate(k).expect(KNOWN)),
            }
        };
        let process = self.processes.get_mut(&owner).expect(ALIVE);
        match interest {
            Interest::Keep => return Ok(()),
            Interest::Rest => process.sites.rest(&process.tracee, address)?,
            Interest::WhileHolding => process.sites.idle_rivals.push(address),
            Interest::Drop => {}
        }
        self.thread().traced.disarm(&site)
    }

    /// Keeps an arrival in a library out of the profile, if the test runner has called that library.
    fn pass_for_runner(&mut self, arrival: &Arrival) -> Result<Option<Interest>, End> {
        let (Policy::Profiled(profiler), true) = (&mut self.preemption.policy, arrival.is_library)
        else {
            return Ok(None);
        };
        let stack = self.threads[self.current].traced.stack_pointer()?;
        let process = &self.processes[&self.pid];
        let is_runner = (process.sites.breakpoints).is_called_by_runner(&process.tracee, stack);
        Ok(is_runner.then(|| profiler.ignore(arrival.name)))
    }

    /// Lets the fault hold the current thread before it ends a process with several threads.
    fn pass_exit(&mut self) {
        let arrival = Arrival {
            site: SiteId::Instruction(self.thread().traced.instruction_pointer()),
            name: EXIT_PLACE,
            kind: SiteKind::Call,
            is_library: true,
            actor: self.thread().id.into(),
            access: None,
        };
        if self.threads_in(self.pid).count() > 1 {
            self.arrive(&arrival, |_| Location {
                function: EXIT_PLACE.to_string(),
                position: "before `exit_group`".to_string(),
                ..Location::unknown()
            });
        }
    }

    /// Delays the exit in a profile, if another thread is ready but has not reached any place. The
    /// threads of a Go test are the runtime's.
    fn await_unstarted_threads(&mut self) {
        let Policy::Profiled(profiler) = &self.preemption.policy else {
            return;
        };
        let own = self.threads[self.current].id;
        let is_unseen = |id: u32| id != own && !self.is_runner(id) && !profiler.has_seen(id);
        if self
            .threads_in(self.pid)
            .any(|it| is_unseen(it.id) && self.is_active(it))
            && self.own_sites().breakpoints.go_switch().is_none()
        {
            self.thread().wait = Some(Wait::delay(self.clock.after(PROFILE_LINGER)));
            if let Policy::Profiled(profiler) = &mut self.preemption.policy {
                profiler.profile.has_delayed_exit = true;
            }
        }
    }

    /// Lets the fault stall the current thread before or after its system call `number`.
    pub(crate) fn pass_call(
        &mut self,
        number: u64,
        name: impl FnOnce() -> String,
    ) -> Result<(), End> {
        let thread = &self.threads[self.current];
        match (&mut self.preemption.policy, number as i64) {
            (Policy::Listed(_), libc::SYS_exit_group) => self.pass_exit(),
            (Policy::Profiled(_), libc::SYS_exit_group) => self.await_unstarted_threads(),
            (Policy::Profiled(it), libc::SYS_clone) => it.sharing.note_spawn(thread.id.into()),
            _ => {}
        }
        let Some((kinds, functions)) = self.preemption.kinds() else {
            return Ok(());
        };
        let process = self.processes.get_mut(&self.pid).expect(ALIVE);
        let sites = &mut process.sites;
        if !sites.is_armed_for(self.preemption.number) {
            return Ok(());
        }
        // In generated code, calls replace the places that need breakpoints.
        let is_replacement =
            sites.breakpoints.has_generated_code && kinds != [StallPoint::Coverage];
        if !is_replacement && !kinds.contains(&StallPoint::Calls) {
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
        if !sites.rota.is_armed(site)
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
        let caller = match functions {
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
                self.sample_arrival(
                    site,
                    Location {
                        position,
                        is_go: false,
                        ..caller
                    },
                    None,
                    false,
                );
            }
            None => sites.rota.retire(site),
        }
        Ok(())
    }

    /// Lets the sampler decide on an arrival. `access` has the thread or goroutine, and its data.
    /// `is_plain` is true for a load or a store.
    pub(super) fn sample_arrival(
        &mut self,
        site: SiteId,
        mut location: Location,
        access: Option<(u64, (u64, Use))>,
        is_plain: bool,
    ) -> Interest {
        let data = access.map(|(actor, (at, how))| (actor, (self.datum_of(site, at), how)));
        let (preemption, now) = (&mut self.preemption, self.clock.now());
        let has_loads = (preemption.kinds()).is_some_and(|it| it.0.contains(&StallPoint::Loads));
        let (Some(fault), Policy::Sampled(sharing)) = (&preemption.fault, &mut preemption.policy)
        else {
            return Interest::Drop;
        };
        let rota = &mut self.processes.get_mut(&self.pid).expect(ALIVE).sites.rota;
        if let Some((actor, data)) = data {
            sharing.note(site, actor, data);
        }
        let is_contended = sharing.is_contended(site);
        // A program has many loads, and the profile finds the few that are worth a stall.
        if has_loads {
            sharing
                .contenders(site)
                .iter()
                .for_each(|it| rota.promote(*it));
            match rota.profile(site, is_plain && !is_contended, now) {
                Some(interest) => return interest,
                None if is_plain => location.is_library = !is_contended,
                None => {}
            }
        }
        let arrival = (site, &location, is_contended);
        if now < preemption.end
            && let Some(drawn) = preemption
                .sampler
                .arrive(rota, arrival, fault.policy.stall, now)
        {
            let keeps_cpu = location.is_go && self.cpus == 1 && !self.commands.is_program_a_test;
            let nanos = drawn
                .max(u64::from(keeps_cpu) * GO_TIME_SLICE)
                .min(preemption.end - now);
            preemption.sampler.charge(nanos, now);
            let access = access.map(|it| it.1);
            self.hold(
                Request {
                    site,
                    nanos,
                    wait: nanos,
                    access,
                    listed: None,
                },
                |_| location,
            );
        }
        Interest::Drop
    }
}
