//! Replaces libc's `exit` and `abort`. When a node calls them, they end only that node.
//!
//! The simulated process is marked dead first, so nothing that runs afterwards has an effect. Then
//! the stack is unwound to the runtime, as for a panic. Rust callers of `std::process::{exit,
//! abort}` are compiled to support unwinding. If a stack frame does not support it, such as a
//! direct caller of `libc::exit`, the unwinder stops before it has changed anything and calls
//! `abort`, which then abandons the run.

#![allow(unsafe_code, reason = "replaces functions of libc")]

use crate::{
    context::{ContextGuard, end_turn, is_inside_node},
    real::real,
};
use libc::c_int;
use squall_machine::{Process, take_panic};
use std::sync::atomic::{AtomicUsize, Ordering};

/// Ends the running node: calls `record`, which must mark the node's process as dead, and then
/// unwinds the stack.
fn end_node(record: impl FnOnce()) -> ! {
    let as_machine = ContextGuard::machine();
    if std::thread::panicking() {
        let panic = take_panic().map_or(String::new(), |message| format!(" ({message})"));
        let why = format!(
            "exit or abort was called where the stack cannot be unwound{panic}, so it cannot be \
             confined to the node. Under cfg(madsim), call std::process::exit instead of \
             libc::exit, install no panic hook that exits, and do not build with panic = \
             \"abort\""
        );
        Process::abandon(why.into());
    }
    // An earlier panic in this turn is the cause of the exit.
    take_panic().into_iter().for_each(Process::crash);
    record();
    end_turn();
    drop(as_machine);
    std::panic::resume_unwind(Box::new("the node has ended"))
}

/// Lets `std::process::exit` be called again.
///
/// std records the exiting thread in a private static, as the address of its `errno`. A second call
/// then aborts, and returning from `main` blocks for ever. Nothing else stores that address in a
/// static, so this finds the static by its value and clears it.
fn reset_std_exit_guard() {
    unsafe extern "C" {
        /// The linker symbol for the start of the program's zero-initialized statics. `_end` marks
        /// their end.
        static __bss_start: u8;
        static _end: u8;
    }
    // SAFETY: `__errno_location` has no preconditions.
    let thread = unsafe { libc::__errno_location() } as usize;
    let (start, end) = (&raw const __bss_start as usize, &raw const _end as usize);
    for address in (start.next_multiple_of(8)..end / 8 * 8).step_by(8) {
        // SAFETY: the word is aligned, mapped and writable.
        let word = unsafe { AtomicUsize::from_ptr(address as *mut usize) };
        if word.load(Ordering::Relaxed) == thread {
            word.store(0, Ordering::Release);
        }
    }
}

// SAFETY: this has libc's signature, apart from unwinding, which the module docs explain.
#[unsafe(no_mangle)]
#[inline(never)]
#[expect(invalid_runtime_symbol_definitions, reason = "it must unwind")]
unsafe extern "C-unwind" fn exit(code: c_int) -> ! {
    if is_inside_node() {
        reset_std_exit_guard();
        end_node(|| Process::exit(code));
    }
    // SAFETY: the signature is libc's own.
    unsafe { real(c"exit", libc::exit as unsafe extern "C" fn(_) -> !)(code) }
}

// SAFETY: see `exit`.
#[unsafe(no_mangle)]
#[inline(never)]
unsafe extern "C-unwind" fn abort() -> ! {
    if is_inside_node() {
        end_node(|| Process::crash("called process::abort".to_string()));
    }
    // SAFETY: the signature is libc's own.
    unsafe { real(c"abort", libc::abort as unsafe extern "C" fn() -> !)() }
}
