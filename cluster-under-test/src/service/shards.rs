//! Which of a node's Raft groups answers a request.
//!
//! One group has everything. With several, group 0 has the leases and knows what the others have, and these have the keys: each slot is one
//! group's ([`super::route`]). A put on a lease first sees to it that the lease may have keys there ([`crate::mvcc`] has the steps).

use super::{
    epoch::About,
    replica::{Replica, timed_out, unexpected},
};
use crate::{
    Bug,
    member::group_of,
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

/// The pause before a group is asked once more for a slot that is on its way.
pub(crate) const LOOK_AGAIN: Duration = Duration::from_millis(20);

/// What applying a request answered, and the header of the revision at which it was.
pub(crate) type Applied = (AppliedResponse, Option<ResponseHeader>);

/// Where the keys of a request are.
pub(crate) struct Route<E: Env> {
    pub(crate) replica: Replica<E>,
    /// Their slot, in the epoch in which that group has it. `None` where slots do not matter.
    pub(crate) mark: Option<SlotMark>,
}

impl<E: Env> Route<E> {
    /// Refuses where what is applied here has the slot no more, or not yet.
    pub(crate) fn check(&self, store: &Store) -> Result<(), RequestError> {
        let has = self.mark.as_ref().is_none_or(|mark| store.has(mark))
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

/// Whether a request was refused since its lease is not there.
pub(super) fn is_no_lease(status: &Status) -> bool {
    status.message() == RequestError::LeaseNotFound.to_string()
}

/// The leases on which a transaction may put keys.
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

    /// The one that has the leases; or the only one, which has everything.
    pub(crate) fn first(&self) -> &Replica<E> {
        &self.groups[0]
    }

    /// All of them, in order.
    pub(crate) fn groups(&self) -> &[Replica<E>] {
        &self.groups
    }

    /// Those that have keys.
    pub(crate) fn with_keys(&self) -> &[Replica<E>] {
        &self.groups[usize::from(self.groups.len() > 1)..]
    }

    /// The only one, if there is but one.
    pub(crate) fn only(&self) -> Option<&Replica<E>> {
        self.groups.first().filter(|_| self.groups.len() == 1)
    }

    /// The one that a request names in its metadata.
    ///
    /// # Errors
    /// Where it names none that is there, or none, and there are several.
    pub(crate) fn named<T>(&self, request: &Request<T>) -> Result<&Replica<E>, Status> {
        let last = self.groups.len() - 1;
        let named = group_of(request)?.or((last == 0).then_some(0));
        named.and_then(|group| self.groups.get(group)).ok_or_else(|| {
            Status::invalid_argument(match last {
                0 => "squall: there is one Raft group, 0: leave squall-group out of the metadata".to_string(),
                _ => format!("squall: each Raft group has revisions of its own: say which, from 1 to {last}, in the metadata squall-group"),
            })
        })
    }

    /// The same, of a request that is about the node, too: without a name it is the first one.
    ///
    /// # Errors
    /// Where it names none that is there.
    pub(crate) fn named_or_first<T>(&self, request: &Request<T>) -> Result<&Replica<E>, Status> {
        if group_of(request)?.is_none() {
            Ok(self.first())
        } else {
            self.named(request)
        }
    }

    /// Proposes a change of keys to the group that has their slot, and answers what it answered when it was applied.
    pub(crate) async fn propose(
        &self,
        about: impl Into<About>,
        session: Option<SessionMark>,
        request: command::Request,
    ) -> Result<Response<Applied>, Status> {
        let request = &request;
        self.routed(about, |route| {
            self.propose_there(route, session, request.clone())
        })
        .await
    }

    /// The same, on this way.
    pub(crate) async fn propose_there(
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
        let mut meant = Vec::new();
        for &id in &leases {
            // A lease that is not there is refused with the put, in its turn: grants are counted from 1.
            let grant = self.attach(&replica, id).await?.unwrap_or(0);
            meant.push(LeaseMeant { id, grant });
        }
        let answer = replica
            .replicate(Command {
                request: Some(request),
                session,
                leases: meant,
                slot: mark,
            })
            .await;
        if answer.as_ref().is_err_and(is_no_lease) {
            for id in leases {
                self.is_gone(id).await?;
            }
        }
        answer
    }

    /// Somebody is about to be told that a lease is gone: then its keys are, in every group.
    pub(super) async fn is_gone(&self, id: i64) -> Result<(), Status> {
        if self.only().is_some() {
            return Ok(());
        }
        self.first().read_barrier().await?;
        // It says nothing of what was asked.
        self.end_keys_of(id).await.map_err(|_| timed_out())
    }

    /// Sees to it that a lease may have keys in a group; answers the number of its grant. `None`: there is no such lease.
    async fn attach(&self, replica: &Replica<E>, id: i64) -> Result<Option<u64>, Status> {
        self.first().read_barrier().await?;
        let group = replica.group;
        let known = {
            let applying = self.first().machine.applying();
            let store = &applying.store;
            store.leases().get(&id).map(|lease| {
                (
                    lease.ttl,
                    lease.grant,
                    store.noted(lease.grant).any(|noted| noted == group),
                )
            })
        };
        let Some((ttl, grant, is_noted)) = known else {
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
        let is_there = replica
            .machine
            .applying()
            .store
            .leases()
            .get(&id)
            .is_some_and(|lease| lease.grant == grant);
        Ok((is_there || self.lease_step(replica, step(Step::Attach)).await?).then_some(grant))
    }

    /// Takes a step; whether the lease was there to take it.
    pub(super) async fn lease_step(
        &self,
        replica: &Replica<E>,
        step: LeaseStep,
    ) -> Result<bool, Status> {
        match replica.propose(command::Request::LeaseStep(step)).await {
            Ok(_) => Ok(true),
            Err(status) if is_no_lease(&status) => Ok(false),
            Err(status) => Err(status),
        }
    }

    /// Ends a lease that is over in group 0 wherever else it may have keys. Whoever does it again does no harm.
    pub(crate) async fn end(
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
                replica.ok_or_else(|| Status::internal("a lease in a group that is not there"))?,
                step(Step::End, group),
            )
            .await?;
        }
        self.lease_step(self.first(), step(Step::Ended, 0))
            .await
            .map(drop)
    }

    /// The same, of every lease of this id that is over.
    pub(crate) async fn end_keys_of(&self, lease: i64) -> Result<(), Status> {
        for (id, grant, groups) in self.ending() {
            if id == lease {
                self.end(id, grant, groups).await?;
            }
        }
        Ok(())
    }

    /// What is over in group 0, and may have keys elsewhere still.
    pub(crate) fn ending(&self) -> Vec<(i64, u64, BTreeSet<u64>)> {
        let applying = self.first().machine.applying();
        applying
            .store
            .ending()
            .map(|(id, grant, groups)| (id, grant, groups.clone()))
            .collect()
    }

    /// The keys of a lease, in order.
    pub(crate) async fn keys_of(&self, id: i64, grant: u64) -> Result<Vec<bytes::Bytes>, Status> {
        let until = E::now() + self.first().patience;
        loop {
            if let Some(keys) = self.keys_now(id, grant).await? {
                return Ok(keys);
            }
            if E::now() >= until {
                return Err(timed_out());
            }
            E::sleep(LOOK_AGAIN).await;
        }
    }

    /// The same, by looking into one group after the other. `None`: a slot that left one of them was not yet where it goes.
    async fn keys_now(&self, id: i64, grant: u64) -> Result<Option<Vec<bytes::Bytes>>, Status> {
        let noted: Vec<u64> = self.first().machine.applying().store.noted(grant).collect();
        // Of a slot that moves, two groups have the keys for a while: the newer epoch counts.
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
            let applying = replica.machine.applying();
            let store = &applying.store;
            for slot in (0..SLOTS).map(Slot).filter(|_| replica.group != 0) {
                let known = newest.entry(slot).or_default();
                *known = store.holding(slot).max(*known);
            }
            let lease = store.leases().get(&id).filter(|lease| lease.grant == grant);
            for key in lease.into_iter().flat_map(|lease| &lease.keys) {
                let known = found.entry(key.clone()).or_default();
                *known = store.holding(slot_of(key)).max(*known);
            }
        }
        // What left, and is not served elsewhere yet, was still where it was. What is served elsewhere was looked for there too early; where
        // the lease may have no keys, it had none.
        if newest.values().any(|(_, here)| !here) {
            self.first().read_barrier().await?;
            let applying = self.first().machine.applying();
            let missed = |slot: &Slot, epoch: u64| {
                let owner = applying.store.owner(*slot).filter(|(_, now)| *now >= epoch);
                owner.is_some_and(|(group, _)| {
                    applying.store.noted(grant).any(|noted| noted == group)
                })
            };
            if newest
                .iter()
                .any(|(slot, (epoch, here))| !here && missed(slot, *epoch))
            {
                return Ok(None);
            }
        }
        found.retain(|key, held| {
            newest
                .get(&slot_of(key))
                .is_none_or(|newest| newest == held)
        });
        Ok(Some(found.into_keys().collect()))
    }

    /// Opens a session: in group 0, which numbers it, then in the others, each of which keeps its own answers.
    pub(crate) async fn open_session(&self, most: u64) -> Result<u64, Status> {
        let session = match self
            .first()
            .propose(command::Request::SessionOpen(SessionOpen { most }))
            .await?
        {
            (AppliedResponse::SessionOpen(session), _) => session,
            (other, _) => return unexpected(other),
        };
        for replica in &self.groups[1..] {
            replica
                .propose(command::Request::SessionJoin(SessionJoin { session, most }))
                .await?;
        }
        Ok(session)
    }
}
