//! Reads the set of cores that a thread may use.

use nix::errno::Errno;

/// Returns the cores on which the calling thread may run, in ascending order.
///
/// This makes the system call directly, because madsim replaces the C library's function with one
/// that describes a simulated computer.
pub(crate) fn allowed() -> Result<Vec<usize>, Errno> {
    let mut mask = [0u64; libc::CPU_SETSIZE as usize / 64];
    let (size, address) = (size_of_val(&mask), mask.as_mut_ptr());
    // SAFETY: the call writes at most `size` bytes to `mask`.
    Errno::result(unsafe { libc::syscall(libc::SYS_sched_getaffinity, 0, size, address) })?;
    let is_set = |core: &usize| mask[core / 64] >> (core % 64) & 1 == 1;
    Ok((0..64 * mask.len()).filter(is_set).collect())
}
