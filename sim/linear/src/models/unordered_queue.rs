//! The model `unordered-queue`.

use super::queue::{self, Queue, QueueOp};
use crate::{
    model::{CallOf, Model, OpKind, SimplifiedOf},
    raw::Value,
    simplify::{RemovalOrder, simplify},
};
use std::collections::{BTreeMap, BTreeSet};

/// A queue that returns its values in any order, like Knossos's `unordered-queue`. It starts empty.
///
/// | Call | Response | New state |
/// | --- | --- | --- |
/// | `enqueue v` | none | one more copy of `v` |
/// | `dequeue` | any value in the queue, or nil if empty | one copy of that value removed |
pub struct UnorderedQueue;

impl Model for UnorderedQueue {
    /// The number of copies of each value, and the number of dequeues without a response. Each such
    /// dequeue removed one of those copies, but it is not known which.
    type State = (BTreeMap<Value, u64>, u64);
    type Input = QueueOp;
    /// The value that a dequeue returned, or `Nil` if the queue was empty.
    type Output = Value;

    fn can_prune(&self) -> bool {
        false
    }

    fn init(&self) -> Self::State {
        (BTreeMap::new(), 0)
    }

    fn step(
        &self,
        (state, taken): &Self::State,
        input: &QueueOp,
        output: Option<&Value>,
    ) -> Option<Self::State> {
        let mut next = state.clone();
        let in_all = || state.values().sum::<u64>();
        match (input, output) {
            (QueueOp::Enqueue(value), _) => *next.entry(value.clone()).or_default() += 1,
            // Dequeues without a response may have removed all remaining values.
            (QueueOp::Dequeue, Some(Value::Nil)) => {
                return (in_all() <= *taken).then(|| (BTreeMap::new(), 0));
            }
            (QueueOp::Dequeue, Some(value)) => {
                let left = next.get_mut(value)?;
                *left -= 1;
                if *left == 0 {
                    next.remove(value);
                }
                if next.values().sum::<u64>() < *taken {
                    return None;
                }
            }
            (QueueOp::Dequeue, None) if in_all() > *taken => return Some((next, taken + 1)),
            (QueueOp::Dequeue, None) => {}
            // This model's simplification produces neither variant. Treat them as a plain enqueue
            // and dequeue.
            (QueueOp::EnqueueBehind(value, _), _) => *next.entry(value.clone()).or_default() += 1,
            (QueueOp::Lose(_), _) => return self.step(&(next, *taken), &QueueOp::Dequeue, None),
        }
        Some((next, *taken))
    }

    fn op_kind(&self, input: &QueueOp, output: Option<&Value>) -> OpKind {
        match (input, output) {
            (QueueOp::Enqueue(_), _)
            | (QueueOp::Dequeue, None)
            | (QueueOp::EnqueueBehind(..) | QueueOp::Lose(_), _) => OpKind::Adds,
            (QueueOp::Dequeue, Some(_)) => OpKind::Changes,
        }
    }

    fn parts(&self, input: &QueueOp, output: Option<&Value>) -> Option<Vec<Value>> {
        Queue.parts(input, output)
    }

    fn restrict(
        &self,
        input: &QueueOp,
        output: Option<&Value>,
        kept: &BTreeSet<Value>,
    ) -> Option<(QueueOp, Option<Value>)> {
        Queue.restrict(input, output, kept)
    }

    fn simplify(&self, calls: &[CallOf<Self>]) -> Option<SimplifiedOf<Self>> {
        simplify::<Self>(calls, RemovalOrder::Any, queue::effect, |_| {
            QueueOp::Dequeue
        })
    }

    fn show_state(&self, (state, taken): &Self::State) -> String {
        let all: Vec<String> = state
            .iter()
            .flat_map(|(value, n)| (0..*n).map(move |_| value.to_string()))
            .collect();
        let but = if *taken > 0 {
            format!(", minus {taken} taken by dequeues with unknown results")
        } else {
            String::new()
        };
        format!("{{{}}}{but}", all.join(" "))
    }

    fn show_call(&self, input: &QueueOp, output: Option<&Value>) -> String {
        Queue.show_call(input, output)
    }
}
