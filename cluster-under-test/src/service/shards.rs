//! The Raft groups of a node, and the operations that span several of them.
//!
//! An unsharded cluster has one group for everything. In a sharded one, group 0 stores the leases
//! and the owner of each slot, and the *data groups* store the keys ([`super::route`]). Before a
//! put with a lease, the lease is attached to the key's group ([`crate::mvcc`] applies the steps).
//!
//! * **Moves.** Group 0 records the owner and epoch of every moved slot. Its leader drives a move
//!   through freeze, copy, install, announce and cleanup. Each step is logged and idempotent, so a
//!   new leader can continue. A request names its slot and epoch. Writes are validated when
//!   applied, and reads when served. After a rejection, the receiving node looks up the owner again
//!   and retries.
//! * **Leases.** Group 0 records a group before the lease's first key is written there. Each put
//!   names the specific grant, since a lease ID can be reused. An ended lease is revoked in each
//!   recorded group, in one revision per group, before any client sees it as gone. Group 0's leader
//!   completes interrupted revocations. The grant number remains as a tombstone that rejects late
//!   puts.
//! * **Sessions** are opened in group 0 and then in the other groups. Each group caches its own
//!   responses. A shard moves with its responses and with each session's acknowledged sequence
//!   number. The new owner closes the sessions that the old one has evicted, because their
//!   responses are lost.
//! * **Balancing.** A member that leads more slots than another transfers a group after three quiet
//!   seconds. After a membership change, one entry in group 0 starts the moves that equalize slots
//!   across groups (`mvcc/rebalance.rs`). A manually moved slot stays in place until then.

use super::{
    epoch::ShardTarget,
    replica::{Replica, timed_out, unexpected},
};
use crate::{
    bug::Bug,
    member::requested_group,
    mvcc::{AppliedResponse, RequestError, Store},
    pb::{
        etcdserverpb::{RequestOp, ResponseHeader, TxnRequest, request_op::Request as OpRequest},
        internal::{
            Command, LeaseMeant, LeaseStep, SessionJoin, SessionMark, SessionOpen, SlotMark,
            command, lease_step::Step,
        },
    },
    slot::{SLOTS, Slot, slot_of},
};
use squall_env::Env;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};
use tonic::{Request, Response, Status};

/// The delay before retrying a request for a slot that is moving.
pub(crate) const RETRY_INTERVAL: Duration = Duration::from_millis(20);

/// The response to an applied request, and a header with its revision.
pub(crate) type Applied = (AppliedResponse, Option<ResponseHeader>);

/// The destination of a request: the Raft group that owns its keys.
pub(crate) struct Route<E: Env> {
    pub(crate) replica: Replica<E>,
    /// The keys' hash slot and its epoch, which increases each time the slot moves. `None` if
    /// routing does not depend on slots.
    pub(crate) mark: Option<SlotMark>,
}

impl<E: Env> Route<E> {
    /// Fails if `store` does not serve this route's slot, or serves it in a different epoch because
    /// the slot has moved.
    pub(crate) fn check(&self, store: &Store) -> Result<(), RequestError> {
        let has = self.mark.as_ref().is_none_or(|mark| store.serves(mark))
            || E::bug(Bug::ShardOldOwnerServes);
        has.then_some(()).ok_or(RequestError::ShardMoved)
    }
}

/// The Raft groups of one node.
pub(crate) struct Shards<E: Env> {
    pub(super) groups: Arc<[Replica<E>]>,
}

impl<E: Env> Clone for Shards<E> {
    fn clone(&self) -> Self {
        Shards {
            groups: self.groups.clone(),
        }
    }
}

/// Returns whether a request was rejected because its lease does not exist.
pub(super) fn is_lease_not_found(status: &Status) -> bool {
    status.message() == RequestError::LeaseNotFound.to_string()
}

/// Adds the lease id of every put in a transaction to `all`.
fn leases_of(txn: &TxnRequest, all: &mut BTreeSet<i64>) {
    for RequestOp { request } in txn.success.iter().chain(&txn.failure) {
        match request {
            Some(OpRequest::RequestPut(put)) => _ = all.insert(put.lease),
            Some(OpRequest::RequestTxn(inner)) => leases_of(inner, all),
            Some(OpRequest::RequestRange(_) | OpRequest::RequestDeleteRange(_)) | None => {}
        }
    }
}

impl<E: Env> Shards<E> {
    pub(crate) fn new(groups: &[Replica<E>]) -> Self {
        Shards {
            groups: groups.into(),
        }
    }

    /// Returns group 0, which stores the leases. In an unsharded cluster it stores everything.
    pub(crate) fn first(&self) -> &Replica<E> {
        &self.groups[0]
    }

    /// Returns all groups, in order.
    pub(crate) fn groups(&self) -> &[Replica<E>] {
        &self.groups
    }

    /// Returns the groups that store keys.
    pub(crate) fn data_groups(&self) -> &[Replica<E>] {
        &self.groups[usize::from(self.groups.len() > 1)..]
    }

    /// Returns the only group, or `None` if the cluster is sharded.
    pub(crate) fn only(&self) -> Option<&Replica<E>> {
        self.groups.first().filter(|_| self.groups.len() == 1)
    }

    /// Returns the group that a request names in its metadata.
    ///
    /// # Errors
    /// Fails if that group does not exist, or if the cluster is sharded and the request names no
    /// group.
    pub(crate) fn named<T>(&self, request: &Request<T>) -> Result<&Replica<E>, Status> {
        let last = self.groups.len() - 1;
        let named = requested_group(request)?.or((last == 0).then_some(0));
        named
            .and_then(|group| self.groups.get(group))
            .ok_or_else(|| {
                Status::invalid_argument(match last {
                    0 => "squall: the cluster has only Raft group 0: remove squall-group from the \
                         metadata"
                        .to_string(),
                    _ => format!(
                        "squall: each Raft group has its own revisions: set the metadata \
                         squall-group to a group from 1 to {last}"
                    ),
                })
            })
    }

    /// Returns the Raft group that a request names in its metadata, or group 0 if it names none.
    ///
    /// # Errors
    ///
    /// Fails if the named group does not exist.
    pub(crate) fn named_or_first<T>(&self, request: &Request<T>) -> Result<&Replica<E>, Status> {
        if requested_group(request)?.is_none() {
            Ok(self.first())
        } else {
            self.named(request)
        }
    }

    /// Proposes a write to the group that owns its slot, and returns the response once it is
    /// applied.
    pub(crate) async fn propose(
        &self,
        target: impl Into<ShardTarget>,
        session: Option<SessionMark>,
        request: command::Request,
    ) -> Result<Response<Applied>, Status> {
        let request = &request;
        self.routed(target, |route| {
            self.propose_on_route(route, session, request.clone())
        })
        .await
    }

    /// Proposes a request to the Raft group of the given route, and returns the response once it is
    /// applied. First registers the leases that the request uses with that group.
    pub(crate) async fn propose_on_route(
        &self,
        Route { replica, mark }: Route<E>,
        session: Option<SessionMark>,
        request: command::Request,
    ) -> Result<Applied, Status> {
        let mut leases = BTreeSet::new();
        if replica.group != 0 {
            match &request {
                command::Request::Put(put) => _ = leases.insert(put.lease),
                command::Request::Txn(txn) => leases_of(txn, &mut leases),
                _ => {}
            }
            leases.remove(&0);
        }
        let mut expected_grants = Vec::new();
        for &id in &leases {
            // Grant numbers start at 1, so 0 makes the put fail when it is applied if the lease is
            // missing.
            let grant = self.attach(&replica, id).await?.unwrap_or(0);
            expected_grants.push(LeaseMeant { id, grant });
        }
        let response = replica
            .replicate(Command {
                request: Some(request),
                session,
                leases: expected_grants,
                slot: mark,
            })
            .await;
        if response.as_ref().is_err_and(is_lease_not_found) {
            for id in leases {
                self.ensure_lease_keys_deleted(id).await?;
            }
        }
        response
    }

    /// Deletes any remaining keys of a lease in all groups. Call this before reporting that the
    /// lease does not exist.
    pub(super) async fn ensure_lease_keys_deleted(&self, id: i64) -> Result<(), Status> {
        if self.only().is_some() {
            return Ok(());
        }
        self.first().read_barrier().await?;
        // Report a timeout, because an error from this cleanup does not describe the caller's
        // request.
        self.delete_lease_keys(id).await.map_err(|_| timed_out())
    }

    /// Allows lease `id` to have keys in `replica`'s group. Returns the lease's grant number, which
    /// distinguishes leases that reuse an id, or `None` if the lease does not exist.
    async fn attach(&self, replica: &Replica<E>, id: i64) -> Result<Option<u64>, Status> {
        self.first().read_barrier().await?;
        let group = replica.group;
        let found = {
            let state = self.first().machine.state();
            let store = &state.store;
            store.leases().get(&id).map(|lease| {
                (
                    lease.ttl,
                    lease.grant,
                    store.key_groups(lease.grant).any(|noted| noted == group),
                )
            })
        };
        let Some((ttl, grant, is_noted)) = found else {
            return Ok(None);
        };
        let step = |step: Step| LeaseStep {
            step: step.into(),
            id,
            grant,
            ttl,
            group,
        };
        if !is_noted && !self.lease_step(self.first(), step(Step::Note)).await? {
            return Ok(None);
        }
        let is_attached = replica
            .machine
            .state()
            .store
            .leases()
            .get(&id)
            .is_some_and(|lease| lease.grant == grant);
        Ok((is_attached || self.lease_step(replica, step(Step::Attach)).await?).then_some(grant))
    }

    /// Replicates one step of the protocol that lets a lease in group 0 have keys in other Raft
    /// groups. Returns false if the lease does not exist.
    pub(super) async fn lease_step(
        &self,
        replica: &Replica<E>,
        step: LeaseStep,
    ) -> Result<bool, Status> {
        match replica.propose(command::Request::LeaseStep(step)).await {
            Ok(_) => Ok(true),
            Err(status) if is_lease_not_found(&status) => Ok(false),
            Err(status) => Err(status),
        }
    }

    /// Deletes a revoked lease's keys in `groups`, then records in group 0 that the lease has no
    /// keys left. This is idempotent.
    pub(crate) async fn end_lease(
        &self,
        id: i64,
        grant: u64,
        groups: BTreeSet<u64>,
    ) -> Result<(), Status> {
        let step = |step: Step, group| LeaseStep {
            step: step.into(),
            id,
            grant,
            ttl: 0,
            group,
        };
        for group in groups {
            let replica = usize::try_from(group)
                .ok()
                .and_then(|group| self.groups.get(group));
            self.lease_step(
                replica
                    .ok_or_else(|| Status::internal("the lease refers to an unknown Raft group"))?,
                step(Step::End, group),
            )
            .await?;
        }
        self.lease_step(self.first(), step(Step::Ended, 0))
            .await
            .map(drop)
    }

    /// Calls [`Self::end_lease`] for every revoked lease with this id that may still have keys.
    /// There can be several, because ids can be reused.
    pub(crate) async fn delete_lease_keys(&self, lease: i64) -> Result<(), Status> {
        for (id, grant, groups) in self.ending_leases() {
            if id == lease {
                self.end_lease(id, grant, groups).await?;
            }
        }
        Ok(())
    }

    /// Returns the revoked leases that may still have keys in other groups, as (id, grant number,
    /// groups).
    pub(crate) fn ending_leases(&self) -> Vec<(i64, u64, BTreeSet<u64>)> {
        let state = self.first().machine.state();
        state
            .store
            .ending_leases()
            .map(|(id, grant, groups)| (id, grant, groups.clone()))
            .collect()
    }

    /// Returns the keys of a lease from all groups, in key order.
    pub(crate) async fn lease_keys(
        &self,
        id: i64,
        grant: u64,
    ) -> Result<Vec<bytes::Bytes>, Status> {
        let until = E::now() + self.first().request_timeout;
        loop {
            if let Some(keys) = self.try_lease_keys(id, grant).await? {
                return Ok(keys);
            }
            if E::now() >= until {
                return Err(timed_out());
            }
            E::sleep(RETRY_INTERVAL).await;
        }
    }

    /// Collects a lease's keys from each Raft group in turn. Returns `None` if some keys may have
    /// been missed because a slot moved in the meantime.
    async fn try_lease_keys(
        &self,
        id: i64,
        grant: u64,
    ) -> Result<Option<Vec<bytes::Bytes>>, Status> {
        let noted: Vec<u64> = self
            .first()
            .machine
            .state()
            .store
            .key_groups(grant)
            .collect();
        // Two groups briefly have the keys of a moving slot. Use those with the newer epoch.
        let mut found: BTreeMap<bytes::Bytes, (u64, bool)> = BTreeMap::new();
        let mut newest: BTreeMap<Slot, (u64, bool)> = BTreeMap::new();
        for replica in self
            .groups
            .iter()
            .filter(|replica| replica.group == 0 || noted.contains(&replica.group))
        {
            if replica.group != 0 {
                replica.read_barrier().await?;
            }
            let state = replica.machine.state();
            let store = &state.store;
            for slot in (0..SLOTS).map(Slot).filter(|_| replica.group != 0) {
                let latest = newest.entry(slot).or_default();
                *latest = store.slot_state(slot).max(*latest);
            }
            let lease = store.leases().get(&id).filter(|lease| lease.grant == grant);
            for key in lease.into_iter().flat_map(|lease| &lease.keys) {
                let latest = found.entry(key.clone()).or_default();
                *latest = store.slot_state(slot_of(key)).max(*latest);
            }
        }
        // Some slot has left a group and was not seen in another. The source's keys are valid if
        // the move is still incomplete, or if the lease has no keys in the target. Otherwise the
        // target was read too early.
        if newest.values().any(|(_, is_served)| !is_served) {
            self.first().read_barrier().await?;
            let state = self.first().machine.state();
            let missed = |slot: &Slot, epoch: u64| {
                let owner = state.store.owner(*slot).filter(|(_, now)| *now >= epoch);
                owner.is_some_and(|(group, _)| {
                    state.store.key_groups(grant).any(|noted| noted == group)
                })
            };
            if newest
                .iter()
                .any(|(slot, (epoch, is_served))| !is_served && missed(slot, *epoch))
            {
                return Ok(None);
            }
        }
        found.retain(|key, slot_state| {
            newest
                .get(&slot_of(key))
                .is_none_or(|newest| newest == slot_state)
        });
        Ok(Some(found.into_keys().collect()))
    }

    /// Opens a client session, first in group 0, which assigns the session id, and then in each
    /// data group. Each group caches the responses to the requests that it applies.
    pub(crate) async fn open_session(&self, max_sessions: u64) -> Result<u64, Status> {
        let session = match self
            .first()
            .propose(command::Request::SessionOpen(SessionOpen {
                most: max_sessions,
            }))
            .await?
        {
            (AppliedResponse::SessionOpen(session), _) => session,
            (other, _) => return unexpected(other),
        };
        for replica in &self.groups[1..] {
            replica
                .propose(command::Request::SessionJoin(SessionJoin {
                    session,
                    most: max_sessions,
                }))
                .await?;
        }
        Ok(session)
    }
}
