//! The model `queue`, and the operations that all queue models share.

use crate::{
    call::{Call, CallId, NEVER},
    check::CheckResult,
    conversion::{Parsed, UnsupportedCall, bad_input, bad_output},
    model::{CallOf, Model, OpKind, SimplifiedOf, Suspects},
    persistent::Fifo,
    raw::{RawCall, RawHistory, RawOutcome, Value},
    refute::{Lifetime, SUSPECTS_MAX, lifetimes},
    simplify::{CollectionEffect, RemovalOrder, RemovalTimes, construct_queue_order, simplify},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// An operation on a queue.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum QueueOp {
    /// Adds a value at the back.
    Enqueue(Value),
    /// An enqueue with an extra condition, produced when a history is simplified. It is legal only
    /// if the recorded removal times allow the value at the back of the queue to be dequeued before
    /// the new value.
    EnqueueBehind(Value, RemovalTimes),
    /// Removes the value at the front.
    Dequeue,
    /// A dequeue with an unknown outcome, produced when a history is simplified. The value that it
    /// removes must be in the given set.
    Lose(Arc<BTreeSet<Value>>),
}

/// A FIFO queue that starts empty.
///
/// | Call | Response | New state |
/// | --- | --- | --- |
/// | `enqueue v` | none | `v` added at the back |
/// | `dequeue` | the front value, or nil if empty | the front value removed |
pub struct Queue;

impl Model for Queue {
    /// The values, oldest first.
    type State = Fifo;
    type Input = QueueOp;
    /// The value that a dequeue returned, or `Nil` if the queue was empty.
    type Output = Value;

    fn can_prune(&self) -> bool {
        false
    }

    fn init(&self) -> Fifo {
        Fifo::default()
    }

    fn step(&self, state: &Fifo, input: &QueueOp, output: Option<&Value>) -> Option<Fifo> {
        match (input, output) {
            (QueueOp::Enqueue(value), _) => Some(state.with(value)),
            (QueueOp::EnqueueBehind(value, removals), _) => state
                .last()
                .is_none_or(|last| removals.may_remove_before(last, value))
                .then(|| state.with(value)),
            (QueueOp::Dequeue, Some(Value::Nil)) => state.is_empty().then(Fifo::default),
            (QueueOp::Dequeue, Some(value)) => (state.first() == Some(value)).then(|| state.rest()),
            (QueueOp::Dequeue, None) => Some(state.rest()),
            (QueueOp::Lose(of), _) => state
                .first()
                .is_some_and(|first| of.contains(first))
                .then(|| state.rest()),
        }
    }

    fn op_kind(&self, input: &QueueOp, output: Option<&Value>) -> OpKind {
        match (input, output) {
            (QueueOp::Dequeue, Some(Value::Nil)) => OpKind::Observes,
            (QueueOp::Dequeue, Some(_)) | (QueueOp::Lose(_) | QueueOp::EnqueueBehind(..), _) => {
                OpKind::Changes
            }
            (QueueOp::Enqueue(_), _) | (QueueOp::Dequeue, None) => OpKind::Adds,
        }
    }

    fn depends_on(
        &self,
        call: (&QueueOp, Option<&Value>),
        dependency: (&QueueOp, Option<&Value>),
    ) -> bool {
        match (dependency, call) {
            ((QueueOp::Enqueue(a), _), (QueueOp::Dequeue, Some(b)))
            | ((QueueOp::Dequeue, Some(a)), (QueueOp::Enqueue(b), _)) => a == b,
            // Simplified histories are not minimized, so the safe default is enough.
            ((QueueOp::EnqueueBehind(..), _), _) | (_, (QueueOp::EnqueueBehind(..), _)) => true,
            // Equal values are indistinguishable, and a dequeue without a response may have taken
            // any value.
            ((QueueOp::Dequeue, Some(a)), (QueueOp::Dequeue, Some(b)))
            | ((QueueOp::Enqueue(a), _), (QueueOp::Enqueue(b), _)) => a == b,
            (_, (QueueOp::Dequeue, None) | (QueueOp::Lose(_), _))
            | ((QueueOp::Dequeue, None) | (QueueOp::Lose(_), _), _) => true,
        }
    }

    fn parts(&self, input: &QueueOp, output: Option<&Value>) -> Option<Vec<Value>> {
        Some(match (input, output) {
            (QueueOp::Enqueue(value) | QueueOp::EnqueueBehind(value, _), _) => vec![value.clone()],
            (QueueOp::Dequeue, Some(Value::Nil) | None) | (QueueOp::Lose(_), _) => vec![],
            (QueueOp::Dequeue, Some(value)) => vec![value.clone()],
        })
    }

    /// Drops the calls on values outside `kept`. This is sound because any subset of the values
    /// also behaves as a queue. A dequeue without a response is retained, because it may have
    /// removed a value in `kept`. It may also have removed some other value, so the caller must
    /// treat it as a call that may not have taken effect.
    fn restrict(
        &self,
        input: &QueueOp,
        output: Option<&Value>,
        kept: &BTreeSet<Value>,
    ) -> Option<(QueueOp, Option<Value>)> {
        let values = self.parts(input, output)?;
        let is_kept = values.iter().all(|value| kept.contains(value));
        is_kept.then(|| (input.clone(), output.cloned()))
    }

    fn construct_order(&self, calls: &[CallOf<Self>]) -> Option<Vec<CallId>> {
        construct_queue_order(calls, effect)
    }

    fn simplify(&self, calls: &[CallOf<Self>]) -> Option<SimplifiedOf<Self>> {
        let mut simplified = simplify::<Self>(calls, RemovalOrder::Oldest, effect, |of| {
            QueueOp::Lose(Arc::new(of.clone()))
        })?;
        let removals = RemovalTimes::new(&simplified, effect);
        for call in &mut simplified.calls {
            if let QueueOp::Enqueue(value) = &call.input {
                call.input = QueueOp::EnqueueBehind(value.clone(), removals.clone());
            }
        }
        Some(simplified)
    }

    /// Finds pairs of values that violate FIFO order: the one enqueued first is dequeued later, or
    /// never.
    fn suspects(&self, calls: &[CallOf<Self>]) -> Suspects {
        let values = lifetimes::<Self>(
            calls,
            |call| {
                if let QueueOp::Enqueue(value) = &call.input {
                    Some(value)
                } else {
                    None
                }
            },
            |call| {
                call.output.as_ref().filter(|value| {
                    call.input == QueueOp::Dequeue
                        && call.returned != NEVER
                        && **value != Value::Nil
                })
            },
        );
        let mut by_return: Vec<&Lifetime<'_>> = values
            .iter()
            .filter(|lifetime| lifetime.inserted.1 != NEVER)
            .collect();
        by_return.sort_by_key(|lifetime| lifetime.inserted.1);
        // `last` is the value dequeued last among those that were definitely enqueued earlier.
        let (mut last, mut next, mut found): (Option<&Lifetime<'_>>, _, Vec<(usize, Vec<Value>)>) =
            (None, 0, vec![]);
        for lifetime in values.iter().filter(|lifetime| lifetime.removed.1 != NEVER) {
            while let Some(before) = by_return
                .get(next)
                .filter(|before| before.inserted.1 < lifetime.inserted.0)
            {
                last = last
                    .filter(|last| last.removed.0 >= before.removed.0)
                    .or(Some(before));
                next += 1;
            }
            if let Some(last) = last.filter(|last| last.removed.0 > lifetime.removed.1) {
                found.push((
                    lifetime.removed.1,
                    vec![last.value.clone(), lifetime.value.clone()],
                ));
            }
        }
        found.sort();
        Suspects {
            parts: found
                .into_iter()
                .take(SUSPECTS_MAX)
                .map(|(_, pair)| pair)
                .collect(),
            others: true,
        }
    }

    fn show_state(&self, state: &Fifo) -> String {
        state.list().to_string()
    }

    fn show_call(&self, input: &QueueOp, output: Option<&Value>) -> String {
        match (input, output) {
            (QueueOp::Enqueue(value) | QueueOp::EnqueueBehind(value, _), _) => {
                format!("enqueue {value}")
            }
            (QueueOp::Dequeue, Some(value)) => format!("dequeue: {value}"),
            (QueueOp::Dequeue | QueueOp::Lose(_), _) => "dequeue".into(),
        }
    }
}

pub(super) fn effect(call: &Call<QueueOp, Value>) -> CollectionEffect<'_> {
    let seen = call.output.as_ref().filter(|_| call.returned != NEVER);
    match (&call.input, seen) {
        (QueueOp::Enqueue(value) | QueueOp::EnqueueBehind(value, _), _) => {
            CollectionEffect::Inserts(value)
        }
        (QueueOp::Dequeue, Some(value)) => CollectionEffect::Removes(value),
        (QueueOp::Dequeue | QueueOp::Lose(_), _) => CollectionEffect::RemovesUnknown,
    }
}

/// Runs `check` on the history with each drain replaced by one dequeue per value, and one that finds
/// the queue empty. These dequeues span the drain's interval and may take effect in any order.
pub(super) fn expand_drains(
    history: &RawHistory,
    check: impl FnOnce(&RawHistory) -> Result<CheckResult, UnsupportedCall>,
) -> Result<CheckResult, UnsupportedCall> {
    if !history.calls.iter().any(|call| &*call.kind == "drain") {
        return check(history);
    }
    let mut next = history
        .calls
        .iter()
        .map(|call| call.id.0)
        .max()
        .unwrap_or(0)
        + 1;
    let (mut calls, mut drains): (Vec<RawCall>, BTreeMap<CallId, CallId>) = Default::default();
    for call in &history.calls {
        if &*call.kind != "drain" {
            calls.push(call.clone());
            continue;
        }
        let mut push = |dequeue: RawCall| {
            drains.insert(CallId(next), call.id);
            calls.push(RawCall {
                id: CallId(next),
                ..dequeue
            });
            next += 1;
        };
        let taken = match &call.end {
            RawOutcome::Ok(Some(Value::List(taken))) => &taken[..],
            RawOutcome::Ok(Some(Value::Nil)) => &[],
            RawOutcome::Failed(_) => continue,
            // An indeterminate drain may have taken every value that was ever enqueued.
            RawOutcome::Unknown => {
                for _ in history.calls.iter().filter(|call| &*call.kind == "enqueue") {
                    push(RawCall {
                        kind: "dequeue".into(),
                        ..call.clone()
                    });
                }
                continue;
            }
            RawOutcome::Ok(_) => return bad_output(call, "a list of the dequeued values"),
        };
        for value in taken.iter().chain([&Value::Nil]) {
            push(RawCall {
                kind: "dequeue".into(),
                end: RawOutcome::Ok(Some(value.clone())),
                ..call.clone()
            });
        }
    }
    let judged = check(&RawHistory {
        calls,
        remarks: history.remarks.clone(),
    })?;
    Ok(judged.map_ids(|id| drains.get(&id).copied().unwrap_or(id)))
}

pub(super) fn parse(call: &RawCall) -> Parsed<QueueOp, Value> {
    match (&*call.kind, &call.end) {
        // A failure with the reason `empty` observed an empty queue.
        ("dequeue", RawOutcome::Failed(Some(Value::Text(why)))) if &**why == "empty" => {
            Ok(Some((QueueOp::Dequeue, Some(Value::Nil))))
        }
        _ => parse_collection(
            call,
            ["enqueue", "dequeue"],
            QueueOp::Enqueue,
            QueueOp::Dequeue,
        ),
    }
}

/// Parses a call that inserts or removes a value. `names` has the names of these two operations.
pub(super) fn parse_collection<I>(
    call: &RawCall,
    names: [&str; 2],
    insert: fn(Value) -> I,
    remove: I,
) -> Parsed<I, Value> {
    if !names.contains(&&*call.kind) {
        return bad_input(call, &names.join(" or "));
    }
    Ok(match &call.end {
        RawOutcome::Failed(_) => None,
        _ if &*call.kind == names[0] => Some((insert(call.input.clone()), Some(Value::Nil))),
        RawOutcome::Ok(value) => Some((remove, value.clone())),
        RawOutcome::Unknown => Some((remove, None)),
    })
}
