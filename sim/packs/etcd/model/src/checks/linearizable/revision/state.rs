//! The state of the search at one revision.

use super::super::store::State;
use std::collections::BTreeMap;

/// A candidate store, and the number of indeterminate writes that it has used from each class.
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
