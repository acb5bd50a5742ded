//! Replaces a leader that keeps its quorum, but that other members cannot use.
//!
//! Raft only requires that each leader reaches a majority. The services need more:
//!
//! * **Members must be able to connect to the leader,** to forward requests. A follower that receives
//!   heartbeats but cannot connect requests the leadership in its replies, if it reaches a quorum.
//! * **Group 0's leader must reach every other leader,** because it moves shards and deletes the keys
//!   of expired leases. If it misses one, it requests that each follower in turn take that group over. Any
//!   two majorities intersect, so one of them can.
//! * **A follower of group 0's leader must reach every other leader,** to serve locks and sessions.
//!   If it misses one, it requests that group 0's leader take that group over.
//!
//! A sharded cluster is then available at the same members as one with a single group. Each step is
//! an ordinary transfer of the leadership, so a wrong decision only costs time.

use super::{
    Members, Replica, move_leader,
    replica::{no_leader, no_space, not_leader},
};
use crate::{
    bug::Bug,
    member::{round_trip_timeout, with_deadline},
    pb::peer::HandOverRequest,
};
use futures_util::FutureExt;
use squall_env::{Env, LocalInstant, Net, timeout};
use std::{net::SocketAddr, pin::Pin, time::Duration};
use tonic::Status;

/// Starts the hand-overs that one Raft group of this node needs, one at a time.
pub(crate) struct Handovers<E: Env> {
    /// The time since which this node has had no contact with the group's leader, although it has
    /// with group 0's.
    missed_since: Option<LocalInstant>,
    running: Option<E::JoinHandle<()>>,
}

impl<E: Env> Handovers<E> {
    pub(crate) fn new() -> Self {
        Handovers {
            missed_since: None,
            running: None,
        }
    }

    /// Examines `replica`, which this node may lead. `first` is group 0.
    pub(crate) fn check(&mut self, replica: &Replica<E>, is_leader: bool, first: &Replica<E>) {
        let bidder = replica.connections.take_bid(replica.group);
        self.running
            .take_if(|task| Pin::new(task).now_or_never().is_some());
        if self.running.is_some() {
            return;
        }
        if is_leader {
            self.missed_since = None;
            self.running = bidder.map(|addr| E::spawn(replica.clone().accept_bid(addr)));
        } else if replica.take_unsent_request() && !E::bug(Bug::UnreachableLeaderStays) {
            self.running = Some(E::spawn(replica.clone().bid_if_refused()));
        } else if self.has_missed_leader(replica, first) && !E::bug(Bug::SplitLeadersStay) {
            self.running = Some(E::spawn(replica.clone().bring_near(first.clone())));
        }
    }

    /// Returns whether this node has long missed the leader of `replica`, but not that of `first`.
    fn has_missed_leader(&mut self, replica: &Replica<E>, first: &Replica<E>) -> bool {
        let is_missing = replica.group != 0 && !replica.hears_leader() && replica.has_joined();
        let patience = match is_missing.then(|| first.leader_term()) {
            Some(Some(_)) => first.election_timeout,
            // Other members serve meanwhile, so wait for a connection that is being restored.
            Some(None) if first.hears_leader() => 2 * round_trip_timeout(first.election_timeout),
            _ => {
                self.missed_since = None;
                return false;
            }
        };
        let now = E::now();
        self.missed_since.get_or_insert(now);
        let overdue = |since: &mut LocalInstant| now.since(*since) >= patience;
        self.missed_since.take_if(overdue).is_some()
    }
}

impl<E: Env> Replica<E> {
    fn hears_leader(&self) -> bool {
        self.leader_contact.within::<E>(self.election_timeout)
    }

    fn handover_timeout(&self) -> Duration {
        2 * round_trip_timeout(self.election_timeout)
    }

    /// Returns, once, whether a request could not be sent to a leader that has been in contact since.
    fn take_unsent_request(&self) -> bool {
        let mut unsent = self.handover.unsent.lock().expect("mutex poisoned");
        unsent.take_if(|(term, at)| {
            *term != self.log.vote_term() || E::now().since(*at) > self.handover_timeout()
        });
        // A heartbeat that was already in flight does not show that the leader is alive.
        let margin = self.election_timeout / 4;
        let heard_since = unsent.take_if(|(_, at)| self.leader_contact.is_after(*at + margin));
        heard_since.is_some()
    }

    /// Requests the leadership if a new connection to the leader fails, and this node could replace it.
    async fn bid_if_refused(self) {
        let (term, limit) = (
            self.log.vote_term(),
            round_trip_timeout(self.election_timeout),
        );
        let Some(addr) = self.leader_hint().and_then(|leader| leader.addr) else {
            return;
        };
        let accepts = matches!(
            timeout::<E, _>(limit, self.net.connect(addr)).await,
            Ok(Ok(_))
        );
        let could_lead = self.is_voter() && !self.space.is_full();
        if !accepts && could_lead && self.hears_leader() && self.probe_quorum(term).await {
            self.note_takeover();
            self.handover.bid.place(term, E::now() + limit);
        }
    }

    fn is_voter(&self) -> bool {
        let state = self.machine.state();
        state.membership.voter_ids().any(|id| id == self.id)
    }

    fn note_takeover(&self) {
        *self.handover.taken_at.lock().expect("mutex poisoned") = Some(E::now());
    }

    async fn accept_bid(self, bidder: SocketAddr) {
        if let Some((id, _)) = self.other_voters().into_iter().find(|it| it.1 == bidder) {
            // After a failure, the follower bids again.
            _ = self.hand_over(id).await;
        }
    }

    /// Moves the leadership of this group to a member that this node reaches. `first` is group 0.
    async fn bring_near(self, first: Replica<E>) {
        if first.leader_term().is_none() {
            if let Some(leader) = first.leader_hint()
                && let Some(addr) = leader.addr
            {
                // After a failure, this node tries again.
                _ = self.request_handover(addr, leader.id).await;
            }
            return;
        }
        let members = Members::of_group(first.clone());
        for (id, addr) in first.other_voters() {
            if self.hears_leader() || self.leader_term().is_some() {
                return;
            }
            if members.is_active(id) && self.request_handover(addr, id).await.is_ok() {
                let taken = E::now();
                E::sleep(self.handover_timeout()).await;
                // The new leader cannot connect to this node, which therefore must not lead group 0.
                if !self.leader_contact.is_after(taken) && self.leader_term().is_none() {
                    _ = first.hand_over(id).await;
                }
                return;
            }
        }
    }

    /// Requests that the member at `addr` make member `to` the leader.
    async fn request_handover(&self, addr: SocketAddr, to: u64) -> Result<(), Status> {
        let request = with_deadline(HandOverRequest { to }, self.handover_timeout());
        self.peer(addr).hand_over(request).await.map(drop)
    }

    /// Makes member `to` the leader.
    ///
    /// # Errors
    /// Fails unless this node is the leader and `to` is up to date, or is `to` and reaches the leader.
    pub(super) async fn hand_over(&self, to: u64) -> Result<(), Status> {
        if to == self.id {
            return self.take_over().await;
        }
        if !Members::of_group(self.clone()).in_sync(to) {
            return Err(not_leader());
        }
        move_leader(self, to, self.handover_timeout()).await
    }

    async fn take_over(&self) -> Result<(), Status> {
        if self.reported_leader() == Some(self.id) {
            return Ok(());
        }
        if self.space.is_full() {
            return Err(no_space());
        }
        let leader = self.leader_hint().filter(|_| self.hears_leader());
        let addr = leader.and_then(|it| it.addr).ok_or_else(no_leader)?;
        self.note_takeover();
        self.request_handover(addr, self.id).await
    }

    /// Returns whether this node took the group over less than `time` ago.
    pub(super) fn took_over_within(&self, time: Duration) -> bool {
        let taken_at = *self.handover.taken_at.lock().expect("mutex poisoned");
        taken_at.is_some_and(|at| E::now().since(at) < time)
    }
}
