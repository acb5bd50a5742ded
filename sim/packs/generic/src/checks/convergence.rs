//! The `convergence` checker: under eventual consistency, all nodes end up with the same data.

use super::calls::{Call, Object, any_request, calls, objects, violation, worst};
use crate::response::{Response, show};
use squall_judge::{Checker, Verdict};
use std::collections::BTreeSet;

pub(super) const CHECKER: Checker = Checker {
    name: "convergence",
    about: "with `consistency: eventual`, all nodes that serve reads return the same data in the end",
    client_side: true,
    prefix: false,
    applies: &|view| any_request(view, |op| op.replica.is_some()),
    check: &|view| worst(objects(&calls(view)).iter().map(check_object)),
};

fn check_object(object: &Object<'_>) -> Verdict {
    let reads = object.replica_reads();
    let mut results = reads
        .iter()
        .filter_map(|read| Some((read.call, read.call.response?)));
    let Some(first) = results.next() else {
        return Verdict::Valid;
    };
    let Some(other) = results.find(|(_, response)| *response != first.1) else {
        return Verdict::Valid;
    };
    let summary = format!(
        "the nodes still disagree on {} after {} ms: {}. If the service needs longer, raise `settle`",
        show(object.key),
        first.0.request.settle_ms,
        difference(first, other)
    );
    violation("diverged", summary, &[first.0, other.0])
}

/// Describes two different results. Sets can be long, so this names one member that differs.
fn difference(a: (Call<'_>, &Response), b: (Call<'_>, &Response)) -> String {
    let only_in = |(has, own): (Call<'_>, &Response), (lacks, other): (Call<'_>, &Response)| {
        let (Response::List(own), Response::List(other)) = (own, other) else {
            return None;
        };
        let other: BTreeSet<&String> = other.iter().collect();
        let member = show(own.iter().find(|member| !other.contains(member))?);
        Some(format!("{has} returned {member}, but {lacks} did not"))
    };
    let whole = || format!("{} returned {}, but {} returned {}", a.0, a.1, b.0, b.1);
    only_in(a, b)
        .or_else(|| only_in(b, a))
        .unwrap_or_else(whole)
}
