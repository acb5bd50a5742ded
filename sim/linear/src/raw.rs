//! A history before a model interprets it: calls with opaque inputs and outputs.

use crate::call::CallId;
use squall_input::escape;
use std::{collections::BTreeMap, fmt, sync::Arc};

/// A dynamically typed input or output of a call.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Value {
    /// No value, as in an absent key or an empty register.
    Nil,
    /// A boolean.
    Bool(bool),
    /// A 64-bit integer.
    Int(i64),
    /// A string, keyword or symbol.
    Text(Arc<str>),
    /// A list. Clones share the elements.
    List(Arc<[Value]>),
    /// A map, as entries with unique keys in ascending order.
    Map(Arc<[(Value, Value)]>),
}

impl Value {
    /// Creates a [`Value::Text`].
    pub fn text(text: &str) -> Value {
        Value::Text(text.into())
    }

    /// Creates a [`Value::List`].
    pub fn list(all: impl Into<Arc<[Value]>>) -> Value {
        Value::List(all.into())
    }

    /// Creates a [`Value::Map`]. If a key occurs more than once, its last value wins.
    pub fn map(entries: impl IntoIterator<Item = (Value, Value)>) -> Value {
        Value::Map(
            entries
                .into_iter()
                .collect::<BTreeMap<_, _>>()
                .into_iter()
                .collect(),
        )
    }

    /// Returns whether this is a transaction that has a step such as `[:r :x 1]`.
    pub(crate) fn has_read_step(&self) -> bool {
        let is_read = |step: &Value| {
            let Value::List(words) = step else {
                return false;
            };
            matches!(words.first(), Some(Value::Text(name)) if matches!(&**name, "r" | "read"))
        };
        matches!(self, Value::List(steps) if steps.iter().any(is_read))
    }
}

/// Shows the value on one line: control characters are escaped, and text is cut after 60
/// characters.
impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Value::Nil => write!(f, "nil"),
            Value::Bool(yes) => write!(f, "{yes}"),
            Value::Int(n) => write!(f, "{n}"),
            Value::Text(text) => match text.char_indices().nth(60) {
                None => f.write_str(&escape(text)),
                Some((at, _)) => write!(f, "{}… ({} bytes)", escape(&text[..at]), text.len()),
            },
            Value::List(all) => {
                write!(f, "[")?;
                for (i, value) in all.iter().enumerate() {
                    write!(f, "{}{value}", if i > 0 { " " } else { "" })?;
                }
                write!(f, "]")
            }
            Value::Map(all) => {
                write!(f, "{{")?;
                for (i, (key, value)) in all.iter().enumerate() {
                    write!(f, "{}{key} {value}", if i > 0 { ", " } else { "" })?;
                }
                write!(f, "}}")
            }
        }
    }
}

/// The outcome of a call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RawOutcome {
    /// The call succeeded. Holds its result, or `None` if the result was not recorded.
    Ok(Option<Value>),
    /// The call failed, possibly with a reason. Most models take this to mean that it had no
    /// effect.
    Failed(Option<Value>),
    /// The call timed out or never completed, so it may or may not have taken effect.
    Unknown,
}

/// A call as recorded in a history file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RawCall {
    /// The call's identifier, unique within the history.
    pub id: CallId,
    /// The number or name of the client, thread or process that made the call.
    pub process: Value,
    /// The name of the operation, such as `read`, `write`, `cas` or `enqueue`.
    pub kind: Arc<str>,
    /// The key of the object, if the history covers several objects.
    pub key: Option<Value>,
    /// The operation's argument.
    pub input: Value,
    /// The outcome.
    pub end: RawOutcome,
    /// The position of the invocation among all events of the history.
    pub invoked: usize,
    /// The position of the return, or [`NEVER`](crate::NEVER) if the outcome is unknown.
    pub returned: usize,
    /// The times of the invocation and the return in nanoseconds, or their positions if the file
    /// has no times.
    pub times: (u64, u64),
}

/// A history that has been parsed but not yet interpreted by a model.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RawHistory {
    /// The calls in order of invocation. If the file has no IDs, they are numbered from 1.
    pub calls: Vec<RawCall>,
    /// Notes on everything that the reader skipped or had to assume.
    pub remarks: Vec<Remark>,
}

/// A caveat to report with the verdict, such as a count of skipped events.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Remark {
    /// The text that follows `count`, such as "nemesis events were skipped".
    pub what: String,
    /// The number of occurrences.
    pub count: u64,
    /// The line of the first occurrence, if known.
    pub line: Option<usize>,
}

impl fmt::Display for Remark {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.count, self.what)?;
        self.line
            .map_or(Ok(()), |line| write!(f, " (first on line {line})"))
    }
}

impl RawHistory {
    /// Returns the call with this ID.
    pub fn call(&self, id: CallId) -> Option<&RawCall> {
        let has_id = |call: &&RawCall| call.id == id;
        let by_index = usize::try_from(id.0)
            .ok()
            .and_then(|n| self.calls.get(n.wrapping_sub(1)))
            .filter(has_id);
        // IDs usually ascend, so try a binary search before a linear one.
        let ascending = || {
            self.calls
                .binary_search_by_key(&id.0, |call| call.id.0)
                .ok()
                .and_then(|n| self.calls.get(n))
        };
        by_index
            .or_else(ascending)
            .or_else(|| self.calls.iter().find(has_id))
    }
}
