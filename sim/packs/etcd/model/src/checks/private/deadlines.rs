//! Checks what must happen eventually in a round: a lease expires, a cancelled call's key is
//! deleted, and a call at the head of its queue returns.

use super::{Round, reply_of};
use crate::{
    checks::{
        Witness,
        facts::Facts,
        slack::{GRACE, MAX_RENEWAL_DELAY},
        witness,
    },
    ops::{
        CompletedOp, OpEnd, SimTime,
        call::{Body, PrivateRequest, StoredKey, queue_key},
        format_duration,
    },
};
use squall_collections::{Collect, DynSort};
use std::{collections::BTreeMap, time::Duration};

/// The time that a healthy cluster has to delete the key of a cancelled call. It covers the call's
/// deadline, which applies if the cancellation was lost, and one request that times out.
const CLEANUP_TIME: Duration = Duration::from_secs(12);

/// The time within which a write must become visible to show that its call did not time out.
const WRITE_TIME: Duration = Duration::from_secs(1);

/// A call is stuck if this many reads in a row find its key at the head of the queue.
const STUCK_READS: u32 = 5;

/// The number of stuck calls that is a violation. A fault can delay a single response.
const MAX_STUCK_CALLS: usize = 3;

/// Checks that no lease exists long after its last possible grant or renewal.
pub(super) fn check_expiry(round: &Round<'_>) -> Option<Witness> {
    let Facts {
        calm_since,
        expiry_limit,
        ..
    } = *round.facts;
    let overdue =
        expiry_limit.and_then(|limit| find_late_lease(round, "overdue", SimTime(0), limit));
    overdue.or_else(|| {
        find_late_lease(
            round,
            "never-expires",
            calm_since?,
            round.facts.slack.step(GRACE),
        )
    })
}

/// Finds a lease that outlived its TTL by more than `grace`. Time before `from` does not count.
fn find_late_lease(
    round: &Round<'_>,
    kind: &'static str,
    from: SimTime,
    grace: Duration,
) -> Option<Witness> {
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
                let since = from.max(*renewable.get(lease)?);
                let age = op.invoked.since(since);
                return (age > Duration::from_secs(ttl.unsigned_abs()) + grace).then(|| {
                    let summary = format!(
                        "lease {lease} (TTL {ttl} s) still existed at {}, according to {}. That is \
                         {} after its last possible renewal",
                        op.invoked,
                        op.id,
                        format_duration(age)
                    );
                    witness(kind, &[op], summary)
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

/// Returns the keys that an operation read, and the time of its response.
fn keys_read(op: &CompletedOp) -> Option<(SimTime, &[StoredKey])> {
    let (OpEnd::Ok(returned, _), call) = (&op.end, op.ask.private_call()?) else {
        return None;
    };
    match (&call.request, &reply_of(op)?.body) {
        (PrivateRequest::Read, Body::Keys { keys }) | (_, Body::Waiting { keys, .. }) => {
            Some((*returned, keys))
        }
        _ => None,
    }
}

/// Returns whether `member`, which served the call `started`, must delete the call's entry. A read
/// found the entry at `seen`.
///
/// A node does so only if it keeps running and knows that it wrote the entry. During faults, a
/// follower may not learn of its write, and etcd tries to delete the entry only once.
fn must_clean_up(facts: &Facts, started: &CompletedOp, member: Option<u64>, seen: SimTime) -> bool {
    let is_reliable_leader = |member| {
        facts.is_built_in
            && !facts.is_sharded
            && facts.led_throughout(member, started.invoked, seen)
            && facts.runs_since(member, started.invoked)
    };
    if started.end == OpEnd::Open {
        // The call may have been cancelled before its write, in which case etcd leaves the entry.
        // The read may have come from a node that applied the write before the leader did.
        let applied = seen + WRITE_TIME;
        return !facts.has_failpoints
            && seen <= started.invoked + WRITE_TIME
            && member.is_some_and(|member| {
                is_reliable_leader(member) && facts.led_throughout(member, started.invoked, applied)
            });
    }
    if facts.healed.is_some_and(|healed| healed <= started.invoked) {
        facts.stops.iter().all(|(at, _)| *at < started.invoked)
    } else {
        member.is_some_and(is_reliable_leader)
    }
}

/// Checks that a call that was cancelled behind another entry leaves the queue.
///
/// The entry of a call that has been granted stays, even if the client never reads the response.
/// The check therefore needs the entry in front to remain.
pub(super) fn check_cancelled_calls(round: &Round<'_>) -> Option<Witness> {
    let calm = round.facts.calm_since?;
    (0..round.ops.len()).find_map(|position| {
        let (cancel, call) = round.ops[position];
        let member = match (&call.request, &cancel.end) {
            (PrivateRequest::Await { cancel: true, .. }, _) => {
                keys_read(cancel)?;
                reply_of(cancel)?.header.map(|header| header.member)
            }
            (PrivateRequest::Acquire { .. }, OpEnd::Open) if call.hop == 0 => {
                round.facts.unknown_targets.get(&cancel.id).copied()
            }
            _ => return None,
        };
        let (started_at, acquire) = round.acquire_of(position)?;
        let started = round.ops[started_at].0;
        let (key, queue) = (
            queue_key(acquire.name, acquire.lease),
            format!("{}/", acquire.name),
        );
        let reads = || {
            let later = round.ops[position..].iter();
            later.filter_map(|(op, _)| Some((*op, keys_read(op)?)))
        };
        let (seen, keys, entry) = reads()
            .find_map(|(_, (at, keys))| Some((at, keys, keys.iter().find(|it| it.key == key)?)))
            .filter(|(seen, ..)| must_clean_up(round.facts, started, member, *seen))?;
        let in_front = keys
            .iter()
            .find(|it| it.key.starts_with(&queue) && it.created < entry.created)?;
        let has = |keys: &[StoredKey], entry: &StoredKey| {
            keys.iter()
                .any(|it| it.key == entry.key && it.created == entry.created)
        };
        let due = calm.max(seen) + round.facts.slack.step(CLEANUP_TIME);
        let (read, _) = reads()
            .find(|(op, (_, keys))| op.invoked > due && has(keys, entry) && has(keys, in_front))?;
        let summary = format!(
            "{} cancelled {} `{}` before {seen}, but {} still found its key in the queue at {}",
            started.client, started.id, started.ask, read.id, read.invoked
        );
        Some(witness("leaked-queue-entry", &[started, read], summary))
    })
}

/// Returns whether the call at `position` may still wait for its own write, although reads find its key.
/// That key may be from an earlier call with the same lease, and a fault can delay only the writes.
fn may_await_its_write(round: &Round<'_>, position: usize) -> bool {
    let key_at = |at| round.acquire_at(at).map(|it| (it.name, it.lease));
    let invoked = round.ops[position].0.invoked;
    round.facts.calm_since.is_none_or(|calm| invoked < calm)
        && (0..position).any(|at| key_at(at) == key_at(position))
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
            .filter(|(started_at, _)| !may_await_its_write(round, *started_at))
            .collect_map();
        stuck.extend(by_call.into_values());
    }
    stuck.dyn_sort_by_key(|op| op.ended_at);
    let stuck = stuck.get(..MAX_STUCK_CALLS)?;
    let summary = format!(
        "{MAX_STUCK_CALLS} calls kept waiting although their keys were at the head of their \
         queues, while their nodes served reads. The first was `{}`",
        stuck[0].ask
    );
    Some(witness("never-granted", stuck, summary))
}
