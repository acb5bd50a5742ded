//! Pairs the events of a history that names no processes, by giving each call its own.

use super::event::{Event, is_transaction};
use crate::raw::{RawCall, Value};

/// Returns the process of the call with this number.
pub(super) fn process(call: usize) -> Value {
    Value::text(&format!("#{call}"))
}

/// Returns the process of the open call that `event` completes, or `None` if no call is open.
pub(super) fn completed(
    event: &Event<'_>,
    mut open: Vec<&RawCall>,
) -> Result<Option<Value>, String> {
    let count = open.len();
    if count > 1 {
        open.retain(|call| may_complete(event, call));
        if open.len() != 1 {
            return Err(format!(
                "the event has no `process`, and matches {} of the {count} open calls; add \
                 `process` to every event",
                open.len()
            ));
        }
    }
    Ok(open.first().map(|call| call.process.clone()))
}

fn may_complete(event: &Event<'_>, call: &RawCall) -> bool {
    let is_txn = |value: &&Value| &*call.kind == "txn" && is_transaction(value);
    event.kind.as_deref().is_none_or(|kind| kind == &*call.kind)
        && event
            .value
            .iter()
            .filter(is_txn)
            .all(|value| same_steps(&call.input, value))
}

/// Returns whether two transactions are equal apart from the results of their reads.
fn same_steps(invoked: &Value, completed: &Value) -> bool {
    let same = |(one, other): (&Value, &Value)| match (one, other) {
        (Value::List(one), Value::List(other)) => {
            let is_write =
                matches!(one.first(), Some(Value::Text(name)) if matches!(&**name, "w" | "append"));
            one == other || (!is_write && one.get(..2) == other.get(..2))
        }
        _ => false,
    };
    match (invoked, completed) {
        (Value::List(one), Value::List(other)) => {
            one.len() == other.len() && one.iter().zip(other.iter()).all(same)
        }
        _ => true,
    }
}
