//! One event of a history, independent of the file's syntax.

use crate::raw::Value;
use smallvec::SmallVec;
use squall_input::excerpt;
use std::borrow::Cow;

/// The type of an event: an invocation, or one of the ways in which a call can complete.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Type {
    Invoke,
    Ok,
    Fail,
    Info,
}

impl Type {
    /// Parses an event type such as `invoke`, given without a leading colon and in any letter case.
    pub(super) fn parse(word: &str) -> Option<Type> {
        let all = [
            ("invoke", Type::Invoke),
            ("ok", Type::Ok),
            ("fail", Type::Fail),
            ("info", Type::Info),
        ];
        all.into_iter()
            .find(|(name, _)| name.eq_ignore_ascii_case(word))
            .map(|(_, found)| found)
    }
}

/// The fields of an event other than its type. `None` means that the field is absent.
#[derive(Default)]
pub(super) struct Event<'t> {
    pub(super) process: Option<Value>,
    /// The name of the operation, from the field `f` or `kind`.
    pub(super) kind: Option<Cow<'t, str>>,
    pub(super) key: Option<Value>,
    /// The field `value`, as Jepsen uses it. In an invocation it is the argument. In a completion
    /// it is either the result or a copy of the argument.
    pub(super) value: Option<Value>,
    pub(super) input: Option<Value>,
    pub(super) output: Option<Value>,
    /// The time, if it is a whole number.
    pub(super) time: Option<u64>,
    /// The time in any notation that can be ordered.
    pub(super) clock: Option<f64>,
    /// Whether `value` was tagged as a `[key value]` tuple of Jepsen's `jepsen.independent`
    /// namespace.
    pub(super) is_tuple: bool,
    /// Whether a missing result is treated as unknown. If `false`, a missing result is treated as
    /// nil.
    pub(super) result_is_optional: bool,
    /// Whether a missing result is an error. Only Jepsen's fields define it as nil.
    pub(super) result_is_required: bool,
    /// The names of unrecognized fields whose value is not nil.
    pub(super) unknown: SmallVec<Cow<'t, str>, 2>,
}

/// Returns whether a process name is that of Jepsen's fault injector.
pub(super) fn is_nemesis(name: &str) -> bool {
    name.trim_start_matches(':').eq_ignore_ascii_case("nemesis")
}

/// Returns whether a completion of the operation `kind` always has the result in its `value` field,
/// as a `read` does.
pub(super) fn returns_value(kind: &str) -> bool {
    matches!(
        kind,
        "read" | "get" | "dequeue" | "drain" | "pop" | "poll" | "txn" | "generate"
    )
}

/// Returns whether a completion of the operation `kind` repeats the call's argument in its `value`
/// field, as a `write` does.
pub(crate) fn repeats_argument(kind: &str) -> bool {
    matches!(
        kind,
        "write"
            | "put"
            | "add"
            | "remove"
            | "enqueue"
            | "push"
            | "append"
            | "cas"
            | "transfer"
            | "insert"
            | "offer"
    )
}

/// Returns whether `kind` is the name of a client's operation in one of the built-in models.
pub(super) fn is_operation(kind: &str) -> bool {
    returns_value(kind)
        || repeats_argument(kind)
        || matches!(kind, "acquire" | "release" | "lock" | "unlock" | "contains")
        || matches!(kind, "inc" | "increment" | "dec" | "decrement")
}

/// Returns whether a value is a list of Elle's micro-operations, such as `[[:r :x nil] [:append :y
/// 1]]`.
pub(super) fn is_transaction(value: &Value) -> bool {
    let is_step = |step: &Value| match step {
        Value::List(words) => matches!(&words[..], [Value::Text(_), _, ..]),
        _ => false,
    };
    matches!(value, Value::List(steps) if steps.iter().all(is_step))
}

/// Returns the elements of a list that has exactly two.
pub(super) fn pair(value: &Value) -> Option<(&Value, &Value)> {
    match value {
        Value::List(items) if items.len() == 2 => Some((&items[0], &items[1])),
        _ => None,
    }
}

/// Formats a value in backticks, shortened for an error message.
pub(super) fn quoted(value: &Value) -> String {
    format!("`{}`", excerpt(&value.to_string()))
}
