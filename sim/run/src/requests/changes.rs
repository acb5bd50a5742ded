//! Counts the changes that the two requests of a pair make, to show whether the second has had an effect of its own.

use squall_history::{ResendRecord, calls::FileCall};
use squall_wire::{CallResult, Footprint, Store};
use std::collections::{BTreeMap, BTreeSet};

const SERIALIZATION_FAILURE: &str = "40001";

/// The changes on one connection whose outcome is open, as indexes of [`Changes::stores`].
#[derive(Default)]
struct Open {
    /// Those that have no result yet. A removal is `None`.
    awaited: Vec<Option<usize>>,
    /// During a transaction, those that belong to it.
    staged: Option<Vec<usize>>,
    /// True if the call that awaits its result commits that.
    is_committing: bool,
}

#[derive(Default)]
pub(super) struct Changes {
    /// True from the start of the pair until the service has settled.
    pub(super) is_following: bool,
    /// For each request, the number of its changes other than removals.
    counts: [usize; 2],
    has_removal: bool,
    /// The changes of both. Those that are known to have had no effect are `None`.
    stores: Vec<Option<Store>>,
    /// The indexes of those that were made while neither request was running.
    deferred: BTreeSet<usize>,
    connections: BTreeMap<u64, Open>,
    /// The number of writes to each file that still has them.
    file_writes: BTreeMap<String, usize>,
}

impl Changes {
    /// Counts a call. `is_running` shows which requests can have made it.
    pub(super) fn add(
        &mut self,
        connection: Option<u64>,
        footprint: &Footprint,
        is_running: [bool; 2],
    ) {
        self.has_removal |= footprint.removes && is_running.contains(&true);
        // A shared connection may carry the call of either request.
        for (count, is_running) in self.counts.iter_mut().zip(is_running) {
            *count += usize::from(is_running) * footprint.stores.len();
        }
        self.add_stores(connection, footprint, is_running);
    }

    /// Like [`Changes::add`], but the call does not count against a request that only removes data.
    pub(super) fn add_stores(
        &mut self,
        connection: Option<u64>,
        footprint: &Footprint,
        is_running: [bool; 2],
    ) {
        // Such a call is either work that a request has deferred, or unrelated.
        let is_deferred = !is_running.contains(&true);
        if is_deferred && !self.is_following {
            return;
        }
        let first = self.stores.len();
        self.stores
            .extend(footprint.stores.iter().cloned().map(Some));
        if is_deferred {
            self.deferred.extend(first..self.stores.len());
        }
        if let Some(connection) = connection {
            let awaited = &mut self.connections.entry(connection).or_default().awaited;
            awaited.extend((first..self.stores.len()).map(Some));
            awaited.extend(footprint.removes.then_some(None));
        }
    }

    /// Takes note of whether the latest call on a connection commits a transaction.
    pub(super) fn note_commit(&mut self, connection: u64, commits: bool) {
        self.connections
            .entry(connection)
            .or_default()
            .is_committing = commits;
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

    /// Takes note of the results in one write on a connection.
    pub(super) fn add_results(&mut self, connection: u64, results: &[CallResult]) {
        let open = self.connections.entry(connection).or_default();
        let awaited = std::mem::take(&mut open.awaited);
        let begins = |it: &CallResult| it.has_tag("BEGIN") || it.has_tag("START TRANSACTION");
        // A function, or a statement with several parts, can make changes that its result does not count.
        if let [Some(index)] = awaited[..] {
            let is_empty = results.last().is_some_and(CallResult::is_empty);
            let first = results.iter().find(|it| !begins(it));
            let has_failed = matches!(
                first,
                Some(CallResult::Error(_) | CallResult::Status(400..500))
            );
            self.stores[index].take_if(|it| it.is_certain && (is_empty || has_failed));
        }
        if results.iter().any(begins) {
            open.staged = Some(vec![]);
        }
        if let Some(staged) = &mut open.staged {
            staged.extend(awaited.into_iter().flatten());
        }
        let is_committing = std::mem::take(&mut open.is_committing);
        // A serialization failure undoes a transaction, and so does any error of its `COMMIT`.
        let undoes = |result: &CallResult| match result {
            CallResult::Error(code) => is_committing || code == SERIALIZATION_FAILURE,
            other => other.has_tag("ROLLBACK"),
        };
        if results.iter().any(undoes) {
            // This may only go back to a savepoint.
            for index in open.staged.iter().flatten() {
                self.stores[*index]
                    .iter_mut()
                    .for_each(|it| it.is_certain = false);
            }
        }
        if is_committing || results.iter().any(|it| it.has_tag("COMMIT")) {
            open.staged = None;
        }
    }

    pub(super) fn write_to(&self, record: &mut ResendRecord) {
        record.fewest_changes = self.counts[0].min(self.counts[1]);
        record.has_removal = self.has_removal;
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
        for (index, store) in self.stores.iter().enumerate() {
            let Some(store) = store else { continue };
            if self.deferred.contains(&index) {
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
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn certain(assignment: Option<&str>) -> Footprint {
        let mut footprint = Footprint::doubtful("a");
        footprint.stores[0].is_certain = true;
        footprint.stores[0].assignment = assignment.map(str::to_string);
        footprint
    }

    fn parsed(text: &str) -> Vec<CallResult> {
        let parse = |it: &str| match (it.parse(), it.strip_prefix("ERROR ")) {
            (Ok(status), _) => CallResult::Status(status),
            (_, Some(error)) => CallResult::Error(error[..5].to_string()),
            _ => CallResult::Tag(it.to_string()),
        };
        text.split("; ").map(parse).collect()
    }

    fn counts(changes: &Changes) -> [usize; 2] {
        let mut record = ResendRecord::default();
        changes.write_to(&mut record);
        [record.stores["a"].certain, record.stores["a"].possible]
    }

    #[test]
    fn a_call_that_may_store_counts_for_each_running_request() {
        let mut changes = Changes::default();
        for (is_running, footprint, counts, has_removal) in [
            ([false, false], Footprint::REMOVAL, [0, 0], false),
            ([true, false], Footprint::default(), [0, 0], false),
            ([false, true], Footprint::doubtful("a"), [0, 1], false),
            ([true, false], Footprint::REMOVAL, [0, 1], true),
            ([true, true], Footprint::doubtful("a"), [1, 2], true),
        ] {
            changes.add(None, &footprint, is_running);
            assert_eq!((changes.counts, changes.has_removal), (counts, has_removal));
        }
    }

    #[test]
    fn a_repetition_counts_unless_it_has_had_no_effect() {
        for (footprint, results, expected) in [
            (certain(None), &["UPDATE 1"][..], [2, 2]),
            (certain(None), &["409"], [1, 1]),
            (certain(None), &["500"], [2, 2]),
            (certain(None), &["BEGIN; UPDATE 0"], [1, 1]),
            (certain(None), &["ERROR 23505: duplicate key"], [1, 1]),
            (certain(None), &["BEGIN; UPDATE 1", "ROLLBACK"], [1, 2]),
            (certain(None), &["BEGIN; UPDATE 1", "ERROR 40001"], [1, 2]),
            (certain(None), &["BEGIN; UPDATE 1; ERROR 40001"], [1, 2]),
            (
                certain(None),
                &["BEGIN; UPDATE 1", "COMMIT", "ROLLBACK"],
                [2, 2],
            ),
            (certain(Some("gone")), &["UPDATE 1"], [1, 1]),
            (Footprint::doubtful("a"), &["DELETE 0"], [0, 2]),
        ] {
            let mut changes = Changes::default();
            for results in [&["UPDATE 1"], results] {
                changes.add(Some(7), &footprint, [true, false]);
                results
                    .iter()
                    .for_each(|it| changes.add_results(7, &parsed(it)));
            }
            assert_eq!(counts(&changes), expected, "{results:?}");
        }
    }

    #[test]
    fn a_failed_commit_undoes_only_the_changes_of_its_transaction() {
        let mut changes = Changes::default();
        for (call, result) in [
            ("BEGIN; INSERT", "BEGIN; INSERT 0 1"),
            ("COMMIT (of INSERT ...)", "ERROR 23503"),
            ("INSERT", "INSERT 0 1"),
            ("SELECT", "ERROR 40001"),
        ] {
            if call.ends_with("INSERT") {
                changes.add(Some(7), &certain(None), [true, false]);
            }
            changes.note_commit(7, call.starts_with("COMMIT"));
            changes.add_results(7, &parsed(result));
        }
        assert_eq!(counts(&changes), [1, 2]);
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
                changes.add(None, &certain(Some(&format!("a={value}"))), [true; 2]);
            }
            assert_eq!(counts(&changes), expected, "{values:?}");
        }
    }

    #[test]
    fn a_change_after_the_responses_is_doubtful_until_the_service_has_settled() {
        let mut changes = Changes::default();
        for is_following in [false, true, false] {
            changes.is_following = is_following;
            changes.add(None, &certain(None), [false; 2]);
        }
        // A poll that finds no work does not count.
        changes.is_following = true;
        changes.add(Some(7), &certain(None), [false; 2]);
        changes.add_results(7, &parsed("UPDATE 0"));
        assert_eq!(counts(&changes), [0, 1]);
        let mut record = ResendRecord::default();
        changes.write_to(&mut record);
        assert_eq!(record.stores["a"].deferred, 1);
    }

    #[test]
    fn an_empty_result_of_one_of_several_pending_calls_discounts_none() {
        let mut changes = Changes::default();
        for footprint in [Footprint::REMOVAL, certain(None)] {
            changes.add(Some(7), &footprint, [true, false]);
        }
        changes.add_results(7, &parsed("DELETE 0"));
        assert_eq!(counts(&changes), [1, 1]);
    }
}
