//! The `client-setup` checker: the client and the service understand each other.
//!
//! A wrong path or a misread response would otherwise look like an outage or like lost data. This
//! checker never reports a violation. Its `unknown` verdict suppresses those of the other checkers,
//! so each rule needs evidence that faults do not explain.

use super::calls::{Call, Object, any_request, calls, objects};
use crate::{
    response::{Response, show},
    spec::{Action, Returns, WorkloadSpec},
};
use squall_collections::Collect;
use squall_history::{ClientId, EntryKind, Notice, Observation, OpId, OpRequest, View};
use squall_judge::{Checker, PRECONDITION, Verdict, frequent_errors};
use squall_scenario::format_duration;
use std::collections::{BTreeMap, BTreeSet};

/// The number of unsuccessful attempts that show that an essential operation cannot succeed.
const FEW: usize = 3;

/// The number of acknowledged writes that must go unseen to show that reads do not work.
const UNSEEN_MIN: usize = 5;

/// The number of attempts that show that an optional operation never has its effect.
pub(crate) const MANY: usize = 20;

pub(crate) const ADVICE: &str = "Check the client in the system file or harness";

pub(super) const CHECKER: Checker = Checker {
    name: PRECONDITION,
    about: "operations reach the service, and reads return what was written at least once",
    client_side: true,
    prefix: false,
    applies: &|view| any_request(view, |_| true),
    check: &|view| problem(view).map_or(Verdict::Valid, Verdict::Unknown),
};

fn problem(view: &View<'_>) -> Option<String> {
    let calls = calls(view);
    if !calls.iter().any(Call::was_understood) {
        let errors = errors(view, &calls);
        let advice = advice(view, &calls);
        return Some(format!("no operation succeeded. {advice}. {errors}"));
    }
    let problem = WorkloadSpec::all().find_map(|workload| {
        let own = calls
            .iter()
            .filter(|call| call.request.workload == workload.name);
        let own: Vec<Call<'_>> = own.copied().collect();
        let problem = never_succeeds(view, &calls, &own)
            .or_else(|| never_applies(workload, &own))
            .or_else(|| (workload.definition().client_setup)(&own))
            .or_else(|| mixes_guarantees(&own))
            .or_else(|| misreads(view, &objects(&own)))?;
        Some((workload, problem))
    });
    problem.map(|(workload, problem)| format!("{}: {problem}", workload.name))
}

/// Returns the next step for `calls`, none of which has succeeded.
fn advice(view: &View<'_>, calls: &[Call<'_>]) -> String {
    let late = view
        .entries()
        .filter_map(|(_, entry)| match entry.what.notice()? {
            Notice::TooSlow {
                verb,
                took,
                settings,
            } => Some((*took, verb, settings)),
            _ => None,
        });
    let own = late.filter(|(_, verb, _)| calls.iter().any(|call| call.request.verb() == *verb));
    own.max().map_or(ADVICE.to_string(), |(took, verb, settings)| {
        format!(
            "The clients give up too early: in a rerun without faults, a `{verb}` succeeded after {}. Raise {settings} in the scenario",
            format_duration(took)
        )
    })
}

/// Describes the most frequent errors of `calls`.
fn errors(view: &View<'_>, calls: &[Call<'_>]) -> String {
    let ids: BTreeSet<OpId> = calls.iter().map(|call| call.op.id).collect_set();
    let errors = view.entries().filter_map(|(_, entry)| match &entry.what {
        EntryKind::Fail { op, why, .. } | EntryKind::Info { op, why } => {
            ids.contains(op).then_some(why.as_str())
        }
        _ => None,
    });
    let problems = calls.iter().filter_map(|call| call.malformed?.problem());
    let shown = frequent_errors(errors.chain(problems));
    if shown.is_empty() {
        "No operation completed".to_string()
    } else {
        format!("The errors were: {shown}")
    }
}

/// Finds a kind of operation among `own` that never succeeded although the service was reachable.
fn never_succeeds(view: &View<'_>, all: &[Call<'_>], own: &[Call<'_>]) -> Option<String> {
    let unsuccessful = |selects: &dyn Fn(&Call<'_>) -> bool| {
        let calls: Vec<Call<'_>> = own.iter().copied().filter(|call| selects(call)).collect();
        (!calls.iter().any(Call::was_understood)).then_some(calls)
    };
    let report = |what: &str, calls: &[Call<'_>]| {
        let errors = errors(view, calls);
        let advice = advice(view, calls);
        format!("no {what} succeeded, although other operations did. {advice}. {errors}")
    };
    let mut entries = view.entries();
    let healed = entries.find(|(_, entry)| matches!(entry.what, EntryKind::Healed { .. }));
    let is_recent = |call: &Call<'_>| healed.is_none_or(|(at, _)| call.op.invoked_at > at);
    let mut recent = all.iter().filter(|call| is_recent(call));
    if let Some(writes) = unsuccessful(&|call| call.request.changes_stored_state())
        && writes.len() >= FEW
        && writes.iter().any(&is_recent)
        && recent.any(|call| call.response.is_some())
    {
        return Some(report(&format!("`{}`", writes[0].request.verb()), &writes));
    }
    let mut last_succeeded: BTreeMap<ClientId, bool> = BTreeMap::new();
    let mut attempts_after_success: BTreeMap<&str, usize> = BTreeMap::new();
    for call in own {
        if last_succeeded.insert(call.op.client, call.response.is_some()) == Some(true) {
            *attempts_after_success
                .entry(call.request.verb())
                .or_default() += 1;
        }
    }
    let mut ops = own.first()?.request.spec().operations.iter();
    ops.find_map(|op| {
        let attempts = *attempts_after_success.get(op.name)?;
        let needed = match op.action {
            Action::Read | Action::Take => FEW,
            // A client repeats its first release until it succeeds.
            Action::Free => 1,
            Action::Store => MANY / 2,
        };
        let calls = unsuccessful(&|call| call.request.verb() == op.name)?;
        (attempts >= needed).then(|| report(&format!("`{}`", op.name), &calls))
    })
}

/// Finds a conditional operation whose condition never held.
fn never_applies(workload: &WorkloadSpec, calls: &[Call<'_>]) -> Option<String> {
    workload.operations.iter().find_map(|op| {
        let (verb, (needed, reason)) = (op.name, op.rejections?);
        let completed = calls.iter().filter(|call| {
            call.request.verb() == verb && call.response.is_some() && call.request.expected != "0"
        });
        let count = completed.clone().count();
        (count >= needed && !completed.clone().any(Call::is_acknowledged))
            .then(|| format!("every `{verb}` ({count}) reported that {reason}. {ADVICE}"))
    })
}

/// Finds requests with different guarantees, of which only the weakest could be checked.
fn mixes_guarantees(calls: &[Call<'_>]) -> Option<String> {
    let first = calls.first()?.request.guarantee;
    let is_mixed = calls.iter().any(|call| call.request.guarantee != first);
    let problem = "workloads of one kind share their keys, but these have different guarantees. \
                   Give them the same one, or put them in separate scenarios";
    is_mixed.then(|| problem.to_string())
}

/// Finds evidence that reads do not return what the service stores.
fn misreads(view: &View<'_>, objects: &[Object<'_>]) -> Option<String> {
    let writes = objects.iter().flat_map(Object::writes);
    let written: BTreeSet<&str> = writes
        .map(|w| w.value)
        .filter(|v| !v.is_empty())
        .collect_set();
    for object in objects {
        let first_write = object.writes().find(|write| write.call.may_have_applied());
        let first_write = first_write.map_or(usize::MAX, |write| write.call.op.invoked_at);
        for read in object
            .reads()
            .filter(|read| read.call.op.ended_at < first_write)
        {
            if let Some(value) = read.observed.iter().find(|v| !written.contains(v.as_str())) {
                return Some(format!(
                    "{} returned {} before anything was written there. {ADVICE}: it must report a \
                     missing value as null or `not_found`, and the service must start empty",
                    read.call,
                    show(value)
                ));
            }
        }
    }
    let reads = || objects.iter().flat_map(Object::reads);
    let values = || reads().flat_map(|read| read.observed.iter().map(move |value| (read, value)));
    if values().any(|(_, value)| written.contains(value.as_str()))
        || reads().any(|read| read.call.response.is_some_and(Response::has_count))
    {
        return None;
    }
    let mut doubtful = (objects.iter().flat_map(Object::calls))
        .filter(|call| call.request.operation().observes() && !call.was_understood());
    if let Some((read, problem)) = doubtful.find_map(|it| Some((it, it.malformed?.problem()?))) {
        return Some(format!(
            "{read} got a malformed result, and no read returned what was written: {problem}. \
             {ADVICE}"
        ));
    }
    let wraps = |value: &str| written.iter().any(|written| value.contains(written));
    if let Some((read, value)) = values().take(MANY).find(|(_, value)| wraps(value)) {
        return Some(format!(
            "{} returned {}, and no read returned exactly what was written. {ADVICE}: it must \
             extract the value from the response",
            read.call,
            show(value)
        ));
    }
    let unseen = unseen_writes(view, objects);
    // A run that is still in progress may not have gathered enough evidence yet.
    let needed = if view.is_complete() { UNSEEN_MIN } else { 1 };
    let (write, read) = unseen.first().filter(|_| unseen.len() >= needed)?;
    Some(format!(
        "no read ever returned a written value. For example, {write} was acknowledged, and then \
         {read} returned {}. {ADVICE}",
        read.response?
    ))
}

/// Returns a function that tells whether a deletion of `object` overlaps two indexes of the history.
/// One with an unknown outcome counts only at its start, or it would excuse all later reads.
fn deletions_of(object: &Object<'_>) -> impl Fn(usize, usize) -> bool {
    let all = object.writes().map(|it| (it.op.returns, it.call));
    let (mut spans, mut latest) = (Vec::new(), 0);
    for (_, call) in all.filter(|it| it.0 == Returns::Removal && it.1.may_have_applied()) {
        latest = latest.max(if call.is_unknown() {
            call.op.invoked_at
        } else {
            call.op.ended_at
        });
        spans.push((call.op.invoked_at, latest));
    }
    move |from, to| {
        let begun = &spans[..spans.partition_point(|(start, _)| *start < to)];
        begun.last().is_some_and(|(_, end)| *end > from)
    }
}

/// Returns each acknowledged write with the next read of its key, if no node stopped and nothing
/// was deleted between them.
fn unseen_writes<'v>(view: &View<'_>, objects: &[Object<'v>]) -> Vec<(Call<'v>, Call<'v>)> {
    let stops = view.entries().filter(|(_, entry)| {
        matches!(
            &entry.what,
            EntryKind::Node {
                saw: Observation::Stopped,
                ..
            }
        )
    });
    let stops: Vec<usize> = stops.map(|(index, _)| index).collect();
    let stops_before = |index: usize| stops.partition_point(|stop| *stop < index);
    let mut pairs = Vec::new();
    for object in objects {
        let reads: Vec<Call<'v>> = object.reads().map(|read| read.call).collect();
        let has_deletion = deletions_of(object);
        let stores = object
            .writes()
            .filter(|write| write.op.returns != Returns::Removal);
        for write in stores.map(|write| write.call).filter(Call::is_acknowledged) {
            let next = reads.partition_point(|read| read.op.invoked_at < write.op.ended_at);
            pairs.extend(
                reads
                    .get(next)
                    .map(|read| (write, *read))
                    .filter(|(_, read)| {
                        stops_before(write.op.invoked_at) == stops_before(read.op.ended_at)
                            && !has_deletion(write.op.invoked_at, read.op.ended_at)
                    }),
            );
        }
    }
    pairs
}
