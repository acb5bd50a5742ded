//! Counts the changes that the two requests of a pair make, to show whether the second has had an effect of its own.

use squall_history::{ResendRecord, calls::FileCall};
use squall_wire::{Change, Outcome, StatementId};
use std::collections::{BTreeMap, BTreeSet};

/// The requests that can have made a change.
#[derive(Clone, Copy)]
pub(super) struct Origin {
    /// Whether each request was running. A shared connection may carry the call of either.
    pub(super) is_running: [bool; 2],
    /// True if the call may only pass the request on, as a gateway does. It then does not count
    /// against a request that only removes data.
    pub(super) may_be_forwarded: bool,
}

impl Origin {
    pub(super) fn of(is_running: [bool; 2]) -> Origin {
        Origin {
            is_running,
            may_be_forwarded: false,
        }
    }

    /// Returns whether the change is either work that a request has deferred, or unrelated.
    fn is_deferred(self) -> bool {
        !self.is_running.contains(&true)
    }
}

#[derive(Default)]
pub(super) struct Changes {
    /// True from the start of the pair until the service has settled.
    pub(super) is_following: bool,
    /// The changes of both requests. Those that are known to have had no effect are `None`.
    all: Vec<Option<(Change, Origin)>>,
    /// The index of the change of each statement, by its connection and its id.
    indexes: BTreeMap<(u64, StatementId), usize>,
    /// The number of writes to each file that still has them.
    file_writes: BTreeMap<String, usize>,
}

impl Changes {
    /// Counts a change. `statement` is its connection and its id there, unless it changes a file.
    pub(super) fn add(
        &mut self,
        statement: Option<(u64, StatementId)>,
        change: Change,
        origin: Origin,
    ) {
        if self.is_following || !origin.is_deferred() {
            let index = self.all.len();
            self.indexes.extend(statement.map(|key| (key, index)));
            self.all.push(Some((change, origin)));
        }
    }

    /// Follows the outcomes of statements on a connection.
    pub(super) fn settle(&mut self, connection: u64, outcomes: Vec<(StatementId, Outcome)>) {
        for (id, outcome) in outcomes {
            let Some(index) = self.indexes.get(&(connection, id)) else {
                continue;
            };
            match (outcome, &mut self.all[*index]) {
                (Outcome::Void, change) => *change = None,
                (Outcome::Doubtful, Some((Change::Store(store), _))) => store.is_certain = false,
                (Outcome::Doubtful, Some((Change::Removal, _)) | None) => {}
            }
        }
    }

    /// Follows a change to a file. The writes to one that is then removed or replaced do not last.
    pub(super) fn add_file_call(&mut self, call: FileCall, paths: &[String]) {
        let Some(path) = paths.first().filter(|_| self.is_following) else {
            return;
        };
        match call {
            FileCall::Write => *self.file_writes.entry(path.clone()).or_default() += 1,
            FileCall::Remove | FileCall::Rename | FileCall::Truncate => {
                _ = self.file_writes.remove(path)
            }
            FileCall::Create | FileCall::Sync => {}
        }
    }

    pub(super) fn write_to(&self, record: &mut ResendRecord) {
        for (path, writes) in &self.file_writes {
            // Each run may give its files other names.
            let parts = path.split('/').map(|it| {
                if it.contains(|c: char| c.is_ascii_digit()) {
                    "*"
                } else {
                    it
                }
            });
            *record
                .file_writes
                .entry(Vec::from_iter(parts).join("/"))
                .or_default() += writes;
        }
        let (mut assignments, mut without_times) = (BTreeSet::new(), BTreeSet::new());
        let mut own_stores = [0; 2];
        for (change, origin) in self.all.iter().flatten() {
            let is_own = origin
                .is_running
                .map(|is_running| is_running && !origin.may_be_forwarded);
            let Change::Store(store) = change else {
                record.has_removal |= is_own.contains(&true);
                continue;
            };
            for (count, is_own) in own_stores.iter_mut().zip(is_own) {
                *count += usize::from(is_own);
            }
            if origin.is_deferred() {
                let count = record.stores.entry(store.kind.clone()).or_default();
                count.possible += 1;
                count.deferred += usize::from(store.is_certain);
            } else if (store.assignment.as_ref()).is_none_or(|it| assignments.insert(it)) {
                let is_new =
                    (store.assignment_without_times()).is_none_or(|it| without_times.insert(it));
                let count = record.stores.entry(store.kind.clone()).or_default();
                count.possible += 1;
                count.certain += usize::from(store.is_certain && is_new);
            }
        }
        record.fewest_changes = own_stores[0].min(own_stores[1]);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_wire::Store;

    fn certain(assignment: Option<&str>) -> Change {
        Change::Store(Store {
            kind: "a".to_string(),
            assignment: assignment.map(str::to_string),
            is_certain: true,
        })
    }

    fn record(changes: &Changes) -> ResendRecord {
        let mut record = ResendRecord::default();
        changes.write_to(&mut record);
        record
    }

    fn counts(changes: &Changes) -> [usize; 2] {
        let count = record(changes).stores["a"];
        [count.certain, count.possible]
    }

    #[test]
    fn a_call_that_may_store_counts_for_each_running_request() {
        let mut changes = Changes::default();
        for (is_running, change, expected) in [
            ([false, false], Change::Removal, (0, false)),
            ([false, true], Change::doubtful("a"), (0, false)),
            ([true, false], Change::Removal, (0, true)),
            ([true, true], Change::doubtful("a"), (1, true)),
        ] {
            changes.add(None, change, Origin::of(is_running));
            let record = record(&changes);
            assert_eq!((record.fewest_changes, record.has_removal), expected);
        }
    }

    #[test]
    fn a_repetition_counts_unless_it_has_had_no_effect() {
        for (change, outcome, expected, fewest) in [
            (certain(None), None, [2, 2], 1),
            (certain(None), Some(Outcome::Void), [1, 1], 0),
            (certain(None), Some(Outcome::Doubtful), [1, 2], 1),
            (certain(Some("gone")), None, [1, 1], 1),
            (Change::doubtful("a"), None, [0, 2], 1),
        ] {
            let mut changes = Changes::default();
            for (connection, is_running) in [(7, [true, false]), (8, [false, true])] {
                changes.add(
                    Some((connection, 3)),
                    change.clone(),
                    Origin::of(is_running),
                );
            }
            changes.settle(8, Vec::from_iter(outcome.map(|outcome| (3, outcome))));
            let found = (counts(&changes), record(&changes).fewest_changes);
            assert_eq!(found, (expected, fewest), "{change:?} {outcome:?}");
        }
    }

    #[test]
    fn assignments_that_differ_only_in_what_may_be_a_time_are_doubtful() {
        for (values, expected) in [
            (["110", "120"], [2, 2]),
            (["1800000000010", "1800000000020"], [1, 2]),
            (["2027-02-01T10:00:00Z", "2027-03-01T10:00:00Z"], [1, 2]),
            (["1800000000010"; 2], [1, 1]),
        ] {
            let mut changes = Changes::default();
            for value in values {
                let change = certain(Some(&format!("a={value}")));
                changes.add(None, change, Origin::of([true; 2]));
            }
            assert_eq!(counts(&changes), expected, "{values:?}");
        }
    }

    #[test]
    fn a_change_after_the_responses_is_doubtful_until_the_service_has_settled() {
        let (mut changes, deferred) = (Changes::default(), Origin::of([false; 2]));
        for is_following in [false, true, false] {
            changes.is_following = is_following;
            changes.add(None, certain(None), deferred);
        }
        // A poll that finds no work does not count.
        changes.is_following = true;
        changes.add(Some((7, 0)), certain(None), deferred);
        changes.settle(7, vec![(0, Outcome::Void)]);
        assert_eq!(counts(&changes), [0, 1]);
        assert_eq!(record(&changes).stores["a"].deferred, 1);
    }
}
