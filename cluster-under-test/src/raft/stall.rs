//! Decides when a transfer of entries or of a snapshot has stalled.
//!
//! The time that a transfer needs depends on its size, the link and the peer's disk, so it has no
//! deadline. Only the time without progress is limited. `loss.rs` ends a transfer sooner if the peer
//! reports that it is not working on it.
//!
//! Entries stall after a maximum election timeout without progress, and a snapshot after three. A
//! peer that still responds on the connection may be waiting for its disk. It gets eight times the
//! limit, and twice as much on each further attempt.

use squall_env::{Env, LocalInstant};
use squall_rpc::{Channel, Pacing};
use std::time::Duration;

/// The factor by which the limit grows once a peer has proved to be slow rather than unreachable.
const SLOW_PEER_FACTOR: u32 = 8;

/// The largest factor by which the limit grows.
const FACTOR_MAX: u32 = 1024;

/// The limit on the time without progress, for the successive transfers to one peer.
struct StallLimit {
    base: Duration,
    factor: u32,
    last_response: LocalInstant,
    /// The time before which no check is needed, because the last one found progress.
    postponed_until: LocalInstant,
    /// True if a transfer was abandoned, and no response has arrived since.
    is_retrying: bool,
}

impl StallLimit {
    fn new(base: Duration) -> StallLimit {
        StallLimit {
            base,
            factor: 1,
            last_response: LocalInstant(0),
            postponed_until: LocalInstant(0),
            is_retrying: false,
        }
    }

    fn get(&self) -> Duration {
        self.base * self.factor
    }

    /// Returns whether to abandon a request that was sent at `sent`. `progress` is the last time at
    /// which the upload advanced, and `received` the last time at which anything arrived from the
    /// peer.
    fn check(
        &mut self,
        now: LocalInstant,
        sent: LocalInstant,
        progress: LocalInstant,
        received: Option<LocalInstant>,
    ) -> bool {
        // What arrives just after a request may have been on its way before the link failed.
        let fresh = sent
            + if self.is_retrying {
                Duration::ZERO
            } else {
                self.base / 8
            };
        let response = Some(self.last_response).filter(|at| *at > fresh);
        let progress = progress.max(response.unwrap_or(sent));
        if now < progress + self.get() {
            self.postponed_until = progress + self.get();
            return false;
        }
        // A peer that still responds on the connection is probably waiting for its disk, and
        // sending the data again would only add to its work. So each attempt waits longer.
        if received.is_some_and(|at| at > fresh.max(progress)) {
            let was_slow = self.factor > 1;
            self.factor = (2 * self.factor).clamp(SLOW_PEER_FACTOR, FACTOR_MAX);
            if !was_slow {
                return false;
            }
        }
        self.is_retrying = true;
        true
    }
}

/// Watches the transfers that are sent to one peer through one paced channel.
pub(super) struct StallDetector<E: Env> {
    channel: Channel<E>,
    pacing: Pacing,
    limit: StallLimit,
}

impl<E: Env> StallDetector<E> {
    /// Creates a detector that initially allows `limit` without progress. `pacing` is that of the
    /// transfers on `channel`.
    pub(super) fn new(channel: Channel<E>, pacing: Pacing, limit: Duration) -> Self {
        StallDetector {
            channel,
            pacing,
            limit: StallLimit::new(limit),
        }
    }

    /// Sets the limit that applies until the peer proves to be slow.
    pub(super) fn set_base(&mut self, limit: Duration) {
        self.limit.base = limit;
    }

    pub(super) fn pacing(&self) -> &Pacing {
        &self.pacing
    }

    /// Returns the time that a transfer may currently go without progress.
    pub(super) fn limit(&self) -> Duration {
        self.limit.get()
    }

    /// Records a response from the peer, and returns the time of the previous one.
    pub(super) fn record_response(&mut self, now: LocalInstant) -> LocalInstant {
        self.limit.is_retrying = false;
        std::mem::replace(&mut self.limit.last_response, now)
    }

    /// Returns the time at which to call [`Self::has_stalled`] for a request that was sent at `sent`.
    pub(super) fn next_check(&self, sent: LocalInstant) -> LocalInstant {
        (sent + self.limit()).max(self.limit.postponed_until)
    }

    /// Returns whether to abandon a request that was sent at `sent`.
    pub(super) fn has_stalled(&mut self, sent: LocalInstant) -> bool {
        let (progress, received) = (self.pacing.last_progress(), self.channel.last_received());
        self.limit.check(E::now(), sent, progress, received)
    }

    /// Completes when a transfer that starts now has stalled.
    pub(super) async fn stalled(&mut self) {
        let sent = E::now();
        loop {
            E::sleep_until(self.next_check(sent)).await;
            if self.has_stalled(sent) {
                return;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const BASE: Duration = Duration::from_secs(1);

    fn at(millis: u64) -> LocalInstant {
        LocalInstant(0) + Duration::from_millis(millis)
    }

    #[test]
    fn a_transfer_continues_for_as_long_as_it_advances() {
        let mut limit = StallLimit::new(BASE);
        assert!(!limit.check(at(60_000), at(0), at(59_500), Some(at(59_500))));
        limit.last_response = at(60_200);
        assert!(!limit.check(at(60_500), at(0), at(59_500), Some(at(60_200))));
        assert_eq!(limit.postponed_until, at(61_200));
        assert!(limit.check(at(61_200), at(0), at(59_500), Some(at(60_200))));
        assert_eq!(limit.get(), BASE);
    }

    #[test]
    fn waits_longer_only_for_a_peer_that_responds() {
        let mut limit = StallLimit::new(BASE);
        assert!(limit.check(at(1000), at(0), at(0), Some(at(5))));
        assert!(limit.check(at(2000), at(1000), at(0), None));
        assert_eq!(limit.get(), BASE);

        assert!(!limit.check(at(3000), at(2000), at(0), Some(at(2005))));
        assert_eq!(limit.get(), 8 * BASE);
        assert!(limit.check(at(10_000), at(2000), at(0), Some(at(9500))));
        assert_eq!(limit.get(), 16 * BASE);
    }
}
