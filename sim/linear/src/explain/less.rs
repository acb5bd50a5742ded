//! A history is made less, in ways only that leave an order where there was one.

use super::surviving::STATES_MAX;
use crate::{
    call::{Call, CallId, NEVER},
    decision::{Decision, Progress, Watchdog},
    frontier::{decide_from, places},
    model::{CallOf, Model, Nature},
    raw::Value,
};
use std::collections::{BTreeSet, VecDeque};

/// No more parts of the state are tried one by one.
const PARTS_MAX: usize = 256;

/// No more calls are pulled in for the sake of the violating one.
const NEEDED_MAX: usize = 64;

/// How many of the last places are tried.
const PLACES_MAX: usize = 12;

/// Calls that count as they were, and calls that may have happened or not. Both in order of invocation.
#[derive(Clone)]
pub(super) struct Part {
    pub(super) kept: Vec<usize>,
    pub(super) relaxed: Vec<usize>,
}

impl Part {
    pub(super) fn of<I, O>(calls: &[Call<I, O>], all: Vec<usize>) -> Part {
        let (kept, relaxed) = all.into_iter().partition(|i| calls[*i].returned != NEVER);
        Part { kept, relaxed }
    }
}

pub(super) struct Search<'m, 'w, M: Model> {
    pub(super) model: &'m M,
    /// The states that are possible at the beginning.
    pub(super) states: Vec<M::State>,
    /// In order of invocation.
    pub(super) calls: Vec<CallOf<M>>,
    /// Each call's group, where calls go by groups.
    pub(super) groups: Option<Vec<usize>>,
    /// How many visits one try may take, and how many are left for all; 0 when the watchdog has said no.
    pub(super) visits: u64,
    pub(super) visits_left: u64,
    pub(super) watchdog: Watchdog<'w>,
}

impl<M: Model> Search<'_, '_, M> {
    /// The calls of a part, as they count in it, in order of invocation.
    pub(super) fn calls_of(&self, part: &Part) -> Vec<CallOf<M>> {
        let kept = part.kept.iter().map(|i| self.calls[*i].clone());
        let relaxed = part.relaxed.iter().map(|i| Call {
            output: None,
            returned: NEVER,
            ..self.calls[*i].clone()
        });
        let mut some: Vec<CallOf<M>> = kept.chain(relaxed).collect();
        some.sort_by_key(|c| c.invoked);
        some
    }

    pub(super) fn has_no_order(&mut self, part: &Part) -> bool {
        let some = self.calls_of(part);
        self.is_stuck(&some)
    }

    pub(super) fn is_stuck(&mut self, calls: &[CallOf<M>]) -> bool {
        let allowed = self.visits_left.min(self.visits / 20);
        let (mut spent, mut over) = (0, false);
        let mut watchdog = |progress: Progress| {
            spent = progress.visits;
            over |= !(self.watchdog)(progress);
            !over && progress.visits <= allowed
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
        self.visits_left = if over {
            0
        } else {
            self.visits_left.saturating_sub(spent.max(1))
        };
        matches!(decision, Decision::Stuck(_))
    }

    pub(super) fn observes(&self, i: usize) -> bool {
        self.model.nature(&self.calls[i].input, self.seen(i)) == Nature::Observes
    }

    /// What was seen of a call.
    pub(super) fn seen(&self, i: usize) -> Option<&M::Output> {
        if self.calls[i].returned == NEVER {
            None
        } else {
            self.calls[i].output.as_ref()
        }
    }

    /// Looks at as few parts of the state as will do: those that the violating call is about one by one, then fewer and fewer of all.
    pub(super) fn restricted(&mut self, last: CallId) -> Vec<Value> {
        let of = |i: usize| self.model.parts(&self.calls[i].input, self.seen(i));
        let Some(parts) = (0..self.calls.len()).map(of).collect::<Option<Vec<_>>>() else {
            return vec![];
        };
        let at = self.calls.iter().position(|c| c.id == last);
        let mut all: Vec<Value> = at.map_or(vec![], |at| parts[at].clone());
        let mut known: BTreeSet<Value> = all.iter().cloned().collect();
        // What the others are about, from the end.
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
                    .collect();
                if !fewer.is_empty() && self.stuck_by(&fewer) {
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

    pub(super) fn by_parts(&self, kept: &BTreeSet<Value>) -> Vec<CallOf<M>> {
        let left = |i: usize| {
            let call = &self.calls[i];
            let (input, output) = self.model.restrict(&call.input, self.seen(i), kept)?;
            // What returned without telling what it did may have done it to other parts.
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

    pub(super) fn stuck_by(&mut self, kept: &BTreeSet<Value>) -> bool {
        let calls = self.by_parts(kept);
        !calls.is_empty() && self.is_stuck(&calls)
    }

    pub(super) fn try_parts(&mut self, kept: &BTreeSet<Value>) -> bool {
        let calls = self.by_parts(kept);
        let stuck = !calls.is_empty() && self.is_stuck(&calls);
        if stuck {
            self.calls = calls;
        }
        stuck
    }

    /// Begins at a return before the violating call, as late as it can: with the states that were possible there, if they are few. What
    /// was open there, or of unknown outcome, may have happened or not.
    pub(super) fn begun_later(&mut self, last: CallId) -> Vec<M::State> {
        let Some(before) = self
            .calls
            .iter()
            .find(|call| call.id == last)
            .map(|call| call.invoked)
        else {
            return vec![];
        };
        // Places before the last write come first, so that the counterexample of a stale read can show that write.
        let write = self
            .last_write_before(last)
            .map_or(0, |write| self.calls[write].invoked);
        let mut latest: [VecDeque<(usize, Vec<M::State>)>; 2] = Default::default();
        let (visits, watchdog) = (self.visits_left.min(self.visits / 2), &mut self.watchdog);
        let mut told = |place: usize, states: Vec<M::State>| {
            if states.len() <= STATES_MAX && place < before {
                let (latest, most) = if place < write {
                    (&mut latest[0], PLACES_MAX / 2)
                } else {
                    (&mut latest[1], PLACES_MAX)
                };
                latest.push_back((place, states));
                if latest.len() > most {
                    latest.pop_front();
                }
            }
        };
        places(
            self.model,
            &self.states,
            &self.calls,
            &mut told,
            &mut |progress| progress.visits <= visits && watchdog(progress),
        );
        for (place, states) in latest
            .into_iter()
            .flat_map(|places| places.into_iter().rev())
        {
            let rest = rest::<M>(&self.calls, place);
            let whole = std::mem::replace(&mut self.states, states);
            if self.is_stuck(&rest) {
                self.calls = rest;
                return self.states.clone();
            }
            self.states = whole;
        }
        vec![]
    }

    /// If `read` only observes, returns the index of the last call that changed the state and returned before `read` was invoked.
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

    /// Returns the write that a stale read missed, if `part` does not list it although it still has no order with it.
    ///
    /// That is the relaxed write that an earlier read observed or, if the read is alone after a later beginning, the last write before it.
    pub(super) fn missed_write(
        &mut self,
        part: &Part,
        read: CallId,
        begins_later: bool,
    ) -> Option<usize> {
        let index = self
            .calls
            .iter()
            .position(|call| call.id == read)
            .filter(|read| self.observes(*read))?;
        let is_earlier = |i: &usize| self.calls[*i].returned < self.calls[index].invoked;
        let Some(previous) = part
            .kept
            .iter()
            .copied()
            .filter(is_earlier)
            .max_by_key(|i| self.calls[*i].returned)
        else {
            let write = self.last_write_before(read).filter(|_| begins_later)?;
            let mut with_write = part.clone();
            with_write.relaxed.retain(|i| *i != write);
            with_write.kept.push(write);
            return self.has_no_order(&with_write).then_some(write);
        };
        let observation = (&self.calls[previous].input, self.seen(previous));
        let is_observed = |i: &usize| {
            self.calls[*i].invoked < self.calls[previous].returned
                && self
                    .model
                    .goes_with((&self.calls[*i].input, self.seen(*i)), observation)
        };
        part.relaxed
            .iter()
            .copied()
            .filter(|i| self.observes(previous) && is_observed(i))
            .max()
    }

    /// A part that is 1-minimal, as far as the effort goes.
    pub(super) fn small(&mut self, last: CallId) -> Part {
        self.groups = self.model.groups(&self.calls);
        let mut part = self.backwards(last);
        // Half of them, a quarter, ... and one by one until nothing more goes.
        let mut chunk = part.kept.len().div_ceil(2);
        loop {
            let before = part.kept.len() + part.relaxed.len();
            self.thin(&mut part, chunk.max(1));
            match chunk {
                0 | 1
                    if part.kept.len() + part.relaxed.len() == before || self.visits_left == 0 =>
                {
                    return part;
                }
                0 | 1 => {}
                _ => chunk /= 2,
            }
        }
    }

    /// The last few calls before the violation that have no order, twice as many each time; or all.
    pub(super) fn backwards(&mut self, last: CallId) -> Part {
        let all = self.calls.len();
        let mut width = 8;
        while width < all && self.visits_left > 0 {
            if let Some(kept) = self.window(all - width, last) {
                let part = Part::of(&self.calls, kept);
                if !part.kept.is_empty() && self.has_no_order(&part) {
                    return part;
                }
            }
            width *= 2;
        }
        Part::of(&self.calls, (0..all).collect())
    }

    /// The calls from there on that can do without those before, and what the violating one needs of those.
    pub(super) fn window(&self, from: usize, last: CallId) -> Option<Vec<usize>> {
        if let Some(groups) = &self.groups {
            let wanted: BTreeSet<usize> = groups[from..].iter().copied().collect();
            return Some(
                (0..self.calls.len())
                    .filter(|i| wanted.contains(&groups[*i]))
                    .collect(),
            );
        }
        let last = self.calls.iter().position(|c| c.id == last);
        let depends = |j: usize, i: usize| {
            self.model.goes_with(
                (&self.calls[i].input, self.seen(i)),
                (&self.calls[j].input, self.seen(j)),
            )
        };
        // The dependencies must be complete before anything is dropped: without its own, a needed call could fail for no real reason.
        let mut needed: BTreeSet<usize> = last.into_iter().collect();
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
        let mut gone: Vec<usize> = others.into_iter().filter(|i| *i < from).collect();
        while let Some(i) = gone.pop() {
            let (out, rest): (Vec<usize>, Vec<usize>) =
                kept.into_iter().partition(|j| depends(*j, i));
            kept = rest;
            gone.extend(out.into_iter().filter(|j| !self.observes(*j)));
        }
        kept.extend(needed);
        kept.sort();
        Some(kept)
    }

    /// `part` without these, and without all that must go with them.
    pub(super) fn dropped(&self, part: &Part, gone: &[usize]) -> Part {
        if let Some(groups) = &self.groups {
            let out: BTreeSet<usize> = gone.iter().map(|i| groups[*i]).collect();
            let rest = |all: &[usize]| {
                all.iter()
                    .copied()
                    .filter(|i| !out.contains(&groups[*i]))
                    .collect()
            };
            return Part {
                kept: rest(&part.kept),
                relaxed: rest(&part.relaxed),
            };
        }
        let mut gone: Vec<usize> = gone.to_vec();
        let out: BTreeSet<usize> = gone.iter().copied().collect();
        let rest = |all: &[usize], relaxed| {
            all.iter()
                .filter(|i| !out.contains(i))
                .map(|i| (*i, relaxed))
                .collect::<Vec<_>>()
        };
        let mut left: Vec<(usize, bool)> =
            [rest(&part.kept, false), rest(&part.relaxed, true)].concat();
        // As it is in this part: of what is relaxed nobody saw an answer.
        let relaxed: BTreeSet<usize> = part.relaxed.iter().copied().collect();
        let seen = |i: usize, relaxed: bool| {
            (
                &self.calls[i].input,
                if relaxed { None } else { self.seen(i) },
            )
        };
        while let Some(i) = gone.pop().filter(|_| !left.is_empty()) {
            if self.observes(i) {
                continue;
            }
            let why = seen(i, relaxed.contains(&i));
            left.retain(|&(j, relaxed)| {
                let goes = self.model.goes_with(why, seen(j, relaxed));
                gone.extend(goes.then_some(j));
                !goes
            });
        }
        let some = |which: bool| {
            left.iter()
                .filter(|(_, relaxed)| *relaxed == which)
                .map(|(i, _)| *i)
                .collect()
        };
        Part {
            kept: some(false),
            relaxed: some(true),
        }
    }

    /// Tries to do without each chunk: dropped, or else relaxed.
    pub(super) fn thin(&mut self, part: &mut Part, chunk: usize) {
        let mut at = 0;
        while at < part.kept.len() && self.visits_left > 0 {
            let some: Vec<usize> = part.kept[at..(at + chunk).min(part.kept.len())].to_vec();
            let dropped = self.dropped(part, &some);
            // Nothing at all has an order.
            if !dropped.kept.is_empty() && self.has_no_order(&dropped) {
                *part = dropped;
                continue;
            }
            let observers: Vec<usize> =
                some.iter().copied().filter(|i| self.observes(*i)).collect();
            let mut relaxed = part.clone();
            relaxed.kept.retain(|i| !some.contains(i));
            relaxed
                .relaxed
                .extend(some.iter().filter(|i| !observers.contains(i)));
            if !relaxed.kept.is_empty() && self.has_no_order(&relaxed) {
                *part = relaxed;
                continue;
            }
            at += chunk;
        }
        // What may have happened or not is better gone for good.
        let mut at = 0;
        while at < part.relaxed.len() && self.visits_left > 0 && chunk == 1 {
            let dropped = self.dropped(part, &part.relaxed[at..=at]);
            if !dropped.kept.is_empty() && self.has_no_order(&dropped) {
                *part = dropped;
            } else {
                at += 1;
            }
        }
    }
}

/// What is left of a history from a place on: what was open there may have happened or not.
pub(crate) fn rest<M: Model>(calls: &[CallOf<M>], place: usize) -> Vec<CallOf<M>> {
    let open = |call: &CallOf<M>| Call {
        output: None,
        returned: NEVER,
        ..call.clone()
    };
    let rest = calls.iter().filter(|call| call.returned > place);
    rest.map(|call| {
        if call.invoked < place {
            open(call)
        } else {
            call.clone()
        }
    })
    .collect()
}
