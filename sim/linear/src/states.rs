//! Interning of model states, so that a search can compare them by ID.

use hashbrown::{HashTable, hash_table::Entry};
use rustc_hash::FxBuildHasher;
use std::{
    hash::{BuildHasher, Hash},
    ops::Index,
};

/// A set of distinct states, numbered in order of insertion.
pub(crate) struct States<S> {
    all: Vec<S>,
    ids: HashTable<u32>,
}

impl<S> Default for States<S> {
    fn default() -> Self {
        States {
            all: vec![],
            ids: HashTable::new(),
        }
    }
}

impl<S> Index<u32> for States<S> {
    type Output = S;

    fn index(&self, id: u32) -> &S {
        &self.all[id as usize]
    }
}

impl<S: Eq + Hash> States<S> {
    pub(crate) fn len(&self) -> usize {
        self.all.len()
    }

    /// Returns the ID of `state`, inserting it if it is new.
    pub(crate) fn intern(&mut self, state: S) -> u32 {
        let hash = |state: &S| FxBuildHasher.hash_one(state);
        let entry = self.ids.entry(
            hash(&state),
            |id| self.all[*id as usize] == state,
            |id| hash(&self.all[*id as usize]),
        );
        match entry {
            Entry::Occupied(known) => *known.get(),
            Entry::Vacant(slot) => {
                let id = self.all.len() as u32;
                slot.insert(id);
                self.all.push(state);
                id
            }
        }
    }
}
