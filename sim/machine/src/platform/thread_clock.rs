//! Reads the CPU time of one thread from another.

use std::time::Duration;

/// The CPU clock of a thread. macOS has Mach ports instead of POSIX's clocks for this.
#[derive(Clone, Copy)]
pub(crate) struct ThreadClock(
    #[cfg(not(target_vendor = "apple"))] libc::clockid_t,
    #[cfg(target_vendor = "apple")] libc::mach_port_t,
);

#[cfg(not(target_vendor = "apple"))]
impl ThreadClock {
    /// Returns the clock of the calling thread.
    pub(crate) fn current() -> Option<ThreadClock> {
        let mut clock = 0;
        // SAFETY: the calling thread is alive, and the call only writes to `clock`.
        let error = unsafe { libc::pthread_getcpuclockid(libc::pthread_self(), &mut clock) };
        (error == 0).then_some(ThreadClock(clock))
    }

    /// Returns the thread's CPU time, or `None` if it has exited. Call it outside of a simulation.
    pub(crate) fn read(self) -> Option<Duration> {
        // SAFETY: zeros are a valid `timespec`, and the call only writes to it.
        unsafe {
            let mut time: libc::timespec = std::mem::zeroed();
            (libc::clock_gettime(self.0, &mut time) == 0)
                .then(|| Duration::new(time.tv_sec as u64, time.tv_nsec as u32))
        }
    }
}

#[cfg(target_vendor = "apple")]
impl ThreadClock {
    /// Returns the clock of the calling thread.
    pub(crate) fn current() -> Option<ThreadClock> {
        // SAFETY: the calling thread is alive. The port is borrowed, so it needs no release.
        let port = unsafe { libc::pthread_mach_thread_np(libc::pthread_self()) };
        Some(ThreadClock(port))
    }

    /// Returns the thread's CPU time, or `None` if it has exited.
    pub(crate) fn read(self) -> Option<Duration> {
        let duration = |time: libc::time_value_t| {
            Duration::new(time.seconds as u64, time.microseconds as u32 * 1000)
        };
        let (flavor, mut count) = (libc::THREAD_BASIC_INFO as _, libc::THREAD_BASIC_INFO_COUNT);
        // SAFETY: zeros are valid for these integers, and `count` is their number.
        unsafe {
            let mut info: libc::thread_basic_info = std::mem::zeroed();
            let status = libc::thread_info(self.0, flavor, (&raw mut info).cast(), &mut count);
            (status == libc::KERN_SUCCESS)
                .then(|| duration(info.user_time) + duration(info.system_time))
        }
    }
}
