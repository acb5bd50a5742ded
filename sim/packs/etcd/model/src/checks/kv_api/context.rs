//! Facts from the history about the order of requests, and about leases, compactions and terms.

use crate::checks::writes;
use crate::ops::{
    COMPACTED, ClientId, CompletedOp, EntryKind, LEASE_NOT_FOUND, LeaseOp, LeaseOutput, NodeId,
    Observation, Op, OpEnd, OpId, Output, Role, SimTime, View,
    kv::{KeyRange, KvRequest, KvResponse},
};
use squall_collections::{Collect, DynSort, Lookup};
use std::{collections::BTreeSet, time::Duration};

/// An [`Op::Kv`] operation.
pub(super) struct Call<'h> {
    pub(super) op: &'h CompletedOp,
    pub(super) request: &'h KvRequest,
    pub(super) response: Option<&'h KvResponse>,
    /// The node that the client had selected when the response arrived, if the history records it.
    pub(super) node: Option<NodeId>,
    /// The status, if the server rejected the request as wrong rather than being unable to serve it.
    pub(super) rejected_with: Option<&'h str>,
}

/// A number that only grows, such as the highest revision that clients have observed.
pub(super) struct Highest<T> {
    /// The position at which each increase happened, with the new number and its source.
    steps: Vec<(usize, i64, T)>,
}

impl<T: Copy> Highest<T> {
    pub(super) fn of(values: impl IntoIterator<Item = (usize, i64, T)>) -> Highest<T> {
        let mut steps: Vec<_> = values.into_iter().collect();
        steps.dyn_sort_by_key(|(at, ..)| *at);
        steps.dedup_by(|next, kept| next.1 <= kept.1);
        Highest { steps }
    }

    /// Returns the highest number before position `at`, and its source.
    pub(super) fn before(&self, at: usize) -> Option<(i64, T)> {
        let count = self.steps.partition_point(|(when, ..)| *when < at);
        self.steps[..count]
            .last()
            .map(|(_, value, source)| (*value, *source))
    }
}

/// The known bounds on the lifetime of a granted lease.
struct Lease {
    /// The time before which the lease has neither expired nor been revoked.
    alive_until: SimTime,
    /// The history index of the first response that confirmed its end.
    ended_at: usize,
}

/// The facts that the parts of the checker share. Positions are history indexes.
pub(super) struct Context<'h> {
    pub(super) ops: &'h [CompletedOp],
    pub(super) calls: Vec<Call<'h>>,
    /// Whether the history is of one shard, whose revisions and terms come from several Raft groups.
    pub(super) is_shard: bool,
    /// The highest revision in a response.
    revisions: Highest<OpId>,
    /// The position of each linearizable request, with the lowest revision from there on.
    later_revisions: Vec<(usize, i64)>,
    /// The highest compaction that was acknowledged.
    compactions: Highest<OpId>,
    /// The highest compaction, positioned by the header revision of its acknowledgement.
    compactions_by_revision: Highest<OpId>,
    /// The highest compaction that a node reported. Only the built-in cluster reports them.
    pub(super) reported_compactions: Highest<()>,
    /// The highest term that a node reported.
    pub(super) terms: Highest<()>,
    /// The highest term in which a node became leader.
    pub(super) leader_terms: Highest<()>,
    leases: Lookup<i64, Lease>,
}

/// Returns the revision in the response to a request of the KV service.
pub(super) fn kv_revision(op: &CompletedOp) -> Option<i64> {
    let is_kv = op.ask.is_scriptable() || matches!(op.ask, Op::Kv(_));
    op.position
        .filter(|_| is_kv)
        .map(|revision| revision as i64)
}

/// Returns whether `op` is a KV request that must see every write that completed before it.
pub(super) fn is_linearizable(op: &CompletedOp) -> bool {
    match &op.ask {
        Op::Kv(request) => !request.is_serializable(),
        other => other.is_kv(),
    }
}

/// Returns the revision that `op` compacted successfully.
pub(super) fn compaction(op: &CompletedOp) -> Option<i64> {
    op.output()?;
    match &op.ask {
        Op::Compact { revision } => Some(*revision as i64),
        Op::Kv(request) => match **request {
            KvRequest::Compact { revision, .. } => Some(revision),
            _ => None,
        },
        _ => None,
    }
}

impl<'h> Context<'h> {
    pub(super) fn of(view: &'h View<'_>) -> Context<'h> {
        let ops = view.ops();
        let mut failures: Lookup<OpId, (&str, &str)> = Lookup::default();
        let (mut reported, mut terms, mut leader_terms) = (vec![], vec![], vec![]);
        let mut targets: Lookup<ClientId, Vec<(usize, NodeId)>> = Lookup::default();
        let mut clocks_jump = false;
        for (at, entry) in view.entries() {
            match &entry.what {
                EntryKind::Asks { client, node } => {
                    targets.entry(*client).or_default().push((at, *node))
                }
                EntryKind::Fail { op, code, why } => {
                    _ = failures.insert(*op, (&**code, why.as_str()))
                }
                EntryKind::Node {
                    saw: observation, ..
                } => match observation {
                    Observation::Forgot { before } => reported.push((at, *before as i64, ())),
                    Observation::Role { term, role, .. } => {
                        terms.push((at, *term as i64, ()));
                        if *role == Role::Leader {
                            leader_terms.push((at, *term as i64, ()));
                        }
                    }
                    Observation::ClockBound { leapt, .. } => clocks_jump |= *leapt > 0,
                    _ => {}
                },
                _ => {}
            }
        }
        let call = |op: &'h CompletedOp| {
            let Op::Kv(request) = &op.ask else {
                return None;
            };
            let response = match op.output() {
                Some(Output::Kv { response, .. }) => Some(&**response),
                _ => None,
            };
            let codes = [
                "invalid-argument",
                "out-of-range",
                "not-found",
                "unimplemented",
                COMPACTED,
                LEASE_NOT_FOUND,
            ];
            let failure = failures
                .get(&op.id)
                .filter(|(code, _)| codes.contains(code));
            let targets = targets.get(&op.client).map_or(&[][..], Vec::as_slice);
            let target = targets[..targets.partition_point(|(at, _)| *at < op.ended_at)].last();
            Some(Call {
                op,
                node: target.map(|(_, node)| *node),
                request,
                response,
                rejected_with: failure.map(|(_, status)| *status),
            })
        };
        let linearizable = ops.iter().filter(|op| is_linearizable(op));
        let mut later_revisions: Vec<(usize, i64)> = linearizable
            .filter_map(|op| Some((op.invoked_at, kv_revision(op)?)))
            .collect();
        for i in (1..later_revisions.len()).rev() {
            later_revisions[i - 1].1 = later_revisions[i - 1].1.min(later_revisions[i].1);
        }
        let compactions = || ops.iter().filter_map(|op| Some((op, compaction(op)?)));
        Context {
            ops,
            calls: ops.iter().filter_map(call).collect(),
            is_shard: view.is_shard(),
            revisions: Highest::of(
                ops.iter()
                    .filter_map(|op| Some((op.ended_at, kv_revision(op)?, op.id))),
            ),
            later_revisions,
            compactions: Highest::of(compactions().map(|(op, floor)| (op.ended_at, floor, op.id))),
            compactions_by_revision: Highest::of(
                compactions().filter_map(|(op, floor)| Some((op.position? as usize, floor, op.id))),
            ),
            reported_compactions: Highest::of(reported),
            terms: Highest::of(terms),
            leader_terms: Highest::of(leader_terms),
            leases: leases(ops, clocks_jump, |op| {
                failures
                    .get(&op)
                    .is_some_and(|(code, _)| *code == LEASE_NOT_FOUND)
            }),
        }
    }

    /// Returns a write by another kind of operation to a key that the calls access.
    pub(super) fn interfering_write(&self) -> Option<&'h CompletedOp> {
        let ranges = self.calls.iter().flat_map(|call| call.request.key_ranges());
        let ranges: BTreeSet<(String, String)> =
            ranges.map(|range| (range.key, range.end)).collect_set();
        let ranges: Vec<_> = ranges
            .into_iter()
            .map(|(key, end)| KeyRange { key, end })
            .collect();
        let mut checked = BTreeSet::new();
        let mut others = self.ops.iter().filter(|op| !matches!(op.ask, Op::Kv(_)));
        others.find(|op| {
            let deleted = writes::acknowledged(op).into_iter().map(|(key, _)| key);
            let written = writes::possible(op).into_iter().map(|(key, _)| key);
            deleted.chain(written).any(|key| {
                checked.insert(key.clone()) && ranges.iter().any(|range| range.contains(&key))
            })
        })
    }

    /// Returns whether the nodes are known to be those of the built-in cluster.
    pub(super) fn is_built_in(&self) -> bool {
        self.reported_compactions.before(usize::MAX).is_some()
    }

    /// Returns the highest revision in a response before `op` was invoked, and that response's
    /// operation.
    pub(super) fn revision_before(&self, op: &CompletedOp) -> Option<(i64, OpId)> {
        self.revisions.before(op.invoked_at)
    }

    /// Returns an upper bound for the store's revision when `op` ended, if a later request gives one.
    pub(super) fn revision_after(&self, op: &CompletedOp) -> Option<i64> {
        let first = self
            .later_revisions
            .partition_point(|(at, _)| *at < op.ended_at);
        self.later_revisions
            .get(first)
            .map(|(_, revision)| *revision)
    }

    /// Returns the highest compaction that had certainly happened when the server executed `op` on
    /// the store at `revision`, and the operation that requested it.
    pub(super) fn compaction_before(&self, op: &CompletedOp, revision: i64) -> Option<(i64, OpId)> {
        let in_time = self
            .compactions
            .before(op.invoked_at)
            .filter(|_| is_linearizable(op));
        in_time.max(
            self.compactions_by_revision
                .before(usize::try_from(revision).unwrap_or(0)),
        )
    }

    /// Returns whether `lease` certainly did not exist while `op` ran.
    pub(super) fn lease_is_gone(&self, lease: i64, op: &CompletedOp) -> bool {
        lease != 0
            && self
                .leases
                .get(&lease)
                .is_none_or(|lease| lease.ended_at < op.invoked_at)
    }

    /// Returns whether `lease` may have been missing at some time before `op` ended.
    pub(super) fn lease_may_be_gone(&self, lease: i64, op: &CompletedOp) -> bool {
        let (OpEnd::Ok(end, _) | OpEnd::Fail(end)) = op.end else {
            return lease != 0;
        };
        lease != 0
            && self
                .leases
                .get(&lease)
                .is_none_or(|lease| lease.alive_until <= end)
    }
}

/// Collects the granted leases. `not_found` returns whether an operation failed because its lease
/// did not exist.
fn leases(
    ops: &[CompletedOp],
    clocks_jump: bool,
    not_found: impl Fn(OpId) -> bool,
) -> Lookup<i64, Lease> {
    let mut leases: Lookup<i64, Lease> = Lookup::default();
    for op in ops {
        match (&op.ask, op.output()) {
            (_, Some(Output::Lease(LeaseOutput::Granted { lease, ttl }))) => {
                let guaranteed =
                    Duration::from_secs(if clocks_jump { 0 } else { (*ttl).min(3_600) });
                leases.insert(
                    lease.0,
                    Lease {
                        alive_until: op.invoked + guaranteed,
                        ended_at: usize::MAX,
                    },
                );
            }
            (Op::Lease(LeaseOp::Revoke { lease }), output) => {
                let Some(lease) = leases.get_mut(&lease.0) else {
                    continue;
                };
                lease.alive_until = lease.alive_until.min(op.invoked);
                if output.is_some() || not_found(op.id) {
                    lease.ended_at = lease.ended_at.min(op.ended_at);
                }
            }
            _ => {}
        }
    }
    leases
}
