//! The `known-values` checker: reads return only what was written, and nothing twice.
//!
//! It needs no order of the operations, so it applies under every guarantee. The `isolation`
//! checker covers lists. This one also reports a malformed response of any workload.

use super::calls::{Access, Call, Object, any_request, calls, objects, violation, worst};
use crate::{
    response::{Response, show},
    spec::{Action, Guarantee},
};
use squall_history::{View, abbreviate};
use squall_judge::{Checker, Sink, Verdict};
use std::collections::BTreeMap;

pub(super) const NAME: &str = "known-values";

pub(super) const CHECKER: Checker = Checker {
    name: NAME,
    about: "every value that is read was written by an operation that did not fail, and no write \
            takes effect twice",
    client_side: true,
    prefix: true,
    applies: &|view| {
        any_request(view, |op| op.spec().definition().known_values.is_some()) || has_malformed(view)
    },
    check: &|view| {
        let (calls, sink) = (calls(view), Sink::of(view));
        if let Some(verdict) = calls.iter().find_map(|it| sink.offer(check_form(*it)?)) {
            return verdict;
        }
        let check =
            |object: &Object<'_>| Some(object.workload.definition().known_values?(object, &sink));
        worst(objects(&calls).iter().filter_map(check))
    },
};

/// Returns whether any operation has got a malformed response.
pub(super) fn has_malformed(view: &View<'_>) -> bool {
    let outputs = view.ops().iter().filter_map(|op| op.output());
    let mut responses = outputs.filter_map(|output| output.get::<Response>());
    responses.any(|it| it.problem().is_some())
}

/// Returns the violation of a call whose response is malformed.
fn check_form(call: Call<'_>) -> Option<Verdict> {
    let problem = call.malformed?.problem()?;
    let summary = format!("{call} got a malformed result: {problem}");
    Some(violation("malformed", summary, &[call]))
}

/// Checks an object whose reads return the values that its writes stored.
pub(crate) fn check_values(object: &Object<'_>, sink: &Sink) -> Verdict {
    let mut writes: BTreeMap<&str, Vec<Call<'_>>> = BTreeMap::new();
    for write in object.writes().filter(|write| !write.value.is_empty()) {
        writes.entry(write.value).or_default().push(write.call);
    }
    // The reads that returned each value: for a set, only the current one.
    let mut readers: BTreeMap<&str, Vec<Call<'_>>> = BTreeMap::new();
    for access in object.reads() {
        for value in access.observed {
            let writers = writes.get(value.as_str()).map_or(&[][..], Vec::as_slice);
            let found = check_value(
                object,
                access,
                value,
                writers,
                readers.entry(value).or_default(),
            );
            if let Some(verdict) = found.and_then(|it| sink.offer(it)) {
                return verdict;
            }
        }
    }
    Verdict::Valid
}

/// Describes where `value` departs from a written value that is abbreviated in the same way.
fn hidden_difference(object: &Object<'_>, value: &str) -> Option<String> {
    let shown = abbreviate(value);
    let write = object.writes().find(|it| abbreviate(it.value) == shown)?;
    let mut pairs = value.char_indices().zip(write.value.chars());
    let ((offset, _), _) = pairs.find(|((_, found), written)| found != written)?;
    let found = String::from_iter(value[offset..].chars().take(8));
    Some(format!(
        "; it differs from {} at byte {offset}, where it has {found:?}",
        write.call
    ))
}

/// Checks one `value` that a read returned, and adds the read to `readers`.
fn check_value<'v>(
    object: &Object<'_>,
    access: &Access<'v>,
    value: &str,
    writers: &[Call<'v>],
    readers: &mut Vec<Call<'v>>,
) -> Option<Verdict> {
    let read = access.call;
    let earlier = || {
        writers
            .iter()
            .filter(|w| w.op.invoked_at < read.op.ended_at)
    };
    let returned = || format!("{read} returned {}", show(value));
    let Some(write) = earlier().next() else {
        let mut summary = format!("{}, which no operation had written there", returned());
        summary.extend(hidden_difference(object, value));
        return Some(violation("unknown-value", summary, &[read]));
    };
    if !earlier().any(|write| write.may_have_applied()) {
        let summary = format!("{}, but {write} reported no effect", returned());
        return Some(violation("failed-write", summary, &[*write, read]));
    }
    if access.op.action != Action::Take {
        readers.retain(|other| other.op.id == read.op.id);
    }
    readers.push(read);
    let allowed = match (access.op.action, object.guarantee) {
        (Action::Take, Guarantee::AtLeastOnce) => return None,
        (Action::Take, _) => writers.iter().filter(|w| w.may_have_applied()).count(),
        _ => 1,
    };
    let first = readers[0];
    (readers.len() > allowed).then(|| {
        if first.op.id == read.op.id {
            violation("duplicate", returned() + " twice", &[*write, read])
        } else {
            let summary = format!("{}, which {first} also returned", returned());
            violation("duplicate", summary, &[*write, first, read])
        }
    })
}
