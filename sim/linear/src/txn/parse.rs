//! Parses calls into transactions. Values are borrowed from the history, and keys are numbered.

use crate::{
    call::{CallId, NEVER},
    conversion::{UnsupportedCall, bad_input, bad_output},
    raw::{RawCall, RawHistory, RawOutcome, Value},
};
use squall_collections::Lookup;

/// Marks an absent index.
pub(super) const NONE: u32 = u32::MAX;

/// The kind of object that the transactions of a history operate on: lists or registers. The names
/// come from the Elle checker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Workload {
    /// Steps are `[append k v]` and `[r k [v ...]]`. Lists start empty.
    ListAppend,
    /// Steps are `[w k v]` and `[r k v]`. Registers start as nil.
    RwRegister,
}

impl Workload {
    /// Returns the workload named `list-append` or `rw-register`, or `None` for any other name.
    pub fn from_name(name: &str) -> Option<Workload> {
        match name {
            "list-append" => Some(Workload::ListAppend),
            "rw-register" => Some(Workload::RwRegister),
            _ => None,
        }
    }

    fn is_write(self, name: &str) -> bool {
        match self {
            Workload::ListAppend => name == "append",
            Workload::RwRegister => matches!(name, "w" | "write"),
        }
    }

    fn shape(self) -> &'static str {
        match self {
            Workload::ListAppend => "a list of `[append k v]` and `[r k [v ...]]`",
            Workload::RwRegister => "a list of `[w k v]` and `[r k v]`",
        }
    }

    /// Returns the verb that messages use for a write, in the past tense.
    pub(super) fn wrote(self) -> &'static str {
        match self {
            Workload::ListAppend => "appended",
            Workload::RwRegister => "wrote",
        }
    }

    /// Parses a transaction step into `(is_write, key, value)`.
    fn step(self, step: &Value) -> Option<(bool, &Value, &Value)> {
        let Value::List(words) = step else {
            return None;
        };
        match &words[..] {
            [Value::Text(name), key] if matches!(&**name, "r" | "read") => {
                Some((false, key, &Value::Nil))
            }
            [Value::Text(name), key, value] if matches!(&**name, "r" | "read") => {
                Some((false, key, value))
            }
            [Value::Text(name), key, value] if self.is_write(name) => Some((true, key, value)),
            _ => None,
        }
    }
}

/// A step of a transaction: a write, or a read whose result is known. Reads with an unknown result
/// constrain nothing and are dropped.
#[derive(Clone, Copy)]
pub(super) struct Step<'h> {
    pub(super) key: u32,
    pub(super) writes: bool,
    pub(super) value: &'h Value,
}

/// The transactions of a history. A transaction is identified by the index of its call.
pub(super) struct Txns<'h> {
    pub(super) workload: Workload,
    pub(super) calls: &'h [RawCall],
    pub(super) keys: Vec<&'h Value>,
    /// The steps of all transactions, concatenated.
    pub(super) steps: Vec<Step<'h>>,
    starts: Vec<u32>,
}

impl<'h> Txns<'h> {
    pub(super) fn parse(
        history: &'h RawHistory,
        workload: Workload,
    ) -> Result<Txns<'h>, UnsupportedCall> {
        let mut txns = Txns {
            workload,
            calls: &history.calls,
            keys: vec![],
            steps: vec![],
            starts: vec![0],
        };
        // Independent sub-histories have separate key spaces.
        let mut numbers: Lookup<(Option<&Value>, &Value), u32> = Lookup::default();
        for call in &history.calls {
            let response = match &call.end {
                RawOutcome::Ok(response) if call.returned != NEVER => response.as_ref(),
                RawOutcome::Ok(_) | RawOutcome::Failed(_) | RawOutcome::Unknown => None,
            };
            let mut push =
                |space: Option<&'h Value>, key: &'h Value, writes: bool, value: &'h Value| {
                    let key = *numbers.entry((space, key)).or_insert_with(|| {
                        txns.keys.push(key);
                        txns.keys.len() as u32 - 1
                    });
                    if writes || response.is_some() {
                        txns.steps.push(Step { key, writes, value });
                    }
                };
            match (&*call.kind, &call.key) {
                ("read" | "get" | "r", Some(key)) => {
                    push(None, key, false, response.unwrap_or(&Value::Nil))
                }
                (kind, Some(key)) if workload.is_write(kind) => push(None, key, true, &call.input),
                _ => {
                    let malformed = || {
                        if response.is_some() {
                            bad_output(call, workload.shape())
                        } else {
                            bad_input(call, workload.shape())
                        }
                    };
                    let Value::List(steps) = response.unwrap_or(&call.input) else {
                        return malformed();
                    };
                    for step in steps.iter() {
                        let Some((writes, key, value)) = workload.step(step) else {
                            return malformed();
                        };
                        push(call.key.as_ref(), key, writes, value);
                    }
                    if response.is_some() && !matches_request(workload, &call.input, steps) {
                        return Err(error(
                            call,
                            format!(
                                "the steps in the response do not match the requested steps {}",
                                call.input
                            ),
                        ));
                    }
                }
            }
            txns.starts.push(txns.steps.len() as u32);
        }
        Ok(txns)
    }

    pub(super) fn len(&self) -> u32 {
        self.calls.len() as u32
    }

    /// Returns the range of `steps` that belongs to a transaction.
    pub(super) fn range(&self, txn: u32) -> std::ops::Range<usize> {
        self.starts[txn as usize] as usize..self.starts[txn as usize + 1] as usize
    }

    pub(super) fn steps_of(&self, txn: u32) -> &[Step<'h>] {
        &self.steps[self.range(txn)]
    }

    pub(super) fn is_read_only(&self, txn: u32) -> bool {
        !self.steps_of(txn).iter().any(|step| step.writes)
    }

    pub(super) fn call(&self, txn: u32) -> &'h RawCall {
        &self.calls[txn as usize]
    }

    pub(super) fn id(&self, txn: u32) -> CallId {
        self.call(txn).id
    }

    /// Returns whether the client learned that the transaction committed.
    pub(super) fn is_ok(&self, txn: u32) -> bool {
        matches!(self.call(txn).end, RawOutcome::Ok(_)) && self.call(txn).returned != NEVER
    }

    pub(super) fn is_aborted(&self, txn: u32) -> bool {
        matches!(self.call(txn).end, RawOutcome::Failed(_))
    }
}

pub(super) fn error(call: &RawCall, what: String) -> UnsupportedCall {
    UnsupportedCall {
        kind: call.kind.to_string(),
        process: call.process.clone(),
        what,
    }
}

/// Returns the elements of a list that was read. Nil is the empty list.
pub(super) fn elements(value: &Value) -> Option<&[Value]> {
    match value {
        Value::Nil => Some(&[]),
        Value::List(list) => Some(list),
        _ => None,
    }
}

/// Returns whether a response repeats the steps of its request, apart from the values read.
fn matches_request(workload: Workload, request: &Value, response: &[Value]) -> bool {
    let Value::List(request) = request else {
        return true;
    };
    let outline = |step| {
        workload
            .step(step)
            .map(|(writes, key, value)| (key, writes.then_some(value)))
    };
    request.iter().map(outline).eq(response.iter().map(outline))
}
