//! The model `append-kv`: string values that support appending. Each key is checked separately.

mod chains;
mod division;

use crate::{
    call::NEVER,
    conversion::{Parsed, bad_input, bad_output},
    model::{CallOf, Model, OpKind, Refutation},
    persistent::Text,
    raw::{RawCall, RawOutcome, Value},
};
use std::sync::Arc;

/// An operation on one key.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum AppendKvOp {
    /// Reads the string.
    Get,
    /// Replaces the string.
    Put(Arc<str>),
    /// Appends to the string.
    Append(Arc<str>),
}

/// The string value of one key, initially empty.
///
/// | Call | Response | New state |
/// | --- | --- | --- |
/// | `get` | the string | unchanged |
/// | `put v` | none | `v` |
/// | `append v` | none | the string followed by `v` |
pub struct AppendKv {
    /// Whether the history has no puts, so that the string only grows. This enables faster checks.
    pub grows: bool,
}

impl Model for AppendKv {
    type State = Text;
    type Input = AppendKvOp;
    /// The result of a get, or `None` for the other operations.
    type Output = Option<Arc<str>>;

    fn init(&self) -> Text {
        Text::default()
    }

    fn step(
        &self,
        state: &Text,
        input: &AppendKvOp,
        output: Option<&Option<Arc<str>>>,
    ) -> Option<Text> {
        match (input, output) {
            (AppendKvOp::Get, Some(Some(result))) => state.is(result).then(|| state.clone()),
            (AppendKvOp::Get, _) => Some(state.clone()),
            (AppendKvOp::Put(value), _) => Some(Text::of(value)),
            (AppendKvOp::Append(value), _) => Some(state.with(value)),
        }
    }

    fn op_kind(&self, input: &AppendKvOp, _: Option<&Option<Arc<str>>>) -> OpKind {
        match input {
            AppendKvOp::Get => OpKind::Observes,
            AppendKvOp::Put(_) => OpKind::Overwrites,
            AppendKvOp::Append(_) => OpKind::Adds,
        }
    }

    /// Appends only extend the string, so without a put the state must be a prefix of the get's
    /// result.
    fn is_unreachable(&self, state: &Text, input: &AppendKvOp, output: &Option<Arc<str>>) -> bool {
        *input == AppendKvOp::Get && output.as_ref().is_some_and(|result| !state.begins(result))
    }

    fn refute(&self, calls: &[CallOf<Self>]) -> Option<Refutation> {
        let shrunk = if self.grows {
            refute_growth(calls)
        } else {
            None
        };
        shrunk.or_else(|| chains::refute(calls))
    }

    fn depends_on(
        &self,
        call: (&AppendKvOp, Option<&Option<Arc<str>>>),
        dependency: (&AppendKvOp, Option<&Option<Arc<str>>>),
    ) -> bool {
        match (dependency.0, call) {
            (AppendKvOp::Append(value), (AppendKvOp::Get, Some(Some(result)))) if self.grows => {
                result.contains(&**value)
            }
            (_, (AppendKvOp::Get, _)) => true,
            _ => false,
        }
    }

    fn show_state(&self, state: &Text) -> String {
        Value::text(&state.to_string()).to_string()
    }

    fn show_call(&self, input: &AppendKvOp, output: Option<&Option<Arc<str>>>) -> String {
        match (input, output) {
            (AppendKvOp::Get, Some(Some(result))) => {
                format!("get: {}", Value::Text(result.clone()))
            }
            (AppendKvOp::Get, _) => "get".into(),
            (AppendKvOp::Put(value), _) => format!("put {}", Value::Text(value.clone())),
            (AppendKvOp::Append(value), _) => format!("append {}", Value::Text(value.clone())),
        }
    }
}

/// Checks two invariants of a history without puts, which hold even if values repeat. Each get's
/// result is a prefix of all longer ones, and includes everything that was acknowledged or read before
/// the get was invoked.
fn refute_growth(calls: &[CallOf<AppendKv>]) -> Option<Refutation> {
    let result = |call: &'_ CallOf<AppendKv>| {
        if call.returned == NEVER {
            None
        } else {
            call.output.clone().flatten()
        }
    };
    let mut gets: Vec<(&CallOf<AppendKv>, Arc<str>)> = calls
        .iter()
        .filter_map(|call| Some((call, result(call)?)))
        .collect();
    gets.sort_by_key(|(call, text)| (text.len(), call.returned));
    let (_, longest) = gets.last()?.clone();
    let refute_pair =
        |a: &CallOf<AppendKv>, b: &CallOf<AppendKv>, possible: &Arc<str>, why: String| {
            let (first, last) = if a.invoked < b.invoked {
                (a, b)
            } else {
                (b, a)
            };
            let call = if a.returned < b.returned { b } else { a };
            Some(Refutation {
                calls: vec![first.id, last.id],
                call: call.id,
                possible: end(possible),
                why,
                minimal: true,
            })
        };
    for pair in gets.windows(2) {
        let [(a, short), (b, long)] = pair else {
            continue;
        };
        if let Some(differ) = std::iter::zip(short.bytes(), long.bytes()).position(|(a, b)| a != b)
        {
            return refute_pair(
                a,
                b,
                short,
                format!(
                    "one get returned {}, but the other returned {}",
                    around(short, differ),
                    around(long, differ)
                ),
            );
        }
    }
    // Each returned call gives a minimum length for later gets: `(return position, length,
    // call)`.
    let mut lower_bounds: Vec<(usize, usize, &CallOf<AppendKv>)> = gets
        .iter()
        .map(|(get, text)| (get.returned, text.len(), *get))
        .collect();
    for call in calls.iter().filter(|call| call.returned != NEVER) {
        let AppendKvOp::Append(piece) = &call.input else {
            continue;
        };
        let end = memchr::memmem::find(longest.as_bytes(), piece.as_bytes())
            .map_or(usize::MAX, |at| at + piece.len());
        lower_bounds.push((call.returned, end, call));
    }
    lower_bounds.sort_by_key(|(returned, ..)| *returned);
    gets.sort_by_key(|(get, _)| get.invoked);
    let (mut next, mut most): (usize, Option<(usize, &CallOf<AppendKv>)>) = (0, None);
    for (get, text) in &gets {
        while let Some((_, end, call)) = lower_bounds
            .get(next)
            .filter(|(returned, ..)| *returned < get.invoked)
        {
            most = most.filter(|(most, _)| most >= end).or(Some((*end, call)));
            next += 1;
        }
        let Some((_, call)) = most.filter(|(end, _)| *end > text.len()) else {
            continue;
        };
        let why = match &call.input {
            AppendKvOp::Append(piece) => format!(
                "{} was appended before the get was invoked, but is missing from the get's \
                     result",
                Value::Text(piece.clone())
            ),
            _ => format!(
                "the get returned a shorter string than an earlier get did; the shorter string \
                     ends with {}",
                around(text, text.len())
            ),
        };
        return refute_pair(call, get, text, why);
    }
    None
}

/// The number of bytes of context that a message quotes before the offset at which a string is
/// wrong.
const EXCERPT_BYTES: usize = 24;

/// Returns an excerpt of `text` around the byte offset `at`.
fn around(text: &str, at: usize) -> String {
    let from = text.floor_char_boundary(at.saturating_sub(EXCERPT_BYTES));
    let to = text.ceil_char_boundary((at + EXCERPT_BYTES / 2).min(text.len()));
    let dots = |more: bool| if more { "…" } else { "" };
    format!(
        "{}{}{}",
        dots(from > 0),
        Value::text(&text[from..to]),
        dots(to < text.len())
    )
}

fn end(text: &str) -> String {
    around(text, text.len())
}

fn text(value: &Value) -> Option<Arc<str>> {
    match value {
        Value::Text(text) => Some(text.clone()),
        Value::Nil => Some("".into()),
        Value::Int(_) | Value::Bool(_) => Some(value.to_string().into()),
        Value::List(_) | Value::Map(_) => None,
    }
}

pub(super) fn parse(call: &RawCall) -> Parsed<AppendKvOp, Option<Arc<str>>> {
    if matches!(call.end, RawOutcome::Failed(_)) {
        return Ok(None);
    }
    let (input, output) = match &*call.kind {
        "get" | "read" => match &call.end {
            RawOutcome::Ok(Some(value)) => match text(value) {
                Some(result) => (AppendKvOp::Get, Some(result)),
                None => return bad_output(call, "text"),
            },
            _ => (AppendKvOp::Get, None),
        },
        kind => match (kind, text(&call.input)) {
            ("put" | "write", Some(value)) => (AppendKvOp::Put(value), None),
            ("append", Some(value)) => (AppendKvOp::Append(value), None),
            ("put" | "write" | "append", None) => return bad_input(call, "text"),
            _ => return bad_input(call, "get, put or append"),
        },
    };
    Ok(Some((input, Some(output))))
}
