//! Stops the heartbeats of a leader that has lost its quorum.
//!
//! A follower that receives heartbeats rejects every candidate. A leader that reaches only that
//! follower would therefore prevent a connected quorum from electing a new leader for as long as
//! the partition lasts (openraft issue 2080). openraft's `quorum_loss_probe_interval` alternately
//! stops and resumes heartbeats, which delays recovery by up to a whole period. Here, the leader
//! instead stops its heartbeats and probes its peers with requests that do not renew a follower's
//! lease. It resumes heartbeats as soon as a quorum responds.

use crate::{bug::Bug, service::Replica};
use futures_util::FutureExt;
use squall_env::{Env, LocalInstant};

/// Decides whether the leader of one group, in one term, may send heartbeats.
pub(super) struct CheckQuorum<E: Env> {
    term: u64,
    /// The last time that the leader confirmed that it can reach a quorum, either by being elected
    /// or by probing its peers.
    confirmed: LocalInstant,
    probe: Option<E::JoinHandle<bool>>,
}

impl<E: Env> CheckQuorum<E> {
    pub(super) fn new(term: u64) -> Self {
        CheckQuorum {
            term,
            confirmed: E::now(),
            probe: None,
        }
    }

    pub(super) fn term(&self) -> u64 {
        self.term
    }

    /// Returns whether the leader may send heartbeats now. If not, starts a background probe for a
    /// quorum, unless one is already running.
    pub(super) fn allows_heartbeats(&mut self, replica: &Replica<E>) -> bool {
        if let Some(result) = self
            .probe
            .as_mut()
            .and_then(|probe| std::pin::Pin::new(probe).now_or_never())
        {
            self.probe = None;
            if matches!(result, Ok(true)) {
                self.confirmed = E::now();
            }
        }
        let limit = 2 * replica.election_timeout;
        if replica.has_quorum_contact(limit)
            || E::now().since(self.confirmed) < limit
            || E::bug(Bug::MinorityLeader)
        {
            return true;
        }
        let (replica, term) = (replica.clone(), self.term);
        self.probe
            .get_or_insert_with(|| E::spawn(async move { replica.probe_quorum(term).await }));
        false
    }
}
