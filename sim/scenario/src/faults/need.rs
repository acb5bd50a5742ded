//! The names of what a failure can need from a fault, for those that several kinds share. Known
//! failures store them, so they must not change.

/// More or less work than usual, or a slow disk. These only make a failure more likely.
pub const LOAD: &str = "load";
/// A node that is slow or unreachable for a while.
pub const OUTAGE: &str = "outage";
/// A thread that stops in the middle of its code.
pub const STALL: &str = "stall";
/// The loss of connections.
pub const RESET: &str = "connection-reset";
/// A graceful stop.
pub const STOP: &str = "stop";
/// The sudden end of a process, whose unsynced data survives.
pub const KILL: &str = "kill";
/// The loss of a host, with its unsynced data.
pub const POWER_LOSS: &str = "power-loss";
/// A write that fails, because of an error or a full disk.
pub const FAILED_WRITE: &str = "failed-write";
/// A sync that fails.
pub const FAILED_SYNC: &str = "failed-sync";
/// A read that fails.
pub const FAILED_READ: &str = "failed-read";
/// Errors of several kinds of disk operation.
pub const DISK_ERROR: &str = "disk-error";
/// A restart after which a node has another address.
pub const NEW_ADDRESS: &str = "new-address";
/// A DNS query that is slow or fails.
pub const FAILED_LOOKUP: &str = "failed-lookup";
/// A DNS response with former addresses.
pub const STALE_LOOKUP: &str = "stale-lookup";

/// Returns the need for a crash.
pub(super) fn of_crash(power_loss: bool) -> &'static str {
    if power_loss { POWER_LOSS } else { KILL }
}
