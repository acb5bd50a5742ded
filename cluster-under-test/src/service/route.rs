//! Routes a request to the Raft group that owns its keys, even while they are moving.
//!
//! A node routes by its local copy of group 0, which may be stale. The target group rejects a
//! request for a slot and epoch that it does not serve: a write when it is applied, and a read when
//! it is served. The node then refreshes group 0 and retries.

use super::{
    epoch::{ShardTarget, response_with_epoch},
    shards::{RETRY_INTERVAL, Route, Shards},
};
use crate::{
    mvcc::{FIRST_EPOCH, RequestError},
    pb::{etcdserverpb::TxnRequest, internal::SlotMark},
    slot::{SingleSlot, Slot, initial_owner},
};
use squall_env::Env;
use tonic::{Response, Status};

/// Returns whether a request was rejected, with no effect, because its keys have moved.
pub(crate) fn is_shard_moved(status: &Status) -> bool {
    status.message() == RequestError::ShardMoved.to_string()
}

impl<E: Env> Shards<E> {
    fn slot<'r>(
        &self,
        keys: impl FnOnce(&mut SingleSlot<'r>) -> Result<(), Status>,
    ) -> Result<Option<Slot>, Status> {
        if self.only().is_some() {
            return Ok(None);
        }
        let mut all = SingleSlot::default();
        keys(&mut all)?;
        Ok(all.slot())
    }

    /// Returns the slot of a key range, or `None` if the cluster is not sharded.
    ///
    /// # Errors
    /// Fails if the range may span several slots.
    pub(crate) fn slot_of_range(
        &self,
        key: &[u8],
        range_end: &[u8],
    ) -> Result<Option<Slot>, Status> {
        self.slot(|all| all.add(key, range_end))
    }

    /// Returns the hash slot of all keys that a transaction may read or write. Returns `None` if
    /// the cluster is not sharded or the transaction has no keys.
    ///
    /// # Errors
    ///
    /// Fails if the keys may span several slots.
    pub(crate) fn slot_of_txn(&self, txn: &TxnRequest) -> Result<Option<Slot>, Status> {
        self.slot(|all| all.add_txn(txn))
    }

    /// Returns the route to a slot's owner according to local state. Without a slot, routes to
    /// group 0.
    pub(crate) fn route(&self, slot: Option<Slot>) -> Route<E> {
        let Some(slot) = slot else {
            return Route {
                replica: self.first().clone(),
                mark: None,
            };
        };
        let moved = self.first().machine.state().store.owner(slot);
        let (group, epoch) = moved.unwrap_or_else(|| (self.initial_owner(slot), FIRST_EPOCH));
        Route {
            replica: self.groups[group as usize].clone(),
            mark: Some(SlotMark {
                slot: slot.0.into(),
                epoch,
            }),
        }
    }

    /// Returns the group that owns a slot until it first moves.
    pub(crate) fn initial_owner(&self, slot: Slot) -> u64 {
        initial_owner(slot, self.groups.len() as u64 - 1)
    }

    /// Returns the route to the Raft group that owns the target's slot. If the client requires a
    /// later epoch of the slot than this node knows, first brings this node's copy of group 0 up to
    /// date.
    ///
    /// # Errors
    ///
    /// Fails if the client requires an epoch other than the current one.
    async fn checked_route(&self, target: ShardTarget) -> Result<Route<E>, Status> {
        let mut route = self.route(target.slot);
        if route.mark.is_some_and(|mark| target.is_after(mark.epoch)) {
            self.first().read_barrier().await?;
            route = self.route(target.slot);
        }
        route.mark.map_or(Ok(()), |mark| target.check(mark.epoch))?;
        Ok(route)
    }

    /// Runs a request on the group that owns its slot. If the slot moves, retries on the new owner
    /// until the request timeout.
    ///
    /// # Errors
    ///
    /// Fails if the request itself fails, if this node cannot update its copy of the slot owners,
    /// or if the client requires an epoch other than the slot's current one.
    pub(crate) async fn routed<T, F>(
        &self,
        target: impl Into<ShardTarget>,
        run: impl Fn(Route<E>) -> F,
    ) -> Result<Response<T>, Status>
    where
        F: Future<Output = Result<T, Status>>,
    {
        let (target, until) = (target.into(), E::now() + self.first().request_timeout);
        loop {
            let route = self.checked_route(target).await?;
            let mark = route.mark;
            match run(route).await {
                Err(status) if is_shard_moved(&status) && E::now() < until => {
                    self.refresh_route(target.slot, mark).await?
                }
                response => {
                    return response.map(|response| {
                        response_with_epoch(response, mark.map(|mark| mark.epoch))
                    });
                }
            }
        }
    }

    /// Updates this node's copy of group 0, which records slot owners. Call this after a group has
    /// rejected a request because it does not serve the slot. If the route is unchanged, the slot
    /// is still moving, so this function sleeps briefly.
    pub(crate) async fn refresh_route(
        &self,
        slot: Option<Slot>,
        error: Option<SlotMark>,
    ) -> Result<(), Status> {
        self.first().read_barrier().await?;
        if self.route(slot).mark == error {
            E::sleep(RETRY_INTERVAL).await;
        }
        Ok(())
    }
}
