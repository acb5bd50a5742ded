//! Indexes a history by revision for the search: the operations that wrote, may have written or
//! read each revision.

use super::{
    super::{lookahead::Lookahead, store::modified},
    CheckFailure,
    candidate::{CandidateWrite, Slot},
    contradiction, describe_op,
    reach::{Conditions, Reach, writes_of},
    state::SearchState,
};
use crate::checks::out_of_model::OutOfModel;
use crate::ops::{Changes as _, CompletedOp, KeyValue, Op, OpEnd, OpId, Output};
use rustc_hash::FxHashMap;
use squall_collections::{Collect, DynSort, Lookup};
use std::{
    cell::RefCell,
    collections::{BTreeMap, BTreeSet},
};

/// The placeholder for every value that no operation returned or compared with.
pub(super) const UNSEEN: &str = "\u{0}unseen";

pub(super) struct Engine<'o> {
    pub(super) ops: &'o [CompletedOp],
    /// The lease and wait queue activity, which consumes revisions without changing the keys being
    /// checked.
    pub(super) out_of_model: &'o OutOfModel,
    /// For each revision that a successful write created, the index of that write.
    pub(super) claims: BTreeMap<u64, usize>,
    /// The successful operations that changed nothing, by the revision in their response.
    pub(super) readers: Lookup<u64, Vec<usize>>,
    /// The historical reads, by requested revision.
    pub(super) past: Lookup<u64, Vec<usize>>,
    /// The writes of unknown outcome whose revision is known because a read reported it, by
    /// revision.
    pub(super) pinned: BTreeMap<u64, usize>,
    /// The writes of unknown outcome that are not in `pinned`, grouped into classes of
    /// interchangeable writes. Each class is in order of invocation.
    pub(super) classes: Vec<Vec<usize>>,
    /// For each revision, the history index of the first response with that revision or a later
    /// one.
    pub(super) seen_by: BTreeMap<u64, usize>,
    values_seen: BTreeSet<&'o str>,
    /// For each key, a map from the revision of each read to the revision at which, according to
    /// that read, the key was last modified.
    pub(super) last_written: Lookup<&'o str, BTreeMap<u64, u64>>,
    /// For each key, the indeterminate writes that may change it.
    pub(super) may_change: Lookup<&'o str, Vec<CandidateWrite<'o>>>,
    /// The maximum number of keys that one indeterminate write changes.
    pub(super) width: usize,
    /// The conditions of the indeterminate writes, and the writes that can satisfy them.
    pub(super) conditions: Conditions<'o>,
    /// The cached results of `is_consistent`, by operation, branch and revision.
    consistent: RefCell<FxHashMap<(usize, bool, u64), bool>>,
}

/// Adds every stored value that appears in `output` to `into`.
pub(super) fn collect_values<'o>(output: &'o Output, into: &mut BTreeSet<&'o str>) {
    match output {
        Output::Got { value } => into.extend(value.as_deref()),
        Output::Ranged { kvs } => into.extend(kvs.iter().map(|kv| kv.value.as_str())),
        Output::Txn { results, .. } => results.iter().for_each(|r| collect_values(r, into)),
        Output::Done | Output::Swapped { .. } | Output::Deleted { .. } => {}
        Output::Removed { .. } | Output::ReadAll { .. } | Output::Compacted | Output::Kv { .. } => {
        }
        Output::Once { .. }
        | Output::Watched { .. }
        | Output::Lease(_)
        | Output::Line(_)
        | Output::Member(_)
        | Output::Reply(_)
        | Output::Greeted { .. } => {}
    }
}

/// Returns the expected values in the conditions of `op`.
fn compared_values(op: &Op) -> Vec<&str> {
    match op {
        Op::Cas { expect, .. } => expect.as_deref().into_iter().collect(),
        Op::Txn { compare, .. } => compare.iter().filter_map(|c| c.equals.as_deref()).collect(),
        Op::Get { .. } | Op::Put { .. } | Op::Delete { .. } | Op::Range { .. } => vec![],
        Op::DeleteRange { .. } | Op::Reads { .. } | Op::Compact { .. } | Op::Kv(_) => vec![],
        Op::Once { .. }
        | Op::Watch { .. }
        | Op::Lease(_)
        | Op::Line(_)
        | Op::Member(_)
        | Op::Call(_)
        | Op::Hello { .. } => vec![],
    }
}

impl<'o> Engine<'o> {
    pub(super) fn new(
        ops: &'o [CompletedOp],
        out_of_model: &'o OutOfModel,
    ) -> Result<Engine<'o>, CheckFailure> {
        let mut engine = Engine {
            ops,
            out_of_model,
            claims: BTreeMap::new(),
            readers: Lookup::default(),
            past: Lookup::default(),
            pinned: BTreeMap::new(),
            classes: Vec::new(),
            seen_by: BTreeMap::new(),
            values_seen: BTreeSet::new(),
            last_written: Lookup::default(),
            may_change: Lookup::default(),
            width: 0,
            conditions: Conditions::default(),
            consistent: RefCell::default(),
        };
        engine.index_responses()?;
        engine.check_real_time()?;
        engine.index_indeterminate()?;
        Ok(engine)
    }

    fn index_responses(&mut self) -> Result<(), CheckFailure> {
        for (i, op) in self.ops.iter().enumerate() {
            self.values_seen.extend(compared_values(&op.ask));
            let (Some(output), Some(revision)) = (op.output(), op.position) else {
                continue;
            };
            collect_values(output, &mut self.values_seen);
            // An empty store is at revision 1.
            if revision < 1 + u64::from(modified(&op.ask, output)) {
                let summary = format!(
                    "{}, but that revision is lower than the first possible revision",
                    describe_op(op)
                );
                return self.reject(
                    i,
                    "write-in-the-past",
                    summary,
                    (vec![], vec![op.id]),
                    revision,
                );
            }
            if modified(&op.ask, output) {
                if self.out_of_model.claims.contains_key(&revision) {
                    let summary = format!(
                        "{}, but an acknowledged lease or lock operation created that revision",
                        describe_op(op)
                    );
                    return self.reject(
                        i,
                        "duplicate-revision",
                        summary,
                        (vec![], vec![op.id]),
                        revision - 1,
                    );
                }
                if let Some(other) = self.claims.insert(revision, i) {
                    let other = &self.ops[other];
                    let summary = format!(
                        "{} and {} were both acknowledged as the write of revision {revision}",
                        other.id, op.id
                    );
                    let shown = (
                        vec![describe_op(other), describe_op(op)],
                        vec![other.id, op.id],
                    );
                    return self.reject(i, "duplicate-revision", summary, shown, revision - 1);
                }
            } else {
                self.readers.entry(revision).or_default().push(i);
            }
            let mut seen_at = revision;
            if let Op::Range { at: Some(at), .. } = op.ask {
                self.past.entry(at).or_default().push(i);
                seen_at = at;
            }
            if let Output::Ranged { kvs } = output {
                for kv in kvs {
                    self.last_written
                        .entry(&kv.key)
                        .or_default()
                        .extend(kv.revision.map(|written| (seen_at, written)));
                }
            }
        }
        Ok(())
    }

    /// Checks that revisions respect real time: an operation must not have a lower revision than
    /// any operation that returned before it was invoked.
    fn check_real_time(&mut self) -> Result<(), CheckFailure> {
        let completed = || {
            self.ops
                .iter()
                .enumerate()
                .filter_map(|(i, op)| Some((i, op, op.position?)))
        };
        let mut ends: Vec<(usize, usize, u64)> =
            completed().map(|(i, op, r)| (op.ended_at, i, r)).collect();
        ends.dyn_sort();
        let mut begins: Vec<(usize, usize, u64)> = completed()
            .map(|(i, op, r)| (op.invoked_at, i, r))
            .collect();
        begins.dyn_sort();
        let (mut next, mut latest): (usize, Option<(u64, usize)>) = (0, None);
        for (begun, i, revision) in begins {
            while let Some((_, j, r)) = ends.get(next).filter(|(end, ..)| *end < begun) {
                latest = latest.max(Some((*r, *j)));
                next += 1;
            }
            let Some((seen, by)) = latest else { continue };
            let op = &self.ops[i];
            let writes = self.claims.get(&revision) == Some(&i);
            if revision < seen || (writes && revision == seen) {
                let earlier = &self.ops[by];
                let (kind, title) = if writes {
                    ("write-in-the-past", "write in the past")
                } else {
                    ("stale-read", "stale read")
                };
                let summary = format!(
                    "{title}: {}'s {} ({}) was served at revision {revision}, but revision \
                     {seen} had already been observed",
                    op.client, op.id, op.ask
                );
                return self.reject(
                    i,
                    kind,
                    summary,
                    (
                        vec![describe_op(earlier), describe_op(op)],
                        vec![earlier.id, op.id],
                    ),
                    seen,
                );
            }
        }
        let mut first = usize::MAX;
        let mut by_revision: Vec<(u64, usize)> =
            completed().map(|(_, op, r)| (r, op.ended_at)).collect();
        by_revision.dyn_sort();
        for (revision, end) in by_revision.into_iter().rev() {
            first = first.min(end);
            self.seen_by.insert(revision, first);
        }
        Ok(())
    }

    fn index_indeterminate(&mut self) -> Result<(), CheckFailure> {
        let open: Vec<usize> = (0..self.ops.len())
            .filter(|i| self.ops[*i].end == OpEnd::Open && self.ops[*i].ask.may_write())
            .collect();
        // A value with several writers pins none of them.
        let mut writers: Lookup<&str, BTreeSet<usize>> = Lookup::default();
        for (i, op) in self.ops.iter().enumerate() {
            op.changes()
                .into_iter()
                .filter_map(|c| c.value)
                .for_each(|value| _ = writers.entry(value).or_default().insert(i));
        }
        // A get also reveals when its key was last written, if the value's only writer has a
        // response.
        for op in self.ops {
            let (Some(revision), Some(output)) = (op.position, op.output()) else {
                continue;
            };
            let gets: Vec<(&'o str, &'o Output)> = match (&op.ask, output) {
                (Op::Get { key }, output) => vec![(key, output)],
                // Only transactions without changes count, because a read after a write sees that
                // write.
                (
                    Op::Txn {
                        then, otherwise, ..
                    },
                    Output::Txn { succeeded, results },
                ) if !modified(&op.ask, output) => {
                    let steps = if *succeeded { then } else { otherwise };
                    steps
                        .iter()
                        .zip(results)
                        .map(|(step, result)| (step.key(), result))
                        .collect()
                }
                _ => vec![],
            };
            for (key, output) in gets {
                let Output::Got { value: Some(value) } = output else {
                    continue;
                };
                let writer = writers
                    .get(value.as_str())
                    .filter(|w| w.len() == 1)
                    .and_then(|w| w.first());
                let written = writer
                    .and_then(|i| self.ops[*i].position)
                    .filter(|written| *written <= revision);
                if let Some(written) = written {
                    self.last_written
                        .entry(key)
                        .or_default()
                        .entry(revision)
                        .or_insert(written);
                }
            }
        }
        let only = |value: &str| {
            writers
                .get(value)
                .filter(|w| w.len() == 1)
                .and_then(|w| w.first().copied())
        };
        let ranges = self.ops.iter().filter_map(|op| {
            if let Some(Output::Ranged { kvs }) = op.output() {
                Some(kvs)
            } else {
                None
            }
        });
        for KeyValue {
            value, revision, ..
        } in ranges.flatten()
        {
            if let (Some(i), Some(revision)) = (
                only(value).filter(|i| self.ops[*i].end == OpEnd::Open),
                revision,
            ) {
                self.pinned.insert(*revision, i);
            }
        }
        let mut once: Lookup<usize, u64> = Lookup::default();
        for (&revision, &i) in &self.pinned {
            if let Some(first) = once.insert(i, revision) {
                let op = &self.ops[i];
                let summary = format!(
                    "{} was written at revision {first} and again at revision {revision}",
                    describe_op(op)
                );
                return self.reject(
                    i,
                    "written-twice",
                    summary,
                    (vec![], vec![op.id]),
                    revision.max(first) - 1,
                );
            }
        }
        let pinned: BTreeSet<usize> = self.pinned.values().copied().collect_set();
        let mut classes: BTreeMap<String, Vec<usize>> = BTreeMap::new();
        for i in open.into_iter().filter(|i| !pinned.contains(i)) {
            let same = format!("{:?}", self.mask_unseen(&self.ops[i].ask));
            classes.entry(same).or_default().push(i);
        }
        self.classes = classes.into_values().collect();
        for class in &mut self.classes {
            class.dyn_sort_by_key(|i| self.ops[*i].invoked_at);
        }
        let pinned = self
            .pinned
            .iter()
            .map(|(revision, i)| (*i, Slot::Pinned(*revision)));
        let members = self.classes.iter().enumerate();
        let members = members.flat_map(|(class, m)| {
            m.iter()
                .enumerate()
                .map(move |(nth, i)| (*i, Slot::Member(class, nth)))
        });
        let slots: Vec<(usize, Slot)> = pinned.chain(members).collect();
        let last = self
            .seen_by
            .last_key_value()
            .map_or(1, |(revision, _)| *revision);
        let claimed =
            |r: &u64| self.claims.contains_key(r) || self.out_of_model.claims.contains_key(r);
        let gaps = (2..=last).filter(|r| !claimed(r)).collect();
        let (conditions, conditional) =
            Conditions::of((self.ops, &self.claims), &slots, gaps, |i, revision| {
                self.in_time(i, revision)
            });
        for (i, slot) in slots {
            for succeeded in [true, false] {
                let left = writes_of(&self.ops[i].ask, succeeded);
                self.width = self.width.max(left.len());
                for (key, value) in left {
                    let condition = conditional.get(&i).map(|writer| (*writer, succeeded));
                    self.may_change
                        .entry(key)
                        .or_default()
                        .push(CandidateWrite {
                            op: i,
                            slot,
                            value,
                            condition,
                        });
                }
            }
        }
        self.conditions = conditions;
        Ok(())
    }

    fn reject(
        &self,
        culprit: usize,
        kind: &'static str,
        summary: String,
        shown: (Vec<String>, Vec<OpId>),
        until: u64,
    ) -> Result<(), CheckFailure> {
        Err(CheckFailure::Invalid(Box::new(contradiction(
            self.ops, culprit, kind, summary, shown, until,
        ))))
    }

    /// Returns a copy of `op` in which the placeholder [`UNSEEN`] replaces every value that no
    /// operation returned or compared with.
    pub(super) fn mask_unseen(&self, op: &Op) -> Op {
        let blur = |value: &mut String| {
            if !self.values_seen.contains(value.as_str()) {
                *value = UNSEEN.to_string();
            }
        };
        let mut op = op.clone();
        match &mut op {
            Op::Put { value, .. } | Op::Cas { value, .. } => blur(value),
            Op::Txn {
                then, otherwise, ..
            } => {
                for step in then.iter_mut().chain(otherwise) {
                    if let crate::ops::TxnStep::Put { value, .. } = step {
                        blur(value);
                    }
                }
            }
            Op::Get { .. } | Op::Delete { .. } | Op::Range { .. } => {}
            Op::DeleteRange { .. } | Op::Reads { .. } | Op::Compact { .. } | Op::Kv(_) => {}
            Op::Once { .. }
            | Op::Watch { .. }
            | Op::Lease(_)
            | Op::Line(_)
            | Op::Member(_)
            | Op::Call(_)
            | Op::Hello { .. } => {}
        }
        op
    }

    /// Returns whether, starting from `store`, the indeterminate write `change` can happen at
    /// revision `at`.
    pub(super) fn may_change_at<'r>(
        &self,
        change: &CandidateWrite<'_>,
        at: u64,
        (lookahead, store): (&Lookahead<'_>, &SearchState),
        reach: impl FnOnce() -> &'r Reach,
    ) -> bool {
        let unused = |(class, nth)| store.used.get(&class).is_none_or(|used| nth >= *used);
        let left = if let Slot::Member(class, nth) = change.slot {
            unused((class, nth))
        } else {
            true
        };
        left && self.may_be_at(change, at)
            && change
                .condition
                .is_none_or(|(writer, succeeded)| reach().allows(writer, succeeded, at))
            && self.is_consistent(change, at, lookahead)
    }

    fn may_be_at(&self, change: &CandidateWrite<'_>, at: u64) -> bool {
        let fits_slot = match change.slot {
            Slot::Pinned(pinned) => pinned == at,
            Slot::Member(..) => !self.pinned.contains_key(&at),
        };
        fits_slot && self.may_write(change.op, at)
    }

    /// Returns whether applying `change` at revision `at` is consistent with later reads. The next
    /// read of each written key must return the written value, unless another write can overwrite
    /// the key first.
    fn is_consistent(
        &self,
        change: &CandidateWrite<'_>,
        at: u64,
        lookahead: &Lookahead<'_>,
    ) -> bool {
        let cache_key = (change.op, change.case(), at);
        if let Some(known) = self.consistent.borrow().get(&cache_key) {
            return *known;
        }
        let is = writes_of(&self.ops[change.op].ask, change.case())
            .into_iter()
            .all(|(key, value)| {
                let Some((by, seen, written)) = lookahead.next_expected(key, at) else {
                    return true;
                };
                let again = |other: &CandidateWrite<'_>| {
                    let may = |gap: &u64| {
                        written.is_none_or(|written| written == *gap) && self.may_be_at(other, *gap)
                    };
                    other.op != change.op
                        && seen.matches(other.value)
                        && lookahead
                            .gaps
                            .range(at + 1..)
                            .take_while(|gap| **gap <= by)
                            .any(may)
                };
                (seen.matches(value) && written.is_none_or(|written| written == at))
                    || self.may_change.get(key).into_iter().flatten().any(again)
            });
        self.consistent.borrow_mut().insert(cache_key, is);
        is
    }

    /// Returns whether `op` was invoked before any client observed `revision`.
    pub(super) fn in_time(&self, op: usize, revision: u64) -> bool {
        let first_seen = self
            .seen_by
            .range(revision..)
            .next()
            .map_or(usize::MAX, |(_, end)| *end);
        self.ops[op].invoked_at < first_seen
    }

    /// Returns whether `op`, a write of unknown outcome, may have created `revision`. It must have
    /// been invoked before that revision was observed, and no later read may report an older mod
    /// revision for its keys.
    pub(super) fn may_write(&self, op: usize, revision: u64) -> bool {
        let overwritten = |key: &str| {
            let next_read = self
                .last_written
                .get(key)
                .and_then(|reads| reads.range(revision..).next());
            next_read.is_none_or(|(_, written)| *written >= revision)
        };
        // A transaction may write only some of its keys, so later reads do not exclude it.
        let is_txn = matches!(self.ops[op].ask, Op::Txn { .. });
        self.in_time(op, revision)
            && (is_txn
                || self.ops[op]
                    .ask
                    .changes(None)
                    .iter()
                    .all(|c| overwritten(c.key)))
    }
}
