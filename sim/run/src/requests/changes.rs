//! Counts the changes that the two requests of a pair make, to show whether the second has had an effect of its own.

use squall_history::internal::ResendRecord;
use squall_wire::internal::{CallDecoder, Footprint, Store};
use std::collections::{BTreeMap, BTreeSet};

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

    /// Takes note of the text of a call on a connection.
    pub(super) fn add_text(&mut self, connection: u64, text: &str) {
        let text = text.to_lowercase();
        let mut verbs = text
            .split("; ")
            .filter_map(|it| it.split([' ', ';']).next());
        self.connections
            .entry(connection)
            .or_default()
            .is_committing = verbs.any(|it| ["commit", "end"].contains(&it));
    }

    /// Takes note of a result on a connection.
    pub(super) fn add_result(&mut self, connection: u64, result: &str, is_http: bool) {
        let open = self.connections.entry(connection).or_default();
        let (awaited, tags) = (
            std::mem::take(&mut open.awaited),
            Vec::from_iter(result.split("; ")),
        );
        // A function, or a statement with several parts, can make changes that its result does not count.
        if let [Some(index)] = awaited[..] {
            let is_empty = tags
                .last()
                .is_some_and(|it| CallDecoder::is_empty_result(it));
            let has_failed = result.trim_start_matches("BEGIN; ").starts_with("ERROR ")
                || (is_http && result.starts_with('4'));
            self.stores[index].take_if(|it| it.is_certain && (is_empty || has_failed));
        }
        if tags
            .iter()
            .any(|it| *it == "BEGIN" || it.starts_with("START"))
        {
            open.staged = Some(vec![]);
        }
        if let Some(staged) = &mut open.staged {
            staged.extend(awaited.into_iter().flatten());
        }
        let is_committing = std::mem::take(&mut open.is_committing);
        // A serialization failure undoes a transaction, and so does any error of its `COMMIT`.
        let error = if is_committing {
            "ERROR "
        } else {
            "ERROR 40001"
        };
        if tags.contains(&"ROLLBACK") || tags.iter().any(|it| it.starts_with(error)) {
            // This may only go back to a savepoint.
            for index in open.staged.iter().flatten() {
                self.stores[*index]
                    .iter_mut()
                    .for_each(|it| it.is_certain = false);
            }
        }
        if is_committing || tags.contains(&"COMMIT") {
            open.staged = None;
        }
    }

    pub(super) fn write_to(&self, record: &mut ResendRecord) {
        record.fewest_changes = self.counts[0].min(self.counts[1]);
        record.has_removal = self.has_removal;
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
                    .for_each(|it| changes.add_result(7, it, it.len() == 3));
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
            changes.add_text(7, call);
            changes.add_result(7, result, false);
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
        changes.add_result(7, "UPDATE 0", false);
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
        changes.add_result(7, "DELETE 0", false);
        assert_eq!(counts(&changes), [1, 1]);
    }
}
