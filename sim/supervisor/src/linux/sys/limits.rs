//! Raises the supervisor's own resource limits.

/// Raises the soft limit on open files to the hard limit. Each read-only file that a program has
/// open takes one real descriptor, and all nodes share them.
pub(crate) fn allow_most_files() {
    let mut limit = libc::rlimit {
        rlim_cur: 0,
        rlim_max: 0,
    };
    // SAFETY: both calls access only `limit`.
    unsafe {
        if libc::getrlimit(libc::RLIMIT_NOFILE, &raw mut limit) == 0 {
            limit.rlim_cur = limit.rlim_max;
            libc::setrlimit(libc::RLIMIT_NOFILE, &raw const limit);
        }
    }
}
