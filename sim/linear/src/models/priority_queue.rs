//! The model `priority-queue`: a queue whose dequeue returns the smallest value.

use super::queue::{Queue, QueueOp};
use crate::{
    model::{Model, OpKind},
    raw::Value,
};
use std::collections::{BTreeMap, BTreeSet};

/// A queue that returns its smallest value first, and starts empty. Numbers are compared by value,
/// and text by its bytes.
///
/// | Call | Response | New state |
/// | --- | --- | --- |
/// | `enqueue v` | none | one more copy of `v` |
/// | `dequeue` | the smallest value, or nil if empty | one copy of that value removed |
pub struct PriorityQueue;

impl Model for PriorityQueue {
    /// The number of copies of each value.
    type State = BTreeMap<Value, u64>;
    type Input = QueueOp;
    /// The value that a dequeue returned, or `Nil` if the queue was empty.
    type Output = Value;

    fn can_prune(&self) -> bool {
        false
    }

    fn init(&self) -> Self::State {
        BTreeMap::new()
    }

    fn step(
        &self,
        state: &Self::State,
        input: &QueueOp,
        output: Option<&Value>,
    ) -> Option<Self::State> {
        let mut next = state.clone();
        match (input, output) {
            (QueueOp::Enqueue(value) | QueueOp::EnqueueBehind(value, _), _) => {
                *next.entry(value.clone()).or_default() += 1
            }
            (QueueOp::Dequeue, Some(Value::Nil)) => return state.is_empty().then_some(next),
            (QueueOp::Dequeue | QueueOp::Lose(_), seen) => {
                let Some(mut least) = next.first_entry() else {
                    return seen.is_none().then_some(next);
                };
                if seen.is_some_and(|seen| seen != least.key()) {
                    return None;
                }
                *least.get_mut() -= 1;
                if *least.get() == 0 {
                    least.remove();
                }
            }
        }
        Some(next)
    }

    fn op_kind(&self, input: &QueueOp, output: Option<&Value>) -> OpKind {
        Queue.op_kind(input, output)
    }

    fn depends_on(
        &self,
        call: (&QueueOp, Option<&Value>),
        dependency: (&QueueOp, Option<&Value>),
    ) -> bool {
        Queue.depends_on(call, dependency)
    }

    fn parts(&self, input: &QueueOp, output: Option<&Value>) -> Option<Vec<Value>> {
        Queue.parts(input, output)
    }

    /// Drops the calls on values outside `kept`. This is sound because any subset of the values
    /// also behaves as a priority queue.
    fn restrict(
        &self,
        input: &QueueOp,
        output: Option<&Value>,
        kept: &BTreeSet<Value>,
    ) -> Option<(QueueOp, Option<Value>)> {
        Queue.restrict(input, output, kept)
    }

    fn show_state(&self, state: &Self::State) -> String {
        let all: Vec<String> = state
            .iter()
            .flat_map(|(value, n)| (0..*n).map(move |_| value.to_string()))
            .collect();
        format!("{{{}}}", all.join(" "))
    }

    fn show_call(&self, input: &QueueOp, output: Option<&Value>) -> String {
        Queue.show_call(input, output)
    }
}
