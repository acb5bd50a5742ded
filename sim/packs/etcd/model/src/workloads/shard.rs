//! The `shard` workload: reads, writes, sessions, leases and watches on keys of several shards.
//!
//! It runs the generators of the other workloads with a different `{tag}` prefix for each shard. A
//! single lease can have keys in several shards.

use super::{
    Requests,
    kv::{self, Ops, PlannedLoad, PlannedValueOptions},
    kv_api::{self, Shape},
    lease::{self, PlannedLease},
    session::{self, PlannedSession},
    values::ValueSize,
    watch::{self, PlannedWatch},
};
use crate::ops::{Answer, Op, Output, stream};
use squall_scenario::{
    language::arguments,
    values::{Number, Prefix, Probability, SampledSpan, Seconds, Seed, Span},
    workloads::{Clients, Keys, Kind, Mix, OpSource, OpTiming, Pacing, PlannedKind, asks, source},
};

arguments! {
    /// Reads, writes, transactions, sessions, leases and watches on keys of several shards.
    pub(crate) struct Shard => PlannedShard, "the shard workload" {
        /// number of clients; of every five, two read and write keys, one uses sessions, one uses
        /// leases and one uses watches
        clients: Clients = Number(10),
        /// number of distinct `{tag}` key prefixes; a key's tag selects its shard, and two tags can
        /// select the same shard
        tags: Number<1, 20> = Number(6),
        /// number of keys with each `{tag}` prefix
        keys: Keys = Number(3),
        /// pause between a response and the next request
        think: SampledSpan = SampledSpan(Span::millis(10, 100)),
        /// `all` also sets every field of every request, and sends invalid requests
        requests: Requests = Requests::Common,
        /// size of the values that the reading and writing clients write, drawn log-uniformly
        value_size: ValueSize = ValueSize::ZERO,
        /// seed for generating operations; if omitted, one is drawn at random
        seed: Seed,
    }
}

impl Kind for Shard {
    const NAME: &'static str = "shard";
    const EXAMPLE: &'static str = "shard: { clients: 10, tags: 4, keys: 3, think: 20ms }";

    fn clients(&self) -> u32 {
        self.clients.to_u32()
    }

    fn checker(&self) -> Option<&'static str> {
        (self.clients() >= 5).then_some("watch")
    }

    fn asks(&self) -> Vec<squall_history::Op> {
        self.asks_of_roles(|role| role < self.clients.to_u32())
    }

    fn asks_of(&self, client: u32) -> Vec<squall_history::Op> {
        // The first two roles are alike.
        let own = Some(role_of(client)).filter(|role| *role != 1);
        self.asks_of_roles(|role| role == own.unwrap_or(0))
    }
}

/// Returns the position of `client` among every five, which determines its kind of operations.
fn role_of(client: u32) -> u32 {
    (client - 1) % 5
}

impl Shard {
    /// Returns a sample of the operations of the roles that satisfy `used`.
    fn asks_of_roles(&self, used: impl Fn(u32) -> bool) -> Vec<squall_history::Op> {
        let key = || "{t1}kv/1".to_string();
        let put = Op::Put {
            key: key(),
            value: "v".to_string(),
        };
        let once = Op::Once {
            op: Box::new(put.clone()),
            responses: 1,
            new_session: false,
        };
        let watch = Op::Watch {
            prefix: "{t1}kv/".to_string(),
            from: None,
            duration_ms: 1,
            progress: true,
            single: false,
            without: None,
        };
        let all = [Op::Get { key: key() }, put, once, watch];
        let of_leases = lease::sample_ops().into_iter().filter(|_| used(3));
        let of_api = kv_api::sample_ops("{t1}kv/", &Shape::ALL).into_iter();
        asks(
            all.into_iter()
                .zip([0, 0, 2, 4])
                .filter(|(_, role)| used(*role))
                .map(|(op, _)| op)
                .chain(of_leases)
                .chain(of_api.filter(|_| used(0) && self.requests == Requests::All)),
        )
    }
}

type BoxedSource = Box<dyn squall_scenario::workloads::Source<Ask = Op, Answer = Output>>;

impl PlannedKind for PlannedShard {
    fn source(&self, client: u32, name: &str) -> Box<dyn OpSource> {
        let PlannedShard {
            tags,
            keys,
            think,
            seed,
            ..
        } = self.clone();
        let role = role_of(client);
        let tagged = |kind: &str| {
            (1..=tags.0)
                .map(|tag| format!("{{t{tag}}}{kind}/"))
                .collect::<Vec<_>>()
        };
        let source_for_tag = |(nth, prefix): (u64, String)| -> BoxedSource {
            // Vary the seed and the name, so that the client's operations differ between tags.
            let (seed, name) = (seed ^ nth, format!("{name}t{nth}"));
            match role {
                0 | 1 => {
                    let pace = Pacing::Think(think);
                    let load = PlannedLoad {
                        clients: self.clients,
                        keys,
                        pace,
                    };
                    let writes = PlannedValueOptions {
                        requests: self.requests,
                        value_size: self.value_size,
                        large: Probability {
                            numerator: 1,
                            denominator: 16,
                        },
                        seed,
                    };
                    Box::new(kv::Source::new(
                        &load,
                        &Mix::<Ops>::of(&[40, 30, 10, 30, 20, 10, 6, 14, 0]),
                        &writes,
                        (client, &name),
                        &prefix,
                    ))
                }
                2 => {
                    let workload = PlannedSession {
                        clients: self.clients,
                        keys,
                        think,
                        requests: Requests::Common,
                        seed,
                    };
                    Box::new(session::Source::new(workload, (client, &name), &prefix))
                }
                _ => {
                    // The generators of one client cannot each keep a stream open between operations.
                    let uses_all = self.requests == Requests::All;
                    let duration =
                        SampledSpan(Span::millis(500, if uses_all { 1_000 } else { 3_000 }));
                    let workload = PlannedWatch {
                        clients: self.clients,
                        prefix: Prefix(prefix),
                        duration,
                        progress: true,
                        requests: self.requests,
                        seed,
                    };
                    if uses_all {
                        return Box::new(watch::streams::Source::new(workload, client));
                    }
                    Box::new(watch::Source::new(workload, client))
                }
            }
        };
        let sources = match role {
            3 => {
                let workload = PlannedLease {
                    expires_within: None,
                    clients: self.clients,
                    think,
                    ttl: Seconds(3),
                    requests: self.requests,
                    seed,
                };
                let common = lease::Source::new(workload, (client, name), tagged("lease"));
                vec![match self.requests {
                    Requests::Common => Box::new(common) as BoxedSource,
                    Requests::All => Box::new(common.with_calls()),
                }]
            }
            _ => (1..).zip(tagged("kv")).map(source_for_tag).collect(),
        };
        source(Source {
            sources,
            seed,
            client,
            ordinal: 0,
            current: 0,
        })
    }
}

/// A generator that takes each operation from a randomly chosen inner generator.
struct Source {
    sources: Vec<BoxedSource>,
    seed: u64,
    client: u32,
    ordinal: u64,
    /// The index of the generator that produced the last operation.
    current: usize,
}

impl squall_scenario::workloads::Source for Source {
    type Ask = Op;
    type Answer = Output;

    fn next(&mut self) -> Option<(OpTiming, Op)> {
        self.ordinal += 1;
        let mut rng = stream(self.seed, &format!("{} turn {}", self.client, self.ordinal));
        self.current = rng.below(self.sources.len() as u64) as usize;
        self.sources[self.current].next()
    }

    fn probe(&self) -> Op {
        self.sources[self.current].probe()
    }

    fn answered(&mut self, op: &Op, response: &Answer) {
        self.sources[self.current].answered(op, response);
    }

    fn unanswered(&mut self, op: &Op) {
        self.sources[self.current].unanswered(op);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ops::{LeaseOp, shard_of};
    use squall_scenario::{
        RunSize,
        language::{Arguments, PlanRng, default_arguments},
    };
    use std::collections::BTreeSet;

    #[test]
    fn each_client_uses_several_shards() {
        let workload = default_arguments::<Shard>().resolve(&PlanRng::new(
            3,
            "shard".to_string(),
            RunSize {
                nodes: 3,
                clients: 10,
                sharded: true,
            },
        ));
        for client in 1..=5 {
            let mut source = workload.source(client, "c");
            let mut shards = BTreeSet::new();
            for _ in 0..200 {
                let (_, op) = source.next().unwrap();
                let op: &Op = op.get().unwrap();
                let keys = match op {
                    Op::Watch { prefix, .. } => vec![prefix.as_str()],
                    Op::Lease(LeaseOp::Attach { key, .. }) => vec![key.as_str()],
                    op => op.keys(),
                };
                shards.extend(keys.into_iter().map(shard_of));
            }
            assert!(
                client == 4 || shards.len() > 3,
                "client {client}: {shards:?}"
            );
        }
    }
}
