//! The `metadata` checker: response headers, status codes and maintenance responses agree with
//! each other and with what the nodes reported.
//!
//! It applies to the requests that workloads other than `kv` send with `requests: all`.

mod headers;
mod maintenance;
#[cfg(test)]
mod tests;

use super::{Checker, Verdict, applies, facts::Facts, verdict};
use crate::ops::View;

pub(crate) const CHECKER: Checker = Checker {
    name: "metadata",
    client_side: true,
    prefix: true,
    about: "response headers, status codes, node statuses, hashes and snapshots are consistent",
    applies: &|view| applies(view, |view| view.requests().any(|op| op.call().is_some())),
    check: &|view| verdict(view, check),
};

fn check(view: &View<'_>) -> Verdict {
    let facts = Facts::of(view);
    let found = headers::check(view, &facts).or_else(|| maintenance::check(view.ops(), &facts));
    found.map_or(Verdict::Valid, |witness| {
        Verdict::Invalid(Box::new(witness))
    })
}
