//! Lets one thread run until it needs the supervisor.

use super::{
    breakpoints::Breakpoints,
    code::RandomInstruction,
    host_limits,
    inspect::Inspector,
    process::Tracee,
    spin::{LOOP_MAX, Probe, RESUME_FLAG, probe},
    thread::{TracedThread, next_event, next_event_or_tick, unexpected, unsupported_architecture},
    tracer::{has_extra_tick, stress_check},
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
    /// The thread has used up its time slice, in a loop whose pass costs these nanoseconds.
    SliceEnded(u8),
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
    /// True once the thread has been checked for spinning at the watchdog's limit.
    has_had_last_probe: bool,
}

impl Stopwatch {
    const NEW: Stopwatch = Stopwatch {
        start: None,
        used: Duration::ZERO,
        next_probe: FIRST_PROBE,
        has_had_last_probe: false,
    };

    /// Takes a reading of the thread's CPU time, and returns whether a check for spinning is due.
    fn advance(&mut self, cpu: Duration, watchdog: &mut Watchdog) -> Result<bool, End> {
        let used = cpu - *self.start.get_or_insert(cpu);
        let since_check = used - std::mem::replace(&mut self.used, used);
        // The thread may have begun to spin since the last check.
        if watchdog.is_endless(used) && !std::mem::replace(&mut self.has_had_last_probe, true) {
            return Ok(true);
        }
        watchdog.check(used, since_check)?;
        let is_due = used >= self.next_probe;
        if is_due {
            self.next_probe = 2 * used;
        }
        Ok(is_due)
    }
}

impl Tracee {
    /// Resumes `thread` and waits for its next trap. Fails if `watchdog` expires first.
    /// The return from a signal handler is a trap only if `traps_returns` is true.
    /// `on_panic` is called when a Rust panic starts to unwind, which does not end the turn.
    pub(crate) fn run(
        &self,
        thread: &mut TracedThread,
        watchdog: &mut Watchdog,
        traps_returns: bool,
        breakpoints: Option<&Breakpoints>,
        debugger: Option<&mut impl Interposer>,
        on_panic: &mut dyn FnMut(&TracedThread),
    ) -> Result<Trap, End> {
        let mut stopwatch = Stopwatch::NEW;
        let timers = (&mut stopwatch, &mut *watchdog);
        let trap = self.run_to_trap(
            thread,
            timers,
            traps_returns,
            breakpoints,
            debugger,
            on_panic,
        );
        if matches!(trap, Ok(_) | Err(End::Exited(_))) {
            let is_at_site = matches!(trap, Ok(Trap::Breakpoint(_) | Trap::Edge));
            watchdog.end_turn(thread.tid, stopwatch.used, is_at_site)?;
        }
        trap
    }

    fn run_to_trap(
        &self,
        thread: &mut TracedThread,
        (stopwatch, watchdog): (&mut Stopwatch, &mut Watchdog),
        traps_returns: bool,
        breakpoints: Option<&Breakpoints>,
        mut debugger: Option<&mut impl Interposer>,
        on_panic: &mut dyn FnMut(&TracedThread),
    ) -> Result<Trap, End> {
        let how = if self.has_outer_filter {
            Resume::ToSkippedSyscall
        } else if traps_returns || host_limits::is_memory_limited() {
            Resume::ToSyscall
        } else {
            Resume::Continue
        };
        let (mut signal, mut is_returning) = (0, false);
        thread.is_before_call = false;
        let mut lifted = self.lift_breakpoint(thread, breakpoints)?;
        loop {
            let how = if lifted.is_some() { Resume::Step } else { how };
            let prepared = debugger
                .as_mut()
                .map(|it| it.before_resume(Inspector::of(thread), how));
            thread.resume(prepared.unwrap_or(Ok(how))?, std::mem::take(&mut signal))?;
            let (event, is_parked) = match lifted {
                Some(_) => (next_event(thread.tid)?, false),
                None => self.wait_and_probe(thread, stopwatch, watchdog)?,
            };
            let handled = debugger
                .as_mut()
                .map(|it| it.after_stop(Inspector::of(thread), event));
            let is_handled = handled.unwrap_or(Ok(false))?;
            if self.end_step(thread, &mut lifted, event, is_handled)? || is_handled {
                *stopwatch = Stopwatch::NEW;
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
                    for counters in breakpoints.iter().flat_map(|it| it.counters()) {
                        if info.code > 0
                            && let Some(nanos) = counters.leave_stub(self, thread)?
                        {
                            self.trap_signal().restore(thread, &self.pages)?;
                            return Ok(Trap::SliceEnded(nanos));
                        }
                    }
                    if (number, info.code) == (libc::SIGTRAP, libc::SI_KERNEL) {
                        let address = thread.regs.rip - 1;
                        let is_site = |at| breakpoints.is_some_and(|it| it.owns(at));
                        if self.line_probes().pass(thread, address, &is_site)? || is_site(address) {
                            self.trap_signal().restore(thread, &self.pages)?;
                            if is_site(address) {
                                return Ok(Trap::Breakpoint(address));
                            }
                            thread.continue_at(address)?;
                            continue;
                        }
                    }
                    if (number, info.code) == (libc::SIGSEGV, libc::SI_KERNEL)
                        && thread.pass_panic_trap(&self.memory)?
                    {
                        on_panic(thread);
                        continue;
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
        let loop_max = loop {
            if !has_extra_tick() {
                match next_event_or_tick(thread.tid)? {
                    Event::Tick => {}
                    event => return Ok((event, false)),
                }
            }
            let cpu = self.cpu_time(thread.tid).ok_or_else(End::killed)?;
            let due = stopwatch.advance(cpu, watchdog)?.then_some(LOOP_MAX);
            if let Some(loop_max) = due.or(stress_check()?) {
                break loop_max;
            }
        };
        // If the thread has just stopped by itself, it reports the interruption when it is resumed.
        ptrace::interrupt(thread.tid).map_err(End::failed("interrupt a thread"))?;
        Ok(match next_event(thread.tid)? {
            Event::Interrupted => match probe(self, thread, loop_max)? {
                Probe::Parked => (Event::Interrupted, true),
                Probe::Working => (Event::Interrupted, false),
                Probe::Stopped(other) => (other, false),
            },
            other => (other, false),
        })
    }

    pub(super) fn cpu_time(&self, tid: Pid) -> Option<Duration> {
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
            if matches!(signal, libc::SIGSEGV | libc::SIGFPE) {
                thread.last_trap = Some(thread.regs.rip);
            }
            if signal == libc::SIGSEGV {
                host_limits::check_stack(thread.tid)?;
            }
            // The kernel removes the handler of a fault that cannot be handled.
            let [caught] = thread.signal_sets(["SigCgt"])?;
            return if caught >> (signal - 1) & 1 == 1 {
                Ok(signal)
            } else {
                Err(End::Exited(Exit::Signal(signal)))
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
        self.enter_handler(thread, signal)?;
        Ok(0)
    }

    /// Delivers a simulated signal, and corrects its frame before the handler runs.
    fn enter_handler(&self, thread: &mut TracedThread, signal: i32) -> Result<(), End> {
        let (stack, mask) = (thread.regs.rsp, thread.mask_after_handler.take());
        // The kernel builds the frame, and then reports the interruption.
        ptrace::interrupt(thread.tid).map_err(End::failed("interrupt a thread"))?;
        thread.resume(Resume::Continue, signal)?;
        match next_event(thread.tid)? {
            Event::Interrupted => thread.load_registers()?,
            Event::Exiting => return Err(describe_death(thread.tid)),
            other => return Err(unexpected(other)),
        }
        // The handler has been removed since the signal was sent, or the stack is full.
        if thread.regs.rsp == stack {
            return Ok(());
        }
        // The handler's third argument is its context.
        let context = Ptr::new(thread.regs.rdx);
        let saved = |register: i32| {
            let offset = std::mem::offset_of!(libc::ucontext_t, uc_mcontext) as u64;
            Ptr::<u64>::new(thread.regs.rdx + offset + 8 * register as u64)
        };
        let correct = || {
            // These describe the thread's last exception, which may be a step of a check for spinning.
            self.memory.set(saved(libc::REG_TRAPNO), 0)?;
            self.memory.set(saved(libc::REG_ERR), 0)?;
            let flags = self.memory.get(saved(libc::REG_EFL))?;
            self.memory
                .set(saved(libc::REG_EFL), flags & !RESUME_FLAG)?;
            let saved_mask = field!(context, libc::ucontext_t, uc_sigmask);
            mask.map_or(Ok(()), |mask| self.memory.set(saved_mask.cast(), mask))
        };
        correct().map_err(End::failed("change a signal frame"))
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
