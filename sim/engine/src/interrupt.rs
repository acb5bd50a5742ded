//! Ctrl-C, SIGTERM and SIGHUP: what is done by then is kept and told. A second one ends the process at once.

use signal_hook::{
    consts::{SIGHUP, SIGINT, SIGPIPE, SIGTERM},
    flag,
};
use std::sync::{
    Arc, OnceLock,
    atomic::{AtomicBool, Ordering},
};

/// Becomes true when somebody wants the work to end.
pub fn interrupted() -> &'static Arc<AtomicBool> {
    static FLAG: OnceLock<Arc<AtomicBool>> = OnceLock::new();
    FLAG.get_or_init(|| {
        let asked = Arc::new(AtomicBool::new(false));
        for signal in [SIGINT, SIGTERM, SIGHUP]
            .into_iter()
            .filter(|signal| *signal != SIGHUP || !is_ignored(SIGHUP))
        {
            // Where a handler cannot be set the signal does what it always does.
            let _ = flag::register_conditional_shutdown(signal, 128 + signal, asked.clone());
            let _ = flag::register(signal, asked.clone());
        }
        asked
    })
}

/// During this work, a write to a socket whose peer has died is an error. Else it ends the process, as one to a closed standard output is to.
pub fn despite_broken_pipes<T>(work: impl FnOnce() -> T) -> T {
    let is_over = Arc::new(AtomicBool::new(false));
    let _ = flag::register_conditional_default(SIGPIPE, is_over.clone());
    let done = work();
    is_over.store(true, Ordering::Relaxed);
    done
}

/// Whether the process was started so that a signal does nothing, as `nohup` does. Only where /proc tells.
fn is_ignored(signal: i32) -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let mask = status
        .lines()
        .find_map(|line| u64::from_str_radix(line.strip_prefix("SigIgn:")?.trim(), 16).ok());
    mask.is_some_and(|mask| mask >> (signal - 1) & 1 == 1)
}
