//! The progress of locks and elections: if no live client can have one, a waiting client gets it.
//!
//! A client that has acquired a lock may keep it for any time. One whose wait has failed may still be
//! at the head of the queue, and learns that only when it tries again. Both are excuses for as long as
//! the client lives. After that, its lease must end.

use super::{Part, longest_life, requests::failures};
use crate::ops::{
    CompletedOp, EntryKind, LeaseId, LeaseOp, LeaseOutput, Op, OpEnd, OpId, Output, SimTime, View,
    WaitQueueKind, WaitQueueOp,
};
use squall_collections::Lookup;
use squall_judge::{Demand, Excuse, is_rejection};
use std::{collections::BTreeMap, time::Duration};

/// The time within which a client that tries again counts as having waited all along.
const RETRY_WITHIN: Duration = Duration::from_secs(1);

/// The queue entry that a lease may have.
struct Entry<'h> {
    name: &'h str,
    /// The time in which the entry may block others without its client waiting for it.
    excuse: Excuse,
}

pub(super) fn parts(view: &View<'_>) -> Vec<Part> {
    let failures = failures(view);
    let ends = view.entries().filter_map(|(_, entry)| match entry.what {
        EntryKind::Fail { op, .. } | EntryKind::Info { op, .. } => Some((op, entry.t)),
        _ => None,
    });
    let ends: Lookup<OpId, SimTime> = ends.collect();
    let never = SimTime(u64::MAX);
    let end_of = |op: &CompletedOp| ends.get(&op.id).copied().unwrap_or(never);
    let mut queues: BTreeMap<&str, (WaitQueueKind, Demand)> = BTreeMap::new();
    let mut entries: BTreeMap<LeaseId, Entry<'_>> = BTreeMap::new();
    let (mut ttls, mut excuses) = (Lookup::default(), vec![]);
    let mut close = |entry: Option<Entry<'_>>, until: SimTime| {
        let entry = entry.filter(|it| it.excuse.from < until);
        excuses.extend(entry.map(|it| (it.name.to_string(), Excuse { until, ..it.excuse })));
    };
    for op in view.ops() {
        match (&op.ask, &op.end) {
            (_, OpEnd::Ok(_, Output::Lease(LeaseOutput::Granted { lease, ttl }))) => {
                ttls.insert(*lease, Duration::from_secs(*ttl));
            }
            // The client stops its renewals before it sends the request.
            (Op::Lease(LeaseOp::Revoke { lease }), _) => close(entries.remove(lease), op.invoked),
            (Op::Line(WaitQueueOp::Release { place, .. }), OpEnd::Ok(at, _)) => {
                close(entries.remove(&place.lease), *at);
            }
            (
                Op::Line(WaitQueueOp::Acquire {
                    kind, name, lease, ..
                }),
                end,
            ) => {
                let (_, demand) = queues.entry(name).or_insert((*kind, Demand::default()));
                let ttl = ttls.get(lease).copied().unwrap_or_default();
                demand.grace = demand.grace.max(longest_life(ttl));
                let is_rejected = (failures.get(&op.id))
                    .is_some_and(|(at, code)| is_rejection(code, at.since(op.invoked)));
                demand
                    .requests
                    .extend((!is_rejected).then_some((op.id, op.invoked)));
                let from = match end {
                    OpEnd::Ok(at, _) => {
                        demand.served.push(*at);
                        *at
                    }
                    _ => SimTime(end_of(op).0.saturating_add(RETRY_WITHIN.as_nanos() as u64)),
                };
                let excuse = Excuse {
                    from,
                    until: never,
                    client: Some(op.client),
                };
                close(entries.insert(*lease, Entry { name, excuse }), op.invoked);
            }
            _ => {}
        }
    }
    entries
        .into_values()
        .for_each(|entry| close(Some(entry), never));
    let part = |(name, (kind, demand)): (&str, (WaitQueueKind, Demand))| {
        let own = excuses.iter().filter(|(queue, _)| queue == name);
        let (kind, outage) = match kind {
            WaitQueueKind::Lock => ("stuck-lock", format!("No client held the lock {name}")),
            WaitQueueKind::Election => ("stuck-election", format!("No client led {name}")),
        };
        let demand = Demand {
            excuses: own.map(|(_, excuse)| *excuse).collect(),
            is_queue: true,
            must_be_steady: true,
            ..demand
        };
        Part {
            kind,
            outage,
            demand,
        }
    };
    queues.into_iter().map(part).collect()
}
