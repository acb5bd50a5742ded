//! A follower's request for the leadership, which travels in its replies to heartbeats and entries.
//! It therefore reaches a leader that accepts no connections.

use squall_env::{Env, LocalInstant};
use std::{
    collections::BTreeMap,
    net::SocketAddr,
    sync::{Arc, Mutex},
};

/// The time until which this follower requests the leadership of one group. Clones share the value.
#[derive(Clone, Default)]
pub(crate) struct OwnBid(Arc<Mutex<Option<(u64, LocalInstant)>>>);

impl OwnBid {
    /// Requests the leadership from the leader of `term`, until the given time.
    pub(crate) fn place(&self, term: u64, until: LocalInstant) {
        *self.0.lock().expect("mutex poisoned") = Some((term, until));
    }

    /// Returns whether the bid is still open. `term` returns this node's current term.
    pub(super) fn is_open<E: Env>(&self, term: impl FnOnce() -> u64) -> bool {
        let bid = *self.0.lock().expect("mutex poisoned");
        bid.is_some_and(|(placed_in, until)| E::now() < until && placed_in == term())
    }
}

/// The sender of the latest bid that this node has received in each group. Clones share the same state.
#[derive(Clone, Default)]
pub(super) struct ReceivedBids(Arc<Mutex<BTreeMap<u64, SocketAddr>>>);

impl ReceivedBids {
    pub(super) fn record(&self, group: u64, from: SocketAddr) {
        self.0.lock().expect("mutex poisoned").insert(group, from);
    }

    pub(super) fn take(&self, group: u64) -> Option<SocketAddr> {
        self.0.lock().expect("mutex poisoned").remove(&group)
    }
}
