//! The `register` workload: gets, puts and compare-and-swaps on a few keys, with unique values.

use super::random::op_stream;
use super::values::{ValueSize, sized};
use crate::ops::{Answer, Op, Output};
use squall_collections::Lookup;
use squall_scenario::{
    language::arguments,
    values::{Number, Seed},
    workloads::{
        Clients, Keys, Kind, Mix, MixOperations, OpSource, OpTiming, Pacing, PlannedKind, asks,
        source,
    },
};

arguments! {
    /// Gets, puts and compare-and-swaps on a few keys; every value written is unique.
    pub(crate) struct Register => PlannedRegister, "the register workload" {
        /// number of clients
        clients: Clients = Number(5),
        /// number of keys
        keys: Keys = Number(5),
        /// request rate or think time
        @flat pace: Pacing,
        /// relative weight of each operation
        mix: Mix<Ops> = Mix::of(&[5, 3, 2]),
        /// size of written values, drawn log-uniformly; a value is at least as long as its unique label
        value_size: ValueSize = ValueSize::ZERO,
        /// seed for generating operations; if omitted, one is drawn at random
        seed: Seed,
    }
}

/// The kinds of operation that the `register` workload generates: get, put and compare-and-swap.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Ops;

impl MixOperations for Ops {
    const OPS: &'static [&'static str] = &["get", "put", "cas"];
}

impl Kind for Register {
    const NAME: &'static str = "register";
    const EXAMPLE: &'static str = "register: { clients: 5, keys: 10, think: 10ms }";

    fn clients(&self) -> u32 {
        self.clients.to_u32()
    }

    fn asks(&self) -> Vec<squall_history::Op> {
        let (key, value) = ("k1".to_string(), "v".to_string());
        asks(self.mix.used([
            Op::Get { key: key.clone() },
            Op::Put {
                key: key.clone(),
                value: value.clone(),
            },
            Op::Cas {
                key,
                expect: None,
                value,
            },
        ]))
    }
}

impl PlannedKind for PlannedRegister {
    fn source(&self, client: u32, name: &str) -> Box<dyn OpSource> {
        source(Source {
            workload: self.clone(),
            name: name.to_string(),
            client,
            ordinal: 0,
            seen: Lookup::default(),
        })
    }
}

struct Source {
    workload: PlannedRegister,
    name: String,
    client: u32,
    ordinal: u64,
    /// The last value that this client observed for each key. The client uses it as the expected
    /// value in a compare-and-swap.
    seen: Lookup<String, Option<String>>,
}

impl squall_scenario::workloads::Source for Source {
    type Ask = Op;
    type Answer = Output;

    fn next(&mut self) -> Option<(OpTiming, Op)> {
        self.ordinal += 1;
        let mut rng = op_stream(self.workload.seed, self.client, self.ordinal);
        let key = format!("k{}", rng.in_range(1..=self.workload.keys.0));
        let kind = self.workload.mix.choose(&mut rng);
        let mut value = || {
            sized(
                &format!("{}-{}", self.name, self.ordinal),
                self.workload.value_size,
                &mut rng,
            )
        };
        let op = match kind {
            0 => Op::Get { key },
            1 => Op::Put {
                key,
                value: value(),
            },
            _ => Op::Cas {
                expect: self.seen.get(&key).cloned().flatten(),
                key,
                value: value(),
            },
        };
        Some((
            self.workload.pace.pace(&mut rng, self.workload.clients.0),
            op,
        ))
    }

    fn probe(&self) -> Op {
        Op::Get {
            key: "k1".to_string(),
        }
    }

    fn answered(&mut self, op: &Op, response: &Answer) {
        let (key, now) = match (op, &response.output) {
            (Op::Get { key }, Output::Got { value }) => (key, value.clone()),
            (Op::Put { key, value }, Output::Done)
            | (Op::Cas { key, value, .. }, Output::Swapped { yes: true }) => {
                (key, Some(value.clone()))
            }
            _ => return,
        };
        self.seen.insert(key.clone(), now);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn operations_depend_on_their_ordinal_alone_and_values_are_unique() {
        let pace = Pacing::Rate(squall_scenario::values::PerSecond(100));
        let workload = PlannedRegister {
            clients: Number(2),
            keys: Number(3),
            pace,
            mix: Mix::of(&[5, 3, 2]),
            value_size: ValueSize::ZERO,
            seed: 7,
        };
        let ops = |client: u32| {
            let mut source = workload.source(client, &format!("c{client}"));
            (0..200)
                .map(|_| source.next().unwrap().1.get::<Op>().unwrap().clone())
                .collect::<Vec<_>>()
        };
        assert_eq!(ops(1), ops(1));
        assert_ne!(ops(1), ops(2));
        let all = [ops(1), ops(2)].concat();
        let values: Vec<&str> = all
            .iter()
            .flat_map(|op| op.changes(None))
            .filter_map(|change| change.value)
            .collect();
        let unique: std::collections::BTreeSet<&&str> = values.iter().collect();
        assert_eq!(unique.len(), values.len());
    }
}
