//! The way of a request to the Raft group that has its keys, also while these move.
//!
//! A node goes by what it has applied of group 0. That may be old: the group that is asked refuses what it does not have in the epoch that is
//! asked for, in a write when it is applied, in a read when it is answered. Then group 0 is asked anew.

use super::{
    epoch::{About, given},
    shards::{LOOK_AGAIN, Route, Shards},
};
use crate::{
    mvcc::{FIRST_EPOCH, RequestError},
    pb::{etcdserverpb::TxnRequest, internal::SlotMark},
    slot::{OneSlot, Slot, first_owner},
};
use squall_env::Env;
use tonic::{Response, Status};

/// Whether a request was refused since its keys are elsewhere by now. It did nothing.
pub(crate) fn has_moved(status: &Status) -> bool {
    status.message() == RequestError::ShardMoved.to_string()
}

impl<E: Env> Shards<E> {
    fn slot<'r>(
        &self,
        keys: impl FnOnce(&mut OneSlot<'r>) -> Result<(), Status>,
    ) -> Result<Option<Slot>, Status> {
        if self.only().is_some() {
            return Ok(None);
        }
        let mut all = OneSlot::default();
        keys(&mut all)?;
        Ok(all.slot())
    }

    /// The slot of these keys, where slots matter.
    ///
    /// # Errors
    /// Where they may be of several.
    pub(crate) fn slot_of_range(
        &self,
        key: &[u8],
        range_end: &[u8],
    ) -> Result<Option<Slot>, Status> {
        self.slot(|all| all.add(key, range_end))
    }

    /// The same, of all that a transaction may look at or change.
    pub(crate) fn slot_of_txn(&self, txn: &TxnRequest) -> Result<Option<Slot>, Status> {
        self.slot(|all| all.add_txn(txn))
    }

    /// The group that has a slot, as far as this node knows. What is about no key is the same everywhere.
    pub(crate) fn route(&self, slot: Option<Slot>) -> Route<E> {
        let Some(slot) = slot else {
            return Route {
                replica: self.first().clone(),
                mark: None,
            };
        };
        let moved = self.first().machine.applying().store.owner(slot);
        let (group, epoch) = moved.unwrap_or_else(|| (self.first_owner(slot), FIRST_EPOCH));
        Route {
            replica: self.groups[group as usize].clone(),
            mark: Some(SlotMark {
                slot: slot.0.into(),
                epoch,
            }),
        }
    }

    /// The group that has a slot before it ever moved.
    pub(crate) fn first_owner(&self, slot: Slot) -> u64 {
        first_owner(slot, self.groups.len() as u64 - 1)
    }

    /// The same, for a client that may know more than this node, or less.
    ///
    /// # Errors
    /// Where it goes by another epoch than the present one.
    async fn way(&self, about: About) -> Result<Route<E>, Status> {
        let mut route = self.route(about.slot);
        if route.mark.is_some_and(|mark| about.is_after(mark.epoch)) {
            self.first().read_barrier().await?;
            route = self.route(about.slot);
        }
        route.mark.map_or(Ok(()), |mark| about.check(mark.epoch))?;
        Ok(route)
    }

    /// Asks the group that has a slot; where it moves meanwhile, the next one, for as long as a request may take.
    ///
    /// # Errors
    /// As [`Self::way`], and as it was answered.
    pub(crate) async fn routed<T, F>(
        &self,
        about: impl Into<About>,
        ask: impl Fn(Route<E>) -> F,
    ) -> Result<Response<T>, Status>
    where
        F: Future<Output = Result<T, Status>>,
    {
        let (about, until) = (about.into(), E::now() + self.first().patience);
        loop {
            let route = self.way(about).await?;
            let mark = route.mark;
            match ask(route).await {
                Err(status) if has_moved(&status) && E::now() < until => {
                    self.moved_on(about.slot, mark).await?
                }
                answer => return answer.map(|answer| given(answer, mark.map(|mark| mark.epoch))),
            }
        }
    }

    /// Learns where a slot is that this group refused; waits a little while it is on its way.
    pub(crate) async fn moved_on(
        &self,
        slot: Option<Slot>,
        refused: Option<SlotMark>,
    ) -> Result<(), Status> {
        self.first().read_barrier().await?;
        if self.route(slot).mark == refused {
            E::sleep(LOOK_AGAIN).await;
        }
        Ok(())
    }
}
