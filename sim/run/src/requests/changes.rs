//! Counts the changes that the two requests of a pair make, to show whether the second has had an effect of its own.

use squall_history::internal::ResendRecord;
use squall_wire::internal::{CallDecoder, Footprint, Store};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Default)]
pub(super) struct Changes {
    /// For each request, the number of its changes other than removals.
    counts: [usize; 2],
    has_removal: bool,
    /// The changes of both. Those that are known to have affected no row are `None`.
    stores: Vec<Option<Store>>,
    /// For each connection, the index of its last change, if no other call awaits a result.
    awaited: BTreeMap<u64, Option<usize>>,
}

impl Changes {
    /// Counts a call. `is_running` shows which requests can have made it.
    pub(super) fn add(
        &mut self,
        connection: Option<u64>,
        footprint: &Footprint,
        is_running: [bool; 2],
    ) {
        if !is_running.contains(&true) || *footprint == Footprint::default() {
            return;
        }
        self.has_removal |= footprint.removes;
        // A shared connection may carry the call of either request.
        for (count, is_running) in self.counts.iter_mut().zip(is_running) {
            *count += usize::from(is_running) * footprint.stores.len();
        }
        if let Some(connection) = connection {
            let is_alone = !self.awaited.contains_key(&connection)
                && !footprint.removes
                && footprint.stores.len() == 1;
            self.awaited
                .insert(connection, is_alone.then_some(self.stores.len()));
        }
        self.stores
            .extend(footprint.stores.iter().cloned().map(Some));
    }

    /// Takes note of a result on a connection.
    pub(super) fn add_result(&mut self, connection: u64, result: &str) {
        if let Some(Some(index)) = self.awaited.remove(&connection)
            && CallDecoder::is_empty_result(result)
        {
            self.stores[index] = None;
        }
    }

    pub(super) fn write_to(&self, record: &mut ResendRecord) {
        record.fewest_changes = self.counts[0].min(self.counts[1]);
        record.has_removal = self.has_removal;
        let mut assignments = BTreeSet::new();
        for store in self.stores.iter().flatten() {
            if store
                .assignment
                .as_ref()
                .is_none_or(|it| assignments.insert(it))
            {
                *record.stores.entry(store.kind.clone()).or_default() += 1;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(changes: &Changes) -> ResendRecord {
        let mut record = ResendRecord::default();
        changes.write_to(&mut record);
        record
    }

    #[test]
    fn a_call_that_may_store_counts_for_each_running_request() {
        let mut changes = Changes::default();
        for (is_running, footprint, counts, has_removal) in [
            ([false, false], Footprint::REMOVAL, [0, 0], false),
            ([true, false], Footprint::default(), [0, 0], false),
            ([false, true], Footprint::storing("a"), [0, 1], false),
            ([true, false], Footprint::REMOVAL, [0, 1], true),
            ([true, true], Footprint::storing("a"), [1, 2], true),
        ] {
            changes.add(None, &footprint, is_running);
            assert_eq!((changes.counts, changes.has_removal), (counts, has_removal));
        }
    }

    #[test]
    fn a_repetition_counts_unless_it_assigns_the_same_or_affects_no_row() {
        for (assignment, result, count) in [
            (None, "UPDATE 1", 2),
            (None, "UPDATE 0", 1),
            (Some("gone"), "UPDATE 1", 1),
        ] {
            let (mut changes, mut footprint) = (Changes::default(), Footprint::storing("a"));
            footprint.stores[0].assignment = assignment.map(str::to_string);
            for result in ["UPDATE 1", result] {
                changes.add(Some(7), &footprint, [true, false]);
                changes.add_result(7, result);
            }
            assert_eq!(record(&changes).stores["a"], count, "{result}");
        }
    }

    #[test]
    fn an_empty_result_of_one_of_several_pending_calls_discounts_none() {
        let mut changes = Changes::default();
        for footprint in [Footprint::REMOVAL, Footprint::storing("a")] {
            changes.add(Some(7), &footprint, [true, false]);
        }
        changes.add_result(7, "DELETE 0");
        assert_eq!(record(&changes).stores["a"], 1);
    }
}
