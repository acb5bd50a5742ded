//! Adapts recorded histories to the checkers in the crates porcupine-rs and todc-utils.

use porcupine_rs::{CheckResult, Model, Operation, check_operations_timeout};
use squall_linear::{NEVER, RawCall, RawHistory, RawOutcome, Value};
use std::{collections::BTreeMap, time::Duration};
use todc_utils::{
    linearizability::{
        WGLChecker,
        history::{Action, History},
    },
    specifications::Specification,
};

pub(super) const PORCUPINE: &str = "porcupine-rs";
pub(super) const TODC: &str = "todc-utils";

/// An operation and its result, on either a register or an appendable string.
#[derive(Clone, Debug)]
enum Op {
    Read(Value),
    Write(Value),
    /// A compare-and-swap: the expected value, the new value, and whether the swap succeeded
    /// (`None` if unknown).
    Cas(Value, Value, Option<bool>),
    Append(String),
}

/// An operation, and the positions of its invocation and response in the history.
struct Call {
    op: Op,
    invoked: usize,
    returned: usize,
}

fn text_of(value: &Value) -> &str {
    match value {
        Value::Text(text) => text,
        _ => "",
    }
}

/// Applies `op` to `state`. Returns whether the recorded result of `op` is possible in that state,
/// and the next state.
fn step(state: &Value, op: &Op) -> (bool, Value) {
    match op {
        Op::Read(observed) => (observed == state, state.clone()),
        Op::Write(value) => (true, value.clone()),
        Op::Cas(from, _, Some(swapped)) if *swapped != (from == state) => (false, state.clone()),
        Op::Cas(from, to, _) => (true, if from == state { to } else { state }.clone()),
        Op::Append(suffix) => (true, Value::text(&format!("{}{suffix}", text_of(state)))),
    }
}

/// Converts a recorded call to an [`Op`]. Returns `None` if the call neither changed nor observed
/// the state.
fn to_op(call: &RawCall) -> Option<Op> {
    match (&*call.kind, &call.end) {
        ("read" | "get", RawOutcome::Ok(Some(value))) => Some(Op::Read(value.clone())),
        ("read" | "get", _) => None,
        ("cas", end) => {
            let Value::List(pair) = &call.input else {
                return None;
            };
            let swapped = match end {
                RawOutcome::Failed(_) => Some(false),
                _ if call.returned == NEVER => None,
                _ => Some(true),
            };
            Some(Op::Cas(pair[0].clone(), pair[1].clone(), swapped))
        }
        (_, RawOutcome::Failed(_)) => None,
        ("append", _) => Some(Op::Append(text_of(&call.input).to_string())),
        _ => Some(Op::Write(call.input.clone())),
    }
}

/// Groups the calls by key.
fn calls_by_key(history: &RawHistory) -> impl Iterator<Item = Vec<Call>> {
    let mut keys: BTreeMap<Option<&Value>, Vec<Call>> = BTreeMap::new();
    for call in &history.calls {
        if let Some(op) = to_op(call) {
            keys.entry(call.key.as_ref()).or_default().push(Call {
                op,
                invoked: call.invoked,
                returned: call.returned,
            });
        }
    }
    keys.into_values()
}

fn has_appends(history: &RawHistory) -> bool {
    history.calls.iter().any(|call| &*call.kind == "append")
}

/// The model of one key. The key's initial value is the empty string if `IS_TEXT` is true, and nil
/// otherwise.
#[derive(Clone)]
struct Key<const IS_TEXT: bool>;

fn initial(is_text: bool) -> Value {
    if is_text { Value::text("") } else { Value::Nil }
}

impl<const IS_TEXT: bool> Model for Key<IS_TEXT> {
    type State = Value;
    type Op = Op;
    type Metadata = ();

    fn init() -> Value {
        initial(IS_TEXT)
    }

    fn step(state: &Value, op: &Op) -> (bool, Value) {
        step(state, op)
    }
}

impl<const IS_TEXT: bool> Specification for Key<IS_TEXT> {
    type State = Value;
    type Operation = Op;

    fn init() -> Value {
        initial(IS_TEXT)
    }

    fn apply(op: &Op, state: &Value) -> (bool, Value) {
        step(state, op)
    }
}

/// Returns the verdict of porcupine-rs. The timeout applies to each key.
pub(super) fn porcupine(history: &RawHistory, timeout: Duration) -> &'static str {
    let check_key = if has_appends(history) {
        porcupine_key::<Key<true>>
    } else {
        porcupine_key::<Key<false>>
    };
    for calls in calls_by_key(history) {
        match check_key(&calls, timeout) {
            CheckResult::Ok => {}
            CheckResult::Illegal => return "invalid",
            CheckResult::Unknown => return "unknown",
        }
    }
    "valid"
}

fn porcupine_key<M: Model<Op = Op, Metadata = ()>>(
    calls: &[Call],
    timeout: Duration,
) -> CheckResult {
    let operation = |call: &Call| Operation::<M> {
        client_id: None,
        call_time: call.invoked as i64,
        return_time: match call.returned {
            NEVER => i64::MAX,
            position => position as i64,
        },
        op: call.op.clone(),
        metadata: None,
    };
    let history: Vec<Operation<M>> = calls.iter().map(operation).collect();
    check_operations_timeout::<M>(&history, timeout)
}

/// Returns the verdict of todc-utils.
pub(super) fn todc(history: &RawHistory) -> &'static str {
    let check_key = if has_appends(history) {
        todc_key::<Key<true>>
    } else {
        todc_key::<Key<false>>
    };
    if calls_by_key(history).all(|calls| check_key(&calls)) {
        "valid"
    } else {
        "invalid"
    }
}

fn todc_key<S: Specification<Operation = Op>>(calls: &[Call]) -> bool {
    // Each call is a separate process. Calls with an unknown outcome return at the end.
    let mut events = Vec::new();
    for (process, call) in calls.iter().enumerate() {
        events.push((call.invoked, process, Action::Call(call.op.clone())));
        events.push((call.returned, process, Action::Response(call.op.clone())));
    }
    events.sort_by_key(|(position, process, _)| (*position, *process));
    let actions = events.into_iter();
    let actions = actions.map(|(_, process, action)| (process, action));
    WGLChecker::<S>::is_linearizable(History::from_actions(actions.collect()))
}
