//! The `lease` checker: a lease lasts for its TTL, eventually expires, and deletes its keys
//! atomically.
//!
//! ```text
//!   grant, TTL 2s   keep-alive invoked at 1.0s      query from 2.9s to 3.1s: "no such lease"
//!   |---------------|---------------------------|- -^
//!                    guaranteed until 3.0s     3.0s  valid: the response came after 3.0s
//! ```
//!
//! The checker collects, for each lease, the operations that show it to be alive or gone. It then
//! compares their times to verify these properties, named by their witness kinds:
//!
//! * `early`: unless a client revokes it, a lease exists for its TTL after the *invocation* of its
//!   last successful renewal.
//! * `revived`: once a client has found a lease gone, no later operation finds it alive.
//! * `non-atomic-deletion`: watches see all of a lease's keys deleted in one revision.
//! * `wrong-keys`: a query lists every key that was attached before it, and no key that was never
//!   attached. (A real etcd responds from its leader's memory, which may not yet reflect a put that
//!   another member acknowledged.)
//! * `remaining-ttl-too-low`, `remaining-ttl-too-high`: the reported remaining time is at least
//!   what the last renewal guarantees, rounded down to seconds, and at most the TTL. While the
//!   leader does not change, it also counts down from earlier renewals and reports.
//! * `never-expires`: once no renewal is possible and the leader is stable, the lease expires
//!   within its TTL plus a grace period.
//! * `overdue`: if a workload sets `expires_within`, the lease expires within its TTL plus that
//!   limit after its last possible renewal, whatever the faults and leader changes.
//!
//! All times are true time, which is stricter than what a client with a drifting clock may assume.
//! A slow clock may make a lease expire late. A clock that runs up to 10 % fast must not make it
//! expire early, but a forward jump of a monotonic clock may, by the size of the jump.
//!
//! The checker cannot detect a lease that never expires if no client queries it late in the run.
//! Background renewals are not in the history, so an automatically renewed lease counts as granted
//! once and may live longer.

use crate::checks::{
    Checker, Verdict, Witness, applies, check_each_shard, private,
    slack::{GRACE, MAX_RENEWAL_DELAY, Slack},
};
use crate::events::EXPIRY_LIMIT;
use crate::ops::{
    CompletedOp, Entry, EntryKind, LEASE_NOT_FOUND, LeaseId, LeaseOp, LeaseOutput, Observation, Op,
    OpEnd, OpId, Output, Role, SimTime, StreamEvent, View, WaitQueueOp, call::Family,
    format_duration,
};
use squall_collections::{Collect, Lookup, LookupSet};
use squall_history::Ownership;
use squall_judge::{Sink, time_until};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

pub(crate) const CHECKER: Checker = Checker {
    name: "lease",
    client_side: true,
    prefix: true,
    about: "a lease expires eventually, but never early; its keys are deleted in one revision, \
            and an expired lease never comes back",
    applies: &|view| {
        applies(view, |view| {
            view.requests().any(|op| matches!(op, Op::Lease(_)))
                || private::applies(view, Family::Lease)
        })
    },
    check: &|view| private::check_after(check_each_shard(view, check), view, Family::Lease),
};

/// The longest time that the last background renewal of a stopped client may be in flight, once all
/// faults have ended.
const LAST_RENEWAL_DELAY: Duration = Duration::from_secs(2);

/// An operation or a watch event that revealed the state of a lease.
#[derive(Clone, Copy, Debug)]
struct Evidence {
    op: OpId,
    /// The time at which the operation was invoked.
    invoked: SimTime,
    /// The index of the invocation in the history.
    invoked_at: usize,
    /// The time at which the response arrived.
    returned: SimTime,
    /// The index of the response in the history.
    returned_at: usize,
}

#[derive(Default)]
struct LeaseHistory {
    ttl: Duration,
    auto_renewed: bool,
    /// Grants and renewals that succeeded.
    renewed: Vec<Evidence>,
    /// Operations that found the lease alive.
    alive: Vec<Evidence>,
    /// Operations that found that the lease no longer existed.
    gone: Vec<Evidence>,
    /// The time of the first revoke request that may have taken effect.
    revoke_invoked: Option<SimTime>,
    /// For each renewal that may have taken effect, its invocation time and the latest time at
    /// which it may have reached the server.
    renewal_windows: Vec<(SimTime, SimTime)>,
    /// Queries of the remaining time, with the number of seconds reported.
    remaining: Vec<(Evidence, u64)>,
    /// The latest time at which any renewal may have reached the server.
    renewable_until: SimTime,
    /// Deletions of the lease's keys that a watch delivered, by revision.
    key_deletions: BTreeMap<u64, (String, OpId, SimTime)>,
}

fn evidence_of(op: &CompletedOp) -> Option<Evidence> {
    let (OpEnd::Ok(returned, _) | OpEnd::Fail(returned)) = op.end else {
        return None;
    };
    Some(Evidence {
        op: op.id,
        invoked: op.invoked,
        invoked_at: op.invoked_at,
        returned,
        returned_at: op.ended_at,
    })
}

/// Collects the evidence about each lease that was granted.
fn lease_histories(view: &View<'_>, ops: &[CompletedOp]) -> BTreeMap<LeaseId, LeaseHistory> {
    let is_gone = |e: &Entry| {
        if let EntryKind::Fail { op, code, .. } = &e.what {
            (&**code == LEASE_NOT_FOUND).then_some(*op)
        } else {
            None
        }
    };
    let not_found: LookupSet<OpId> = view.entries().filter_map(|(_, e)| is_gone(e)).collect();
    let mut leases: BTreeMap<LeaseId, LeaseHistory> = BTreeMap::new();
    for op in ops {
        if let (
            Op::Lease(grant @ LeaseOp::Grant { keep, .. }),
            Some(Output::Lease(LeaseOutput::Granted { lease, ttl })),
        ) = (&op.ask, op.output())
        {
            let record = leases.entry(*lease).or_default();
            record.ttl = Duration::from_secs(grant.possible_ttl(*ttl));
            record.auto_renewed = *keep;
            record.renewed.extend(evidence_of(op));
            record.renewable_until = record
                .renewable_until
                .max(evidence_of(op).map_or(op.invoked, |s| s.returned));
        }
    }
    let mut owners: Lookup<&str, (LeaseId, usize)> = Lookup::default();
    for op in ops {
        let Op::Lease(request) = &op.ask else {
            continue;
        };
        let Some(record) = request.lease().and_then(|lease| leases.get_mut(&lease)) else {
            continue;
        };
        let not_found = not_found.contains(&op.id);
        match (request, op.output()) {
            (_, None) if not_found => record.gone.extend(evidence_of(op)),
            (LeaseOp::KeepAlive { .. }, Some(Output::Lease(LeaseOutput::Renewed { ttl: 0 }))) => {
                record.gone.extend(evidence_of(op))
            }
            (LeaseOp::KeepAlive { .. }, Some(_)) => record.renewed.extend(evidence_of(op)),
            (LeaseOp::TimeLeft { .. }, Some(Output::Lease(LeaseOutput::Left { ttl: -1, .. }))) => {
                record.gone.extend(evidence_of(op))
            }
            (LeaseOp::TimeLeft { .. }, Some(Output::Lease(LeaseOutput::Left { ttl, .. }))) => {
                record.alive.extend(evidence_of(op));
                record
                    .remaining
                    .extend(evidence_of(op).zip(u64::try_from(*ttl).ok()));
            }
            (LeaseOp::Attach { lease, key, .. }, Some(_)) => {
                record.alive.extend(evidence_of(op));
                owners.entry(key).or_insert((*lease, op.ended_at));
            }
            _ => {}
        }
        match (request, &op.end) {
            (LeaseOp::Revoke { .. }, OpEnd::Ok(..) | OpEnd::Open) => {
                record.revoke_invoked = Some(
                    record
                        .revoke_invoked
                        .map_or(op.invoked, |at| at.min(op.invoked)),
                );
                if op.output().is_some() {
                    record.gone.extend(evidence_of(op).map(|s| Evidence {
                        invoked: s.returned,
                        invoked_at: s.returned_at,
                        ..s
                    }));
                }
            }
            (LeaseOp::KeepAlive { .. }, OpEnd::Ok(at, _)) => {
                record.renewal_windows.push((op.invoked, *at));
                record.renewable_until = record.renewable_until.max(*at);
            }
            (LeaseOp::KeepAlive { .. }, OpEnd::Open) => {
                record
                    .renewal_windows
                    .push((op.invoked, op.invoked + MAX_RENEWAL_DELAY));
                record.renewable_until = record.renewable_until.max(op.invoked + MAX_RENEWAL_DELAY);
            }
            _ => {}
        }
    }
    add_key_evidence(view, ops, &owners, &mut leases);
    leases
}

/// Returns the interval in which clients could rely on each lease. It starts at the grant, and ends
/// when the lease is revoked, is found to be gone, or reaches its TTL after the last renewal.
pub(crate) fn lease_ownerships(view: &View<'_>, end: SimTime) -> BTreeMap<LeaseId, Ownership> {
    let clients: Lookup<OpId, _> = view.ops().iter().map(|op| (op.id, op.client)).collect();
    let of = |(id, record): (LeaseId, LeaseHistory)| {
        let granted = record.renewed.first()?;
        let gone = record
            .gone
            .iter()
            .map(|evidence| evidence.returned)
            .chain(record.revoke_invoked)
            .min();
        let last = record
            .renewed
            .iter()
            .map(|evidence| evidence.invoked)
            .max()
            .map(|invoked| invoked + record.ttl)
            .filter(|_| !record.auto_renewed);
        let owner = format!(
            "{id} of {}, {} s",
            clients.get(&granted.op)?,
            record.ttl.as_secs()
        );
        let to = gone
            .into_iter()
            .chain(last)
            .min()
            .unwrap_or(end)
            .min(end)
            .max(granted.returned);
        Some((
            id,
            Ownership {
                what: "lease".to_string(),
                owner,
                from: granted.returned,
                to,
            },
        ))
    };
    lease_histories(view, view.ops())
        .into_iter()
        .filter_map(of)
        .collect_map()
}

/// Checks the keys that time-to-live queries list. Assumes that each key is attached to only one
/// lease.
fn check_listed_keys(ops: &[CompletedOp]) -> Option<Witness> {
    let mut attached: Lookup<LeaseId, Vec<(&str, &CompletedOp)>> = Lookup::default();
    // Wait queue entries are attached to leases too, but not by an `Attach` request.
    let mut in_queue: LookupSet<LeaseId> = LookupSet::default();
    for op in ops.iter().filter(|op| !matches!(op.end, OpEnd::Fail(_))) {
        match &op.ask {
            Op::Lease(LeaseOp::Attach { lease, key, .. }) => {
                attached.entry(*lease).or_default().push((key, op))
            }
            Op::Line(WaitQueueOp::Acquire { lease, .. }) => _ = in_queue.insert(*lease),
            Op::Kv(request) => request
                .leases()
                .for_each(|lease| _ = in_queue.insert(LeaseId(lease))),
            _ => {}
        }
    }
    for op in ops {
        let (
            Op::Lease(LeaseOp::TimeLeft { lease }),
            OpEnd::Ok(at, Output::Lease(LeaseOutput::Left { ttl: 0.., keys })),
        ) = (&op.ask, &op.end)
        else {
            continue;
        };
        let attached = attached.get(lease).map_or(&[][..], Vec::as_slice);
        let before = |(_, other): &&(&str, &CompletedOp)| other.ended_at < op.invoked_at;
        let missing = attached
            .iter()
            .filter(before)
            .find(|(key, _)| !keys.iter().any(|k| k == key));
        let unexpected = keys.iter().find(|key| {
            !in_queue.contains(lease)
                && !attached
                    .iter()
                    .any(|(k, other)| k == key && other.invoked_at < op.ended_at)
        });
        let (text, ops) = match (missing, unexpected) {
            (Some((key, by)), _) => (
                format!(
                    "{} did not list {key}, which {} had attached to lease {lease}",
                    op.id, by.id
                ),
                vec![by.id, op.id],
            ),
            (None, Some(key)) => (
                format!(
                    "{} listed {key}, which was never attached to lease {lease}",
                    op.id
                ),
                vec![op.id],
            ),
            (None, None) => continue,
        };
        return Some(Witness::new("wrong-keys", *at, ops, text));
    }
    None
}

/// Records whether each lease was alive or gone, according to reads and watches of the keys
/// attached to it. Such a key is deleted only when its lease ends, so a missing key means that the
/// lease is gone.
fn add_key_evidence(
    view: &View<'_>,
    ops: &[CompletedOp],
    owners: &Lookup<&str, (LeaseId, usize)>,
    leases: &mut BTreeMap<LeaseId, LeaseHistory>,
) {
    for op in ops {
        let (Op::Get { key }, Some(Output::Got { value })) = (&op.ask, op.output()) else {
            continue;
        };
        let Some((lease, attached)) = owners.get(key.as_str()) else {
            continue;
        };
        let Some(record) = leases.get_mut(lease) else {
            continue;
        };
        match value {
            Some(_) => record.alive.extend(evidence_of(op)),
            None if *attached < op.invoked_at => record.gone.extend(evidence_of(op)),
            None => {}
        }
    }
    for (at, t, op, response) in view.stream_events() {
        let StreamEvent::Events { events, .. } = response else {
            continue;
        };
        for event in events.iter().filter(|event| event.value.is_none()) {
            let Some((lease, _)) = owners.get(event.key.as_str()) else {
                continue;
            };
            let Some(record) = leases.get_mut(lease) else {
                continue;
            };
            record.gone.push(Evidence {
                op,
                invoked: t,
                invoked_at: at,
                returned: t,
                returned_at: at,
            });
            record
                .key_deletions
                .insert(event.revision, (event.key.clone(), op, t));
        }
    }
}

fn check(view: &View<'_>) -> Verdict {
    let ops = view.ops();
    let settled = settle_times(view);
    // Count clock jumps on any node, because this checker does not track which node was leader.
    let leaps: Vec<(SimTime, Duration)> = view
        .observations()
        .filter_map(|(at, _, observation)| match observation {
            Observation::ClockBound { leapt, .. } if *leapt > 0 => {
                Some((at, Duration::from_nanos(*leapt)))
            }
            _ => None,
        })
        .collect();
    let clocks = Clocks::of(view, leaps);
    let limit = time_until(EXPIRY_LIMIT, view.entries());
    for (lease, record) in lease_histories(view, ops) {
        let found = [
            check_lifetime(lease, &record, settled, &clocks),
            check_remaining_ttl(lease, &record, &clocks),
            limit.and_then(|limit| check_overdue(lease, &record, limit)),
        ];
        if let Some(witness) = found
            .into_iter()
            .flatten()
            .find(|found| !Sink::of(view).push_witness(found))
        {
            return Verdict::Invalid(Box::new(witness));
        }
    }
    check_listed_keys(ops).map_or(Verdict::Valid, |witness| {
        Verdict::Invalid(Box::new(witness))
    })
}

/// The clock faults and leader changes that affect when leases expire.
struct Clocks {
    leaps: Vec<(SimTime, Duration)>,
    /// The start and the end of each change of leader. A new leader resets every lease to its full
    /// TTL, and the old one responds from its own timers until it steps down.
    leader_changes: Vec<(SimTime, SimTime)>,
    /// The largest error in the rate of any clock, in parts per million.
    off_ppm: u64,
    /// A new etcd leader also adds an election timeout to every lease.
    slack: Slack,
}

impl Clocks {
    fn of(view: &View<'_>, leaps: Vec<(SimTime, Duration)>) -> Clocks {
        let (mut leader_changes, mut off_ppm) = (Vec::new(), 0);
        let mut leaders = BTreeSet::new();
        for (at, node, observation) in view.observations() {
            if leaders.len() > 1
                && let Some((_, end)) = leader_changes.last_mut()
            {
                *end = at;
            }
            match observation {
                Observation::Role {
                    role: Role::Leader, ..
                } => {
                    leaders.insert(node);
                    leader_changes.push((at, at));
                }
                Observation::Role { .. } | Observation::Stopped => _ = leaders.remove(&node),
                Observation::ClockBound { off_ppm: off, .. } => off_ppm = off_ppm.max(*off),
                _ => {}
            }
        }
        Clocks {
            leaps,
            leader_changes,
            off_ppm,
            slack: Slack::of(view.entries()),
        }
    }

    /// Returns the least amount by which a node reduces a lease's remaining time while `true_time`
    /// passes. This assumes that the node has the slowest clock of the run, and that it divides the
    /// measured time by 1.1 to allow for a clock that runs 10 % fast.
    fn min_measured(&self, true_time: Duration) -> Duration {
        let ppm = 1_000_000_u64.saturating_sub(self.off_ppm);
        Duration::from_nanos((true_time.as_nanos() * u128::from(ppm) / 1_000_000) as u64) * 10 / 11
    }
}

/// Checks the remaining time that each query of `lease` reported.
fn check_remaining_ttl(lease: LeaseId, record: &LeaseHistory, clocks: &Clocks) -> Option<Witness> {
    let witness = |kind, evidence: &Evidence, ops: &[OpId], text| {
        Some(Witness::new(kind, evidence.returned, ops.to_vec(), text))
    };
    let ttl = record.ttl;
    for (at, (evidence, left)) in record.remaining.iter().enumerate() {
        let reported = Duration::from_secs(*left);
        // A new leader may extend the TTL by the time that it takes to detect its leadership.
        if reported > ttl + clocks.slack.step(Duration::from_secs(2)) {
            let text = format!(
                "{} reported {left} s remaining for lease {lease}, whose TTL is {} s",
                evidence.op,
                ttl.as_secs()
            );
            return witness("remaining-ttl-too-high", evidence, &[evidence.op], text);
        }
        let leapt = |from: SimTime| {
            clocks
                .leaps
                .iter()
                .filter(|(at, _)| *at >= from && *at <= evidence.returned)
                .map(|(_, by)| *by)
                .sum::<Duration>()
        };
        let before = record
            .renewed
            .iter()
            .filter(|renewed| renewed.returned_at < evidence.invoked_at);
        for renewed in before {
            // The report is rounded down, so the real value is less than a second higher.
            if record.revoke_invoked.is_none()
                && evidence.returned.since(renewed.invoked)
                    + leapt(renewed.invoked)
                    + reported
                    + Duration::from_secs(1)
                    <= ttl
            {
                let text = format!(
                    "lease {lease} (TTL {} s) was renewed by {} (invoked at {}), but {} (returned \
                     at {}) reported only {left} s remaining",
                    ttl.as_secs(),
                    renewed.op,
                    renewed.invoked,
                    evidence.op,
                    evidence.returned
                );
                return witness(
                    "remaining-ttl-too-low",
                    evidence,
                    &[renewed.op, evidence.op],
                    text,
                );
            }
        }
        // The upper bound needs to know every renewal and every leader change.
        if record.auto_renewed || clocks.leader_changes.is_empty() {
            continue;
        }
        // Each renewal and each earlier report gives an upper bound. The grant does not, because
        // the countdown starts only when the leader first sees the lease.
        let renewals = record.renewed.iter().skip(1).map(|renewed| (renewed, ttl));
        let reports = record.remaining[..at]
            .iter()
            .map(|(evidence, left)| (evidence, Duration::from_secs(left + 1)));
        for (from, most) in renewals
            .chain(reports)
            .filter(|(from, _)| from.returned_at < evidence.invoked_at)
        {
            let quiet = !clocks
                .leader_changes
                .iter()
                .any(|(start, end)| *start <= evidence.returned && *end >= from.invoked)
                && !record.renewal_windows.iter().any(|(invoked, until)| {
                    *invoked <= evidence.returned && *until > from.returned
                });
            let elapsed = clocks.min_measured(evidence.invoked.since(from.returned));
            if quiet && reported > most.saturating_sub(elapsed) {
                let text = format!(
                    "lease {lease} (TTL {} s) had at most {} remaining, according to {} at {}. \
                     The lease was not renewed since, but {} at {} reported {left} s remaining",
                    ttl.as_secs(),
                    format_duration(most),
                    from.op,
                    from.returned,
                    evidence.op,
                    evidence.returned
                );
                return witness(
                    "remaining-ttl-too-high",
                    evidence,
                    &[from.op, evidence.op],
                    text,
                );
            }
        }
    }
    None
}

/// Returns two times: the start of the final period without faults or leader changes, and the time
/// at which the clients that renew leases were stopped.
fn settle_times(view: &View<'_>) -> Option<(SimTime, SimTime)> {
    let (mut healed, mut elected, mut ended) = (None, SimTime(0), None);
    for (_, entry) in view.entries() {
        match &entry.what {
            EntryKind::Healed { .. } => healed = Some(entry.t),
            EntryKind::FinalReads => ended = Some(entry.t),
            EntryKind::Node {
                saw:
                    Observation::Role {
                        role: Role::Leader, ..
                    },
                ..
            } => elected = entry.t,
            _ => {}
        }
    }
    Some((healed?.max(elected), ended?))
}

fn check_lifetime(
    lease: LeaseId,
    record: &LeaseHistory,
    settled: Option<(SimTime, SimTime)>,
    Clocks { leaps, slack, .. }: &Clocks,
) -> Option<Witness> {
    let witness =
        |kind, at, ops: &[OpId], text: String| Some(Witness::new(kind, at, ops.to_vec(), text));
    for gone in &record.gone {
        if let Some(later) = record
            .renewed
            .iter()
            .chain(&record.alive)
            .find(|evidence| evidence.invoked_at > gone.returned_at)
        {
            let text = format!(
                "lease {lease} came back: {} found it gone at {}, but {}, invoked at {}, found \
                 it alive",
                gone.op, gone.returned, later.op, later.invoked
            );
            return witness("revived", later.returned, &[gone.op, later.op], text);
        }
        if record.revoke_invoked.is_some_and(|at| at <= gone.returned) {
            continue;
        }
        let leapt = |from: SimTime| {
            leaps
                .iter()
                .filter(|(at, _)| *at >= from && *at <= gone.returned)
                .map(|(_, by)| *by)
                .sum::<Duration>()
        };
        if let Some(renewed) = record
            .renewed
            .iter()
            .find(|renewed| gone.returned + leapt(renewed.invoked) < renewed.invoked + record.ttl)
        {
            let text = format!(
                "lease {lease} (TTL {}) expired early: {} (invoked at {}) granted or renewed \
                 the lease, but {} found the lease gone at {}",
                format_duration(record.ttl),
                renewed.op,
                renewed.invoked,
                gone.op,
                gone.returned
            );
            return witness("early", gone.returned, &[renewed.op, gone.op], text);
        }
    }
    let mut deletions = record.key_deletions.iter();
    if let (Some((first, (key, by, at_first))), Some((second, (other, by_other, at_second)))) =
        (deletions.next(), deletions.next())
    {
        let text = format!(
            "the keys of lease {lease} were not deleted atomically: {key} at revision {first}, \
             {other} at revision {second}"
        );
        return witness(
            "non-atomic-deletion",
            *at_first.max(at_second),
            &[*by, *by_other],
            text,
        );
    }
    let (quiet, ended) = settled?;
    // Background renewals stop with their clients, but the last one may still be in flight.
    let renewable = if record.auto_renewed {
        record.renewable_until.max(ended + LAST_RENEWAL_DELAY)
    } else {
        record.renewable_until
    };
    let due = quiet.max(renewable) + record.ttl + slack.step(GRACE);
    let late = record.alive.iter().find(|alive| alive.invoked > due)?;
    let text = format!(
        "lease {lease} (TTL {}) still existed at {}, according to {}. That is {} after the last \
         possible renewal of the lease",
        format_duration(record.ttl),
        late.returned,
        late.op,
        format_duration(late.returned.since(renewable))
    );
    witness("never-expires", late.returned, &[late.op], text)
}

/// An operation that found a lease alive which no client renews in the background.
pub(super) struct Survival {
    pub(super) lease: LeaseId,
    pub(super) ttl: Duration,
    pub(super) granted_by: OpId,
    /// The latest time at which the lease may have been renewed before that operation returned.
    pub(super) renewed: SimTime,
    pub(super) found_by: OpId,
    pub(super) invoked: SimTime,
    pub(super) returned: SimTime,
}

fn survivals_of(lease: LeaseId, record: &LeaseHistory) -> impl Iterator<Item = Survival> {
    let grant = record.renewed.first().filter(|_| !record.auto_renewed);
    record.alive.iter().filter_map(move |alive| {
        let (grant, windows) = (grant?, record.renewal_windows.iter());
        let renewed = windows
            .filter(|(invoked, _)| *invoked <= alive.returned)
            .fold(grant.returned, |latest, (_, until)| latest.max(*until));
        Some(Survival {
            lease,
            ttl: record.ttl,
            granted_by: grant.op,
            renewed,
            found_by: alive.op,
            invoked: alive.invoked,
            returned: alive.returned,
        })
    })
}

/// Returns the survivals of all leases.
pub(super) fn survivals(view: &View<'_>) -> Vec<Survival> {
    let leases = lease_histories(view, view.ops());
    let all = leases
        .iter()
        .flat_map(|(id, record)| survivals_of(*id, record));
    all.collect()
}

/// Checks that no operation found `lease` alive more than `limit` after its TTL had run out.
fn check_overdue(lease: LeaseId, record: &LeaseHistory, limit: Duration) -> Option<Witness> {
    let age = |it: &Survival| it.invoked.since(it.renewed);
    let late = survivals_of(lease, record).find(|it| age(it) > record.ttl + limit)?;
    let summary = format!(
        "{} found lease {lease} (TTL {}) alive {} after its last possible renewal, but \
         `expires_within` allows only {} beyond the TTL",
        late.found_by,
        format_duration(record.ttl),
        format_duration(age(&late)),
        format_duration(limit)
    );
    let ops = vec![late.granted_by, late.found_by];
    Some(Witness::new("overdue", late.returned, ops, summary))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ops::{ClientId, Entry, NodeId, WatchEvent};

    /// Checks a script about one lease with a TTL of 2 s. Each step starts with its time in
    /// milliseconds.
    ///
    /// Invocations look like `call 1 grant` or `call 1 attach k`, and responses like `1 granted` or
    /// `1 gone`. `deleted 9 k 5` means that watch 9 receives the deletion of `k` at revision 5. The
    /// other steps are `leap 500`, `slow 1000`, `leader`, `second leads`, `second follows`, `limit`,
    /// `slack`, `healed` and `finals`.
    fn verdict(script: &str) -> &'static str {
        let lease = LeaseId(7);
        let mut history = Vec::new();
        for line in script.split("; ") {
            let words: Vec<&str> = line.split(' ').collect();
            let id = |w: &str| OpId(w.parse().unwrap());
            let request = |op: &str, request| EntryKind::Invoke {
                client: ClientId(1),
                op: id(op),
                ask: request,
            };
            let ok = |op: &str, output| EntryKind::Ok {
                op: id(op),
                output,
                position: None,
            };
            let what = match words[1..] {
                ["call", op, "grant"] => request(
                    op,
                    Op::Lease(LeaseOp::Grant {
                        ttl: 2,
                        keep: false,
                    }),
                ),
                ["call", op, "keep"] => request(op, Op::Lease(LeaseOp::KeepAlive { lease })),
                ["call", op, "left"] => request(op, Op::Lease(LeaseOp::TimeLeft { lease })),
                ["call", op, "revoke"] => request(op, Op::Lease(LeaseOp::Revoke { lease })),
                ["call", op, "attach", key] => request(
                    op,
                    Op::Lease(LeaseOp::Attach {
                        lease,
                        key: key.into(),
                        value: "v".into(),
                    }),
                ),
                ["call", op, "get", key] => request(op, Op::Get { key: key.into() }),
                [op, "granted"] => ok(op, Output::Lease(LeaseOutput::Granted { lease, ttl: 2 })),
                [op, "granted", seconds] => {
                    let ttl = seconds.parse().unwrap();
                    ok(op, Output::Lease(LeaseOutput::Granted { lease, ttl }))
                }
                [op, "renewed"] => ok(op, Output::Lease(LeaseOutput::Renewed { ttl: 2 })),
                [op, "gone"] => ok(
                    op,
                    Output::Lease(LeaseOutput::Left {
                        ttl: -1,
                        keys: vec![],
                    }),
                ),
                [op, "alive"] => ok(
                    op,
                    Output::Lease(LeaseOutput::Left {
                        ttl: 1,
                        keys: vec![],
                    }),
                ),
                [op, "left", seconds] => ok(
                    op,
                    Output::Lease(LeaseOutput::Left {
                        ttl: seconds.parse().unwrap(),
                        keys: vec![],
                    }),
                ),
                ["slow", ppm] => EntryKind::Node {
                    node: NodeId(2),
                    saw: Observation::ClockBound {
                        off_ppm: ppm.parse().unwrap(),
                        leapt: 0,
                    },
                },
                [op, "lists", ref keys @ ..] => {
                    let keys = keys.iter().map(ToString::to_string).collect();
                    ok(op, Output::Lease(LeaseOutput::Left { ttl: 1, keys }))
                }
                [op, "revoked"] => ok(op, Output::Lease(LeaseOutput::Revoked)),
                [op, "attached"] => ok(op, Output::Lease(LeaseOutput::Attached)),
                [op, "missing"] => ok(op, Output::Got { value: None }),
                [op, "present"] => ok(
                    op,
                    Output::Got {
                        value: Some("v".into()),
                    },
                ),
                [op, "rejected"] => EntryKind::Fail {
                    op: id(op),
                    code: LEASE_NOT_FOUND.into(),
                    why: String::new(),
                },
                ["deleted", op, key, revision] => {
                    let revision = revision.parse().unwrap();
                    let event = WatchEvent {
                        key: key.into(),
                        value: None,
                        revision,
                        created: 0,
                        version: 0,
                        before: None,
                    };
                    EntryKind::Heard {
                        op: id(op),
                        heard: StreamEvent::Events {
                            revision,
                            events: vec![event],
                        },
                    }
                }
                ["leap", ms] => {
                    let leapt = ms.parse::<u64>().unwrap() * 1_000_000;
                    EntryKind::Node {
                        node: NodeId(2),
                        saw: Observation::ClockBound { off_ppm: 0, leapt },
                    }
                }
                ["leader"] => EntryKind::Node {
                    node: NodeId(1),
                    saw: Observation::Role {
                        term: 1,
                        role: Role::Leader,
                        leader: None,
                    },
                },
                ["second", role] => EntryKind::Node {
                    node: NodeId(2),
                    saw: Observation::Role {
                        term: 1,
                        role: if role == "leads" {
                            Role::Leader
                        } else {
                            Role::Follower
                        },
                        leader: None,
                    },
                },
                ["healed"] => EntryKind::Healed {
                    within: 1,
                    nodes: vec![],
                },
                ["limit"] => EntryKind::Event {
                    event: EXPIRY_LIMIT,
                    node: None,
                },
                ["slack"] => EntryKind::Event {
                    event: squall_judge::DEADLINE_SLACK,
                    node: None,
                },
                ["finals"] => EntryKind::FinalReads,
                _ => panic!("{line}"),
            };
            history.push(Entry {
                t: SimTime(words[0].parse::<u64>().unwrap() * 1_000_000),
                what,
            });
        }
        match check(&View::new(&history)) {
            Verdict::Invalid(witness) => {
                assert!(witness.at > SimTime(0), "{script}: the witness has no time");
                witness.kind
            }
            other => other.as_str(),
        }
    }

    #[test]
    fn slow_cluster_gets_exactly_its_slack() {
        let granted = "0 call 1 grant; 10 1 granted; 4000 slack; 5000 healed; 5000 finals";
        for (script, expect) in [
            ("15000 call 2 left; 15010 2 left 8", "valid"),
            (
                "15000 call 2 left; 15010 2 left 9",
                "remaining-ttl-too-high",
            ),
            ("15001 call 2 left; 15010 2 alive", "never-expires"),
        ] {
            assert_eq!(verdict(&format!("{granted}; {script}")), expect, "{script}");
        }
    }

    #[test]
    fn an_impossible_ttl_does_not_excuse_a_lease_that_stays() {
        let granted = "0 call 1 grant; 10 1 granted 100000; 5000 healed; 5000 finals";
        let script = format!("{granted}; 74000 call 2 left; 74010 2 alive");
        assert_eq!(verdict(&script), "never-expires");
    }

    #[test]
    fn expiry_limit_counts_from_the_last_possible_renewal() {
        let granted = "0 call 1 grant; 10 1 granted; 1000 limit; 1500 leader";
        for (script, expect) in [
            ("3010 call 2 left; 9000 2 alive", "valid"),
            ("3011 call 2 left; 3020 2 alive", "overdue"),
            (
                "3011 call 2 left; 3020 2 alive; 3030 call 3 keep",
                "overdue",
            ),
            ("1600 call 3 keep; 9000 call 2 left; 9010 2 alive", "valid"),
            (
                "1600 call 3 keep; 1700 3 renewed; 4700 call 2 left; 4710 2 left 0",
                "valid",
            ),
            (
                "1600 call 3 keep; 1700 3 renewed; 4701 call 2 left; 4710 2 left 0",
                "overdue",
            ),
        ] {
            assert_eq!(verdict(&format!("{granted}; {script}")), expect, "{script}");
        }
    }

    #[test]
    fn a_renewal_by_a_deposed_leader_gives_no_upper_bound() {
        let start = "0 second leads; 0 call 1 grant; 10 1 granted; 900 leader";
        let (renewal, query) = (
            "1000 call 2 keep; 1010 2 renewed",
            "2190 call 3 left; 2200 3 left 1",
        );
        let late = format!("{start}; {renewal}; 1400 second follows; {query}");
        let early = format!("{start}; 950 second follows; {renewal}; {query}");
        assert_eq!(verdict(&late), "valid");
        assert_eq!(verdict(&early), "remaining-ttl-too-high");
    }

    #[test]
    fn classifies_lease_histories() {
        let granted = "0 leader; 0 call 1 grant; 10 1 granted";
        for (script, expect) in [
            ("1990 call 2 left; 2001 2 gone", "valid"),
            ("1980 call 2 left; 1999 2 gone", "early"),
            ("100 leap 500; 1480 call 2 left; 1501 2 gone", "valid"),
            ("100 leap 500; 1480 call 2 left; 1499 2 gone", "early"),
            (
                "1000 call 2 keep; 1010 2 renewed; 2900 call 3 left; 2999 3 gone",
                "early",
            ),
            ("1000 call 2 keep; 2900 call 3 left; 2999 3 gone", "valid"),
            (
                "1000 call 2 keep; 1010 2 renewed; 2900 call 3 left; 3001 3 gone",
                "valid",
            ),
            (
                "500 call 2 revoke; 510 2 revoked; 520 call 3 left; 530 3 gone",
                "valid",
            ),
            ("500 call 2 revoke; 520 call 3 left; 530 3 gone", "valid"),
            ("500 call 2 left; 505 call 3 revoke; 530 2 gone", "valid"),
            (
                "500 call 2 revoke; 510 2 revoked; 520 call 3 left; 530 3 alive",
                "revived",
            ),
            (
                "2100 call 2 left; 2110 2 gone; 2120 call 3 keep; 2130 3 renewed",
                "revived",
            ),
            (
                "2100 call 2 left; 2105 call 3 left; 2110 2 gone; 2130 3 alive",
                "valid",
            ),
            ("100 call 2 attach k; 110 2 rejected", "early"),
            (
                "100 call 2 attach k; 110 2 attached; 500 call 3 get k; 510 3 missing",
                "early",
            ),
            (
                "100 call 2 attach k; 500 call 3 get k; 505 2 attached; 510 3 missing",
                "valid",
            ),
            (
                "100 call 2 attach k; 110 2 attached; 2100 call 3 left; 2110 3 gone; \
                 2120 call 4 get k; 2130 4 present",
                "revived",
            ),
            (
                "100 call 2 attach k; 110 2 attached; 900 deleted 9 k 5",
                "early",
            ),
            (
                "100 call 2 attach k; 110 2 attached; 120 call 3 attach l; 130 3 attached; \
                 2100 deleted 9 k 5; 2100 deleted 9 l 5",
                "valid",
            ),
            (
                "100 call 2 attach k; 110 2 attached; 120 call 3 attach l; 130 3 attached; \
                 2100 deleted 9 k 5; 2200 deleted 9 l 6",
                "non-atomic-deletion",
            ),
            (
                "100 call 2 attach k; 110 2 attached; 120 call 3 left; 130 3 lists k",
                "valid",
            ),
            (
                "100 call 2 attach k; 110 2 attached; 120 call 3 left; 130 3 lists",
                "wrong-keys",
            ),
            ("100 call 2 attach k; 120 call 3 left; 130 3 lists", "valid"),
            (
                "100 call 2 attach k; 120 call 3 left; 130 3 lists k",
                "valid",
            ),
            (
                "120 call 3 left; 130 3 lists k; 140 call 2 attach k; 150 2 attached",
                "wrong-keys",
            ),
            ("500 call 2 left; 510 2 left 1", "valid"),
            ("500 call 2 left; 510 2 left 0", "remaining-ttl-too-low"),
            ("100 leap 500; 500 call 2 left; 510 2 left 0", "valid"),
            ("1200 call 2 left; 1210 2 left 0", "valid"),
            (
                "1200 call 2 keep; 1300 2 renewed; 1400 call 3 left; 1410 3 left 0",
                "remaining-ttl-too-low",
            ),
            ("500 call 2 left; 510 2 left 2", "valid"),
            ("500 call 2 left; 510 2 left 5", "remaining-ttl-too-high"),
            (
                "100 call 2 left; 110 2 left 1; 1500 call 3 left; 1510 3 left 0",
                "valid",
            ),
            (
                "100 call 2 left; 110 2 left 1; 1500 call 3 left; 1510 3 left 1",
                "remaining-ttl-too-high",
            ),
            (
                "100 call 2 left; 110 2 left 1; 1000 leader; 1500 call 3 left; 1510 3 left 1",
                "valid",
            ),
            (
                "100 call 2 left; 110 2 left 1; 120 call 9 keep; 1500 call 3 left; 1510 3 left 1",
                "valid",
            ),
            (
                "10 slow 600000; 100 call 2 left; 110 2 left 1; 1500 call 3 left; 1510 3 left 1",
                "valid",
            ),
            (
                "1000 call 2 keep; 1010 2 renewed; 1500 call 3 left; 1510 3 left 2",
                "remaining-ttl-too-high",
            ),
            (
                "1000 call 2 keep; 1010 2 renewed; 1500 call 3 left; 1510 3 left 1",
                "valid",
            ),
            (
                "1000 call 2 keep; 1010 2 renewed; 2090 call 3 left; 2100 3 left 1",
                "valid",
            ),
            (
                "1000 call 2 keep; 1010 2 renewed; 2190 call 3 left; 2200 3 left 1",
                "remaining-ttl-too-high",
            ),
            (
                "100 leader; 900 healed; 1000 finals; 7000 call 3 left; 7010 3 alive",
                "never-expires",
            ),
            (
                "100 leader; 900 healed; 1000 finals; 6000 call 3 left; 6010 3 alive",
                "valid",
            ),
            (
                "100 leader; 900 healed; 1000 finals; 3000 leader; 7000 call 3 left; 7010 3 alive",
                "valid",
            ),
        ] {
            assert_eq!(verdict(&format!("{granted}; {script}")), expect, "{script}");
        }
    }
}
