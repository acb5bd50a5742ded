//! Lets one thread run until it needs the supervisor.

use super::{
    breakpoints::Breakpoints,
    code::RandomInstruction,
    host_limits,
    inspect::Inspector,
    process::Tracee,
    spin::{Probe, probe},
    thread::{TracedThread, next_event, next_event_or_tick, unexpected, unsupported_architecture},
    watchdog::Watchdog,
};
use crate::{
    linux::{
        abi::{Ptr, field},
        end::End,
        sys::{
            sdk_code::EDGE_CALL,
            trace::{self, Event, Resume, SignalInfo},
        },
    },
    program::Exit,
};
use nix::{sys::ptrace, unistd::Pid};
use std::time::Duration;

/// The CPU time without a system call after which a thread is first checked for spinning. The
/// interval doubles after each check.
const FIRST_PROBE: Duration = Duration::from_millis(40);

/// An instruction whose result the supervisor provides.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Instruction {
    Cpuid { leaf: u32, subleaf: u32 },
    Rdtsc,
    Rdtscp,
}

/// The reason why a thread has stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Trap {
    /// The thread is about to make a system call.
    Call,
    /// The thread is about to execute an intercepted instruction.
    Instruction(Instruction),
    /// The thread is about to execute `rdrand` or `rdseed`.
    Random(RandomInstruction),
    /// The thread has returned from a signal handler.
    HandlerReturned,
    /// The thread is in a loop that only another thread can end.
    Spinning,
    /// The thread has hit the breakpoint at this address.
    Breakpoint(u64),
    /// The thread is in the coverage callback of an armed edge.
    Edge,
}

/// A debugger, which can stop a thread within its turn.
pub(crate) trait Interposer {
    /// Prepares the thread to be resumed, and returns the replacement for `how`.
    fn before_resume(&mut self, thread: Inspector, how: Resume) -> Result<Resume, End>;

    /// Undoes the preparation. Returns true if the debugger has caused and handled `event`.
    fn after_stop(&mut self, thread: Inspector, event: Event) -> Result<bool, End>;

    /// Offers a stop in the middle of a long computation.
    fn while_computing(&mut self) -> Result<(), End>;
}

impl TracedThread {
    fn call_trap(&self) -> Trap {
        match self.regs.orig_rax {
            EDGE_CALL => Trap::Edge,
            _ => Trap::Call,
        }
    }

    /// Completes an intercepted instruction with these values of `eax`, `ebx`, `ecx` and `edx`.
    /// The values of registers that the instruction does not write are ignored.
    pub(crate) fn finish_instruction(
        &mut self,
        instruction: Instruction,
        values: [u32; 4],
    ) -> Result<(), End> {
        let ([a, b, c, d], regs) = (values.map(u64::from), &mut self.regs);
        (regs.rax, regs.rdx, regs.rip) = (a, d, regs.rip + 2);
        match instruction {
            Instruction::Cpuid { .. } => (regs.rbx, regs.rcx) = (b, c),
            Instruction::Rdtscp => (regs.rcx, regs.rip) = (c, regs.rip + 1),
            Instruction::Rdtsc => {}
        }
        self.store_registers()
    }
}

/// Measures the CPU time that a thread uses without stopping.
struct Stopwatch {
    start: Option<Duration>,
    used: Duration,
    next_probe: Duration,
}

impl Stopwatch {
    const NEW: Stopwatch = Stopwatch {
        start: None,
        used: Duration::ZERO,
        next_probe: FIRST_PROBE,
    };
}

impl Tracee {
    /// Resumes `thread` and waits for its next trap. Fails if `watchdog` expires first.
    /// The return from a signal handler is a trap only if `traps_returns` is true.
    pub(crate) fn run(
        &self,
        thread: &mut TracedThread,
        watchdog: &mut Watchdog,
        traps_returns: bool,
        breakpoints: Option<&Breakpoints>,
        mut debugger: Option<&mut impl Interposer>,
    ) -> Result<Trap, End> {
        let mut stopwatch = Stopwatch::NEW;
        let how = if self.has_outer_filter {
            Resume::ToSkippedSyscall
        } else if traps_returns || host_limits::is_memory_limited() {
            Resume::ToSyscall
        } else {
            Resume::Continue
        };
        let (mut signal, mut is_returning) = (0, false);
        thread.is_before_call = false;
        loop {
            let prepared = debugger
                .as_mut()
                .map(|it| it.before_resume(Inspector::of(thread), how));
            thread.resume(prepared.unwrap_or(Ok(how))?, std::mem::take(&mut signal))?;
            let (event, is_parked) = self.wait_and_probe(thread, &mut stopwatch, watchdog)?;
            if let Some(debugger) = &mut debugger
                && debugger.after_stop(Inspector::of(thread), event)?
            {
                stopwatch = Stopwatch::NEW;
                continue;
            }
            match event {
                Event::Interrupted if is_parked => return Ok(Trap::Spinning),
                Event::Interrupted => debugger
                    .as_mut()
                    .map_or(Ok(()), |it| it.while_computing())?,
                Event::Seccomp => {
                    thread.load_call()?;
                    if !self.complete_untimed_call(thread)? {
                        return Ok(thread.call_trap());
                    }
                }
                Event::SyscallBoundary if self.has_outer_filter => {
                    match thread.execute_untrapped_call()? {
                        Some(libc::SYS_rt_sigreturn) if traps_returns => {
                            return Ok(Trap::HandlerReturned);
                        }
                        None if !self.complete_untimed_call(thread)? => {
                            return Ok(thread.call_trap());
                        }
                        _ => {}
                    }
                }
                Event::SyscallBoundary => {
                    thread.load_registers()?;
                    if is_returning {
                        return Ok(Trap::HandlerReturned);
                    }
                    host_limits::check_call(thread.tid, &thread.regs)?;
                    is_returning =
                        traps_returns && thread.regs.orig_rax == libc::SYS_rt_sigreturn as u64;
                }
                Event::Signal(number) => {
                    thread.load_registers()?;
                    let info =
                        trace::signal_info(thread.tid).map_err(End::failed("read a signal"))?;
                    if (number, info.code) == (libc::SIGTRAP, libc::SI_KERNEL)
                        && let Some(site) =
                            breakpoints.and_then(|it| it.site_at(thread.regs.rip - 1))
                    {
                        return Ok(Trap::Breakpoint(site.address));
                    }
                    match self.intercepted_instruction(thread, &info) {
                        Some(trap) => return Ok(trap),
                        None => signal = self.signal_to_deliver(thread, number, &info)?,
                    }
                }
                Event::Exiting => return Err(describe_death(thread.tid)),
                other => return Err(unexpected(other)),
            }
        }
    }

    /// Returns the next event of a running thread, and whether it has been parked in a spin loop.
    fn wait_and_probe(
        &self,
        thread: &mut TracedThread,
        stopwatch: &mut Stopwatch,
        watchdog: &mut Watchdog,
    ) -> Result<(Event, bool), End> {
        let event = self.wait(thread.tid, stopwatch, watchdog)?;
        if event != Event::Interrupted {
            return Ok((event, false));
        }
        Ok(match probe(self, thread)? {
            Probe::Parked => (event, true),
            Probe::Working => (event, false),
            Probe::Stopped(other) => (other, false),
        })
    }

    /// Waits for a running thread to stop, and interrupts it whenever a check for spinning is due.
    fn wait(
        &self,
        tid: Pid,
        stopwatch: &mut Stopwatch,
        watchdog: &mut Watchdog,
    ) -> Result<Event, End> {
        loop {
            match next_event_or_tick(tid)? {
                Event::Tick => {}
                event => return Ok(event),
            }
            let cpu = self.cpu_time(tid).ok_or_else(End::killed)?;
            let used = cpu - *stopwatch.start.get_or_insert(cpu);
            watchdog.check(used, used - stopwatch.used)?;
            stopwatch.used = used;
            if used >= stopwatch.next_probe {
                stopwatch.next_probe = 2 * used;
                ptrace::interrupt(tid).map_err(End::failed("interrupt a thread"))?;
            }
        }
    }

    fn cpu_time(&self, tid: Pid) -> Option<Duration> {
        let stat = std::fs::read(format!("/proc/{}/task/{tid}/stat", self.pid)).ok()?;
        let stat = String::from_utf8_lossy(&stat);
        // After the thread's name, fields 11 and 12 are the user and system time in units of 10 ms.
        let times = stat.rsplit_once(')')?.1.split_whitespace().skip(11).take(2);
        let ticks: Option<u64> = times.map(|field| field.parse::<u64>().ok()).sum();
        Some(Duration::from_millis(10 * ticks?))
    }

    fn intercepted_instruction(&self, thread: &TracedThread, info: &SignalInfo) -> Option<Trap> {
        if (info.number, info.code) != (libc::SIGSEGV, libc::SI_KERNEL) {
            return None;
        }
        let regs = &thread.regs;
        let instruction = match self.memory.read(regs.rip, 2).ok()?[..] {
            [0x0f, 0xa2] => Instruction::Cpuid {
                leaf: regs.rax as u32,
                subleaf: regs.rcx as u32,
            },
            [0x0f, 0x31] => Instruction::Rdtsc,
            [0x0f, 0x01] if self.memory.read(regs.rip + 2, 1).ok()? == [0xf9] => {
                Instruction::Rdtscp
            }
            _ => return RandomInstruction::at(&self.memory, regs.rip).map(Trap::Random),
        };
        Some(Trap::Instruction(instruction))
    }

    /// Handles a signal that `thread` is about to receive. Returns the signal with which to resume
    /// the thread, or 0 for none.
    fn signal_to_deliver(
        &self,
        thread: &mut TracedThread,
        signal: i32,
        info: &SignalInfo,
    ) -> Result<i32, End> {
        const FAULTS: [i32; 5] = [
            libc::SIGSEGV,
            libc::SIGBUS,
            libc::SIGFPE,
            libc::SIGILL,
            libc::SIGTRAP,
        ];
        let (code, sender) = (info.code, info.fields.source);
        let is_fault = code > 0 && FAULTS.contains(&signal);
        // A signal loses its details if the user has reached `ulimit -i`.
        let is_simulated = [(libc::SI_TKILL, std::process::id()), (libc::SI_USER, 0)]
            .contains(&(code, sender as u32));
        if !is_fault && !is_simulated {
            // A signal from outside the simulation would make the run unrepeatable.
            return Ok(0);
        }
        thread.note_signal(signal);
        if is_fault {
            if signal == libc::SIGSEGV {
                host_limits::check_stack(thread.tid)?;
            }
            return match self.has_handler(signal)? {
                true => Ok(signal),
                false => Err(End::Exited(Exit::Signal(signal))),
            };
        }
        let Some(index) = thread
            .sent_signals
            .iter()
            .position(|sent| sent.number == signal)
        else {
            return Ok(0);
        };
        let info = thread.sent_signals.remove(index);
        trace::set_signal_info(thread.tid, &info).map_err(End::failed("change a signal"))?;
        let Some(mask) = thread.mask_after_handler.take() else {
            return Ok(signal);
        };
        // A single step stops at the start of the handler, whose third argument is its context.
        thread.resume(Resume::Step, signal)?;
        next_event(thread.tid)?;
        thread.load_registers()?;
        let saved_mask = field!(Ptr::new(thread.regs.rdx), libc::ucontext_t, uc_sigmask);
        self.memory
            .set(saved_mask.cast(), mask)
            .map_err(End::failed("change a signal frame"))?;
        Ok(0)
    }

    /// Returns whether the kernel would run a handler for `signal`. It removes the handler of a
    /// fault that cannot be handled.
    fn has_handler(&self, signal: i32) -> Result<bool, End> {
        let status = std::fs::read(format!("/proc/{}/status", self.pid))
            .map_err(End::failed("list signal handlers"))?;
        let status = String::from_utf8_lossy(&status);
        let caught = status.lines().find_map(|line| line.strip_prefix("SigCgt:"));
        let caught = caught.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok());
        Ok(caught.is_some_and(|mask| mask >> (signal - 1) & 1 == 1))
    }
}

/// Returns the reason why a thread exits without having called `exit`.
fn describe_death(tid: Pid) -> End {
    match ptrace::getevent(tid).map(|status| libc::WTERMSIG(status as i32)) {
        Ok(libc::SIGSYS) => unsupported_architecture(),
        Ok(libc::SIGKILL) | Err(_) => End::killed(),
        Ok(signal) => End::Exited(Exit::Signal(signal)),
    }
}
