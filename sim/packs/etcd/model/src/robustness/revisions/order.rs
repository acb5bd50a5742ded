//! Orders the calls once every revision has its writer, by placing each call as early as possible.

use super::real_time::{created, named_if, reported};
use crate::robustness::store::{Record, Rejection, Request};
use squall_collections::Collect;
use squall_linear::CallId;
use std::collections::{BTreeMap, BTreeSet};

struct Order<'r> {
    records: &'r [Record],
    placed: Vec<CallId>,
    revision: i64,
    compacted: i64,
    /// The unplaced calls that a compaction can break, after the highest one that each tolerates.
    need_past: BTreeSet<(i64, usize)>,
    /// The unplaced calls that found a revision to be in the future, after that revision.
    need_future: BTreeSet<(i64, usize)>,
}

/// Proposes a linearization in which each call in `writers` creates the given revision.
pub(super) fn build(records: &[Record], writers: &BTreeMap<usize, i64>) -> Vec<CallId> {
    // A revision's writer comes before the calls that observe it.
    let position = |call: usize| match writers.get(&call).copied().or(created(&records[call])) {
        Some(revision) => Some((revision, false, call)),
        None => Some((reported(&records[call])?, true, call)),
    };
    let mut by_revision = (0..records.len()).filter_map(position).collect_set();
    let (mut order, mut waiting) = (Order::new(records), vec![]);
    for (invoked, record) in records.iter().enumerate() {
        let may_help = matches!(record.input, Request::LeaseGrant(_) | Request::Compact(_));
        if position(invoked).is_none() && (record.output.is_some() || may_help) {
            waiting.push(invoked);
        }
        loop {
            if let Some(index) = waiting.iter().position(|call| order.is_ready(*call)) {
                order.place(waiting.remove(index));
            } else if let Some(&(revision, _, call)) = by_revision.first()
                && call <= invoked
                && order
                    .need_future
                    .first()
                    .is_none_or(|(future, _)| revision < *future)
            {
                by_revision.pop_first();
                order.revision = revision;
                order.place(call);
            } else {
                break;
            }
        }
    }
    order.placed
}

impl<'r> Order<'r> {
    fn new(records: &'r [Record]) -> Self {
        let named = |rejection| {
            (0..records.len())
                .filter_map(move |call| Some((named_if(&records[call], rejection)?, call)))
        };
        Order {
            records,
            placed: vec![],
            revision: 1,
            compacted: -1,
            need_past: named(None).map(|((_, max), call)| (max, call)).collect(),
            need_future: named(Some(Rejection::Future))
                .map(|((revision, _), call)| (revision, call))
                .collect(),
        }
    }

    /// Returns whether a call that reports no revision is legal now, and breaks no unplaced call.
    fn is_ready(&self, call: usize) -> bool {
        let Record { input, output, .. } = &self.records[call];
        let Some((revision, max_compacted)) = input.named_revision() else {
            return true;
        };
        match output.as_ref().and_then(|response| response.rejection) {
            Some(Rejection::Compacted) => self.compacted > max_compacted,
            Some(Rejection::Future) => true,
            None if revision > self.revision || self.compacted > max_compacted => false,
            None => {
                input.is_read_only()
                    || self
                        .need_past
                        .range(..(revision, 0))
                        .all(|(_, other)| *other == call)
            }
        }
    }

    fn place(&mut self, call: usize) {
        let Record {
            id, input, output, ..
        } = &self.records[call];
        self.placed.push(*id);
        if let Some((revision, max_compacted)) = input.named_revision() {
            self.need_past.remove(&(max_compacted, call));
            self.need_future.remove(&(revision, call));
            if !input.is_read_only() && output.as_ref().is_none_or(|it| it.rejection.is_none()) {
                self.compacted = revision;
            }
        }
    }
}
