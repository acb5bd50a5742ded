//! Numbers a history's keys, and describes requests as tests and changes of single keys.
//!
//! A lease counts as a key too, which exists once the lease has been revoked.

use crate::robustness::store::{Condition, KeyRange, Operation, Record, Request};
use squall_collections::LookupSet;
use squall_linear::Value;
use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
};

pub(super) type Key = usize;

/// The state of a key, which is all zeros if it is absent. The revision implies the value.
#[derive(Clone, Copy, Default, PartialEq, Eq, Hash)]
pub(super) struct KeyState {
    revision: i64,
    version: i64,
    lease: i64,
}

/// The placeholder for every modification revision that no call mentions.
const UNMENTIONED: i64 = i64::MAX;

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Field {
    Revision,
    Version,
    Lease,
}

/// Requires that a field equals a number (`true`) or differs from it (`false`).
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Test(pub(super) Field, pub(super) i64, pub(super) bool);

impl Test {
    pub(super) fn exists(exists: bool) -> Test {
        Test(Field::Revision, 0, !exists)
    }

    pub(super) fn passes(self, state: KeyState) -> bool {
        let actual = match self.0 {
            Field::Revision => state.revision,
            Field::Version => state.version,
            Field::Lease => state.lease,
        };
        (actual == self.1) == self.2
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Change {
    Put { lease: i64 },
    Delete,
    DeleteIfAttached { lease: i64 },
}

#[derive(Default)]
pub(super) struct Keys<'r> {
    /// The sorted names of the store's keys.
    names: Vec<&'r str>,
    /// The sorted leases that cannot return after a revocation. They are numbered after `names`.
    leases: Vec<i64>,
    /// The position at which the first grant of each lease began.
    granted: BTreeMap<i64, usize>,
    /// The keys that some request attaches to each lease.
    attached: BTreeMap<i64, BTreeSet<Key>>,
    /// The modification revisions that calls mention.
    revisions: LookupSet<(Key, i64)>,
    /// The highest version of each key that a call mentions.
    versions: Vec<i64>,
}

/// Returns each key, modification revision and version in a call's conditions and results.
fn mentions(record: &Record) -> impl Iterator<Item = (&str, i64, i64)> {
    let results = record.output.iter().flat_map(|response| &response.results);
    let entries = results.flat_map(|result| &result.entries);
    let conditions = record.input.conditions().iter();
    (entries.map(|(key, it)| (&**key, it.revision, it.version)))
        .chain(conditions.map(|it| (&*it.key, it.revision, it.version)))
}

/// Returns the leases whose grants all returned before their first revocation began.
fn finally_revoked(records: &[Record]) -> Vec<i64> {
    let mut revoked = BTreeMap::new();
    for record in records {
        if let Request::LeaseRevoke(lease) = record.input {
            revoked.entry(lease).or_insert(record.invoked);
        }
    }
    for record in records {
        if let Request::LeaseGrant(lease) = record.input
            && revoked.get(&lease).is_some_and(|at| *at <= record.returned)
        {
            revoked.remove(&lease);
        }
    }
    revoked.into_keys().filter(|lease| *lease != 0).collect()
}

impl<'r> Keys<'r> {
    pub(super) fn new(records: &'r [Record]) -> Self {
        let operations = || records.iter().flat_map(|record| record.input.operations());
        let mut names = BTreeSet::new();
        names.extend(operations().filter_map(|it| Some(&**it.written_key()?)));
        names.extend(records.iter().flat_map(mentions).map(|(name, ..)| name));
        let mut keys = Keys {
            names: names.into_iter().collect(),
            leases: finally_revoked(records),
            ..Keys::default()
        };
        keys.versions = vec![0; keys.count()];
        for (name, revision, version) in records.iter().flat_map(mentions) {
            let key = keys.named(name);
            keys.revisions.insert((key, revision));
            keys.versions[key] = keys.versions[key].max(version);
        }
        for record in records {
            if let Request::LeaseGrant(lease) = record.input {
                keys.granted.entry(lease).or_insert(record.invoked);
            }
        }
        for operation in operations() {
            if let Some((key, Change::Put { lease })) = keys.change(operation)
                && lease != 0
            {
                keys.attached.entry(lease).or_default().insert(key);
            }
        }
        keys
    }

    pub(super) fn count(&self) -> usize {
        self.names.len() + self.leases.len()
    }

    /// Returns the first key whose name is not less than `name`.
    pub(super) fn named(&self, name: &str) -> Key {
        self.names.partition_point(|other| *other < name)
    }

    pub(super) fn within(&self, range: &KeyRange) -> Range<Key> {
        let first = self.named(&range.start);
        first..first + self.names[first..].partition_point(|name| range.contains(name))
    }

    pub(super) fn of_lease(&self, lease: i64) -> Option<Key> {
        Some(self.names.len() + self.leases.binary_search(&lease).ok()?)
    }

    /// Returns whether a put that returns at the position `by` can have found its lease, if any.
    pub(super) fn may_be_granted(&self, lease: i64, by: usize) -> bool {
        lease == 0 || self.granted.get(&lease).is_some_and(|began| *began < by)
    }

    pub(super) fn attached_to(&self, lease: i64) -> impl Iterator<Item = Key> {
        self.attached.get(&lease).into_iter().flatten().copied()
    }

    pub(super) fn test(&self, condition: &Condition, holds: bool) -> (Key, Test) {
        let test = match (condition.version, condition.revision) {
            (version @ 1.., _) => Test(Field::Version, version, holds),
            // No key has either revision.
            (_, UNMENTIONED) => Test(Field::Revision, -1, holds),
            (_, revision) => Test(Field::Revision, revision, holds),
        };
        (self.named(&condition.key), test)
    }

    pub(super) fn change(&self, operation: &Operation) -> Option<(Key, Change)> {
        match operation {
            Operation::Put { key, lease, .. } => {
                Some((self.named(key), Change::Put { lease: *lease }))
            }
            Operation::Delete { key } => Some((self.named(key), Change::Delete)),
            Operation::Range(_) => None,
        }
    }

    /// Returns the state after a change at `revision`. States that no call can distinguish are equal.
    pub(super) fn apply(
        &self,
        key: Key,
        state: KeyState,
        change: Change,
        revision: i64,
    ) -> KeyState {
        match change {
            Change::Put { lease } => KeyState {
                revision: if self.revisions.contains(&(key, revision)) {
                    revision
                } else {
                    UNMENTIONED
                },
                version: state.version.min(self.versions[key]) + 1,
                lease,
            },
            Change::DeleteIfAttached { lease } if state.lease != lease => state,
            Change::Delete | Change::DeleteIfAttached { .. } => KeyState::default(),
        }
    }

    /// Describes a test as a clause, such as "key a has version 2".
    pub(super) fn describe(&self, key: Key, Test(field, number, equals): Test) -> String {
        let Some(name) = self.names.get(key).map(|name| Value::text(name)) else {
            return format!("lease {} exists", self.leases[key - self.names.len()]);
        };
        let has = if equals { "has" } else { "does not have" };
        match field {
            Field::Revision if number == 0 && equals => format!("key {name} is absent"),
            Field::Revision if number == 0 => format!("key {name} exists"),
            Field::Revision => format!("key {name} {has} modification revision {number}"),
            Field::Version => format!("key {name} {has} version {number}"),
            Field::Lease => format!("key {name} {has} lease {number}"),
        }
    }
}
