//! Shrinks an invalid history, using only reductions that would keep a valid history valid.

use super::partial_linearization::STATES_MAX;
use crate::{
    call::{Call, CallId, NEVER},
    decision::{Decision, Progress, Watchdog},
    frontier::{decide_from, visit_returns},
    model::{CallOf, Model, OpKind},
    raw::Value,
};
use squall_collections::{Collect, DynSort};
use std::collections::{BTreeSet, VecDeque};

/// The maximum number of attempts to restrict the history to a single part of the state, such as
/// one member of a set.
const PARTS_MAX: usize = 256;

/// The maximum number of earlier calls that the failing call may depend on when the history is cut
/// down to its last calls. These dependencies are kept along with the last calls.
const NEEDED_MAX: usize = 64;

/// The maximum number of starting points that the minimizer tries when it cuts off the beginning of
/// the history. Each starting point is the return of a recent call.
const SUFFIXES_MAX: usize = 12;

/// The number of searches that may each use up their share of the budget.
const SEARCHES_MAX: u64 = 20;

/// The number of searches that may be cut off before the minimization ends.
const CUT_OFF_MAX: u64 = 64;

/// The number of configurations below which no search is cut off, unless the budget is spent.
const SEARCH_VISITS_MIN: u64 = 512;

/// The number of configurations that a search without pruning may visit in any history, and in
/// addition for each call.
const UNPRUNED_VISITS: u64 = 1 << 13;
const UNPRUNED_VISITS_PER_CALL: u64 = 16;

/// Returns the limit for a search without pruning of a history that was decided with it. Such a
/// search is either about as cheap as the verdict, or exponential. An unlimited `budget` stays so.
pub(super) fn unpruned_visits_max(budget: u64, calls: usize) -> u64 {
    if budget == u64::MAX {
        return budget;
    }
    budget.min(UNPRUNED_VISITS + UNPRUNED_VISITS_PER_CALL * calls as u64)
}

/// A subset of a history, as call indexes in order of invocation. The `kept` calls are unchanged,
/// and the `relaxed` ones are treated as indeterminate.
#[derive(Clone)]
pub(super) struct Subset {
    pub(super) kept: Vec<usize>,
    pub(super) relaxed: Vec<usize>,
}

impl Subset {
    pub(super) fn new<I, O>(calls: &[Call<I, O>], all: Vec<usize>) -> Subset {
        let (kept, relaxed) = all.into_iter().partition(|i| calls[*i].returned != NEVER);
        Subset { kept, relaxed }
    }
}

/// The returns at which a suffix may start.
struct Starts<S> {
    /// The position and the possible states of each, in order of preference.
    latest: Vec<(usize, Vec<S>)>,
    /// Whether the search reached its limit, so that the returns may be far from the violation.
    is_cut_off: bool,
}

pub(super) struct Minimizer<'m, 'w, M: Model> {
    pub(super) model: &'m M,
    /// The possible initial states.
    pub(super) states: Vec<M::State>,
    /// The calls in order of invocation.
    pub(super) calls: Vec<CallOf<M>>,
    /// The group number of each call, if the model implements [`Model::groups`].
    pub(super) groups: Option<Vec<usize>>,
    /// The total number of configurations that the minimizer's searches may visit.
    pub(super) visits: u64,
    /// The number of configurations that the minimizer may still visit. It is set to 0 if the
    /// watchdog stops the minimization.
    pub(super) visits_left: u64,
    /// The number of searches that were cut off without a result. Each halves the limit of the later
    /// ones, because candidates with fewer reads can be far harder than the history itself.
    pub(super) cut_off: u64,
    pub(super) watchdog: Watchdog<'w>,
}

impl<M: Model> Minimizer<'_, '_, M> {
    /// Returns the calls of a subset in order of invocation, with the relaxed ones made
    /// indeterminate.
    pub(super) fn calls_of(&self, subset: &Subset) -> Vec<CallOf<M>> {
        let kept = subset.kept.iter().map(|i| self.calls[*i].clone());
        let relaxed = subset.relaxed.iter().map(|i| Call {
            output: None,
            returned: NEVER,
            ..self.calls[*i].clone()
        });
        let mut some: Vec<CallOf<M>> = kept.chain(relaxed).collect();
        some.dyn_sort_by_key(|c| c.invoked);
        some
    }

    pub(super) fn has_no_order(&mut self, subset: &Subset) -> bool {
        let some = self.calls_of(subset);
        self.is_invalid(&some)
    }

    pub(super) fn is_invalid(&mut self, calls: &[CallOf<M>]) -> bool {
        let share = self.visits / SEARCHES_MAX;
        let reduced = share >> self.cut_off.min(SEARCHES_MAX);
        let allowed = self.visits_left.min(reduced.max(SEARCH_VISITS_MIN));
        let (mut spent, mut stopped) = (0, false);
        let mut watchdog = |progress: Progress| {
            spent = progress.visits.max(spent);
            stopped |= !(self.watchdog)(progress);
            !stopped && progress.visits <= allowed
        };
        if self.visits_left == 0
            || !watchdog(Progress {
                visits: 0,
                bytes: 0,
                events: 0,
            })
        {
            self.visits_left = 0;
            return false;
        }
        let decision = decide_from(self.model, &self.states, calls, &mut watchdog);
        self.cut_off += u64::from(spent > allowed && matches!(decision, Decision::Unknown { .. }));
        self.visits_left = if stopped || self.cut_off == CUT_OFF_MAX {
            0
        } else {
            self.visits_left.saturating_sub(spent.max(1))
        };
        matches!(decision, Decision::Stuck(_))
    }

    /// Returns whether the limits have left few enough candidates undecided to call a result minimal.
    pub(super) fn is_complete(&self) -> bool {
        self.visits_left > 0 && self.cut_off < SEARCHES_MAX
    }

    pub(super) fn observes(&self, i: usize) -> bool {
        self.model.op_kind(&self.calls[i].input, self.output(i)) == OpKind::Observes
    }

    /// Returns the observed response of call `i`.
    pub(super) fn output(&self, i: usize) -> Option<&M::Output> {
        if self.calls[i].returned == NEVER {
            None
        } else {
            self.calls[i].output.as_ref()
        }
    }

    /// Restricts the history to as few parts of the state (such as members of a set) as possible,
    /// and returns those parts. Returns an empty list if the history cannot be restricted.
    ///
    /// Single parts are tried first, starting with those of the failing call. After that, parts are
    /// removed in ever smaller chunks.
    pub(super) fn restrict_to_few_parts(&mut self, last: CallId) -> Vec<Value> {
        let of = |i: usize| self.model.parts(&self.calls[i].input, self.output(i));
        let Some(parts) = (0..self.calls.len()).map(of).collect::<Option<Vec<_>>>() else {
            return vec![];
        };
        let at = self.calls.iter().position(|c| c.id == last);
        let mut all: Vec<Value> = at.map_or(vec![], |at| parts[at].clone());
        let mut known: BTreeSet<Value> = all.iter().cloned().collect_set();
        // Add the parts of the other calls, latest first.
        all.extend(
            parts
                .into_iter()
                .rev()
                .flatten()
                .filter(|part| known.insert(part.clone())),
        );
        if all.len() < 2 {
            return vec![];
        }
        for part in all.iter().take(PARTS_MAX) {
            let kept = BTreeSet::from([part.clone()]);
            if self.try_parts(&kept) {
                return kept.into_iter().collect();
            }
        }
        let (mut kept, mut chunk) = (all.clone(), all.len().div_ceil(2));
        loop {
            let (before, mut at) = (kept.len(), 0);
            while at < kept.len() && kept.len() > 1 && self.visits_left > 0 {
                let fewer: BTreeSet<Value> = kept
                    .iter()
                    .enumerate()
                    .filter(|(i, _)| !(at..at + chunk).contains(i))
                    .map(|(_, part)| part.clone())
                    .collect_set();
                if !fewer.is_empty() && self.is_invalid_for_parts(&fewer) {
                    kept.drain(at..(at + chunk).min(kept.len()));
                } else {
                    at += chunk;
                }
            }
            match chunk {
                1 if kept.len() == before || self.visits_left == 0 => break,
                1 => {}
                _ => chunk = chunk.div_ceil(2),
            }
        }
        if kept.len() == all.len() || !self.try_parts(&kept.iter().cloned().collect()) {
            vec![]
        } else {
            kept
        }
    }

    pub(super) fn restricted_calls(&self, kept: &BTreeSet<Value>) -> Vec<CallOf<M>> {
        let left = |i: usize| {
            let call = &self.calls[i];
            let (input, output) = self.model.restrict(&call.input, self.output(i), kept)?;
            // A call without a response may have affected another part instead, so it becomes
            // indeterminate.
            let returned = if call.output.is_none() {
                NEVER
            } else {
                call.returned
            };
            Some(Call {
                id: call.id,
                input,
                output,
                invoked: call.invoked,
                returned,
            })
        };
        (0..self.calls.len()).filter_map(left).collect()
    }

    pub(super) fn is_invalid_for_parts(&mut self, kept: &BTreeSet<Value>) -> bool {
        let calls = self.restricted_calls(kept);
        !calls.is_empty() && self.is_invalid(&calls)
    }

    pub(super) fn try_parts(&mut self, kept: &BTreeSet<Value>) -> bool {
        let calls = self.restricted_calls(kept);
        let stuck = !calls.is_empty() && self.is_invalid(&calls);
        if stuck {
            self.calls = calls;
        }
        stuck
    }

    /// Replaces the history with a short suffix that is still invalid, and returns the states that
    /// are possible at its start. Returns an empty list if there is no such suffix.
    ///
    /// The suffix starts at a return with few possible states, before the failing call is invoked.
    /// `pruned_at` is the position of the violation, if the search that found it has pruned states.
    pub(super) fn start_later(&mut self, last: CallId, pruned_at: Option<usize>) -> Vec<M::State> {
        let Some(before) = self
            .calls
            .iter()
            .find(|call| call.id == last)
            .map(|call| call.invoked)
        else {
            return vec![];
        };
        let visits = self.visits_left.min(self.visits / 2);
        let Some(pruned_at) = pruned_at else {
            let starts = self.starts(last, before, false, visits);
            return self.first_invalid_suffix(starts.latest);
        };
        let brief = visits.min(unpruned_visits_max(self.visits, self.calls.len()));
        let starts = self.starts(last, before, false, brief);
        if !starts.is_cut_off {
            return self.first_invalid_suffix(starts.latest);
        }
        // Pruning uses the open reads and the next one. The reads that take part in the violation
        // must not choose the states, so the suffix starts before the read that precedes them.
        let reads =
            (0..self.calls.len()).filter(|i| self.observes(*i) && self.output(*i).is_some());
        let reads = reads.map(|i| &self.calls[i]);
        let earlier = reads.take_while(|read| read.returned < pruned_at).last();
        let before = earlier.map_or(0, |read| read.invoked.min(before));
        let pruned = self.starts(last, before, true, visits);
        self.first_invalid_suffix([pruned.latest, starts.latest].concat())
    }

    /// Finds the latest returns before the position `before` that have few possible states. The
    /// search may visit `visits` configurations.
    fn starts(
        &mut self,
        last: CallId,
        before: usize,
        lookahead: bool,
        visits: u64,
    ) -> Starts<M::State> {
        // Positions before the last write come first, so that the counterexample of a stale read
        // can show that write.
        let write = self
            .last_write_before(last)
            .map_or(0, |write| self.calls[write].invoked);
        let mut latest: [VecDeque<(usize, Vec<M::State>)>; 2] = Default::default();
        let (watchdog, mut is_cut_off) = (&mut self.watchdog, false);
        let mut observed = |position: usize, states: Vec<M::State>| {
            if states.len() <= STATES_MAX && position < before {
                let (latest, most) = if position < write {
                    (&mut latest[0], SUFFIXES_MAX / 2)
                } else {
                    (&mut latest[1], SUFFIXES_MAX)
                };
                latest.push_back((position, states));
                if latest.len() > most {
                    latest.pop_front();
                }
            }
        };
        visit_returns(
            self.model,
            &self.states,
            &self.calls,
            lookahead,
            &mut observed,
            &mut |progress| {
                is_cut_off = progress.visits > visits;
                !is_cut_off && watchdog(progress)
            },
        );
        let latest = latest
            .into_iter()
            .flat_map(|places| places.into_iter().rev());
        Starts {
            latest: latest.collect(),
            is_cut_off,
        }
    }

    /// Replaces the history with the first invalid suffix from one of `starts`, and returns its
    /// states. Returns an empty list if there is none.
    fn first_invalid_suffix(&mut self, starts: Vec<(usize, Vec<M::State>)>) -> Vec<M::State> {
        for (position, states) in starts {
            let rest = suffix::<M>(&self.calls, position);
            let whole = std::mem::replace(&mut self.states, states);
            if self.is_invalid(&rest) {
                self.calls = rest;
                return self.states.clone();
            }
            self.states = whole;
        }
        vec![]
    }

    /// Returns the index of the last call that changed the state and returned before `read` was
    /// invoked. Returns `None` if there is none, or if `read` is not read-only.
    fn last_write_before(&self, read: CallId) -> Option<usize> {
        let read = self
            .calls
            .iter()
            .position(|call| call.id == read)
            .filter(|read| self.observes(*read))?;
        let writes = (0..self.calls.len())
            .filter(|i| self.calls[*i].returned < self.calls[read].invoked && !self.observes(*i));
        writes.max_by_key(|i| self.calls[*i].returned)
    }

    /// Returns the index of the write that the stale `read` failed to observe, so that the write
    /// can be added to the counterexample `subset`. Returns `None` if there is no such write to
    /// add.
    ///
    /// If `subset` keeps an earlier read, the result is the write that this earlier read observed,
    /// which `subset` treats as indeterminate. If `subset` keeps no earlier call and starts in the
    /// middle of the history (`begins_later`), the result is the last write before `read`, provided
    /// that `subset` is still not linearizable with that write.
    pub(super) fn missed_write(
        &mut self,
        subset: &Subset,
        read: CallId,
        begins_later: bool,
    ) -> Option<usize> {
        let index = self
            .calls
            .iter()
            .position(|call| call.id == read)
            .filter(|read| self.observes(*read))?;
        let is_earlier = |i: &usize| self.calls[*i].returned < self.calls[index].invoked;
        let Some(previous) = subset
            .kept
            .iter()
            .copied()
            .filter(is_earlier)
            .max_by_key(|i| self.calls[*i].returned)
        else {
            let write = self.last_write_before(read).filter(|_| begins_later)?;
            let mut with_write = subset.clone();
            with_write.relaxed.retain(|i| *i != write);
            with_write.kept.push(write);
            return self.has_no_order(&with_write).then_some(write);
        };
        let observation = (&self.calls[previous].input, self.output(previous));
        let is_observed = |i: &usize| {
            self.calls[*i].invoked < self.calls[previous].returned
                && self
                    .model
                    .depends_on(observation, (&self.calls[*i].input, self.output(*i)))
        };
        subset
            .relaxed
            .iter()
            .copied()
            .filter(|i| self.observes(previous) && is_observed(i))
            .max()
    }

    /// Returns a subset of the calls that is not linearizable and from which no single call can be
    /// removed. If the budget runs out first, the subset may be larger.
    pub(super) fn minimize(&mut self, last: CallId) -> Subset {
        self.groups = self.model.groups(&self.calls);
        let mut subset = self.shortest_window(last);
        // Remove halves, then quarters, and finally single calls until nothing changes.
        let mut chunk = subset.kept.len().div_ceil(2);
        loop {
            let before = subset.kept.len() + subset.relaxed.len();
            self.remove_chunks(&mut subset, chunk.max(1));
            match chunk {
                0 | 1
                    if subset.kept.len() + subset.relaxed.len() == before
                        || self.visits_left == 0 =>
                {
                    return subset;
                }
                0 | 1 => {}
                _ => chunk /= 2,
            }
        }
    }

    /// Returns a short suffix of the calls that is not linearizable. Starts with the last 8 calls
    /// and doubles the length until the suffix is invalid. Returns all calls if no such suffix is
    /// found.
    pub(super) fn shortest_window(&mut self, last: CallId) -> Subset {
        let all = self.calls.len();
        let mut width = 8;
        while width < all && self.visits_left > 0 {
            if let Some(kept) = self.window(all - width, last) {
                let subset = Subset::new(&self.calls, kept);
                if !subset.kept.is_empty() && self.has_no_order(&subset) {
                    return subset;
                }
            }
            width *= 2;
        }
        Subset::new(&self.calls, (0..all).collect())
    }

    /// Returns the indexes of the calls to keep when the history is cut at index `from`: the
    /// failing call `last`, its dependencies, and the calls from `from` on that depend on no
    /// removed call. Returns `None` if `last` has too many dependencies before `from`.
    pub(super) fn window(&self, from: usize, last: CallId) -> Option<Vec<usize>> {
        if let Some(groups) = &self.groups {
            let wanted: BTreeSet<usize> = groups[from..].iter().copied().collect_set();
            return Some(
                (0..self.calls.len())
                    .filter(|i| wanted.contains(&groups[*i]))
                    .collect(),
            );
        }
        let last = self.calls.iter().position(|c| c.id == last);
        let depends = |j: usize, i: usize| {
            self.model.depends_on(
                (&self.calls[j].input, self.output(j)),
                (&self.calls[i].input, self.output(i)),
            )
        };
        // The dependencies must be complete before anything is dropped: without its own, a needed
        // call could fail for no real reason.
        let mut needed: BTreeSet<usize> = last.into_iter().collect_set();
        let mut others: Vec<usize> = (0..self.calls.len())
            .filter(|i| !self.observes(*i) && Some(*i) != last)
            .collect();
        let mut unexamined: Vec<usize> = last.into_iter().collect();
        while let Some(j) = unexamined.pop() {
            let (dependencies, rest): (Vec<usize>, Vec<usize>) =
                others.into_iter().partition(|i| depends(j, *i));
            others = rest;
            needed.extend(&dependencies);
            unexamined.extend(dependencies);
            if needed.range(..from).nth(NEEDED_MAX).is_some() {
                return None;
            }
        }
        let mut kept: Vec<usize> = (from..self.calls.len())
            .filter(|i| !needed.contains(i))
            .collect();
        let mut removed: Vec<usize> = others.into_iter().filter(|i| *i < from).collect();
        while let Some(i) = removed.pop() {
            let (out, rest): (Vec<usize>, Vec<usize>) =
                kept.into_iter().partition(|j| depends(*j, i));
            kept = rest;
            removed.extend(out.into_iter().filter(|j| !self.observes(*j)));
        }
        kept.extend(needed);
        kept.dyn_sort();
        Some(kept)
    }

    /// Returns `subset` without the calls in `removed` and without all calls that depend on them.
    pub(super) fn without(&self, subset: &Subset, removed: &[usize]) -> Subset {
        if let Some(groups) = &self.groups {
            let out: BTreeSet<usize> = removed.iter().map(|i| groups[*i]).collect_set();
            let rest = |all: &[usize]| {
                all.iter()
                    .copied()
                    .filter(|i| !out.contains(&groups[*i]))
                    .collect()
            };
            return Subset {
                kept: rest(&subset.kept),
                relaxed: rest(&subset.relaxed),
            };
        }
        let mut removed: Vec<usize> = removed.to_vec();
        let out: BTreeSet<usize> = removed.iter().copied().collect_set();
        let rest = |all: &[usize], relaxed| {
            all.iter()
                .filter(|i| !out.contains(i))
                .map(|i| (*i, relaxed))
                .collect::<Vec<_>>()
        };
        let mut left: Vec<(usize, bool)> =
            [rest(&subset.kept, false), rest(&subset.relaxed, true)].concat();
        // A relaxed call has no observed response.
        let relaxed: BTreeSet<usize> = subset.relaxed.iter().copied().collect_set();
        let seen = |i: usize, relaxed: bool| {
            (
                &self.calls[i].input,
                if relaxed { None } else { self.output(i) },
            )
        };
        while let Some(i) = removed.pop().filter(|_| !left.is_empty()) {
            if self.observes(i) {
                continue;
            }
            let dependency = seen(i, relaxed.contains(&i));
            left.retain(|&(j, relaxed)| {
                let is_dependent = self.model.depends_on(seen(j, relaxed), dependency);
                removed.extend(is_dependent.then_some(j));
                !is_dependent
            });
        }
        let some = |which: bool| {
            left.iter()
                .filter(|(_, relaxed)| *relaxed == which)
                .map(|(i, _)| *i)
                .collect()
        };
        Subset {
            kept: some(false),
            relaxed: some(true),
        }
    }

    /// Splits `subset` into groups of `chunk` consecutive calls, and tries to remove each group or,
    /// failing that, to make its calls indeterminate. A change is kept if the subset stays invalid.
    pub(super) fn remove_chunks(&mut self, subset: &mut Subset, chunk: usize) {
        let mut at = 0;
        while at < subset.kept.len() && self.visits_left > 0 {
            let some: Vec<usize> = subset.kept[at..(at + chunk).min(subset.kept.len())].to_vec();
            let dropped = self.without(subset, &some);
            // The empty history is valid, so it needs no search.
            if !dropped.kept.is_empty() && self.has_no_order(&dropped) {
                *subset = dropped;
                continue;
            }
            let observers: Vec<usize> =
                some.iter().copied().filter(|i| self.observes(*i)).collect();
            let mut relaxed = subset.clone();
            relaxed.kept.retain(|i| !some.contains(i));
            relaxed
                .relaxed
                .extend(some.iter().filter(|i| !observers.contains(i)));
            if !relaxed.kept.is_empty() && self.has_no_order(&relaxed) {
                *subset = relaxed;
                continue;
            }
            at += chunk;
        }
        // Drop relaxed calls entirely where possible.
        let mut at = 0;
        while at < subset.relaxed.len() && self.visits_left > 0 && chunk == 1 {
            let dropped = self.without(subset, &subset.relaxed[at..=at]);
            if !dropped.kept.is_empty() && self.has_no_order(&dropped) {
                *subset = dropped;
            } else {
                at += 1;
            }
        }
    }
}

/// Returns the suffix of a history after `position`. Calls that are open there become
/// indeterminate.
pub(crate) fn suffix<M: Model>(calls: &[CallOf<M>], position: usize) -> Vec<CallOf<M>> {
    let open = |call: &CallOf<M>| Call {
        output: None,
        returned: NEVER,
        ..call.clone()
    };
    let rest = calls.iter().filter(|call| call.returned > position);
    rest.map(|call| {
        if call.invoked < position {
            open(call)
        } else {
            call.clone()
        }
    })
    .collect()
}
