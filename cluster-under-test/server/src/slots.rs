//! Limits the number of connections. At the limit, a new connection evicts the one that has been
//! idle longest.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};
use tokio::sync::Notify;

/// A limit on the number of open connections. Each connection holds one of a fixed number of slots.
pub(crate) struct ConnectionSlots {
    capacity: usize,
    state: Mutex<SlotsState>,
}

#[derive(Default)]
struct SlotsState {
    last_ticket: u64,
    /// One eviction signal for each idle connection, keyed by the order in which the connections
    /// became idle. The first entry belongs to the connection that has been idle longest.
    idle: BTreeMap<u64, Arc<Notify>>,
    busy: usize,
}

/// One connection's share of the connection limit. The connection counts as idle unless a
/// [`BusyGuard`] exists for this slot.
pub(crate) struct Slot {
    slots: Arc<ConnectionSlots>,
    ticket: Mutex<u64>,
    evicted: Arc<Notify>,
}

/// A guard that protects a slot from eviction until it is dropped.
pub(crate) struct BusyGuard(Arc<Slot>);

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl ConnectionSlots {
    /// Creates a pool of `capacity` slots.
    pub(crate) fn new(capacity: usize) -> Arc<ConnectionSlots> {
        Arc::new(ConnectionSlots {
            capacity,
            state: Mutex::default(),
        })
    }

    /// Acquires a slot, evicting an idle connection if necessary. Returns `None` if all slots are
    /// busy.
    pub(crate) fn acquire(self: &Arc<Self>) -> Option<Arc<Slot>> {
        let is_full = {
            let state = lock(&self.state);
            state.idle.len() + state.busy >= self.capacity
        };
        if is_full && !self.evict_idle() {
            return None;
        }
        let slot = Arc::new(Slot {
            slots: self.clone(),
            ticket: Mutex::new(0),
            evicted: Arc::default(),
        });
        slot.mark_idle();
        Some(slot)
    }

    /// Evicts the connection that has been idle longest. Returns false if none is idle.
    pub(crate) fn evict_idle(&self) -> bool {
        let oldest = lock(&self.state).idle.pop_first();
        oldest.is_some_and(|(_, evicted)| {
            evicted.notify_one();
            true
        })
    }
}

impl Slot {
    /// Marks this slot's connection as idle. Connections that have been idle longer are evicted
    /// before it.
    fn mark_idle(&self) {
        let mut state = lock(&self.slots.state);
        state.last_ticket += 1;
        *lock(&self.ticket) = state.last_ticket;
        let ticket = state.last_ticket;
        state.idle.insert(ticket, self.evicted.clone());
    }

    /// Marks this slot as busy until the returned guard is dropped.
    pub(crate) fn mark_busy(self: &Arc<Self>) -> BusyGuard {
        let mut state = lock(&self.slots.state);
        state.idle.remove(&lock(&self.ticket));
        state.busy += 1;
        BusyGuard(self.clone())
    }

    /// Waits until this slot is evicted.
    pub(crate) async fn evicted(&self) {
        self.evicted.notified().await;
    }
}

impl Drop for BusyGuard {
    fn drop(&mut self) {
        lock(&self.0.slots.state).busy -= 1;
        self.0.mark_idle();
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        lock(&self.slots.state).idle.remove(&lock(&self.ticket));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures_util::FutureExt as _;

    #[test]
    fn evicts_longest_idle_connection_and_never_a_busy_one() {
        let slots = ConnectionSlots::new(3);
        let [a, b, c] = [(); 3].map(|()| slots.acquire().unwrap());
        let is_evicted = |slot: &Slot| slot.evicted().now_or_never().is_some();
        let busy = a.mark_busy();
        let d = slots.acquire().unwrap();
        assert_eq!(
            [&a, &b, &c, &d].map(|slot| is_evicted(slot)),
            [false, true, false, false]
        );
        drop(b);
        // `a` becomes idle only now, so `c` has been idle longest.
        drop(busy);
        let e = slots.acquire().unwrap();
        assert_eq!(
            [&a, &c, &d, &e].map(|slot| is_evicted(slot)),
            [false, true, false, false]
        );
        drop(c);
        let all_busy = [&a, &d, &e].map(Slot::mark_busy);
        assert!(slots.acquire().is_none());
        drop((all_busy, a));
        let f = slots.acquire().unwrap();
        assert_eq!(
            [&d, &e, &f].map(|slot| is_evicted(slot)),
            [false; 3],
            "a slot was free, so none should be evicted"
        );
    }
}
