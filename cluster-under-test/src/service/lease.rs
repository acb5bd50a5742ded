//! etcd's leases: a time to live, and keys that go when it is over.
//!
//! ```text
//!   grant, revoke ──► the log ──► every node's store: which leases there are, which keys hang on them
//!   keep-alive    ──► the leader's memory: until when, on its monotonic clock
//!   it is over    ──► the leader proposes a revocation, which takes effect through the log
//! ```
//!
//! A lease never ends early: a keep-alive counts from the moment at which it came in, and is answered
//! only once a quorum has confirmed that this node still led then (a read barrier). So a later leader
//! began later, and it gives every lease its whole time again. It may end late: by the time without a
//! leader, and by twice the time between two checks, for the first one finds it, and another one its end.
//!
//! Clocks may run up to a tenth too fast: a leader waits that much longer. It goes by the monotonic clock alone.
//!
//! As in etcd, no time to live is shorter than one and a half election timeouts. Other members ask the
//! leader for what only it knows.

use super::{
    Shards,
    replica::{Refused, Replica, leader_changed, timed_out, unexpected},
    require_leader, session,
    shards::is_no_lease,
};
use crate::{Bug, Failpoint};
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
use squall_env::{Env, LocalInstant, timeout};
use std::{
    collections::{BTreeMap, BTreeSet},
    pin::Pin,
    sync::{Arc, Mutex, MutexGuard},
    time::Duration,
};
use tonic::{Request, Response, Status, Streaming, metadata::MetadataMap};

/// How often a leader looks for leases that are over (as etcd), unless its node is told to do so more often.
pub(crate) const CHECKED_EVERY: Duration = Duration::from_millis(500);

/// Under which name a planted bug tells the leader the time.
const TIME: &str = "squall-time";

/// What a leader knows of the leases' ends.
#[derive(Default)]
struct Reign {
    /// In which term; what is known from another one is worth nothing.
    term: u64,
    ends: BTreeMap<Grant, LocalInstant>,
    /// The leases whose end is proposed: nothing can renew them now.
    ending: BTreeSet<Grant>,
    /// How many leases had been granted when it was brought up to the store, and how many were there.
    seen: Option<(u64, usize)>,
}

/// A lease's id, and the number of its grant.
type Grant = (i64, u64);

/// Keeps the ends of leases while its node leads. Clones share them.
pub(crate) struct Lessor<E: Env> {
    /// The group of the leases.
    pub(crate) replica: Replica<E>,
    pub(crate) shards: Shards<E>,
    ttl_min: i64,
    check: Duration,
    reign: Arc<Mutex<Reign>>,
}

impl<E: Env> Clone for Lessor<E> {
    fn clone(&self) -> Self {
        let Lessor { ttl_min, check, .. } = *self;
        Lessor {
            replica: self.replica.clone(),
            shards: self.shards.clone(),
            ttl_min,
            check,
            reign: self.reign.clone(),
        }
    }
}

/// How long a leader waits, on a clock that may run a tenth too fast.
fn life(ttl: i64) -> Duration {
    Duration::from_secs(u64::try_from(ttl).unwrap_or(0)) * 11 / 10
}

/// The clock that leases go by: a planted bug takes the wall clock for it.
fn now<E: Env>() -> LocalInstant {
    match E::bug(Bug::LeaseByWallClock) {
        true => LocalInstant(E::wall_now().0.unsigned_abs()),
        false => E::now(),
    }
}

impl<E: Env> Lessor<E> {
    pub(crate) fn new(shards: Shards<E>, election_timeout: Duration, check: Duration) -> Self {
        let ttl_min = (election_timeout * 3 / 2).as_secs_f64().ceil() as i64;
        Lessor {
            replica: shards.first().clone(),
            shards,
            ttl_min: ttl_min.max(1),
            check,
            reign: Arc::default(),
        }
    }

    fn reign(&self) -> MutexGuard<'_, Reign> {
        self.reign.lock().expect("no panic under this lock")
    }

    /// Brings what is known up to the store: new leases get their whole time, and so does every lease in
    /// a new term. Refused when a later term is known.
    fn catch_up(&self, reign: &mut Reign, term: u64) -> Result<(), Status> {
        if term < reign.term {
            return Err(leader_changed());
        }
        let now = now::<E>();
        let applying = self.replica.machine.applying();
        let leases = applying.store.leases();
        if reign.term != term && E::bug(Bug::DeposedLeaderRevokes) {
            reign.term = term;
        }
        if reign.term != term {
            *reign = Reign {
                term,
                ..Reign::default()
            };
        }
        if E::bug(Bug::LeaseNeverExpires) {
            reign.ends.clear();
            reign.seen = None;
        }
        let seen = Some((applying.store.grants(), leases.len()));
        if reign.seen == seen {
            return Ok(());
        }
        reign.seen = seen;
        let is_there =
            |&(id, grant): &Grant| leases.get(&id).is_some_and(|lease| lease.grant == grant);
        reign.ends.retain(|grant, _| is_there(grant));
        for (id, lease) in leases {
            reign
                .ends
                .entry((*id, lease.grant))
                .or_insert_with(|| now + life(lease.ttl));
        }
        Ok(())
    }

    /// While Raft runs: ends what is over.
    pub(crate) async fn keep_watch(self) {
        let mut left = Vec::new();
        let rounds = CHECKED_EVERY.div_duration_f64(self.check).max(1.0) as u64;
        for round in 1.. {
            if !self.replica.runs() {
                return;
            }
            E::sleep(self.check).await;
            let Some(term) = self.replica.leads() else {
                continue;
            };
            let over: Vec<Grant> = {
                let mut reign = self.reign();
                if self.catch_up(&mut reign, term).is_err() {
                    continue;
                }
                let now = now::<E>();
                let over = reign
                    .ends
                    .iter()
                    .filter(|(grant, end)| **end <= now && !reign.ending.contains(*grant));
                let over: Vec<Grant> = over.map(|(grant, _)| *grant).collect();
                reign.ending.extend(&over);
                over
            };
            for grant in over {
                drop(E::spawn(self.clone().end(grant, term)));
            }
            if round % rounds != 0 {
                continue;
            }
            // Whoever ended a lease sees to its keys; what is left of it after that is the leader's.
            let still = self.shards.ending();
            for (id, grant, groups) in still.iter().filter(|still| left.contains(*still)).cloned() {
                let shards = self.shards.clone();
                drop(E::spawn(async move {
                    drop(shards.end(id, grant, groups).await)
                }));
            }
            left = still;
        }
    }

    /// Until its outcome is certain a lease stays among the ending ones, however long that takes: what
    /// was proposed may still take effect. In a later term it cannot.
    async fn end(self, (id, grant): Grant, term: u64) {
        let over = internal::LeaseExpiry { id, grant, term };
        let command = internal::Command {
            request: Some(command::Request::LeaseExpiry(over)),
            ..Default::default()
        };
        // A failure would end the proposal; this seam only takes time.
        let _ = E::failpoint(Failpoint::BeforeLeaseEnd).await;
        // Refused because another node leads: it was not written, or not in this term.
        let _ = self
            .replica
            .raft
            .client_write(Command(command.encode_to_vec().into()))
            .await;
        // What fails of it comes again.
        let _ = self.shards.end_keys_of(id).await;
        let mut reign = self.reign();
        if reign.term == term {
            reign.ending.remove(&(id, grant));
        }
    }

    /// A planted bug: whoever passes on a keep-alive says what time it is, and all leases go by that.
    pub(crate) fn is_told_the_time(&self, metadata: &MetadataMap) {
        let told = metadata
            .get(TIME)
            .and_then(|time| time.to_str().ok()?.parse::<i64>().ok());
        let ahead = told.map_or(0, |time| time - E::wall_now().0);
        let (now, theirs) = (
            now::<E>(),
            now::<E>() + Duration::from_nanos(ahead.max(0).unsigned_abs()),
        );
        self.reign()
            .ends
            .values_mut()
            .filter(|end| **end <= theirs)
            .for_each(|end| *end = now.min(*end));
    }

    /// As the leader, confirmed by a quorum: the term in which it leads.
    async fn term_here(&self) -> Result<u64, Refused> {
        self.replica.read_barrier_here().await?;
        self.replica.leads().ok_or(Refused::NotLeader(None))
    }

    /// As the leader: renews a lease; answers its time to live in seconds, 0 when it is not there.
    pub(crate) async fn renew_here(&self, id: i64) -> Result<i64, Refused> {
        // One for all rounds: a new one has seen nothing, and would not wait. The only member of a cluster would go round for ever.
        let mut progress = self.replica.machine.progress();
        loop {
            let asked = now::<E>();
            let term = self.term_here().await?;
            if !self
                .replica
                .machine
                .applying()
                .store
                .leases()
                .contains_key(&id)
                && E::bug(Bug::LeaseRevives)
            {
                return self.grant_again(id).await;
            }
            {
                let mut reign = self.reign();
                self.catch_up(&mut reign, term).map_err(Refused::Status)?;
                let found = self
                    .replica
                    .machine
                    .applying()
                    .store
                    .leases()
                    .get(&id)
                    .map(|lease| (lease.ttl, lease.grant));
                let Some((ttl, grant)) = found else {
                    return Ok(0);
                };
                if !reign.ending.contains(&(id, grant)) {
                    let end = asked + life(ttl);
                    reign
                        .ends
                        .entry((id, grant))
                        .and_modify(|known| *known = end.max(*known))
                        .or_insert(end);
                    return Ok(ttl);
                }
            }
            // Its end is on the way: how that goes is known once more is applied.
            let _ = timeout::<E, _>(CHECKED_EVERY, progress.changed()).await;
        }
    }

    /// A planted bug: whoever renews a lease that is gone gets it back.
    async fn grant_again(&self, id: i64) -> Result<i64, Refused> {
        Ok(self
            .grant(None, id, self.ttl_min)
            .await
            .map_or(0, |granted| granted.ttl))
    }

    /// As the leader: how long a lease has left.
    pub(crate) async fn left_here(&self, id: i64) -> Result<LeaseLeftReply, Refused> {
        let term = self.term_here().await?;
        let mut reign = self.reign();
        self.catch_up(&mut reign, term).map_err(Refused::Status)?;
        let applying = self.replica.machine.applying();
        let Some(lease) = applying.store.leases().get(&id) else {
            return Ok(LeaseLeftReply::default());
        };
        let left = reign
            .ends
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

    /// Every lease: where this node leads in order of their ends, as etcd's leader has them; else nobody here knows these.
    fn listed(&self) -> Vec<i64> {
        if let Some(term) = self.replica.leads() {
            let mut reign = self.reign();
            if self.catch_up(&mut reign, term).is_ok() {
                // Those that were found at the same moment were granted one after the other.
                let mut ends: Vec<(LocalInstant, u64, i64)> = reign
                    .ends
                    .iter()
                    .map(|((id, grant), end)| (*end, *grant, *id))
                    .collect();
                ends.sort();
                return ends.into_iter().map(|(_, _, id)| id).collect();
            }
        }
        self.replica
            .machine
            .applying()
            .store
            .leases()
            .keys()
            .copied()
            .collect()
    }

    /// Renews a lease, wherever the leader is.
    pub(crate) async fn renew(&self, id: i64) -> Result<i64, Status> {
        let there = |leader, left| async move {
            let mut ask = member::request(LeaseRenewRequest { id }, left);
            if E::bug(Bug::OneClockRulesAllLocks) {
                ask.metadata_mut().insert(TIME, E::wall_now().0.into());
            }
            Ok(self
                .replica
                .peer(leader)
                .lease_renew(ask)
                .await?
                .into_inner()
                .ttl)
        };
        let ttl = self
            .replica
            .at_leader(|| self.renew_here(id), there)
            .await?;
        if ttl == 0 {
            self.shards.is_gone(id).await?;
        }
        Ok(ttl)
    }

    async fn left(&self, id: i64) -> Result<LeaseLeftReply, Status> {
        let there = |leader, left| async move {
            Ok(self
                .replica
                .peer(leader)
                .lease_left(member::request(LeaseLeftRequest { id }, left))
                .await?
                .into_inner())
        };
        self.replica.at_leader(|| self.left_here(id), there).await
    }

    /// Grants a lease: of this id, or of one that is drawn. Asked again in a session, the first one is told.
    pub(crate) async fn grant(
        &self,
        session: Option<SessionMark>,
        id: i64,
        ttl: i64,
    ) -> Result<LeaseGrantResponse, Status> {
        // Whoever gives no id gets one; a clash is refused as if it had been given.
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
            .propose_in(session, command::Request::LeaseGrant(grant))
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

type Answers<T> = Pin<Box<dyn Stream<Item = Result<T, Status>> + Send>>;

#[tonic::async_trait]
impl<E: Env> lease_server::Lease for LeaseService<E> {
    async fn lease_grant(
        &self,
        request: Request<LeaseGrantRequest>,
    ) -> Result<Response<LeaseGrantResponse>, Status> {
        let session = session::mark(request.metadata())?;
        let LeaseGrantRequest { ttl, id } = request.into_inner();
        Ok(Response::new(self.lessor.grant(session, id, ttl).await?))
    }

    async fn lease_revoke(
        &self,
        request: Request<LeaseRevokeRequest>,
    ) -> Result<Response<LeaseRevokeResponse>, Status> {
        let session = session::mark(request.metadata())?;
        let revoke = request.into_inner();
        let header = match self
            .lessor
            .replica
            .propose_in(session, command::Request::LeaseRevoke(revoke))
            .await
        {
            Ok((AppliedResponse::LeaseRevoke(_), header)) => header,
            Ok((other, _)) => return unexpected(other),
            Err(refused) => {
                if is_no_lease(&refused) {
                    self.lessor.shards.is_gone(revoke.id).await?;
                }
                return Err(refused);
            }
        };
        // Its keys are gone when it is answered. It is over in any case: that nobody leads elsewhere must not look as if nothing was done.
        self.lessor
            .shards
            .end_keys_of(revoke.id)
            .await
            .map_err(|_| timed_out())?;
        Ok(Response::new(LeaseRevokeResponse { header }))
    }

    type LeaseKeepAliveStream = Answers<LeaseKeepAliveResponse>;

    async fn lease_keep_alive(
        &self,
        request: Request<Streaming<LeaseKeepAliveRequest>>,
    ) -> Result<Response<Self::LeaseKeepAliveStream>, Status> {
        let lessor = self.lessor.clone();
        let requires_leader = require_leader::asks(request.metadata());
        let answers = request.into_inner().then(move |asked| {
            let lessor = lessor.clone();
            async move {
                let id = asked?.id;
                let ttl = lessor.renew(id).await?;
                Ok(LeaseKeepAliveResponse {
                    header: lessor.replica.header_now(),
                    id,
                    ttl,
                })
            }
        });
        Ok(Response::new(match requires_leader {
            true => require_leader::while_led(Box::pin(answers), self.lessor.replica.clone()),
            false => Box::pin(answers),
        }))
    }

    async fn lease_time_to_live(
        &self,
        request: Request<LeaseTimeToLiveRequest>,
    ) -> Result<Response<LeaseTimeToLiveResponse>, Status> {
        let LeaseTimeToLiveRequest { id, keys } = request.into_inner();
        let known = self.lessor.left(id).await?;
        self.lessor.replica.read_barrier().await?;
        let header = self.lessor.replica.header_now();
        let grant = || {
            self.lessor
                .replica
                .machine
                .applying()
                .store
                .leases()
                .get(&id)
                .filter(|_| known.found)
                .map(|lease| lease.grant)
        };
        let (mut is_there, mut found) = (grant().is_some(), vec![]);
        if let Some(known) = grant().filter(|_| keys) {
            found = self.lessor.shards.keys_of(id, known).await?;
            // While it ends, some of them are gone.
            if self.lessor.shards.only().is_none() {
                self.lessor.replica.read_barrier().await?;
                is_there = grant() == Some(known);
            }
        }
        if !is_there {
            self.lessor.shards.is_gone(id).await?;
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
            ttl: known.left,
            granted_ttl: known.granted,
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
            .listed()
            .into_iter()
            .map(|id| LeaseStatus { id })
            .collect();
        Ok(Response::new(LeaseLeasesResponse { header, leases }))
    }
}
