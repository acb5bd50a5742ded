//! Collects what a translation has to report.

use std::collections::{BTreeMap, BTreeSet};

#[derive(Default)]
pub(super) struct Remarks {
    pub(super) errors: Vec<String>,
    pub(super) notes: Vec<String>,
    /// The keys that have no effect, each with the services or volumes that have it.
    pub(super) ignored: BTreeMap<String, BTreeSet<String>>,
}

impl Remarks {
    /// Records the error of `result`, so that one attempt reports all of them.
    pub(super) fn check<T>(&mut self, result: Result<T, String>) -> Option<T> {
        result.map_err(|error| self.reject(error)).ok()
    }

    pub(super) fn reject(&mut self, error: String) {
        if !self.errors.contains(&error) {
            self.errors.push(error);
        }
    }

    pub(super) fn note(&mut self, note: String) {
        let note = squall_input::escape(&note).into_owned();
        if !self.notes.contains(&note) {
            self.notes.push(note);
        }
    }

    pub(super) fn ignore(&mut self, key: &str, owner: &str) {
        self.ignored
            .entry(key.to_string())
            .or_default()
            .insert(owner.to_string());
    }
}
