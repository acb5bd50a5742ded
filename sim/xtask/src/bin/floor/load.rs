//! The load that both sides serve, and the cost of serving it.
//!
//! Closed-loop clients send gets and puts in equal shares. There are no faults.

use std::{
    fmt,
    ops::{AddAssign, RangeInclusive},
    time::Duration,
};

pub const CLIENTS: u64 = 5;
pub const KEYS: u64 = 10;
/// The time between a client's operations.
pub const THINK: Duration = Duration::from_millis(10);
pub const DURATION: Duration = Duration::from_secs(60);
/// The latency of one message, in milliseconds.
pub const LATENCY_MS: RangeInclusive<u64> = 1..=10;
pub const SYNC: Duration = Duration::from_millis(2);
pub const HEARTBEAT_MS: u64 = 100;
pub const ELECTION_TIMEOUT_MS: RangeInclusive<u64> = 300..=600;
/// The number of log entries between snapshots.
pub const SNAPSHOT_EVERY: u64 = 500;

/// The CPU time of one or more runs, and the number of operations that succeeded in them.
#[derive(Clone, Copy, Default)]
pub struct Cost {
    pub cpu: Duration,
    pub operations: u64,
}

impl Cost {
    pub fn micros_per_operation(self) -> f64 {
        self.cpu.as_secs_f64() * 1e6 / self.operations as f64
    }

    /// Fails if one run on `side` has fewer operations than the load implies. An operation takes at
    /// most three round trips and a sync: to a node, to the leader and to a follower.
    pub fn check_load(self, side: &str) -> Result<(), String> {
        let slowest = THINK + SYNC + Duration::from_millis(6 * LATENCY_MS.end());
        let expected = CLIENTS * DURATION.div_duration_f64(slowest) as u64;
        if self.operations < expected {
            return Err(format!(
                "{side} completed {} operations, expected at least {expected}",
                self.operations
            ));
        }
        Ok(())
    }
}

impl AddAssign for Cost {
    fn add_assign(&mut self, other: Cost) {
        self.cpu += other.cpu;
        self.operations += other.operations;
    }
}

impl fmt::Display for Cost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (micros, operations) = (self.micros_per_operation(), self.operations);
        write!(f, "{micros:.1} CPU-µs for each of {operations} operations")
    }
}
