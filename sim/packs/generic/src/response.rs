//! The results of operations, and their conversion from the JSON that clients produce.

use crate::{request::Request, spec::Returns};
use serde::{Deserialize, Serialize};
use serde_json::Value as Json;
use squall_collections::DynSort;
use squall_history::abbreviate;
use std::{collections::BTreeMap, fmt};

/// The number of items that are displayed from the end of a list.
const ITEMS_SHOWN: usize = 8;

/// The result of a successful operation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Response {
    /// The operation has no result.
    Done,
    /// A delete found that the key did not exist.
    Absent,
    /// The value of a register, or the one that was dequeued.
    Value(Option<String>),
    /// The contents of a set or a list.
    List(Vec<String>),
    /// The value of a counter.
    Count(i64),
    /// Whether a compare-and-swap or an acquire took effect.
    Applied(bool),
    /// A lock was acquired with this fencing token.
    Token(i64),
    /// The list that each step of a transaction read. It is empty for an append.
    Steps(Vec<Vec<String>>),
    /// An integer for each name, such as the balance of each account.
    Counts(BTreeMap<String, i64>),
    /// The service reported success with a result that the operation cannot have, such as two values
    /// of one register. That is a violation, and the operation may have taken effect.
    Malformed {
        /// The result, and the way in which it is wrong.
        problem: String,
        /// True if the user has described where the result is, and may have been wrong.
        may_be_misread: bool,
    },
}

impl Response {
    /// Converts the `value` that a client returned for `request`. Numbers and strings are
    /// interchangeable, and `null` means an empty object.
    ///
    /// # Errors
    /// Describes the expected form, if `value` is missing or has another.
    pub fn from_json(request: &Request, value: Option<&Json>) -> Result<Response, &'static str> {
        let returns = request.operation().returns;
        let (response, expected) = match returns {
            Returns::Value => (
                value.and_then(|value| match value {
                    Json::Null => Some(Response::Value(None)),
                    _ => Some(Response::Value(Some(text(value)?))),
                }),
                "a string, a number or null",
            ),
            Returns::Count => (
                value.and_then(|value| match value {
                    Json::Null => Some(Response::Count(0)),
                    _ => text(value)?.parse().ok().map(Response::Count),
                }),
                "an integer or null",
            ),
            Returns::Counts => (
                value.and_then(counts).map(Response::Counts),
                "an object of integers, or a list of [name, integer] pairs",
            ),
            Returns::List | Returns::Set => (
                value.and_then(list).map(|mut values| {
                    sort_if_set(&mut values, request);
                    Response::List(values)
                }),
                "a list of strings or numbers",
            ),
            Returns::Applied | Returns::Grant => (
                value.and_then(Json::as_bool).map(Response::Applied),
                "true or false",
            ),
            Returns::Steps => (
                value.and_then(|value| steps(request, value)),
                "a list with one item per step: a list for a read, and null for an append",
            ),
            Returns::Nothing | Returns::Removal => return Ok(Response::Done),
        };
        response.ok_or(expected)
    }

    /// Returns a response that a Rust client built for `request`, in the form that checkers expect.
    ///
    /// # Errors
    /// If the operation cannot have such a response.
    pub fn checked(mut self, request: &Request) -> Result<Response, String> {
        use Response::*;
        let (fits, expected) = match request.operation().returns {
            Returns::Nothing => (self == Done, "`Done`"),
            Returns::Removal => (matches!(self, Done | Absent), "`Done` or `Absent`"),
            Returns::Value => (matches!(self, Value(_)), "`Value`"),
            Returns::Count => (matches!(self, Count(_)), "`Count`"),
            Returns::Counts => (matches!(self, Counts(_)), "`Counts`"),
            Returns::List | Returns::Set => (matches!(self, List(_)), "`List`"),
            Returns::Applied => (matches!(self, Applied(_)), "`Applied`"),
            Returns::Grant => (
                matches!(self, Applied(_) | Token(_)),
                "`Applied` or `Token`",
            ),
            Returns::Steps => (
                matches!(&self, Steps(lists) if lists.len() == request.steps.len()),
                "`Steps` with one list per step",
            ),
        };
        if !fits {
            return Err(format!("the response must be {expected}, found `{self}`"));
        }
        if let List(values) = &mut self {
            sort_if_set(values, request);
        }
        Ok(self)
    }

    /// Returns the [malformed](Response::Malformed) response of a client that knows the protocol.
    pub fn malformed(problem: String) -> Response {
        Response::Malformed {
            problem,
            may_be_misread: false,
        }
    }

    /// Returns the problem of a malformed response.
    pub(crate) fn problem(&self) -> Option<&str> {
        if let Response::Malformed { problem, .. } = self {
            Some(problem)
        } else {
            None
        }
    }

    /// Returns the response to an acquire that got this fencing token, or `None` unless it is an
    /// integer.
    pub fn from_token(token: &Json) -> Option<Response> {
        text(token)?.parse().ok().map(Response::Token)
    }

    /// Returns whether an acquire took the lock.
    pub(crate) fn is_granted(&self) -> bool {
        matches!(self, Response::Applied(true) | Response::Token(_))
    }

    /// Returns whether this has a number that an empty object would not have.
    pub(crate) fn has_count(&self) -> bool {
        match self {
            Response::Counts(counts) => !counts.is_empty(),
            other => matches!(other, Response::Count(1..)),
        }
    }

    /// Returns the values that step number `step` of the request observed.
    pub(crate) fn values(&self, step: usize) -> &[String] {
        match self {
            Response::Value(value) => value.as_slice(),
            Response::List(values) => values,
            Response::Steps(steps) => steps.get(step).map_or(&[], Vec::as_slice),
            _ => &[],
        }
    }
}

/// Puts the members of a set in numeric order, which makes a gap visible.
fn sort_if_set(values: &mut [String], request: &Request) {
    if request.operation().returns == Returns::Set {
        values.dyn_sort_by(|a, b| (a.len(), a).cmp(&(b.len(), b)));
    }
}

fn text(value: &Json) -> Option<String> {
    match value {
        Json::String(text) => Some(text.clone()),
        Json::Number(number) => {
            // Languages without an integer type may print 7 as 7.0.
            let text = number.to_string();
            Some(text.strip_suffix(".0").unwrap_or(&text).to_string())
        }
        _ => None,
    }
}

fn list(value: &Json) -> Option<Vec<String>> {
    match value {
        Json::Null => Some(Vec::new()),
        _ => value.as_array()?.iter().map(text).collect(),
    }
}

/// Returns the keys and values of all nested objects and lists, in order.
fn flatten(value: &Json) -> Vec<Option<String>> {
    match value {
        Json::Array(items) => items.iter().flat_map(flatten).collect(),
        Json::Object(entries) => entries
            .iter()
            .flat_map(|(key, value)| [Some(key.clone()), text(value)])
            .collect(),
        _ => vec![text(value)],
    }
}

fn counts(value: &Json) -> Option<BTreeMap<String, i64>> {
    let mut counts = BTreeMap::new();
    for pair in flatten(value).chunks(2).filter(|_| !value.is_null()) {
        let [Some(name), Some(count)] = pair else {
            return None;
        };
        if counts.insert(name.clone(), count.parse().ok()?).is_some() {
            return None;
        }
    }
    Some(counts)
}

fn steps(request: &Request, value: &Json) -> Option<Response> {
    let items = value.as_array()?;
    let results = request.accesses().zip(items);
    let results = results.map(|((op, ..), item)| {
        if op.observes() {
            list(item)
        } else {
            Some(Vec::new())
        }
    });
    let results = results.collect::<Option<_>>()?;
    (items.len() == request.steps.len()).then_some(Response::Steps(results))
}

/// Returns a value for display. Anything but letters and digits is quoted and escaped.
pub(crate) fn show(value: &str) -> String {
    if !value.is_empty() && value.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
        abbreviate(value)
    } else {
        format!("{:?}", abbreviate(value))
    }
}

pub(crate) fn show_list(values: &[String]) -> String {
    let omitted = values.len().saturating_sub(ITEMS_SHOWN);
    let shown: Vec<String> = values[omitted..].iter().map(|value| show(value)).collect();
    match omitted {
        0 => format!("[{}]", shown.join(" ")),
        _ => format!("[({omitted} more) {}]", shown.join(" ")),
    }
}

impl fmt::Display for Response {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Response::Done => write!(f, "ok"),
            Response::Absent => write!(f, "not found"),
            Response::Value(None) => write!(f, "null"),
            Response::Value(Some(value)) => write!(f, "{}", show(value)),
            Response::List(values) => write!(f, "{}", show_list(values)),
            Response::Count(count) => write!(f, "{count}"),
            Response::Counts(counts) => {
                let entries = counts.iter().map(|(key, n)| format!("{}: {n}", show(key)));
                write!(f, "{{{}}}", Vec::from_iter(entries).join(", "))
            }
            Response::Applied(applied) => write!(f, "{applied}"),
            Response::Malformed { problem, .. } => write!(f, "malformed: {problem}"),
            Response::Token(token) => write!(f, "token {token}"),
            Response::Steps(steps) => {
                let lists: Vec<String> = steps.iter().map(|values| show_list(values)).collect();
                write!(f, "{}", lists.join("; "))
            }
        }
    }
}

/// An event that a client records during an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum ClientEvent {
    /// The client started its program, so any earlier session with the service has ended.
    ProgramStarted,
}

impl fmt::Display for ClientEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ClientEvent::ProgramStarted => write!(f, "client program started"),
        }
    }
}
