//! Makes `cpuid` and `rdtsc` fault in the supervisor's own thread.
//!
//! They fault in every supervised thread. If the supervisor's settings differed, the kernel would
//! reprogram the CPU at each context switch. A hypervisor intercepts that, which makes a run three
//! times slower. When the supervisor itself executes one of these instructions, a signal handler
//! turns faulting off, and [`Faulting::renew`] turns it on again.

use nix::{
    errno::Errno,
    sys::signal::{SaFlags, SigAction, SigHandler, SigSet, Signal, sigaction},
};
use std::sync::{
    OnceLock,
    atomic::{AtomicU64, Ordering::Relaxed},
};

/// The `arch_prctl` request that enables or disables the `cpuid` instruction.
pub(crate) const ARCH_SET_CPUID: u64 = 0x1012;

/// The number of times that the signal handler has turned faulting off, in any thread.
static LAPSES: AtomicU64 = AtomicU64::new(0);

static PREVIOUS_ACTION: OnceLock<Result<SigAction, Errno>> = OnceLock::new();

/// Sets whether the instructions fault in this thread. Returns false if `cpuid` cannot fault.
fn set_faulting(faults: bool) -> bool {
    let tsc = if faults {
        libc::PR_TSC_SIGSEGV
    } else {
        libc::PR_TSC_ENABLE
    };
    // SAFETY: neither call takes a pointer.
    unsafe {
        libc::syscall(libc::SYS_prctl, libc::PR_SET_TSC, tsc);
        libc::syscall(libc::SYS_arch_prctl, ARCH_SET_CPUID, u64::from(!faults)) == 0
    }
}

/// Returns whether this computer can make `cpuid` fault.
pub(crate) fn can_intercept_cpuid() -> bool {
    // SAFETY: the call takes no pointer. It fails on a CPU without the feature, even if it only
    // enables the instruction.
    let is_supported = unsafe { libc::syscall(libc::SYS_arch_prctl, ARCH_SET_CPUID, 1) == 0 };
    LAPSES.fetch_add(1, Relaxed);
    is_supported
}

extern "C" fn on_fault(signal: i32, info: *mut libc::siginfo_t, context: *mut libc::c_void) {
    // SAFETY: the kernel passes valid pointers. The instruction at `rip` has been fetched, because
    // it caused a general protection fault, and one that starts with 0x0f has a second byte.
    let is_ours = unsafe {
        let registers = &(*context.cast::<libc::ucontext_t>()).uc_mcontext.gregs;
        let code = registers[libc::REG_RIP as usize] as *const u8;
        (*info).si_code == libc::SI_KERNEL
            && *code == 0x0f
            && match *code.add(1) {
                0xa2 | 0x31 => true,
                0x01 => *code.add(2) == 0xf9,
                _ => false,
            }
    };
    if is_ours {
        let errno = Errno::last_raw();
        set_faulting(false);
        LAPSES.fetch_add(1, Relaxed);
        return Errno::set_raw(errno);
    }
    let previous = PREVIOUS_ACTION.get().and_then(|action| action.ok());
    match previous.map(|action| action.handler()) {
        Some(SigHandler::SigAction(handler)) => handler(signal, info, context),
        Some(SigHandler::Handler(handler)) => handler(signal),
        // SAFETY: `signal` is async-signal-safe. The fault recurs and ends the process.
        _ => _ = unsafe { libc::signal(signal, libc::SIG_DFL) },
    }
}

/// Keeps faulting on in the thread that created it, until it is dropped there.
pub(crate) struct Faulting {
    lapses: u64,
}

impl Faulting {
    pub(crate) fn enable() -> Result<Faulting, Errno> {
        let install = || {
            let flags = SaFlags::SA_ONSTACK;
            let action = SigAction::new(SigHandler::SigAction(on_fault), flags, SigSet::empty());
            // SAFETY: the handler only makes system calls and calls the previous handler.
            unsafe { sigaction(Signal::SIGSEGV, &action) }
        };
        (*PREVIOUS_ACTION.get_or_init(install))?;
        let lapses = LAPSES.load(Relaxed);
        set_faulting(true);
        Ok(Faulting { lapses })
    }

    /// Turns faulting on again, if it may have been turned off.
    pub(crate) fn renew(&mut self) {
        let lapses = LAPSES.load(Relaxed);
        if std::mem::replace(&mut self.lapses, lapses) != lapses {
            set_faulting(true);
        }
    }
}

impl Drop for Faulting {
    fn drop(&mut self) {
        set_faulting(false);
    }
}
