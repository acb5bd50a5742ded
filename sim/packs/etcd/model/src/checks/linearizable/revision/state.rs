//! The state of the search at one revision.

use super::super::store::State;
use std::collections::BTreeMap;

/// A possible state of the store, and the number of writes applied so far from each class of
/// interchangeable writes of unknown outcome.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct SearchState {
    pub(super) state: State,
    pub(super) used: BTreeMap<usize, usize>,
}

impl SearchState {
    pub(super) fn of(state: State) -> SearchState {
        SearchState {
            state,
            used: BTreeMap::new(),
        }
    }

    /// Returns the approximate memory use in bytes.
    pub(super) fn bytes(&self) -> usize {
        self.state.keys.len() * 64 + self.used.len() * 24 + 160
    }
}
