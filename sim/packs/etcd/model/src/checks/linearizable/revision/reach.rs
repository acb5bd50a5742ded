//! Computes which conditional writes can still happen from a given store.
//!
//! ```text
//!   store:          a = 1
//!   a later read:   b = 2
//!   unused writes:  `if a = 1 then b = 2` and `put a = 3`
//! ```
//!
//! After `put a = 3`, `a` never holds 1 again, so nothing can write 2 to `b`. Without this analysis
//! the search would notice only at the read of `b`, after trying every way to fill the gaps before
//! it.
//!
//! This is the delete relaxation from automated planning (Bonet and Geffner 2001), in which a fact
//! stays true once it is established. It gives the earliest revision at which each condition can
//! hold and each write can happen. These are lower bounds for every real order, so pruning by them
//! is sound.

use super::{candidate::Slot, state::SearchState};
use crate::ops::{Changes as _, CompletedOp, Op, TxnStep};
use squall_collections::{Collect, Lookup};
use std::{collections::BTreeMap, ops::Range};

/// The revision that means "never": it marks a fact that cannot become true, or a write that cannot
/// happen.
const NEVER: u64 = u64::MAX;

/// A fact about a key: `key` has `value` if `holds` is true, and does not have it if `holds` is
/// false.
struct Fact<'o> {
    key: &'o str,
    value: Option<&'o str>,
    holds: bool,
    /// The revisions of the successful writes that make this fact true.
    established_at: Vec<u64>,
}

impl Fact<'_> {
    fn fits(&self, value: Option<&str>) -> bool {
        (self.value == value) == self.holds
    }
}

/// One branch of a conditional write. Its fields are indices into `Conditions::facts`.
#[derive(Default)]
struct Branch {
    /// The facts needed for this branch to run. A `then` branch needs all of them, and an
    /// `otherwise` branch needs any one.
    requires: Vec<usize>,
    /// The facts that are true after this branch.
    establishes: Vec<usize>,
}

/// An indeterminate write that has a condition or can satisfy another write's condition.
struct Writer {
    slot: Slot,
    /// The earliest revision that the write can have created, given its invocation time.
    first: u64,
    then: Branch,
    otherwise: Branch,
}

/// The conditions of the indeterminate writes, and the writes that can satisfy them.
#[derive(Default)]
pub(super) struct Conditions<'o> {
    facts: Vec<Fact<'o>>,
    writers: Vec<Writer>,
    /// The gaps: revisions that no successful write reports as its own.
    gaps: Vec<u64>,
}

/// For each writer, the earliest revisions at which its `then` and `otherwise` branches can run.
pub(super) struct Reach(Vec<(u64, u64)>);

/// Returns the final value of each key that `op` writes if its condition evaluates to `succeeded`.
pub(super) fn writes_of(op: &Op, succeeded: bool) -> BTreeMap<&str, Option<&str>> {
    let steps = match op {
        Op::Txn { then, .. } if succeeded => then,
        Op::Txn {
            compare, otherwise, ..
        } if !compare.is_empty() => otherwise,
        op if succeeded => {
            return op
                .changes(None)
                .into_iter()
                .map(|change| (change.key, change.value))
                .collect();
        }
        _ => return BTreeMap::new(),
    };
    steps
        .iter()
        .filter_map(|step| Some((step.key(), TxnStep::written_value(step)?)))
        .collect_map()
}

/// Returns the keys and the expected values in the condition of `op`.
pub(super) fn compares(op: &Op) -> Vec<(&str, Option<&str>)> {
    match op {
        Op::Cas { key, expect, .. } => vec![(key, expect.as_deref())],
        Op::Txn { compare, .. } => compare
            .iter()
            .map(|c| (c.key.as_str(), c.equals.as_deref()))
            .collect(),
        _ => vec![],
    }
}

impl<'o> Conditions<'o> {
    /// Indexes the conditions of the writes of unknown outcome in `slots`. Also returns a map from
    /// the index of each conditional operation to its index in `writers`.
    pub(super) fn of(
        (ops, claims): (&'o [CompletedOp], &BTreeMap<u64, usize>),
        slots: &[(usize, Slot)],
        gaps: Vec<u64>,
        in_time: impl Fn(usize, u64) -> bool,
    ) -> (Conditions<'o>, BTreeMap<usize, usize>) {
        let mut conditional = BTreeMap::new();
        let mut known: Lookup<(&'o str, Option<&'o str>), usize> = Lookup::default();
        let mut facts: Vec<Fact<'o>> = Vec::new();
        for (key, value) in slots.iter().flat_map(|(i, _)| compares(&ops[*i].ask)) {
            known.entry((key, value)).or_insert_with(|| {
                facts.extend([true, false].map(|holds| Fact {
                    key,
                    value,
                    holds,
                    established_at: vec![],
                }));
                facts.len() - 2
            });
        }
        let mut of_key: Lookup<&'o str, Vec<usize>> = Lookup::default();
        facts
            .iter()
            .enumerate()
            .for_each(|(n, fact)| of_key.entry(fact.key).or_default().push(n));
        for (revision, claim) in claims {
            for change in ops[*claim].changes() {
                for n in of_key.get(change.key).into_iter().flatten() {
                    if facts[*n].fits(change.value) {
                        facts[*n].established_at.push(*revision);
                    }
                }
            }
        }
        let mut conditions = Conditions {
            facts,
            gaps,
            writers: vec![],
        };
        for (i, slot) in slots {
            let op = &ops[*i].ask;
            let required: Vec<usize> = compares(op).iter().map(|compare| known[compare]).collect();
            let makes = |succeeded| {
                let fits = |(key, value)| {
                    let some = of_key.get(key).into_iter().flatten();
                    some.copied()
                        .filter(|n| conditions.facts[*n].fits(value))
                        .collect::<Vec<_>>()
                };
                writes_of(op, succeeded)
                    .into_iter()
                    .flat_map(fits)
                    .collect()
            };
            let otherwise = Branch {
                requires: required.iter().map(|n| n + 1).collect(),
                establishes: makes(false),
            };
            let writer = Writer {
                slot: *slot,
                first: conditions
                    .gaps
                    .get(conditions.gaps.partition_point(|gap| !in_time(*i, *gap)))
                    .copied()
                    .unwrap_or(NEVER),
                then: Branch {
                    requires: required,
                    establishes: makes(true),
                },
                otherwise,
            };
            let has_condition = !writer.then.requires.is_empty();
            if has_condition {
                conditional.insert(*i, conditions.writers.len());
            }
            if has_condition || !writer.then.establishes.is_empty() {
                conditions.writers.push(writer);
            }
        }
        (conditions, conditional)
    }

    /// Returns whether a successful write makes the given fact true at a revision strictly between
    /// `between.start` and `between.end`.
    pub(super) fn is_acknowledged(
        &self,
        (key, value, holds): (&str, Option<&str>, bool),
        between: Range<u64>,
    ) -> bool {
        let same = |fact: &&Fact<'_>| fact.key == key && fact.value == value && fact.holds == holds;
        let made = self
            .facts
            .iter()
            .find(same)
            .map_or(&[][..], |fact| &fact.established_at);
        made.get(made.partition_point(|at| *at <= between.start))
            .is_some_and(|at| *at < between.end)
    }

    /// Computes the earliest revision at which each branch of each write in `self.writers` can run,
    /// starting from `store`.
    pub(super) fn reach(&self, store: &SearchState) -> Reach {
        let now = store.state.revision;
        let since = |fact: &Fact<'_>| {
            if fact.fits(store.state.get(fact.key)) {
                now
            } else {
                fact.established_at
                    .get(fact.established_at.partition_point(|at| *at <= now))
                    .copied()
                    .unwrap_or(NEVER)
            }
        };
        let mut since: Vec<u64> = self.facts.iter().map(since).collect();
        let mut reach = vec![(NEVER, NEVER); self.writers.len()];
        let mut changed = true;
        while std::mem::take(&mut changed) {
            for (writer, reached) in self.writers.iter().zip(&mut reach) {
                let done = |ready: u64| match writer.slot {
                    _ if ready == NEVER => NEVER,
                    Slot::Pinned(at) => {
                        if at > ready {
                            at
                        } else {
                            NEVER
                        }
                    }
                    Slot::Member(class, nth)
                        if store.used.get(&class).is_some_and(|used| nth < *used) =>
                    {
                        NEVER
                    }
                    Slot::Member(..) => {
                        let from = writer.first.max(ready.saturating_add(1));
                        self.gaps
                            .get(self.gaps.partition_point(|gap| *gap < from))
                            .copied()
                            .unwrap_or(NEVER)
                    }
                };
                let all = writer
                    .then
                    .requires
                    .iter()
                    .map(|n| since[*n])
                    .fold(now, u64::max);
                let one = writer
                    .otherwise
                    .requires
                    .iter()
                    .map(|n| since[*n])
                    .min()
                    .unwrap_or(NEVER);
                for (branch, ready, at) in [
                    (&writer.then, all, &mut reached.0),
                    (&writer.otherwise, one, &mut reached.1),
                ] {
                    let by = done(ready);
                    if by < *at {
                        *at = by;
                        for n in &branch.establishes {
                            changed |= by < since[*n];
                            since[*n] = since[*n].min(by);
                        }
                    }
                }
            }
        }
        Reach(reach)
    }
}

impl Reach {
    /// Returns whether a branch of `writer` can run at or before `revision`. The branch is `then`
    /// if `succeeded` is true, and `otherwise` if not.
    pub(super) fn allows(&self, writer: usize, succeeded: bool, revision: u64) -> bool {
        let (then, otherwise) = self.0[writer];
        (if succeeded { then } else { otherwise }) <= revision
    }
}
