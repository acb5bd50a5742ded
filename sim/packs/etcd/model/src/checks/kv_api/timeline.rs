//! The state of each key at each revision, as far as the history determines it.

use crate::ops::{
    OpId,
    kv::{CompareOperator, CompareTarget, Comparison, KeyRange, PutRequest, StoredKey},
};
use std::{cmp::Ordering, collections::BTreeMap};

/// The state of one key.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum State {
    Absent,
    Present(StoredKey),
    /// A write with an unknown outcome, or the end of a lease, may have changed the key.
    Unknown,
}

impl State {
    /// Returns the key after `put` has written it at `revision`, or `None` if this state is unknown
    /// or the put needs an existing key.
    pub(super) fn after(&self, put: &PutRequest, revision: i64) -> Option<StoredKey> {
        let created = StoredKey {
            key: put.key.clone(),
            create_revision: revision,
            ..StoredKey::default()
        };
        let old = match self {
            State::Present(old) => old,
            State::Absent if !put.ignore_value && !put.ignore_lease => &created,
            State::Absent | State::Unknown => return None,
        };
        Some(StoredKey {
            key: put.key.clone(),
            value: if put.ignore_value {
                &old.value
            } else {
                &put.value
            }
            .clone(),
            create_revision: old.create_revision,
            mod_revision: revision,
            version: old.version.saturating_add(1),
            lease: if put.ignore_lease {
                old.lease
            } else {
                put.lease
            },
        })
    }

    /// Returns whether `put` can turn this state into `result`.
    pub(super) fn can_become(&self, result: &StoredKey, put: &PutRequest) -> bool {
        if *self != State::Unknown {
            return self.after(put, result.mod_revision).as_ref() == Some(result);
        }
        let is_new = result.version == 1 && result.create_revision == result.mod_revision;
        let is_update =
            result.version > 1 && (2..result.mod_revision).contains(&result.create_revision);
        put.key == result.key
            && (put.ignore_value || put.value == result.value)
            && (put.ignore_lease || put.lease == result.lease)
            && (is_update || is_new && !put.ignore_value && !put.ignore_lease)
    }
}

/// A state of a key, and the revision at which it began.
struct Change {
    revision: i64,
    state: State,
    /// The operation that wrote or revealed the state.
    by: Option<OpId>,
}

/// The states of all keys that a request may have written. All other keys are always absent.
pub(super) struct Timeline {
    keys: BTreeMap<String, Vec<Change>>,
}

impl Timeline {
    /// Creates a timeline in which each of `keys` is absent.
    pub(super) fn new<'k>(keys: impl IntoIterator<Item = &'k str>) -> Timeline {
        Timeline {
            keys: keys
                .into_iter()
                .map(|key| (key.to_string(), vec![]))
                .collect(),
        }
    }

    /// Records the state of `key` from `revision` onwards. Revisions must not decrease.
    pub(super) fn set(&mut self, key: &str, revision: i64, state: State, by: Option<OpId>) {
        if let Some(changes) = self.keys.get_mut(key)
            && changes.last().is_none_or(|last| last.state != state)
        {
            changes.push(Change {
                revision,
                state,
                by,
            });
        }
    }

    fn change(&self, key: &str, revision: i64) -> Option<&Change> {
        let changes = self.keys.get(key)?;
        changes[..changes.partition_point(|change| change.revision <= revision)].last()
    }

    /// Returns the state of `key` at `revision`.
    pub(super) fn get(&self, key: &str, revision: i64) -> &State {
        self.change(key, revision)
            .map_or(&State::Absent, |change| &change.state)
    }

    /// Returns the operation that wrote or revealed the state of `key` at `revision`.
    pub(super) fn source(&self, key: &str, revision: i64) -> Option<OpId> {
        self.change(key, revision)?.by
    }

    /// Returns all keys that may ever exist, in order.
    pub(super) fn keys(&self) -> impl Iterator<Item = &str> {
        self.keys.keys().map(String::as_str)
    }

    /// Returns the keys in `range` that may ever exist, in order.
    pub(super) fn keys_in(&self, range: &KeyRange) -> Vec<&str> {
        self.keys().filter(|key| range.contains(key)).collect()
    }

    /// Returns the revisions in `from + 1..=to` at which a key changed.
    pub(super) fn changes_between(&self, from: i64, to: i64) -> impl Iterator<Item = i64> {
        self.keys.values().flat_map(move |changes| {
            let first = changes.partition_point(|change| change.revision <= from);
            changes[first..]
                .iter()
                .map(|change| change.revision)
                .take_while(move |revision| *revision <= to)
        })
    }

    /// Returns whether all comparisons hold at `revision`, or `None` if that depends on an unknown
    /// key.
    pub(super) fn all_hold(&self, comparisons: &[Comparison], revision: i64) -> Option<bool> {
        let mut result = Some(true);
        for comparison in comparisons {
            let (mut is_empty, mut is_known) = (true, true);
            for key in self.keys_in(&comparison.keys) {
                match self.get(key, revision) {
                    State::Present(kv) if !holds(comparison, Some(kv)) => return Some(false),
                    State::Present(_) => is_empty = false,
                    State::Unknown => is_known = false,
                    State::Absent => {}
                }
            }
            if !is_known {
                result = None;
            } else if is_empty && !holds(comparison, None) {
                return Some(false);
            }
        }
        result
    }
}

/// Returns whether a comparison holds for one key, which is `None` if it is absent.
fn holds(comparison: &Comparison, kv: Option<&StoredKey>) -> bool {
    let ordering = match (&comparison.target, kv) {
        (CompareTarget::Value(_), None) => return false,
        (CompareTarget::Value(value), Some(kv)) => kv.value.cmp(value),
        (CompareTarget::Version(n), _) => kv.map_or(0, |kv| kv.version).cmp(n),
        (CompareTarget::Create(n), _) => kv.map_or(0, |kv| kv.create_revision).cmp(n),
        (CompareTarget::Mod(n), _) => kv.map_or(0, |kv| kv.mod_revision).cmp(n),
        (CompareTarget::Lease(n), _) => kv.map_or(0, |kv| kv.lease).cmp(n),
    };
    match comparison.operator {
        CompareOperator::Equal => ordering == Ordering::Equal,
        CompareOperator::Greater => ordering == Ordering::Greater,
        CompareOperator::Less => ordering == Ordering::Less,
        CompareOperator::NotEqual => ordering != Ordering::Equal,
    }
}
