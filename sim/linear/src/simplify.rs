//! Simplifies the history of a queue or a stack before the search, using what the removals reveal
//! about the insertions. The result is linearizable if and only if the original is.

use crate::{
    call::{Call, CallId, NEVER, Pair, SimplifiedHistory},
    decision::NotLinearizable,
    model::{CallOf, Model, SimplifiedOf},
    raw::Value,
};
use rustc_hash::FxHashMap;
use squall_collections::{Collect, DynSort};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// The order in which a collection removes its elements: oldest first, newest first, or any order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RemovalOrder {
    Oldest,
    Newest,
    Any,
}

/// The effect of a call on a queue or a stack.
pub(crate) enum CollectionEffect<'c> {
    Inserts(&'c Value),
    /// Removes this value. `Nil` means that the collection was empty.
    Removes(&'c Value),
    /// Removes a value that was not observed.
    RemovesUnknown,
}

/// The factor by which event positions are multiplied, so that new positions fit between the
/// original ones.
const SCALE: usize = 4;

/// The number of insertions and removals of one value, and the index of the last call of each kind.
#[derive(Clone, Copy, Default)]
struct ValueUses {
    insertions: u32,
    inserter: usize,
    removals: u32,
    remover: usize,
}

/// Simplifies the history of a queue or a stack. Returns `None` if a removal returned without a
/// result.
///
/// `remove_one_of` builds the input of an indeterminate removal that may only take one of the given
/// values. The rules are:
///
/// * An indeterminate insertion of a value that no removal returned is dropped.
/// * A value is inserted before it is removed. In a queue, values are also inserted in the order of
///   their removal.
/// * An indeterminate removal can only have taken a value that no other removal accounts for.
/// * In a stack, an indeterminate insertion can be linearized just before its removal, where the
///   two cancel out.
/// * If removal order is arbitrary and the collection was never observed empty, insertions can be
///   linearized at their invocation and removals at their return.
pub(crate) fn simplify<'c, M: Model>(
    calls: &'c [CallOf<M>],
    removal_order: RemovalOrder,
    effect: impl Fn(&'c CallOf<M>) -> CollectionEffect<'c>,
    remove_one_of: impl Fn(&BTreeSet<Value>) -> M::Input,
) -> Option<SimplifiedOf<M>> {
    let mut all: FxHashMap<&Value, ValueUses> = FxHashMap::default();
    let mut empty_seen = false;
    for (at, call) in calls.iter().enumerate() {
        match effect(call) {
            CollectionEffect::Inserts(value) => {
                let uses = all.entry(value).or_default();
                (uses.insertions, uses.inserter) = (uses.insertions + 1, at);
            }
            CollectionEffect::Removes(Value::Nil) => empty_seen = true,
            CollectionEffect::Removes(value) => {
                let uses = all.entry(value).or_default();
                (uses.removals, uses.remover) = (uses.removals + 1, at);
            }
            // This call definitely removed an unknown value, which the rules above do not cover.
            CollectionEffect::RemovesUnknown if call.returned != NEVER => return None,
            CollectionEffect::RemovesUnknown => {}
        }
    }
    let any_order = removal_order == RemovalOrder::Any && !empty_seen;
    let never_removed = |value: &Value| all[value].removals == 0;
    let kept = |call: &'c CallOf<M>| {
        call.returned != NEVER
            || !matches!(effect(call), CollectionEffect::Inserts(value) if never_removed(value))
    };
    let mut unaccounted: BTreeSet<Value> = BTreeSet::new();
    let mut certain: FxHashMap<&Value, u32> = FxHashMap::default();
    for call in calls.iter().filter(|call| kept(call)) {
        if let CollectionEffect::Inserts(value) = effect(call) {
            *certain.entry(value).or_default() += 1;
        }
    }
    unaccounted.extend(
        certain
            .iter()
            .filter(|(value, times)| **times > all[**value].removals)
            .map(|(value, _)| (*value).clone()),
    );
    // An indeterminate insertion whose value was removed must have taken effect. `ends` holds its
    // deadline and, for a stack, `paired` maps the removal to it.
    let (mut ends, mut paired): (FxHashMap<usize, usize>, FxHashMap<usize, usize>) =
        Default::default();
    for uses in all.values().filter(|uses| {
        (uses.insertions, uses.removals) == (1, 1) && calls[uses.inserter].returned == NEVER
    }) {
        let remover = &calls[uses.remover];
        if remover.returned == NEVER || calls[uses.inserter].invoked > remover.returned {
            continue;
        }
        ends.insert(uses.inserter, remover.returned);
        if removal_order == RemovalOrder::Newest {
            paired.insert(uses.remover, uses.inserter);
        }
    }
    let bounds = if removal_order == RemovalOrder::Oldest {
        bounds::<M>(calls, &all)
    } else {
        FxHashMap::default()
    };
    let inside: BTreeSet<usize> = paired.values().copied().collect_set();
    let (mut remaining, mut pairs) = (vec![], vec![]);
    for (at, call) in calls.iter().enumerate().filter(|(_, call)| kept(call)) {
        let mut call = call.clone();
        call.returned = call.returned.min(ends.get(&at).copied().unwrap_or(NEVER));
        if let Some((from, to)) = bounds.get(&at).copied() {
            let (from, to) = (call.invoked.max(from), call.returned.min(to));
            if from < to {
                (call.invoked, call.returned) = (from, to);
            }
        }
        match effect(&calls[at]) {
            CollectionEffect::RemovesUnknown if unaccounted.is_empty() || any_order => continue,
            CollectionEffect::RemovesUnknown => call.input = remove_one_of(&unaccounted),
            CollectionEffect::Removes(_) if paired.contains_key(&at) => {
                pairs.push((calls[paired[&at]].clone(), call));
                continue;
            }
            CollectionEffect::Inserts(_) if inside.contains(&at) => continue,
            CollectionEffect::Removes(_) | CollectionEffect::Inserts(_) => {}
        }
        if any_order {
            let (invoked, returned) = (
                SCALE * call.invoked,
                if call.returned == NEVER {
                    NEVER
                } else {
                    SCALE * call.returned
                },
            );
            (call.invoked, call.returned) = match effect(&calls[at]) {
                CollectionEffect::Inserts(_) if returned != NEVER => (invoked, invoked + 1),
                CollectionEffect::Removes(_) if returned != NEVER => (returned - 1, returned),
                _ => (invoked, returned),
            };
        }
        remaining.push(call);
    }
    pairs.dyn_sort_by_key(|(_, remover)| remover.invoked);
    Some(SimplifiedHistory {
        calls: remaining,
        pairs,
        scale: if any_order { SCALE } else { 1 },
    })
}

/// Returns the earliest and latest history positions at which each enqueue can take effect, keyed
/// by call index. The bounds follow from the rule that values enter a queue in the order in which
/// they leave it.
fn bounds<M: Model>(
    calls: &[CallOf<M>],
    all: &FxHashMap<&Value, ValueUses>,
) -> FxHashMap<usize, (usize, usize)> {
    let once = all.values().filter(|uses| {
        (uses.insertions, uses.removals) == (1, 1) && calls[uses.remover].returned != NEVER
    });
    let mut by_removal: Vec<(&CallOf<M>, &CallOf<M>, usize)> = once
        .map(|uses| (&calls[uses.inserter], &calls[uses.remover], uses.inserter))
        .collect();
    // An enqueue follows the invocation of every enqueue whose value is removed earlier, and
    // precedes the return of every enqueue whose value is removed later.
    by_removal.dyn_sort_by_key(|(_, remover, _)| remover.returned);
    let before: Vec<usize> = by_removal
        .iter()
        .map(|(_, remover, _)| remover.returned)
        .collect();
    let mut begins: Vec<usize> = vec![0];
    by_removal
        .iter()
        .for_each(|(insertion, ..)| begins.push(begins[begins.len() - 1].max(insertion.invoked)));
    let mut by_start = by_removal.clone();
    by_start.dyn_sort_by_key(|(_, remover, _)| remover.invoked);
    let after: Vec<usize> = by_start
        .iter()
        .map(|(_, remover, _)| remover.invoked)
        .collect();
    let mut ends: Vec<usize> = vec![NEVER];
    by_start
        .iter()
        .rev()
        .for_each(|(insertion, ..)| ends.push(ends[ends.len() - 1].min(insertion.returned)));
    ends.reverse();
    let bound = |(_, remover, at): &(&CallOf<M>, &CallOf<M>, usize)| {
        let from = begins[before.partition_point(|returned| *returned < remover.invoked)];
        let to = ends[after.partition_point(|invoked| *invoked <= remover.returned)];
        (*at, (from, to))
    };
    by_removal.iter().map(bound).collect()
}

impl<I: Clone, O: Clone> SimplifiedHistory<I, O> {
    /// Translates a violation in the simplified history to the original `calls`. Any response may
    /// have influenced the simplification, so the result's `ahead` field (the last response that
    /// the search relied on) names the last call to return.
    pub(crate) fn map_to_original<S>(
        &self,
        stuck: NotLinearizable<S>,
        calls: &[Call<I, O>],
    ) -> NotLinearizable<S> {
        let position = self
            .calls
            .iter()
            .find(|call| call.id == stuck.call)
            .map_or(0, |call| call.returned / self.scale);
        let call = calls
            .iter()
            .find(|call| call.returned == position)
            .map_or(stuck.call, |call| call.id);
        let was_open = |other: &&Call<I, O>| {
            other.invoked < position && other.returned > position && other.id != call
        };
        let open = calls.iter().filter(was_open).map(|call| call.id).collect();
        let ahead = calls
            .iter()
            .filter(|call| call.returned != NEVER)
            .max_by_key(|call| call.returned)
            .map(|call| call.id);
        NotLinearizable {
            call,
            states: stuck.states,
            open,
            taken: stuck.taken,
            ahead,
        }
    }
}

/// For each value that is inserted only once, the invocation and return positions of its removal.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct RemovalTimes(Arc<BTreeMap<Value, (usize, usize)>>);

impl RemovalTimes {
    /// Collects the removal times of the values in `simplified`. A value that no removal returned
    /// is recorded as never removed, or is omitted if an indeterminate removal may have taken it.
    pub(crate) fn new<I, O>(
        simplified: &SimplifiedHistory<I, O>,
        effect: impl Fn(&Call<I, O>) -> CollectionEffect<'_>,
    ) -> RemovalTimes {
        let (mut times, mut repeated): (BTreeMap<Value, (usize, usize)>, BTreeSet<Value>) =
            Default::default();
        let mut has_unknown_removal = false;
        for call in &simplified.calls {
            match effect(call) {
                CollectionEffect::RemovesUnknown => has_unknown_removal = true,
                CollectionEffect::Removes(_) => {}
                CollectionEffect::Inserts(value) => {
                    if times.insert(value.clone(), (NEVER, NEVER)).is_some() {
                        repeated.insert(value.clone());
                    }
                }
            }
        }
        for call in &simplified.calls {
            if let CollectionEffect::Removes(value) = effect(call)
                && let Some(span) = times.get_mut(value)
                && std::mem::replace(span, (call.invoked, call.returned)).1 != NEVER
            {
                repeated.insert(value.clone());
            }
        }
        times.retain(|value, (_, span)| {
            !repeated.contains(value) && (*span != NEVER || !has_unknown_removal)
        });
        RemovalTimes(Arc::new(times))
    }

    /// Returns whether `first` may be removed before `then`.
    pub(crate) fn may_remove_before(&self, first: &Value, then: &Value) -> bool {
        let (Some(first), Some(then)) = (self.0.get(first), self.0.get(then)) else {
            return true;
        };
        then.1 == NEVER || first.0 < then.1
    }
}

/// Completes `order`, a linearization of the simplified history, by putting back `pairs`: the
/// insertions and matching removals that the simplification took out.
pub(crate) fn with_pairs<I, O>(
    order: Vec<CallId>,
    calls: &[Call<I, O>],
    pairs: &[Pair<I, O>],
) -> Vec<CallId> {
    if pairs.is_empty() {
        return order;
    }
    let returns: FxHashMap<CallId, usize> =
        calls.iter().map(|call| (call.id, call.returned)).collect();
    let mut order = order;
    let mut returns = returns;
    for (insertion, removal) in pairs {
        let from = insertion.invoked.max(removal.invoked);
        let at = order
            .iter()
            .rposition(|id| returns[id] < from)
            .map_or(0, |last| last + 1);
        order.splice(at..at, [insertion.id, removal.id]);
        returns.insert(insertion.id, NEVER);
        returns.insert(removal.id, removal.returned);
    }
    order
}

/// A value in a queue, with the ranges of positions in which it is inserted and removed.
struct Item {
    inserted: (usize, usize),
    removed: (usize, usize),
    inserter: CallId,
    remover: Option<CallId>,
}

/// Constructs a linearization of a queue's history without searching. Values are inserted in the
/// order of their removal and as late as possible, and removed as early as possible.
///
/// The caller must replay the result. `None` proves nothing.
pub(crate) fn construct_queue_order<'c, I, O>(
    calls: &'c [Call<I, O>],
    effect: impl Fn(&'c Call<I, O>) -> CollectionEffect<'c>,
) -> Option<Vec<CallId>> {
    let mut items: FxHashMap<&Value, Item> = FxHashMap::default();
    let mut empty: Vec<&Call<I, O>> = vec![];
    let mut indeterminate: Vec<&Call<I, O>> = vec![];
    for call in calls {
        match effect(call) {
            CollectionEffect::Inserts(value) => {
                let item = Item {
                    inserted: (call.invoked, call.returned),
                    removed: (NEVER, NEVER),
                    inserter: call.id,
                    remover: None,
                };
                if items.insert(value, item).is_some() {
                    return None;
                }
            }
            CollectionEffect::Removes(Value::Nil) => empty.push(call),
            CollectionEffect::Removes(_) => {}
            CollectionEffect::RemovesUnknown if call.returned != NEVER => return None,
            CollectionEffect::RemovesUnknown => indeterminate.push(call),
        }
    }
    for call in calls {
        if let CollectionEffect::Removes(value) = effect(call)
            && *value != Value::Nil
        {
            let item = items
                .get_mut(value)
                .filter(|item| item.remover.is_none() && item.inserted.0 < call.returned)?;
            (item.removed, item.remover) = (
                (call.invoked.max(item.inserted.0), call.returned),
                Some(call.id),
            );
            item.inserted.1 = item.inserted.1.min(call.returned);
        }
    }
    // Assume that an indeterminate enqueue had no effect if its value was never dequeued.
    let mut items: Vec<Item> = items
        .into_values()
        .filter(|item| item.remover.is_some() || item.inserted.1 != NEVER)
        .collect();
    items.dyn_sort_by_key(|item| item.inserted.0);
    // A value that was never returned, but is ahead of one that was, must have been taken by an
    // indeterminate dequeue. Assign the earliest such dequeue to the most urgent value.
    let mut needed: Vec<(usize, usize)> = vec![];
    let mut first_removal = vec![NEVER; items.len() + 1];
    for at in (0..items.len()).rev() {
        first_removal[at] = first_removal[at + 1].min(items[at].removed.1);
    }
    for (at, item) in items
        .iter()
        .enumerate()
        .filter(|(_, item)| item.remover.is_none())
    {
        let until =
            first_removal[items.partition_point(|other| other.inserted.0 <= item.inserted.1)];
        if until != NEVER {
            needed.push((until, at));
        }
    }
    needed.dyn_sort();
    indeterminate.dyn_sort_by_key(|call| call.invoked);
    for (n, (_, at)) in needed.into_iter().enumerate() {
        let remover = indeterminate.get(n)?;
        (items[at].removed.0, items[at].remover) =
            (remover.invoked.max(items[at].inserted.0), Some(remover.id));
    }
    let items = sort_fifo(items)?;
    // Schedule removals as early as possible and insertions as late as possible. Positions are
    // doubled, so that odd times lie between two events.
    let mut remove_at: Vec<usize> = vec![];
    for item in items.iter().filter(|item| item.remover.is_some()) {
        remove_at.push((2 * item.removed.0 + 1).max(remove_at.last().copied().unwrap_or(0)));
    }
    let (mut insert_at, mut next) = (vec![0; items.len()], NEVER);
    for (at, item) in items.iter().enumerate().rev() {
        let until = if item.inserted.1 == NEVER {
            NEVER
        } else {
            2 * item.inserted.1 - 1
        };
        next = next
            .min(until)
            .min(remove_at.get(at).copied().unwrap_or(NEVER));
        insert_at[at] = next;
    }
    empty.dyn_sort_by_key(|call| call.returned);
    let (mut order, mut enqueued, mut dequeued, mut last) =
        (Vec::with_capacity(calls.len()), 0, 0, 0);
    loop {
        let next = insert_at.get(enqueued).copied();
        if enqueued == dequeued {
            empty.retain(|call| {
                let now = 2 * call.invoked < next.unwrap_or(NEVER) && 2 * call.returned > last;
                if now {
                    order.push(call.id);
                }
                !now
            });
        }
        match (next, remove_at.get(dequeued)) {
            (Some(insert_at), Some(remove_at))
                if enqueued == dequeued || insert_at < *remove_at =>
            {
                order.push(items[enqueued].inserter);
                enqueued += 1;
            }
            (_, Some(remove_at)) => {
                order.push(items[dequeued].remover?);
                (dequeued, last) = (dequeued + 1, *remove_at);
            }
            (Some(_), None) => {
                order.push(items[enqueued].inserter);
                enqueued += 1;
            }
            (None, None) => break,
        }
    }
    empty.is_empty().then_some(order)
}

/// Sorts the items into an order that respects the real-time order of both their insertions and
/// their removals. Returns `None` if there is no such order.
fn sort_fifo(items: Vec<Item>) -> Option<Vec<Item>> {
    let ends = |of: fn(&Item) -> usize| {
        items
            .iter()
            .enumerate()
            .map(|(at, item)| (of(item), at))
            .collect_set()
    };
    let (mut insert_deadlines, mut remove_deadlines) =
        (ends(|item| item.inserted.1), ends(|item| item.removed.1));
    let mut remaining: Vec<usize> = (0..items.len()).collect();
    let mut sorted = vec![];
    let mut from = 0;
    while let (Some((insert_by, _)), Some((remove_by, _))) =
        (insert_deadlines.first(), remove_deadlines.first())
    {
        let insertable = remaining[from..]
            .iter()
            .take_while(|at| items[**at].inserted.0 <= *insert_by);
        let removable = insertable.filter(|at| items[**at].removed.0 <= *remove_by);
        let next =
            *removable.min_by_key(|at| (items[**at].removed.1, items[**at].removed.0, **at))?;
        sorted.push(next);
        insert_deadlines.remove(&(items[next].inserted.1, next));
        remove_deadlines.remove(&(items[next].removed.1, next));
        let at = from + remaining[from..].iter().position(|at| *at == next)?;
        remaining.copy_within(from..at, from + 1);
        from += 1;
    }
    let mut items: Vec<Option<Item>> = items.into_iter().map(Some).collect();
    sorted.into_iter().map(|next| items[next].take()).collect()
}
