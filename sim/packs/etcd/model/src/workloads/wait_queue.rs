//! The `lock` and `election` workloads.
//!
//! Each client obtains a lease, joins the wait queue of a lock or election, and writes while it is
//! at the head of the queue. It then leaves the queue and joins again.

use super::{Requests, calls, random::op_stream};
use crate::ops::{
    Answer, LeaseId, LeaseOp, LeaseOutput, Op, Output, SeededStream, Ticket, WaitQueueKind,
    WaitQueueOp, WaitQueueOutput,
};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use squall_scenario::{
    Decoder, Vocabulary,
    language::{PlanRng, Value, arguments},
    values::{AnyKey, Number, SampledSpan, Seconds, Seed, Span},
    workloads::{Clients, Kind, OpSource, OpTiming, PlannedKind, asks, source},
    yaml::Node,
};

arguments! {
    /// Options shared by the `lock` and `election` workloads.
    pub(crate) struct QueueOptions => PlannedQueueOptions, "a workload" {
        /// number of clients
        clients: Clients = Number(4),
        /// number of locks or elections
        names: Number<1, 20> = Number(1),
        /// pause between a response and the next request
        think: SampledSpan = SampledSpan(Span::millis(10, 60)),
        /// time to live of a client's lease, in seconds
        ttl: Seconds<1, 60> = Seconds(2),
        /// whether writes are conditional on still holding the lock; without fencing, a paused
        /// client can violate mutual exclusion
        fenced: bool = true,
        /// tag that is put in braces before every name, to keep a lock and the key that it protects
        /// in one shard; defaults to `line` in a sharded cluster
        tag: Tag,
        /// `all` also cancels waiting calls, repeats calls with one lease, uses entries that were
        /// released, and abandons other calls
        requests: Requests = Requests::Common,
        /// seed for generating operations; if omitted, one is drawn at random
        seed: Seed,
    }
}

arguments! {
    /// Clients acquire a lock with a lease that they keep alive, write under it, and release it.
    pub(crate) struct Lock => PlannedLock, "the lock workload" {
        /// lock options
        @flat options: QueueOptions,
    }
}

arguments! {
    /// Clients campaign in an election. The leader writes, changes its published value and resigns.
    /// Clients also query or observe who leads.
    pub(crate) struct Election => PlannedElection, "the election workload" {
        /// election options
        @flat options: QueueOptions,
    }
}

/// The optional `{tag}` prefix of lock and election names, without its braces.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Tag(Option<AnyKey>);

impl Value for Tag {
    type Planned = Option<AnyKey>;

    fn absent() -> Option<Self> {
        Some(Tag(None))
    }

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let read = |text: &str| {
            (matches!(text.len(), 1..=200) && !text.contains(['{', '}']))
                .then(|| Tag(Some(AnyKey(text.to_string()))))
        };
        decoder.scalar(node, "a tag of 1 to 200 bytes, without braces", read)
    }

    fn write(&self) -> Yaml {
        self.0.write()
    }

    fn form() -> String {
        "a tag".to_string()
    }

    fn schema(_vocabulary: &Vocabulary) -> Json {
        json!({
            "type": ["string", "number", "boolean"],
            "minLength": 1,
            "maxLength": 200,
            "pattern": "^[^{}]*$"
        })
    }

    /// Returns the `{tag}` prefix that selects the shard, which defaults to `line` in a sharded
    /// cluster. A fenced write checks the wait queue and writes the protected key in one
    /// transaction, so both must be in the same shard.
    fn plan(&self, rng: &PlanRng) -> Option<AnyKey> {
        self.0
            .clone()
            .or_else(|| rng.size.sharded.then(|| AnyKey("line".to_string())))
    }

    fn planned(&self) -> Option<Option<AnyKey>> {
        Some(self.0.clone())
    }

    fn unplanned(planned: &Option<AnyKey>) -> Self {
        Tag(planned.clone())
    }
}

/// The shortest and longest timeout for one attempt to acquire a lock or win an election, in
/// milliseconds.
const WAIT_MS: (u64, u64) = (500, 3000);

impl Kind for Lock {
    const NAME: &'static str = "lock";
    const EXAMPLE: &'static str = "lock: { clients: 4, names: 2, think: 20ms }";

    fn clients(&self) -> u32 {
        self.options.clients.to_u32()
    }

    fn asks(&self) -> Vec<squall_history::Op> {
        asks(sample_ops(WaitQueueKind::Lock, self.options.fenced))
    }
}

impl Kind for Election {
    const NAME: &'static str = "election";
    const EXAMPLE: &'static str = "election: { clients: 5, ttl: 2, fenced: true }";

    fn clients(&self) -> u32 {
        self.options.clients.to_u32()
    }

    fn asks(&self) -> Vec<squall_history::Op> {
        asks(sample_ops(WaitQueueKind::Election, self.options.fenced))
    }
}

/// Returns example operations that acquire a lock or leadership, write under it and release it.
fn sample_ops(kind: WaitQueueKind, fenced: bool) -> Vec<Op> {
    let (name, lease) = (base_name(kind, 1), LeaseId(1));
    let ticket = Ticket {
        key: format!("{name}/1"),
        token: 1,
        lease,
    };
    let acquire = WaitQueueOp::Acquire {
        kind,
        name: name.clone(),
        lease,
        value: String::new(),
        wait_ms: 1,
    };
    let work = WaitQueueOp::Work {
        name: name.clone(),
        place: ticket.clone(),
        value: String::new(),
        fenced,
    };
    [
        acquire,
        work,
        WaitQueueOp::Release {
            kind,
            name,
            place: ticket,
        },
    ]
    .map(Op::Line)
    .into()
}

impl PlannedQueueOptions {
    fn source(&self, kind: WaitQueueKind, client: u32, name: &str) -> Box<dyn OpSource> {
        let common = Source::new(kind, self.clone(), client, name);
        if self.requests == Requests::Common {
            return source(common);
        }
        let rounds = calls::queue::Source::new(kind, self.seed, name, self.think.0);
        source(calls::Mixed::new(common, rounds, self.seed, client))
    }
}

impl PlannedKind for PlannedLock {
    fn source(&self, client: u32, name: &str) -> Box<dyn OpSource> {
        self.options.source(WaitQueueKind::Lock, client, name)
    }
}

impl PlannedKind for PlannedElection {
    fn source(&self, client: u32, name: &str) -> Box<dyn OpSource> {
        self.options.source(WaitQueueKind::Election, client, name)
    }
}

/// Returns the name of lock or election number `i`, without a tag.
fn base_name(kind: WaitQueueKind, i: u64) -> String {
    match (kind, i) {
        (WaitQueueKind::Lock, i) => format!("lock-{i}"),
        (WaitQueueKind::Election, 1) => "leader".to_string(),
        (WaitQueueKind::Election, i) => format!("leader-{i}"),
    }
}

/// A client's position in its cycle: get a lease, acquire the lock, write, and release the lock.
#[derive(Clone, Debug)]
enum Phase {
    /// The client has no lease.
    NoLease,
    /// The client has a lease, and may already be in the queue `name`.
    Waiting {
        lease: LeaseId,
        name: Option<String>,
        tries: u32,
    },
    /// The client believes that it is at the head of the queue.
    Holding { name: String, ticket: Ticket },
    /// The client is about to revoke its lease.
    Revoking { lease: LeaseId },
}

/// The operation generator of one client. `client_name` identifies the client, and `phase` tracks
/// its progress in acquiring and releasing the lock.
struct Source {
    kind: WaitQueueKind,
    workload: PlannedQueueOptions,
    client_name: String,
    client: u32,
    ordinal: u64,
    phase: Phase,
    /// The number of writes since the client last reached the head of a queue.
    writes_done: u32,
}

impl Source {
    fn new(kind: WaitQueueKind, workload: PlannedQueueOptions, client: u32, name: &str) -> Source {
        Source {
            kind,
            workload,
            client_name: name.to_string(),
            client,
            ordinal: 0,
            phase: Phase::NoLease,
            writes_done: 0,
        }
    }

    /// Returns a value for a campaign, proclamation or write that no other operation uses.
    fn unique_value(&self) -> String {
        format!("{}-{}", self.client_name, self.ordinal)
    }

    /// Returns the name of lock or election number `i`, with the tag if there is one.
    fn queue_name(&self, i: u64) -> String {
        let tag = self
            .workload
            .tag
            .as_ref()
            .map_or(String::new(), |tag| format!("{{{}}}", tag.0));
        tag + &base_name(self.kind, i)
    }

    fn holder_op(&self, rng: &mut SeededStream, name: String, ticket: Ticket) -> WaitQueueOp {
        let (kind, fenced) = (self.kind, self.workload.fenced);
        match rng.below(10) {
            0 if kind == WaitQueueKind::Election => WaitQueueOp::Proclaim {
                name,
                place: ticket,
                value: self.unique_value(),
            },
            1 if kind == WaitQueueKind::Election => WaitQueueOp::Leader { name },
            _ if u64::from(self.writes_done) >= rng.in_range(1..=6) => WaitQueueOp::Release {
                kind,
                name,
                place: ticket,
            },
            _ => WaitQueueOp::Work {
                name,
                place: ticket,
                value: self.unique_value(),
                fenced,
            },
        }
    }
}

impl squall_scenario::workloads::Source for Source {
    type Ask = Op;
    type Answer = Output;

    fn next(&mut self) -> Option<(OpTiming, Op)> {
        self.ordinal += 1;
        let mut rng = op_stream(self.workload.seed, self.client, self.ordinal);
        let pace = OpTiming::AfterLast(self.workload.think.0.draw(&mut rng));
        let kind = self.kind;
        let random_queue = self.queue_name(rng.in_range(1..=self.workload.names.0));
        let op = match self.phase.clone() {
            Phase::NoLease if kind == WaitQueueKind::Election && rng.ratio(1, 4) => {
                if rng.ratio(1, 2) {
                    Op::Line(WaitQueueOp::Leader { name: random_queue })
                } else {
                    Op::Line(WaitQueueOp::Observe {
                        name: random_queue,
                        duration_ms: rng.in_range(200..=2000),
                    })
                }
            }
            Phase::NoLease => Op::Lease(LeaseOp::Grant {
                ttl: self.workload.ttl.0,
                keep: true,
            }),
            Phase::Waiting { lease, name, tries } => {
                // A retry uses the same queue.
                let name = name.unwrap_or(random_queue);
                self.phase = Phase::Waiting {
                    lease,
                    name: Some(name.clone()),
                    tries: tries + 1,
                };
                let value = if kind == WaitQueueKind::Election {
                    self.unique_value()
                } else {
                    String::new()
                };
                Op::Line(WaitQueueOp::Acquire {
                    kind,
                    name,
                    lease,
                    value,
                    wait_ms: rng.in_range(WAIT_MS.0..=WAIT_MS.1),
                })
            }
            Phase::Holding { name, ticket } => Op::Line(self.holder_op(&mut rng, name, ticket)),
            Phase::Revoking { lease } => Op::Lease(LeaseOp::Revoke { lease }),
        };
        Some((pace, op))
    }

    fn probe(&self) -> Op {
        Op::Line(WaitQueueOp::Leader {
            name: self.queue_name(1),
        })
    }

    fn answered(&mut self, op: &Op, response: &Answer) {
        self.phase = match (op, &response.output, self.phase.clone()) {
            (
                Op::Lease(LeaseOp::Grant { .. }),
                Output::Lease(LeaseOutput::Granted { lease, .. }),
                _,
            ) => Phase::Waiting {
                lease: *lease,
                name: None,
                tries: 0,
            },
            (Op::Lease(LeaseOp::Revoke { .. }), ..) => Phase::NoLease,
            (
                Op::Line(WaitQueueOp::Acquire { name, .. }),
                Output::Line(WaitQueueOutput::Held { place: ticket }),
                _,
            ) => {
                self.writes_done = 0;
                Phase::Holding {
                    name: name.clone(),
                    ticket: ticket.clone(),
                }
            }
            (
                Op::Line(WaitQueueOp::Work { .. }),
                Output::Line(WaitQueueOutput::Worked { yes: true }),
                phase,
            ) => {
                self.writes_done += 1;
                phase
            }
            (Op::Line(WaitQueueOp::Work { place: ticket, .. }), ..) => Phase::Revoking {
                lease: ticket.lease,
            },
            // Sometimes revoke the lease after releasing the ticket.
            (Op::Line(WaitQueueOp::Release { place: ticket, .. }), ..) => {
                if self.ordinal.is_multiple_of(3) {
                    Phase::Revoking {
                        lease: ticket.lease,
                    }
                } else {
                    Phase::Waiting {
                        lease: ticket.lease,
                        name: None,
                        tries: 0,
                    }
                }
            }
            (_, _, phase) => phase,
        };
    }

    fn unanswered(&mut self, op: &Op) {
        self.phase = match (op, self.phase.clone()) {
            (Op::Lease(LeaseOp::Revoke { .. }), _) => Phase::NoLease,
            // The client may have joined the queue anyway. It retries, and after three attempts
            // leaves the queue by revoking its lease.
            (Op::Line(WaitQueueOp::Acquire { .. }), Phase::Waiting { lease, tries, .. })
                if tries >= 3 =>
            {
                Phase::Revoking { lease }
            }
            (
                Op::Line(
                    WaitQueueOp::Release { place: ticket, .. }
                    | WaitQueueOp::Proclaim { place: ticket, .. },
                ),
                _,
            ) => Phase::Revoking {
                lease: ticket.lease,
            },
            (_, phase) => phase,
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ops::spans_shards;
    use squall_scenario::{
        RunSize,
        language::{Arguments, default_arguments},
        workloads::Source as _,
    };

    /// Returns a successful response to `op`.
    fn success(op: &Op, revision: u64) -> Output {
        match op {
            Op::Lease(LeaseOp::Grant { ttl, .. }) => Output::Lease(LeaseOutput::Granted {
                lease: LeaseId(9),
                ttl: *ttl,
            }),
            Op::Lease(_) => Output::Lease(LeaseOutput::Revoked),
            Op::Line(WaitQueueOp::Acquire { name, lease, .. }) => {
                let ticket = Ticket {
                    key: format!("{name}/{lease}"),
                    token: revision,
                    lease: *lease,
                };
                Output::Line(WaitQueueOutput::Held { place: ticket })
            }
            Op::Line(WaitQueueOp::Work { .. }) => {
                Output::Line(WaitQueueOutput::Worked { yes: true })
            }
            Op::Line(WaitQueueOp::Proclaim { .. }) => Output::Line(WaitQueueOutput::Proclaimed),
            Op::Line(WaitQueueOp::Release { .. }) => Output::Line(WaitQueueOutput::Released),
            Op::Line(WaitQueueOp::Leader { .. }) => {
                Output::Line(WaitQueueOutput::Led { leader: None })
            }
            _ => Output::Line(WaitQueueOutput::Observed),
        }
    }

    #[test]
    fn clients_cycle_through_every_operation() {
        for kind in [WaitQueueKind::Lock, WaitQueueKind::Election] {
            let line = QueueOptions {
                clients: Number(1),
                names: Number(2),
                ..default_arguments()
            };
            let line = line.resolve(&PlanRng::new(
                3,
                "line".to_string(),
                RunSize {
                    nodes: 3,
                    clients: 1,
                    sharded: false,
                },
            ));
            let mut source = Source::new(kind, line, 1, "c1");
            let mut seen = std::collections::BTreeSet::new();
            for i in 1..500 {
                let (_, op) = source.next().unwrap();
                seen.insert(op.to_string().split(' ').next().unwrap().to_string());
                source.answered(
                    &op,
                    &Answer {
                        output: success(&op, i),
                        position: Some(i),
                    },
                );
            }
            let seen: Vec<&str> = seen.iter().map(String::as_str).collect();
            match kind {
                WaitQueueKind::Lock => {
                    assert_eq!(seen, ["grant", "lock", "revoke", "unlock", "write"])
                }
                WaitQueueKind::Election => {
                    assert_eq!(
                        seen,
                        [
                            "campaign", "grant", "leader", "observe", "proclaim", "resign",
                            "revoke", "write"
                        ]
                    );
                }
            }
        }
    }

    #[test]
    fn sharded_names_get_a_tag_that_keeps_fenced_work_in_one_shard() {
        let name_of = |given: QueueOptions, sharded: bool| {
            let planned = given.resolve(&PlanRng::new(
                3,
                "line".to_string(),
                RunSize {
                    nodes: 3,
                    clients: 1,
                    sharded,
                },
            ));
            Source::new(WaitQueueKind::Lock, planned, 1, "c1").queue_name(1)
        };
        let tagged = QueueOptions {
            tag: Tag(Some(AnyKey("a".into()))),
            ..default_arguments()
        };
        assert_eq!(
            [
                name_of(default_arguments(), false),
                name_of(default_arguments(), true)
            ],
            ["lock-1", "{line}lock-1"]
        );
        assert_eq!(
            [name_of(tagged.clone(), false), name_of(tagged, true)],
            ["{a}lock-1"; 2]
        );
        let work = |name: String| {
            let ticket = Ticket {
                key: format!("{name}/1"),
                token: 1,
                lease: LeaseId(1),
            };
            spans_shards(&Op::Line(WaitQueueOp::Work {
                name,
                place: ticket,
                value: String::new(),
                fenced: true,
            }))
        };
        assert!(work("lock-1".into()) && !work("{line}lock-1".into()));
    }
}
