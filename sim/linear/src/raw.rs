//! A history before a model interprets it: calls with opaque inputs and outputs.

use crate::call::CallId;
use squall_input::escape;
use std::{collections::BTreeMap, fmt, sync::Arc};

/// A value of an input or an output.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Value {
    /// Nothing: an absent key, an empty register.
    Nil,
    /// Yes or no.
    Bool(bool),
    /// A number.
    Int(i64),
    /// Text.
    Text(Arc<str>),
    /// Several. Copies share them.
    List(Arc<[Value]>),
    /// Values by key, in order of the keys, each key once.
    Map(Arc<[(Value, Value)]>),
}

impl Value {
    /// Text.
    pub fn text(text: &str) -> Value {
        Value::Text(text.into())
    }

    /// Several.
    pub fn list(all: impl Into<Arc<[Value]>>) -> Value {
        Value::List(all.into())
    }

    /// Values by key: of a key that is there twice the last one counts.
    pub fn map(entries: impl IntoIterator<Item = (Value, Value)>) -> Value {
        Value::Map(
            entries
                .into_iter()
                .collect::<BTreeMap<_, _>>()
                .into_iter()
                .collect(),
        )
    }
}

/// Shows the value on one line: control characters are escaped, and text is cut after 60 characters.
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

/// How a call ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RawEnd {
    /// It happened. `None`: what it answered is not known, and does not matter.
    Ok(Option<Value>),
    /// It came back refused. A model says what that means: most often, that it did not happen.
    Failed(Option<Value>),
    /// Nobody knows, or it never came back.
    Unknown,
}

/// One call, as a file tells it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RawCall {
    /// Its name: no two calls of a history have the same.
    pub id: CallId,
    /// Who: a thread, a client, a process; a number, or a name.
    pub process: Value,
    /// What: `read`, `write`, `cas`, `append`, `enqueue`, ...
    pub kind: Arc<str>,
    /// Of which object, where there are several.
    pub key: Option<Value>,
    /// With what.
    pub input: Value,
    /// How it ended.
    pub end: RawEnd,
    /// Where in the file it was invoked, and where it returned; `NEVER`.
    pub invoked: usize,
    /// Where it returned.
    pub returned: usize,
    /// When, in nanoseconds, where the file tells; else the same as the places.
    pub times: (u64, u64),
}

impl RawCall {
    /// Whether it is a read that came back with nil.
    pub fn is_read_of_nil(&self) -> bool {
        matches!(&*self.kind, "read" | "get") && matches!(self.end, RawEnd::Ok(Some(Value::Nil)))
    }
}

/// A whole history, in order of invocation.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RawHistory {
    /// Its calls. Where a file gives them no names, the place in this list, counted from 1, is the name.
    pub calls: Vec<RawCall>,
    /// What was passed over or taken otherwise than it stands there, each with how often: nothing is, in silence.
    pub remarks: Vec<Remark>,
}

/// Something about a history that whoever reads the verdict must know.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Remark {
    /// What, as a sentence that begins with `count`.
    pub what: String,
    /// How often.
    pub count: u64,
    /// The line where it is first, where that is known.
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
    /// The call of this name.
    pub fn call(&self, id: CallId) -> Option<&RawCall> {
        let named = |call: &&RawCall| call.id == id;
        let by_place = usize::try_from(id.0)
            .ok()
            .and_then(|n| self.calls.get(n.wrapping_sub(1)))
            .filter(named);
        // Mostly they ascend.
        let ascending = || {
            self.calls
                .binary_search_by_key(&id.0, |call| call.id.0)
                .ok()
                .and_then(|n| self.calls.get(n))
        };
        by_place
            .or_else(ascending)
            .or_else(|| self.calls.iter().find(named))
    }
}
