//! The `lease` workload: clients grant, renew, revoke and abandon leases, attach keys to them, and
//! check whether the leases and keys still exist.

use super::{Requests, calls, random::op_stream};
use crate::events::EXPIRY_LIMIT;
use crate::ops::{Answer, LeaseId, LeaseOp, LeaseOutput, Op, Output, SeededStream, call::Family};
use squall_history::Event;
use squall_scenario::{
    language::{Check, arguments},
    values::{Number, SampledSpan, Seconds, Seed, Span},
    workloads::{Clients, Kind, OpSource, OpTiming, PlannedKind, asks, source},
};
use std::time::Duration;

arguments! {
    /// Grants, renews, revokes and abandons leases, attaches keys to them, and reads the leases and
    /// their keys.
    pub(crate) struct Lease => PlannedLease, "the lease workload" {
        /// number of clients
        clients: Clients = Number(4),
        /// pause between a response and the next request
        think: SampledSpan = SampledSpan(Span::millis(20, 400)),
        /// maximum time to live (TTL) in seconds; each lease gets a TTL from 1 up to this maximum
        ttl: Seconds<1, 60> = Seconds(3),
        /// the longest time by which any lease of the run may outlive its TTL, even during faults
        /// and leader changes. If omitted, leases must expire only after the faults have ended
        expires_within: Option<Duration>,
        /// `all` also chooses ids and extreme TTLs, moves keys between leases, uses leases that have
        /// ended, and abandons calls
        requests: Requests = Requests::Common,
        /// seed for generating operations; if omitted, one is drawn at random
        seed: Seed,
    }
    check check_lease
}

fn check_lease(args: &Lease, check: &mut Check<'_>) {
    if args.expires_within.is_some_and(|limit| limit.is_zero()) {
        check
            .error("expires_within", "`expires_within` must be greater than 0")
            .help =
            Some("allow time for the longest outage and one more TTL, for example 10s".to_string());
    }
}

/// The prefix of every key.
const PREFIX: &str = "lease/";

impl Kind for Lease {
    const NAME: &'static str = "lease";
    const EXAMPLE: &'static str = "lease: { clients: 4, think: 50ms, ttl: 2 }";

    fn clients(&self) -> u32 {
        self.clients.to_u32()
    }

    fn asks(&self) -> Vec<squall_history::Op> {
        asks(sample_ops().into_iter().chain([Op::Get {
            key: format!("{PREFIX}1"),
        }]))
    }
}

/// Returns one example of each lease operation.
pub(super) fn sample_ops() -> Vec<Op> {
    let lease = LeaseId(1);
    let attach = LeaseOp::Attach {
        lease,
        key: format!("{PREFIX}1"),
        value: "v".to_string(),
    };
    let all = [
        LeaseOp::Grant {
            ttl: 1,
            keep: false,
        },
        LeaseOp::KeepAlive { lease },
        LeaseOp::Revoke { lease },
        LeaseOp::TimeLeft { lease },
        attach,
    ];
    all.into_iter().map(Op::Lease).collect()
}

impl PlannedKind for PlannedLease {
    fn source(&self, client: u32, name: &str) -> Box<dyn OpSource> {
        let common = Source::new(self.clone(), (client, name), vec![PREFIX.to_string()]);
        match self.requests {
            Requests::Common => source(common),
            Requests::All => source(common.with_calls()),
        }
    }

    fn time_limit(&self) -> Option<(Duration, Event)> {
        self.expires_within.map(|limit| (limit, EXPIRY_LIMIT))
    }
}

pub(super) struct Source {
    /// The key prefixes to use.
    prefixes: Vec<String>,
    workload: PlannedLease,
    name: String,
    client: u32,
    ordinal: u64,
    /// The lease that this client currently renews.
    current: Option<LeaseId>,
    /// Leases that this client revoked, lost or abandoned, oldest first.
    former: Vec<LeaseId>,
    /// Keys that this client attached, each with its lease, oldest first.
    keys: Vec<(LeaseId, String)>,
}

/// The maximum number of former leases, and the maximum number of attached keys, that a client
/// remembers and continues to query.
const MAX_REMEMBERED: usize = 4;

impl Source {
    pub(super) fn new(
        workload: PlannedLease,
        (client, name): (u32, &str),
        prefixes: Vec<String>,
    ) -> Source {
        Source {
            prefixes,
            workload,
            name: name.to_string(),
            client,
            ordinal: 0,
            current: None,
            former: vec![],
            keys: vec![],
        }
    }

    /// Adds the requests of `requests: all` to this generator.
    pub(super) fn with_calls(self) -> calls::Mixed<Source, calls::lease::Source> {
        let PlannedLease {
            think, ttl, seed, ..
        } = self.workload;
        let rounds = calls::lease::Source::new(Family::Lease, seed, &self.name, think.0, ttl.0);
        let client = self.client;
        calls::Mixed::new(self, rounds, seed, client)
    }

    /// Returns the prefix for the next key, rotating through `prefixes`.
    fn prefix(&self) -> &str {
        &self.prefixes[self.ordinal as usize % self.prefixes.len()]
    }

    fn abandon(&mut self) {
        self.former.extend(self.current.take());
        if self.workload.expires_within.is_some() {
            // Follow the oldest leases until they end, because they become overdue first.
            self.former.truncate(MAX_REMEMBERED);
        }
        let surplus = self.former.len().saturating_sub(MAX_REMEMBERED);
        self.former.drain(..surplus);
    }
}

impl squall_scenario::workloads::Source for Source {
    type Ask = Op;
    type Answer = Output;

    fn next(&mut self) -> Option<(OpTiming, Op)> {
        self.ordinal += 1;
        let mut rng = op_stream(self.workload.seed, self.client, self.ordinal);
        let pace = OpTiming::AfterLast(self.workload.think.0.draw(&mut rng));
        // Sometimes abandon the lease without revoking it.
        if rng.ratio(1, 12) {
            self.abandon();
        }
        let time_left = |lease: LeaseId| Op::Lease(LeaseOp::TimeLeft { lease });
        // An abandoned lease may be renewed just before it expires, or too late. That would hide a
        // lease that is overdue.
        let may_renew = self.workload.expires_within.is_none();
        let revisit = |former: &[LeaseId], rng: &mut SeededStream| {
            let lease = *rng.pick(former);
            if may_renew && rng.ratio(1, 2) {
                Op::Lease(LeaseOp::KeepAlive { lease })
            } else {
                time_left(lease)
            }
        };
        let Some(lease) = self.current else {
            return Some(if self.former.is_empty() || rng.ratio(1, 2) {
                (
                    pace,
                    Op::Lease(LeaseOp::Grant {
                        ttl: rng.in_range(1..=self.workload.ttl.0),
                        keep: false,
                    }),
                )
            } else {
                (pace, revisit(&self.former, &mut rng))
            });
        };
        let op = match rng.below(12) {
            0..4 => Op::Lease(LeaseOp::KeepAlive { lease }),
            4..7 => {
                // Half of the time, rewrite the key that was last attached to this lease.
                let attached = self
                    .keys
                    .iter()
                    .rev()
                    .find(|(on, _)| *on == lease)
                    .filter(|_| rng.ratio(1, 2));
                let key = attached.map_or_else(
                    || format!("{}{}-{}", self.prefix(), self.name, self.ordinal),
                    |(_, key)| key.clone(),
                );
                Op::Lease(LeaseOp::Attach {
                    lease,
                    key,
                    value: format!("{}-{}", self.name, self.ordinal),
                })
            }
            7 => time_left(lease),
            8 if !self.former.is_empty() => revisit(&self.former, &mut rng),
            8..11 if !self.keys.is_empty() => Op::Get {
                key: rng.pick(&self.keys).1.clone(),
            },
            8..11 => time_left(lease),
            _ => Op::Lease(LeaseOp::Revoke { lease }),
        };
        Some((pace, op))
    }

    fn probe(&self) -> Op {
        Op::Get {
            key: format!("{}probe", self.prefixes[0]),
        }
    }

    fn answered(&mut self, op: &Op, response: &Answer) {
        match (op, &response.output) {
            (_, Output::Lease(LeaseOutput::Granted { lease, .. })) => self.current = Some(*lease),
            (Op::Lease(LeaseOp::Attach { lease, key, .. }), _) => {
                self.keys.retain(|(_, known)| known != key);
                self.keys.push((*lease, key.clone()));
                let surplus = self.keys.len().saturating_sub(MAX_REMEMBERED);
                self.keys.drain(..surplus);
            }
            (
                Op::Lease(request),
                Output::Lease(
                    LeaseOutput::Renewed { ttl: 0 }
                    | LeaseOutput::Left { ttl: -1, .. }
                    | LeaseOutput::Revoked,
                ),
            ) => {
                if request.lease() == self.current {
                    self.abandon();
                } else if self.workload.expires_within.is_some() {
                    self.former.retain(|lease| Some(*lease) != request.lease());
                }
            }
            _ => {}
        }
    }

    fn unanswered(&mut self, op: &Op) {
        // The lease either no longer exists or may have been revoked, so stop using it.
        if matches!(
            op,
            Op::Lease(LeaseOp::Attach { .. } | LeaseOp::Revoke { .. })
        ) {
            self.abandon();
        }
    }
}
