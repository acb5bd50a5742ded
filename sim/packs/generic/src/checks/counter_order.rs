//! Decides without a search whether the history of a counter that grows by 1 is linearizable.
//!
//! The step to the count k must follow the start of every read below k, and precede the end of every
//! other read. Each step in turn takes the increment that ends first among those that begin in time.

use super::contradiction::{Contradiction, op_id};
use squall_collections::DynSort;
use squall_linear::{RawCall, RawOutcome, Value};
use std::{cmp::Reverse, collections::BinaryHeap};

/// The largest number of increments in a witness.
const INCREMENTS_SHOWN: usize = 5;

/// A count and the read that returned it.
type Read<'c> = (i64, &'c RawCall);

struct Counter<'c> {
    /// In order of their counts.
    reads: Vec<Read<'c>>,
    /// Those that did not fail, in order of invocation.
    increments: Vec<&'c RawCall>,
}

/// Returns a contradiction among `calls`, or `None` if they are linearizable. They must be in order
/// of invocation.
pub(crate) fn contradiction(calls: &[RawCall]) -> Option<Contradiction<'_>> {
    let (mut reads, mut increments) = (Vec::new(), Vec::new());
    for call in calls {
        match (&*call.kind, &call.end) {
            ("read", RawOutcome::Ok(Some(Value::Int(count)))) => reads.push((*count, call)),
            ("add", RawOutcome::Ok(_) | RawOutcome::Unknown) => increments.push(call),
            _ => {}
        }
    }
    reads.dyn_sort_by_key(|read| read.0);
    Counter { reads, increments }.contradiction()
}

impl<'c> Counter<'c> {
    fn contradiction(&self) -> Option<Contradiction<'c>> {
        let mut first_to_end = self.reads.clone();
        for index in (1..first_to_end.len()).rev() {
            if first_to_end[index].1.returned < first_to_end[index - 1].1.returned {
                first_to_end[index - 1] = first_to_end[index];
            }
        }
        let mut unused = BinaryHeap::new();
        let (mut count, mut later) = (0, self.increments.iter().peekable());
        for (index, &read) in self.reads.iter().enumerate() {
            let first = first_to_end[index];
            while let Some(call) = later.next_if(|it| it.invoked < first.1.returned) {
                unused.push(Reverse(call.returned));
            }
            while count < read.0 {
                if unused.pop().is_none() {
                    return Some(self.explain(first));
                }
                count += 1;
            }
            // The remaining increments, and the higher reads, must follow this read.
            let higher = first_to_end.get(self.reads.partition_point(|it| it.0 <= count));
            let overlapping = later.clone().take_while(|it| it.invoked < read.1.invoked);
            let mut ends = overlapping
                .chain(higher.map(|it| &it.1))
                .map(|call| call.returned)
                .chain(unused.peek().map(|end| end.0));
            if read.0 < 0 || ends.any(|end| end < read.1.invoked) {
                return Some(self.explain(read));
            }
        }
        None
    }

    /// Finds the read, or the initial count, from which the counter cannot have reached `read`.
    fn explain(&self, read: Read<'c>) -> Contradiction<'c> {
        let mut bases = self.reads.clone();
        bases.dyn_sort_by_key(|base| base.1.returned.abs_diff(read.1.invoked));
        let mut bases = bases.into_iter().map(Some).chain([None]);
        let found = bases.find_map(|base| self.compare(base, read));
        found.unwrap_or(Contradiction {
            culprit: read.1,
            others: vec![],
            reasons: vec![],
        })
    }

    fn compare(
        &self,
        base: Option<Read<'c>>,
        (count, culprit): Read<'c>,
    ) -> Option<Contradiction<'c>> {
        let (from, began, ended) = base.map_or((0, 0, 0), |(count, call)| {
            (count, call.invoked, call.returned)
        });
        let all = self.increments.iter().copied();
        let certain = all
            .clone()
            .filter(|it| it.invoked >= ended && it.returned < culprit.invoked);
        let possible = all.filter(|it| it.returned > began && it.invoked < culprit.returned);
        let (least, most) = (certain.clone().count() as i64, possible.count() as i64);
        let bound = match count.saturating_sub(from) {
            growth if growth > most => format!("at most {most}"),
            growth if growth < least && ended <= culprit.invoked => format!("at least {least}"),
            _ => return None,
        };
        let start = base.map_or("the counter started at".to_string(), |it| {
            format!("{} returned", op_id(it.1))
        });
        Some(Contradiction {
            culprit,
            others: certain
                .take(INCREMENTS_SHOWN)
                .chain(base.map(|it| it.1))
                .collect(),
            reasons: vec![format!(
                "{start} {from}, and {bound} of the increments took effect in between"
            )],
        })
    }
}
