//! Utilities for the current process and for starting this program again.

use squall_machine::platform;
use std::{
    fs::File,
    io::{self, Write},
    os::{fd::AsFd, unix::process::CommandExt},
    path::PathBuf,
    process::Command,
};

pub(crate) use platform::hostname;

/// Returns a path to the running executable. On Linux it stays valid if the file is replaced.
pub(crate) fn executable() -> PathBuf {
    platform::current().executable()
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
/// Docker's default seccomp profile or on macOS, the process starts with it on.
pub fn with_fixed_addresses(command: &mut Command) -> &mut Command {
    let platform = platform::current();
    // SAFETY: the closure only makes async-signal-safe calls, and does not allocate.
    #[allow(unsafe_code, reason = "the flag must be set between `fork` and `exec`")]
    unsafe {
        command.pre_exec(move || {
            platform.disable_randomization_on_exec();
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
    if platform::current().disable_randomization_on_exec()
        && let (Ok(program), Some(name)) = (std::env::current_exe(), std::env::args_os().next())
    {
        let arguments = std::env::args_os().skip(1);
        // If `exec` fails, the program continues with random addresses.
        drop(Command::new(program).arg0(name).args(arguments).exec());
    }
}

/// Kills this process when its parent exits. On Linux this needs no thread, so the process can
/// still fork.
pub fn die_with_parent() {
    platform::current().die_with_parent();
}

/// Writes to standard output or standard error without locking the stream, because the thread of an
/// aborted run may hold that lock forever.
pub fn write_unlocked(stream: impl AsFd, text: &str) -> io::Result<()> {
    File::from(stream.as_fd().try_clone_to_owned()?).write_all(text.as_bytes())
}

/// Returns this process's peak resident memory in MiB, or 0 if the system does not report it.
pub fn peak_rss_mb() -> f64 {
    to_mb(platform::current().peak_resident_bytes())
}

/// Returns this process's current resident memory in MiB, or 0 if the system does not report it.
pub fn rss_mb() -> f64 {
    to_mb(platform::current().own_resident_bytes())
}

fn to_mb(bytes: Option<u64>) -> f64 {
    bytes.unwrap_or(0) as f64 / f64::from(1 << 20)
}
