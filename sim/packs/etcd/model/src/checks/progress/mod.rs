//! The `quorum-progress` checker: a connected quorum serves every shard and every service.
//!
//! `quorum-writes` is satisfied by any successful write. This checker applies the same bound and the
//! same evidence to each part of the service on its own, so one stuck shard or lock cannot hide among
//! the others. It leaves an outage of all writes to `quorum-writes`.

mod locks;
mod requests;
#[cfg(test)]
mod tests;

use super::{Checker, Verdict, Witness, applies, lease, watch};
use crate::ops::{View, format_duration};
use squall_history::OpEnd;
use squall_judge::{Demand, Outage, Quorums};
use std::time::Duration;

pub(crate) const CHECKER: Checker = Checker {
    name: "quorum-progress",
    client_side: false,
    prefix: true,
    about: "within `quorum_writes.within`, a connected quorum serves every shard, and its leases, \
            locks, elections, sessions and watches make progress",
    applies: &|view| {
        Quorums::any_is_due(view) && Quorums::has_targets(view) && applies(view, |_| true)
    },
    check: &check,
};

/// A part of the service that must make progress.
struct Part {
    /// The kind of the violation if it does not.
    kind: &'static str,
    /// The start of a sentence that describes its outage.
    outage: String,
    demand: Demand,
}

/// Returns the time that a lease may last after its last renewal. A leader adds a tenth to the TTL,
/// and a transfer of the leadership restarts it.
fn longest_life(ttl: Duration) -> Duration {
    ttl * 22 / 10
}

fn check(view: &squall_history::View<'_>) -> Verdict {
    let quorums = Quorums::of(view);
    let (mut parts, mut overdue) = (vec![], None);
    View::with_typed(view, |view| {
        parts.extend(requests::parts(view));
        parts.extend(locks::parts(view));
        overdue = find_overdue_lease(view, &quorums);
    });
    let longest = quorums.periods().iter().map(|it| it.bound).max();
    View::find_in_shards(view, |view, shard| {
        let of_shard = shard.map_or(String::new(), |shard| format!(" of shard {shard}"));
        parts.push(Part {
            kind: "stuck-watches",
            outage: format!("No watch delivered a new change{of_shard}"),
            demand: watch::demand(view, 2 * longest.unwrap_or_default()),
        });
        None::<()>
    });
    let outages = parts.iter().filter_map(|part| {
        let outage = quorums.find_outage(&part.demand)?;
        (!is_total(view, &outage)).then(|| outage.witness(part.kind, &part.outage))
    });
    let first = outages.chain(overdue).min_by_key(|witness| witness.at);
    first.map_or(Verdict::Valid, Verdict::from)
}

/// Returns whether clients tried to write during `outage`, and no write succeeded after its first second.
fn is_total(view: &squall_history::View<'_>, outage: &Outage<'_>) -> bool {
    let (start, end) = outage.times();
    let times = start + Duration::from_secs(1)..=end;
    let mut writes = view.ops().iter().filter(|op| op.ask.is_plain_write());
    writes.clone().any(|op| times.contains(&op.invoked))
        && !writes.any(|op| matches!(op.end, OpEnd::Ok(at, _) if times.contains(&at)))
}

/// Returns the first lease that was still alive when the quorum had had the time to end it.
fn find_overdue_lease(view: &View<'_>, quorums: &Quorums) -> Option<Witness> {
    let overdue = lease::survivals(view).into_iter().filter_map(|it| {
        let mut periods = quorums.periods().iter();
        let period = periods.find(|period| (period.start..=period.end).contains(&it.invoked))?;
        let due = period.start.max(it.renewed) + period.bound + longest_life(it.ttl);
        if it.invoked <= due {
            return None;
        }
        let summary = format!(
            "{} found lease {} (TTL {}) or its key alive {} after its last possible renewal, \
             although {}.",
            it.found_by,
            it.lease,
            format_duration(it.ttl),
            format_duration(it.invoked.since(it.renewed)),
            period.describe()
        );
        let ops = vec![it.granted_by, it.found_by];
        let witness = Witness::new("stuck-expiry", it.returned, ops, summary);
        Some(witness.with_nodes(period.nodes.iter().copied()))
    });
    overdue.min_by_key(|witness| witness.at)
}
