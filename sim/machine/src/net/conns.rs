//! The table of connections, indexed by id.
//!
//! Each segment looks up its connection several times. Ids are consecutive and the live ones are
//! dense, so the table is a deque rather than a map.

use super::conn::Conn;
use crate::ids::ConnId;
use std::collections::VecDeque;

#[derive(Default)]
pub(super) struct Conns {
    /// The id of the connection in the first slot.
    first: u64,
    slots: VecDeque<Option<Box<Conn>>>,
}

impl Conns {
    fn slot(&self, id: ConnId) -> Option<usize> {
        id.0.checked_sub(self.first).map(|slot| slot as usize)
    }

    pub(super) fn get(&self, id: ConnId) -> Option<&Conn> {
        self.slots.get(self.slot(id)?)?.as_deref()
    }

    pub(super) fn get_mut(&mut self, id: ConnId) -> Option<&mut Conn> {
        let slot = self.slot(id)?;
        self.slots.get_mut(slot)?.as_deref_mut()
    }

    /// Inserts a connection, unless one with this id exists.
    pub(super) fn insert_new(&mut self, id: ConnId, conn: impl FnOnce() -> Conn) {
        if self.slots.is_empty() {
            self.first = id.0;
        }
        // This connection's handshake was overtaken by those of later ones.
        while id.0 < self.first {
            self.slots.push_front(None);
            self.first -= 1;
        }
        let slot = (id.0 - self.first) as usize;
        if slot >= self.slots.len() {
            self.slots.resize_with(slot + 1, || None);
        }
        self.slots[slot].get_or_insert_with(|| Box::new(conn()));
    }

    pub(super) fn remove(&mut self, id: ConnId) {
        if let Some(slot) = self.slot(id).filter(|slot| *slot < self.slots.len()) {
            self.slots[slot] = None;
        }
        while let Some(None) = self.slots.front() {
            self.slots.pop_front();
            self.first += 1;
        }
    }

    /// Iterates over the connections in order of id.
    pub(super) fn iter(&self) -> impl Iterator<Item = (ConnId, &Conn)> {
        let ids = (self.first..).map(ConnId);
        ids.zip(&self.slots)
            .filter_map(|(id, conn)| Some((id, conn.as_deref()?)))
    }

    /// Iterates mutably over the connections in order of id.
    pub(super) fn iter_mut(&mut self) -> impl Iterator<Item = (ConnId, &mut Conn)> {
        let ids = (self.first..).map(ConnId);
        ids.zip(&mut self.slots)
            .filter_map(|(id, conn)| Some((id, conn.as_deref_mut()?)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::net::conn::{End, EndState};

    #[test]
    fn finds_connections_by_id_in_any_insertion_order() {
        let addr = "10.0.0.1:1".parse().unwrap();
        let conn = |host| {
            move || Conn {
                ends: [0, 1].map(|_| End::new(host, 1, addr, EndState::Open)),
                opened: squall_history::SimTime(0),
                relay: None,
            }
        };
        let mut conns = Conns::default();
        let ids = |conns: &Conns| {
            conns
                .iter()
                .map(|(id, conn)| (id.0, conn.ends[0].host))
                .collect::<Vec<_>>()
        };
        for id in [7, 9, 5, 9] {
            conns.insert_new(ConnId(id), conn(id as usize));
        }
        conns.insert_new(ConnId(9), conn(1));
        assert_eq!(ids(&conns), [(5, 5), (7, 7), (9, 9)]);
        assert!(
            conns.get(ConnId(6)).is_none()
                && conns.get(ConnId(1)).is_none()
                && conns.get_mut(ConnId(10)).is_none()
        );
        conns.remove(ConnId(5));
        conns.remove(ConnId(5));
        conns.remove(ConnId(99));
        assert_eq!((ids(&conns), conns.first), (vec![(7, 7), (9, 9)], 7));
        conns.remove(ConnId(7));
        conns.remove(ConnId(9));
        conns.insert_new(ConnId(3), conn(3));
        assert_eq!(ids(&conns), [(3, 3)]);
    }
}
