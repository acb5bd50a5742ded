//! Utilities for the current process and for starting this program again.

use std::{
    fs::{self, File},
    io::{self, Write},
    os::{fd::AsFd, unix::process::CommandExt},
    path::PathBuf,
    process::Command,
    sync::LazyLock,
};

/// Returns a path to the running executable. On Linux it stays valid if the file is replaced.
pub(crate) fn executable() -> PathBuf {
    let link = PathBuf::from("/proc/self/exe");
    if link.exists() {
        link
    } else {
        std::env::current_exe().unwrap_or(link)
    }
}

/// Returns a command that starts the running executable, even if its file has been replaced.
pub fn this_program() -> Command {
    let mut command = Command::new(executable());
    command.arg0(std::env::args_os().next().unwrap_or_default());
    command
}

/// Makes `command` start its process without address space randomization.
///
/// hashbrown and ahash seed their hashers from addresses, so a service that iterates over such a
/// map is deterministic only with fixed addresses. If randomization cannot be turned off, as under
/// Docker's default seccomp profile, the process starts with it on.
pub fn with_fixed_addresses(command: &mut Command) -> &mut Command {
    // SAFETY: the closure only makes async-signal-safe calls, and does not allocate.
    #[allow(unsafe_code, reason = "the flag must be set between `fork` and `exec`")]
    unsafe {
        command.pre_exec(|| {
            disable_randomization_on_exec();
            Ok(())
        })
    }
}

/// Restarts this program with the same arguments and without address space randomization. See
/// [`with_fixed_addresses`] for the reason.
///
/// This function returns, without restarting, if randomization is already off or cannot be turned
/// off.
pub fn restart_with_fixed_addresses() {
    if disable_randomization_on_exec()
        && let (Ok(program), Some(name)) = (std::env::current_exe(), std::env::args_os().next())
    {
        let arguments = std::env::args_os().skip(1);
        // If `exec` fails, the program continues with random addresses.
        drop(Command::new(program).arg0(name).args(arguments).exec());
    }
}

/// Disables address space randomization, starting with this process's next `exec`. Returns true if
/// randomization was enabled before.
pub(crate) fn disable_randomization_on_exec() -> bool {
    // SAFETY: these calls only read and set flags of this process.
    #[allow(unsafe_code, reason = "rustix has no `personality`")]
    unsafe {
        let flags = libc::personality(0xffff_ffff);
        // The kernel clears the flag for a privileged program, which would then restart forever.
        let can_change = flags >= 0
            && flags & libc::ADDR_NO_RANDOMIZE == 0
            && libc::getauxval(libc::AT_SECURE) == 0;
        can_change && libc::personality((flags | libc::ADDR_NO_RANDOMIZE) as libc::c_ulong) >= 0
    }
}

/// Makes the kernel kill this process when its parent exits. This needs no thread, so the process
/// can still fork.
pub fn die_with_parent() {
    #[cfg(target_os = "linux")]
    let _ = rustix::process::set_parent_process_death_signal(Some(rustix::process::Signal::KILL));
}

/// Writes to standard output or standard error without locking the stream, because the thread of an
/// aborted run may hold that lock forever.
pub fn write_unlocked(stream: impl AsFd, text: &str) -> io::Result<()> {
    File::from(stream.as_fd().try_clone_to_owned()?).write_all(text.as_bytes())
}

/// Returns this process's peak resident memory in MiB, or 0 if `/proc` is unavailable.
pub fn peak_rss_mb() -> f64 {
    status_kb("VmHWM:") / 1024.0
}

/// Returns this process's current resident memory in MiB, or 0 if `/proc` is unavailable.
pub fn rss_mb() -> f64 {
    status_kb("VmRSS:") / 1024.0
}

fn status_kb(field: &str) -> f64 {
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    let line = status.lines().find(|line| line.starts_with(field));
    line.and_then(|line| line.split_whitespace().nth(1)?.parse().ok())
        .unwrap_or(0.0)
}

/// Returns this machine's host name, or `unknown`.
pub(crate) fn hostname() -> &'static str {
    static NAME: LazyLock<String> = LazyLock::new(|| {
        fs::read_to_string("/proc/sys/kernel/hostname")
            .ok()
            .or_else(|| std::env::var("HOSTNAME").ok())
            .map_or("unknown".to_string(), |name| name.trim().to_string())
    });
    &NAME
}
