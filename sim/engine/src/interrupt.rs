//! Turns Ctrl-C, SIGTERM and SIGHUP into a cancellation flag.

use signal_hook::{
    consts::{SIGHUP, SIGINT, SIGPIPE, SIGTERM},
    flag::{register, register_conditional_default, register_conditional_shutdown},
};
use squall_machine::platform::ignores_signal;
use std::sync::{
    Arc, OnceLock,
    atomic::{AtomicBool, Ordering},
};

static FLAG: OnceLock<Arc<AtomicBool>> = OnceLock::new();

/// Returns a flag that is set on the first SIGINT (Ctrl-C), SIGTERM or SIGHUP. A second signal
/// exits the process at once.
///
/// The first call installs the signal handlers. Pass the flag as an operation's `cancel` argument,
/// so that an interrupted operation still saves and returns its results.
pub fn flag() -> &'static Arc<AtomicBool> {
    FLAG.get_or_init(|| {
        let flag = Arc::new(AtomicBool::new(false));
        for signal in [SIGINT, SIGTERM, SIGHUP]
            .into_iter()
            .filter(|signal| *signal != SIGHUP || !ignores_signal(SIGHUP))
        {
            // If a handler cannot be installed, the signal keeps its default action.
            _ = register_conditional_shutdown(signal, 128 + signal, flag.clone());
            _ = register(signal, flag.clone());
        }
        flag
    })
}

/// Returns the [`flag`] if the program has asked for it, and otherwise one that is never set.
pub(crate) fn flag_if_installed() -> &'static AtomicBool {
    static NEVER: AtomicBool = AtomicBool::new(false);
    FLAG.get().map_or(&NEVER, |flag| flag)
}

/// Runs `work` with SIGPIPE ignored, so that a write to a closed socket returns an error.
///
/// Afterwards SIGPIPE terminates the process, as is usual when standard output is closed.
pub fn ignoring_sigpipe<T>(work: impl FnOnce() -> T) -> T {
    let is_done = Arc::new(AtomicBool::new(false));
    _ = register_conditional_default(SIGPIPE, is_done.clone());
    let result = work();
    is_done.store(true, Ordering::Relaxed);
    result
}
