//! `shard`: what clients do with data that is spread over shards, while these move: they read and write, some in sessions, hang keys on
//! leases in several shards at once, and watch. Each shard's keys begin with a {tag}.

use super::{
    kv::{self, Crowding, Ops, Writing},
    lease::{self, Leasing},
    session::{self, Insisting},
    watch::{self, Watching},
};
use crate::ops::{Answer, Op, Output, stream};
use squall_scenario::{
    language::arguments,
    values::{Each, Number, Prefix, Probability, Seconds, Seed, Span},
    workloads::{Asks, Clients, Keys, Kind, Loop, Mix, OpSource, Pace, asks, source},
};

arguments! {
    /// Everything at once on keys of several shards: reads, writes, transactions, sessions, leases, watches.
    pub(crate) struct Shard => Sharding, "the shard workload" {
        /// how many clients; of each five two read and write, and one each has sessions, leases, watches
        clients: Clients = Number(10),
        /// how many different tags the keys begin with; two may fall to one shard
        tags: Number<1, 20> = Number(6),
        /// how many keys with each tag
        keys: Keys = Number(3),
        /// the pause between an answer and the next question
        think: Each = Each(Span::millis(10, 100)),
        /// the seed of the operations; a plan has it
        seed: Seed,
    }
}

impl Kind for Shard {
    const NAME: &'static str = "shard";
    const EXAMPLE: &'static str = "shard: { clients: 10, tags: 4, keys: 3, think: 20ms }";

    fn clients(&self) -> u32 {
        self.clients.small()
    }

    fn asks(&self) -> Vec<squall_history::Op> {
        let key = || "{t1}kv/1".to_string();
        let put = Op::Put {
            key: key(),
            value: "v".to_string(),
        };
        let once = Op::Once {
            op: Box::new(put.clone()),
            answers: 1,
            anew: false,
        };
        let watch = Op::Watch {
            prefix: "{t1}kv/".to_string(),
            from: None,
            lasts_ms: 1,
            progress: true,
            single: false,
            without: None,
        };
        let all = [Op::Get { key: key() }, put, once, watch];
        let used = |role: usize| role < self.clients.0 as usize;
        let of_leases = lease::every().into_iter().filter(|_| used(3));
        asks(
            all.into_iter()
                .zip([0, 0, 2, 4])
                .filter(|(_, role)| used(*role))
                .map(|(op, _)| op)
                .chain(of_leases),
        )
    }
}

type Asker = Box<dyn squall_scenario::workloads::Source<Ask = Op, Answer = Output>>;

impl Asks for Sharding {
    fn source(&self, client: u32, name: &str) -> Box<dyn OpSource> {
        let Sharding {
            tags,
            keys,
            think,
            seed,
            ..
        } = self.clone();
        let role = (client - 1) % 5;
        let tagged = |kind: &str| {
            (1..=tags.0)
                .map(|tag| format!("{{t{tag}}}{kind}/"))
                .collect::<Vec<_>>()
        };
        let one = |(nth, prefix): (u64, String)| -> Asker {
            // Whoever asks of several shards does not do the same in each.
            let (seed, name) = (seed ^ nth, format!("{name}t{nth}"));
            match role {
                0 | 1 => {
                    let pace = Loop::Think(think);
                    let crowd = Crowding {
                        clients: self.clients,
                        keys,
                        pace,
                    };
                    let writes = Writing {
                        large: Probability {
                            numerator: 1,
                            denominator: 16,
                        },
                        seed,
                    };
                    Box::new(kv::Source::new(
                        &crowd,
                        &Mix::<Ops>::of(&[40, 30, 10, 30, 20, 10, 6, 14, 0]),
                        &writes,
                        (client, &name),
                        &prefix,
                    ))
                }
                2 => {
                    let workload = Insisting {
                        clients: self.clients,
                        keys,
                        think,
                        seed,
                    };
                    Box::new(session::Source::new(workload, (client, &name), &prefix))
                }
                _ => {
                    let lasts = Each(Span::millis(500, 3_000));
                    let workload = Watching {
                        clients: self.clients,
                        prefix: Prefix(prefix),
                        lasts,
                        progress: true,
                        seed,
                    };
                    Box::new(watch::Source::new(workload, client))
                }
            }
        };
        let askers = match role {
            3 => {
                let workload = Leasing {
                    clients: self.clients,
                    think,
                    ttl: Seconds(3),
                    seed,
                };
                vec![Box::new(lease::Source::new(
                    workload,
                    (client, name),
                    tagged("lease"),
                )) as Asker]
            }
            _ => (1..).zip(tagged("kv")).map(one).collect(),
        };
        source(Source {
            askers,
            seed,
            client,
            ordinal: 0,
            now: 0,
        })
    }
}

/// Asks of one shard, then of another.
struct Source {
    askers: Vec<Asker>,
    seed: u64,
    client: u32,
    ordinal: u64,
    /// Who asked last.
    now: usize,
}

impl squall_scenario::workloads::Source for Source {
    type Ask = Op;
    type Answer = Output;

    fn next(&mut self) -> Option<(Pace, Op)> {
        self.ordinal += 1;
        let mut draws = stream(self.seed, &format!("{} turn {}", self.client, self.ordinal));
        self.now = draws.below(self.askers.len() as u64) as usize;
        self.askers[self.now].next()
    }

    fn probe(&self) -> Op {
        self.askers[self.now].probe()
    }

    fn answered(&mut self, op: &Op, answer: &Answer) {
        self.askers[self.now].answered(op, answer);
    }

    fn unanswered(&mut self, op: &Op) {
        self.askers[self.now].unanswered(op);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ops::{LeaseOp, shard_of};
    use squall_scenario::{
        Size,
        language::{Arguments, Draws, nothing_given},
    };
    use std::collections::BTreeSet;

    #[test]
    fn each_client_asks_of_several_shards() {
        let workload = nothing_given::<Shard>().resolve(&Draws::new(
            3,
            "shard".to_string(),
            Size {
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
