//! Detects that a transfer of entries or of a snapshot has lost a message on a live connection.
//!
//! The sender cannot distinguish such a loss from a slow disk, so it sends the peer status probes. A
//! peer that is still working keeps its time (`stall.rs`). If it is idle, no response will come.
//!
//! If two probes find the peer idle, the transfer starts again after a maximum election timeout.
//! That wait doubles with each loss, so that late messages still arrive, and shrinks with each
//! quick response. The reply to a probe also repeats the response to a snapshot. A peer that does
//! not know the probe always counts as working.
//!
//! Other lost messages need no probe. Heartbeats and forwarded requests move to a new stream after
//! a silence (`multiplexer.rs`). A forwarded read is sent once more, but a write is not, because it
//! may have taken effect. The next election replaces a lost vote, pre-vote or transfer of
//! leadership.

use super::beats::BeatClient;
use crate::{bug::Bug, pb::raft as pb};
use squall_env::{Env, LocalInstant, timeout};
use squall_rpc::Pacing;
use std::{sync::Arc, time::Duration};

/// The largest factor by which the wait grows.
const FACTOR_MAX: u32 = 1024;

/// The number of probes in one base wait.
const PROBES: u32 = 4;

/// The time for which a request may lack a response although its peer is idle.
///
/// A message that is only late looks like a lost one, and its copy would be as late. So the wait
/// doubles with each loss, and shrinks again with each quick response.
struct Wait {
    base: Duration,
    factor: u32,
}

impl Wait {
    fn get(&self) -> Duration {
        self.base * self.factor
    }

    fn record_loss(&mut self) {
        self.factor = (2 * self.factor).min(FACTOR_MAX);
    }

    fn record_response(&mut self, latency: Duration) {
        if self.factor > 1 && latency < self.get() / 4 {
            self.factor /= 2;
        }
    }
}

/// The state of a transfer, according to the probes.
pub(super) enum Finding {
    /// The peer is idle, so the request or its response was lost.
    Lost,
    /// The peer has acknowledged the snapshot, but that response has not arrived.
    Installed,
}

/// Watches the transfers of one Raft group to one peer.
pub(super) struct LossDetector<E: Env> {
    beats: Arc<BeatClient<E>>,
    group: u64,
    pacing: Pacing,
    wait: Wait,
}

impl<E: Env> LossDetector<E> {
    /// Creates a detector that initially waits for `base`. `pacing` is that of the transfers.
    pub(super) fn new(
        beats: Arc<BeatClient<E>>,
        group: u64,
        pacing: Pacing,
        base: Duration,
    ) -> Self {
        LossDetector {
            beats,
            group,
            pacing,
            wait: Wait { base, factor: 1 },
        }
    }

    /// Records that a transfer is abandoned because of [`Finding::Lost`].
    pub(super) fn record_loss(&mut self) {
        self.wait.record_loss();
    }

    /// Records a response that arrived `latency` after its request.
    pub(super) fn record_response(&mut self, latency: Duration) {
        self.wait.record_response(latency);
    }

    /// Returns the time of the first probe for a transfer that has been silent `since` then.
    pub(super) fn first_probe(&self, since: LocalInstant) -> LocalInstant {
        since + self.wait.base / 2
    }

    /// Probes the peer until it is clear what became of a transfer that has been silent `since` then.
    /// `snapshot` has the vote and the last log id, if the transfer is that of a snapshot.
    ///
    /// The caller must drop the future when a response arrives.
    pub(super) fn investigate(
        &self,
        since: LocalInstant,
        snapshot: Option<(pb::VoteState, pb::LogId)>,
    ) -> impl Future<Output = Finding> + Send + use<E> {
        let (beats, group, pacing) = (self.beats.clone(), self.group, self.pacing.clone());
        let (base, wait, first_probe) = (self.wait.base, self.wait.get(), self.first_probe(since));
        async move {
            if E::bug(Bug::LostMessageStalls) {
                return std::future::pending().await;
            }
            E::sleep_until(first_probe).await;
            let mut was_idle = false;
            loop {
                let silence = E::now().since(pacing.last_progress().max(since));
                let status = if silence >= base / 2 {
                    timeout::<E, _>(base, beats.status(group)).await.ok()
                } else {
                    None
                };
                let status = status.and_then(Result::ok).unwrap_or_default();
                if snapshot.is_some() && status.vote.zip(status.log_id) == snapshot {
                    return Finding::Installed;
                }
                // One probe may overtake a request or a response inside the peer, so two must agree.
                let silence = E::now().since(pacing.last_progress().max(since));
                if was_idle && status.awaited && silence >= wait {
                    return Finding::Lost;
                }
                was_idle = status.awaited;
                E::sleep(base / PROBES).await;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_wait_outgrows_a_delay_and_shrinks_once_that_ends() {
        let base = Duration::from_secs(1);
        let mut wait = Wait { base, factor: 1 };
        wait.record_loss();
        wait.record_loss();
        wait.record_response(3 * base);
        assert_eq!(wait.get(), 4 * base);
        (0..3).for_each(|_| wait.record_response(base / 100));
        assert_eq!(wait.get(), base);
    }
}
