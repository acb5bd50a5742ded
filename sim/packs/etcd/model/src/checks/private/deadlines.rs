//! Checks what must happen eventually in a round: a lease expires, a cancelled call's key is
//! deleted, and a call at the head of its queue returns.

use super::{Round, reply_of};
use crate::{
    checks::{
        Witness,
        lease::{GRACE, MAX_RENEWAL_DELAY},
        witness,
    },
    ops::{
        CompletedOp, OpEnd, SimTime,
        call::{Body, PrivateRequest, StoredKey, queue_key},
        format_duration,
    },
};
use std::{collections::BTreeMap, time::Duration};

/// The time that a healthy cluster has to delete the key of a cancelled call. It covers the call's
/// deadline, which applies if the cancellation was lost, and one request that times out.
const CLEANUP_TIME: Duration = Duration::from_secs(12);

/// A call is stuck if this many reads in a row find its key at the head of the queue.
const STUCK_READS: u32 = 5;

/// The number of stuck calls that is a violation. A fault can delay a single response.
const MAX_STUCK_CALLS: usize = 3;

/// Checks that no lease exists long after its last possible grant or renewal.
pub(super) fn check_expiry(round: &Round<'_>) -> Option<Witness> {
    let calm = round.facts.calm_since?;
    let mut renewable = BTreeMap::new();
    round.ops.iter().find_map(|(op, call)| {
        let until = match op.end {
            OpEnd::Ok(returned, _) => returned,
            _ => op.invoked + MAX_RENEWAL_DELAY,
        };
        let renewed = match (&call.request, reply_of(op).map(|reply| &reply.body)) {
            (_, Some(Body::Granted { lease, .. }))
            | (PrivateRequest::Grant { lease, .. }, None) => std::slice::from_ref(lease),
            (PrivateRequest::KeepAlive { leases }, _) => leases,
            (
                _,
                Some(Body::TimeToLive {
                    lease,
                    granted_ttl: ttl @ 1..,
                    ..
                }),
            ) => {
                let since = calm.max(*renewable.get(lease)?);
                let age = op.invoked.since(since);
                return (age > Duration::from_secs(ttl.unsigned_abs()) + GRACE).then(|| {
                    let summary = format!(
                        "lease {lease} (TTL {ttl} s) still existed at {}, according to {}. That is \
                         {} after its last possible renewal",
                        op.invoked,
                        op.id,
                        format_duration(age)
                    );
                    witness("never-ends", &[op], summary)
                });
            }
            _ => &[],
        };
        for lease in renewed {
            let latest: &mut SimTime = renewable.entry(*lease).or_default();
            *latest = until.max(*latest);
        }
        None
    })
}

/// Checks that a call that was cancelled while it waited behind another entry leaves the queue.
///
/// A server removes the entry only if it is still running, knows that it wrote the entry, and has
/// not granted the lock. The check therefore needs the entry in front to remain.
pub(super) fn check_cancelled_calls(round: &Round<'_>) -> Option<Witness> {
    let facts = round.facts;
    let calm = facts.calm_since?;
    (0..round.ops.len()).find_map(|position| {
        let (cancel, call) = round.ops[position];
        let PrivateRequest::Await { cancel: true, .. } = call.request else {
            return None;
        };
        let (OpEnd::Ok(cancelled, _), reply) = (&cancel.end, reply_of(cancel)?) else {
            return None;
        };
        let (Body::Waiting { keys, .. }, member) = (&reply.body, reply.header?.member) else {
            return None;
        };
        let (started_at, acquire) = round.acquire_of(position)?;
        let started = round.ops[started_at].0;
        // During faults, a follower may not learn that the leader wrote the entry, and etcd tries
        // to delete it only once.
        let is_responsible = if facts.healed.is_some_and(|healed| healed <= started.invoked) {
            facts.stops.iter().all(|(at, _)| *at < started.invoked)
        } else {
            facts.is_built_in
                && !facts.is_sharded
                && facts.led_throughout(member, started.invoked, *cancelled)
                && facts.runs_since(member, started.invoked)
        };
        let (key, queue) = (queue_key(acquire.name, acquire.lease), format!("{}/", acquire.name));
        let entry = keys.iter().find(|it| it.key == key).filter(|_| is_responsible)?;
        let in_front = keys
            .iter()
            .find(|it| it.key.starts_with(&queue) && it.created < entry.created)?;
        let has = |keys: &[StoredKey], entry: &StoredKey| {
            keys.iter().any(|it| it.key == entry.key && it.created == entry.created)
        };
        let due = calm.max(*cancelled) + CLEANUP_TIME;
        let (read, _) = round.ops[position..].iter().find(|(op, _)| {
            op.invoked > due
                && reply_of(op).is_some_and(|reply| {
                    matches!(&reply.body, Body::Keys { keys } if has(keys, entry) && has(keys, in_front))
                })
        })?;
        let summary = format!(
            "{} cancelled the wait of {} at {cancelled}, but {} still found its key {key} in the \
             queue at {}",
            cancel.id, started.id, read.id, read.invoked
        );
        Some(witness("left-behind", &[started, cancel, read], summary))
    })
}

/// Checks that calls return once their key is at the head of the queue.
pub(super) fn check_calls_return(rounds: &[Round<'_>]) -> Option<Witness> {
    // A failpoint can delay any number of responses.
    let rounds = rounds.iter().filter(|round| !round.facts.has_failpoints);
    let mut stuck: Vec<&CompletedOp> = vec![];
    for round in rounds {
        let is_stuck = |position: &usize| {
            reply_of(round.ops[*position].0).is_some_and(|reply| {
                matches!(
                    reply.body,
                    Body::Waiting {
                        reads_at_head: STUCK_READS..,
                        ..
                    }
                )
            })
        };
        let positions = (0..round.ops.len()).filter(is_stuck);
        let by_call: BTreeMap<usize, &CompletedOp> = positions
            .filter_map(|at| Some((round.acquire_of(at)?.0, round.ops[at].0)))
            .collect();
        stuck.extend(by_call.into_values());
    }
    stuck.sort_by_key(|op| op.ended_at);
    let stuck = stuck.get(..MAX_STUCK_CALLS)?;
    let summary = format!(
        "{MAX_STUCK_CALLS} calls kept waiting although their keys were at the head of their \
         queues, while their nodes served reads. The first was `{}`",
        stuck[0].ask
    );
    Some(witness("never-granted", stuck, summary))
}
