//! Rounds in which one client plays all the contenders for two locks or elections.
//!
//! Each contender is a lease. It may hold, wait, give up, call again, or use an entry that it no
//! longer has.

use super::{
    Weights, pause,
    round::{LONG_TTL, Round, draw_hop},
};
use crate::ops::{
    Answer, LeaseId, Op, Output, SeededStream, WaitQueueKind,
    call::{Body, Call, Family, LeaderKey, PrivateRequest, queue_key},
};
use squall_scenario::{values::Span, workloads::OpTiming};

/// The maximum number of contenders at a time.
const MAX_CONTENDERS: usize = 4;

/// The number of reads that may find the key of a cancelled call before the client leaves the round
/// as it is. The final reads then show whether the key stays for good.
const MAX_CLEANUP_READS: u32 = 4;

#[derive(Clone, Copy, PartialEq)]
enum Action {
    Grant,
    Acquire,
    AcquireAndAbandon,
    AcquireAgain,
    AcquireWithEndedLease,
    Await,
    Cancel,
    Release,
    ReleaseStale,
    Proclaim,
    ProclaimStale,
    OmitLeaderKey,
    Leader,
    Observe,
    Revoke,
    Read,
}

const ACTIONS: [(Action, u64); 16] = [
    (Action::Grant, 3),
    (Action::Acquire, 14),
    (Action::AcquireAndAbandon, 4),
    (Action::AcquireAgain, 4),
    (Action::AcquireWithEndedLease, 2),
    (Action::Await, 6),
    (Action::Cancel, 5),
    (Action::Release, 8),
    (Action::ReleaseStale, 6),
    (Action::Proclaim, 4),
    (Action::ProclaimStale, 5),
    (Action::OmitLeaderKey, 1),
    (Action::Leader, 4),
    (Action::Observe, 2),
    (Action::Revoke, 2),
    (Action::Read, 3),
];

#[derive(Default)]
struct Known {
    grants: u64,
    /// The leases that are in no queue.
    idle: Vec<LeaseId>,
    /// The name and the lease of each open call, oldest first.
    waiting: Vec<(String, LeaseId)>,
    /// The entries at the head of their queues.
    held: Vec<LeaderKey>,
    /// The entries that were released or revoked.
    stale: Vec<LeaderKey>,
    revoked: Vec<LeaseId>,
    /// The key of a cancelled call that may remain, and the number of reads since.
    cancelled: Option<(String, u32)>,
}

impl Known {
    /// Stops using `lease` for new calls.
    fn retire(&mut self, lease: LeaseId) {
        self.idle.retain(|it| *it != lease);
        self.stale
            .extend(self.held.extract_if(.., |it| it.lease == lease));
    }
}

pub(in crate::workloads) struct Source {
    kind: WaitQueueKind,
    round: Round,
    known: Known,
    /// Whether to cancel the next call before it is known to wait.
    abandons_next: bool,
    think: Span,
    actions: Weights<Action>,
}

impl Source {
    pub(in crate::workloads) fn new(
        kind: WaitQueueKind,
        seed: u64,
        client: &str,
        think: Span,
    ) -> Source {
        Source {
            kind,
            round: Round::new(seed, Family::Queue, client),
            known: Known::default(),
            abandons_next: false,
            think,
            actions: Weights::draw(seed, "queue actions", &ACTIONS),
        }
    }

    /// Returns the name of a queue. One name is a prefix of the other.
    fn name(&self, rng: &mut SeededStream) -> String {
        let name = if rng.ratio(1, 5) { "q0" } else { "q" };
        format!("{}{name}", self.round.prefix)
    }

    fn acquire(&self, name: String, lease: LeaseId) -> PrivateRequest {
        let value = match self.kind {
            WaitQueueKind::Lock => String::new(),
            WaitQueueKind::Election => self.round.value(),
        };
        let kind = self.kind;
        PrivateRequest::Acquire {
            kind,
            name,
            lease,
            value,
        }
    }

    fn release(&self, entry: &LeaderKey) -> PrivateRequest {
        match self.kind {
            WaitQueueKind::Lock => PrivateRequest::Unlock {
                key: entry.key.clone(),
            },
            WaitQueueKind::Election => PrivateRequest::Resign {
                leader: Some(entry.clone()),
            },
        }
    }

    fn is_possible(&self, action: Action) -> bool {
        let Known {
            idle,
            waiting,
            held,
            stale,
            revoked,
            ..
        } = &self.known;
        let is_election = self.kind == WaitQueueKind::Election;
        match action {
            Action::Grant => idle.len() + waiting.len() + held.len() < MAX_CONTENDERS,
            Action::Acquire => !idle.is_empty(),
            Action::AcquireAndAbandon => !idle.is_empty() && !held.is_empty(),
            Action::AcquireAgain | Action::Release => !held.is_empty(),
            Action::AcquireWithEndedLease => revoked
                .iter()
                .any(|it| waiting.iter().all(|call| call.1 != *it)),
            Action::Await | Action::Cancel => !waiting.is_empty(),
            Action::ReleaseStale => !stale.is_empty(),
            Action::Proclaim | Action::Observe => is_election && !held.is_empty(),
            Action::ProclaimStale => is_election && !stale.is_empty(),
            Action::OmitLeaderKey | Action::Leader => is_election,
            Action::Revoke => !held.is_empty() || !waiting.is_empty(),
            Action::Read => true,
        }
    }

    fn request(&mut self, action: Action, rng: &mut SeededStream) -> PrivateRequest {
        use PrivateRequest as R;
        let Known {
            idle,
            waiting,
            held,
            stale,
            revoked,
            ..
        } = &self.known;
        let proclaim = |leader: Option<&LeaderKey>| R::Proclaim {
            leader: leader.cloned(),
            value: self.round.value(),
        };
        match action {
            Action::Grant => {
                self.known.grants += 1;
                R::Grant {
                    lease: self.round.lease(self.known.grants),
                    ttl: LONG_TTL,
                }
            }
            Action::Acquire => self.acquire(self.name(rng), *rng.pick(idle)),
            Action::AcquireAndAbandon => {
                self.abandons_next = true;
                self.acquire(rng.pick(held).name.clone(), *rng.pick(idle))
            }
            Action::AcquireAgain => {
                let entry = rng.pick(held);
                self.acquire(entry.name.clone(), entry.lease)
            }
            Action::AcquireWithEndedLease => {
                let lease = revoked
                    .iter()
                    .rfind(|it| waiting.iter().all(|call| call.1 != **it));
                self.acquire(self.name(rng), *lease.expect("the action is possible"))
            }
            Action::Await | Action::Cancel => {
                let (name, lease) = rng.pick(waiting).clone();
                let cancel = action == Action::Cancel;
                R::Await {
                    name,
                    lease,
                    cancel,
                }
            }
            Action::Release => self.release(rng.pick(held)),
            Action::ReleaseStale => self.release(rng.pick(stale)),
            Action::Proclaim => proclaim(Some(rng.pick(held))),
            Action::ProclaimStale => proclaim(Some(rng.pick(stale))),
            Action::OmitLeaderKey if rng.ratio(1, 2) => proclaim(None),
            Action::OmitLeaderKey => R::Resign { leader: None },
            Action::Leader => R::Leader {
                name: self.name(rng),
                observe: false,
            },
            Action::Observe => R::Leader {
                name: rng.pick(held).name.clone(),
                observe: true,
            },
            Action::Revoke => {
                let leases = held
                    .iter()
                    .map(|it| it.lease)
                    .chain(waiting.iter().map(|it| it.1));
                R::Revoke {
                    lease: *rng.pick(&leases.collect::<Vec<_>>()),
                }
            }
            Action::Read => R::Read,
        }
    }

    fn next_request(&mut self, rng: &mut SeededStream) -> PrivateRequest {
        let cleanup_reads = self.known.cancelled.as_ref().map(|(_, reads)| *reads);
        if cleanup_reads.is_some_and(|reads| reads < MAX_CLEANUP_READS) {
            return PrivateRequest::Read;
        }
        if cleanup_reads.is_some() || self.round.is_over() {
            self.round.start_next(rng);
            self.known = Known::default();
            if rng.ratio(1, 4) {
                return self.acquire(self.name(rng), LeaseId(0));
            }
        }
        // The oldest call of a queue without a holder must return now.
        let is_due =
            |(name, _): &&(String, LeaseId)| self.known.held.iter().all(|it| it.name != *name);
        if let Some((name, lease)) = self
            .known
            .waiting
            .iter()
            .find(is_due)
            .filter(|_| rng.ratio(2, 3))
        {
            let (name, lease) = (name.clone(), *lease);
            return PrivateRequest::Await {
                name,
                lease,
                cancel: false,
            };
        }
        let basics = [Action::Acquire, Action::Release, Action::Grant];
        let basic = basics.into_iter().find(|it| self.is_possible(*it));
        let action = if self.known.idle.len() + self.known.waiting.len() + self.known.held.len() < 2
        {
            Some(Action::Grant)
        } else if rng.ratio(1, 5) {
            basic
        } else {
            self.actions.pick(rng, |action| self.is_possible(action))
        };
        self.request(action.unwrap_or(Action::Read), rng)
    }
}

impl squall_scenario::workloads::Source for Source {
    type Ask = Op;
    type Answer = Output;

    fn next(&mut self) -> Option<(OpTiming, Op)> {
        let mut rng = self.round.next_stream();
        let timing = pause(self.think.draw(&mut rng));
        let request = self.next_request(&mut rng);
        if std::mem::take(&mut self.abandons_next) {
            let least = 1 << rng.in_range(8..=13);
            let (after_us, op) = (least + rng.below(least), self.round.op(0, None, request));
            return Some((timing, Call::Abandon { after_us, op }.into()));
        }
        // Contenders use different nodes more often, so that some wait on the leader.
        let hop = match request {
            PrivateRequest::Acquire { .. } => rng.below(3) as u32,
            _ => draw_hop(&mut rng),
        };
        Some((timing, self.round.op(hop, None, request)))
    }

    fn probe(&self) -> Op {
        self.round.op(0, None, PrivateRequest::Read)
    }

    fn answered(&mut self, op: &Op, response: &Answer) {
        use PrivateRequest as R;
        let (Some(call), Some(reply)) = (op.private_call(), response.output.reply()) else {
            return;
        };
        let known = &mut self.known;
        match (&call.request, &reply.body) {
            (_, Body::Granted { lease, .. }) => known.idle.push(*lease),
            (R::Revoke { lease }, _) => {
                known.retire(*lease);
                known.revoked.push(*lease);
            }
            (R::Acquire { name, lease, .. } | R::Await { name, lease, .. }, body) => {
                known.retire(*lease);
                let position = known.waiting.iter().position(|it| it.1 == *lease);
                let is_cancelled = matches!(call.request, R::Await { cancel: true, .. });
                match body {
                    Body::Waiting { .. } if lease.0 == 0 => self.round.end(),
                    Body::Waiting { .. } if !is_cancelled => {
                        known
                            .waiting
                            .extend(position.is_none().then(|| (name.clone(), *lease)));
                        return;
                    }
                    Body::Waiting { .. } => {
                        known.cancelled = Some((queue_key(name, *lease), 0));
                        self.round.add_uncertainty();
                    }
                    Body::Acquired { key, leader } => {
                        let id = key
                            .rsplit('/')
                            .next()
                            .and_then(|id| i64::from_str_radix(id, 16).ok());
                        let entry = leader.clone().unwrap_or(LeaderKey {
                            name: name.clone(),
                            key: key.clone(),
                            revision: 0,
                            lease: id.map_or(*lease, LeaseId),
                        });
                        known.stale.retain(|it| *it != entry);
                        if known.revoked.contains(&entry.lease) {
                            known.stale.push(entry)
                        } else {
                            known.held.push(entry)
                        }
                    }
                    _ => {}
                }
                known.waiting.retain(|it| it.1 != *lease);
            }
            (R::Unlock { .. } | R::Resign { leader: Some(_) }, _) => {
                let is_released = |it: &LeaderKey| match &call.request {
                    R::Resign { leader } => leader.as_ref() == Some(it),
                    request => {
                        *request
                            == R::Unlock {
                                key: it.key.clone(),
                            }
                    }
                };
                for entry in known.held.extract_if(.., |it| is_released(it)) {
                    known.idle.push(entry.lease);
                    known.stale.push(entry);
                }
            }
            (R::Read, Body::Keys { keys }) => {
                // The server may write the key of an abandoned call after the first read.
                let remains = |(key, reads): &(String, u32)| {
                    *reads == 0 || keys.iter().any(|it| it.key == *key)
                };
                known.cancelled = known
                    .cancelled
                    .take()
                    .filter(remains)
                    .map(|(key, reads)| (key, reads + 1));
            }
            _ => {}
        }
    }

    fn unanswered(&mut self, op: &Op) {
        use PrivateRequest as R;
        let Some(call) = op.private_call().filter(|call| call.request.may_write()) else {
            return;
        };
        self.round.add_uncertainty();
        if let R::Acquire { name, lease, .. } = &call.request {
            let is_behind = |it: &LeaderKey| it.name == *name && it.lease != *lease;
            if self.known.held.iter().any(is_behind) {
                self.known.cancelled = Some((queue_key(name, *lease), 0));
            }
        }
        match call.request {
            R::Acquire {
                lease: LeaseId(0), ..
            } => self.round.end(),
            // The server may still delete this lease's key, so the lease makes no further calls.
            R::Acquire { lease, .. } | R::Await { lease, .. } => {
                self.known.retire(lease);
                self.known.waiting.retain(|it| it.1 != lease);
            }
            _ => {}
        }
    }
}
