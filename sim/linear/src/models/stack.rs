//! The model `stack`.

use super::queue::parse_collection;
use crate::{
    call::{Call, NEVER},
    conversion::Parsed,
    model::{CallOf, Model, OpKind, SimplifiedOf, Suspects},
    persistent::Lifo,
    raw::{RawCall, Value},
    refute::{Lifetime, SUSPECTS_MAX, lifetimes},
    simplify::{CollectionEffect, RemovalOrder, RemovalTimes, simplify},
};
use std::{collections::BTreeSet, sync::Arc};

/// An operation on a stack.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum StackOp {
    /// Adds a value on top.
    Push(Value),
    /// A push with an extra constraint, created when the history is simplified before the search.
    /// It is legal only if the recorded removal times allow its value to be popped before the value
    /// below it.
    PushOver(Value, RemovalTimes),
    /// Removes the top value.
    Pop,
    /// A pop with an unknown outcome, created when the history is simplified before the search. It
    /// may remove the top value only if that value is in the given set.
    Lose(Arc<BTreeSet<Value>>),
}

/// A stack that starts empty.
///
/// | Call | Response | New state |
/// | --- | --- | --- |
/// | `push v` | none | `v` added on top |
/// | `pop` | the top value, or nil if empty | the top value removed |
pub struct Stack;

impl Model for Stack {
    /// The values on the stack.
    type State = Lifo;
    type Input = StackOp;
    /// The value that a pop returned, or `Nil` if the stack was empty.
    type Output = Value;

    fn can_prune(&self) -> bool {
        false
    }

    fn init(&self) -> Lifo {
        Lifo::default()
    }

    fn step(&self, state: &Lifo, input: &StackOp, output: Option<&Value>) -> Option<Lifo> {
        match (input, output) {
            (StackOp::Push(value), _) => Some(state.with(value)),
            (StackOp::PushOver(value, removals), _) => state
                .top()
                .is_none_or(|top| removals.may_remove_before(value, top))
                .then(|| state.with(value)),
            (StackOp::Pop, Some(Value::Nil)) => state.is_empty().then(Lifo::default),
            (StackOp::Pop, Some(value)) => (state.top() == Some(value)).then(|| state.rest()),
            (StackOp::Pop, None) => Some(state.rest()),
            (StackOp::Lose(of), _) => state
                .top()
                .is_some_and(|top| of.contains(top))
                .then(|| state.rest()),
        }
    }

    fn op_kind(&self, input: &StackOp, output: Option<&Value>) -> OpKind {
        match (input, output) {
            (StackOp::Pop, Some(Value::Nil)) => OpKind::Observes,
            (StackOp::Pop, Some(_)) | (StackOp::Lose(_) | StackOp::PushOver(..), _) => {
                OpKind::Changes
            }
            (StackOp::Push(_), _) | (StackOp::Pop, None) => OpKind::Adds,
        }
    }

    fn parts(&self, input: &StackOp, output: Option<&Value>) -> Option<Vec<Value>> {
        Some(match (input, output) {
            (StackOp::Push(value) | StackOp::PushOver(value, _), _) => vec![value.clone()],
            (StackOp::Pop, Some(Value::Nil) | None) | (StackOp::Lose(_), _) => vec![],
            (StackOp::Pop, Some(value)) => vec![value.clone()],
        })
    }

    /// Drops the calls on values outside `kept`. This is sound because any subset of the values
    /// also behaves as a stack.
    fn restrict(
        &self,
        input: &StackOp,
        output: Option<&Value>,
        kept: &BTreeSet<Value>,
    ) -> Option<(StackOp, Option<Value>)> {
        let values = self.parts(input, output)?;
        let is_kept = values.iter().all(|value| kept.contains(value));
        is_kept.then(|| (input.clone(), output.cloned()))
    }

    fn simplify(&self, calls: &[CallOf<Self>]) -> Option<SimplifiedOf<Self>> {
        let mut simplified = simplify::<Self>(calls, RemovalOrder::Newest, effect, |of| {
            StackOp::Lose(Arc::new(of.clone()))
        })?;
        let removals = RemovalTimes::new(&simplified, effect);
        for call in &mut simplified.calls {
            if let StackOp::Push(value) = &call.input {
                call.input = StackOp::PushOver(value.clone(), removals.clone());
            }
        }
        Some(simplified)
    }

    /// Finds pairs of values that violate LIFO order: one is pushed on top of the other and is
    /// still there when the lower one is popped.
    fn suspects(&self, calls: &[CallOf<Self>]) -> Suspects {
        let values = lifetimes::<Self>(
            calls,
            |call| {
                if let StackOp::Push(value) = &call.input {
                    Some(value)
                } else {
                    None
                }
            },
            |call| {
                call.output.as_ref().filter(|value| {
                    call.input == StackOp::Pop && call.returned != NEVER && **value != Value::Nil
                })
            },
        );
        // `last` is a segment tree over the values in push order. Among the values pushed during
        // another's lifetime, it finds the one that is popped last.
        let leaf = values.len().next_power_of_two();
        let mut last: Vec<usize> = vec![0; 2 * leaf];
        let popped_at = |at: usize| values.get(at).map_or(0, |lifetime| lifetime.removed.0);
        let pick = |a: usize, b: usize| if popped_at(a) >= popped_at(b) { a } else { b };
        (0..leaf).for_each(|at| last[leaf + at] = at);
        (1..leaf)
            .rev()
            .for_each(|at| last[at] = pick(last[2 * at], last[2 * at + 1]));
        let mut found: Vec<(usize, Vec<Value>)> = vec![];
        for (at, lifetime) in values
            .iter()
            .enumerate()
            .filter(|(_, lifetime)| lifetime.removed.1 != NEVER)
        {
            let (mut from, mut to) = (
                leaf + at + 1,
                leaf + values.partition_point(|other| other.inserted.0 < lifetime.removed.0),
            );
            let mut best = None;
            while from < to {
                if from % 2 == 1 {
                    best = Some(best.map_or(last[from], |best| pick(best, last[from])));
                    from += 1;
                }
                if to % 2 == 1 {
                    to -= 1;
                    best = Some(best.map_or(last[to], |best| pick(best, last[to])));
                }
                (from, to) = (from / 2, to / 2);
            }
            let above = best.and_then(|best| values.get(best));
            let wrong = |other: &&Lifetime<'_>| {
                other.inserted.0 > lifetime.inserted.1
                    && other.inserted.1 < lifetime.removed.0
                    && other.removed.0 > lifetime.removed.1
            };
            if let Some(above) = above.filter(wrong) {
                found.push((
                    lifetime.removed.1,
                    vec![lifetime.value.clone(), above.value.clone()],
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

    fn show_state(&self, state: &Lifo) -> String {
        state.list().to_string()
    }

    fn show_call(&self, input: &StackOp, output: Option<&Value>) -> String {
        match (input, output) {
            (StackOp::Push(value) | StackOp::PushOver(value, _), _) => format!("push {value}"),
            (StackOp::Pop, Some(value)) => format!("pop: {value}"),
            (StackOp::Pop | StackOp::Lose(_), _) => "pop".into(),
        }
    }
}

fn effect(call: &Call<StackOp, Value>) -> CollectionEffect<'_> {
    let seen = call.output.as_ref().filter(|_| call.returned != NEVER);
    match (&call.input, seen) {
        (StackOp::Push(value) | StackOp::PushOver(value, _), _) => CollectionEffect::Inserts(value),
        (StackOp::Pop, Some(value)) => CollectionEffect::Removes(value),
        (StackOp::Pop | StackOp::Lose(_), _) => CollectionEffect::RemovesUnknown,
    }
}

pub(super) fn parse(call: &RawCall) -> Parsed<StackOp, Value> {
    parse_collection(call, ["push", "pop"], StackOp::Push, StackOp::Pop)
}
