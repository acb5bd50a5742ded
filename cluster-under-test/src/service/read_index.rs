//! The ReadIndex protocol for linearizable reads (Ongaro's Raft thesis, 6.4).
//!
//! A deposed leader must not serve reads. So after a read begins, a majority of members must
//! confirm that they have not voted in a later term. The leader and the member that forwarded the
//! read both count towards that majority, so a forwarded read in a three-member cluster needs no
//! further messages.
//!
//! openraft's own implementation sends a heartbeat to every member for each read, through the Raft
//! cores of both sender and receiver.
//!
//! The leader first queries only as many members as it needs, as many again after a sixteenth of an
//! election timeout, and all of them after another sixteenth or on an error. Unresponsive members
//! are queried last next time.

use super::{
    Replica, planted,
    replica::{LeaderError, LeaderHint},
};
use crate::{bug::Bug, observe::SentMessage, pb::peer::ReadIndexRequest};
use futures_util::{StreamExt, stream::FuturesUnordered};
use openraft_rt::WatchReceiver as _;
use squall_collections::DynSort;
use squall_env::{Env, timeout};
use std::{collections::BTreeSet, net::SocketAddr};
use tonic::Status;

/// The progress of a quorum check for a read. It holds the set of voters (two sets during joint
/// consensus), and the members that have confirmed the leader's term since the read began.
struct Quorum {
    voters: Vec<BTreeSet<u64>>,
    confirmed: BTreeSet<u64>,
}

impl Quorum {
    /// Returns the minimum number of members that must still confirm the leader's term to form a
    /// quorum.
    fn missing(&self) -> usize {
        let missing = |set: &BTreeSet<u64>| {
            (set.len() / 2 + 1).saturating_sub(set.intersection(&self.confirmed).count())
        };
        self.voters.iter().map(missing).max().unwrap_or(0)
    }
}

impl<E: Env> Replica<E> {
    /// Returns the log index that a read starting now must observe. Fails if this node is not the
    /// leader.
    ///
    /// `requester` is the member that forwarded the read, if any.
    pub(crate) async fn read_index_as_leader(
        &self,
        requester: Option<ReadIndexRequest>,
    ) -> Result<u64, LeaderError> {
        let observer = self.machine.observer();
        let (began, term) = (observer.read_began(), self.log.vote_term());
        let is_forwarded = requester.is_some();
        let index = self.find_read_index(requester).await?;
        observer.sent(SentMessage::ReadIndex {
            term,
            index,
            began,
            is_forwarded,
        });
        Ok(index)
    }

    async fn find_read_index(
        &self,
        requester: Option<ReadIndexRequest>,
    ) -> Result<u64, LeaderError> {
        if (E::bug(Bug::RetainedLeader) || E::bug(Bug::SilentAfterWrite))
            && let Some(index) = planted::unconfirmed_read_index(self)
        {
            return Ok(index);
        }
        let no_quorum = |_| {
            Err(LeaderError::Status(Status::unavailable(
                "etcdserver: cannot confirm leadership with a quorum",
            )))
        };
        timeout::<E, _>(2 * self.election_timeout, self.confirmed_index(requester))
            .await
            .unwrap_or_else(no_quorum)
    }

    async fn confirmed_index(
        &self,
        requester: Option<ReadIndexRequest>,
    ) -> Result<u64, LeaderError> {
        let term = self
            .leader_term()
            .ok_or_else(|| LeaderError::NotLeader(self.leader_hint()))?;
        // Anything that clients have seen from this term is applied here or was announced as
        // committed. Earlier terms are covered once an entry of this term is applied.
        let mut progress = self.machine.lazy_progress();
        let index = loop {
            let applied = self.machine.state().last_applied;
            match applied.filter(|id| id.leader_id.term == term) {
                Some(id) if E::bug(Bug::ReadIndexFromApplied) => break id.index,
                Some(id) => break id.index.max(self.announced_commit.index()),
                None if self.leader_term() == Some(term) => _ = progress.changed().await,
                None => return Err(LeaderError::NotLeader(self.leader_hint())),
            }
        };
        if self.log.vote_term() > term {
            return Err(LeaderError::NotLeader(None));
        }
        let (mut quorum, mut others) = self.voters();
        quorum.confirmed.insert(self.id);
        quorum.confirmed.extend(
            requester
                .filter(|requester| requester.promised <= term && !E::bug(Bug::StaleContact))
                .map(|requester| requester.member),
        );
        others.retain(|(id, _)| !quorum.confirmed.contains(id));
        self.confirm_term(term, quorum, others)
            .await
            .map(|()| index)
    }

    /// Checks, without sending heartbeats, whether this leader of `term` can reach a quorum.
    ///
    /// Returns true if a majority responds in time. Also returns true if a member has voted in a
    /// later term: in that case heartbeats cannot block an election, and their responses make this
    /// node step down.
    pub(crate) async fn probe_quorum(&self, term: u64) -> bool {
        let (mut quorum, others) = self.voters();
        quorum.confirmed.insert(self.id);
        timeout::<E, _>(
            2 * self.election_timeout,
            self.confirm_term(term, quorum, others),
        )
        .await
        .is_ok()
    }

    /// Returns whether the voter `member` responds in time and reports that it has disk space for
    /// its log.
    pub(crate) async fn has_space(&self, member: u64) -> bool {
        let Some((_, addr)) = self
            .other_voters()
            .into_iter()
            .find(|(id, _)| *id == member)
        else {
            return false;
        };
        matches!(
            timeout::<E, _>(
                2 * self.election_timeout,
                self.connections.has_space(addr, self.group)
            )
            .await,
            Ok(Ok(true))
        )
    }

    /// Asks other voters to confirm that they have not voted in a term after `term`, until a quorum
    /// has done so.
    ///
    /// At first it contacts only as many members as the quorum needs. After a delay it contacts as
    /// many more as are still needed, and after another delay all the rest.
    async fn confirm_term(
        &self,
        term: u64,
        mut quorum: Quorum,
        mut remaining: Vec<(u64, SocketAddr)>,
    ) -> Result<(), LeaderError> {
        if quorum.missing() == 0 {
            return Ok(());
        }
        let unresponsive = || self.unresponsive.lock().expect("mutex poisoned");
        // Try members that recently failed to respond last.
        remaining.dyn_sort_by_key(|(id, _)| (unresponsive().contains(id), *id));
        let confirm = |(id, addr)| async move {
            (
                id,
                addr,
                self.connections.confirms_term(addr, self.group, term).await,
            )
        };
        let (mut in_flight, mut pending, mut failed) =
            (FuturesUnordered::new(), BTreeSet::new(), vec![]);
        // The planted bug imitates openraft, which queries every voter for every read.
        let mut to_send = if E::bug(Bug::StaleContact) {
            usize::MAX
        } else {
            quorum.missing()
        };
        let mut retry_timer = E::sleep(self.election_timeout / 16);
        loop {
            for member in remaining.drain(..to_send.min(remaining.len())) {
                pending.insert(member.0);
                in_flight.push(confirm(member));
            }
            to_send = tokio::select! {
                biased;
                Some((id, addr, response)) = in_flight.next() => {
                    pending.remove(&id);
                    match response {
                        Ok(true) => {
                            unresponsive().remove(&id);
                            quorum.confirmed.insert(id);
                            if quorum.missing() == 0 {
                                return Ok(());
                            }
                            // In a joint configuration, one voter set may still lack a majority.
                            quorum.missing().saturating_sub(pending.len())
                        }
                        Ok(false) => return Err(LeaderError::NotLeader(None)),
                        Err(_) => {
                            unresponsive().insert(id);
                            failed.push((id, addr));
                            usize::MAX
                        }
                    }
                }
                () = &mut retry_timer => {
                    unresponsive().extend(&pending);
                    let is_first = failed.is_empty() && pending.len() <= quorum.missing();
                    remaining.append(&mut failed);
                    retry_timer = E::sleep(self.election_timeout / 16);
                    if is_first { quorum.missing() } else { usize::MAX }
                }
            };
        }
    }

    /// Returns a new `Quorum` tracker for the latest membership in the log, with no confirmations
    /// yet. Also returns the ids and addresses of the other voters.
    fn voters(&self) -> (Quorum, Vec<(u64, SocketAddr)>) {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let membership = metrics.membership_config.membership();
        let voters = membership.get_joint_config().clone();
        let is_voter = |id: &u64| voters.iter().any(|set| set.contains(id));
        let others = membership
            .nodes()
            .filter(|(id, _)| **id != self.id && is_voter(id));
        let others = others
            .filter_map(|(id, node)| Some((*id, node.addr()?)))
            .collect();
        (
            Quorum {
                voters,
                confirmed: BTreeSet::new(),
            },
            others,
        )
    }

    /// Returns the ids and addresses of the other voters.
    pub(super) fn other_voters(&self) -> Vec<(u64, SocketAddr)> {
        self.voters().1
    }

    /// Returns the current leader, as far as this node knows.
    pub(super) fn leader_hint(&self) -> Option<LeaderHint> {
        let id = self.leader()?;
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        Some(LeaderHint {
            id,
            addr: metrics
                .membership_config
                .membership()
                .get_node(&id)
                .and_then(|node| node.addr()),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn needs_a_majority_of_each_configuration() {
        let quorum = |voters: &[&[u64]], confirmed: &[u64]| {
            let set = |ids: &&[u64]| ids.iter().copied().collect();
            Quorum {
                voters: voters.iter().map(set).collect(),
                confirmed: set(&confirmed),
            }
            .missing()
        };
        assert_eq!(quorum(&[&[1]], &[1]), 0);
        assert_eq!(quorum(&[&[1, 2, 3]], &[1]), 1);
        assert_eq!(quorum(&[&[1, 2, 3]], &[1, 3]), 0);
        assert_eq!(quorum(&[&[1, 2, 3, 4]], &[1, 3]), 1);
        // Neither a forwarding learner nor a removed leader counts.
        assert_eq!(quorum(&[&[1, 2, 3]], &[1, 9]), 1);
        assert_eq!(quorum(&[&[1, 2, 3], &[1, 4, 5]], &[1, 2]), 1);
        assert_eq!(quorum(&[&[1, 2, 3], &[1, 4, 5]], &[1, 2, 5]), 0);
    }
}
