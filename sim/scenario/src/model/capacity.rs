//! Decides whether slow links and disks can carry a load, and how long they take to catch up.
//!
//! A client waits for one request before it sends the next, so the load is measured as a *burst*:
//! the bytes of one request from every client.

use super::{clients::ClientOptions, spec::Spec};
use std::time::Duration;

/// The bytes of headers, heartbeats and acknowledgements that share a link with a burst.
const OVERHEAD_BYTES: u64 = 4 << 10;

/// The number of bursts and of syncs that a write may wait for: one at each of the three hosts that
/// it passes, and as many again for a retry.
const WAITS_PER_WRITE: u32 = 6;

/// The factor by which encoding, repeated parts and the ongoing load may lengthen a catch-up.
const CATCH_UP_FACTOR: u32 = 2;

/// The speed of a cluster's slowest link and slowest disk.
#[derive(Clone, Copy)]
pub struct Capacity<'s> {
    scenario: &'s Spec,
    /// In bytes per second.
    bandwidth: Option<u64>,
    /// The time that faults add to each sync.
    sync_delay: Duration,
}

impl<'s> Capacity<'s> {
    /// Returns the capacity without faults.
    pub fn of(scenario: &'s Spec) -> Capacity<'s> {
        Capacity {
            scenario,
            bandwidth: scenario.bandwidth,
            sync_delay: Duration::ZERO,
        }
    }

    /// Limits a link to `bandwidth` bytes per second.
    pub fn limit_link(&mut self, bandwidth: u64) {
        self.bandwidth = Some(
            self.bandwidth
                .map_or(bandwidth, |limit| limit.min(bandwidth)),
        );
    }

    /// Lengthens each sync by `delay`.
    pub fn delay_syncs(&mut self, delay: Duration) {
        self.sync_delay += delay;
    }

    /// Returns whether a link has a bandwidth, or a fault slows a disk.
    pub fn is_limited(&self) -> bool {
        self.bandwidth.is_some() || !self.sync_delay.is_zero()
    }

    /// Returns the time for which `bytes` occupy the slowest link.
    pub fn transfer_time(&self, bytes: u64) -> Duration {
        let micros = |rate: u64| bytes.saturating_mul(1_000_000) / rate;
        Duration::from_micros(self.bandwidth.map_or(0, micros))
    }

    fn sync_time(&self) -> Duration {
        self.scenario.cluster.disk.sync.0.max + self.sync_delay
    }

    /// Returns the time for which a heartbeat can be queued before it causes an election.
    pub(crate) fn heartbeat_margin(&self) -> Duration {
        let cluster = &self.scenario.cluster;
        let acknowledged = cluster.heartbeat + (cluster.max_latency() + self.sync_time()) * 2;
        cluster.election_timeout.0.min.saturating_sub(acknowledged)
    }

    /// Returns the bandwidth at which a link sends `burst` within `time`.
    pub(crate) fn bandwidth_for(burst: u64, time: Duration) -> u64 {
        ((burst + OVERHEAD_BYTES) * 1_000_000).div_ceil(time.as_micros().max(1) as u64)
    }

    /// Returns the timeout that a write needs if each burst has `burst` bytes.
    pub(crate) fn write_time(&self, burst: u64) -> Duration {
        let wait = self.transfer_time(burst + OVERHEAD_BYTES) + self.sync_time();
        ClientOptions::network_allowance(&self.scenario.cluster.network) + wait * WAITS_PER_WRITE
    }

    /// Returns whether a healthy cluster can keep its leader and complete each write within
    /// `timeout`, if each burst has `burst` bytes.
    pub fn carries(&self, burst: u64, timeout: Duration) -> bool {
        if !self.is_limited() {
            // A write waits for the sync in progress, and then for its own.
            return self.sync_time() * 2 <= timeout;
        }
        self.transfer_time(burst + OVERHEAD_BYTES) < self.heartbeat_margin()
            && self.write_time(burst) <= timeout
    }

    /// Returns the time that the limits may add to the catch-up of a node that has missed `writes`
    /// writes of `bytes` bytes in total.
    pub fn catch_up_time(&self, writes: u32, bytes: u64) -> Duration {
        self.transfer_time(bytes) * CATCH_UP_FACTOR + self.sync_delay * writes
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::parse;

    #[test]
    fn a_load_fits_only_if_heartbeats_and_writes_are_timely() {
        let text = "format: 1\nname: x\nduration: 1s\nworkloads: [notes: {}]\n\
                    cluster: { network: { bandwidth: 4Mbit/s } }";
        let scenario = parse("x", text).unwrap();
        let base = Capacity::of(&scenario);
        let ms = Duration::from_millis;
        assert!(base.carries(64 << 10, ms(1_000)));
        assert!(!base.carries(64 << 10, ms(900)), "writes time out");
        assert!(!base.carries(96 << 10, ms(9_000)), "heartbeats are late");
        assert_eq!(base.catch_up_time(10, 1_000_000), ms(4_000));

        let mut faulty = base;
        faulty.limit_link(1 << 30);
        assert_eq!(faulty.transfer_time(500_000), ms(1_000));
        faulty.limit_link(250_000);
        faulty.delay_syncs(ms(50));
        assert_eq!(faulty.catch_up_time(10, 1_000_000), ms(8_500));
        assert!(faulty.carries(1 << 10, ms(1_000)));
        faulty.delay_syncs(ms(50));
        assert!(!faulty.carries(1 << 10, ms(9_000)));
    }
}
