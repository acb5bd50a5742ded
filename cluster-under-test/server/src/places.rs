//! Places for connections, of which there are so many. When all are taken, whoever was idle longest makes room.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};
use tokio::sync::Notify;

/// All places.
pub(crate) struct Places {
    most: usize,
    held: Mutex<Held>,
}

#[derive(Default)]
struct Held {
    tickets: u64,
    /// By ticket: who has been idle longest is first.
    idle: BTreeMap<u64, Arc<Notify>>,
    busy: usize,
}

/// A connection's place, idle until somebody says that it is busy.
pub(crate) struct Place {
    all: Arc<Places>,
    ticket: Mutex<u64>,
    lost: Arc<Notify>,
}

/// While this lasts, the place is not given to others.
pub(crate) struct Busy(Arc<Place>);

fn of<T>(lock: &Mutex<T>) -> MutexGuard<'_, T> {
    lock.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Places {
    /// So many at most.
    pub(crate) fn new(most: usize) -> Arc<Places> {
        Arc::new(Places {
            most,
            held: Mutex::default(),
        })
    }

    /// A place, if need be that of another one. `None`: all are busy.
    pub(crate) fn take(self: &Arc<Self>) -> Option<Arc<Place>> {
        let is_full = {
            let held = of(&self.held);
            held.idle.len() + held.busy >= self.most
        };
        if is_full && !self.make_room() {
            return None;
        }
        let place = Arc::new(Place {
            all: self.clone(),
            ticket: Mutex::new(0),
            lost: Arc::default(),
        });
        place.wait();
        Some(place)
    }

    /// Takes the place of who has been idle longest; false: nobody is.
    pub(crate) fn make_room(&self) -> bool {
        let first = of(&self.held).idle.pop_first();
        first.is_some_and(|(_, lost)| {
            lost.notify_one();
            true
        })
    }
}

impl Place {
    /// It is the last of the idle ones.
    fn wait(&self) {
        let mut held = of(&self.all.held);
        held.tickets += 1;
        *of(&self.ticket) = held.tickets;
        let ticket = held.tickets;
        held.idle.insert(ticket, self.lost.clone());
    }

    /// Something is under way.
    pub(crate) fn busy(self: &Arc<Self>) -> Busy {
        let mut held = of(&self.all.held);
        held.idle.remove(&of(&self.ticket));
        held.busy += 1;
        Busy(self.clone())
    }

    /// Waits until somebody else has this place.
    pub(crate) async fn lost(&self) {
        self.lost.notified().await;
    }
}

impl Drop for Busy {
    fn drop(&mut self) {
        of(&self.0.all.held).busy -= 1;
        self.0.wait();
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        of(&self.all.held).idle.remove(&of(&self.ticket));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures_util::FutureExt as _;

    #[test]
    fn who_was_idle_longest_makes_room_and_who_is_busy_does_not() {
        let places = Places::new(3);
        let [a, b, c] = [(); 3].map(|()| places.take().unwrap());
        let is_lost = |place: &Place| place.lost().now_or_never().is_some();
        let asks = a.busy();
        let d = places.take().unwrap();
        assert_eq!(
            [&a, &b, &c, &d].map(|place| is_lost(place)),
            [false, true, false, false]
        );
        drop(b);
        // Its last request ended after the others came.
        drop(asks);
        let e = places.take().unwrap();
        assert_eq!(
            [&a, &c, &d, &e].map(|place| is_lost(place)),
            [false, true, false, false]
        );
        drop(c);
        let all_ask = [&a, &d, &e].map(Place::busy);
        assert!(places.take().is_none());
        drop((all_ask, a));
        let f = places.take().unwrap();
        assert_eq!(
            [&d, &e, &f].map(|place| is_lost(place)),
            [false; 3],
            "one had left"
        );
    }
}
