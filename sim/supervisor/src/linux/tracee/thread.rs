//! A stopped thread: its registers, and the system calls that the supervisor makes in it.

use super::{filter, host_limits, vdso};
use crate::linux::{
    end::End,
    sys::trace::{self, Event, Resume, SignalInfo},
};
use libc::user_regs_struct;
use nix::{errno::Errno, sys::ptrace, unistd::Pid};

/// The value of `orig_rax` that makes the kernel skip a system call.
pub(super) const NO_CALL: u64 = u64::MAX;

/// The instruction that replaces one which the supervisor executes. It faults as `rdtsc` does.
pub(super) const HLT: u8 = 0xf4;

/// The instruction of a breakpoint.
pub(super) const INT3: u8 = 0xcc;

/// The length of the `syscall` instruction in bytes.
pub(super) const SYSCALL_LEN: u64 = 2;

/// The results with which the kernel reports that a call was interrupted and must be repeated.
pub(super) const RESTART_RESULTS: std::ops::RangeInclusive<i64> = -516..=-512;

/// The signals of intercepted instructions and of single steps. If a thread blocks one when it
/// occurs, the kernel unblocks it and removes the program's handler.
const TRAP_SIGNALS: u64 = 1 << (libc::SIGSEGV - 1) | 1 << (libc::SIGTRAP - 1);

/// The signals with which a process crashes.
pub(crate) const CRASH_SIGNALS: [i32; 6] = [
    libc::SIGILL,
    libc::SIGTRAP,
    libc::SIGABRT,
    libc::SIGBUS,
    libc::SIGFPE,
    libc::SIGSEGV,
];

/// The number of a thread's crash signals that are remembered, since a handler can crash too.
const CRASHES_MAX: usize = 4;

/// A thread of the real process. It is stopped, except during [`Tracee::run`](super::Tracee::run).
pub(crate) struct TracedThread {
    pub(super) tid: Pid,
    /// The registers at the last stop.
    pub(super) regs: user_regs_struct,
    /// False if only `rip` and the call's number and arguments are current in `regs`. Most calls need
    /// no others, and the kernel is slow to copy them all.
    has_all_registers: bool,
    /// True if the thread is stopped before a system call that the kernel has not yet executed.
    pub(super) is_before_call: bool,
    /// The thread that the last executed call created.
    pub(super) child: Option<Pid>,
    /// The signal mask to restore when the next signal handler returns.
    pub(super) mask_after_handler: Option<u64>,
    /// The [`TRAP_SIGNALS`] that the program has blocked, but that the real mask leaves out.
    pub(super) hidden_mask: u64,
    /// The simulated details of the real signals that the thread has yet to receive.
    pub(super) sent_signals: Vec<SignalInfo>,
    /// The addresses at which the thread last received [`CRASH_SIGNALS`], newest first.
    pub(super) crashes: Vec<u64>,
    /// The address of its last segmentation or arithmetic fault.
    pub(crate) last_trap: Option<u64>,
    /// True if the thread has already hit any breakpoint at its next instruction.
    pub(crate) has_arrived: bool,
}

/// Returns the error for an event that the supervisor has not caused.
pub(super) fn unexpected(event: Event) -> End {
    if matches!(event, Event::Exiting | Event::Gone(_)) {
        End::killed()
    } else {
        End::Internal(format!("a traced thread stopped with the event {event:?}"))
    }
}

pub(super) fn unsupported_architecture() -> End {
    End::Unsupported("made a 32-bit system call".to_string())
}

/// Waits for the next event of a thread, which may be [`Event::Tick`].
pub(super) fn next_event_or_tick(tid: Pid) -> Result<Event, End> {
    let is_zombie = || {
        let stat = std::fs::read(format!("/proc/{tid}/stat")).unwrap_or_default();
        let after_name = stat.rsplit(|byte| *byte == b')').next();
        after_name.is_some_and(|fields| fields.starts_with(b" Z"))
    };
    match trace::wait(tid).map_err(End::failed("wait for a thread"))? {
        // The death of the main thread is not reported until all other threads have been reaped.
        Event::Tick if is_zombie() => {
            match trace::wait(tid).map_err(End::failed("wait for a thread"))? {
                Event::Tick => Err(End::killed()),
                event => Ok(event),
            }
        }
        event => Ok(event),
    }
}

/// Waits for the next event of a thread that will stop soon.
pub(super) fn next_event(tid: Pid) -> Result<Event, End> {
    loop {
        match next_event_or_tick(tid)? {
            Event::Tick => {}
            event => return Ok(event),
        }
    }
}

impl TracedThread {
    /// Takes control of a thread that has stopped.
    pub(super) fn new(tid: Pid) -> Result<TracedThread, End> {
        Ok(TracedThread {
            tid,
            regs: ptrace::getregs(tid).map_err(End::failed("read registers"))?,
            has_all_registers: true,
            is_before_call: false,
            child: None,
            mask_after_handler: None,
            hidden_mask: 0,
            sent_signals: Vec::new(),
            crashes: Vec::new(),
            last_trap: None,
            has_arrived: false,
        })
    }

    pub(super) fn load_registers(&mut self) -> Result<(), End> {
        self.regs = ptrace::getregs(self.tid).map_err(End::failed("read registers"))?;
        self.has_all_registers = true;
        Ok(())
    }

    /// Reads the call of a thread that the filter has stopped.
    pub(super) fn load_call(&mut self) -> Result<(), End> {
        let call = trace::trapped_call(self.tid).map_err(End::failed("read a system call"))?;
        if !call.is_64_bit() {
            return Err(unsupported_architecture());
        }
        let regs = &mut self.regs;
        (regs.orig_rax, regs.rip) = (call.number, call.instruction_pointer);
        [regs.rdi, regs.rsi, regs.rdx, regs.r10, regs.r8, regs.r9] = call.args;
        (self.is_before_call, self.has_all_registers) = (true, false);
        Ok(())
    }

    pub(super) fn load_missing_registers(&mut self) -> Result<(), End> {
        if self.has_all_registers {
            Ok(())
        } else {
            self.load_registers()
        }
    }

    pub(super) fn store_registers(&self) -> Result<(), End> {
        assert!(self.has_all_registers, "the registers must be loaded");
        ptrace::setregs(self.tid, self.regs).map_err(End::failed("set registers"))
    }

    /// Returns the general register that has this number in machine code.
    pub(super) fn register(&mut self, number: usize) -> &mut u64 {
        let r = &mut self.regs;
        let all = [
            &mut r.rax, &mut r.rcx, &mut r.rdx, &mut r.rbx, &mut r.rsp, &mut r.rbp, &mut r.rsi,
            &mut r.rdi, &mut r.r8, &mut r.r9, &mut r.r10, &mut r.r11, &mut r.r12, &mut r.r13,
            &mut r.r14, &mut r.r15,
        ];
        all.into_iter().nth(number).expect("there are 16 registers")
    }

    pub(super) fn write_code(&self, address: u64, byte: u8) -> Result<(), Errno> {
        let aligned = (address & !7) as ptrace::AddressType;
        let mut word = ptrace::read(self.tid, aligned)?.to_le_bytes();
        word[address as usize % 8] = byte;
        ptrace::write(self.tid, aligned, i64::from_le_bytes(word))
    }

    pub(super) fn resume(&self, how: Resume, signal: i32) -> Result<(), End> {
        trace::resume(self.tid, how, signal).map_err(End::failed("resume a thread"))
    }

    /// Returns the address of the thread's next instruction.
    pub(crate) fn instruction_pointer(&self) -> u64 {
        self.regs.rip
    }

    /// Notes that the thread receives `signal` at its next instruction.
    pub(super) fn note_signal(&mut self, signal: i32) {
        if CRASH_SIGNALS.contains(&signal) {
            self.crashes.insert(0, self.regs.rip);
            self.crashes.truncate(CRASHES_MAX);
        }
    }

    /// Returns whether a signal will reach the thread when it is resumed.
    pub(crate) fn expects_signal(&self) -> bool {
        !self.sent_signals.is_empty()
    }

    pub(crate) fn has_had_crash_signal(&self) -> bool {
        !self.crashes.is_empty()
    }

    /// Returns whether the thread is at the instruction of its last crash signal.
    pub(crate) fn is_at_crash(&self) -> bool {
        self.crashes.first() == Some(&self.regs.rip)
    }

    /// Returns the number and arguments of the trapped system call.
    pub(crate) fn call(&self) -> (u64, [u64; 6]) {
        let r = &self.regs;
        (r.orig_rax, [r.rdi, r.rsi, r.rdx, r.r10, r.r8, r.r9])
    }

    /// Makes the trapped system call return `result`.
    pub(crate) fn finish_call(&mut self, result: i64) -> Result<(), End> {
        (self.regs.rax, self.regs.orig_rax) = (result as u64, NO_CALL);
        if self.has_all_registers {
            return self.store_registers();
        }
        trace::set_register(self.tid, libc::ORIG_RAX, NO_CALL)
            .and_then(|()| trace::set_register(self.tid, libc::RAX, result as u64))
            .map_err(End::failed("set registers"))
    }

    /// Makes the thread repeat the trapped system call when it is resumed, after any signal handler.
    pub(crate) fn restart_call(&mut self) -> Result<(), End> {
        self.load_missing_registers()?;
        self.regs.rip -= SYSCALL_LEN;
        self.finish_call(self.regs.orig_rax as i64)
    }

    /// Executes a real system call in a thread that is stopped in a trapped call, and returns the
    /// raw result. The trapped call must still be finished.
    pub(crate) fn execute(&mut self, number: i64, args: [u64; 6]) -> Result<i64, End> {
        self.load_missing_registers()?;
        let mut regs = self.regs;
        [regs.rdi, regs.rsi, regs.rdx, regs.r10, regs.r8, regs.r9] = args;
        let mut is_inside = std::mem::take(&mut self.is_before_call);
        if is_inside {
            regs.orig_rax = number as u64;
        } else {
            (regs.rax, regs.orig_rax) = (number as u64, NO_CALL);
            regs.rip -= SYSCALL_LEN;
        }
        ptrace::setregs(self.tid, regs).map_err(End::failed("set registers"))?;
        loop {
            // A call that the filter traps needs no second stop at its entry.
            let how = if !is_inside && filter::traps(number, args) {
                Resume::Continue
            } else {
                Resume::ToSyscall
            };
            self.resume(how, 0)?;
            match next_event(self.tid)? {
                Event::SyscallBoundary if is_inside => break,
                // The thread may first leave a call that the kernel has skipped.
                Event::SyscallBoundary => {
                    let call =
                        trace::trapped_call(self.tid).map_err(End::failed("read a system call"))?;
                    is_inside = call.is_entry();
                }
                Event::Seccomp => is_inside = true,
                Event::Clone => {
                    let child = ptrace::getevent(self.tid).map_err(End::failed("find a child"))?;
                    self.child = Some(Pid::from_raw(child as i32));
                }
                Event::Interrupted | Event::Signal(_) => {}
                other => return Err(unexpected(other)),
            }
        }
        let after = ptrace::getregs(self.tid).map_err(End::failed("read registers"))?;
        host_limits::check_call(self.tid, &after)?;
        // `arch_prctl` changes these, and finishing the call must not undo that.
        (self.regs.fs_base, self.regs.gs_base) = (after.fs_base, after.gs_base);
        match after.rax as i64 {
            // `rt_sigreturn` restores any value, and leaves no call to repeat.
            result if RESTART_RESULTS.contains(&result) && after.orig_rax != NO_CALL => {
                self.execute(number, args)
            }
            result => Ok(result),
        }
    }

    /// Lets [`TracedThread::execute`] be used on a thread that is not in a system call. The thread
    /// cannot continue its program afterwards.
    pub(crate) fn enter_vdso_call(&mut self) {
        self.regs.rip = vdso::address_after_syscall();
    }

    /// Returns the signals that the thread blocks. Bit 0 is signal 1.
    pub(crate) fn signal_mask(&self) -> Result<u64, End> {
        Ok(self.real_signal_mask()? | self.hidden_mask)
    }

    /// Sets the signals that a thread blocks when it starts a program.
    pub(crate) fn set_signal_mask(&mut self, mask: u64) -> Result<(), End> {
        self.hidden_mask = mask & TRAP_SIGNALS;
        self.set_real_signal_mask(mask & !TRAP_SIGNALS)
    }

    pub(super) fn set_real_signal_mask(&self, mask: u64) -> Result<(), End> {
        trace::set_signal_mask(self.tid, mask).map_err(End::failed("set a signal mask"))
    }

    /// Returns the real sets of signals with these names in `/proc/TID/status`.
    pub(super) fn signal_sets<const N: usize>(&self, names: [&str; N]) -> Result<[u64; N], End> {
        let status = std::fs::read(format!("/proc/{}/status", self.tid))
            .map_err(End::failed("read the state of signals"))?;
        let status = String::from_utf8_lossy(&status);
        Ok(names.map(|name| {
            let set = status.lines().find_map(|line| line.strip_prefix(name));
            set.and_then(|it| u64::from_str_radix(it.trim_start_matches([':', '\t']), 16).ok())
                .unwrap_or(0)
        }))
    }

    pub(super) fn real_signal_mask(&self) -> Result<u64, End> {
        trace::signal_mask(self.tid).map_err(End::failed("read a signal mask"))
    }

    /// Executes the trapped `rt_sigprocmask`, but only pretends to block the [`TRAP_SIGNALS`].
    pub(crate) fn change_signal_mask(&mut self) -> Result<i64, End> {
        let before = self.real_signal_mask()?;
        if self.hidden_mask != 0 {
            self.set_real_signal_mask(before | self.hidden_mask)?;
        }
        let result = self.execute(libc::SYS_rt_sigprocmask, self.call().1)?;
        let after = self.real_signal_mask()?;
        // A signal that a running handler blocks stays in the real mask, which its return restores.
        self.hidden_mask = after & !before & TRAP_SIGNALS;
        if self.hidden_mask != 0 {
            self.set_real_signal_mask(after & !self.hidden_mask)?;
        }
        Ok(result)
    }

    /// Replaces the thread's signal mask until the next signal handler returns, as `sigsuspend`
    /// does. A signal must be sent to the thread before it is resumed.
    pub(crate) fn set_mask_for_handler(&mut self, mask: u64) -> Result<(), End> {
        self.mask_after_handler = Some(self.real_signal_mask()?);
        self.set_real_signal_mask(mask)
    }
}
