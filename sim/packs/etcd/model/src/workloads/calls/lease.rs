//! Rounds on a few leases and keys, optionally in client sessions.
//!
//! Requests draw from the same few ids and keys whether or not they exist. This moves keys between
//! leases, grants ids twice and uses leases that have ended.

use super::{
    Weights, pause,
    round::{LONG_TTL, Round, draw_hop},
};
use crate::ops::{
    Answer, LeaseId, Op, Output, SeededStream,
    call::{Body, Family, PrivateRequest, Rejection, SessionMark},
};
use squall_scenario::{values::Span, workloads::OpTiming};
use std::collections::BTreeSet;

/// The number of lease ids that a round chooses, and its number of keys.
const SLOTS: u64 = 3;

/// The time to live values at and around etcd's limits, in seconds.
const BOUNDARY_TTLS: [i64; 6] = [0, -1, 1 << 32, 9_000_000_000, 9_000_000_001, i64::MAX];

#[derive(Clone, Copy, PartialEq)]
enum Action {
    Grant,
    Revoke,
    KeepAlive,
    TimeToLive,
    Leases,
    Attach,
    Detach,
    KeepLease,
    KeepValue,
    Delete,
    DeleteAll,
    Read,
    OpenSession,
    Resend,
}

const ACTIONS: [(Action, u64); 14] = [
    (Action::Grant, 5),
    (Action::Revoke, 4),
    (Action::KeepAlive, 4),
    (Action::TimeToLive, 8),
    (Action::Leases, 2),
    (Action::Attach, 12),
    (Action::Detach, 3),
    (Action::KeepLease, 2),
    (Action::KeepValue, 2),
    (Action::Delete, 3),
    (Action::DeleteAll, 1),
    (Action::Read, 4),
    (Action::OpenSession, 2),
    (Action::Resend, 16),
];

#[derive(Clone, Copy, PartialEq)]
enum Variation {
    ShortTtl,
    BoundaryTtl,
    ServerChosenId,
    NegativeId,
    EndedLease,
    /// The client acknowledges all earlier responses of its session.
    Acknowledge,
    /// The client skips a sequence number, and uses it later.
    OutOfOrder,
    OldSession,
    InvalidMark,
}

/// The chance of each variation in percent, before the workload's seed scales it.
const VARIATIONS: [(Variation, u64); 9] = [
    (Variation::ShortTtl, 20),
    (Variation::BoundaryTtl, 6),
    (Variation::ServerChosenId, 6),
    (Variation::NegativeId, 6),
    (Variation::EndedLease, 8),
    (Variation::Acknowledge, 15),
    (Variation::OutOfOrder, 6),
    (Variation::OldSession, 6),
    (Variation::InvalidMark, 1),
];

/// The next sequence number of a session, and one that was skipped.
struct Session {
    id: u64,
    next: u64,
    acknowledged: u64,
    skipped: Option<u64>,
}

#[derive(Default)]
struct Known {
    /// The leases that requests have named.
    leases: Vec<LeaseId>,
    /// The leases that probably exist.
    live: BTreeSet<LeaseId>,
    /// The sessions, oldest first.
    sessions: Vec<Session>,
    /// Whether the newest session is probably open.
    has_session: bool,
    /// The requests that were sent in sessions.
    sent: Vec<(SessionMark, PrivateRequest)>,
}

pub(in crate::workloads) struct Source {
    round: Round,
    known: Known,
    uses_sessions: bool,
    think: Span,
    max_ttl: u64,
    actions: Weights<Action>,
    variations: Weights<Variation>,
}

impl Source {
    /// Creates a generator of `family`'s rounds. A short lease lasts up to `max_ttl` seconds.
    pub(in crate::workloads) fn new(
        family: Family,
        seed: u64,
        client: &str,
        think: Span,
        max_ttl: u64,
    ) -> Source {
        Source {
            round: Round::new(seed, family, client),
            known: Known::default(),
            uses_sessions: family == Family::Session,
            think,
            max_ttl,
            actions: Weights::draw(seed, "lease actions", &ACTIONS),
            variations: Weights::draw(seed, "lease variations", &VARIATIONS),
        }
    }

    fn lease(&self, rng: &mut SeededStream) -> LeaseId {
        let live: Vec<LeaseId> = self.known.live.iter().copied().collect();
        let candidates = if self.variations.occurs(rng, Variation::EndedLease) {
            &self.known.leases
        } else {
            &live
        };
        if candidates.is_empty() {
            self.round.lease(0)
        } else {
            *rng.pick(candidates)
        }
    }

    fn grant(&self, rng: &mut SeededStream) -> PrivateRequest {
        // A session neither records a rejected TTL nor lets the client learn a lost lease id.
        let varies =
            |rng: &mut SeededStream, it| !self.uses_sessions && self.variations.occurs(rng, it);
        let lease = if varies(rng, Variation::ServerChosenId) {
            LeaseId(0)
        } else if varies(rng, Variation::NegativeId) {
            LeaseId(-self.round.lease(0).0)
        } else {
            self.round.lease(rng.below(SLOTS))
        };
        let ttl = if varies(rng, Variation::BoundaryTtl) {
            *rng.pick(&BOUNDARY_TTLS)
        } else if varies(rng, Variation::ShortTtl) {
            rng.in_range(1..=self.max_ttl) as i64
        } else {
            LONG_TTL + rng.below(1_000) as i64
        };
        PrivateRequest::Grant { lease, ttl }
    }

    fn request(&self, action: Action, rng: &mut SeededStream) -> PrivateRequest {
        use PrivateRequest as R;
        let key = format!("{}k{}", self.round.prefix, rng.below(SLOTS));
        let (value, lease) = (Some(self.round.value()), self.lease(rng));
        match action {
            Action::Grant => self.grant(rng),
            Action::Revoke => R::Revoke { lease },
            Action::KeepAlive => R::KeepAlive {
                leases: (0..rng.in_range(1..=4)).map(|_| self.lease(rng)).collect(),
            },
            Action::TimeToLive => R::TimeToLive {
                lease,
                keys: rng.ratio(4, 5),
            },
            Action::Leases => R::Leases,
            Action::Attach => R::Put {
                key,
                value,
                lease: Some(lease),
            },
            Action::Detach => R::Put {
                key,
                value,
                lease: Some(LeaseId(0)),
            },
            Action::KeepLease => R::Put {
                key,
                value,
                lease: None,
            },
            Action::KeepValue => R::Put {
                key,
                value: None,
                lease: [Some(lease), Some(lease), Some(LeaseId(0)), None][rng.below(4) as usize],
            },
            Action::Delete => R::Delete { key: Some(key) },
            Action::DeleteAll => R::Delete { key: None },
            Action::Read | Action::Resend => R::Read,
            Action::OpenSession => R::OpenSession,
        }
    }

    /// Returns the place in a session for a new request.
    fn next_mark(&mut self, rng: &mut SeededStream) -> Option<SessionMark> {
        let newest = self.known.sessions.len().checked_sub(1)?;
        let mut occurs = |variation| self.variations.occurs(rng, variation);
        let (is_old, is_invalid) = (
            occurs(Variation::OldSession),
            occurs(Variation::InvalidMark),
        );
        let (acknowledges, is_out_of_order) = (
            occurs(Variation::Acknowledge),
            occurs(Variation::OutOfOrder),
        );
        // One more than the newest represents a session that was never opened.
        let position = if is_old {
            rng.below(newest as u64 + 2) as usize
        } else {
            newest
        };
        let Some(session) = self.known.sessions.get_mut(position) else {
            return Some(SessionMark {
                session: u64::MAX >> 1,
                sequence: 1,
                acknowledged: 1,
            });
        };
        let sequence = session.skipped.take().unwrap_or_else(|| {
            session.skipped = is_out_of_order.then_some(session.next);
            session.next += 1 + u64::from(is_out_of_order);
            session.next - 1
        });
        if acknowledges {
            session.acknowledged =
                rng.in_range(session.acknowledged..=sequence.max(session.acknowledged));
        }
        Some(SessionMark {
            session: session.id,
            sequence,
            acknowledged: if is_invalid {
                sequence + 1
            } else {
                session.acknowledged.min(sequence)
            },
        })
    }
}

impl squall_scenario::workloads::Source for Source {
    type Ask = Op;
    type Answer = Output;

    fn next(&mut self) -> Option<(OpTiming, Op)> {
        use PrivateRequest as R;
        let mut rng = self.round.next_stream();
        if self.round.is_over() {
            self.round.start_next(&mut rng);
            self.known = Known::default();
        }
        let timing = pause(self.think.draw(&mut rng));
        let is_possible = |action| match action {
            Action::OpenSession => self.uses_sessions,
            Action::Resend => !self.known.sent.is_empty(),
            Action::KeepAlive | Action::Leases => !self.uses_sessions,
            _ => true,
        };
        let action = if self.uses_sessions && !self.known.has_session {
            Action::OpenSession
        } else if self.known.live.len() < 2 && rng.ratio(1, 2) {
            Action::Grant
        } else if rng.ratio(1, 8) {
            Action::Read
        } else {
            self.actions
                .pick(&mut rng, is_possible)
                .unwrap_or(Action::Attach)
        };
        let hop = draw_hop(&mut rng);
        if action == Action::Resend {
            // Mostly resend a recent request, whose response the session still has.
            let reach = if rng.ratio(3, 4) { 3 } else { usize::MAX };
            let recent = &self.known.sent[self.known.sent.len().saturating_sub(reach)..];
            let (mark, request) = rng.pick(recent).clone();
            return Some((timing, self.round.op(hop, Some(mark), request)));
        }
        let request = self.request(action, &mut rng);
        let joins = matches!(
            request,
            R::Grant { .. } | R::Revoke { .. } | R::Put { .. } | R::Delete { .. }
        );
        let mark = joins.then(|| self.next_mark(&mut rng)).flatten();
        self.known
            .sent
            .extend(mark.map(|mark| (mark, request.clone())));
        Some((timing, self.round.op(hop, mark, request)))
    }

    fn probe(&self) -> Op {
        self.round.op(0, None, PrivateRequest::Read)
    }

    fn answered(&mut self, op: &Op, response: &Answer) {
        let (Some(call), Some(reply)) = (op.private_call(), response.output.reply()) else {
            return;
        };
        let known = &mut self.known;
        match (&call.request, &reply.body) {
            (_, Body::Granted { lease, .. })
            | (
                PrivateRequest::Grant { lease, .. },
                Body::Rejected {
                    reason: Rejection::LeaseExists,
                    ..
                },
            ) => {
                known.live.insert(*lease);
                known.leases.push(*lease);
            }
            (_, Body::Session { session }) => {
                known.has_session = true;
                known.sessions.push(Session {
                    id: *session,
                    next: 1,
                    acknowledged: 1,
                    skipped: None,
                });
            }
            (
                _,
                Body::Rejected {
                    reason: Rejection::SessionNotFound,
                    ..
                },
            ) => {
                known.has_session &=
                    call.session.map(|it| it.session) != known.sessions.last().map(|it| it.id);
            }
            (PrivateRequest::Revoke { lease }, _)
            | (
                _,
                Body::TimeToLive {
                    lease,
                    granted_ttl: 0,
                    ..
                },
            )
            | (
                PrivateRequest::Put {
                    lease: Some(lease), ..
                },
                Body::Rejected {
                    reason: Rejection::LeaseNotFound,
                    ..
                },
            ) => _ = known.live.remove(lease),
            _ => {}
        }
    }

    fn unanswered(&mut self, op: &Op) {
        let Some(call) = op.private_call().filter(|call| call.request.may_write()) else {
            return;
        };
        if let PrivateRequest::Grant { lease, .. } = call.request {
            self.known.leases.extend(Some(lease).filter(|it| it.0 != 0));
        }
        self.round.add_uncertainty();
    }
}
