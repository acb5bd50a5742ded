//! Traps the events that bypass the replaced libc functions: raw system calls, the `rdtsc`
//! instruction, and crashes.
//!
//! System calls are trapped with Syscall User Dispatch (Linux 5.11). The kernel checks a selector
//! byte on each call. If the byte is set, the kernel raises SIGSYS instead of making the call. The
//! same byte already records whether a node's code is running, so switching to a node costs nothing
//! extra.

#![allow(unsafe_code, reason = "signal handlers")]

use crate::{
    clock,
    context::{self, ContextGuard, is_inside_node, on_machine},
    real::raw_syscall,
    stack, syscalls, vdso,
};
use libc::{c_int, c_long, c_ulong, c_void, siginfo_t, ucontext_t};
use squall_machine::Process;
use std::{
    io,
    ptr::{null, null_mut},
    sync::{Once, OnceLock},
};

const PR_SET_SYSCALL_USER_DISPATCH: c_int = 59;
const PR_SYS_DISPATCH_ON: c_ulong = 1;
/// The `si_code` of a trapped system call.
const SYS_USER_DISPATCH: c_int = 2;
/// The size in bytes of the code range that is exempt from trapping. It covers libc's signal
/// trampoline, whose `rt_sigreturn` must not be trapped.
const TRAMPOLINE_LENGTH: c_ulong = 16;
const FAULTS: [c_int; 4] = [libc::SIGSEGV, libc::SIGBUS, libc::SIGILL, libc::SIGFPE];

/// The error from patching the vDSO, if that failed.
static VDSO_ERROR: OnceLock<io::Error> = OnceLock::new();
/// The signal handlers that were installed before this crate's, one for each signal in `FAULTS`.
static PREVIOUS: OnceLock<[libc::sigaction; 4]> = OnceLock::new();

/// A function that runs before `main`, while the process has only one thread. It registers
/// `run_thread` as the wrapper of simulation threads, and patches the vDSO's clock functions.
#[used]
#[unsafe(link_section = ".init_array")]
static INITIALIZE: extern "C" fn() = {
    extern "C" fn initialize() {
        squall_machine::set_thread_wrapper(run_thread);
        if let Err(error) = vdso::redirect_clocks() {
            _ = VDSO_ERROR.set(error);
        }
    }
    initialize
};

/// Runs `work`, the body of a simulation thread, with system calls, `rdtsc` and crashes trapped.
/// The traps stay installed until the thread exits.
fn run_thread(work: &mut dyn FnMut()) {
    let failure = install_traps().err().or_else(|| {
        VDSO_ERROR.get().map(|error| {
            format!("cannot patch the vDSO ({error}), so rustix reads the real clocks")
        })
    });
    if let Some(failure) = failure {
        static WARNED: Once = Once::new();
        WARNED.call_once(|| eprintln!("warning: {failure}"));
    }
    stack::run_on_fixed_stack(work);
}

fn install_traps() -> Result<(), String> {
    let unavailable = |why: String| {
        format!(
            "system calls are not trapped ({why}). Files, clocks and randomness that a node uses \
             through rustix or C libraries may be real, which can hide bugs"
        )
    };
    if std::env::var_os("SQUALL_NO_TRAPS").is_some() {
        return Err(unavailable("SQUALL_NO_TRAPS is set".to_string()));
    }
    PREVIOUS.get_or_init(|| {
        // A handler may allocate, and so be interrupted by the next trapped call.
        set_handler(libc::SIGSYS, on_syscall, libc::SA_NODEFER);
        FAULTS.map(|signal| set_handler(signal, on_fault, libc::SA_ONSTACK))
    });
    // SAFETY: the handlers are installed, and the selector lives as long as this thread.
    unsafe {
        let mut action: libc::sigaction = std::mem::zeroed();
        libc::sigaction(libc::SIGSYS, null(), &raw mut action);
        let trampoline = action.sa_restorer.map_or(0, |restorer| restorer as usize);
        // A blocked SIGSYS or SIGSEGV would kill the process.
        libc::sigemptyset(&raw mut action.sa_mask);
        FAULTS
            .into_iter()
            .chain([libc::SIGSYS])
            .for_each(|signal| _ = libc::sigaddset(&raw mut action.sa_mask, signal));
        libc::pthread_sigmask(libc::SIG_UNBLOCK, &raw const action.sa_mask, null_mut());
        if libc::prctl(
            PR_SET_SYSCALL_USER_DISPATCH,
            PR_SYS_DISPATCH_ON,
            trampoline,
            TRAMPOLINE_LENGTH,
            context::selector(),
        ) != 0
        {
            return Err(unavailable(format!(
                "Syscall User Dispatch needs Linux 5.11: {}",
                io::Error::last_os_error()
            )));
        }
    }
    if !trap_rdtsc(true) {
        return Err(format!(
            "rdtsc is not trapped ({}), so the `quanta` crate reads the real clock",
            io::Error::last_os_error()
        ));
    }
    Ok(())
}

/// Enables or disables the trap on `rdtsc` for this thread. Returns whether that succeeded.
fn trap_rdtsc(on: bool) -> bool {
    // SAFETY: it affects only this thread, and `on_fault` emulates the instruction.
    unsafe {
        libc::prctl(
            libc::PR_SET_TSC,
            (if on {
                libc::PR_TSC_SIGSEGV
            } else {
                libc::PR_TSC_ENABLE
            }) as c_ulong,
        ) == 0
    }
}

type Handler = unsafe extern "C" fn(c_int, *mut siginfo_t, *mut c_void);

/// Installs a signal handler, and returns the previous action.
fn set_handler(signal: c_int, handler: Handler, flags: c_int) -> libc::sigaction {
    // SAFETY: zeroes are a valid action, and the handler has the signature that SA_SIGINFO
    // requires.
    unsafe {
        let (mut action, mut previous): (libc::sigaction, libc::sigaction) = std::mem::zeroed();
        (action.sa_sigaction, action.sa_flags) = (handler as usize, flags | libc::SA_SIGINFO);
        libc::sigaction(signal, &raw const action, &raw mut previous);
        previous
    }
}

/// Handles a trapped system call. The signal is synchronous, so the handler may do anything that an
/// ordinary function could do at that point.
unsafe extern "C" fn on_syscall(signal: c_int, info: *mut siginfo_t, context: *mut c_void) {
    // SAFETY: the kernel passes the signal's details and the interrupted registers, which hold the
    // arguments of a system call.
    unsafe {
        if (*info).si_code != SYS_USER_DISPATCH {
            let _as_machine = ContextGuard::machine();
            libc::signal(signal, libc::SIG_DFL);
            libc::raise(signal);
            return;
        }
        let registers = &mut (*context.cast::<ucontext_t>()).uc_mcontext.gregs;
        let number: c_long = registers[libc::REG_RAX as usize];
        let args = [
            libc::REG_RDI,
            libc::REG_RSI,
            libc::REG_RDX,
            libc::REG_R10,
            libc::REG_R8,
            libc::REG_R9,
        ]
        .map(|r| registers[r as usize]);
        let errno = *libc::__errno_location();
        // libc's own locks, such as those of `malloc`, are contended by real threads at
        // unpredictable times.
        let is_real = number == libc::SYS_futex && syscalls::is_untimed_wait(args);
        registers[libc::REG_RAX as usize] = if is_real {
            on_machine(|| raw_syscall(number, args))
        } else {
            syscalls::dispatch(number, args)
        };
        *libc::__errno_location() = errno;
    }
}

/// Handles a signal such as SIGSEGV. Emulates `rdtsc` if that instruction raised the signal, and
/// otherwise reports that the running node crashed.
unsafe extern "C" fn on_fault(signal: c_int, info: *mut siginfo_t, context: *mut c_void) {
    // SAFETY: the kernel passes the signal's details and the interrupted registers.
    let (code, registers) = unsafe {
        (
            (*info).si_code,
            &mut (*context.cast::<ucontext_t>()).uc_mcontext.gregs,
        )
    };
    // SAFETY: `SI_KERNEL` means that the instruction was fetched and then rejected, so it is
    // readable.
    if signal == libc::SIGSEGV && code == libc::SI_KERNEL && unsafe { emulate_rdtsc(registers) } {
        return;
    }
    let _as_machine = ContextGuard::machine();
    let why = if stack::has_overflowed(registers[libc::REG_RSP as usize] as usize) {
        "stack overflow, which cannot be confined to the node. Look for unbounded recursion, or \
         box a value that does not fit in 8 MiB"
    } else {
        "crashed with an invalid memory access or instruction, which cannot be confined to the \
         node. Look for the bug in unsafe or C code with a debugger"
    };
    Process::abandon(why.into());
    // `abandon` returns only if no node is running. Restore the previous handler, which receives
    // the fault when the instruction is retried.
    let previous = FAULTS
        .iter()
        .zip(PREVIOUS.get().into_iter().flatten())
        .find(|(fault, _)| **fault == signal);
    if let Some((_, action)) = previous {
        // SAFETY: the action came from `sigaction`.
        unsafe { libc::sigaction(signal, action, null_mut()) };
    }
}

/// Emulates `rdtsc` or `rdtscp`, and returns false for any other instruction. In a node, the
/// counter is the node's monotonic clock in nanoseconds.
///
/// # Safety
/// The instruction pointer in `registers` must point to an instruction.
unsafe fn emulate_rdtsc(registers: &mut [i64; 23]) -> bool {
    let instruction = registers[libc::REG_RIP as usize] as *const u8;
    let is = |bytes: &[u8]| {
        bytes
            .iter()
            .enumerate()
            // SAFETY: a byte is read only if the earlier ones show that the instruction continues.
            .all(|(i, byte)| unsafe { *instruction.add(i) } == *byte)
    };
    if is(&[0x0f, 0x31]) {
        registers[libc::REG_RIP as usize] += 2;
    } else if is(&[0x0f, 0x01, 0xf9]) {
        registers[libc::REG_RIP as usize] += 3;
        registers[libc::REG_RCX as usize] = 0;
    } else {
        return false;
    }
    let ticks = if is_inside_node() {
        clock::read().0
    } else {
        trap_rdtsc(false);
        // SAFETY: every x86-64 processor has `rdtsc`.
        let ticks = unsafe { std::arch::x86_64::_rdtsc() };
        trap_rdtsc(true);
        ticks
    };
    (
        registers[libc::REG_RAX as usize],
        registers[libc::REG_RDX as usize],
    ) = ((ticks & 0xffff_ffff) as i64, (ticks >> 32) as i64);
    true
}
