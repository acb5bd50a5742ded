//! Puts the results of parallel runs back into the order in which the runs started.

use std::collections::BTreeMap;

/// The place of a run in a [`Queue`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Ticket(u64);

/// The runs that have started and have not been taken, with the result of each that has one.
pub(super) struct Queue<T> {
    places: BTreeMap<Ticket, Option<T>>,
    issued: u64,
}

impl<T> Default for Queue<T> {
    fn default() -> Self {
        Queue {
            places: BTreeMap::new(),
            issued: 0,
        }
    }
}

impl<T> Queue<T> {
    /// Adds a run at the end.
    pub(super) fn join(&mut self) -> Ticket {
        self.issued += 1;
        self.places.insert(Ticket(self.issued), None);
        Ticket(self.issued)
    }

    /// Makes a run that was taken wait for another result, in its former place.
    pub(super) fn rejoin(&mut self, ticket: Ticket) {
        self.places.insert(ticket, None);
    }

    /// Stores the result of a run. `None` removes the run.
    pub(super) fn deliver(&mut self, ticket: Ticket, result: Option<T>) {
        let earlier = match result {
            Some(_) => self.places.insert(ticket, result),
            None => self.places.remove(&ticket),
        };
        assert!(
            matches!(earlier, Some(None)),
            "a ticket waits for one result"
        );
    }

    /// Takes the first run if it has a result. If `skips` is true, it takes the first that has one.
    pub(super) fn take(&mut self, skips: bool) -> Option<(Ticket, T)> {
        let mut candidates = self.places.iter().take(if skips { usize::MAX } else { 1 });
        let ticket = *candidates.find(|(_, result)| result.is_some())?.0;
        Some((ticket, self.places.remove(&ticket)??))
    }

    pub(super) fn results(&self) -> impl Iterator<Item = &T> {
        self.places.values().flatten()
    }

    pub(super) fn len(&self) -> usize {
        self.places.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.places.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_result_waits_for_all_earlier_runs() {
        let mut queue = Queue::default();
        let [a, b, c, d] = [(); 4].map(|()| queue.join());
        queue.deliver(c, Some('c'));
        queue.deliver(d, Some('d'));
        queue.deliver(b, None);
        assert_eq!(queue.take(false), None);
        queue.deliver(a, Some('a'));
        assert_eq!(queue.take(false), Some((a, 'a')));
        queue.rejoin(a);
        assert_eq!(queue.take(false), None);
        assert_eq!(queue.take(true), Some((c, 'c')));
        queue.deliver(a, Some('A'));
        assert_eq!(queue.take(false), Some((a, 'A')));
        assert_eq!(queue.take(false), Some((d, 'd')));
        assert!(queue.is_empty());
    }
}
