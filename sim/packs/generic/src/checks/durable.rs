//! The `durable` checker: the last read of each key reflects every acknowledged write.
//!
//! Earlier reads may be stale, so it also applies to services that are not linearizable.

use super::{
    calls::{Access, Call, Object, any_request, calls, objects, violation, worst},
    raw::{check_model, from_calls, list, raw_call},
};
use crate::{
    request::{Guarantee, Verb, Workload},
    response::{Response, show},
};
use squall_history::{EntryKind, View};
use squall_judge::{Checker, Verdict};
use squall_linear::{RawCall, RawOutcome, Value};
use std::collections::BTreeSet;

/// The maximum number of lost writes in a witness.
const LOST_SHOWN: usize = 5;

pub(super) const CHECKER: Checker = Checker {
    name: "durable",
    about: "no acknowledged write is lost: the final reads reflect all of them",
    client_side: true,
    prefix: false,
    applies: &|view| any_request(view, |op| op.workload != Workload::Lock),
    check: &|view| {
        let objects = objects(&calls(view));
        let stored = objects.iter().filter(|o| o.workload != Workload::Lock);
        worst(stored.map(|object| check_object(view, object)))
    },
};

fn check_object(view: &View<'_>, object: &Object<'_>) -> Verdict {
    let acknowledged = object.writes().filter(|write| write.call.is_acknowledged());
    let acknowledged: Vec<&Access<'_>> = acknowledged.collect();
    if acknowledged.is_empty() {
        return Verdict::Valid;
    }
    let Some(last) = object.reads().last().filter(|read| read.call.is_final) else {
        return Verdict::Unknown(why_no_final_read(view, object));
    };
    let check = |read: &Access<'_>| match object.workload {
        Workload::Register => check_register(object, &acknowledged, read),
        Workload::Counter => check_counter(&acknowledged, read.call),
        Workload::Queue => check_queue(object, &acknowledged, read),
        _ => check_collection(view, object, read),
    };
    // If one replica has every write, nothing is lost. `convergence` reports the others.
    let mut replicas = object.replica_reads().into_iter();
    match replicas.any(|read| check(read) == Verdict::Valid) {
        true => Verdict::Valid,
        false => check(last),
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

/// The final value must come from a write that no acknowledged write has superseded.
///
/// Under eventual consistency, the service may order the writes of different nodes in any way. A write
/// then supersedes only those that its own node had acknowledged.
fn check_register(object: &Object<'_>, acknowledged: &[&Access<'_>], last: &Access<'_>) -> Verdict {
    let value = last.observed.first();
    let sources = object.writes().filter(|write| {
        let matches = value.map_or(write.verb == Verb::Delete, |value| {
            write.verb != Verb::Delete && write.value == value
        });
        matches && write.call.may_have_applied()
    });
    let is_eventual = object.guarantee == Guarantee::Eventual;
    let superseding = |source: Call<'_>| {
        let newest_first = acknowledged.iter().rev().map(|write| write.call);
        let mut later = newest_first.take_while(|write| write.op.invoked_at > source.op.ended_at);
        later.find(|write| !is_eventual || write.served_by == source.served_by)
    };
    let sources: Vec<Call<'_>> = sources.map(|write| write.call).collect();
    if sources.iter().any(|source| superseding(*source).is_none()) {
        return Verdict::Valid;
    }
    let source = sources.into_iter().max_by_key(|write| write.op.ended_at);
    let newest = acknowledged[acknowledged.len() - 1].call;
    let latest = source.and_then(superseding).unwrap_or(newest);
    let found = match (value, source) {
        (None, _) => "no value".to_string(),
        (Some(value), None) => show(value),
        (Some(value), Some(_)) => format!("the older value {}", show(value)),
    };
    let summary = format!(
        "{latest} was acknowledged at {}, but the final read returned {found}",
        latest.ended()
    );
    let calls: Vec<Call<'_>> = source.into_iter().chain([latest, last.call]).collect();
    violation("lost-write", summary, &calls)
}

fn check_counter(acknowledged: &[&Access<'_>], last: Call<'_>) -> Verdict {
    let least = acknowledged.len() as i64;
    match last.response {
        Some(Response::Count(count)) if *count < least => {
            let summary = format!(
                "{least} increments of {} were acknowledged, but the final read returned {count}",
                show(&last.request.key)
            );
            violation("lost-write", summary, &[last])
        }
        _ => Verdict::Valid,
    }
}

/// Each dequeue with an unknown outcome may have removed one value.
fn check_queue(queue: &Object<'_>, acknowledged: &[&Access<'_>], last: &Access<'_>) -> Verdict {
    let delivered = queue.reads().flat_map(|read| read.observed);
    let delivered: BTreeSet<&str> = delivered.map(String::as_str).collect();
    let missing = acknowledged
        .iter()
        .filter(|add| !delivered.contains(add.value));
    let missing: Vec<Call<'_>> = missing.map(|add| add.call).collect();
    let dequeues = queue.accesses.iter().filter(|access| access.observes());
    let unknown = dequeues.filter(|dequeue| dequeue.call.is_unknown()).count();
    if missing.len() <= unknown {
        return Verdict::Valid;
    }
    let key = show(queue.key);
    if !last.observed.is_empty() {
        return Verdict::Unknown(format!("the final dequeues did not empty {key}"));
    }
    let mut summary = format!(
        "{} was acknowledged but never delivered, and {key} is empty at the end",
        missing[0]
    );
    if missing.len() > 1 {
        summary += &format!("; {} values are missing in total", missing.len());
    }
    if unknown > 0 {
        summary += &format!(", of which dequeues with an unknown outcome explain {unknown}");
    }
    let shown = missing.into_iter().take(LOST_SHOWN);
    let calls: Vec<Call<'_>> = shown.chain([last.call]).collect();
    violation("lost-write", summary, &calls)
}

/// Applies the model `set-full` to the writes and the last read. Earlier reads are left out, because
/// they may have seen a write that was never acknowledged.
fn check_collection(view: &View<'_>, object: &Object<'_>, last: &Access<'_>) -> Verdict {
    let convert = |access: &Access<'_>| {
        let mut members = access.observed.to_vec();
        members.sort_unstable();
        members.dedup();
        let whole = raw_call(access.call, Value::Nil);
        let (kind, input, result) = match access.observes() {
            true => ("read", Value::Nil, Some(list(&members))),
            false => ("add", Value::text(access.value), None),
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
        .filter(|access| !access.observes() || access.call.op.id == last.call.op.id);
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
