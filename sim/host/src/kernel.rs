//! Replaces libc's `syscall`, `getpid` and `getenv`. std and parking_lot use `syscall` to wait on
//! futexes, and getrandom 0.2 uses it for random bytes.

#![allow(unsafe_code, reason = "replaces functions of libc")]

use crate::{
    context::is_inside_node,
    environment,
    real::{call_real, raw_syscall},
    syscalls,
};
use libc::{c_int, c_long};

// SAFETY: libc's signature.
#[unsafe(no_mangle)]
#[inline(never)]
unsafe extern "C" fn getpid() -> libc::pid_t {
    if is_inside_node() {
        syscalls::PID
    } else {
        // SAFETY: `getpid` takes no arguments.
        unsafe { raw_syscall(libc::SYS_getpid, [0; 6]) as libc::pid_t }
    }
}

// SAFETY: libc's signature.
#[unsafe(no_mangle)]
#[inline(never)]
unsafe extern "C" fn getenv(name: *const libc::c_char) -> *mut libc::c_char {
    if is_inside_node() {
        return std::ptr::null_mut();
    }
    // Checking the real list first finds a variable even while another thread hides the
    // environment.
    // SAFETY: the caller meets the requirements of libc's function.
    let found = unsafe { call_real!(getenv(name)) };
    if found.is_null() {
        // SAFETY: the caller passes a C string.
        environment::variable(unsafe { std::ffi::CStr::from_ptr(name) })
            .map_or(found, |value| value.as_ptr().cast_mut())
    } else {
        found
    }
}

// SAFETY: libc's signature is variadic. On x86-64 Linux it is compatible with this one, and omitted
// arguments are ignored by the call.
#[unsafe(no_mangle)]
#[inline(never)]
unsafe extern "C" fn syscall(
    number: c_long,
    a: c_long,
    b: c_long,
    c: c_long,
    d: c_long,
    e: c_long,
    f: c_long,
) -> c_long {
    let args = [a, b, c, d, e, f];
    let result = if is_inside_node() {
        // SAFETY: the caller passes valid arguments for this system call.
        unsafe { syscalls::dispatch(number, args) }
    } else {
        // SAFETY: as above.
        unsafe { raw_syscall(number, args) }
    };
    if (-4095..0).contains(&result) {
        // SAFETY: the pointer refers to this thread's `errno`.
        unsafe { *libc::__errno_location() = -result as c_int };
        return -1;
    }
    result
}
