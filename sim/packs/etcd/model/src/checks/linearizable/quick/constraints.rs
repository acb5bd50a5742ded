//! Derives and queries constraints. A constraint is a fact about a key that follows from a
//! response. Constraints are kept only for keys that a write of unknown outcome may change.

use super::{
    super::log::{Kind, NONE, Row},
    replay::{Constraint, FxMap, Impossible, Replay, ReplayFailure, RevisionIndex},
};
use crate::checks::out_of_model::OutOfModel;
use squall_collections::DynSort;
use std::cmp::Reverse;

impl Replay<'_> {
    /// Calls `each` with every key and value that the write in `row` may produce.
    pub(super) fn for_each_write(&self, row: &Row, mut each: impl FnMut(u32, u32)) {
        match row.kind {
            Kind::Put | Kind::Swap => each(row.key, row.value),
            Kind::Delete => each(row.key, NONE),
            Kind::Txn => {
                let txn = &self.log.txns[row.extra as usize];
                for step in txn
                    .then
                    .iter()
                    .chain(&txn.otherwise)
                    .filter(|s| s.kind != Kind::Get)
                {
                    each(step.key, step.value);
                }
            }
            Kind::Get | Kind::Range => {}
        }
    }

    pub(super) fn index_writers(&mut self, indeterminate: &[u32]) {
        for &i in indeterminate {
            let mut writes = Vec::new();
            self.for_each_write(&self.log.rows[i as usize], |key, value| {
                writes.push((key, value))
            });
            for (key, value) in writes {
                self.constraints.entry(key).or_default();
                let writers = self.writers.entry((key, value)).or_default();
                if writers.last() != Some(&i) {
                    writers.push(i);
                }
            }
        }
    }

    /// Collects, from all responses, the constraints on each key that a write of unknown outcome
    /// may change.
    pub(super) fn collect_constraints(&mut self) {
        let log = self.log;
        self.changeable = self.constraints.keys().copied().collect();
        self.changeable.dyn_sort();
        let known = &mut self.constraints;
        let mut add = |key: u32, revision: u64, what: Constraint| {
            if let Some((all, _)) = known.get_mut(&key) {
                all.push((revision, what));
            }
        };
        let mut shown: FxMap<u32, ()> = FxMap::default();
        for row in log.rows.iter().filter(|row| row.revision > 0) {
            let before = row.revision - u64::from(row.changed);
            match row.kind {
                Kind::Get => add(row.key, row.revision, Constraint::Holds(row.value, 0)),
                Kind::Put => add(row.key, row.revision, Constraint::Written),
                Kind::Swap if row.succeeded => {
                    add(row.key, before, Constraint::Holds(row.extra, 0));
                    add(row.key, row.revision, Constraint::Written);
                }
                Kind::Swap => add(row.key, row.revision, Constraint::HoldsNot(row.extra)),
                Kind::Delete if row.succeeded => {
                    add(row.key, before, Constraint::Present);
                    add(row.key, row.revision, Constraint::Written);
                }
                Kind::Delete => add(row.key, row.revision, Constraint::Holds(NONE, 0)),
                Kind::Range => {
                    let range = &log.ranges[row.extra as usize];
                    let at = range.at.unwrap_or(row.revision);
                    shown.clear();
                    for kv in &log.range_items[range.items.start as usize..range.items.end as usize]
                    {
                        add(kv.key, at, Constraint::Holds(kv.value, kv.written));
                        shown.insert(kv.key, ());
                    }
                    let prefix = row.key;
                    for &key in &self.changeable {
                        if self.prefixes_of[key as usize].contains(&prefix)
                            && !shown.contains_key(&key)
                        {
                            add(key, at, Constraint::Holds(NONE, 0));
                        }
                    }
                }
                Kind::Txn => {
                    let txn = &log.txns[row.extra as usize];
                    if row.succeeded {
                        txn.compare.iter().for_each(|(key, holds)| {
                            add(*key, before, Constraint::Holds(*holds, 0))
                        });
                    }
                    for (i, step) in if row.succeeded {
                        &txn.then
                    } else {
                        &txn.otherwise
                    }
                    .iter()
                    .enumerate()
                    {
                        let steps = if row.succeeded {
                            &txn.then
                        } else {
                            &txn.otherwise
                        };
                        // A step on a key that the transaction already wrote shows only that write.
                        let own = steps[..i]
                            .iter()
                            .any(|s| s.key == step.key && s.kind != Kind::Get);
                        match step.kind {
                            Kind::Get if !own => {
                                add(step.key, before, Constraint::Holds(step.result, 0))
                            }
                            Kind::Put => add(step.key, row.revision, Constraint::Written),
                            Kind::Delete if step.result == 1 => {
                                if !own {
                                    add(step.key, before, Constraint::Present);
                                }
                                add(step.key, row.revision, Constraint::Written);
                            }
                            Kind::Delete if !own => {
                                add(step.key, before, Constraint::Holds(NONE, 0))
                            }
                            _ => {}
                        }
                    }
                }
            }
        }
        // Within a revision, sort the write before the observations of its result.
        for (all, _) in self.constraints.values_mut() {
            all.dyn_sort_by_key(|(revision, known)| (*revision, *known != Constraint::Written));
            // A later read of the same value may report the revision that wrote it.
            let mut later = (NONE, 0);
            for (revision, known) in all.iter_mut().rev() {
                if let Constraint::Holds(value, written) = known {
                    if *written == 0 && *value == later.0 && later.1 <= *revision {
                        *written = later.1;
                    }
                    later = (*value, *written);
                }
            }
        }
    }

    /// Divides the writes of unknown outcome into those that some read depends on and the rest. The
    /// rest are recorded as candidates for any gap (a revision that no response reports writing).
    pub(super) fn classify_indeterminate(&mut self, indeterminate: &[u32]) {
        let mut seen: FxMap<(u32, u32), ()> = FxMap::default();
        for (key, (all, _)) in &self.constraints {
            for (_, known) in all {
                if let Constraint::Holds(value, written) = known {
                    seen.insert((*key, *value), ());
                    if *written > 0 {
                        self.pinned.insert(*written, (*key, *value));
                    }
                }
            }
        }
        // If a conditional write's value was seen, the value that it expects must have existed too.
        loop {
            let before = seen.len();
            for &i in indeterminate.iter().rev() {
                let row = &self.log.rows[i as usize];
                let mut was_seen = false;
                self.for_each_write(row, |key, value| {
                    was_seen |= value != NONE && seen.contains_key(&(key, value))
                });
                match row.kind {
                    _ if !was_seen => {}
                    Kind::Swap => _ = seen.insert((row.key, row.extra), ()),
                    Kind::Txn => self.log.txns[row.extra as usize]
                        .compare
                        .iter()
                        .for_each(|c| _ = seen.insert(*c, ())),
                    _ => {}
                }
            }
            if seen.len() == before {
                break;
            }
        }
        let mut unseen: FxMap<u32, Vec<u32>> = FxMap::default();
        for &i in indeterminate {
            let row = &self.log.rows[i as usize];
            let mut was_seen = false;
            // A value with several possible writers requires none in particular, and neither does
            // an absent key.
            self.for_each_write(row, |key, value| {
                was_seen |= value != NONE
                    && seen.contains_key(&(key, value))
                    && self.writers[&(key, value)].len() == 1;
            });
            if !was_seen {
                let mut keys = Vec::new();
                self.for_each_write(row, |key, _| keys.push(key));
                keys.into_iter()
                    .for_each(|key| self.unobserved_by_key.entry(key).or_default().push(i));
            }
            match row.kind {
                _ if was_seen => {}
                Kind::Put => unseen.entry(row.key).or_default().push(i),
                _ => self.conditional.push(i),
            }
        }
        self.unseen = unseen.into_iter().map(|(key, all)| (key, all, 0)).collect();
        self.unseen.sort_unstable_by_key(|(key, ..)| *key);
    }

    /// Determines whether the response in row `i`, which does not match the replayed store, proves
    /// a violation. Returns `Impossible` if no order of the writes of unknown outcome can explain
    /// the response, and `Unsure` if a different order might.
    pub(super) fn classify_mismatch(
        &self,
        i: u32,
        revision: u64,
        claims: &[u32],
        out_of_model: &OutOfModel,
    ) -> ReplayFailure {
        let mut observed: Vec<(u32, u32, u64)> = Vec::new();
        self.for_each_observed(i, |key, value, written| {
            observed.push((key, value, written))
        });
        let impossible = observed.into_iter().find_map(|(key, value, written)| {
            let since = self.cannot_hold(key, value, written, revision, claims, out_of_model)?;
            Some(ReplayFailure::Impossible(Box::new(Impossible {
                row: i,
                key,
                value,
                revision,
                since,
                filled: None,
            })))
        });
        impossible.unwrap_or(ReplayFailure::Unsure)
    }

    /// Returns the earliest response with a value that no order of the writes of unknown outcome
    /// can explain.
    pub(super) fn first_impossible_read(&self, order: &RevisionIndex<'_>) -> Option<Impossible> {
        let log = self.log;
        let mut first: Option<Impossible> = None;
        for (i, row) in log
            .rows
            .iter()
            .enumerate()
            .filter(|(_, row)| row.revision > 0)
        {
            let past = if row.kind == Kind::Range {
                log.ranges[row.extra as usize].at
            } else {
                None
            };
            let revision = past.unwrap_or(row.revision).max(1) - u64::from(row.changed);
            if first
                .as_ref()
                .is_some_and(|first| first.revision <= revision)
            {
                continue;
            }
            self.for_each_observed(i as u32, |key, value, written| {
                // Other keys can only be checked during a replay, against the current store.
                if self.constraints.contains_key(&key)
                    && first.as_ref().is_none_or(|first| first.revision > revision)
                    && let Some(since) = self.cannot_hold(
                        key,
                        value,
                        written,
                        revision,
                        &order.claims,
                        order.out_of_model,
                    )
                {
                    first = Some(Impossible {
                        row: i as u32,
                        key,
                        value,
                        revision,
                        since,
                        filled: None,
                    });
                }
            });
        }
        first
    }

    /// Calls `each` for every key whose state the response in row `i` reveals. The arguments are
    /// the key, its value and the revision that wrote the value (0 if not reported).
    fn for_each_observed(&self, i: u32, mut each: impl FnMut(u32, u32, u64)) {
        let log = self.log;
        let row = &log.rows[i as usize];
        match row.kind {
            Kind::Get => each(row.key, row.value, 0),
            Kind::Swap if row.succeeded => each(row.key, row.extra, 0),
            Kind::Delete if !row.succeeded => each(row.key, NONE, 0),
            Kind::Range => {
                let range = &log.ranges[row.extra as usize];
                let shown = &log.range_items[range.items.start as usize..range.items.end as usize];
                shown
                    .iter()
                    .for_each(|kv| each(kv.key, kv.value, kv.written));
                let is_shown = |key: u32| shown.iter().any(|kv| kv.key == key);
                let missing = (0..self.cells.len() as u32).filter(|key| {
                    self.prefixes_of[*key as usize].contains(&row.key) && !is_shown(*key)
                });
                missing.for_each(|key| each(key, NONE, 0));
            }
            Kind::Txn if row.succeeded => log.txns[row.extra as usize]
                .compare
                .iter()
                .for_each(|(key, holds)| each(*key, *holds, 0)),
            _ => {}
        }
    }

    /// Checks whether `key` can hold `value` at `revision`. If it cannot, returns the last revision
    /// at which the key certainly held something else. Otherwise returns `None`.
    pub(super) fn cannot_hold(
        &self,
        key: u32,
        value: u32,
        written: u64,
        revision: u64,
        claims: &[u32],
        out_of_model: &OutOfModel,
    ) -> Option<u64> {
        let Some((all, _)) = self.constraints.get(&key) else {
            // No indeterminate write touches this key, so the replayed value is exact.
            let cell = self.cells[key as usize];
            return (cell.value != value || (written != 0 && written != cell.written))
                .then_some(cell.written.max(1));
        };
        let end = all.partition_point(|(r, _)| *r <= revision);
        let mut since = 1;
        for (at, known) in all[..end].iter().rev() {
            let otherwise = match known {
                Constraint::Written => {
                    let left = self.value_written_by(claims[*at as usize], key);
                    if left == Some(value) && (written == 0 || written == *at) {
                        return None;
                    }
                    // If the written value is unknown, draw no conclusion.
                    left?;
                    true
                }
                Constraint::Holds(other, observed_write) => {
                    *other != value
                        || (written != 0 && *observed_write != 0 && *observed_write != written)
                }
                Constraint::Present => value == NONE,
                Constraint::HoldsNot(not) => *not == value,
            };
            // Skip observations of `revision` itself, because they include the one being tested.
            if otherwise && (*at < revision || *known == Constraint::Written) {
                since = *at;
                break;
            }
        }
        if since == 1 && value == NONE && written == 0 {
            return None;
        }
        let gap = |r: u64| claims[r as usize] == NONE && !out_of_model.claims.contains_key(&r);
        let (from, to) = if written > 0 {
            (written, written)
        } else {
            (since + 1, revision)
        };
        let latest = (from.max(since + 1).max(2)..=to.min(revision))
            .rev()
            .find(|r| gap(*r));
        let is_writable = latest.is_some_and(|latest| {
            self.writers
                .get(&(key, value))
                .is_some_and(|w| w.iter().any(|i| self.log.rows[*i as usize].floor < latest))
        });
        (!is_writable).then_some(since)
    }

    /// Returns the value that the successful write in row `claim` gave `key`, if it is known.
    pub(super) fn value_written_by(&self, claim: u32, key: u32) -> Option<u32> {
        let row = &self.log.rows[claim as usize];
        match row.kind {
            Kind::Put | Kind::Swap => Some(row.value),
            Kind::Delete => Some(NONE),
            Kind::Txn => {
                let txn = &self.log.txns[row.extra as usize];
                let steps = if row.succeeded {
                    &txn.then
                } else {
                    &txn.otherwise
                };
                steps
                    .iter()
                    .rev()
                    .find(|s| s.key == key && s.kind != Kind::Get)
                    .map(|s| s.value)
            }
            Kind::Get | Kind::Range => None,
        }
    }

    /// Returns the constraints on `key` at or after revision `from`, in order.
    pub(super) fn constraints_from(&mut self, key: u32, from: u64) -> &[(u64, Constraint)] {
        let Some((all, past)) = self.constraints.get_mut(&key) else {
            return &[];
        };
        while all.get(*past).is_some_and(|(revision, _)| *revision < from) {
            *past += 1;
        }
        &all[*past..]
    }

    /// Returns the first constraint at or after revision `from` that the current value of `key`
    /// does not satisfy, and the latest revision at which a write can satisfy it.
    pub(super) fn next_unmet(&mut self, key: u32, from: u64) -> Option<(Constraint, u64)> {
        let cell = self.cells[key as usize];
        let mut open: Option<(Constraint, u64)> = None;
        for (by, known) in self.constraints_from(key, from) {
            match *known {
                Constraint::Written => break,
                Constraint::Holds(value, written)
                    if cell.value == value && (written == 0 || written == cell.written) =>
                {
                    break;
                }
                // If the read reported the revision of the write, that is the deadline. The same
                // write may also satisfy earlier constraints.
                Constraint::Holds(_, written) => {
                    let by = if written >= from { written } else { *by };
                    return Some((*known, open.map_or(by, |(_, first)| first.min(by))));
                }
                Constraint::Present if cell.value != NONE => {}
                Constraint::HoldsNot(not) if cell.value != not => {}
                Constraint::Present | Constraint::HoldsNot(_) => {
                    open = open.or(Some((*known, *by)))
                }
            }
        }
        open
    }

    /// If the current value of `key` contradicts a response at or after revision `from`, records in
    /// `self.required` that a write must change the key.
    pub(super) fn require(&mut self, key: u32, from: u64) {
        if let Some((_, by)) = self.next_unmet(key, from) {
            self.required.push(Reverse((by, key)));
        }
    }

    /// Returns whether a put or delete of unknown outcome that has not been applied yet can set
    /// `key` to `value`, at a revision after `revision` and no later than `by`.
    pub(super) fn can_be_written_by(&self, key: u32, value: u32, revision: u64, by: u64) -> bool {
        let gaps = self.gaps.partition_point(|gap| *gap <= revision)
            ..self.gaps.partition_point(|gap| *gap <= by);
        let Some(last) = self.gaps[gaps.start.min(gaps.end)..gaps.end].last() else {
            return false;
        };
        // Only unconditional writes count, because they work whatever the key holds before.
        let puts = |i: &u32| {
            !self.used[*i as usize]
                && matches!(self.log.rows[*i as usize].kind, Kind::Put | Kind::Delete)
        };
        // The writers are sorted by floor. Search from the end, since used ones are mostly at the
        // front.
        self.writers.get(&(key, value)).is_some_and(|writers| {
            let in_time = writers.partition_point(|i| self.log.rows[*i as usize].floor < *last);
            writers[..in_time].iter().rev().any(puts)
        })
    }

    /// Returns whether a write at `revision` can set `key` to `value` without contradicting the
    /// recorded responses.
    pub(super) fn permits(&mut self, key: u32, value: u32, revision: u64) -> bool {
        let cell = self.cells[key as usize];
        for (by, known) in self.constraints_from(key, revision) {
            match *known {
                Constraint::Written => return true,
                Constraint::Holds(holds, written) => {
                    if written == revision || (holds == value && written == 0) {
                        return holds == value;
                    }
                    // Any value is allowed now if a later write must set the observed value anyway.
                    let waits = (cell.value != holds || written > revision) && *by > revision;
                    let (by, key) = (*by, key);
                    return waits
                        && (self.chained || self.can_be_written_by(key, holds, revision, by));
                }
                Constraint::Present if value == NONE => {
                    return cell.value == NONE && *by > revision;
                }
                Constraint::HoldsNot(not) if value == not => {
                    return cell.value == not && *by > revision;
                }
                Constraint::Present | Constraint::HoldsNot(_) => {}
            }
        }
        true
    }

    /// Returns whether `key` can hold `value` from `revision` until its next successful write
    /// without contradicting a read.
    pub(super) fn may_hold(&self, key: u32, value: u32, revision: u64) -> bool {
        let Some((all, _)) = self.constraints.get(&key) else {
            return true;
        };
        let next = all.partition_point(|(at, _)| *at < revision);
        for (_, known) in &all[next..] {
            match *known {
                Constraint::Written => return true,
                Constraint::Holds(..) => return false,
                Constraint::Present if value == NONE => return false,
                Constraint::HoldsNot(not) if value == not => return false,
                Constraint::Present | Constraint::HoldsNot(_) => {}
            }
        }
        true
    }

    /// Returns the last revision before `revision` at which `key` was observed, or 0.
    pub(super) fn last_observed_before(&self, key: u32, revision: u64) -> u64 {
        let Some((all, _)) = self.constraints.get(&key) else {
            return 0;
        };
        let before = all.partition_point(|(at, _)| *at < revision);
        all[..before]
            .iter()
            .rev()
            .find(|(_, known)| *known != Constraint::Written)
            .map_or(0, |(at, _)| *at)
    }
}
