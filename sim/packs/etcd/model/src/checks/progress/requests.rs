//! The parts of the service whose requests do not block: the reads and writes of each shard, each kind
//! of lease request, and the opening of sessions.

use super::Part;
use crate::ops::{EntryKind, LeaseOp, Observation, Op, OpEnd, OpId, SimTime, View, only_shard};
use squall_collections::Lookup;
use squall_judge::{Demand, is_rejection};
use std::collections::BTreeMap;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Service {
    /// The shard is `None` if the cluster has only one.
    Keys {
        shard: Option<u64>,
        writes: bool,
    },
    /// The requests of this description.
    Leases(&'static str),
    Sessions,
}

/// Returns the service that `request` needs, or `None` if its success shows nothing.
fn service_of(request: &Op, is_sharded: bool) -> Option<Service> {
    Some(match request {
        Op::Once {
            new_session: true, ..
        } => Service::Sessions,
        Op::Lease(LeaseOp::Grant { .. }) => Service::Leases("grant of a lease"),
        Op::Lease(LeaseOp::KeepAlive { .. }) => Service::Leases("renewal of a lease"),
        Op::Lease(LeaseOp::Revoke { .. }) => Service::Leases("revocation of a lease"),
        Op::Lease(LeaseOp::TimeLeft { .. }) => Service::Leases("query of a lease"),
        Op::Lease(LeaseOp::Attach { .. }) => Service::Leases("put with a lease"),
        // A call may be abandoned, and a node without a quorum can serve serializable reads.
        Op::Call(_) => return None,
        _ if !request.max_duration().is_zero() => return None,
        _ if !request.may_write() && !request.is_kv() => return None,
        Op::Compact { .. } | Op::Member(_) => return None,
        _ => Service::Keys {
            shard: if is_sharded {
                Some(only_shard(request)?)
            } else {
                None
            },
            writes: request.may_write(),
        },
    })
}

/// Returns the time and the code of each definite failure.
pub(super) fn failures<'h>(view: &View<'h>) -> Lookup<OpId, (SimTime, &'h str)> {
    let failures = view.entries().filter_map(|(_, entry)| match &entry.what {
        EntryKind::Fail { op, code, .. } => Some((*op, (entry.t, &**code))),
        _ => None,
    });
    failures.collect()
}

pub(super) fn parts(view: &View<'_>) -> impl Iterator<Item = Part> + use<> {
    let is_sharded = (view.observations()).any(|(.., it)| matches!(it, Observation::Group { .. }));
    let (failures, mut demands) = (failures(view), BTreeMap::<Service, Demand>::new());
    // The view's own operations are rewritten for the model of keys.
    for op in (**view).ops() {
        let is_rejected = (failures.get(&op.id))
            .is_some_and(|(at, code)| is_rejection(code, at.since(op.invoked)));
        let Some(service) = service_of(&op.ask, is_sharded) else {
            continue;
        };
        let demand = demands.entry(service).or_default();
        match op.end {
            OpEnd::Ok(at, _) => demand.served.push(at),
            // Only the leader knows that a lease has ended.
            OpEnd::Fail(at) if is_rejected && matches!(service, Service::Leases(_)) => {
                demand.served.push(at);
            }
            _ if is_rejected => continue,
            _ => {}
        }
        demand.requests.push((op.id, op.invoked));
    }
    demands.into_iter().map(|(service, demand)| {
        let (kind, requests) = match service {
            Service::Keys { shard, writes } => {
                let verb = if writes { "write" } else { "read" };
                let of = shard.map_or("a key".to_string(), |shard| format!("shard {shard}"));
                ("stuck-keys", format!("{verb} of {of}"))
            }
            Service::Leases(requests) => ("stuck-leases", requests.to_string()),
            Service::Sessions => ("stuck-sessions", "request in a new session".to_string()),
        };
        Part {
            kind,
            outage: format!("No {requests} succeeded"),
            demand: Demand {
                must_be_steady: true,
                ..demand
            },
        }
    })
}
