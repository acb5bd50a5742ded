//! Indexes what later responses show of each key, so that the search can prune choices early.
//!
//! ```text
//!   revision       5        6        7        8        9
//!   write of a     c1       ?        ?        c2
//!   read of a                        x
//! ```
//!
//! After revision 5, either `a` already holds `x`, or an indeterminate write must put `x` at
//! revision 6 or 7.

use super::store::{State, modified};
use crate::ops::{Changes as _, CompletedOp, Op, Output, TxnStep};
use squall_collections::{Collect, DynSort, Lookup, LookupSet};
use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Bound,
};

/// The state of one key according to a response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Seen<'o> {
    Absent,
    Present,
    Holds {
        value: &'o str,
        written: Option<u64>,
    },
}

/// The reads and writes of all successful operations, by key.
#[derive(Default)]
pub(super) struct Lookahead<'o> {
    /// The observed state of each key, by revision.
    seen: BTreeMap<&'o str, BTreeMap<u64, Seen<'o>>>,
    /// The revisions at which a successful operation may have written each key.
    written: Lookup<&'o str, BTreeSet<u64>>,
    /// The gaps: revisions that no successful write reports as its own.
    pub(super) gaps: BTreeSet<u64>,
}

impl<'o> Lookahead<'o> {
    pub(super) fn new(ops: &'o [CompletedOp], claimed: impl Fn(u64) -> bool, last: u64) -> Self {
        let mut lookahead = Lookahead {
            gaps: (2..=last).filter(|r| !claimed(*r)).collect(),
            ..Default::default()
        };
        let keys: BTreeSet<&str> = ops
            .iter()
            .flat_map(|op| op.changes())
            .map(|c| c.key)
            .collect_set();
        for op in ops {
            let (Some(output), Some(revision)) = (op.output(), op.position) else {
                continue;
            };
            let changes = modified(&op.ask, output);
            if changes {
                op.changes()
                    .iter()
                    .for_each(|c| _ = lookahead.written.entry(c.key).or_default().insert(revision));
            }
            // The response to a write shows the state before that write.
            let at = if changes { revision - 1 } else { revision };
            lookahead.add_response(&op.ask, output, at, &keys);
        }
        lookahead
    }

    fn add_response(
        &mut self,
        request: &'o Op,
        output: &'o Output,
        at: u64,
        keys: &BTreeSet<&'o str>,
    ) {
        match (request, output) {
            (Op::Get { key }, Output::Got { value }) => {
                self.record_value(key, at, value.as_deref())
            }
            (Op::Delete { key }, Output::Deleted { count: 0 }) => {
                self.record(key, at, Seen::Absent)
            }
            (Op::Delete { key }, Output::Deleted { .. }) => self.record(key, at, Seen::Present),
            (Op::Cas { key, expect, .. }, Output::Swapped { yes: true }) => {
                self.record_value(key, at, expect.as_deref())
            }
            (Op::Range { prefix, at: past }, Output::Ranged { kvs }) => {
                let at = past.unwrap_or(at);
                for kv in kvs {
                    self.record(
                        &kv.key,
                        at,
                        Seen::Holds {
                            value: &kv.value,
                            written: kv.revision,
                        },
                    );
                }
                let shown: LookupSet<&str> = kvs.iter().map(|kv| kv.key.as_str()).collect();
                keys.iter()
                    .filter(|k| k.starts_with(prefix.as_str()) && !shown.contains(*k))
                    .for_each(|k| self.record(k, at, Seen::Absent));
            }
            (
                Op::Txn {
                    compare,
                    then,
                    otherwise,
                },
                Output::Txn { succeeded, results },
            ) => {
                if *succeeded {
                    compare
                        .iter()
                        .for_each(|c| self.record_value(&c.key, at, c.equals.as_deref()));
                }
                let mut touched = LookupSet::default();
                for (step, result) in if *succeeded { then } else { otherwise }
                    .iter()
                    .zip(results)
                {
                    // Later steps on the same key see the transaction's own changes.
                    if !touched.insert(step.key()) {
                        continue;
                    }
                    match (step, result) {
                        (TxnStep::Get { key }, Output::Got { value }) => {
                            self.record_value(key, at, value.as_deref())
                        }
                        (TxnStep::Delete { key }, Output::Deleted { count: 0 }) => {
                            self.record(key, at, Seen::Absent)
                        }
                        (TxnStep::Delete { key }, Output::Deleted { .. }) => {
                            self.record(key, at, Seen::Present)
                        }
                        _ => {}
                    }
                }
            }
            _ => {}
        }
    }

    fn record_value(&mut self, key: &'o str, at: u64, value: Option<&'o str>) {
        self.record(
            key,
            at,
            value.map_or(Seen::Absent, |value| Seen::Holds {
                value,
                written: None,
            }),
        );
    }

    /// Records that `key` was in the state `seen` at revision `at`, keeping the most precise
    /// observation for each key and revision. Contradictory observations are detected later, during
    /// the replay.
    fn record(&mut self, key: &'o str, at: u64, seen: Seen<'o>) {
        let precision = |seen: &Seen<'_>| match seen {
            Seen::Present => 0,
            Seen::Absent | Seen::Holds { written: None, .. } => 1,
            Seen::Holds {
                written: Some(_), ..
            } => 2,
        };
        let known = self.seen.entry(key).or_default().entry(at).or_insert(seen);
        if precision(&seen) > precision(known) {
            *known = seen;
        }
    }

    /// Counts the keys whose state in `store` differs from the result of their next read. A write
    /// of unknown outcome must change each such key before that read.
    pub(super) fn unsatisfied_keys(&self, store: &State) -> usize {
        self.next_reads(store)
            .filter(|next| !next.is_satisfied)
            .count()
    }

    /// Returns the next read of each key, except for keys that a successful write overwrites first.
    pub(super) fn next_reads<'s>(&'s self, store: &'s State) -> impl Iterator<Item = NextRead<'s>> {
        let now = store.revision;
        self.seen.iter().filter_map(move |(key, seen)| {
            let (at, seen) = self.seen_from(key, seen, now)?;
            let holds = store.keys.get(*key);
            let (fits, expected, written) = match seen {
                Seen::Absent => (holds.is_none(), Expected::Absent, None),
                Seen::Present => (holds.is_some(), Expected::Present, None),
                Seen::Holds { value, written } => {
                    let fits = holds
                        .is_some_and(|(v, r)| &**v == *value && written.is_none_or(|w| w == *r));
                    (fits, Expected::Value(value), *written)
                }
            };
            Some(NextRead {
                key,
                at,
                is_satisfied: fits,
                expected,
                written,
            })
        })
    }

    /// Returns the first observation of a key at or after revision `now`, unless a successful write
    /// overwrites the key first.
    fn seen_from<'s>(
        &'s self,
        key: &str,
        seen: &'s BTreeMap<u64, Seen<'o>>,
        now: u64,
    ) -> Option<(u64, &'s Seen<'o>)> {
        let (&at, seen) = seen.range(now..).next()?;
        let later = (Bound::Excluded(now), Bound::Excluded(at.saturating_add(1)));
        let is_written = self
            .written
            .get(key)
            .is_some_and(|w| w.range(later).next().is_some());
        (!is_written).then_some((at, seen))
    }

    /// Returns the revision and result of the next read of `key` at or after revision `from`, and
    /// the revision that wrote the value, if reported. Returns `None` if there is no such read, or
    /// if a successful write changes the key first.
    pub(super) fn next_expected(
        &self,
        key: &str,
        from: u64,
    ) -> Option<(u64, Expected<'_>, Option<u64>)> {
        let (at, seen) = self.seen_from(key, self.seen.get(key)?, from)?;
        Some(match seen {
            Seen::Absent => (at, Expected::Absent, None),
            Seen::Present => (at, Expected::Present, None),
            Seen::Holds { value, written } => (at, Expected::Value(value), *written),
        })
    }

    /// Returns whether the next read of every key can still be satisfied, starting from `store`.
    ///
    /// `may_write` returns whether an unused write of unknown outcome can give a key the expected
    /// state at a given revision. `width` is the maximum number of keys that one such write
    /// changes.
    pub(super) fn allows(
        &self,
        store: &State,
        width: usize,
        may_write: impl Fn(&str, u64, Expected<'_>) -> bool,
    ) -> bool {
        let now = store.revision;
        // The deadline of each key that needs a write.
        let mut needed: Vec<u64> = vec![];
        let each = self
            .next_reads(store)
            .filter(|next| !next.is_satisfied)
            .all(
                |NextRead {
                     key,
                     at,
                     expected,
                     written,
                     ..
                 }| {
                    needed.push(at);
                    let later = (Bound::Excluded(now), Bound::Excluded(at.saturating_add(1)));
                    self.gaps.range(later).any(|gap| {
                        written.is_none_or(|w| w == *gap) && may_write(key, *gap, expected)
                    })
                },
            );
        needed.dyn_sort();
        let (mut gaps, mut number) = (self.gaps.range(now + 1..).peekable(), 0);
        each && needed.iter().enumerate().all(|(before, until)| {
            while gaps.next_if(|gap| *gap <= until).is_some() {
                number += width;
            }
            before < number
        })
    }
}

/// The next read of a key: the read's revision and result, and whether the replayed store already
/// matches that result.
pub(super) struct NextRead<'s> {
    pub(super) key: &'s str,
    pub(super) at: u64,
    pub(super) is_satisfied: bool,
    pub(super) expected: Expected<'s>,
    /// The revision that wrote the value, if the read reported it.
    pub(super) written: Option<u64>,
}

/// The state in which a read found a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Expected<'v> {
    Absent,
    Present,
    Value(&'v str),
}

impl Expected<'_> {
    /// Returns whether a key whose value is `held` (`None` if absent) matches this expected state.
    pub(super) fn matches(self, held: Option<&str>) -> bool {
        match self {
            Expected::Absent => held.is_none(),
            Expected::Present => held.is_some(),
            Expected::Value(value) => held == Some(value),
        }
    }
}
