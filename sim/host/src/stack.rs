//! Runs a simulation's threads on stacks at fixed addresses.
//!
//! hashbrown and ahash seed their hashers from the address of a local variable. The address of an
//! ordinary thread's stack depends on what the process has mapped before, so `run` and `sweep`
//! would iterate over the same map in different orders.

#![allow(unsafe_code, reason = "maps and switches stacks")]

use libc::c_void;
use std::{
    cell::Cell,
    io,
    mem::MaybeUninit,
    panic::{AssertUnwindSafe, catch_unwind, resume_unwind},
    ptr::null_mut,
};

/// The address at which the first thread's stacks are mapped. It is far from where Linux puts
/// programs, heaps and libraries.
const FIRST_ADDRESS: usize = 0x2000_0000_0000;
/// The size in bytes of the stack for signal handlers. Each thread's memory mapping holds, from its
/// lowest address: this stack, an inaccessible guard region, and the thread's main stack.
const SIGNAL_STACK: usize = 256 << 10;
const GUARD: usize = 1 << 20;
const STACK: usize = 8 << 20;
const MAPPING: usize = SIGNAL_STACK + GUARD + STACK;
/// A memory fault counts as a stack overflow if fewer than this many bytes of stack remain.
const RED_ZONE: usize = 32 << 10;

thread_local! {
    /// The start address of the memory mapping that holds this thread's stacks, or 0 if there is
    /// none.
    static BASE: Cell<usize> = const { Cell::new(0) };
    /// A pointer to the `&mut dyn FnMut()` that `enter` calls. It is passed here because `enter`
    /// cannot take arguments.
    static WORK: Cell<*mut c_void> = const { Cell::new(null_mut()) };
}

/// Returns whether this thread's stack pointer has reached the end of its stack.
pub(crate) fn has_overflowed(stack_pointer: usize) -> bool {
    let guard = BASE.get() + SIGNAL_STACK;
    BASE.get() != 0 && (guard..guard + GUARD + RED_ZONE).contains(&stack_pointer)
}

/// Maps memory for this thread's stacks at the first free address in a fixed sequence. If none is
/// free, lets the kernel choose the address.
fn map() -> *mut c_void {
    let flags = libc::MAP_PRIVATE | libc::MAP_ANONYMOUS | libc::MAP_NORESERVE | libc::MAP_STACK;
    // SAFETY: neither call replaces an existing mapping.
    let map_at = |address: usize, flags| unsafe {
        libc::mmap(
            address as _,
            MAPPING,
            libc::PROT_READ | libc::PROT_WRITE,
            flags,
            -1,
            0,
        )
    };
    let mut slots = (0..4_096).map(|slot| {
        map_at(
            FIRST_ADDRESS + slot * MAPPING,
            flags | libc::MAP_FIXED_NOREPLACE,
        )
    });
    let base = slots
        .find(|base| *base != libc::MAP_FAILED)
        .unwrap_or_else(|| map_at(0, flags));
    assert!(
        base != libc::MAP_FAILED,
        "cannot map a stack: {}",
        io::Error::last_os_error()
    );
    base
}

extern "C" fn enter() {
    // SAFETY: `run_on_fixed_stack` has set `WORK`, and is suspended until this returns.
    unsafe { (*WORK.get().cast::<&mut dyn FnMut()>())() }
}

/// Calls `work` on a new stack, with a separate stack for signal handlers.
pub(crate) fn run_on_fixed_stack(work: &mut dyn FnMut()) {
    let mut result = Ok(());
    let mut catching = || result = catch_unwind(AssertUnwindSafe(&mut *work));
    let mut catching: &mut dyn FnMut() = &mut catching;
    let base = map();
    BASE.set(base as usize);
    WORK.set((&raw mut catching).cast());
    // SAFETY: all addresses are within the mapping, which is in use only until `swapcontext`
    // returns. That happens once, when `enter` returns to `uc_link`. The contexts do not move
    // meanwhile, and no panic crosses the switch.
    unsafe {
        let (mut caller, mut callee) = (
            MaybeUninit::<libc::ucontext_t>::zeroed(),
            MaybeUninit::<libc::ucontext_t>::zeroed(),
        );
        let (caller, callee) = (caller.as_mut_ptr(), callee.as_mut_ptr());
        let mut previous = MaybeUninit::<libc::stack_t>::zeroed();
        let failed = libc::mprotect(base.byte_add(SIGNAL_STACK), GUARD, libc::PROT_NONE)
            | libc::sigaltstack(
                &libc::stack_t {
                    ss_sp: base,
                    ss_flags: 0,
                    ss_size: SIGNAL_STACK,
                },
                previous.as_mut_ptr(),
            )
            | libc::getcontext(callee);
        assert!(
            failed == 0,
            "cannot set up a stack: {}",
            io::Error::last_os_error()
        );
        (*callee).uc_stack = libc::stack_t {
            ss_sp: base.byte_add(SIGNAL_STACK + GUARD),
            ss_flags: 0,
            ss_size: STACK,
        };
        (*callee).uc_link = caller;
        libc::makecontext(callee, enter, 0);
        libc::swapcontext(caller, callee);
        libc::sigaltstack(previous.as_ptr(), null_mut());
        libc::munmap(base, MAPPING);
    }
    BASE.set(0);
    result.unwrap_or_else(|panic| resume_unwind(panic));
}
