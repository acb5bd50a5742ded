//! The `session` workload: writes in client sessions, on the same keys as `kv`.
//!
//! Clients resend a request until they get a response, and sometimes resend it after that too.

use super::{Requests, calls, random::op_stream, values::PREFIX};
use crate::ops::{Answer, Compare, Op, Output, SeededStream, TxnStep, call::Family};
use squall_collections::Lookup;
use squall_scenario::{
    language::arguments,
    values::{Number, SampledSpan, Seed, Span},
    workloads::{Clients, Keys, Kind, OpSource, OpTiming, PlannedKind, asks, source},
};

arguments! {
    /// Clients write in sessions. Each write is resent until it succeeds, and must be applied only
    /// once.
    pub(crate) struct Session => PlannedSession, "the session workload" {
        /// number of clients
        clients: Clients = Number(3),
        /// number of keys, shared with `kv`
        keys: Keys = Number(5),
        /// pause between a response and the next request
        think: SampledSpan = SampledSpan(Span::millis(10, 100)),
        /// `all` also resends old requests, skips sequence numbers, uses closed sessions, sends lease
        /// requests in sessions, and abandons calls
        requests: Requests = Requests::Common,
        /// seed for generating operations; if omitted, one is drawn at random
        seed: Seed,
    }
}

impl Kind for Session {
    const NAME: &'static str = "session";
    const EXAMPLE: &'static str = "session: { clients: 3, keys: 4, think: 20ms }";

    fn clients(&self) -> u32 {
        self.clients.to_u32()
    }

    fn asks(&self) -> Vec<squall_history::Op> {
        let put = Op::Put {
            key: format!("{PREFIX}1"),
            value: "v".to_string(),
        };
        asks([
            once(put, 1, false),
            Op::Get {
                key: format!("{PREFIX}1"),
            },
        ])
    }
}

impl PlannedKind for PlannedSession {
    fn source(&self, client: u32, name: &str) -> Box<dyn OpSource> {
        let common = Source::new(self.clone(), (client, name), PREFIX);
        if self.requests == Requests::Common {
            return source(common);
        }
        let rounds = calls::lease::Source::new(Family::Session, self.seed, name, self.think.0, 1);
        source(calls::Mixed::new(common, rounds, self.seed, client))
    }
}

fn once(op: Op, responses: u32, new_session: bool) -> Op {
    Op::Once {
        op: Box::new(op),
        responses,
        new_session,
    }
}

pub(super) struct Source {
    /// The prefix of every key.
    prefix: String,
    workload: PlannedSession,
    name: String,
    client: u32,
    ordinal: u64,
    /// The last value that this client observed for each key. The client uses it as the expected
    /// value in a conditional write.
    seen: Lookup<String, Option<String>>,
}

impl Source {
    pub(super) fn new(
        workload: PlannedSession,
        (client, name): (u32, &str),
        prefix: &str,
    ) -> Source {
        Source {
            prefix: prefix.to_string(),
            workload,
            name: name.to_string(),
            client,
            ordinal: 0,
            seen: Lookup::default(),
        }
    }

    fn key(&self, rng: &mut SeededStream) -> String {
        format!("{}{}", self.prefix, rng.in_range(1..=self.workload.keys.0))
    }

    fn write(&self, rng: &mut SeededStream) -> Op {
        let key = self.key(rng);
        let value = format!("{}-{}", self.name, self.ordinal);
        let expect = self.seen.get(&key).cloned().flatten();
        match rng.below(8) {
            0..3 => Op::Put { key, value },
            // A compare-and-swap that is applied twice returns a different result the second time.
            3..6 => Op::Cas { key, expect, value },
            6 => Op::Delete { key },
            _ => {
                let then = vec![
                    TxnStep::Get { key: key.clone() },
                    TxnStep::Put {
                        key: key.clone(),
                        value,
                    },
                ];
                let otherwise = vec![TxnStep::Get { key: key.clone() }];
                Op::Txn {
                    compare: vec![Compare {
                        key,
                        equals: expect,
                    }],
                    then,
                    otherwise,
                }
            }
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
        if rng.ratio(1, 6) {
            return Some((
                pace,
                Op::Get {
                    key: self.key(&mut rng),
                },
            ));
        }
        let (responses, new_session) = (if rng.ratio(1, 3) { 2 } else { 1 }, rng.ratio(1, 30));
        Some((pace, once(self.write(&mut rng), responses, new_session)))
    }

    fn probe(&self) -> Op {
        Op::Get {
            key: format!("{}1", self.prefix),
        }
    }

    fn answered(&mut self, op: &Op, response: &Answer) {
        match (op, &response.output) {
            (Op::Get { key }, Output::Got { value }) => {
                _ = self.seen.insert(key.clone(), value.clone())
            }
            (op, output) => {
                for change in op.changes(Some(output)) {
                    self.seen
                        .insert(change.key.to_string(), change.value.map(str::to_string));
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_scenario::{
        RunSize,
        language::{Arguments, PlanRng, default_arguments},
        workloads::Source as _,
    };

    #[test]
    fn most_requests_use_sessions_and_some_are_resent() {
        let workload = default_arguments::<Session>().resolve(&PlanRng::new(
            3,
            "session".to_string(),
            RunSize {
                nodes: 3,
                clients: 5,
                sharded: false,
            },
        ));
        let mut source = Source::new(workload, (1, "c1"), PREFIX);
        let ops: Vec<Op> = (0..300)
            .filter_map(|_| source.next())
            .map(|(_, op)| op)
            .collect();
        let count = |predicate: fn(&Op) -> bool| ops.iter().filter(|op| predicate(op)).count();
        assert!(count(|op| matches!(op, Op::Once { .. })) > 200);
        assert!(count(|op| matches!(op, Op::Once { responses: 2, .. })) > 50);
        assert!(
            count(|op| matches!(
                op,
                Op::Once {
                    new_session: true,
                    ..
                }
            )) > 2
        );
    }
}
