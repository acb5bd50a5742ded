//! Porcupine's operation records: one object for a whole call, with `ClientId`, `Input`, `Call`,
//! `Output` and `Return`.

use super::event::quoted;
use crate::{
    call::{CallId, NEVER},
    raw::{RawCall, RawOutcome, Value},
};
use std::sync::Arc;

/// Porcupine's operation records, stored in file order. Their real-time order comes from their
/// timestamps, not from their position in the file.
#[derive(Default)]
pub(super) struct Records {
    calls: Vec<RawCall>,
    first_offset: Option<usize>,
}

impl Records {
    /// Returns the byte offset of the first record, if there is one.
    pub(super) fn first_offset(&self) -> Option<usize> {
        self.first_offset
    }

    /// Adds a record. The call's outcome is unknown if its `Return` time is nil or negative, or if
    /// `Return` is 0 and the `Call` time is positive.
    pub(super) fn add(&mut self, record: &Value, at: usize) -> Result<(), String> {
        let entries = if let Value::Map(entries) = record {
            &entries[..]
        } else {
            &[]
        };
        let field = |name: &str| {
            let entry = entries
                .iter()
                .find(|(key, _)| matches!(key, Value::Text(key) if key.eq_ignore_ascii_case(name)));
            entry.map_or(Value::Nil, |(_, value)| value.clone())
        };
        let (invoked, returned) = match (field("Call"), field("Return")) {
            (Value::Int(call @ 0..), Value::Int(returned)) if returned >= call => {
                (call as u64, returned as u64)
            }
            (Value::Int(call @ 0..), Value::Int(..=0) | Value::Nil) => (call as u64, u64::MAX),
            (call, returned) => {
                let found = format!("{} and {}", quoted(&call), quoted(&returned));
                return Err(format!(
                    "`Call` and `Return` must be integer times in ascending order, found {found}"
                ));
            }
        };
        self.first_offset.get_or_insert(at);
        self.calls.push(RawCall {
            id: CallId(0),
            process: field("ClientId"),
            kind: self
                .calls
                .first()
                .map_or_else(|| Arc::from("operation"), |first| first.kind.clone()),
            key: None,
            input: field("Input"),
            end: if returned == u64::MAX {
                RawOutcome::Unknown
            } else {
                RawOutcome::Ok(Some(field("Output")))
            },
            invoked: 0,
            returned: NEVER,
            times: (invoked, returned),
        });
        Ok(())
    }

    /// Returns the calls in order of invocation. As in Porcupine, two calls overlap if one is
    /// invoked at the exact time when the other returns.
    pub(super) fn into_calls(self) -> Vec<RawCall> {
        let mut calls = self.calls;
        calls.sort_by_key(|call| call.times);
        let mut events: Vec<(u64, bool, usize)> = Vec::with_capacity(2 * calls.len());
        for (index, call) in calls.iter_mut().enumerate() {
            call.id = CallId(index as u64 + 1);
            events.push((call.times.0, false, index));
            events.extend((call.end != RawOutcome::Unknown).then_some((call.times.1, true, index)));
        }
        events.sort();
        for (position, (_, returns, index)) in events.into_iter().enumerate() {
            let call = &mut calls[index];
            *(if returns {
                &mut call.returned
            } else {
                &mut call.invoked
            }) = position;
        }
        calls
    }
}
