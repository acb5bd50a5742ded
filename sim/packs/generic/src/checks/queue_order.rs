//! Decides without a search whether the history of a queue with unique values is linearizable.
//!
//! Such a history is linearizable unless a value is delivered before its enqueue or twice, a value
//! overtakes another, or the queue appears empty although it holds some value throughout (Henzinger,
//! Sezgin and Vafeiadis, "Aspect-oriented linearizability proofs", 2013).
//!
//! A dequeue with an unknown outcome matters only by removing a value that was never delivered. The
//! earlier such a value was acknowledged, the earlier it must be gone. So the first of these dequeues
//! takes the first of these values, and so on.

use super::contradiction::{Contradiction, op_id};
use squall_collections::DynSort;
use squall_linear::{NEVER, RawCall, RawOutcome, Value};
use std::collections::BTreeMap;

/// A value that has entered the queue.
struct Item<'c> {
    enqueue: &'c RawCall,
    dequeue: Option<&'c RawCall>,
    /// If no dequeue returned the value, its rank among such values, from 1.
    missing_rank: Option<usize>,
}

impl<'c> Item<'c> {
    /// Returns the position before which the value cannot have left the queue.
    fn held_until(&self) -> usize {
        self.dequeue.map_or(NEVER, |call| call.invoked)
    }

    fn calls(&self) -> impl Iterator<Item = &'c RawCall> + use<'c> {
        [self.enqueue].into_iter().chain(self.dequeue)
    }

    fn describe(&self) -> String {
        let until = match self.dequeue {
            Some(call) => format!("until {} began", op_id(call)),
            None => "onwards".to_string(),
        };
        let missing = match self.missing_rank {
            None => String::new(),
            Some(1) => ": no dequeue returned it".to_string(),
            Some(rank) => format!(
                ", or an older value was: {rank} values up to it were never delivered, and fewer \
                 dequeues with an unknown outcome had begun"
            ),
        };
        let (value, enqueue) = (&self.enqueue.input, op_id(self.enqueue));
        format!("{value} was in the queue from the end of {enqueue} {until}{missing}")
    }
}

/// Returns a contradiction among `calls`, or `None` if they are linearizable. They must be in order
/// of invocation, and no two may enqueue the same value.
pub(crate) fn contradiction(calls: &[RawCall], is_fifo: bool) -> Option<Contradiction<'_>> {
    let items = match items(calls) {
        Ok(items) => items,
        Err(contradiction) => return Some(contradiction),
    };
    let holders = Holders::new(&items);
    let overtaking = items.iter().filter(|_| is_fifo).filter_map(|item| {
        let dequeue = item.dequeue?;
        let older = holders.longest_before(item.enqueue.invoked)?;
        (older.held_until() > dequeue.returned).then_some((dequeue, item.enqueue, older))
    });
    let overtaking = overtaking.min_by_key(|(dequeue, ..)| dequeue.returned);
    let overtaking = overtaking.map(|(culprit, enqueue, older)| Contradiction {
        culprit,
        others: older.calls().chain([enqueue]).collect(),
        reasons: vec![
            format!(
                "{} was enqueued after {}, but left before it",
                enqueue.input, older.enqueue.input
            ),
            older.describe(),
        ],
    });
    let mut empty = calls
        .iter()
        .filter(|call| call.end == RawOutcome::Ok(Some(Value::Nil)));
    let hiding = empty.find_map(|call| holders.contradict_empty(call));
    overtaking
        .into_iter()
        .chain(hiding)
        .min_by_key(|it| it.culprit.returned)
}

/// Pairs the enqueues with their dequeues, in order of acknowledgement.
fn items(calls: &[RawCall]) -> Result<Vec<Item<'_>>, Contradiction<'_>> {
    let of_kind = |kind| calls.iter().filter(move |call| &*call.kind == kind);
    let mut by_value = BTreeMap::new();
    for enqueue in of_kind("enqueue").filter(|call| !matches!(call.end, RawOutcome::Failed(_))) {
        by_value.insert(
            &enqueue.input,
            Item {
                enqueue,
                dequeue: None,
                missing_rank: None,
            },
        );
    }
    for culprit in of_kind("dequeue") {
        let value = match &culprit.end {
            RawOutcome::Ok(Some(value)) if *value != Value::Nil => value,
            _ => continue,
        };
        let item = by_value
            .get_mut(value)
            .filter(|item| item.enqueue.invoked < culprit.returned);
        let (others, reason) = match item {
            None => (vec![], format!("{value} had not been enqueued")),
            Some(item) => match item.dequeue.replace(culprit) {
                None => continue,
                Some(first) => (
                    vec![item.enqueue, first],
                    format!("{} also returned {value}", op_id(first)),
                ),
            },
        };
        return Err(Contradiction {
            culprit,
            others,
            reasons: vec![reason],
        });
    }
    let mut items = Vec::from_iter(by_value.into_values());
    items.retain(|item| item.dequeue.is_some() || item.enqueue.end != RawOutcome::Unknown);
    items.dyn_sort_by_key(|item| item.enqueue.returned);
    let mut unknown = of_kind("dequeue").filter(|call| call.end == RawOutcome::Unknown);
    for (rank, item) in (1..).zip(items.iter_mut().filter(|item| item.dequeue.is_none())) {
        (item.dequeue, item.missing_rank) = (unknown.next(), Some(rank));
    }
    Ok(items)
}

/// The items that stay in the queue longer than all that were acknowledged before them.
struct Holders<'i, 'c>(Vec<&'i Item<'c>>);

impl<'i, 'c> Holders<'i, 'c> {
    fn new(items: &'i [Item<'c>]) -> Self {
        let mut holders = Vec::from_iter(items);
        holders.dedup_by(|next, kept| next.held_until() <= kept.held_until());
        Holders(holders)
    }

    /// Returns the item that stays longest among those acknowledged before `position`.
    fn longest_before(&self, position: usize) -> Option<&'i Item<'c>> {
        let count = self
            .0
            .partition_point(|item| item.enqueue.returned < position);
        self.0[..count].last().copied()
    }

    /// Finds items that together keep the queue from being empty at any time during `culprit`.
    fn contradict_empty(&self, culprit: &'c RawCall) -> Option<Contradiction<'c>> {
        let (mut position, mut cover) = (culprit.invoked, Vec::new());
        while position < culprit.returned {
            let item = self
                .longest_before(position)
                .filter(|item| item.held_until() > position)?;
            position = item.held_until();
            cover.push(item);
        }
        Some(Contradiction {
            culprit,
            others: cover.iter().flat_map(|item| item.calls()).collect(),
            reasons: cover.iter().map(|item| item.describe()).collect(),
        })
    }
}
