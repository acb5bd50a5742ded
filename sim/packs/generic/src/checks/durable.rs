//! The `durable` checker: the last read of each key reflects every acknowledged write.
//!
//! Earlier reads may be stale, so it also applies to services that are not linearizable.

use super::{
    calls::{Access, Object, any_request, calls, objects, worst},
    raw::{check_model, from_calls, list, raw_call},
};
use crate::response::show;
use squall_collections::DynSort;
use squall_history::{EntryKind, View};
use squall_judge::{Checker, Sink, Verdict};
use squall_linear::{RawCall, RawOutcome, Value};
use std::collections::BTreeSet;

pub(super) const CHECKER: Checker = Checker {
    name: "durable",
    about: "no acknowledged write is lost: the final reads reflect all of them",
    client_side: true,
    prefix: false,
    applies: &|view| {
        any_request(view, |op| {
            op.spec().definition().durable.is_some() && op.accesses().any(|it| !it.0.observes())
        })
    },
    check: &|view| {
        let (objects, sink) = (objects(&calls(view)), Sink::of(view));
        worst(
            objects
                .iter()
                .filter_map(|object| sink.offer(check_object(view, object))),
        )
    },
};

fn check_object(view: &View<'_>, object: &Object<'_>) -> Verdict {
    let durable = object.workload.definition().durable;
    let Some(durable) = durable.filter(|_| !object.acknowledged().is_empty()) else {
        return Verdict::Valid;
    };
    let Some(last) = object.reads().last().filter(|read| read.call.is_final) else {
        return Verdict::Unknown(why_no_final_read(view, object));
    };
    let check = |read: &Access<'_>| durable(view, object, read);
    // If one replica has every write, nothing is lost. `convergence` reports the others.
    let mut replicas = object.replica_reads().into_iter();
    if replicas.any(|read| check(read) == Verdict::Valid) {
        Verdict::Valid
    } else {
        check(last)
    }
}

fn why_no_final_read(view: &View<'_>, object: &Object<'_>) -> String {
    let attempt = object.accesses.last().filter(|last| last.call.is_final);
    let error = view.entries().find_map(|(_, entry)| match &entry.what {
        EntryKind::Fail { op, why, .. } | EntryKind::Info { op, why } => {
            (*op == attempt?.call.op.id).then(|| format!(": {why}"))
        }
        _ => None,
    });
    let (key, error) = (show(object.key), error.unwrap_or_default());
    format!("no final read of {key} succeeded{error}")
}

/// Applies the model `set-full` to the writes and the last read. Earlier reads are left out, because
/// they may have seen a write that was never acknowledged.
pub(crate) fn check_collection(view: &View<'_>, object: &Object<'_>, last: &Access<'_>) -> Verdict {
    let may_be_read = |write: &&Access<'_>| {
        let has_failed = write.call.response.is_none() && !write.call.is_unknown();
        !has_failed && write.call.op.invoked_at < last.call.op.ended_at
    };
    let written = object.writes().filter(may_be_read);
    let written: BTreeSet<&str> = written.map(|write| write.value).collect();
    let convert = |access: &Access<'_>| {
        let mut members = access.observed.to_vec();
        // Other checkers report a value that was never written, or that occurs twice.
        members.retain(|member| written.contains(member.as_str()));
        members.dyn_sort();
        members.dedup();
        let whole = raw_call(access.call, Value::Nil);
        let (kind, input, result) = if access.op.observes() {
            ("read", Value::Nil, Some(list(&members)))
        } else {
            ("add", Value::text(access.value), None)
        };
        RawCall {
            kind: kind.into(),
            key: None,
            input,
            end: match whole.end {
                RawOutcome::Ok(_) => RawOutcome::Ok(result),
                other => other,
            },
            ..whole
        }
    };
    let relevant = object
        .accesses
        .iter()
        .filter(|access| !access.op.observes() || access.call.op.id == last.call.op.id);
    match check_model(
        view,
        "set-full",
        &from_calls(relevant.map(convert).collect()),
    ) {
        Verdict::Invalid(mut witness) => {
            witness.kind = "lost-write";
            witness.summary = format!("{}: {}", show(object.key), witness.details.join("; "));
            witness.details.clear();
            Verdict::Invalid(witness)
        }
        other => other,
    }
}
