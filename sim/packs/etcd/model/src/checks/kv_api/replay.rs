//! Replays the successful requests in revision order.

use super::{
    context::{Call, Context, kv_revision},
    execution::Execution,
    sightings::Sightings,
    timeline::{State, Timeline},
    violation,
};
use crate::checks::{Witness, writes};
use crate::ops::{
    Op, OpEnd, OpId, Output,
    kv::{KvRequest, KvResponse, PutRequest},
};
use squall_collections::{Collect, Lookup};
use std::{
    collections::{BTreeMap, BTreeSet},
    ops::RangeInclusive,
};

/// A valid write with an unknown outcome.
struct PendingWrite<'h> {
    id: OpId,
    /// The revisions at which it may have taken effect.
    revisions: RangeInclusive<i64>,
    request: &'h KvRequest,
    puts: Vec<&'h PutRequest>,
    /// The keys that it may delete.
    deletes: Vec<String>,
}

/// The successful requests whose responses report one revision.
#[derive(Default)]
struct Revision<'c> {
    write: Option<(&'c Call<'c>, &'c KvResponse)>,
    reads: Vec<(&'c Call<'c>, &'c KvResponse)>,
}

/// Checks every response, and returns the states that the keys went through.
pub(super) fn check(context: &Context<'_>) -> Result<Timeline, Box<Witness>> {
    let puts = || context.calls.iter().flat_map(|call| call.request.puts());
    let mut timeline = Timeline::new(puts().map(|put| put.key.as_str()));
    let sightings = Sightings::of(&context.calls);
    let pending = pending_writes(context, &timeline, &sightings);
    let foreign = foreign_revisions(context, &timeline);
    let mut revisions = group_by_revision(context, &foreign)?;

    // In a sequence of revisions that nothing refers to, all have the same possible effects, so it
    // is enough to visit the first.
    let seen = sightings
        .all()
        .flat_map(|(kv, last)| [kv.mod_revision, last]);
    let bounds = pending.iter().map(|write| *write.revisions.start());
    let reported = context.ops.iter().filter_map(kv_revision);
    for revision in seen
        .chain(bounds)
        .chain(reported)
        .chain(foreign.keys().copied())
        .chain([1])
    {
        revisions.entry(revision).or_default();
        revisions.entry(revision.saturating_add(1)).or_default();
    }
    for (&revision, Revision { write, reads }) in &revisions {
        if write.is_none() && !foreign.contains_key(&revision) {
            apply_unreported(&mut timeline, revision, &pending, &sightings);
        }
        for (call, response) in write.iter().chain(reads) {
            let changes = Execution::run(context, &timeline, &sightings, call, response).map_err(
                |mismatch| violation(mismatch.kind, call.op, &mismatch.others, &mismatch.problem),
            )?;
            for (key, state) in changes {
                timeline.set(&key, revision, state, Some(call.op.id));
            }
        }
    }
    Ok(timeline)
}

/// Groups the successful requests by revision, and checks that each revision has one write.
fn group_by_revision<'c>(
    context: &'c Context<'c>,
    foreign: &BTreeMap<i64, OpId>,
) -> Result<BTreeMap<i64, Revision<'c>>, Box<Witness>> {
    let mut revisions: BTreeMap<i64, Revision<'c>> = BTreeMap::new();
    for call in &context.calls {
        let Some(response) = call.response else {
            continue;
        };
        let revision = response.header.revision;
        let group = revisions.entry(revision).or_default();
        if !response.created_revision(call.request) {
            group.reads.push((call, response));
            continue;
        }
        let other = group
            .write
            .replace((call, response))
            .map(|(other, _)| other.op.id);
        if let Some(other) = other.or(foreign.get(&revision).copied()) {
            let problem = format!(
                "wrote at revision {revision}, but {other} shows another write of that revision"
            );
            return Err(violation("shared-revision", call.op, &[other], &problem));
        }
    }
    Ok(revisions)
}

/// Returns the revisions that are known to have written other keys, each with the operation that
/// shows this.
fn foreign_revisions(context: &Context<'_>, timeline: &Timeline) -> BTreeMap<i64, OpId> {
    let own_keys: BTreeSet<&str> = timeline.keys().collect_set();
    let mut revisions = BTreeMap::new();
    for op in context.ops.iter().filter(|op| !matches!(op.ask, Op::Kv(_))) {
        if let Some(revision) = op.position.filter(|_| !writes::acknowledged(op).is_empty()) {
            revisions.insert(revision as i64, op.id);
        }
        let Some(Output::Ranged { kvs }) = op.output() else {
            continue;
        };
        for kv in kvs.iter().filter(|kv| !own_keys.contains(kv.key.as_str())) {
            if let Some(revision) = kv.revision {
                revisions.entry(revision as i64).or_insert(op.id);
            }
        }
    }
    revisions
}

fn pending_writes<'h>(
    context: &Context<'h>,
    timeline: &Timeline,
    sightings: &Sightings<'_>,
) -> Vec<PendingWrite<'h>> {
    let mut writers: Lookup<(&str, &str), usize> = Lookup::default();
    for put in context.calls.iter().flat_map(|call| call.request.puts()) {
        *writers.entry((&put.key, &put.value)).or_default() += 1;
    }
    let mut first_seen: Lookup<(&str, &str), i64> = Lookup::default();
    for (kv, _) in sightings.all() {
        first_seen
            .entry((&kv.key, &kv.value))
            .or_insert(kv.mod_revision);
    }
    let is_pending =
        |call: &&Call<'h>| call.op.end == OpEnd::Open && call.request.defects().is_empty();
    let pending = |call: &Call<'h>| {
        let puts: Vec<&PutRequest> = call.request.puts().collect();
        // A write has taken effect by the time that a value appears which only it contains.
        let appears = |put: &&PutRequest| {
            let pair = (put.key.as_str(), put.value.as_str());
            first_seen
                .get(&pair)
                .copied()
                .filter(|_| !put.ignore_value && writers.get(&pair) == Some(&1))
        };
        let first = context
            .revision_before(call.op)
            .map_or(1, |(revision, _)| revision)
            .saturating_add(1);
        let last = puts.iter().filter_map(appears).min().unwrap_or(i64::MAX);
        let deletes = call
            .request
            .deletes()
            .flat_map(|delete| timeline.keys_in(&delete.keys));
        PendingWrite {
            id: call.op.id,
            revisions: first..=last,
            request: call.request,
            puts,
            deletes: deletes.map(str::to_string).collect(),
        }
    };
    context
        .calls
        .iter()
        .filter(is_pending)
        .map(pending)
        .collect()
}

/// Applies a revision that no response reports. It belongs to a pending write, to the end of a
/// lease, or to a write of other keys.
fn apply_unreported(
    timeline: &mut Timeline,
    revision: i64,
    pending: &[PendingWrite<'_>],
    sightings: &Sightings<'_>,
) {
    let old = |key: &str| timeline.get(key, revision);
    let written: Vec<_> = timeline
        .keys()
        .filter_map(|key| sightings.written_at(key, revision))
        .collect();
    let explains = |write: &&PendingWrite<'_>| {
        write.revisions.contains(&revision)
            && written.iter().all(|kv| {
                write
                    .puts
                    .iter()
                    .any(|put| old(&kv.key).can_become(kv, put))
            })
    };
    let candidates: Vec<&PendingWrite<'_>> = pending.iter().filter(explains).collect();
    let may_change = |key: &&str| {
        let is_put = || {
            candidates
                .iter()
                .any(|write| write.puts.iter().any(|put| put.key == *key))
        };
        let is_deleted = || {
            candidates
                .iter()
                .any(|write| write.deletes.iter().any(|deleted| deleted == key))
        };
        let possible = match old(key) {
            State::Present(kv) => (kv.lease != 0 && written.is_empty()) || is_put() || is_deleted(),
            State::Absent => is_put(),
            State::Unknown => false,
        };
        possible && sightings.at(key, revision).is_none()
    };
    let unknown: Vec<String> = timeline
        .keys()
        .filter(may_change)
        .map(str::to_string)
        .collect();
    for key in unknown {
        timeline.set(&key, revision, State::Unknown, None);
    }
    // A state that no write explains is not adopted, so the response that shows it is reported.
    let Some(write) = candidates.first() else {
        return;
    };
    for kv in &written {
        timeline.set(
            &kv.key,
            revision,
            State::Present((*kv).clone()),
            Some(write.id),
        );
    }
    // A transaction is atomic, so one of its puts implies the others in the same branch.
    if let ([_], [kv, ..]) = (&candidates[..], &written[..]) {
        for put in puts_beside(write.request, &kv.key) {
            if let Some(kv) = timeline.get(&put.key, revision - 1).after(put, revision) {
                timeline.set(&put.key, revision, State::Present(kv), Some(write.id));
            }
        }
    }
}

/// Returns the puts that `request` certainly executed if it wrote `key`.
fn puts_beside<'r>(request: &'r KvRequest, key: &str) -> Vec<&'r PutRequest> {
    let KvRequest::Txn(txn) = request else {
        return vec![];
    };
    let writes_key = |branch: &[KvRequest]| {
        branch
            .iter()
            .flat_map(KvRequest::puts)
            .any(|put| put.key == key)
    };
    let branch = match (writes_key(&txn.success), writes_key(&txn.failure)) {
        (true, false) => &txn.success,
        (false, true) => &txn.failure,
        _ => return vec![],
    };
    let puts = |step: &'r KvRequest| match step {
        KvRequest::Put(put) => vec![put],
        nested => puts_beside(nested, key),
    };
    branch.iter().flat_map(puts).collect()
}
