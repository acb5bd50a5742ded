//! Decides whether an unrecognized field of an event is metadata, or the event's value under the
//! wrong name.
//!
//! Tools may omit a value that is nil, and may add custom fields. An event that lacks its argument
//! is therefore rejected only if one of its unrecognized fields never occurs in an event that has
//! an argument. The same rule applies to results.

use super::{event::Event, notes::remark, syntax::Error};
use crate::raw::{Remark, Value};
use squall_input::excerpt;
use std::collections::BTreeMap;

/// Fields that Jepsen and similar tools write, and that cannot affect a verdict.
const METADATA: &[&str] = &[
    "index",
    "error",
    "exception",
    "node",
    "debug",
    "final?",
    "thread",
    "timestamp",
    "latency",
    // Stored exports have it. A read of nil is always checked.
    "squall/nil-is-seen",
];

/// Field names that are commonly used for a result. A completion that has such a field and a nil or
/// missing `value` is rejected as ambiguous.
const RESULT_NAMES: &[&str] = &[
    "val", "values", "result", "results", "res", "ret", "retval", "return", "response", "out",
];

/// The maximum number of ignored field names that are listed in the remark about unknown fields.
const LISTED_MAX: usize = 8;

pub(super) fn is_metadata(name: &str) -> bool {
    METADATA
        .iter()
        .any(|known| known.eq_ignore_ascii_case(name))
}

/// The kind of value that an event is expected to have: the call's argument or its result.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Needs {
    Argument,
    Result,
}

/// A record of whether an unrecognized field has occurred in events with and without a value. The
/// arrays are indexed by [`Needs`].
#[derive(Default)]
struct Usage {
    with_value: [bool; 2],
    /// The byte offset of the first event that has this unrecognized field but lacks its expected
    /// value.
    without_value: [Option<usize>; 2],
}

#[derive(Default)]
pub(super) struct Fields {
    usage: BTreeMap<String, Usage>,
    /// The number of events with an unrecognized field, and the byte offset of the first such
    /// event.
    events: Option<(u64, usize)>,
    any_value: bool,
    first_without_argument: Option<usize>,
}

fn misnamed(name: &str) -> String {
    let fix = "rename that field to `value`, `input` or `output`, or add an explicit nil value";
    format!(
        "the event has no value, but it has the unknown field `{}`; {fix}",
        excerpt(name)
    )
}

impl Fields {
    /// Records the unrecognized fields of the event at byte offset `at`. `needs` says whether the
    /// event should have an argument or a result. Returns `true` if that value is missing.
    pub(super) fn record(
        &mut self,
        event: &Event<'_>,
        needs: Option<Needs>,
        at: usize,
    ) -> Result<bool, String> {
        let value = if needs == Some(Needs::Result) {
            [&event.output, &event.value]
        } else {
            [&event.input, &event.value]
        };
        let has_value = value.iter().any(|value| value.is_some());
        self.any_value |= has_value;
        if needs == Some(Needs::Argument) && !has_value {
            self.first_without_argument.get_or_insert(at);
        }
        if !event.unknown.is_empty() {
            self.events.get_or_insert((0, at)).0 += 1;
        }
        for name in &event.unknown {
            let is_nil = || {
                value
                    .iter()
                    .all(|value| matches!(value, None | Some(Value::Nil)))
            };
            if needs == Some(Needs::Result)
                && RESULT_NAMES
                    .iter()
                    .any(|known| known.eq_ignore_ascii_case(name))
                && is_nil()
            {
                return Err(format!(
                    "the result is nil or missing, but the unknown field `{name}` is set; put the \
                     result in `value`"
                ));
            }
            if !self.usage.contains_key(&**name) {
                self.usage.insert(name.to_string(), Usage::default());
            }
            let usage = self
                .usage
                .get_mut(&**name)
                .expect("expected a usage record for this field");
            match needs {
                Some(needs) if has_value => usage.with_value[needs as usize] = true,
                Some(needs) => _ = usage.without_value[needs as usize].get_or_insert(at),
                None => {}
            }
        }
        Ok(needs.is_some() && !has_value)
    }

    /// Returns an error if some event appears to have its value under the wrong field name.
    /// Otherwise returns a remark that lists the ignored fields, if there are any.
    pub(super) fn finish(&self, text: &str) -> Result<Option<Remark>, Error> {
        let suspects = self.usage.iter().flat_map(|(name, usage)| {
            (0..2).filter_map(move |needs| {
                Some((
                    usage.without_value[needs].filter(|_| !usage.with_value[needs])?,
                    name,
                ))
            })
        });
        if let Some((at, name)) = suspects.min() {
            return Err((at, misnamed(name)));
        }
        if let Some(at) = self.first_without_argument.filter(|_| !self.any_value) {
            return Err((
                at,
                "this operation needs an argument, but no event has a `value` or an `input`".into(),
            ));
        }
        Ok(self.events.map(|(count, at)| {
            let names: Vec<String> = self
                .usage
                .keys()
                .take(LISTED_MAX)
                .map(|name| format!("`{}`", excerpt(name)))
                .collect();
            let more = if self.usage.len() > LISTED_MAX {
                " and others"
            } else {
                ""
            };
            let what = format!(
                "<event has|events have> unknown fields, which were ignored: {}{more}",
                names.join(", ")
            );
            remark(count, &what, Some(squall_input::position(text, at).0))
        }))
    }
}
