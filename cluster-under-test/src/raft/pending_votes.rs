//! Postpones a node's next election while votes are still being saved.
//!
//! A vote counts only once it is synced, and a new election makes it worthless. If a sync takes
//! longer than the election timeout, a fixed timer would therefore never let an election finish.
//! Likewise, two candidates split the vote again and again unless their timers differ by more than
//! the time that a request takes.
//!
//! A node postpones its election:
//!
//! * while it saves its own vote, and afterwards for as long as that took, up to one election
//!   timeout;
//! * while it waits for a voter that has proved to be slow, for up to twice that voter's last
//!   latency. A voter that is only silent may be dead, and delays nothing;
//! * for a random time after a slow response;
//! * for one election timeout after a leadership transfer has begun, so that a slow target can
//!   campaign.

use rand::Rng as _;
use squall_env::{Env, LocalInstant};
use std::{
    collections::BTreeMap,
    net::SocketAddr,
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};
use tonic::Status;

/// The time without a response after which a voter no longer counts as slow.
const MEMORY: Duration = Duration::from_secs(60);

#[derive(Default)]
struct Voter {
    /// The time at which the latest request was sent, while it has no response.
    requested: Option<LocalInstant>,
    /// The times that the last vote and the last pre-vote took.
    latency: Duration,
    pre_vote_latency: Duration,
    /// The number of successive waits that proved too short, and the time of the last one.
    misses: u32,
    missed: Option<LocalInstant>,
    /// The time of the last response, and a random fraction of the longest wait after it.
    responded: Option<(LocalInstant, f64)>,
}

impl Voter {
    fn delays_election(&self, now: LocalInstant, timeout: Duration) -> bool {
        // Wait only for a voter that has proved to be slow, because a silent one may be dead. One
        // stall does not predict the next response, so the limit grows gradually.
        let expected = self
            .latency
            .max(self.pre_vote_latency)
            .min(timeout * (1 << self.misses.min(10)));
        let backoff = (4 * self.latency).min(3 * timeout);
        self.requested
            .is_some_and(|at| now.since(at) < 2 * expected)
            || self
                .responded
                .is_some_and(|(at, share)| now.since(at) < backoff.mul_f64(share))
    }

    fn begin(&mut self, now: LocalInstant) {
        if self
            .responded
            .is_some_and(|(at, _)| now.since(at) > MEMORY + 2 * self.latency)
        {
            *self = Voter {
                pre_vote_latency: self.pre_vote_latency,
                ..Voter::default()
            };
        }
        self.requested = Some(now);
    }

    /// Records the end of the request that was sent at `sent`.
    fn finish(&mut self, sent: LocalInstant, now: LocalInstant, has_responded: bool) {
        let is_superseded = self.requested.take_if(|latest| *latest == sent).is_none();
        let latency = if has_responded {
            now.since(sent)
        } else {
            Duration::ZERO
        };
        if self.missed < Some(sent) {
            if latency <= self.latency / 4 {
                self.misses = 0;
            } else if is_superseded {
                (self.misses, self.missed) = (self.misses + 1, Some(now));
            }
        }
        self.latency = latency;
    }
}

#[derive(Default)]
struct Votes {
    voters: BTreeMap<SocketAddr, Voter>,
    is_saving: bool,
    /// The time at which this node last saved its own vote, and the time that this took.
    saved: Option<(LocalInstant, Duration)>,
    /// The time at which leadership was last offered to another node.
    transfer: Option<LocalInstant>,
}

impl Votes {
    fn are_pending(&self, now: LocalInstant, timeout: Duration) -> bool {
        // The election timer kept running during the sync, so give that time back.
        self.is_saving
            || self.transfer.is_some_and(|at| now.since(at) < timeout)
            || self
                .saved
                .is_some_and(|(at, took)| now.since(at) < took.min(timeout))
            || self
                .voters
                .values()
                .any(|it| it.delays_election(now, timeout))
    }
}

/// The votes that one node is saving or has requested in one group. Clones share them.
#[derive(Clone, Default)]
pub(crate) struct PendingVotes(Arc<Mutex<Votes>>);

impl PendingVotes {
    fn lock(&self) -> MutexGuard<'_, Votes> {
        self.0.lock().expect("mutex poisoned")
    }

    /// Returns whether the next election must wait. `timeout` is the minimum election timeout.
    pub(crate) fn delay_election<E: Env>(&self, timeout: Duration) -> bool {
        self.lock().are_pending(E::now(), timeout)
    }

    /// Runs `save`, which makes this node's own vote durable.
    pub(super) async fn save<E: Env, T>(&self, save: impl Future<Output = T>) -> T {
        let began = E::now();
        self.lock().is_saving = true;
        let result = save.await;
        let mut votes = self.lock();
        votes.is_saving = false;
        votes.saved = Some((E::now(), E::now().since(began)));
        result
    }

    /// Gives the target of a leadership transfer one election timeout to campaign, as in etcd.
    /// openraft would give it as little as half of that.
    pub(crate) fn note_transfer<E: Env>(&self) {
        self.lock().transfer = Some(E::now());
    }

    /// Records the `latency` of a pre-vote. A vote takes at least as long.
    pub(super) fn note_pre_vote(&self, peer: SocketAddr, latency: Duration) {
        self.lock().voters.entry(peer).or_default().pre_vote_latency = latency;
    }

    /// Runs `call`, which requests the vote of `peer`.
    pub(super) async fn request<E: Env, T>(
        &self,
        peer: SocketAddr,
        call: impl Future<Output = Result<T, Status>>,
    ) -> Result<T, Status> {
        let sent = E::now();
        self.lock().voters.entry(peer).or_default().begin(sent);
        let result = call.await;
        let mut votes = self.lock();
        let voter = votes.voters.entry(peer).or_default();
        voter.finish(sent, E::now(), result.is_ok());
        voter.responded = Some((
            E::now(),
            f64::from(E::rng().next_u32()) / f64::from(u32::MAX),
        ));
        result
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    fn at(seconds: u32) -> LocalInstant {
        LocalInstant(0) + seconds * SECOND
    }

    #[test]
    fn waits_only_for_a_request_to_a_voter_that_was_slow() {
        for (requested, latency, now, expected) in [
            (Some(10), 0, 11, false),
            (Some(10), 3, 15, true),
            (Some(10), 3, 16, false),
            (Some(10), 60, 18, false),
            (None, 3, 11, false),
        ] {
            let voter = Voter {
                requested: requested.map(at),
                latency: latency * SECOND,
                misses: 2,
                ..Voter::default()
            };
            let votes = Votes {
                voters: [(([10, 0, 0, 1], 1).into(), voter)].into(),
                ..Votes::default()
            };
            assert_eq!(
                votes.are_pending(at(now), SECOND),
                expected,
                "{latency} s, at {now} s"
            );
        }
    }

    #[test]
    fn a_voter_that_was_slow_long_ago_delays_no_election() {
        for (now, expected) in [(30, true), (100, false)] {
            let mut voter = Voter {
                latency: 16 * SECOND,
                misses: 4,
                responded: Some((at(0), 0.0)),
                ..Voter::default()
            };
            voter.begin(at(now));
            assert_eq!(voter.delays_election(at(now + 2), SECOND), expected);
        }
    }

    #[test]
    fn a_slow_sync_delays_the_election_by_at_most_one_timeout() {
        let votes = Votes {
            saved: Some((at(30), 20 * SECOND)),
            ..Votes::default()
        };
        assert!(votes.are_pending(at(31), 2 * SECOND));
        assert!(!votes.are_pending(at(32), 2 * SECOND));
    }
}
