//! The `kv-api` checker: every field of a KV response is what etcd's API specifies.
//!
//! It checks the operations of `requests: all` ([`Op::Kv`]), which have keys of their own. It needs
//! no search, because each response names its revision:
//!
//! 1. `headers` checks the order of revisions and terms in real time, and the ids in each header.
//! 2. `replay` executes the requests in revision order, and compares each response with the result.
//! 3. `rejections` checks that each rejection was right at some revision between the request and
//!    its response.
//!
//! A revision that no response reports may belong to a write with an unknown outcome, or to the end
//! of a lease. The keys that such a revision may have changed are *unknown*, unless a response shows
//! their state. Results that depend on an unknown key are checked only in part, until a later
//! response reveals the key. This can hide a violation, but never causes a false one.

mod context;
mod execution;
mod headers;
mod range;
mod rejections;
mod replay;
mod sightings;
#[cfg(test)]
mod tests;
mod timeline;

use crate::checks::{Checker, Verdict, Witness, applies, check_each_shard};
use crate::ops::{CompletedOp, Op, OpEnd, OpId, View};
use context::Context;
use squall_collections::DynSort;

pub(crate) const CHECKER: Checker = Checker {
    name: "kv-api",
    client_side: true,
    prefix: true,
    about: "with `requests: all`, every field of a KV response is right, and exactly the invalid \
        requests are rejected",
    applies: &|view| {
        applies(view, |view| {
            view.requests().any(|op| matches!(op, Op::Kv(_)))
        })
    },
    check: &|view| check_each_shard(view, check),
};

/// The result of one part of the checker.
type Checked = Result<(), Box<Witness>>;

/// Builds the witness of a violation by `op`. `others` are the operations that contradict it.
fn violation(kind: &'static str, op: &CompletedOp, others: &[OpId], problem: &str) -> Box<Witness> {
    let mut details = vec![format!("{} is {}", op.id, op.ask)];
    details.extend(
        op.output()
            .map(|output| format!("its response is {output}")),
    );
    let mut ops = [others, &[op.id]].concat();
    ops.dyn_sort();
    ops.dedup();
    Box::new(Witness {
        kind,
        summary: format!("{}'s {} ({}) {problem}", op.client, op.id, op.ask.verb()),
        details,
        at: match op.end {
            OpEnd::Ok(at, _) | OpEnd::Fail(at) => at,
            OpEnd::Open => op.invoked,
        },
        ops,
        hosts: Default::default(),
        surviving: vec![],
        blame: None,
    })
}

fn check(view: &View<'_>) -> Verdict {
    let context = Context::of(view);
    if context.calls.is_empty() {
        return Verdict::Valid;
    }
    if let Some(op) = context.interfering_write() {
        return Verdict::Unknown(format!(
            "{} ({}) writes keys that `requests: all` reserves; use other keys",
            op.id, op.ask
        ));
    }
    let checked = headers::check(&context)
        .and_then(|()| replay::check(&context))
        .and_then(|timeline| rejections::check(&context, &timeline));
    checked.map_or_else(Verdict::Invalid, |()| Verdict::Valid)
}
