//! Converts operations to the form that the models of `squall-linear` read.

use super::calls::{Call, calls};
use crate::{request::Verb, response::Response};
use squall_history::{ClientId, View};
use squall_judge::{Verdict, check_with_model};
use squall_linear::{CallId, MODELS, RawCall, RawHistory, RawOutcome, Value};
use std::collections::BTreeMap;

/// Returns all operations of a history in the generic form.
pub(crate) fn raw_history(view: &View<'_>) -> Option<RawHistory> {
    Some(history_of(calls(view)))
}

/// Converts `calls`, which must be in order of invocation.
pub(super) fn history_of<'v>(calls: impl IntoIterator<Item = Call<'v>>) -> RawHistory {
    // An operation with an unknown outcome never ends, so its client continues as a new process.
    let mut generations: BTreeMap<ClientId, u64> = BTreeMap::new();
    let convert = |call: Call<'v>| {
        let client = call.op.client;
        let generation = generations.entry(client).or_default();
        let process = match *generation {
            0 => client.to_string(),
            later => format!("{client}.{later}"),
        };
        *generation += u64::from(call.is_unknown());
        raw_call(call, Value::text(&process))
    };
    from_calls(calls.into_iter().map(convert).collect())
}

pub(super) fn from_calls(calls: Vec<RawCall>) -> RawHistory {
    RawHistory {
        calls,
        remarks: vec![],
    }
}

/// Checks `history`, which consists of operations of `view`, against the built-in model `name`.
pub(super) fn check_model(view: &View<'_>, name: &str, history: &RawHistory) -> Verdict {
    let model = MODELS.iter().find(|model| model.name == name);
    let model = model.expect("the model is built in");
    check_with_model(view, history, model.judge)
}

pub(super) fn list(values: &[String]) -> Value {
    Value::List(values.iter().map(|value| Value::text(value)).collect())
}

pub(super) fn raw_call(call: Call<'_>, process: Value) -> RawCall {
    let request = call.request;
    let steps = |has_results: bool| {
        let steps = call.accesses().map(|step| {
            let (verb, value) = match step.verb {
                Verb::Read if has_results => ("r", list(step.observed)),
                Verb::Read => ("r", Value::Nil),
                _ => ("append", Value::text(step.value)),
            };
            Value::list([Value::text(verb), Value::text(step.key), value])
        });
        Value::List(steps.collect())
    };
    let value = Value::text(&request.value);
    let (kind, input) = match request.op {
        Verb::Cas => ("cas", Value::list([Value::text(&request.expected), value])),
        Verb::Delete => ("write", Value::Nil),
        Verb::Increment => ("add", Value::Int(1)),
        Verb::Txn => ("txn", steps(false)),
        verb if request.value.is_empty() => (verb.name(), Value::Nil),
        verb => (verb.name(), value),
    };
    let end = match call.response {
        None if call.is_unknown() => RawOutcome::Unknown,
        None => RawOutcome::Failed(None),
        Some(Response::Applied(false)) if request.op == Verb::Acquire => RawOutcome::Failed(None),
        Some(response) => RawOutcome::Ok(match response {
            Response::Applied(applied) if request.op == Verb::Cas => Some(Value::Bool(*applied)),
            Response::Done | Response::Absent | Response::Applied(_) => None,
            Response::Value(value) => Some(value.as_deref().map_or(Value::Nil, Value::text)),
            Response::List(values) => Some(list(values)),
            Response::Count(number) | Response::Token(number) => Some(Value::Int(*number)),
            Response::Steps(_) => Some(steps(true)),
        }),
    };
    RawCall {
        id: CallId(call.op.id.0),
        process,
        kind: kind.into(),
        key: (request.op != Verb::Txn).then(|| Value::text(&request.key)),
        input,
        end,
        invoked: call.op.invoked_at,
        returned: call.op.ended_at,
        times: (call.op.invoked.0, call.ended().0),
    }
}
