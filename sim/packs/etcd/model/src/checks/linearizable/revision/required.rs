//! Infers which indeterminate writes must happen and in which order, and whether enough gaps
//! remain.
//!
//! ```text
//!   store:          a = 1, b = 1, c = 1
//!   later reads:    b = 2, c = 3
//!   unused writes:  x: `if a = 1 then b = 2, c = 2`
//!                   y: `if a = 1 then a = 2, c = 3`
//! ```
//!
//! Only x writes 2 to `b`, and only y writes 3 to `c`, so both are required. x must come first,
//! because `a` never holds 1 after y, and because y must overwrite the 2 that x writes to `c`. If
//! only two gaps remain, no other write may take one.
//!
//! A write is required if it alone can produce an observed value or satisfy the condition of a
//! required write. Nothing is inferred if several writes can. Every linearization meets these
//! requirements, so there is none if they contradict each other.

use super::{
    super::lookahead::{Lookahead, NextRead},
    engine::Engine,
    reach::{Reach, compares, writes_of},
    state::SearchState,
};
use squall_collections::DynSort;
use std::collections::{BTreeMap, BTreeSet, btree_map::Entry};

/// The maximum number of required writes (those that later reads depend on) that are examined to
/// infer further required writes.
const ACTIONS_MAX: usize = 100;

/// The result of looking for writes that can put a key in a given state: none, exactly one or
/// several.
enum Producers {
    Zero,
    One(Action),
    Several,
}

/// A required or candidate write, with the range of revisions in which it can happen.
#[derive(Clone, Copy)]
struct Action {
    op: usize,
    /// `Some(true)` if the write's condition must hold, `Some(false)` if it must fail, and `None`
    /// if that is unknown.
    case: Option<bool>,
    earliest: u64,
    latest: u64,
}

/// The error for requirements that cannot all be met.
struct Contradiction;

struct Requirements<'r, 'o> {
    engine: &'r Engine<'o>,
    lookahead: &'r Lookahead<'r>,
    gaps: &'r BTreeSet<u64>,
    store: &'r SearchState,
    reach: &'r Reach,
    /// The next read of each key.
    seen: BTreeMap<&'r str, NextRead<'r>>,
    actions: Vec<Action>,
    of_op: BTreeMap<usize, usize>,
    /// Pairs of indices into `actions`, of which the first must precede the second.
    order: BTreeSet<(usize, usize)>,
}

impl<'o> Engine<'o> {
    /// Returns false if the writes that later reads require cannot all happen, starting from
    /// `store`.
    pub(super) fn required_writes_feasible(
        &self,
        lookahead: &Lookahead<'_>,
        store: &SearchState,
        reach: &Reach,
    ) -> bool {
        let seen = lookahead
            .next_reads(&store.state)
            .map(|next| (next.key, next))
            .collect();
        let (actions, of_op, order) = Default::default();
        let requirements = Requirements {
            engine: self,
            lookahead,
            gaps: &lookahead.gaps,
            store,
            reach,
            seen,
            actions,
            of_op,
            order,
        };
        requirements.check().is_ok()
    }
}

impl<'r> Requirements<'r, '_> {
    /// Finds the writes that can give `key` a value that the predicate `fits` accepts. They must
    /// happen no later than revision `by`, or exactly at `by` if `exactly` is true.
    fn producers(
        &self,
        key: &str,
        fits: &dyn Fn(Option<&str>) -> bool,
        by: u64,
        exactly: bool,
        except: Option<usize>,
    ) -> Producers {
        let now = self.store.state.revision;
        let from = if exactly { by } else { now + 1 };
        let mut found = Producers::Zero;
        for change in self.engine.may_change.get(key).into_iter().flatten() {
            if from > by || Some(change.op) == except || !fits(change.value) {
                continue;
            }
            let may = |gap: &&u64| {
                self.engine
                    .may_change_at(change, **gap, (self.lookahead, self.store), || self.reach)
            };
            let Some(&earliest) = self.gaps.range(from..=by).find(may) else {
                continue;
            };
            let latest = self
                .gaps
                .range(from..=by)
                .rfind(may)
                .copied()
                .unwrap_or(earliest);
            let action = Action {
                op: change.op,
                case: Some(change.case()),
                earliest,
                latest,
            };
            found = match found {
                Producers::Zero => Producers::One(action),
                Producers::One(other) if other.op == action.op => Producers::One(Action {
                    case: other.case.filter(|case| Some(*case) == action.case),
                    earliest: other.earliest.min(earliest),
                    latest: other.latest.max(latest),
                    ..action
                }),
                _ => return Producers::Several,
            };
        }
        found
    }

    fn require(&mut self, action: Action) -> Result<usize, Contradiction> {
        match self.of_op.entry(action.op) {
            Entry::Vacant(entry) => {
                self.actions.push(action);
                Ok(*entry.insert(self.actions.len() - 1))
            }
            Entry::Occupied(entry) => {
                let known = &mut self.actions[*entry.get()];
                // A write happens once, so it cannot take both branches.
                if known.case.is_some() && action.case.is_some() && known.case != action.case {
                    return Err(Contradiction);
                }
                known.latest = known.latest.min(action.latest);
                known.earliest = known.earliest.max(action.earliest);
                Ok(*entry.get())
            }
        }
    }

    fn check(mut self) -> Result<(), Contradiction> {
        let missing: Vec<&'r str> = self
            .seen
            .values()
            .filter(|next| !next.is_satisfied)
            .map(|next| next.key)
            .collect();
        for key in missing {
            match self.producers_of_seen(key, None) {
                Producers::Zero => return Err(Contradiction),
                Producers::One(action) => _ = self.require(action)?,
                Producers::Several => {}
            }
        }
        // Conditions that hold now but cannot be restored once broken. The action that needs one
        // must precede every action that breaks it.
        let mut fragile: Vec<(usize, &'r str, Option<&'r str>, bool)> = vec![];
        let mut n = 0;
        while n < self.actions.len() && n < ACTIONS_MAX {
            self.require_overwrites(n)?;
            self.require_preconditions(n, &mut fragile)?;
            n += 1;
        }
        for (n, key, value, holds) in fragile {
            for (other, action) in self
                .actions
                .iter()
                .enumerate()
                .filter(|(other, _)| *other != n)
            {
                let Some(case) = action.case else { continue };
                let left = writes_of(&self.engine.ops[action.op].ask, case)
                    .get(key)
                    .copied();
                if left.is_some_and(|left| (left == value) != holds) {
                    self.order.insert((n, other));
                }
            }
        }
        self.propagate_order()?;
        self.check_enough_gaps()
    }

    /// Finds the writes that can produce the result of the next read of `key`.
    fn producers_of_seen(&self, key: &str, except: Option<usize>) -> Producers {
        let next = &self.seen[key];
        let by = next.written.unwrap_or(next.at);
        self.producers(
            key,
            &|value| next.expected.matches(value),
            by,
            next.written.is_some(),
            except,
        )
    }

    /// Records that a later write must overwrite each key that `actions[n]` writes, if the next
    /// read of that key returned something else.
    fn require_overwrites(&mut self, n: usize) -> Result<(), Contradiction> {
        let Action {
            op, case, latest, ..
        } = self.actions[n];
        let Some(case) = case else { return Ok(()) };
        for (key, value) in writes_of(&self.engine.ops[op].ask, case) {
            if self
                .seen
                .get(key)
                .is_none_or(|next| next.at < latest || next.expected.matches(value))
            {
                continue;
            }
            match self.producers_of_seen(key, Some(op)) {
                Producers::Zero => return Err(Contradiction),
                Producers::One(producer) => {
                    let after = self.require(producer)?;
                    self.order.insert((n, after));
                }
                Producers::Several => {}
            }
        }
        Ok(())
    }

    /// Records as required the writes that must come before `actions[n]` to satisfy its condition.
    fn require_preconditions(
        &mut self,
        n: usize,
        fragile: &mut Vec<(usize, &'r str, Option<&'r str>, bool)>,
    ) -> Result<(), Contradiction> {
        let Action {
            op, case, latest, ..
        } = self.actions[n];
        let Some(holds) = case else { return Ok(()) };
        let conditions = compares(&self.engine.ops[op].ask);
        // Any one of several comparisons can make the condition fail, so none is required.
        if !holds && conditions.len() > 1 {
            return Ok(());
        }
        for (key, value) in conditions {
            let fits = |left: Option<&str>| (left == value) == holds;
            if self
                .engine
                .conditions
                .is_acknowledged((key, value, holds), self.store.state.revision..latest)
            {
                continue;
            }
            let producers = self.producers(key, &fits, latest - 1, false, Some(op));
            match (fits(self.store.state.get(key)), producers) {
                (true, Producers::Zero) => fragile.push((n, key, value, holds)),
                (false, Producers::Zero) => return Err(Contradiction),
                (false, Producers::One(producer)) => {
                    let before = self.require(producer)?;
                    self.order.insert((before, n));
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Narrows each required write's range of revisions according to `self.order`. Fails if a range
    /// becomes empty.
    fn propagate_order(&mut self) -> Result<(), Contradiction> {
        for _ in 0..=self.actions.len() {
            let mut changed = false;
            for &(before, after) in &self.order {
                let latest = self
                    .gaps
                    .range(..self.actions[after].latest)
                    .next_back()
                    .copied()
                    .unwrap_or(0);
                let earliest = self
                    .gaps
                    .range(self.actions[before].earliest.saturating_add(1)..)
                    .next()
                    .copied()
                    .unwrap_or(u64::MAX);
                if self.actions[before].latest > latest {
                    (self.actions[before].latest, changed) = (latest, true);
                }
                if self.actions[after].earliest < earliest {
                    (self.actions[after].earliest, changed) = (earliest, true);
                }
            }
            if self
                .actions
                .iter()
                .any(|action| action.earliest > action.latest)
            {
                return Err(Contradiction);
            }
            if !changed {
                return Ok(());
            }
        }
        // The ranges did not converge, so the order has a cycle.
        Err(Contradiction)
    }

    /// Checks that each required write can be assigned its own gap (a revision that no successful
    /// write created) no later than its deadline.
    fn check_enough_gaps(&self) -> Result<(), Contradiction> {
        let mut by: Vec<u64> = self.actions.iter().map(|action| action.latest).collect();
        by.dyn_sort();
        let (mut gaps, mut number) = (
            self.gaps.range(self.store.state.revision + 1..).peekable(),
            0,
        );
        for (before, by) in by.into_iter().enumerate() {
            while gaps.next_if(|gap| **gap <= by).is_some() {
                number += 1;
            }
            if number <= before {
                return Err(Contradiction);
            }
        }
        Ok(())
    }
}
