//! Decides whether a history of a built-in model has a call that could have shown a violation.
//!
//! Writes are legal in every state, so a history that has nothing else passes on any system.

use crate::{
    call::NEVER,
    conversion::InitialState,
    formats::repeats_argument,
    raw::{RawCall, RawHistory, RawOutcome, Value},
};

/// Returns why nothing in `history` could have been wrong, followed by the next step, or `None` if
/// something could.
pub(crate) fn shortfall(history: &RawHistory, initial: &InitialState) -> Option<String> {
    let is_write =
        |call: &&RawCall| matches!(call.end, RawOutcome::Ok(_)) && repeats_argument(&call.kind);
    let writes = history.calls.iter().filter(is_write);
    let first_write = writes.map(|write| write.invoked).min();
    let is_evidence = |call: &RawCall| observes(call) && Some(call.returned) >= first_write;
    if history.calls.iter().any(is_evidence) || is_contended(history, initial) {
        return None;
    }
    let has = |kind: &str| history.calls.iter().any(|call| &*call.kind == kind);
    if history.calls.iter().any(is_acquire) {
        let reason = "no acquire competed with a granted one, so nothing could have been wrong. \
                      Record more processes than can hold the lock at once";
        return Some(reason.to_string());
    }
    let observer = if has("enqueue") {
        "dequeue"
    } else if has("push") {
        "pop"
    } else {
        "read"
    };
    let is_too_early = history.calls.iter().any(observes);
    let when = if is_too_early { " after a write" } else { "" };
    Some(format!(
        "no {observer} returned a result{when}, so nothing could have been wrong. Record a \
         successful {observer} after the writes"
    ))
}

/// Returns whether the outcome of `call` depends on the state.
fn observes(call: &RawCall) -> bool {
    let result = match &call.end {
        RawOutcome::Ok(result) if call.returned != NEVER => result.as_ref(),
        RawOutcome::Failed(Some(Value::Bool(false))) => return &*call.kind == "cas",
        RawOutcome::Failed(Some(Value::Text(reason))) => {
            return &*call.kind == "dequeue" && &**reason == "empty";
        }
        RawOutcome::Ok(_) | RawOutcome::Failed(_) | RawOutcome::Unknown => return false,
    };
    match (&*call.kind, result) {
        ("cas", _) => true,
        ("read" | "get" | "r" | "contains" | "dequeue" | "pop" | "range", _) => result.is_some(),
        // The result is a fencing token.
        ("acquire" | "lock", _) => matches!(result, Some(Value::Int(_))),
        (_, Some(steps @ Value::List(_))) => steps.has_read_step(),
        ("txn", _) => result.is_some(),
        _ => false,
    }
}

fn is_acquire(call: &RawCall) -> bool {
    matches!(&*call.kind, "acquire" | "lock")
}

/// Returns whether a lock was granted, and had the chance to be granted too often.
fn is_contended(history: &RawHistory, initial: &InitialState) -> bool {
    let attempts = || history.calls.iter().filter(|call| is_acquire(call));
    let is_granted = |call: &RawCall| matches!(call.end, RawOutcome::Ok(_));
    let Some(granted) = attempts().find(|call| is_granted(call)) else {
        return false;
    };
    if let InitialState::Value(Value::Int(permits)) = initial {
        return attempts().count() as i64 > *permits;
    }
    attempts().any(|call| call.process != granted.process || !is_granted(call))
}
