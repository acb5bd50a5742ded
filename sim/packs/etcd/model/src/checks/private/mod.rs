//! Checks the rounds in which one client uses leases, locks, elections or sessions by itself.
//!
//! The requests of a round are sequential, so the checker tracks the set of states that the round
//! may be in. Three things happen without a request: a lease expires once its TTL has passed, a
//! write with an unknown outcome takes effect, and an open `Lock` or `Campaign` call advances or
//! fails. Each response must match at least one of the resulting states.
//!
//! The `lease`, `mutual-exclusion` and `sessions` checkers each run this for their own rounds.

mod deadlines;
mod responses;
mod state;
#[cfg(test)]
mod tests;

use super::{Verdict, Witness, facts::Facts, witness};
use crate::ops::{
    CompletedOp, LeaseId, OpEnd, SimTime, View, WaitQueueKind,
    call::{Body, Family, PrivateCall, PrivateRequest, Rejection, Reply, queue_key},
};
use responses::{Match, Step};
use squall_collections::Collect;
use state::{Phase, State};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

/// The number of possible states above which the rest of a round is not checked. A workload ends a
/// round after a few unknown outcomes, which keeps it far below this.
const MAX_STATES: usize = 4_096;

/// The operations on one key prefix, in order.
struct Round<'v> {
    facts: &'v Facts,
    ops: Vec<(&'v CompletedOp, &'v PrivateCall)>,
    /// The leases that the round's requests try to grant.
    leases: BTreeSet<LeaseId>,
}

/// The fields of a [`PrivateRequest::Acquire`].
struct Acquire<'v> {
    kind: WaitQueueKind,
    name: &'v str,
    lease: LeaseId,
    value: &'v str,
}

fn reply_of(op: &CompletedOp) -> Option<&Reply> {
    op.output()?.reply()
}

/// Returns the revision that a private request created, if its response reports one. A response in
/// a session may be that of an earlier request.
pub(super) fn created_revision(op: &CompletedOp) -> Option<u64> {
    let (call, reply) = (op.ask.private_call()?, reply_of(op)?);
    let has_written = match (&call.request, &reply.body) {
        (PrivateRequest::Put { .. }, Body::Keys { .. })
        | (PrivateRequest::Proclaim { .. }, Body::Done) => true,
        (PrivateRequest::Delete { .. }, Body::Keys { keys }) => !keys.is_empty(),
        _ => false,
    };
    let header = reply
        .header
        .filter(|_| has_written && call.session.is_none());
    header.map(|header| header.revision)
}

/// Returns the maximum number of revisions that a private request may cause, other than its
/// [`created_revision`].
pub(super) fn max_unreported_revisions(op: &CompletedOp) -> usize {
    use PrivateRequest as R;
    let Some(call) = op.ask.private_call() else {
        return 0;
    };
    let body = reply_of(op).map(|reply| &reply.body);
    match (&call.request, body) {
        // The server may create the entry, update it and delete it. It may also grant a lease.
        (R::Acquire { .. }, _) => 3,
        (_, Some(Body::Rejected { .. })) => 0,
        // The end of a lease deletes its keys.
        (R::Grant { .. } | R::Unlock { .. } | R::Resign { .. }, _) => 1,
        (R::Put { .. } | R::Delete { .. } | R::Proclaim { .. }, _) => {
            usize::from(body.is_none() || call.session.is_some())
        }
        _ => 0,
    }
}

/// Returns whether the history has a round that tests `family`.
pub(super) fn applies(view: &View<'_>, family: Family) -> bool {
    view.requests().any(|op| {
        op.sent()
            .private_call()
            .is_some_and(|call| call.family() == family)
    })
}

/// Returns `verdict` if it is a violation. Otherwise, checks the rounds that test `family`.
pub(super) fn check_after(
    verdict: Verdict,
    view: &squall_history::View<'_>,
    family: Family,
) -> Verdict {
    if matches!(verdict, Verdict::Invalid(_)) {
        return verdict;
    }
    let found = View::with_typed(view, |view| check(view, family)).flatten();
    found.map_or(verdict, |witness| Verdict::Invalid(Box::new(witness)))
}

fn check(view: &View<'_>, family: Family) -> Option<Witness> {
    let mut by_prefix: BTreeMap<&str, Vec<(&CompletedOp, &PrivateCall)>> = BTreeMap::new();
    for op in view
        .ops()
        .iter()
        .filter(|op| !matches!(op.end, OpEnd::Fail(_)))
    {
        if let Some(call) = op.ask.private_call().filter(|call| call.family() == family) {
            by_prefix.entry(&call.prefix).or_default().push((op, call));
        }
    }
    by_prefix.first_key_value()?;
    let facts = Facts::of(view);
    let rounds: Vec<Round<'_>> = by_prefix
        .into_values()
        .map(|ops| Round::new(&facts, ops))
        .collect();
    let violations = rounds.iter().filter_map(|round| {
        round
            .check_responses()
            .or_else(|| round.check_resends())
            .or_else(|| deadlines::check_expiry(round))
            .or_else(|| deadlines::check_cancelled_calls(round))
    });
    violations
        .min_by_key(|witness| witness.at)
        .or_else(|| deadlines::check_calls_return(&rounds))
        .or_else(|| check_session_ids(&rounds))
}

/// Checks that no session id is issued twice.
fn check_session_ids(rounds: &[Round<'_>]) -> Option<Witness> {
    let mut opened = BTreeMap::new();
    rounds
        .iter()
        .flat_map(|round| &round.ops)
        .find_map(|(op, _)| {
            let Body::Session { session } = reply_of(op)?.body else {
                return None;
            };
            let other = opened.insert(session, *op)?;
            let summary = format!("{} and {} both opened session {session}", other.id, op.id);
            Some(witness("wrong-response", &[other, op], summary))
        })
}

impl<'v> Round<'v> {
    fn new(facts: &'v Facts, ops: Vec<(&'v CompletedOp, &'v PrivateCall)>) -> Round<'v> {
        let leases = ops
            .iter()
            .filter_map(|(op, call)| match (&call.request, reply_of(op)) {
                (
                    _,
                    Some(Reply {
                        body: Body::Granted { lease, .. },
                        ..
                    }),
                )
                | (PrivateRequest::Grant { lease, .. }, _) => Some(*lease).filter(|it| it.0 != 0),
                _ => None,
            });
        let leases = leases.collect();
        Round { facts, ops, leases }
    }

    fn acquire_at(&self, position: usize) -> Option<Acquire<'v>> {
        match &self.ops[position].1.request {
            PrivateRequest::Acquire {
                kind,
                name,
                lease,
                value,
            } => Some(Acquire {
                kind: *kind,
                name,
                lease: *lease,
                value,
            }),
            _ => None,
        }
    }

    /// Returns the operation that started the call that the operation at `position` reports on.
    fn acquire_of(&self, position: usize) -> Option<(usize, Acquire<'v>)> {
        let (PrivateRequest::Acquire { name, lease, .. }
        | PrivateRequest::Await { name, lease, .. }) = &self.ops[position].1.request
        else {
            return None;
        };
        let mut earlier = (0..=position)
            .rev()
            .filter_map(|at| Some((at, self.acquire_at(at)?)));
        earlier.find(|(_, acquire)| acquire.name == name && acquire.lease == *lease)
    }

    /// Returns the states that can follow `state` by the time `now`, without a new request.
    fn successors(&self, state: &State, now: SimTime) -> Vec<State> {
        let mut all = vec![];
        let mut add = |change: &dyn Fn(&mut State)| {
            let mut next = state.clone();
            change(&mut next);
            all.push(next);
        };
        for (id, lease) in &state.leases {
            let ttl = Duration::from_secs(lease.ttl().unsigned_abs());
            if self.facts.max_elapsed(lease.renewed, now) >= ttl {
                add(&|next| next.end_lease(*id));
            }
        }
        for position in &state.delayed {
            let (op, call) = self.ops[*position];
            add(&|next| {
                next.delayed.remove(position);
                next.write(call, op.invoked);
            });
        }
        for (position, phase) in &state.calls {
            let call = self
                .acquire_at(*position)
                .expect("only an acquire starts a call");
            let key = queue_key(call.name, call.lease);
            add(&|next| {
                let next_phase = match phase {
                    Phase::Sent if next.enqueue(call.kind, call.name, call.lease, call.value) => {
                        Phase::Queued
                    }
                    Phase::Queued if next.head(call.name).is_some_and(|it| it.key == key) => {
                        Phase::Granted
                    }
                    unchanged => *unchanged,
                };
                next.calls.insert(*position, next_phase);
            });
            // A call that fails or is cancelled deletes its key.
            add(&|next| {
                next.calls.remove(position);
                next.delete(|it| it == key);
            });
        }
        all
    }

    /// Returns the states that match a response, or what the first state expected if none does.
    /// Returns `None` if there are too many states.
    fn advance(
        &self,
        mut states: Vec<State>,
        now: SimTime,
        check: impl Fn(&mut State) -> Match,
    ) -> Option<Result<Vec<State>, String>> {
        let mut seen: BTreeSet<State> = states.iter().cloned().collect_set();
        let mut next = 0;
        while let Some(state) = states.get(next) {
            let successors = self.successors(state, now).into_iter();
            states.extend(successors.filter(|it| !seen.contains(it) && seen.insert(it.clone())));
            next += 1;
            if states.len() > MAX_STATES {
                return None;
            }
        }
        let mut expected = None;
        seen.clear();
        states.retain_mut(|state| match check(state) {
            Ok(()) => seen.insert(state.clone()),
            Err(text) => {
                expected.get_or_insert(text);
                false
            }
        });
        Some(
            expected
                .filter(|_| states.is_empty())
                .map_or(Ok(states), Err),
        )
    }

    /// Returns whether the model can predict the response to an operation, and those after it.
    fn is_predictable(&self, position: usize, states: &[State]) -> bool {
        let (op, call) = self.ops[position];
        // The final reads can overlap the last operation of a client that is stuck.
        let next = self.ops.get(position + 1);
        if op.output().is_some() && next.is_some_and(|(next, _)| next.invoked_at < op.ended_at) {
            return false;
        }
        match (&call.request, reply_of(op).map(|reply| &reply.body)) {
            // The server may have granted a lease whose id is unknown.
            (
                PrivateRequest::Acquire {
                    lease: LeaseId(0), ..
                },
                body,
            ) => {
                matches!(body, Some(Body::Acquired { .. } | Body::Rejected { .. }))
            }
            // In a sharded cluster, each replica group has its own copy of a session. An id can be
            // granted again before the keys of its previous lease are deleted.
            _ if !self.facts.is_sharded => true,
            (PrivateRequest::Grant { lease, .. }, None | Some(Body::Granted { .. }))
                if states.iter().any(|state| state.leases.contains_key(lease)) =>
            {
                false
            }
            _ => call.session.is_none(),
        }
    }

    fn check_responses(&self) -> Option<Witness> {
        let mut states = vec![State::default()];
        for (position, (op, call)) in self.ops.iter().copied().enumerate() {
            if !self.is_predictable(position, &states) {
                return None;
            }
            for state in &mut states {
                match &call.request {
                    PrivateRequest::Acquire { lease, .. } if lease.0 != 0 => {
                        state.calls.insert(position, Phase::Sent);
                    }
                    PrivateRequest::Grant {
                        lease: LeaseId(0), ..
                    }
                    | PrivateRequest::KeepAlive { .. }
                    | PrivateRequest::Await { .. }
                    | PrivateRequest::OpenSession => {}
                    request if request.may_write() && op.end == OpEnd::Open => {
                        state.delayed.insert(position);
                    }
                    _ => {}
                }
            }
            let (OpEnd::Ok(returned, _), Some(reply)) = (&op.end, reply_of(op)) else {
                continue;
            };
            let step = Step {
                round: self,
                position,
                op,
                call,
                reply,
                returned: *returned,
            };
            let mut result = self.advance(states, *returned, |state| step.check(state))?;
            if let Body::Renewed { leases } = &reply.body {
                for (id, ttl) in leases {
                    let Ok(states) = result else { break };
                    result = self.advance(states, *returned, |it| step.renewal(it, *id, *ttl))?;
                }
            }
            match result {
                Ok(matching) => states = matching,
                Err(expected) => return Some(self.mismatch(position, reply, &expected)),
            }
        }
        None
    }

    fn mismatch(&self, position: usize, reply: &Reply, expected: &str) -> Witness {
        const CONTEXT: usize = 12;
        let (op, call) = self.ops[position];
        let summary = format!(
            "{}'s {} `{call}` returned `{reply}`; expected {expected}",
            op.client, op.id
        );
        let mut found = witness("wrong-response", &[op], summary);
        let earlier = self.ops[..position]
            .iter()
            .filter(|(_, call)| call.request.may_write());
        let describe = |(op, call): &(&CompletedOp, &PrivateCall)| {
            let outcome = reply_of(op).map_or("unknown outcome".to_string(), Reply::to_string);
            format!("{} at {} {call}: {outcome}", op.id, op.invoked)
        };
        found.details = earlier.rev().take(CONTEXT).map(describe).collect();
        found.details.push(format!(
            "no other client uses {}; its last writes were:",
            call.prefix
        ));
        found.details.reverse();
        found
    }

    /// Checks that a request that is sent again in its session gets the same response.
    fn check_resends(&self) -> Option<Witness> {
        let mut first: BTreeMap<(u64, u64), (&CompletedOp, &Reply)> = BTreeMap::new();
        self.ops.iter().find_map(|(op, call)| {
            let (mark, reply) = (call.session?, reply_of(op)?);
            if let Body::Rejected {
                reason:
                    Rejection::SessionNotFound | Rejection::Acknowledged | Rejection::InvalidMark,
                ..
            } = reply.body
            {
                return None;
            }
            let (other, original) = *first
                .entry((mark.session, mark.sequence))
                .or_insert((op, reply));
            let revision = |reply: &Reply| reply.header.map_or(0, |header| header.revision);
            (original.body != reply.body || revision(original) != revision(reply)).then(|| {
                let summary = format!(
                    "`{call}` returned `{original}` at revision {}, but `{reply}` at revision {} \
                     when it was resent",
                    revision(original),
                    revision(reply)
                );
                witness("retry-response-differs", &[other, op], summary)
            })
        })
    }
}
