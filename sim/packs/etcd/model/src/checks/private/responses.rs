//! Compares a response with one state that its round may be in.
//!
//! Each function advances the state, and records in it what the response reveals, such as a
//! revision. On a mismatch, it returns a description of the expected response.

use super::{
    Round,
    state::{Effect, Key, Lease, Phase, Session, State},
};
use crate::ops::{
    CompletedOp, LeaseId, MAX_MINIMUM_TTL, SimTime, WaitQueueKind,
    call::{Body, LeaderKey, PrivateCall, PrivateRequest, Rejection, Reply, StoredKey, queue_key},
};
use squall_collections::{Collect, DynSort};
use std::{collections::BTreeSet, time::Duration};

/// A description of the expected response, if the actual one differs.
pub(super) type Match = Result<(), String>;

/// The number of seconds by which a new leader may extend a lease.
const MAX_EXTENSION: Duration = Duration::from_secs(2);

fn require(condition: bool, expected: impl FnOnce() -> String) -> Match {
    if condition { Ok(()) } else { Err(expected()) }
}

/// Records `value` if it is not known yet. Returns whether it equals the known value.
fn learn<T: Copy + PartialEq>(known: &mut Option<T>, value: T) -> bool {
    *known.get_or_insert(value) == value
}

fn describe(keys: &[Key]) -> String {
    let revision = |it: Option<u64>| it.map_or("?".to_string(), |it| it.to_string());
    let describe = |it: &Key| {
        let (created, modified) = (revision(it.created), revision(it.modified));
        format!(
            "{} = {} (lease {}, created {created}, modified {modified}, version {})",
            it.key, it.value, it.lease, it.version
        )
    };
    let keys: Vec<String> = keys.iter().map(describe).collect();
    format!("{{{}}}", keys.join(", "))
}

/// Matches `expected`, which is sorted by age, with `found`, which must be sorted by key.
fn match_keys(expected: &mut [Key], found: &[StoredKey]) -> Match {
    let mut keys = expected.to_vec();
    let matches = |key: &mut Key| {
        found.iter().find(|it| it.key == key.key).is_some_and(|it| {
            (&it.value, it.lease, it.version) == (&key.value, key.lease, key.version)
                && (it.version == 1) == (it.created == it.modified)
                && learn(&mut key.created, it.created)
                && learn(&mut key.modified, it.modified)
        })
    };
    let is_match = keys.len() == found.len()
        && found.is_sorted_by_key(|it| &it.key)
        && keys.iter_mut().all(matches)
        && keys.is_sorted_by_key(|it| it.created);
    require(is_match, || describe(expected))?;
    expected.clone_from_slice(&keys);
    Ok(())
}

fn match_granted_ttl(id: LeaseId, lease: &mut Lease, ttl: i64) -> Match {
    let least = lease.requested_ttl.max(1);
    let is_possible = (least..=least.max(MAX_MINIMUM_TTL as i64)).contains(&ttl);
    require(is_possible && learn(&mut lease.granted_ttl, ttl), || {
        format!("lease {id} with a TTL of {} s", lease.ttl())
    })
}

/// A successful operation of a round.
pub(super) struct Step<'r> {
    pub(super) round: &'r Round<'r>,
    /// The operation's position in the round.
    pub(super) position: usize,
    pub(super) op: &'r CompletedOp,
    pub(super) call: &'r PrivateCall,
    pub(super) reply: &'r Reply,
    pub(super) returned: SimTime,
}

impl Step<'_> {
    fn revision(&self) -> u64 {
        self.reply.header.map_or(0, |header| header.revision)
    }

    /// Matches the whole response, except for the renewals of a keep-alive stream.
    pub(super) fn check(&self, state: &mut State) -> Match {
        use PrivateRequest as R;
        match (&self.call.request, &self.reply.body) {
            (R::KeepAlive { leases }, body) => {
                let is_in_order = matches!(body, Body::Renewed { leases: found }
                    if found.iter().map(|(id, _)| id).eq(leases));
                require(is_in_order, || "a response for each lease, in order".into())
            }
            (R::TimeToLive { lease, keys }, _) => self.time_to_live(state, *lease, *keys),
            (R::Leases, Body::Leases { leases }) => self.leases(state, leases),
            (R::Read, Body::Keys { keys }) => match_keys(&mut state.keys, keys),
            (R::Leader { name, .. }, body) => match (state.head(name), body) {
                (Some(head), Body::Keys { keys }) => match_keys(std::slice::from_mut(head), keys),
                (Some(head), _) => Err(describe(std::slice::from_ref(head))),
                (None, body) => match_effect(Effect::Rejected(vec![Rejection::NoCandidate]), body),
            },
            (R::OpenSession, Body::Session { session }) => {
                state.sessions.insert(*session, Session::new());
                Ok(())
            }
            (R::Leases | R::Read | R::OpenSession, _) => Err("a successful response".into()),
            (R::Acquire { .. } | R::Await { .. }, _) => self.wait(state),
            _ => self.write(state),
        }
    }

    /// Matches one response of a keep-alive stream.
    pub(super) fn renewal(&self, state: &mut State, id: LeaseId, ttl: i64) -> Match {
        let Some(lease) = state.leases.get_mut(&id) else {
            return require(ttl == 0, || format!("no lease {id}"));
        };
        lease.renewed = self.op.invoked;
        match_granted_ttl(id, lease, ttl)
    }

    fn time_to_live(&self, state: &mut State, id: LeaseId, with_keys: bool) -> Match {
        let Body::TimeToLive {
            lease: found,
            ttl,
            granted_ttl,
            keys,
        } = &self.reply.body
        else {
            return Err("a successful response".into());
        };
        require(*found == id, || format!("lease {id}"))?;
        let Some(lease) = state.leases.get_mut(&id) else {
            let is_missing = (*ttl, *granted_ttl, keys.len()) == (-1, 0, 0);
            return require(is_missing, || format!("no lease {id}"));
        };
        match_granted_ttl(id, lease, *granted_ttl)?;
        // The remaining time is rounded down. etcd reports a negative time for an overdue lease.
        let elapsed = self.round.facts.max_elapsed(lease.renewed, self.returned);
        let guaranteed = Duration::from_secs(lease.ttl().unsigned_abs()).saturating_sub(elapsed);
        let least = guaranteed.as_secs() as i64;
        let extension = self.round.facts.slack.step(MAX_EXTENSION).as_secs() as i64;
        let is_possible =
            (*ttl >= least || guaranteed.is_zero()) && *ttl <= lease.ttl() + extension;
        require(is_possible, || format!("{least} to {} s left", lease.ttl()))?;
        let attached = state.keys.iter().filter(|it| with_keys && it.lease == id);
        let mut expected: Vec<&str> = attached.map(|it| &*it.key).collect();
        let mut found: Vec<&str> = keys.iter().map(String::as_str).collect();
        expected.dyn_sort();
        found.dyn_sort();
        require(found == expected, || {
            format!("keys [{}]", expected.join(", "))
        })
    }

    fn leases(&self, state: &State, found: &[LeaseId]) -> Match {
        let listed: BTreeSet<&LeaseId> = found.iter().collect_set();
        require(listed.len() == found.len(), || "each lease once".into())?;
        // etcd lists the leases of one node, which may lag. In a sharded cluster, a lease leaves
        // the list before its keys are deleted.
        if !self.round.facts.is_built_in || self.round.facts.is_sharded {
            return Ok(());
        }
        self.round.leases.iter().try_for_each(|id| {
            let exists = state.leases.contains_key(id);
            let word = if exists { "with" } else { "without" };
            require(listed.contains(id) == exists, || {
                format!("a list {word} lease {id}")
            })
        })
    }

    fn write(&self, state: &mut State) -> Match {
        let mut call = self.call.clone();
        match (&mut call.request, &self.reply.body, call.session) {
            (PrivateRequest::Grant { lease: id, .. }, Body::Granted { lease, .. }, _)
                if id.0 == 0 =>
            {
                require(lease.0 != 0, || "a lease id other than 0".into())?;
                *id = *lease;
            }
            // Other clients' sessions can evict this one at any time.
            (_, Body::Rejected { reason, .. }, Some(mark))
                if *reason == Rejection::SessionNotFound =>
            {
                state.sessions.remove(&mark.session);
            }
            _ => {}
        }
        let (effect, is_new) = state.write(&call, self.op.invoked);
        let is_rejected = matches!(effect, Effect::Rejected(_));
        match_effect(effect, &self.reply.body)?;
        if !is_new || is_rejected {
            return Ok(());
        }
        let written = match (&call.request, &self.reply.body) {
            (_, Body::Granted { lease: id, ttl, .. }) => {
                let lease = state
                    .leases
                    .get_mut(id)
                    .expect("the lease was just granted");
                return match_granted_ttl(*id, lease, *ttl);
            }
            (PrivateRequest::Put { key, .. }, _) => key,
            (
                PrivateRequest::Proclaim {
                    leader: Some(leader),
                    ..
                },
                _,
            ) => &leader.key,
            _ => return Ok(()),
        };
        let key = state.key(written).expect("the key was just written");
        key.modified = Some(self.revision());
        if key.version == 1 {
            key.created = key.modified;
        }
        Ok(())
    }

    /// Matches the state of a `Lock` or `Campaign` call.
    fn wait(&self, state: &mut State) -> Match {
        let Some((position, acquire)) = self.round.acquire_of(self.position) else {
            return Ok(());
        };
        let (name, mut lease) = (acquire.name, acquire.lease);
        if let Body::Waiting { keys, .. } = &self.reply.body {
            return match_keys(&mut state.keys, keys);
        }
        let mut phase = state.calls.remove(&position);
        if let (0, Body::Acquired { key, .. }) = (lease.0, &self.reply.body) {
            // The server granted a lease, whose id is the end of the key.
            let id = key
                .rsplit('/')
                .next()
                .and_then(|id| i64::from_str_radix(id, 16).ok());
            lease = LeaseId(
                id.filter(|id| *id != 0)
                    .ok_or("a key that ends with a lease id")?,
            );
            let granted = Lease {
                requested_ttl: 1,
                granted_ttl: None,
                renewed: self.op.invoked,
            };
            state.leases.insert(lease, granted);
            state.enqueue(acquire.kind, name, lease, acquire.value);
            let is_head = state.head(name).is_some_and(|head| head.lease == lease);
            phase = is_head.then_some(Phase::Granted);
        }
        let (key, has_lease) = (queue_key(name, lease), state.leases.contains_key(&lease));
        match &self.reply.body {
            Body::Acquired { key: found, leader } => {
                require(phase == Some(Phase::Granted), || match state.head(name) {
                    Some(head) if has_lease => format!("a wait behind {}", head.key),
                    _ => format!("an error, because {key} is not in the queue"),
                })?;
                require(*found == key, || format!("the key {key}"))?;
                let Some(leader) = leader else {
                    return require(acquire.kind == WaitQueueKind::Lock, || {
                        "a leader key".into()
                    });
                };
                let LeaderKey { revision, .. } = *leader;
                let is_match = (&*leader.name, leader.lease) == (name, lease)
                    && state
                        .key(&key)
                        .is_none_or(|it| learn(&mut it.created, revision));
                require(is_match, || {
                    format!("the name, lease and create revision of {key}")
                })
            }
            Body::Rejected { reason, .. } => {
                let is_justified = match reason {
                    Rejection::LeaseNotFound => !has_lease,
                    Rejection::EntryDeleted | Rejection::NotElected => {
                        let was_queued = phase.is_some_and(|phase| phase != Phase::Sent);
                        state.key(&key).is_none() && (was_queued || !has_lease)
                    }
                    _ => false,
                };
                require(is_justified, || {
                    format!("no error, because lease {lease} exists")
                })
            }
            _ => Err("the response to a lock or a campaign".into()),
        }
    }
}

fn match_effect(effect: Effect, body: &Body) -> Match {
    match (effect, body) {
        (Effect::Done, Body::Done) => Ok(()),
        (Effect::Done, _) => Err("success".into()),
        (Effect::Granted(id), body) => require(
            matches!(body, Body::Granted { lease, error, .. } if *lease == id && error.is_empty()),
            || format!("a grant of lease {id}"),
        ),
        (Effect::Replaced(mut previous), Body::Keys { keys }) => match_keys(&mut previous, keys),
        (Effect::Replaced(previous), _) => Err(describe(&previous)),
        (Effect::Rejected(reasons), body) => require(
            matches!(body, Body::Rejected { reason, .. } if reasons.contains(reason)),
            || format!("the error `{}`", reasons[0]),
        ),
    }
}
