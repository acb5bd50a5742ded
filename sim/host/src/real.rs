//! Access to the original libc functions and system calls, bypassing this crate's replacements.

#![allow(unsafe_code, reason = "calls libc and the kernel")]

use libc::{c_long, c_void};
use std::{ffi::CStr, time::Duration};

/// The longest timeout, about 30 years. Longer ones are clamped so that deadlines do not overflow.
const SECONDS_MAX: i64 = 1_000_000_000;

/// Returns the address of the real libc function `name`.
pub(crate) fn real(name: &CStr) -> *mut c_void {
    // SAFETY: the name is a C string.
    let found = unsafe { libc::dlsym(libc::RTLD_NEXT, name.as_ptr()) };
    assert!(!found.is_null(), "libc has no {name:?}");
    found
}

/// Makes a system call. Returns its result, or a negated error number.
///
/// # Safety
/// The arguments are valid for that system call.
pub(crate) unsafe fn raw_syscall(number: c_long, [a, b, c, d, e, f]: [c_long; 6]) -> c_long {
    let result;
    unsafe {
        std::arch::asm!(
            "syscall",
            inlateout("rax") number => result,
            in("rdi") a, in("rsi") b, in("rdx") c, in("r10") d, in("r8") e, in("r9") f,
            lateout("rcx") _, lateout("r11") _,
        );
    }
    result
}

pub(crate) fn duration(time: libc::timespec) -> Duration {
    Duration::new(
        time.tv_sec.clamp(0, SECONDS_MAX) as u64,
        time.tv_nsec.max(0) as u32,
    )
}
