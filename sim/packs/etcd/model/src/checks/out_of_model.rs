//! Accounts for store activity that the key-value specification does not model.
//!
//! Lease, lock and election operations, writes under a lock and [`Op::Kv`] consume revisions too.
//! If the response to such an operation reports a revision, that revision is treated as leaving the
//! modelled keys unchanged.
//!
//! A lease expiry, or such an operation with an unknown outcome, consumes a revision that no
//! response reports. So a bounded number of unreported revisions are also allowed to leave the
//! modelled keys unchanged, once the first operation that could cause one has been invoked. This
//! can hide a violation, but never causes a false one.

use super::private;
use crate::ops::{
    CompletedOp, KeyValue, LeaseId, LeaseOp, LeaseOutput, Op, OpEnd, Output, View, WaitQueueOp,
    WaitQueueOutput, call::PRIVATE_PREFIX, work_key,
};
use squall_collections::LookupSet;
use std::{
    borrow::Cow,
    collections::{BTreeMap, BTreeSet},
};

/// The keys and revisions used by leases, locks and elections, which the key-value specification
/// does not model.
#[derive(Clone, Default)]
pub(crate) struct OutOfModel {
    keys: BTreeSet<String>,
    prefixes: BTreeSet<String>,
    /// The revisions that lease, lock and election operations are known to have created, each
    /// mapped to the index of its operation.
    pub(crate) claims: BTreeMap<u64, usize>,
    /// The maximum number of revisions that leases, locks and elections may have consumed without
    /// any response reporting them.
    pub(crate) max_unclaimed: usize,
    /// The history index of the first invocation that may have consumed a revision that no response
    /// reports.
    pub(crate) first_invoked_at: usize,
}

impl OutOfModel {
    /// Collects the keys and revisions that leases, locks and elections use in `view`. If the view
    /// is of a single shard, also allows other shards to consume any number of revisions.
    pub(crate) fn in_view(view: &View<'_>) -> OutOfModel {
        let all = OutOfModel::of(view.ops());
        // Other shards can consume any number of revisions.
        if view.is_shard() {
            OutOfModel {
                max_unclaimed: usize::MAX / 2,
                first_invoked_at: 0,
                ..all
            }
        } else {
            all
        }
    }

    pub(crate) fn of(ops: &[CompletedOp]) -> OutOfModel {
        let mut out_of_model = OutOfModel {
            first_invoked_at: usize::MAX,
            ..OutOfModel::default()
        };
        let mut used: LookupSet<LeaseId> = LookupSet::default();
        for (at, op) in ops.iter().enumerate() {
            match &op.ask {
                Op::Lease(LeaseOp::Attach { key, .. }) => _ = out_of_model.keys.insert(key.clone()),
                Op::Call(_) if op.ask.private_call().is_some() => {
                    out_of_model.prefixes.insert(PRIVATE_PREFIX.to_string());
                }
                Op::Line(request) => {
                    out_of_model.keys.insert(work_key(request.name()));
                    out_of_model.prefixes.insert(format!("{}/", request.name()));
                }
                Op::Kv(request) => out_of_model
                    .keys
                    .extend(request.puts().map(|put| put.key.clone())),
                _ => {}
            }
            let failed = matches!(op.end, OpEnd::Fail(_));
            let open = op.end == OpEnd::Open;
            let unclaimed = match &op.ask {
                // The end of a lease consumes one revision to delete its keys.
                Op::Lease(LeaseOp::Attach { lease, .. }) if !failed => {
                    usize::from(used.insert(*lease)) + usize::from(open)
                }
                // The server may create the queue entry, update it and delete it again.
                Op::Line(WaitQueueOp::Acquire { lease, .. }) => {
                    usize::from(used.insert(*lease)) + if op.output().is_some() { 1 } else { 3 }
                }
                Op::Line(WaitQueueOp::Work { .. } | WaitQueueOp::Proclaim { .. }) if open => 1,
                Op::Line(WaitQueueOp::Release { .. }) if !failed => 1,
                Op::Kv(request) if !failed => {
                    let new_leases = request
                        .leases()
                        .filter(|lease| used.insert(LeaseId(*lease)));
                    new_leases.count() + usize::from(open && request.may_write())
                }
                Op::Call(_) if !failed => private::max_unreported_revisions(op),
                _ => 0,
            };
            if unclaimed > 0 {
                out_of_model.max_unclaimed += unclaimed;
                out_of_model.first_invoked_at = out_of_model.first_invoked_at.min(op.invoked_at);
            }
            let claim = match op.output() {
                Some(Output::Lease(LeaseOutput::Attached)) => op.position,
                Some(Output::Line(WaitQueueOutput::Held { place })) => Some(place.token),
                Some(Output::Line(
                    WaitQueueOutput::Worked { yes: true } | WaitQueueOutput::Proclaimed,
                )) => op.position,
                Some(Output::Kv { response, .. }) => op.position.filter(
                    |_| matches!(&op.ask, Op::Kv(request) if response.created_revision(request)),
                ),
                Some(Output::Reply(_)) => private::created_revision(op),
                _ => None,
            };
            // A repeated acquire returns the same ticket, so it claims the same revision.
            out_of_model
                .claims
                .extend(claim.map(|revision| (revision, at)));
        }
        out_of_model
    }

    /// Returns whether `key` is attached to a lease or is used by a lock or an election.
    pub(crate) fn contains_key(&self, key: &str) -> bool {
        self.keys.contains(key)
            || self
                .prefixes
                .iter()
                .any(|prefix| key.starts_with(prefix.as_str()))
    }

    fn is_modelled(&self, op: &CompletedOp) -> bool {
        let is_empty = self.keys.is_empty() && self.prefixes.is_empty();
        op.ask.is_kv() && (is_empty || !op.ask.keys().iter().any(|key| self.contains_key(key)))
    }

    /// Returns whether the key-value specification covers any of `ops`.
    pub(crate) fn has_modelled_ops(&self, ops: &[CompletedOp]) -> bool {
        ops.iter().any(|op| self.is_modelled(op))
    }

    /// Returns the operations that the key-value specification covers. Keys used by leases, locks
    /// and elections are removed from the results of range reads.
    pub(crate) fn modelled_ops<'o>(&self, ops: &'o [CompletedOp]) -> Cow<'o, [CompletedOp]> {
        if self.keys.is_empty() && self.prefixes.is_empty() && ops.iter().all(|op| op.ask.is_kv()) {
            return Cow::Borrowed(ops);
        }
        let clean = |op: &CompletedOp| {
            let mut op = op.clone();
            if let OpEnd::Ok(_, Output::Ranged { kvs }) = &mut op.end {
                kvs.retain(|KeyValue { key, .. }| !self.contains_key(key));
            }
            op
        };
        ops.iter()
            .filter(|op| self.is_modelled(op))
            .map(clean)
            .collect()
    }
}
