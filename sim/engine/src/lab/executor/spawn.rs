//! Builds the command that starts this program as a worker process.

use crate::{Error, Systems, process};
use std::{
    ffi::OsString,
    process::Command,
    sync::atomic::{AtomicBool, Ordering},
};

/// The first command-line argument of every worker process. The options that select a system file
/// follow it, if there are any, and then the worker's mode.
pub(crate) const WORKER_FLAG: &str = "--squall-worker";

/// The mode of a worker that forks a process for its tasks.
pub(super) const FORKING_MODE: &str = "forking";

/// The mode of a worker that executes its task itself.
pub(super) const FRESH_MODE: &str = "fresh";

/// True once this program is known to check for [`WORKER_FLAG`]. Without that check, a worker
/// would run `main` as usual and start workers of its own, without end.
static WORKERS_ENABLED: AtomicBool = AtomicBool::new(false);

/// True if workers must start without address space randomization, because the behaviour of a
/// system under test may depend on memory addresses.
static FIX_ADDRESSES: AtomicBool = AtomicBool::new(false);

/// Records that this program can act as a worker process, so that workers may be started.
pub(super) fn enable_workers(systems: &Systems) {
    let needs_isolation = systems.all().iter().any(|pack| !pack.may_share_process());
    FIX_ADDRESSES.store(needs_isolation, Ordering::Relaxed);
    WORKERS_ENABLED.store(true, Ordering::Relaxed);
}

/// Fails with [`Error::WorkersNotEnabled`] unless this program can act as a worker process.
pub(crate) fn require_workers() -> Result<(), Error> {
    if !WORKERS_ENABLED.load(Ordering::Relaxed) {
        return Err(Error::WorkersNotEnabled);
    }
    Ok(())
}

/// Returns a command that starts this program as a worker in the given mode.
pub(super) fn worker_command(mode: &str) -> Result<Command, Error> {
    require_workers()?;
    let mut command = process::this_program();
    command.arg(WORKER_FLAG);
    command.args(squall_report::system_options().iter().map(|(name, value)| {
        let mut option = OsString::from(format!("{name}="));
        option.push(value);
        option
    }));
    command.arg(mode);
    command.envs(squall_run::pins_for_worker());
    if FIX_ADDRESSES.load(Ordering::Relaxed) {
        // `with_fixed_addresses` would make the command use `fork` and `exec`, which do not pass on
        // an environment that squall-host has hidden. The worker inherits this thread's flag.
        squall_machine::platform::current().disable_randomization_on_exec();
    }
    Ok(command)
}
