//! Parses an operation record from etcd's robustness tests: its `Input` becomes a request, and its
//! `Output` a response.
//!
//! The records are Go structs, so an absent field has its zero value.

use super::store::{
    Condition, Entry, KeyRange, Operation, OperationResult, Rejection, Request, Response,
};
use squall_linear::{RawCall, RawOutcome, Value};
use std::sync::Arc;

/// The fields of a JSON object. An absent object has no fields.
#[derive(Clone, Copy)]
struct Object<'v>(&'v [(Value, Value)]);

fn is_zero(value: &Value) -> bool {
    match value {
        Value::Nil | Value::Bool(false) | Value::Int(0) => true,
        Value::Bool(true) | Value::Int(_) => false,
        Value::Text(text) => text.is_empty(),
        Value::List(items) => items.is_empty(),
        Value::Map(entries) => entries.iter().all(|(_, value)| is_zero(value)),
    }
}

impl<'v> Object<'v> {
    fn new(value: &'v Value, name: &str) -> Result<Self, String> {
        match value {
            Value::Map(entries) => Ok(Object(entries)),
            Value::Nil => Ok(Object(&[])),
            _ => Err(format!(
                "`{name}` must be an object, as in the reports of etcd's robustness tests"
            )),
        }
    }

    fn get(self, name: &str) -> &'v Value {
        self.0
            .iter()
            .find(|(key, _)| matches!(key, Value::Text(key) if &**key == name))
            .map_or(&Value::Nil, |(_, value)| value)
    }

    /// Returns an error if a field that is not in `known` has a non-zero value, because the model
    /// does not implement that request option.
    fn only(self, known: &[&str]) -> Result<Self, String> {
        let is_known = |key: &Value| matches!(key, Value::Text(key) if known.contains(&&**key));
        match self
            .0
            .iter()
            .find(|(key, value)| !is_known(key) && !is_zero(value))
        {
            Some((key, _)) => Err(format!(
                "the field `{key}` is not supported; expected {}",
                known.join(", ")
            )),
            None => Ok(self),
        }
    }

    fn object(self, name: &str) -> Result<Self, String> {
        Object::new(self.get(name), name)
    }

    fn int(self, name: &str) -> Result<i64, String> {
        match self.get(name) {
            Value::Int(n) => Ok(*n),
            Value::Nil => Ok(0),
            _ => Err(format!("`{name}` must be a 64-bit integer")),
        }
    }

    fn text(self, name: &str) -> Result<Arc<str>, String> {
        match self.get(name) {
            Value::Text(text) => Ok(text.clone()),
            Value::Nil => Ok("".into()),
            _ => Err(format!("`{name}` must be a string")),
        }
    }

    fn list<T>(
        self,
        name: &str,
        each: impl Fn(Self) -> Result<T, String>,
    ) -> Result<Vec<T>, String> {
        match self.get(name) {
            Value::List(items) => items
                .iter()
                .map(|item| each(Object::new(item, name)?))
                .collect(),
            Value::Nil => Ok(vec![]),
            _ => Err(format!("`{name}` must be an array")),
        }
    }
}

/// Returns whether an `Output` means that the request's outcome is unknown.
pub(super) fn is_unknown(output: &Value) -> bool {
    Object::new(output, "Output").is_ok_and(|output| {
        ["Error", "Persisted", "PartialResponse"]
            .iter()
            .any(|name| !is_zero(output.get(name)))
    })
}

/// Parses a record into its request and, if the outcome is known, its response. Returns `None` for
/// a record that the checker skips, such as a failed read.
pub(super) fn parse(call: &RawCall) -> Result<Option<(Request, Option<Response>)>, String> {
    let input = Object::new(&call.input, "Input")?;
    let kind = input.text("Type")?;
    let request = match &*kind {
        "range" => {
            let options = input.object("Range")?;
            let range = range(options.only(&["Start", "End", "Limit", "KeysOnly", "Revision"])?)?;
            match options.int("Revision")? {
                revision @ 1.. => Request::ReadAt(revision, range),
                _ => Request::Txn {
                    conditions: vec![],
                    success: vec![Operation::Range(range)],
                    failure: vec![],
                },
            }
        }
        "txn" => {
            let txn = input.object("Txn")?.only(&[
                "Conditions",
                "OperationsOnSuccess",
                "OperationsOnFailure",
            ])?;
            let (success, failure) = (
                txn.list("OperationsOnSuccess", operation)?,
                txn.list("OperationsOnFailure", operation)?,
            );
            Request::Txn {
                conditions: txn.list("Conditions", condition)?,
                success,
                failure,
            }
        }
        "leaseGrant" => Request::LeaseGrant(input.object("LeaseGrant")?.int("LeaseID")?),
        "leaseRevoke" => Request::LeaseRevoke(input.object("LeaseRevoke")?.int("LeaseID")?),
        "compact" => Request::Compact(input.object("Compact")?.int("Revision")?),
        "defragment" => return Ok(None),
        _ => {
            let expected = "range, txn, leaseGrant, leaseRevoke, compact or defragment, as in \
                the reports of etcd's robustness tests";
            return Err(format!(
                "`Input.Type` is `{}`; expected {expected}",
                Value::Text(kind)
            ));
        }
    };
    let RawOutcome::Ok(Some(output)) = &call.end else {
        return Ok((!request.is_read_only()).then_some((request, None)));
    };
    let response = response(&kind, &request, Object::new(output, "Output")?)?;
    Ok(response.map(|response| (request, Some(response))))
}

/// The endings of the `ClientError` texts that the model predicts. Records have no error codes.
const REJECTIONS: [(&str, Rejection); 2] = [
    ("has been compacted", Rejection::Compacted),
    ("is a future revision", Rejection::Future),
];

/// Returns `None` if etcd rejected the request for a reason that the model does not cover.
fn response(kind: &str, request: &Request, output: Object<'_>) -> Result<Option<Response>, String> {
    if !is_zero(output.get("ClientError")) {
        let error = output.text("ClientError")?;
        let known = REJECTIONS.iter().find(|(text, _)| error.ends_with(text));
        return Ok(request
            .named_revision()
            .and(known)
            .map(|(_, rejection)| Response {
                rejection: Some(*rejection),
                ..Response::default()
            }));
    }
    let present = |name: &str| match output.get(name) {
        Value::Nil => Err(format!(
            "the operation's `Output` has neither `{name}` nor an `Error`"
        )),
        value => Object::new(value, name),
    };
    let (failed, results) = match kind {
        "range" => (false, vec![result(present("Range")?)?]),
        "txn" => (
            !is_zero(present("Txn")?.get("Failure")),
            present("Txn")?.list("Results", result)?,
        ),
        _ => (false, vec![]),
    };
    // The revision in the response to a grant or a compaction need not be linearizable.
    let revision = if matches!(request, Request::LeaseGrant(_) | Request::Compact(_)) {
        0
    } else {
        output.int("Revision")?
    };
    Ok(Some(Response {
        revision,
        failed,
        results,
        rejection: None,
    }))
}

fn range(options: Object<'_>) -> Result<KeyRange, String> {
    let (start, end, limit) = (
        options.text("Start")?,
        options.text("End")?,
        options.int("Limit")?,
    );
    Ok(KeyRange {
        start,
        end,
        limit,
        keys_only: !is_zero(options.get("KeysOnly")),
    })
}

fn condition(fields: Object<'_>) -> Result<Condition, String> {
    fields.only(&["Key", "ExpectedRevision", "ExpectedVersion"])?;
    Ok(Condition {
        key: fields.text("Key")?,
        revision: fields.int("ExpectedRevision")?,
        version: fields.int("ExpectedVersion")?,
    })
}

fn operation(fields: Object<'_>) -> Result<Operation, String> {
    fields.only(&["Type", "Range", "Put", "Delete"])?;
    match &*fields.text("Type")? {
        "range-operation" => {
            let options = fields.object("Range")?;
            range(options.only(&["Start", "End", "Limit", "KeysOnly"])?).map(Operation::Range)
        }
        "put-operation" => {
            let put = fields.object("Put")?.only(&["Key", "Value", "LeaseID"])?;
            Ok(Operation::Put {
                key: put.text("Key")?,
                value: value_or_hash(put)?,
                lease: put.int("LeaseID")?,
            })
        }
        "delete-operation" => Ok(Operation::Delete {
            key: fields.object("Delete")?.only(&["Key"])?.text("Key")?,
        }),
        other => Err(format!(
            "unknown operation `{}`; expected range-operation, put-operation or delete-operation",
            Value::text(other)
        )),
    }
}

fn value_or_hash(parent: Object<'_>) -> Result<Value, String> {
    let fields = parent.object("Value")?;
    match fields.int("Hash")? {
        0 => fields.text("Value").map(Value::Text),
        hash => Ok(Value::Int(hash)),
    }
}

fn result(fields: Object<'_>) -> Result<OperationResult, String> {
    let entry = |kv: Object<'_>| {
        Ok((
            kv.text("Key")?,
            Entry {
                value: value_or_hash(kv)?,
                revision: kv.int("ModRevision")?,
                version: kv.int("Version")?,
                lease: 0,
            },
        ))
    };
    Ok(OperationResult {
        entries: fields.list("KVs", entry)?,
        count: fields.int("Count")?,
        deleted: fields.int("Deleted")?,
    })
}
