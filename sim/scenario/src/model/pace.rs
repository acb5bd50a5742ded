//! Estimates how long a healthy cluster takes to do its work. Default deadlines derive from these
//! times, so that a slow cluster is not reported as stuck.

use super::{cluster::Cluster, limits::DURATION_MAX, properties::Liveness};
use std::time::Duration;

/// The number of one-way network trips that the slowest operation needs on a new connection. That
/// operation connects, opens a session and writes, all through a follower.
const TRIPS: u32 = 16;

/// The number of disk syncs that the slowest operation may wait for, including those queued ahead
/// of its own.
const SYNCS: u32 = 8;

/// The number of elections that a recovery may need, since votes can split.
const RECOVERY_ELECTIONS: u32 = 3;

impl Cluster {
    fn max_latency(&self) -> Duration {
        let between_zones = self.network.zones.as_ref().map(|zones| zones.between.0.max);
        self.network.latency.0.max + between_zones.unwrap_or_default()
    }

    /// Returns an upper bound on the duration of one operation in a healthy system.
    pub fn slowest_operation(&self) -> Duration {
        self.max_latency() * TRIPS + self.disk.sync.0.max * SYNCS
    }

    /// Returns an upper bound on the time from the loss of a leader until its successor has served
    /// an operation, if the first election succeeds. Noticing the loss can take two timeouts.
    pub fn slowest_failover(&self) -> Duration {
        self.election_timeouts().max * 2 + self.slowest_operation()
    }

    /// Returns whether a leader's heartbeats are always acknowledged before an election timeout,
    /// unless a fault interferes.
    pub fn has_timely_heartbeats(&self) -> bool {
        let acknowledged = self.heartbeat + (self.max_latency() + self.disk.sync.0.max) * 2;
        self.network.loss.numerator == 0 && acknowledged < self.election_timeout.0.min
    }

    /// Returns the default of `liveness.within`, in whole seconds.
    pub fn recovery_time(&self) -> Duration {
        let needed = (self.slowest_failover() * RECOVERY_ELECTIONS).min(DURATION_MAX);
        let seconds = needed.as_secs() + u64::from(needed.subsec_nanos() > 0);
        Duration::from_secs(seconds).max(Liveness::default().within)
    }
}
