//! Up to which log index a linearizable read must see (Ongaro's thesis, 6.4).
//!
//! A leader that is none any more must not answer, and only a majority knows. So a majority is asked, after the read began, whether it has promised
//! its vote for a later term. The leader is one of them, and so is the member that asks it for its client: of three members, nobody else is needed.
//! openraft would send a heartbeat to all for each read, through its core and theirs, and believes the answers of before (`stale-contact`).

use super::{
    Replica,
    replica::{Leader, Refused, leader},
};
use crate::{Bug, pb::peer::ReadIndexRequest};
use futures_util::{StreamExt, stream::FuturesUnordered};
use openraft::{
    ReadPolicy,
    errors::{LinearizableReadError, RaftError},
};
use openraft_rt::WatchReceiver as _;
use squall_env::{Env, timeout};
use std::{collections::BTreeSet, net::SocketAddr};
use tonic::Status;

/// Who has promised nothing above the leader's term since the read began, of the voters of each configuration that counts.
struct Majority {
    voters: Vec<BTreeSet<u64>>,
    agree: BTreeSet<u64>,
}

impl Majority {
    /// How many more it takes at the least.
    fn missing(&self) -> usize {
        let missing = |set: &BTreeSet<u64>| {
            (set.len() / 2 + 1).saturating_sub(set.intersection(&self.agree).count())
        };
        self.voters.iter().map(missing).max().unwrap_or(0)
    }
}

impl<E: Env> Replica<E> {
    /// As the leader: up to which index a read that begins now must see. `asker` asks for a client of its own.
    pub(crate) async fn read_index_here(
        &self,
        asker: Option<ReadIndexRequest>,
    ) -> Result<u64, Refused> {
        if (E::bug(Bug::RetainedLeader) || E::bug(Bug::SilentAfterWrite))
            && let Some(index) = self.own_word()
        {
            return Ok(index);
        }
        if E::bug(Bug::StaleContact) {
            return self.as_openraft_has_it().await;
        }
        let nobody = |_| {
            Err(Refused::Status(Status::unavailable(
                "etcdserver: no majority says that this member still leads",
            )))
        };
        timeout::<E, _>(2 * self.leaderless, self.confirmed_index(asker))
            .await
            .unwrap_or_else(nobody)
    }

    async fn confirmed_index(&self, asker: Option<ReadIndexRequest>) -> Result<u64, Refused> {
        let term = self
            .leads()
            .ok_or_else(|| Refused::NotLeader(self.led_by()))?;
        // What clients may have seen in this term is applied here, or others were told that it is committed. What they may have seen before is
        // once something of this term is applied.
        let mut progress = self.machine.progress_at_leisure();
        let index = loop {
            let applied = self.machine.applying().last_applied;
            match applied.filter(|id| id.leader_id.term == term) {
                Some(id) => break id.index.max(self.told.index()),
                None if self.leads() == Some(term) => _ = progress.changed().await,
                None => return Err(Refused::NotLeader(self.led_by())),
            }
        };
        if self.log.promised() > term {
            return Err(Refused::NotLeader(None));
        }
        let (mut majority, mut others) = self.voters();
        majority.agree.insert(self.id);
        majority.agree.extend(
            asker
                .filter(|asker| asker.promised <= term)
                .map(|asker| asker.member),
        );
        others.retain(|(id, _)| !majority.agree.contains(id));
        self.ask(term, majority, others).await.map(|()| index)
    }

    /// As the leader in `term`: checks for a quorum without sending heartbeats. Returns true if a majority responds in time, or if a member
    /// has voted in a later term: heartbeats then cannot block an election, and their responses make this node step down.
    pub(crate) async fn probe_quorum(&self, term: u64) -> bool {
        let (mut majority, others) = self.voters();
        majority.agree.insert(self.id);
        timeout::<E, _>(2 * self.leaderless, self.ask(term, majority, others))
            .await
            .is_ok()
    }

    /// Returns whether another voter responds in time and has space for its log.
    pub(crate) async fn has_space(&self, member: u64) -> bool {
        let Some((_, addr)) = self.voters().1.into_iter().find(|(id, _)| *id == member) else {
            return false;
        };
        matches!(
            timeout::<E, _>(self.leaderless, self.wires.has_space(addr, self.group)).await,
            Ok(Ok(true))
        )
    }

    /// Asks as many members as it takes, as many more of them when that takes long, and then all.
    async fn ask(
        &self,
        term: u64,
        mut majority: Majority,
        mut left: Vec<(u64, SocketAddr)>,
    ) -> Result<(), Refused> {
        if majority.missing() == 0 {
            return Ok(());
        }
        let silent = || self.silent.lock().expect("no panic under this lock");
        // Whoever was silent comes last.
        left.sort_by_key(|(id, _)| (silent().contains(id), *id));
        let ask = |(id, addr)| async move {
            (id, addr, self.wires.follows(addr, self.group, term).await)
        };
        let (mut asked, mut waits, mut failed) = (FuturesUnordered::new(), BTreeSet::new(), vec![]);
        let mut more = majority.missing();
        let mut late = E::sleep(self.leaderless / 16);
        loop {
            for member in left.drain(..more.min(left.len())) {
                waits.insert(member.0);
                asked.push(ask(member));
            }
            more = tokio::select! {
                biased;
                Some((id, addr, answer)) = asked.next() => {
                    waits.remove(&id);
                    match answer {
                        Ok(true) => {
                            silent().remove(&id);
                            majority.agree.insert(id);
                            if majority.missing() == 0 {
                                return Ok(());
                            }
                            // Of two sets of voters, one may have what it takes, and the other not.
                            majority.missing().saturating_sub(waits.len())
                        }
                        Ok(false) => return Err(Refused::NotLeader(None)),
                        Err(_) => {
                            silent().insert(id);
                            failed.push((id, addr));
                            usize::MAX
                        }
                    }
                }
                () = &mut late => {
                    silent().extend(&waits);
                    let is_first = failed.is_empty() && waits.len() <= majority.missing();
                    left.append(&mut failed);
                    late = E::sleep(self.leaderless / 16);
                    if is_first { majority.missing() } else { usize::MAX }
                }
            };
        }
    }

    /// The voters as the log has them, and where the others of them are.
    fn voters(&self) -> (Majority, Vec<(u64, SocketAddr)>) {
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
            Majority {
                voters,
                agree: BTreeSet::new(),
            },
            others,
        )
    }

    /// Who leads instead, as far as this node knows.
    fn led_by(&self) -> Option<Leader> {
        let id = self.leader()?;
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        Some(Leader {
            id,
            addr: metrics
                .membership_config
                .membership()
                .get_node(&id)
                .and_then(|node| node.addr()),
        })
    }

    /// A planted bug: by heartbeats, whose answers may be older than the read.
    async fn as_openraft_has_it(&self) -> Result<u64, Refused> {
        let asked = self.raft.get_read_linearizer(ReadPolicy::ReadIndex).await;
        let linearizer = asked.map_err(|e| match e {
            RaftError::APIError(LinearizableReadError::ForwardToLeader(to)) => {
                Refused::NotLeader(leader::<E>(&to))
            }
            other => Refused::Status(Status::unavailable(format!("etcdserver: {other}"))),
        })?;
        Ok(linearizer.read_log_id().index())
    }

    /// Planted bugs: a leader that takes its own word for it that it still leads. One of them waits for all that is in its log.
    fn own_word(&self) -> Option<u64> {
        let term = self.leads()?;
        let last = self
            .raft
            .metrics()
            .borrow_watched()
            .last_log_index
            .unwrap_or(0);
        let applied = self.machine.applying().last_applied?;
        // What earlier leaders committed is there once something of its own term is.
        let is_current = applied.leader_id.term == term && E::bug(Bug::RetainedLeader);
        Some(if is_current {
            applied.index
        } else {
            last.max(applied.index)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_majority_of_each_configuration_counts() {
        let majority = |voters: &[&[u64]], agree: &[u64]| {
            let set = |ids: &&[u64]| ids.iter().copied().collect();
            Majority {
                voters: voters.iter().map(set).collect(),
                agree: set(&agree),
            }
            .missing()
        };
        assert_eq!(majority(&[&[1]], &[1]), 0);
        assert_eq!(majority(&[&[1, 2, 3]], &[1]), 1);
        assert_eq!(majority(&[&[1, 2, 3]], &[1, 3]), 0);
        assert_eq!(majority(&[&[1, 2, 3, 4]], &[1, 3]), 1);
        // A learner that asks does not count, nor does a leader that was removed.
        assert_eq!(majority(&[&[1, 2, 3]], &[1, 9]), 1);
        assert_eq!(majority(&[&[1, 2, 3], &[1, 4, 5]], &[1, 2]), 1);
        assert_eq!(majority(&[&[1, 2, 3], &[1, 4, 5]], &[1, 2, 5]), 0);
    }
}
