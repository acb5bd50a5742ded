//! Everything that Squall needs from the real operating system, apart from the standard library.
//!
//! The functions here work on Linux and macOS. What differs is behind [`Platform`], whose provided
//! methods are portable. Linux overrides those that it can do better. With
//! `SQUALL_PLATFORM=portable` it does not, so that tests on Linux run the code that macOS runs.

#![allow(unsafe_code, reason = "std and rustix lack these system calls")]

#[cfg(target_os = "linux")]
mod linux;
mod portable;
mod thread_clock;

pub use portable::Platform;
pub(crate) use thread_clock::ThreadClock;

use rustix::{io::Errno, process::Pid};
use std::{sync::LazyLock, time::Duration};

/// Returns the implementation for this operating system.
pub fn current() -> &'static dyn Platform {
    #[cfg(target_os = "linux")]
    {
        static IS_PORTABLE: LazyLock<bool> = LazyLock::new(|| {
            std::env::var_os("SQUALL_PLATFORM").is_some_and(|name| name == "portable")
        });
        if !*IS_PORTABLE {
            return &linux::Linux;
        }
    }
    &portable::Portable
}

/// Returns the CPU time of this process. Unlike a clock, it is real inside a simulation.
pub fn own_cpu_time() -> Duration {
    total_cpu(portable::rusage(libc::RUSAGE_SELF))
}

/// Returns the CPU time of all descendants that have been waited for.
pub fn reaped_cpu_time() -> Duration {
    total_cpu(portable::rusage(libc::RUSAGE_CHILDREN))
}

fn total_cpu(usage: libc::rusage) -> Duration {
    let micros = |time: libc::timeval| time.tv_sec as u64 * 1_000_000 + time.tv_usec as u64;
    Duration::from_micros(micros(usage.ru_utime) + micros(usage.ru_stime))
}

/// Returns this computer's host name, or `unknown`.
pub fn hostname() -> &'static str {
    static NAME: LazyLock<String> =
        LazyLock::new(|| sysinfo::System::host_name().unwrap_or_else(|_| "unknown".to_string()));
    &NAME
}

/// Returns whether there is a process with this id, even one of another user.
pub fn process_exists(pid: u32) -> bool {
    let pid = i32::try_from(pid).ok().and_then(Pid::from_raw);
    pid.is_some_and(|pid| rustix::process::test_kill_process(pid) != Err(Errno::SRCH))
}

/// Returns whether this process ignores `signal`, as it does SIGHUP under `nohup`.
pub fn ignores_signal(signal: i32) -> bool {
    // SAFETY: zeros are a valid `sigaction`. Without a new action, the call only writes the old one.
    unsafe {
        let mut action: libc::sigaction = std::mem::zeroed();
        libc::sigaction(signal, std::ptr::null(), &mut action) == 0
            && action.sa_sigaction == libc::SIG_IGN
    }
}

#[cfg(test)]
mod tests {
    use super::{portable::Portable, *};
    use std::process::Command;

    #[test]
    fn a_process_exists_until_it_is_reaped() {
        let mut child = Command::new("true").spawn().unwrap();
        assert!(process_exists(std::process::id()) && process_exists(1));
        child.wait().unwrap();
        assert!(!process_exists(child.id()));
        assert!(!process_exists(0) && !process_exists(u32::MAX));
    }

    #[test]
    fn ignored_signals_are_detected() {
        // Rust programs start with SIGPIPE ignored, and no process can ignore SIGKILL.
        assert!(ignores_signal(libc::SIGPIPE) && !ignores_signal(libc::SIGKILL));
    }

    #[test]
    fn every_implementation_measures_in_the_same_units() {
        const SIZE: u64 = 64 << 20;
        const CPU: Duration = Duration::from_millis(50);
        let _held = std::hint::black_box(vec![1_u8; SIZE as usize]);
        while own_cpu_time() < 2 * CPU {}
        let pid = std::process::id();
        for platform in [current(), &Portable] {
            for bytes in [
                platform.own_resident_bytes(),
                platform.peak_resident_bytes(),
                platform.resident_bytes(pid),
                platform.proportional_bytes(pid),
            ] {
                assert!(
                    (SIZE / 2..SIZE * 512).contains(&bytes.unwrap()),
                    "{bytes:?}"
                );
            }
            let cpu = platform.cpu_time(pid).unwrap();
            let most = own_cpu_time() + reaped_cpu_time() + CPU;
            assert!((CPU..most).contains(&cpu), "{cpu:?}");
            assert_eq!(platform.resident_bytes(i32::MAX as u32), None);
        }
    }
}
