//! The wait queues that underlie elections and locks.
//!
//! Each waiter holds a *ticket*: a key `name/<lease id in hex>` attached to its lease, as in etcd's
//! client recipes. The key with the lowest `create_revision` is the head of the queue.

use super::{Lessor, planted, replica::unexpected, route::is_shard_moved, shards::Route};
use crate::bug::Bug;
use crate::{
    mvcc::{AppliedResponse, Store, Version},
    pb::{
        etcdserverpb::{
            Compare, DeleteRangeRequest, PutRequest, RangeRequest, RequestOp, ResponseHeader,
            TxnRequest, TxnResponse,
            compare::{CompareResult, CompareTarget, TargetUnion},
            request_op::Request as OpRequest,
            response_op::Response as OpResponse,
        },
        internal::command,
    },
    slot::Slot,
};
use bytes::Bytes;
use squall_env::Env;
use std::time::Duration;
use tokio::sync::oneshot;
use tonic::{Code, Status};

/// The TTL in seconds of the lease that is granted automatically if a caller supplies no lease. It
/// matches the default of etcd's sessions.
const SESSION_TTL: i64 = 60;

/// The delay before retrying after a failure to delete a ticket, or to look up the Raft group that
/// owns its queue.
const RETRY_INTERVAL: Duration = Duration::from_millis(200);

/// A waiter's entry in a queue.
#[derive(Clone, Debug)]
pub(crate) struct Ticket {
    pub(crate) key: Bytes,
    /// The key's `create_revision`, which serves as a fencing token.
    pub(crate) revision: i64,
    pub(crate) lease: i64,
    /// The header of the transaction that created or found the key.
    pub(crate) header: Option<ResponseHeader>,
    /// The response header from the moment when this ticket was found to be first in its queue.
    pub(crate) acquired: Option<ResponseHeader>,
}

/// Returns the prefix of all keys in the named queue.
pub(crate) fn prefix(name: &[u8]) -> Bytes {
    [name, b"/"].concat().into()
}

/// Returns the exclusive end of the key range with this prefix, which must end with a slash.
pub(crate) fn prefix_end(prefix: &Bytes) -> Bytes {
    let mut end = prefix.to_vec();
    *end.last_mut().expect("a prefix ends with a slash") += 1;
    end.into()
}

/// Returns a compare that succeeds if `key` was created at `revision`, or is absent if `revision`
/// is 0.
fn created_at(key: &Bytes, revision: i64) -> Compare {
    Compare {
        result: CompareResult::Equal.into(),
        target: CompareTarget::Create.into(),
        key: key.clone(),
        range_end: Bytes::new(),
        target_union: Some(TargetUnion::CreateRevision(revision)),
    }
}

fn op(request: OpRequest) -> RequestOp {
    RequestOp {
        request: Some(request),
    }
}

fn put(key: &Bytes, value: Bytes, lease: i64) -> RequestOp {
    op(OpRequest::RequestPut(PutRequest {
        key: key.clone(),
        value,
        lease,
        ..Default::default()
    }))
}

/// Changes the code of store errors to `Unknown`, as etcd's election and lock services do.
pub(crate) fn as_unknown(status: Status) -> Status {
    match status.code() {
        Code::NotFound | Code::InvalidArgument | Code::OutOfRange | Code::FailedPrecondition => {
            Status::unknown(status.message())
        }
        _ => status,
    }
}

/// One node's handle to the wait queues of locks and elections.
pub(crate) struct WaitQueues<E: Env> {
    pub(crate) lessor: Lessor<E>,
}

impl<E: Env> Clone for WaitQueues<E> {
    fn clone(&self) -> Self {
        WaitQueues {
            lessor: self.lessor.clone(),
        }
    }
}

impl<E: Env> WaitQueues<E> {
    /// Returns the hash slot that holds the keys of the queue with this prefix.
    pub(crate) fn slot(&self, prefix: &Bytes) -> Result<Option<Slot>, Status> {
        self.lessor
            .shards
            .slot_of_range(prefix, &prefix_end(prefix))
    }

    async fn txn(&self, txn: TxnRequest) -> Result<(TxnResponse, Option<ResponseHeader>), Status> {
        let shards = &self.lessor.shards;
        let slot = shards.slot_of_txn(&txn)?;
        match shards
            .propose(slot, None, command::Request::Txn(txn))
            .await
            .map_err(as_unknown)?
            .into_inner()
        {
            (AppliedResponse::Txn(response), header) => Ok((response, header)),
            (other, _) => unexpected(other),
        }
    }

    /// Joins a queue and waits until the ticket reaches the head. Removes the ticket if the wait
    /// fails or the caller is cancelled.
    pub(crate) async fn acquire(
        &self,
        name: Bytes,
        lease: i64,
        value: Option<Bytes>,
    ) -> Result<Ticket, Status> {
        self.slot(&prefix(&name))?;
        let (mut sender, receiver) = oneshot::channel();
        let queues = self.clone();
        // Use a separate task, so that the cleanup runs even if the caller is dropped.
        drop(E::spawn(async move {
            let ticket = match queues.enqueue(&name, lease, value).await {
                Ok(ticket) => ticket,
                // The key may or may not exist. If it does, it is deleted with its lease.
                Err(status) => return drop(sender.send(Err(status))),
            };
            let queue = prefix(&name);
            let waited = tokio::select! {
                biased;
                () = sender.closed() => Err(Status::cancelled("the caller stopped waiting")),
                waited = queues.wait_for_head(&queue, &ticket) => waited,
            };
            // The key was written, so later errors must not look as if the request had no effect.
            let response = waited
                .map(|header| Ticket {
                    acquired: header,
                    ..ticket.clone()
                })
                .map_err(|status| Status::unknown(status.message()));
            let failed = response.is_err();
            let must_remove = match sender.send(response) {
                Ok(()) => failed,
                Err(_) => !E::bug(Bug::AbandonedWaiterStays),
            };
            if must_remove {
                queues.abandon(&ticket).await;
            }
        }));
        receiver
            .await
            .map_err(|_| Status::unavailable("etcdserver: server stopped"))?
    }

    /// Adds a ticket to a queue. As in etcd's client recipe, if the lease already has a ticket in
    /// the queue, that ticket keeps its position.
    async fn enqueue(
        &self,
        name: &[u8],
        lease: i64,
        value: Option<Bytes>,
    ) -> Result<Ticket, Status> {
        let lease = match lease {
            0 => {
                self.lessor
                    .grant(None, 0, SESSION_TTL)
                    .await
                    .map_err(as_unknown)?
                    .id
            }
            lease => lease,
        };
        let key = Bytes::from([&prefix(name), format!("{lease:x}").as_bytes()].concat());
        let get = op(OpRequest::RequestRange(RangeRequest {
            key: key.clone(),
            ..Default::default()
        }));
        let taken = put(&key, value.clone().unwrap_or_default(), lease);
        let txn = TxnRequest {
            compare: vec![created_at(&key, 0)],
            success: vec![taken],
            failure: vec![get],
        };
        let (response, header) = self.txn(txn).await?;
        let revision = header.map_or(0, |h| h.revision);
        if response.succeeded {
            return Ok(Ticket {
                key,
                revision,
                lease,
                header,
                acquired: None,
            });
        }
        let existing = match response.responses.first().and_then(|r| r.response.as_ref()) {
            Some(OpResponse::ResponseRange(range)) => range.kvs.first().cloned(),
            _ => None,
        };
        let existing = existing
            .ok_or_else(|| Status::internal("the queue key exists, but was not returned"))?;
        let ticket = Ticket {
            key,
            revision: existing.create_revision,
            lease,
            header,
            acquired: None,
        };
        let new_value = value.filter(|value| *value != existing.value);
        // The ticket already exists, so errors here must not look like a definite rejection.
        if let Some(new_value) = new_value
            && self
                .proclaim(&ticket, new_value)
                .await
                .map_err(|status| Status::unknown(status.message()))?
                .is_none()
        {
            return Err(Status::unknown("election: not leader"));
        }
        Ok(ticket)
    }

    /// Sets the value of a ticket's key. Returns `None` if the key has been deleted, even if it was
    /// then recreated.
    pub(crate) async fn proclaim(
        &self,
        ticket: &Ticket,
        value: Bytes,
    ) -> Result<Option<ResponseHeader>, Status> {
        let success = vec![put(&ticket.key, value, ticket.lease)];
        let txn = TxnRequest {
            compare: vec![created_at(&ticket.key, ticket.revision)],
            success,
            failure: vec![],
        };
        let (response, header) = self.txn(txn).await?;
        Ok(header.filter(|_| response.succeeded))
    }

    /// Waits until the ticket is first in its queue. Returns a response header with a revision at
    /// which the ticket was first.
    async fn wait_for_head(
        &self,
        prefix: &Bytes,
        ticket: &Ticket,
    ) -> Result<Option<ResponseHeader>, Status> {
        let (shards, slot) = (&self.lessor.shards, self.slot(prefix)?);
        // A planted bug stores the ticket's original predecessor here, and waits only for that one.
        let mut before = None;
        loop {
            let route = shards.route(slot);
            let mark = route.mark;
            match self
                .wait_for_head_in_group(&route, prefix, ticket, &mut before)
                .await
            {
                Err(status) if is_shard_moved(&status) && E::bug(Bug::MovedWaiterAcquires) => {
                    return Ok(ticket.header);
                }
                // If group 0 has no leader, keep waiting, since this wait has no deadline anyway.
                Err(status) if is_shard_moved(&status) => {
                    if shards.refresh_route(slot, mark).await.is_err() {
                        E::sleep(RETRY_INTERVAL).await;
                    }
                }
                waited => return waited,
            }
        }
    }

    /// Waits in the Raft group of `route` until the ticket is first in its queue, and returns the
    /// response header at that point. Fails if the ticket is deleted, or if the queue's keys move
    /// to another group.
    async fn wait_for_head_in_group(
        &self,
        route: &Route<E>,
        prefix: &Bytes,
        ticket: &Ticket,
        before: &mut Option<i64>,
    ) -> Result<Option<ResponseHeader>, Status> {
        let (end, replica) = (prefix_end(prefix), &route.replica);
        let mut progress = replica.machine.progress();
        let lost = || Status::unknown("mutex: session is expired");
        loop {
            let (is_queued, must_wait) = {
                let state = replica.machine.state();
                route.check(&state.store)?;
                let is_queued = state
                    .store
                    .get(&ticket.key)
                    .is_some_and(|v| v.create_revision == ticket.revision);
                let queue = state.store.scan(prefix, &end, state.store.revision());
                let older: Vec<i64> = queue
                    .map(|(_, v)| v.create_revision)
                    .filter(|r| *r < ticket.revision)
                    .collect();
                let must_wait = if E::bug(Bug::CampaignWatchesOne) {
                    planted::predecessor_remains(&older, before)
                } else {
                    !older.is_empty()
                };
                (is_queued || E::bug(Bug::LockAfterExpiry), must_wait)
            };
            if !is_queued {
                return Err(lost());
            }
            if !must_wait {
                break;
            }
            // The client renews its own lease. If the lease expires, the key disappears from the
            // queue.
            progress
                .changed()
                .await
                .map_err(|_| Status::unavailable("etcdserver: server stopped"))?;
        }
        // This node may lag, so confirm with a read barrier that the ticket still exists.
        replica.read_barrier().await?;
        let state = replica.machine.state();
        route.check(&state.store)?;
        let is_queued = state
            .store
            .get(&ticket.key)
            .is_some_and(|v| v.create_revision == ticket.revision)
            || E::bug(Bug::LockAfterExpiry);
        let header = replica.header(state.store.revision(), state.term());
        if is_queued { Ok(header) } else { Err(lost()) }
    }

    /// Deletes a ticket's key. Does nothing if that key has already been deleted and recreated.
    pub(crate) async fn resign(&self, ticket: &Ticket) -> Result<Option<ResponseHeader>, Status> {
        let delete = op(OpRequest::RequestDeleteRange(DeleteRangeRequest {
            key: ticket.key.clone(),
            ..Default::default()
        }));
        let compare = if E::bug(Bug::StaleResignDeletes) {
            vec![]
        } else {
            vec![created_at(&ticket.key, ticket.revision)]
        };
        let txn = TxnRequest {
            compare,
            success: vec![delete],
            failure: vec![],
        };
        Ok(self.txn(txn).await?.1)
    }

    /// Removes the ticket of a caller that has stopped waiting, and retries until the ticket is
    /// certainly deleted. Otherwise the ticket would block the queue until its lease ends.
    async fn abandon(&self, ticket: &Ticket) {
        let shards = &self.lessor.shards;
        // This cannot fail, because the key was routed when it was created.
        let Ok(slot) = shards.slot_of_range(&ticket.key, &[]) else {
            return;
        };
        while shards.first().is_running() && self.resign(ticket).await.is_err() {
            E::sleep(RETRY_INTERVAL).await;
            let route = shards.route(slot);
            let state = route.replica.machine.state();
            if route.check(&state.store).is_ok()
                && state
                    .store
                    .get(&ticket.key)
                    .is_none_or(|v| v.create_revision != ticket.revision)
                && state.store.revision() >= ticket.revision
            {
                return;
            }
        }
    }
}

/// Returns the key and version of the oldest ticket in a queue, as of `revision`.
pub(crate) fn head<'s>(
    store: &'s Store,
    prefix: &'s Bytes,
    end: &'s Bytes,
    revision: i64,
) -> Option<(&'s Bytes, &'s Version)> {
    store
        .scan(prefix, end, revision)
        .min_by_key(|(_, v)| v.create_revision)
}
