//! Turns the vDSO's clock functions into system calls, which can be trapped. rustix calls the vDSO
//! directly, without going through libc.

#![allow(unsafe_code, reason = "looks up and patches the vDSO")]

use std::{fs::OpenOptions, io, os::unix::fs::FileExt};

/// Patches this process's copy of the vDSO. No other thread may be running.
///
/// # Errors
/// If the kernel does not let a process write to its own code.
pub(crate) fn redirect_clocks() -> io::Result<()> {
    // SAFETY: the name is a C string, and nothing is loaded.
    let vdso = unsafe {
        libc::dlopen(
            c"linux-vdso.so.1".as_ptr(),
            libc::RTLD_LAZY | libc::RTLD_NOLOAD,
        )
    };
    if vdso.is_null() {
        return Ok(());
    }
    let memory = OpenOptions::new().write(true).open("/proc/self/mem")?;
    let clocks = [
        (c"__vdso_clock_gettime", libc::SYS_clock_gettime),
        (c"__vdso_gettimeofday", libc::SYS_gettimeofday),
        (c"__vdso_time", libc::SYS_time),
    ];
    for (name, number) in clocks {
        // SAFETY: the handle comes from `dlopen`, and the name is a C string.
        let function = unsafe { libc::dlsym(vdso, name.as_ptr()) } as u64;
        // A function may be as short as one jump, so only its alignment guarantees space for the
        // patch.
        if !function.is_multiple_of(16) {
            return Err(io::Error::other(
                "its clock functions are not 16-byte aligned",
            ));
        }
        if function != 0 {
            // mov eax, number; syscall; ret
            memory.write_all_at(&[0xb8, number as u8, 0, 0, 0, 0x0f, 0x05, 0xc3], function)?;
        }
    }
    Ok(())
}
