//! `session`: clients that write in sessions, and send what is not answered again, and now and then what is answered, too. It shares
//! the keys of `kv`.

use super::kv::PREFIX;
use crate::ops::{Act, Answer, Compare, Op, Output, SeededStream, stream};
use squall_collections::Lookup;
use squall_scenario::{
    language::arguments,
    values::{Each, Number, Seed, Span},
    workloads::{Asks, Clients, Keys, Kind, OpSource, Pace, asks, source},
};

arguments! {
    /// Writes in sessions: sent again until they are answered, and done once all the same.
    pub(crate) struct Session => Insisting, "the session workload" {
        /// how many clients
        clients: Clients = Number(3),
        /// how many keys; they are those of `kv`
        keys: Keys = Number(5),
        /// the pause between an answer and the next question
        think: Each = Each(Span::millis(10, 100)),
        /// the seed of the operations; a plan has it
        seed: Seed,
    }
}

impl Kind for Session {
    const NAME: &'static str = "session";
    const EXAMPLE: &'static str = "session: { clients: 3, keys: 4, think: 20ms }";

    fn clients(&self) -> u32 {
        self.clients.small()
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

impl Asks for Insisting {
    fn source(&self, client: u32, name: &str) -> Box<dyn OpSource> {
        source(Source::new(self.clone(), (client, name), PREFIX))
    }
}

fn once(op: Op, answers: u32, anew: bool) -> Op {
    Op::Once {
        op: Box::new(op),
        answers,
        anew,
    }
}

pub(super) struct Source {
    /// Every key begins so.
    prefix: String,
    workload: Insisting,
    name: String,
    client: u32,
    ordinal: u64,
    /// What this client last saw in each key: what its compares expect.
    seen: Lookup<String, Option<String>>,
}

impl Source {
    pub(super) fn new(workload: Insisting, (client, name): (u32, &str), prefix: &str) -> Source {
        Source {
            prefix: prefix.to_string(),
            workload,
            name: name.to_string(),
            client,
            ordinal: 0,
            seen: Lookup::default(),
        }
    }

    fn key(&self, draws: &mut SeededStream) -> String {
        format!(
            "{}{}",
            self.prefix,
            draws.in_range(1..=self.workload.keys.0)
        )
    }

    fn write(&self, draws: &mut SeededStream) -> Op {
        let key = self.key(draws);
        let value = format!("{}-{}", self.name, self.ordinal);
        let expect = self.seen.get(&key).cloned().flatten();
        match draws.below(8) {
            0..3 => Op::Put { key, value },
            // Done twice, it would not be what the client was told.
            3..6 => Op::Cas { key, expect, value },
            6 => Op::Delete { key },
            _ => {
                let then = vec![
                    Act::Get { key: key.clone() },
                    Act::Put {
                        key: key.clone(),
                        value,
                    },
                ];
                let otherwise = vec![Act::Get { key: key.clone() }];
                Op::Txn {
                    compare: vec![Compare { key, holds: expect }],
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

    fn next(&mut self) -> Option<(Pace, Op)> {
        self.ordinal += 1;
        let mut draws = stream(
            self.workload.seed,
            &format!("{} op {}", self.client, self.ordinal),
        );
        let pace = Pace::AfterLast(self.workload.think.0.draw(&mut draws));
        if draws.ratio(1, 6) {
            return Some((
                pace,
                Op::Get {
                    key: self.key(&mut draws),
                },
            ));
        }
        let (answers, anew) = (if draws.ratio(1, 3) { 2 } else { 1 }, draws.ratio(1, 30));
        Some((pace, once(self.write(&mut draws), answers, anew)))
    }

    fn probe(&self) -> Op {
        Op::Get {
            key: format!("{}1", self.prefix),
        }
    }

    fn answered(&mut self, op: &Op, answer: &Answer) {
        match (op, &answer.output) {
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
        Size,
        language::{Arguments, Draws, nothing_given},
        workloads::Source as _,
    };

    #[test]
    fn most_is_asked_in_sessions_and_some_of_it_again() {
        let workload = nothing_given::<Session>().resolve(&Draws::new(
            3,
            "session".to_string(),
            Size {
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
        let count = |which: fn(&Op) -> bool| ops.iter().filter(|op| which(op)).count();
        assert!(count(|op| matches!(op, Op::Once { .. })) > 200);
        assert!(count(|op| matches!(op, Op::Once { answers: 2, .. })) > 50);
        assert!(count(|op| matches!(op, Op::Once { anew: true, .. })) > 2);
    }
}
