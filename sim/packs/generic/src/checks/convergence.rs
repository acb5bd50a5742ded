//! The `convergence` checker: under eventual consistency, all nodes end up with the same data.

use super::calls::{Call, Object, any_request, calls, objects, violation, worst};
use crate::response::{Response, show};
use squall_collections::Collect;
use squall_judge::{CONVERGENCE, Checker, Sink, Verdict};
use std::collections::BTreeSet;

pub(super) const CHECKER: Checker = Checker {
    name: CONVERGENCE,
    about: "with `consistency: eventual`, all nodes that serve reads return the same data in the end",
    client_side: true,
    prefix: false,
    applies: &|view| any_request(view, |op| op.replica.is_some()),
    check: &|view| {
        let (objects, sink) = (objects(&calls(view)), Sink::of(view));
        worst(
            objects
                .iter()
                .filter_map(|object| sink.offer(check_object(object))),
        )
    },
};

/// A successful read and its result.
type Read<'v> = (Call<'v>, &'v Response);

fn check_object(object: &Object<'_>) -> Verdict {
    let reads = object.replica_reads().into_iter();
    let reads: Vec<Read<'_>> = reads
        .filter_map(|read| Some((read.call, read.call.response?)))
        .collect();
    // A node whose last read failed may have caught up since its last success.
    let is_current = |(call, _): &Read<'_>| {
        let mut newest_first = object.accesses.iter().rev().map(|access| access.call);
        let last = newest_first.find(|other| other.request.replica == call.request.replica);
        last.is_some_and(|last| last.op.id == call.op.id)
    };
    let current: Vec<Read<'_>> = reads.iter().copied().filter(is_current).collect();
    let key = show(object.key);
    match (disagreement(&current), disagreement(&reads)) {
        (Some((a, b)), _) => {
            let summary = format!(
                "the nodes still disagree on {key} after {} ms: {}. If the service needs longer, \
                 raise `settle`",
                a.0.request.settle_ms,
                difference(a, b)
            );
            violation("diverged", summary, &[a.0, b.0])
        }
        (None, Some((a, b))) => Verdict::Unknown(format!(
            "the nodes disagreed on {key}, and a later read on one of them failed: {}",
            difference(a, b)
        )),
        (None, None) => Verdict::Valid,
    }
}

/// Returns two reads with different results.
fn disagreement<'v>(reads: &[Read<'v>]) -> Option<(Read<'v>, Read<'v>)> {
    let first = *reads.first()?;
    Some((first, *reads.iter().find(|other| other.1 != first.1)?))
}

/// Describes two different results. Sets can be long, so this names one member that differs.
fn difference(a: Read<'_>, b: Read<'_>) -> String {
    let only_in = |(has, own): Read<'_>, (lacks, other): Read<'_>| {
        let (Response::List(own), Response::List(other)) = (own, other) else {
            return None;
        };
        let other: BTreeSet<&String> = other.iter().collect_set();
        let member = show(own.iter().find(|member| !other.contains(member))?);
        Some(format!("{has} returned {member}, but {lacks} did not"))
    };
    let whole = || format!("{} returned {}, but {} returned {}", a.0, a.1, b.0, b.1);
    only_in(a, b)
        .or_else(|| only_in(b, a))
        .unwrap_or_else(whole)
}
