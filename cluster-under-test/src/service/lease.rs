//! etcd's Lease service. A lease has a TTL, and its keys are deleted when it expires.
//!
//! ```text
//!   grant, revoke ──► the log ──► every node's store: the leases and their keys
//!   keep-alive    ──► the leader's memory: a deadline on its monotonic clock
//!   expiry        ──► the leader proposes a revocation, which takes effect through the log
//! ```
//!
//! A lease never expires early. A keep-alive restarts the TTL from the time of its arrival, and
//! succeeds only after a read barrier confirms that this node was still the leader. Any later
//! leader therefore takes over after that time, and resets every lease to its full TTL. The leader
//! also adds 10 % to each TTL, in case its clock runs fast.
//!
//! A lease may expire late, by the time spent without a leader plus two check intervals: one check
//! notices the new lease, and another notices its expiry.
//!
//! As in etcd, the minimum TTL is 1.5 election timeouts. Followers forward renewals and TTL queries
//! to the leader.

use super::{
    Shards,
    replica::{LeaderError, Replica, leader_changed, timed_out, unexpected},
    require_leader, session,
    shards::is_lease_not_found,
};
use crate::{Failpoint, bug::Bug};
use crate::{
    member,
    mvcc::AppliedResponse,
    pb::{
        etcdserverpb::{
            LeaseGrantRequest, LeaseGrantResponse, LeaseKeepAliveRequest, LeaseKeepAliveResponse,
            LeaseLeasesRequest, LeaseLeasesResponse, LeaseRevokeRequest, LeaseRevokeResponse,
            LeaseStatus, LeaseTimeToLiveRequest, LeaseTimeToLiveResponse, lease_server,
        },
        internal::{self, SessionMark, command},
        peer::{LeaseLeftReply, LeaseLeftRequest, LeaseRenewRequest},
    },
    raft::Command,
};
use futures_util::{Stream, StreamExt};
use prost::Message as _;
use rand::Rng as _;
use squall_collections::DynSort;
use squall_env::{Env, LocalInstant, timeout};
use std::{
    collections::{BTreeMap, BTreeSet},
    pin::Pin,
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};
use tonic::{Request, Response, Status, Streaming};

/// The default interval at which a leader checks for expired leases, as in etcd.
pub(crate) const CHECK_INTERVAL: Duration = Duration::from_millis(500);

/// The lease deadlines that a leader tracks in memory.
#[derive(Default)]
struct Deadlines {
    /// The term in which these deadlines were set. They are invalid in any other term.
    term: u64,
    expires_at: BTreeMap<Grant, LocalInstant>,
    /// The leases whose expiry has been proposed. They can no longer be renewed.
    expiring: BTreeSet<Grant>,
    /// Two counts from the store, taken when the deadlines were last updated: the leases ever
    /// granted, and the live leases. If either count differs now, the set of leases has changed.
    store_version: Option<(u64, usize)>,
}

/// A lease's id and its grant number, which distinguishes leases that reuse the same id.
type Grant = (i64, u64);

/// The lease manager, which tracks deadlines while this node leads. Clones share the same state.
pub(crate) struct Lessor<E: Env> {
    /// The replica of group 0, which stores the leases.
    pub(crate) replica: Replica<E>,
    pub(crate) shards: Shards<E>,
    ttl_min: i64,
    check_interval: Duration,
    deadlines: Arc<Mutex<Deadlines>>,
}

impl<E: Env> Clone for Lessor<E> {
    fn clone(&self) -> Self {
        let Lessor {
            ttl_min,
            check_interval: check,
            ..
        } = *self;
        Lessor {
            replica: self.replica.clone(),
            shards: self.shards.clone(),
            ttl_min,
            check_interval: check,
            deadlines: self.deadlines.clone(),
        }
    }
}

/// Returns the TTL plus 10 %, to allow for a fast clock.
fn padded_ttl(ttl: i64) -> Duration {
    Duration::from_secs(u64::try_from(ttl).unwrap_or(0)) * 11 / 10
}

/// Returns the current time for computing lease deadlines. It uses the monotonic clock, unless a
/// planted bug selects the wall clock.
fn now<E: Env>() -> LocalInstant {
    if E::bug(Bug::LeaseByWallClock) {
        LocalInstant(E::wall_now().0.unsigned_abs())
    } else {
        E::now()
    }
}

impl<E: Env> Lessor<E> {
    pub(crate) fn new(shards: Shards<E>, election_timeout: Duration, check: Duration) -> Self {
        let ttl_min = (election_timeout * 3 / 2).as_secs_f64().ceil() as i64;
        Lessor {
            replica: shards.first().clone(),
            shards,
            ttl_min: ttl_min.max(1),
            check_interval: check,
            deadlines: Arc::default(),
        }
    }

    fn deadlines(&self) -> MutexGuard<'_, Deadlines> {
        self.deadlines.lock().expect("mutex poisoned")
    }

    /// Updates the lease deadlines to match the leases in the store. A new lease gets its full TTL,
    /// and in a new term every lease does. Fails if the deadlines already belong to a later term
    /// than `term`.
    fn sync_with_store(&self, deadlines: &mut Deadlines, term: u64) -> Result<(), Status> {
        if term < deadlines.term {
            return Err(leader_changed());
        }
        let now = now::<E>();
        let state = self.replica.machine.state();
        let leases = state.store.leases();
        if deadlines.term != term && E::bug(Bug::DeposedLeaderRevokes) {
            deadlines.term = term;
        }
        if deadlines.term != term {
            *deadlines = Deadlines {
                term,
                ..Deadlines::default()
            };
        }
        if E::bug(Bug::LeaseNeverExpires) {
            deadlines.expires_at.clear();
            deadlines.store_version = None;
        }
        let seen = Some((state.store.grants(), leases.len()));
        if deadlines.store_version == seen {
            return Ok(());
        }
        deadlines.store_version = seen;
        let exists =
            |&(id, grant): &Grant| leases.get(&id).is_some_and(|lease| lease.grant == grant);
        deadlines.expires_at.retain(|grant, _| exists(grant));
        for (id, lease) in leases {
            deadlines
                .expires_at
                .entry((*id, lease.grant))
                .or_insert_with(|| now + padded_ttl(lease.ttl));
        }
        Ok(())
    }

    /// Expires leases while this node leads. Runs until Raft stops.
    pub(crate) async fn run_expiry(self) {
        let mut ending_before = Vec::new();
        let rounds = CHECK_INTERVAL
            .div_duration_f64(self.check_interval)
            .max(1.0) as u64;
        for round in 1.. {
            if !self.replica.is_running() {
                return;
            }
            E::sleep(self.check_interval).await;
            let Some(term) = self.replica.leader_term() else {
                continue;
            };
            let expired: Vec<Grant> = {
                let mut deadlines = self.deadlines();
                if self.sync_with_store(&mut deadlines, term).is_err() {
                    continue;
                }
                let now = now::<E>();
                let expired = deadlines
                    .expires_at
                    .iter()
                    .filter(|(grant, end)| **end <= now && !deadlines.expiring.contains(*grant));
                let expired: Vec<Grant> = expired.map(|(grant, _)| *grant).collect();
                deadlines.expiring.extend(&expired);
                expired
            };
            for grant in expired {
                drop(E::spawn(self.clone().expire(grant, term)));
            }
            if round % rounds != 0 {
                continue;
            }
            // The node that revoked a lease deletes its keys in other groups. If any remain after a
            // full interval, the leader takes over.
            let ending = self.shards.ending_leases();
            for (id, grant, groups) in ending
                .iter()
                .filter(|ending| ending_before.contains(*ending))
                .cloned()
            {
                let shards = self.shards.clone();
                drop(E::spawn(async move {
                    drop(shards.end_lease(id, grant, groups).await)
                }));
            }
            ending_before = ending;
        }
    }

    /// Proposes a lease's expiry, and then deletes its keys in other Raft groups.
    ///
    /// The lease stays in `expiring` until the outcome is certain, because the proposal may still
    /// take effect. The proposal cannot take effect in a later term.
    async fn expire(self, (id, grant): Grant, term: u64) {
        let expiry = internal::LeaseExpiry { id, grant, term };
        let command = internal::Command {
            request: Some(command::Request::LeaseExpiry(expiry)),
            ..Default::default()
        };
        // This failpoint can only delay, so ignore its result.
        let _ = E::failpoint(Failpoint::BeforeLeaseEnd).await;
        // If another node leads, the expiry was not logged, or not in this term, so it has no
        // effect.
        let _ = self
            .replica
            .raft
            .client_write(Command(command.encode_to_vec().into()))
            .await;
        // On failure, `run_expiry` tries again.
        let _ = self.shards.delete_lease_keys(id).await;
        let mut deadlines = self.deadlines();
        if deadlines.term == term {
            deadlines.expiring.remove(&(id, grant));
        }
    }

    /// Confirms leadership with a quorum, and returns the current term.
    async fn confirmed_term(&self) -> Result<u64, LeaderError> {
        self.replica.read_barrier_as_leader().await?;
        self.replica
            .leader_term()
            .ok_or(LeaderError::NotLeader(None))
    }

    /// Renews a lease, and returns its TTL in seconds, or 0 if it does not exist. Fails if this
    /// node is not the leader.
    pub(crate) async fn renew_as_leader(&self, id: i64) -> Result<i64, LeaderError> {
        // Subscribe outside the loop. A new subscription is ready at once, so a single-member
        // cluster would spin forever.
        let mut progress = self.replica.machine.progress();
        loop {
            let received_at = now::<E>();
            let term = self.confirmed_term().await?;
            if E::bug(Bug::LeaseRevives)
                && let Some(ttl) = planted::revive(self, id).await
            {
                return Ok(ttl);
            }
            {
                let mut deadlines = self.deadlines();
                self.sync_with_store(&mut deadlines, term)
                    .map_err(LeaderError::Status)?;
                let found = self
                    .replica
                    .machine
                    .state()
                    .store
                    .leases()
                    .get(&id)
                    .map(|lease| (lease.ttl, lease.grant));
                let Some((ttl, grant)) = found else {
                    return Ok(0);
                };
                if !deadlines.expiring.contains(&(id, grant)) || E::bug(Bug::RenewDuringExpiry) {
                    let end = received_at + padded_ttl(ttl);
                    deadlines
                        .expires_at
                        .entry((id, grant))
                        .and_modify(|deadline| *deadline = end.max(*deadline))
                        .or_insert(end);
                    return Ok(ttl);
                }
            }
            // An expiry has been proposed. Wait for more entries to be applied to learn its
            // outcome.
            let _ = timeout::<E, _>(CHECK_INTERVAL, progress.changed()).await;
        }
    }

    /// Returns a lease's remaining TTL. Fails if this node is not the leader.
    pub(crate) async fn remaining_as_leader(&self, id: i64) -> Result<LeaseLeftReply, LeaderError> {
        let term = self.confirmed_term().await?;
        let mut deadlines = self.deadlines();
        self.sync_with_store(&mut deadlines, term)
            .map_err(LeaderError::Status)?;
        let state = self.replica.machine.state();
        let Some(lease) = state.store.leases().get(&id) else {
            return Ok(LeaseLeftReply::default());
        };
        let left = deadlines
            .expires_at
            .get(&(id, lease.grant))
            .map_or(Duration::ZERO, |end| end.since(now::<E>()) * 10 / 11);
        let left = if E::bug(Bug::LeftIsGranted) {
            Duration::from_secs(lease.ttl.unsigned_abs())
        } else {
            left
        };
        Ok(LeaseLeftReply {
            found: true,
            left: left.as_secs() as i64,
            granted: lease.ttl,
        })
    }

    /// Returns all lease ids. On the leader they are ordered by deadline, as in etcd. Other nodes
    /// track no deadlines, and order them by id.
    fn lease_ids(&self) -> Vec<i64> {
        if let Some(term) = self.replica.leader_term() {
            let mut deadlines = self.deadlines();
            if self.sync_with_store(&mut deadlines, term).is_ok() {
                // Break ties by grant order, because leases noticed in the same check share a start
                // time.
                let mut ends: Vec<(LocalInstant, u64, i64)> = deadlines
                    .expires_at
                    .iter()
                    .map(|((id, grant), end)| (*end, *grant, *id))
                    .collect();
                ends.dyn_sort();
                return ends.into_iter().map(|(_, _, id)| id).collect();
            }
        }
        self.replica
            .machine
            .state()
            .store
            .leases()
            .keys()
            .copied()
            .collect()
    }

    /// Renews a lease through the leader. Returns its TTL in seconds, or 0 if it does not exist.
    pub(crate) async fn renew(&self, id: i64) -> Result<i64, Status> {
        let forward = |leader, time_left| async move {
            let mut request = member::with_deadline(LeaseRenewRequest { id }, time_left);
            if E::bug(Bug::OneClockRulesAllLocks) {
                planted::add_wall_clock::<E>(request.metadata_mut());
            }
            Ok(self
                .replica
                .peer(leader)
                .lease_renew(request)
                .await?
                .into_inner()
                .ttl)
        };
        let ttl = self
            .replica
            .at_leader(|| self.renew_as_leader(id), forward)
            .await?;
        if ttl == 0 {
            self.shards.ensure_lease_keys_deleted(id).await?;
        }
        Ok(ttl)
    }

    async fn remaining(&self, id: i64) -> Result<LeaseLeftReply, Status> {
        let forward = |leader, time_left| async move {
            Ok(self
                .replica
                .peer(leader)
                .lease_left(member::with_deadline(LeaseLeftRequest { id }, time_left))
                .await?
                .into_inner())
        };
        self.replica
            .at_leader(|| self.remaining_as_leader(id), forward)
            .await
    }

    /// Grants a lease with this id, or with a random id if `id` is 0. A retry within a session
    /// returns the original lease.
    pub(crate) async fn grant(
        &self,
        session: Option<SessionMark>,
        id: i64,
        ttl: i64,
    ) -> Result<LeaseGrantResponse, Status> {
        // If a random id collides, the grant fails just as it would for an explicit id.
        let id = if id == 0 {
            (E::rng().next_u64() >> 1).max(1) as i64
        } else {
            id
        };
        let grant = LeaseGrantRequest {
            id,
            ttl: ttl.max(self.ttl_min),
        };
        match self
            .replica
            .propose_in_session(session, command::Request::LeaseGrant(grant))
            .await?
        {
            (AppliedResponse::LeaseGrant(granted), header) => {
                Ok(LeaseGrantResponse { header, ..granted })
            }
            (other, _) => unexpected(other),
        }
    }
}

/// The Lease service of one node.
pub(crate) struct LeaseService<E: Env> {
    pub(crate) lessor: Lessor<E>,
}

type ResponseStream<T> = Pin<Box<dyn Stream<Item = Result<T, Status>> + Send>>;

#[tonic::async_trait]
impl<E: Env> lease_server::Lease for LeaseService<E> {
    async fn lease_grant(
        &self,
        request: Request<LeaseGrantRequest>,
    ) -> Result<Response<LeaseGrantResponse>, Status> {
        let session = session::session_mark(request.metadata())?;
        let LeaseGrantRequest { ttl, id } = request.into_inner();
        Ok(Response::new(self.lessor.grant(session, id, ttl).await?))
    }

    async fn lease_revoke(
        &self,
        request: Request<LeaseRevokeRequest>,
    ) -> Result<Response<LeaseRevokeResponse>, Status> {
        let session = session::session_mark(request.metadata())?;
        let revoke = request.into_inner();
        let header = match self
            .lessor
            .replica
            .propose_in_session(session, command::Request::LeaseRevoke(revoke))
            .await
        {
            Ok((AppliedResponse::LeaseRevoke(_), header)) => header,
            Ok((other, _)) => return unexpected(other),
            Err(error) => {
                if is_lease_not_found(&error) {
                    self.lessor
                        .shards
                        .ensure_lease_keys_deleted(revoke.id)
                        .await?;
                }
                return Err(error);
            }
        };
        // Delete the keys before responding. The lease is already revoked, so report any failure as
        // a timeout: "no leader" would imply that nothing happened.
        self.lessor
            .shards
            .delete_lease_keys(revoke.id)
            .await
            .map_err(|_| timed_out())?;
        Ok(Response::new(LeaseRevokeResponse { header }))
    }

    type LeaseKeepAliveStream = ResponseStream<LeaseKeepAliveResponse>;

    async fn lease_keep_alive(
        &self,
        request: Request<Streaming<LeaseKeepAliveRequest>>,
    ) -> Result<Response<Self::LeaseKeepAliveStream>, Status> {
        let lessor = self.lessor.clone();
        let requires_leader = require_leader::is_requested(request.metadata());
        let responses = request.into_inner().then(move |request| {
            let lessor = lessor.clone();
            async move {
                let id = request?.id;
                let ttl = lessor.renew(id).await?;
                Ok(LeaseKeepAliveResponse {
                    header: lessor.replica.header_now(),
                    id,
                    ttl,
                })
            }
        });
        Ok(Response::new(if requires_leader {
            require_leader::end_when_leaderless(Box::pin(responses), self.lessor.replica.clone())
        } else {
            Box::pin(responses)
        }))
    }

    async fn lease_time_to_live(
        &self,
        request: Request<LeaseTimeToLiveRequest>,
    ) -> Result<Response<LeaseTimeToLiveResponse>, Status> {
        let LeaseTimeToLiveRequest { id, keys } = request.into_inner();
        let remaining = self.lessor.remaining(id).await?;
        self.lessor.replica.read_barrier().await?;
        let header = self.lessor.replica.header_now();
        let grant = || {
            self.lessor
                .replica
                .machine
                .state()
                .store
                .leases()
                .get(&id)
                .filter(|_| remaining.found)
                .map(|lease| lease.grant)
        };
        let (mut exists, mut found) = (grant().is_some(), vec![]);
        if let Some(number) = grant().filter(|_| keys) {
            found = self.lessor.shards.lease_keys(id, number).await?;
            // If the lease was revoked meanwhile, the list of keys may be incomplete.
            if self.lessor.shards.only().is_none() {
                self.lessor.replica.read_barrier().await?;
                exists = grant() == Some(number);
            }
        }
        if !exists {
            self.lessor.shards.ensure_lease_keys_deleted(id).await?;
            return Ok(Response::new(LeaseTimeToLiveResponse {
                header,
                id,
                ttl: -1,
                granted_ttl: 0,
                keys: vec![],
            }));
        }
        let keys = found;
        Ok(Response::new(LeaseTimeToLiveResponse {
            header,
            id,
            ttl: remaining.left,
            granted_ttl: remaining.granted,
            keys,
        }))
    }

    async fn lease_leases(
        &self,
        _: Request<LeaseLeasesRequest>,
    ) -> Result<Response<LeaseLeasesResponse>, Status> {
        self.lessor.replica.read_barrier().await?;
        let header = self.lessor.replica.header_now();
        let leases = self
            .lessor
            .lease_ids()
            .into_iter()
            .map(|id| LeaseStatus { id })
            .collect();
        Ok(Response::new(LeaseLeasesResponse { header, leases }))
    }
}

/// The faulty code of the planted bugs in leases.
pub(super) mod planted {
    use super::{Lessor, now};
    use squall_env::Env;
    use std::time::Duration;
    use tonic::metadata::MetadataMap;

    /// The metadata key under which a forwarded keep-alive carries the sender's wall clock.
    const TIME_HEADER: &str = "squall-time";

    /// Implements the planted bug `lease-revives`: grants a lease again if it is missing, and
    /// returns its new TTL. Returns `None` if the lease exists.
    pub(super) async fn revive<E: Env>(lessor: &Lessor<E>, id: i64) -> Option<i64> {
        let machine = &lessor.replica.machine;
        if machine.state().store.leases().contains_key(&id) {
            return None;
        }
        let granted = lessor.grant(None, id, lessor.ttl_min).await;
        Some(granted.map_or(0, |granted| granted.ttl))
    }

    /// Implements the follower's part of the planted bug `one-clock-rules-all-locks`: adds the
    /// follower's wall-clock time to the metadata of a request to the leader.
    pub(super) fn add_wall_clock<E: Env>(metadata: &mut MetadataMap) {
        metadata.insert(TIME_HEADER, E::wall_now().0.into());
    }

    /// Implements the leader's part of the planted bug `one-clock-rules-all-locks`: expires every
    /// lease whose deadline has passed according to the follower's wall clock.
    pub(crate) fn expire_by_peer_clock<E: Env>(lessor: &Lessor<E>, metadata: &MetadataMap) {
        let peer_time = metadata
            .get(TIME_HEADER)
            .and_then(|time| time.to_str().ok()?.parse::<i64>().ok());
        let ahead = peer_time.map_or(0, |time| time - E::wall_now().0);
        let (now, peer_now) = (
            now::<E>(),
            now::<E>() + Duration::from_nanos(ahead.max(0).unsigned_abs()),
        );
        lessor
            .deadlines()
            .expires_at
            .values_mut()
            .filter(|end| **end <= peer_now)
            .for_each(|end| *end = now.min(*end));
    }
}
