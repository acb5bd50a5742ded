//! Access to the original libc functions and system calls, bypassing this crate's replacements.

#![allow(unsafe_code, reason = "calls libc and the kernel")]

use libc::c_long;
use std::{ffi::CStr, time::Duration};

/// The longest timeout, about 30 years. Longer ones are clamped so that deadlines do not overflow.
const SECONDS_MAX: i64 = 1_000_000_000;

/// Returns the real libc function `name`.
///
/// # Safety
/// `F` must be a pointer to a function with the same signature.
pub(crate) unsafe fn real<F>(name: &CStr, _same_signature: F) -> F {
    // SAFETY: the name is a C string.
    let found = unsafe { libc::dlsym(libc::RTLD_NEXT, name.as_ptr()) };
    assert!(!found.is_null(), "libc has no {name:?}");
    // SAFETY: the address is not null, and the caller guarantees its type.
    unsafe { std::mem::transmute_copy(&found) }
}

/// Calls the libc function that this crate's function `$name` replaces, with the same signature.
/// The caller must meet that function's requirements.
macro_rules! call_real {
    ($name:ident($($argument:expr),*)) => {{
        let name = concat!(stringify!($name), "\0").as_bytes();
        let name = std::ffi::CStr::from_bytes_with_nul(name).expect("an identifier has no NUL");
        let own: unsafe extern "C" fn($(call_real!(@infer $argument)),*) -> _ = $name;
        $crate::real::real(name, own)($($argument),*)
    }};
    (@infer $argument:expr) => { _ };
}
pub(crate) use call_real;

/// Makes a system call. Returns its result, or a negated error number.
///
/// # Safety
/// The arguments are valid for that system call.
pub(crate) unsafe fn raw_syscall(number: c_long, [a, b, c, d, e, f]: [c_long; 6]) -> c_long {
    let result;
    // SAFETY: the caller guarantees the arguments, and all changed registers are declared.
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
