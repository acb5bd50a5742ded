//! Converts operations to the form that the models of `squall-linear` read.

use super::calls::{Call, calls};
use crate::response::Response;
use squall_history::{ClientId, View};
use squall_judge::{Verdict, check_with_model};
use squall_linear::{CallId, MODELS, NamedModel, RawCall, RawHistory, RawOutcome, Value};
use std::collections::BTreeMap;

/// Returns all operations of a history in the generic form.
pub(crate) fn raw_history(view: &View<'_>) -> Option<RawHistory> {
    Some(history_of(calls(view)))
}

/// Converts `calls`, which must be in order of invocation.
pub(crate) fn history_of<'v>(calls: impl IntoIterator<Item = Call<'v>>) -> RawHistory {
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

pub(crate) fn from_calls(calls: Vec<RawCall>) -> RawHistory {
    RawHistory {
        calls,
        remarks: vec![],
    }
}

/// Checks `history`, which consists of operations of `view`, against the built-in model `name`.
pub(crate) fn check_model(view: &View<'_>, name: &str, history: &RawHistory) -> Verdict {
    check_with_model(view, history, model(name).judge)
}

pub(crate) fn model(name: &str) -> &'static NamedModel {
    let model = MODELS.iter().find(|model| model.name == name);
    model.expect("the model is built in")
}

pub(crate) fn list(values: &[String]) -> Value {
    Value::List(values.iter().map(|value| Value::text(value)).collect())
}

pub(crate) fn map(counts: &BTreeMap<String, i64>) -> Value {
    Value::map(counts.iter().map(|(k, n)| (Value::text(k), Value::Int(*n))))
}

pub(crate) fn raw_call(call: Call<'_>, process: Value) -> RawCall {
    let request = call.request;
    let value = Some(&*request.value).filter(|value| !value.is_empty());
    let end = match call.response {
        None if call.is_unknown() => RawOutcome::Unknown,
        None => RawOutcome::Failed(None),
        Some(response) => RawOutcome::Ok(match response {
            Response::Done | Response::Absent | Response::Applied(_) | Response::Steps(_) => None,
            Response::Malformed { .. } => unreachable!("{call} has a malformed response"),
            Response::Value(value) => Some(value.as_deref().map_or(Value::Nil, Value::text)),
            Response::Counts(counts) => Some(map(counts)),
            Response::List(values) => Some(list(values)),
            Response::Count(number) | Response::Token(number) => Some(Value::Int(*number)),
        }),
    };
    let mut raw = RawCall {
        id: CallId(call.op.id.0),
        process,
        kind: request.op.into(),
        key: request.steps.is_empty().then(|| Value::text(&request.key)),
        input: value.map_or(Value::Nil, Value::text),
        end,
        invoked: call.op.invoked_at,
        returned: call.op.ended_at,
        times: (call.op.invoked.0, call.ended().0),
    };
    (request.spec().definition().to_model)(call, &mut raw);
    raw
}
