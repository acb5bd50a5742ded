//! The specification of one round: its leases, keys, queues and sessions.

use crate::ops::{
    LeaseId, SimTime, WaitQueueKind,
    call::{LeaderKey, PrivateCall, PrivateRequest, Rejection, SessionMark, queue_key},
};
use std::collections::{BTreeMap, BTreeSet};

/// The longest time to live that etcd grants, in seconds.
const MAX_TTL: i64 = 9_000_000_000;

/// A lease that exists.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Lease {
    pub(super) requested_ttl: i64,
    /// The granted time to live, once a response has shown it.
    pub(super) granted_ttl: Option<i64>,
    /// The invocation time of the grant or of the last successful renewal.
    pub(super) renewed: SimTime,
}

impl Lease {
    /// Returns the number of seconds for which the lease exists at least after `renewed`.
    pub(super) fn ttl(&self) -> i64 {
        self.granted_ttl.unwrap_or(self.requested_ttl).max(0)
    }
}

/// A key that exists. Each revision is `None` until a response has shown it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Key {
    pub(super) key: String,
    pub(super) value: String,
    pub(super) lease: LeaseId,
    pub(super) version: u64,
    pub(super) created: Option<u64>,
    pub(super) modified: Option<u64>,
}

/// The progress of a `Lock` or `Campaign` call on the server.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Phase {
    /// The server has not written the call's key yet.
    Sent,
    /// The call is waiting for its key to become the head of the queue.
    Queued,
    /// The key has been the head of the queue, so the call may return.
    Granted,
}

/// The result of a write.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Effect {
    Done,
    Granted(LeaseId),
    /// The previous state of the keys that were written or deleted.
    Replaced(Vec<Key>),
    /// The write is rejected, for any one of these reasons.
    Rejected(Vec<Rejection>),
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Session {
    acknowledged: u64,
    results: BTreeMap<u64, Effect>,
}

impl Session {
    pub(super) fn new() -> Session {
        Session {
            acknowledged: 1,
            results: BTreeMap::new(),
        }
    }
}

/// One state that a round may be in. Operations are identified by their position in the round.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct State {
    pub(super) leases: BTreeMap<LeaseId, Lease>,
    /// The keys, oldest first.
    pub(super) keys: Vec<Key>,
    pub(super) sessions: BTreeMap<u64, Session>,
    /// The writes with an unknown outcome that have not taken effect.
    pub(super) delayed: BTreeSet<usize>,
    /// The `Lock` and `Campaign` calls that the server may still be handling.
    pub(super) calls: BTreeMap<usize, Phase>,
}

fn rejected(reason: Rejection) -> Effect {
    Effect::Rejected(vec![reason])
}

impl State {
    pub(super) fn key(&mut self, key: &str) -> Option<&mut Key> {
        self.keys.iter_mut().find(|it| it.key == key)
    }

    /// Returns the oldest entry of the lock or election `name`.
    pub(super) fn head(&mut self, name: &str) -> Option<&mut Key> {
        let prefix = format!("{name}/");
        self.keys.iter_mut().find(|it| it.key.starts_with(&prefix))
    }

    /// Ends a lease and deletes its keys.
    pub(super) fn end_lease(&mut self, lease: LeaseId) {
        self.leases.remove(&lease);
        self.keys.retain(|it| it.lease != lease);
    }

    /// Deletes the keys that `matches` selects, and returns them.
    pub(super) fn delete(&mut self, matches: impl Fn(&str) -> bool) -> Vec<Key> {
        self.keys.extract_if(.., |it| matches(&it.key)).collect()
    }

    /// Writes a key. Returns its previous state, or the reasons to reject the write.
    fn put(&mut self, key: &str, value: Option<&str>, lease: Option<LeaseId>) -> Effect {
        let previous = self.key(key).cloned();
        let is_missing = |lease: LeaseId| lease.0 != 0 && !self.leases.contains_key(&lease);
        let mut reasons = vec![];
        reasons.extend(
            lease
                .is_some_and(is_missing)
                .then_some(Rejection::LeaseNotFound),
        );
        let needs_key = value.is_none() || lease.is_none();
        reasons.extend((needs_key && previous.is_none()).then_some(Rejection::KeyNotFound));
        if !reasons.is_empty() {
            return Effect::Rejected(reasons);
        }
        if let Some(stored) = self.key(key) {
            stored.value = value.unwrap_or(&stored.value).to_string();
            stored.lease = lease.unwrap_or(stored.lease);
            (stored.version, stored.modified) = (stored.version + 1, None);
        } else {
            self.keys.push(Key {
                key: key.to_string(),
                value: value.unwrap_or_default().to_string(),
                lease: lease.unwrap_or(LeaseId(0)),
                version: 1,
                created: None,
                modified: None,
            });
        }
        Effect::Replaced(previous.into_iter().collect())
    }

    /// Adds an entry to a queue, unless it exists. An existing entry keeps its position, and a
    /// candidate's gets the new value. Returns false if the lease does not exist.
    pub(super) fn enqueue(
        &mut self,
        kind: WaitQueueKind,
        name: &str,
        lease: LeaseId,
        value: &str,
    ) -> bool {
        let key = queue_key(name, lease);
        let is_current = |it: &mut Key| kind == WaitQueueKind::Lock || it.value == value;
        self.key(&key).is_some_and(is_current)
            || !matches!(
                self.put(&key, Some(value), Some(lease)),
                Effect::Rejected(_)
            )
    }

    /// Returns whether the entry that `leader` describes exists, and was not created again.
    fn has_entry(&mut self, leader: &LeaderKey) -> bool {
        self.key(&leader.key)
            .is_some_and(|it| it.created == Some(leader.revision))
    }

    /// Applies a write that was invoked at `invoked`. Returns its result, and whether it was
    /// executed now rather than by an earlier request of its session.
    pub(super) fn write(&mut self, call: &PrivateCall, invoked: SimTime) -> (Effect, bool) {
        let Some(mark) = call.session else {
            return (self.execute(&call.request, invoked), true);
        };
        if let Some(effect) = self.recall(mark) {
            return (effect, false);
        }
        let effect = self.execute(&call.request, invoked);
        if let Some(session) = self.sessions.get_mut(&mark.session) {
            session.results.insert(mark.sequence, effect.clone());
        }
        (effect, true)
    }

    /// Returns the result of a request in a session, or `None` if the request is new.
    fn recall(&mut self, mark: SessionMark) -> Option<Effect> {
        if mark.acknowledged > mark.sequence {
            return Some(rejected(Rejection::InvalidMark));
        }
        let Some(session) = self.sessions.get_mut(&mark.session) else {
            return Some(rejected(Rejection::SessionNotFound));
        };
        session.acknowledged = session.acknowledged.max(mark.acknowledged);
        session.results = session.results.split_off(&session.acknowledged);
        if mark.sequence < session.acknowledged {
            return Some(rejected(Rejection::Acknowledged));
        }
        session.results.get(&mark.sequence).cloned()
    }

    fn execute(&mut self, request: &PrivateRequest, invoked: SimTime) -> Effect {
        use PrivateRequest as R;
        match request {
            R::Grant { ttl, .. } if *ttl > MAX_TTL => rejected(Rejection::TtlTooLarge),
            R::Grant { lease, .. } if self.leases.contains_key(lease) => {
                rejected(Rejection::LeaseExists)
            }
            R::Grant { lease, ttl } => {
                let granted = Lease {
                    requested_ttl: *ttl,
                    granted_ttl: None,
                    renewed: invoked,
                };
                self.leases.insert(*lease, granted);
                Effect::Granted(*lease)
            }
            R::Revoke { lease } if self.leases.contains_key(lease) => {
                self.end_lease(*lease);
                Effect::Done
            }
            R::Revoke { .. } => rejected(Rejection::LeaseNotFound),
            R::Put { key, value, lease } => self.put(key, value.as_deref(), *lease),
            R::Delete { key } => {
                Effect::Replaced(self.delete(|it| key.as_ref().is_none_or(|key| key == it)))
            }
            R::Unlock { key } => {
                self.delete(|it| it == key);
                Effect::Done
            }
            R::Proclaim { leader: None, .. } | R::Resign { leader: None } => {
                rejected(Rejection::NoLeaderKey)
            }
            R::Proclaim {
                leader: Some(leader),
                value,
            } => {
                if !self.has_entry(leader) {
                    // In a sharded cluster, a key outlives its lease for a moment.
                    let mut reasons = vec![Rejection::NotElected];
                    let has_lease = self.leases.contains_key(&leader.lease);
                    reasons.extend((!has_lease).then_some(Rejection::LeaseNotFound));
                    return Effect::Rejected(reasons);
                }
                match self.put(&leader.key, Some(value), Some(leader.lease)) {
                    Effect::Replaced(_) => Effect::Done,
                    rejection => rejection,
                }
            }
            R::Resign {
                leader: Some(leader),
            } => {
                if self.has_entry(leader) {
                    self.delete(|it| it == leader.key);
                }
                Effect::Done
            }
            R::KeepAlive { .. }
            | R::TimeToLive { .. }
            | R::Leases
            | R::Read
            | R::Acquire { .. }
            | R::Await { .. }
            | R::Leader { .. }
            | R::OpenSession => Effect::Done,
        }
    }
}
