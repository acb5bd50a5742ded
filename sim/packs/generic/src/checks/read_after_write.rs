//! The `read-after-write` checker: a read reflects every write that completed before it began.
//!
//! Unlike linearizability, this lets reads disagree on a write that is in progress, or whose outcome
//! is unknown.

use super::calls::{Access, Object, any_request, calls, objects, violation, worst};
use crate::{
    response::{Response, show},
    spec::Guarantee,
};
use squall_collections::{Collect, DynSort};
use squall_judge::{Checker, Sink, Verdict};
use std::collections::{BTreeMap, BTreeSet};

pub(super) const CHECKER: Checker = Checker {
    name: "read-after-write",
    about: "with `consistency: read-after-write`, a read reflects every write that was \
            acknowledged before it began",
    client_side: true,
    prefix: true,
    applies: &|view| any_request(view, |op| op.guarantee == Guarantee::ReadAfterWrite),
    check: &|view| {
        let (objects, sink) = (objects(&calls(view)), Sink::of(view));
        let own = objects
            .iter()
            .filter(|it| it.guarantee == Guarantee::ReadAfterWrite);
        worst(own.filter_map(|it| sink.offer(it.workload.definition().missed_write?(it)?)))
    },
};

/// Returns the first violation that `check` finds in a read. It also gets the writes that completed
/// before that read began, in the order of their acknowledgements. Each list extends the one before.
fn first_violation<'v>(
    object: &Object<'v>,
    mut check: impl FnMut(&Access<'v>, &[&Access<'v>]) -> Option<Verdict>,
) -> Option<Verdict> {
    let mut writes = object.acknowledged();
    writes.dyn_sort_by_key(|write| write.call.op.ended_at);
    object.reads().find_map(|read| {
        let count = writes.partition_point(|it| it.call.op.ended_at < read.call.op.invoked_at);
        check(read, &writes[..count])
    })
}

fn stale(write: &Access<'_>, read: &Access<'_>, found: &str) -> Verdict {
    let (write, read) = (write.call, read.call);
    let summary = format!(
        "{write} was acknowledged at {}, but {read} began after that and returned {found}",
        write.ended()
    );
    violation("stale-read", summary, &[write, read])
}

/// A read must return a value whose write had not ended when the newest completed write began.
pub(crate) fn of_register(register: &Object<'_>) -> Option<Verdict> {
    // A delete stores the empty value.
    let mut sources: BTreeMap<&str, Vec<&Access<'_>>> = BTreeMap::new();
    for write in register.writes().filter(|it| it.call.may_have_applied()) {
        sources.entry(write.value).or_default().push(write);
    }
    let (mut newest, mut known) = (None::<Access<'_>>, 0);
    first_violation(register, |read, completed| {
        let added = completed[known..].iter().map(|it| **it);
        newest = added.chain(newest).max_by_key(|it| it.call.op.invoked_at);
        known = completed.len();
        let (newest, value) = (newest?, read.observed.first());
        let sources = match value {
            // `known-values` reports a value that was never written.
            Some(value) => sources.get(value.as_str())?,
            None => sources.get("").map_or(&[][..], Vec::as_slice),
        };
        let is_current = |source: &&Access<'_>| {
            source.call.op.invoked_at < read.call.op.ended_at
                && source.call.op.ended_at > newest.call.op.invoked_at
        };
        (!sources.iter().any(is_current)).then(|| {
            let older = |it: &String| format!("the older value {}", show(it));
            stale(&newest, read, &value.map_or("no value".to_string(), older))
        })
    })
}

pub(crate) fn of_set(set: &Object<'_>) -> Option<Verdict> {
    first_violation(set, |read, completed| {
        let members: BTreeSet<&str> = read.observed.iter().map(String::as_str).collect_set();
        let missing = completed.iter().find(|it| !members.contains(it.value))?;
        Some(stale(missing, read, "a set without it"))
    })
}

pub(crate) fn of_counter(counter: &Object<'_>) -> Option<Verdict> {
    first_violation(counter, |read, completed| {
        let (least, last) = (completed.len(), completed.last()?);
        match read.call.response? {
            Response::Count(count) if *count < least as i64 => Some(stale(
                last,
                read,
                &format!("{count} instead of at least {least}"),
            )),
            _ => None,
        }
    })
}
