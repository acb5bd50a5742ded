//! Pairs invocations with completions. All formats share these rules.

use super::{
    anonymous,
    event::{
        Event, Type, is_operation, is_transaction, pair, quoted, repeats_argument, returns_value,
    },
    fields::{Fields, Needs},
    keyed::has_keys,
    notes::{Note, Notes},
    records::Records,
    syntax::Error,
    times::{Pending, Times},
};
use crate::{
    call::{CallId, NEVER},
    raw::{RawCall, RawHistory, RawOutcome, Value},
};
use hashbrown::{HashMap, HashSet};
use rustc_hash::FxBuildHasher;
use squall_input::excerpt;
use std::sync::Arc;

/// A call that has been invoked and has not completed.
struct Open {
    /// The index of the call in [`Builder::calls`].
    index: usize,
    /// The byte offset of the invocation.
    at: usize,
    times: Pending,
}

/// Builds calls from events in real-time order.
#[derive(Default)]
pub(super) struct Builder {
    /// Whether values are `[key value]` pairs.
    independent: bool,
    /// Whether the history has no invocations, so that each completion event stands for a whole
    /// call.
    completions_only: bool,
    /// Whether an event's `key` field takes precedence over `independent`. If so, the value of an
    /// event with that field is not split into `[key value]`.
    key_field_wins: bool,
    calls: Vec<RawCall>,
    /// The open call of each process.
    open: HashMap<Value, Open, FxBuildHasher>,
    kinds: HashSet<Arc<str>, FxBuildHasher>,
    position: usize,
    last_time: u64,
    times: Times,
    /// The byte offset of the first completion of a call that needs a key if other calls have one.
    first_without_key: Option<usize>,
    fields: Fields,
    pub(super) notes: Notes,
    pub(super) records: Records,
    /// Whether any invocation by a client has been read. `saw_lone_completion` records whether any
    /// completion had no matching invocation.
    pub(super) saw_invocation: bool,
    pub(super) saw_lone_completion: bool,
    /// Whether the first invocation had no process, in which case no event may have one.
    pub(super) lacks_processes: bool,
    /// Whether any call was given a process of its own, because its events name none.
    pub(super) has_anonymous_calls: bool,
}

impl Builder {
    pub(super) fn new(
        text: &str,
        independent: bool,
        completions_only: bool,
        key_field_wins: bool,
    ) -> Builder {
        // Counting is cheaper than growing a long vector.
        let invocations = memchr::memmem::find_iter(text.as_bytes(), b"invoke").count();
        let calls = Vec::with_capacity(invocations.min(text.len() / 16));
        Builder {
            calls,
            independent,
            completions_only,
            key_field_wins,
            ..Builder::default()
        }
    }

    /// Adds a client's event, which starts at byte offset `at`.
    pub(super) fn add(
        &mut self,
        event_type: Type,
        mut event: Event<'_>,
        at: usize,
    ) -> Result<(), String> {
        self.saw_invocation |= event_type == Type::Invoke;
        if event_type == Type::Invoke && self.calls.is_empty() {
            self.lacks_processes = event.process.is_none();
        }
        if self.lacks_processes {
            event.process = self.implied_process(event_type, &event, at)?;
        }
        if self.independent {
            self.split_key(event_type, &mut event)?;
        } else if event.is_tuple {
            return Err(
                "the value is a `jepsen.independent` tuple; pass --independent to check each key \
                 separately"
                    .into(),
            );
        }
        event.key.take_if(|key| *key == Value::Nil);
        match event_type {
            Type::Invoke if self.completions_only => Err(
                "this event is an invocation, but an earlier call was recorded without one; \
                     record an invocation for every call or for none"
                    .into(),
            ),
            Type::Invoke => self.invoke(event, at),
            _ if self.completions_only => self.whole_call(event_type, event, at),
            Type::Ok | Type::Fail | Type::Info => self.complete(event_type, event, at),
        }
    }

    fn implied_process(
        &mut self,
        event_type: Type,
        event: &Event<'_>,
        at: usize,
    ) -> Result<Option<Value>, String> {
        if event.process.is_some() {
            let problem = "the first invocation has no `process`, but this event has one; name the \
                           process in every event or in none";
            return Err(problem.into());
        }
        if event_type == Type::Invoke {
            self.notes.add(Note::MissingProcess, at);
            self.has_anonymous_calls = true;
            return Ok(Some(anonymous::process(self.calls.len() + 1)));
        }
        anonymous::completed(
            event,
            self.open
                .values()
                .map(|open| &self.calls[open.index])
                .collect(),
        )
    }

    /// Splits a value of the form `[key value]` into the event's `key` and its actual value.
    fn split_key(&self, event_type: Type, event: &mut Event<'_>) -> Result<(), String> {
        if self.key_field_wins && event.key.as_ref().is_some_and(|key| *key != Value::Nil) {
            return Ok(());
        }
        for slot in [&mut event.value, &mut event.input] {
            let Some(whole) = slot.take_if(|value| *value != Value::Nil) else {
                continue;
            };
            let Some((key, value)) = pair(&whole) else {
                // A failure may have its reason in place of the value.
                if matches!(event_type, Type::Fail | Type::Info) {
                    continue;
                }
                return Err(format!(
                    "--independent expects values of the form `[key value]`, found {}",
                    quoted(&whole)
                ));
            };
            if let Some(other) = event
                .key
                .replace(key.clone())
                .filter(|other| other != key && *other != Value::Nil)
            {
                return Err(format!(
                    "the event has the key {}, but its value has the key {}",
                    quoted(&other),
                    quoted(key)
                ));
            }
            *slot = Some(value.clone());
        }
        // An `output` may or may not repeat the key.
        if let Some((key, output)) = event.output.as_ref().and_then(pair) {
            let open = event
                .process
                .as_ref()
                .and_then(|process| self.open.get(process));
            if event
                .key
                .as_ref()
                .or_else(|| self.calls[open?.index].key.as_ref())
                == Some(key)
                && event.value.is_none()
            {
                event.output = Some(output.clone());
            }
        }
        Ok(())
    }

    /// Returns the next position in the history, and the event's time.
    fn advance(&mut self, time: Option<u64>, at: usize) -> (usize, u64) {
        let position = self.position;
        self.position += 1;
        let Some(time) = time else {
            return (position, position as u64);
        };
        if time < self.last_time {
            self.notes.add(Note::TimeDecreases, at);
        }
        self.last_time = self.last_time.max(time);
        (position, time)
    }

    fn invoke(&mut self, event: Event<'_>, at: usize) -> Result<(), String> {
        let kind = match &event.kind {
            Some(kind) => &**kind,
            // Elle's histories often omit `:f`.
            None if event.value.iter().chain(&event.input).any(is_transaction) => "txn",
            None => {
                return Err(
                    "the invocation has no `f` field to name its operation; `f` may be omitted \
                     only if the value is a transaction"
                        .into(),
                );
            }
        };
        let needs = (repeats_argument(kind) || kind == "txn").then_some(Needs::Argument);
        if self.fields.record(&event, needs, at)? {
            self.notes.add(Note::MissingValueIsNil, at);
        }
        let kind = self
            .kinds
            .get_or_insert_with(kind, |kind| Arc::from(kind))
            .clone();
        let process = event.process.ok_or("the event has no `process`")?;
        let input = match (
            event.value.unwrap_or(Value::Nil),
            event.input.unwrap_or(Value::Nil),
        ) {
            (input, Value::Nil) | (Value::Nil, input) => input,
            (value, input) if value == input => input,
            (value, input) => {
                return Err(format!(
                    "the invocation's `value` is {}, but its `input` is {}; remove one of them",
                    quoted(&value),
                    quoted(&input)
                ));
            }
        };
        let id = CallId(self.calls.len() as u64 + 1);
        let open = Open {
            index: self.calls.len(),
            at,
            times: self.times.invoke(id, event.clock),
        };
        if let Some(open) = self.open.insert(process.clone(), open) {
            let (kind, open) = (excerpt(&kind), describe(&self.calls[open.index]));
            return Err(format!(
                "process {process} invokes `{kind}` while its {open} is open; complete the \
                 earlier call first with an `ok`, `fail` or `info` event"
            ));
        }
        let (invoked, time) = self.advance(event.time, at);
        let (key, end, times) = (event.key, RawOutcome::Unknown, (time, u64::MAX));
        self.calls.push(RawCall {
            id,
            process,
            kind,
            key,
            input,
            end,
            invoked,
            returned: NEVER,
            times,
        });
        Ok(())
    }

    /// Returns whether an `info` event without an invocation is a log message, and not a call.
    fn is_message(&self, event: &Event<'_>) -> bool {
        let is_known = |kind: &str| is_operation(kind) || self.kinds.contains(kind);
        !event.kind.as_deref().is_some_and(is_known)
            && !event.value.iter().chain(&event.input).any(is_transaction)
    }

    /// Adds a completion together with the invocation that it implies.
    fn whole_call(
        &mut self,
        event_type: Type,
        mut event: Event<'_>,
        at: usize,
    ) -> Result<(), String> {
        if event_type == Type::Info && self.is_message(&event) {
            self.notes.add(Note::InfoWithoutCall, at);
            return Ok(());
        }
        self.has_anonymous_calls |= event.process.is_none();
        let process = event
            .process
            .get_or_insert_with(|| anonymous::process(self.calls.len() + 1))
            .clone();
        let is_read = event
            .kind
            .as_deref()
            .is_some_and(|kind| kind != "txn" && returns_value(kind));
        let value = if is_read {
            None
        } else {
            event.input.clone().or_else(|| event.value.clone())
        };
        let (kind, key) = (event.kind.clone(), event.key.clone());
        self.invoke(
            Event {
                process: Some(process),
                kind,
                key,
                value,
                time: event.time,
                ..Event::default()
            },
            at,
        )?;
        self.complete(event_type, event, at)
    }

    fn complete(
        &mut self,
        event_type: Type,
        mut event: Event<'_>,
        at: usize,
    ) -> Result<(), String> {
        let Some(Open { index, times, .. }) = event
            .process
            .as_ref()
            .and_then(|process| self.open.remove(process))
        else {
            self.saw_lone_completion = true;
            if event_type == Type::Info && self.is_message(&event) {
                self.notes.add(Note::InfoWithoutCall, at);
                return Ok(());
            }
            return match event.process {
                Some(process) => Err(format!(
                    "process {process} completes a call, but has no open invocation"
                )),
                None if self.lacks_processes => {
                    Err("the event completes a call, but none is open".into())
                }
                None => Err("the event has no `process`".into()),
            };
        };
        let call = &self.calls[index];
        let conflict = |what: String| {
            Err(format!(
                "process {} has {} open, but this event {what}",
                call.process,
                describe(call)
            ))
        };
        if let Some(kind) = event.kind.as_deref().filter(|kind| *kind != &*call.kind) {
            return conflict(format!("completes a `{}`", excerpt(kind)));
        }
        if let Some((key, open)) = event
            .key
            .as_ref()
            .zip(call.key.as_ref())
            .filter(|(key, open)| key != open)
        {
            return conflict(format!(
                "has the key {} instead of {}",
                quoted(key),
                quoted(open)
            ));
        }
        if let Some(input) = event
            .input
            .as_ref()
            .filter(|input| **input != call.input && **input != Value::Nil)
        {
            return conflict(format!("has the input {}", quoted(input)));
        }
        let has_returned = event_type != Type::Info;
        if let Err(other) = self.times.complete(times, event.clock, has_returned) {
            return Err(format!(
                "by their times, {} ended before {} began, but the file has them in the opposite \
                 order; sort the events by time, or remove `time` if the clocks differ",
                describe(call),
                describe(&self.calls[other.0 as usize - 1])
            ));
        }
        let needs = (event_type == Type::Ok && returns_value(&call.kind)).then_some(Needs::Result);
        if self.fields.record(&event, needs, at)? {
            if event.result_is_optional {
                self.notes.add(Note::MissingResultIsUnknown, at);
            } else if !event.result_is_required {
                self.notes.add(Note::MissingValueIsNil, at);
            } else if &*call.kind == "txn" && !call.input.has_read_step() {
                event.output = Some(call.input.clone());
            } else {
                return conflict(
                    "has no result; add `output`, with null for an absent value".into(),
                );
            }
        }
        let end = match event_type {
            Type::Info => RawOutcome::Unknown,
            Type::Fail => RawOutcome::Failed(event.output.take()),
            Type::Ok | Type::Invoke => match result(call, &mut event) {
                Ok(result) => RawOutcome::Ok(result),
                Err(what) => return conflict(what),
            },
        };
        let (position, time) = self.advance(event.time, at);
        let call = &mut self.calls[index];
        if end != RawOutcome::Unknown {
            (call.returned, call.times.1) = (position, time);
        }
        call.end = end;
        // Some writers name the key only when the call completes.
        call.key = call.key.take().or(event.key);
        if self.first_without_key.is_none() && lacks_key(call) {
            self.first_without_key = Some(at);
        }
        Ok(())
    }

    pub(super) fn finish(self, text: &str) -> Result<RawHistory, Error> {
        let mut remarks = self.notes.remarks(text);
        remarks.extend(self.fields.finish(text)?);
        let open = self.open.values();
        let open = open.filter(|open| lacks_key(&self.calls[open.index]));
        let without_key = open.map(|open| open.at).chain(self.first_without_key).min();
        if let Some(at) = without_key.filter(|_| has_keys(&self.calls)) {
            let problem = "this call has no key, although other calls have one; add its `key`";
            return Err((at, problem.into()));
        }
        let calls = match self.records.first_offset() {
            None => self.calls,
            Some(_) if self.calls.is_empty() => self.records.into_calls(),
            Some(at) => return Err((
                at,
                "a record with `Call` and `Return` cannot be mixed with events that have a `type`"
                    .into(),
            )),
        };
        Ok(RawHistory { calls, remarks })
    }
}

/// Returns whether a completed call bears on the state of one object without naming it.
fn lacks_key(call: &RawCall) -> bool {
    let matters = match call.end {
        RawOutcome::Ok(_) => is_operation(&call.kind),
        RawOutcome::Unknown => repeats_argument(&call.kind),
        RawOutcome::Failed(_) => false,
    };
    // The steps of a transaction have their own keys.
    call.key.is_none() && matters && &*call.kind != "txn" && !is_transaction(&call.input)
}

/// Returns the result of a successful call, or an error if the completion contradicts the
/// invocation.
fn result(call: &RawCall, event: &mut Event<'_>) -> Result<Option<Value>, String> {
    let value = match (event.value.take(), event.output.take()) {
        (None, None) if event.result_is_optional || !returns_value(&call.kind) => return Ok(None),
        (None, None) => Value::Nil,
        (None | Some(Value::Nil), Some(output)) => return Ok(Some(output)),
        (Some(value), None | Some(Value::Nil)) => value,
        (Some(value), Some(output)) if value == call.input || value == output => {
            return Ok(Some(output));
        }
        (Some(value), Some(output)) => {
            return Err(format!(
                "has both the value {} and the output {}",
                quoted(&value),
                quoted(&output)
            ));
        }
    };
    if returns_value(&call.kind) {
        Ok(Some(value))
    } else if value == call.input {
        Ok(None)
    } else if matches!(value, Value::Nil | Value::Bool(_)) || !repeats_argument(&call.kind) {
        Ok(Some(value))
    } else {
        Err(format!("acknowledges the value {}", quoted(&value)))
    }
}

fn describe(call: &RawCall) -> String {
    let input = if call.input == Value::Nil {
        String::new()
    } else {
        format!(" {}", call.input)
    };
    format!(
        "`{}` (call {})",
        excerpt(&format!("{}{input}", call.kind)),
        call.id
    )
}
