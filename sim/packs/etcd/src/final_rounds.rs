//! The final reads of the clients' private rounds.

use squall_etcd_model::ops::{
    LeaseId, Op, Output,
    call::{Body, Call, Family, PrivateCall, PrivateRequest, StoredKey, queue_key},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

/// The longest time to live of a lease whose expiry the run waits for, in seconds.
const MAX_AWAITED_TTL: i64 = 60;

/// The time for which the key of a cancelled call is polled. It exceeds the checker's limit.
const CLEANUP_TIME: Duration = Duration::from_secs(14);

#[derive(Default)]
struct Round {
    /// The leases that may have keys and are not known to have ended, each with its time to live.
    leases: BTreeMap<LeaseId, i64>,
    /// The keys of the calls that were or may have been cancelled.
    cancelled: BTreeSet<String>,
    /// Whether one of those keys may still be waiting in its queue.
    has_remains: bool,
}

impl Round {
    fn leases(&self, expiring: bool) -> impl Iterator<Item = PrivateRequest> {
        let leases = self
            .leases
            .iter()
            .filter(move |(_, ttl)| (**ttl <= MAX_AWAITED_TTL) == expiring);
        leases.map(|(lease, _)| PrivateRequest::TimeToLive {
            lease: *lease,
            keys: true,
        })
    }
}

/// The rounds of all clients, by key prefix.
#[derive(Default)]
pub(crate) struct FinalRounds(BTreeMap<String, Round>);

fn op(prefix: &str, request: PrivateRequest) -> Op {
    Op::from(Call::Private(PrivateCall {
        prefix: prefix.to_string(),
        hop: 0,
        session: None,
        request,
    }))
}

impl FinalRounds {
    /// Notes that an operation was invoked.
    pub(crate) fn on_request(&mut self, op: &Op) {
        if let Some(call) = op.private_call()
            && let PrivateRequest::Acquire { name, lease, .. } = &call.request
        {
            let round = self.0.entry(call.prefix.clone()).or_default();
            round.cancelled.insert(queue_key(name, *lease));
        }
    }

    /// Notes that an operation succeeded.
    pub(crate) fn on_response(&mut self, op: &Op, output: &Output) {
        let (Some(call), Some(reply)) = (op.private_call(), output.reply()) else {
            return;
        };
        let round = self.0.entry(call.prefix.clone()).or_default();
        match (&call.request, &reply.body) {
            (_, Body::Granted { lease, ttl, .. }) if call.family() != Family::Queue => {
                round.leases.insert(*lease, *ttl);
            }
            (PrivateRequest::Revoke { lease }, Body::Done)
            | (
                _,
                Body::TimeToLive {
                    lease,
                    granted_ttl: 0,
                    ..
                },
            ) => _ = round.leases.remove(lease),
            // An unacknowledged grant may have replaced the lease.
            (
                _,
                Body::TimeToLive {
                    lease, granted_ttl, ..
                },
            ) => {
                round.leases.insert(*lease, *granted_ttl);
            }
            (
                PrivateRequest::Await {
                    name,
                    lease,
                    cancel: true,
                },
                Body::Waiting { .. },
            ) => {
                round.cancelled.insert(queue_key(name, *lease));
                round.has_remains = true;
            }
            (PrivateRequest::Acquire { name, lease, .. }, _) => {
                round.cancelled.remove(&queue_key(name, *lease));
            }
            (PrivateRequest::Read, Body::Keys { keys }) => {
                let is_behind = |entry: &&StoredKey| {
                    let queue = entry.key.rsplit_once('/').map(|(name, _)| name);
                    let is_in_queue =
                        |it: &StoredKey| it.key.rsplit_once('/').map(|(name, _)| name) == queue;
                    keys.iter()
                        .any(|it| is_in_queue(it) && it.created < entry.created)
                };
                let mut waiting = keys.iter().filter(is_behind);
                round.has_remains = waiting.any(|it| round.cancelled.contains(&it.key));
            }
            _ => {}
        }
    }

    /// Returns the reads of each round's keys and lasting leases.
    pub(crate) fn reads(&self) -> impl Iterator<Item = Op> {
        self.0.iter().flat_map(|(prefix, round)| {
            let requests = round.leases(false).chain([PrivateRequest::Read]);
            requests.map(|request| op(prefix, request))
        })
    }

    /// Returns the reads to repeat until leases have expired and cancelled calls are cleaned up.
    pub(crate) fn polls(&self) -> impl Iterator<Item = Op> {
        self.0.iter().flat_map(|(prefix, round)| {
            let is_changing = round.leases(true).next().is_some() || round.has_remains;
            let requests = round
                .leases(true)
                .chain(is_changing.then_some(PrivateRequest::Read));
            requests.map(|request| op(prefix, request))
        })
    }

    /// Returns the longest time for which to repeat [`Self::polls`]. A lease may outlive its time
    /// to live by `grace`.
    pub(crate) fn poll_timeout(&self, grace: Duration) -> Duration {
        let timeouts = self.0.values().flat_map(|round| {
            let ttls = round.leases.values().filter(|ttl| **ttl <= MAX_AWAITED_TTL);
            let expiries = ttls.map(move |ttl| Duration::from_secs(ttl.unsigned_abs()) + grace);
            expiries.chain(round.has_remains.then_some(CLEANUP_TIME))
        });
        timeouts.max().unwrap_or_default()
    }
}
