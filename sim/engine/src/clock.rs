//! The wall clock, for budgets, timestamps and progress output. No simulation reads it.

use std::time::{SystemTime, UNIX_EPOCH};

/// Returns the current time in milliseconds since the Unix epoch.
pub fn unix_ms() -> u64 {
    let since_epoch = now().duration_since(UNIX_EPOCH);
    since_epoch.map_or(0, |elapsed| elapsed.as_millis() as u64)
}

#[allow(clippy::disallowed_methods, reason = "no simulation reads this clock")]
pub(crate) fn now() -> SystemTime {
    SystemTime::now()
}
