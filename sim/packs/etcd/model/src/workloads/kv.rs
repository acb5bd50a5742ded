//! The `kv` and `txn` workloads: a mix of all key-value operations.
//!
//! The mix includes deletes, multi-key transactions, prefix ranges, historical reads, range
//! deletes, transactions of reads, serializable reads and compactions. Every value written is
//! unique, and some are large. Historical reads favour revisions near the last compaction. With
//! `requests: all`, [`kv_api`] replaces most of the operations.

use super::{
    Requests,
    kv_api::{self, Generator, Shape},
    random::op_stream,
    values::{PREFIX, ValueSize, ValueSizes},
};
use crate::ops::{Answer, Compare, Op, Output, Put, Read, SeededStream, TxnStep};
use squall_collections::DynSort;
use squall_scenario::{
    language::arguments,
    values::{Number, Probability, Seed},
    workloads::{
        Clients, Keys, Kind, Mix, MixOperations, OpSource, OpTiming, Pacing, PlannedKind, asks,
        source,
    },
};
use std::collections::BTreeMap;

arguments! {
    /// The number of clients and keys, and the request rate.
    pub(crate) struct Load => PlannedLoad, "a workload" {
        /// number of clients
        clients: Clients = Number(5),
        /// number of keys; with more than 50, most range reads cover only a subset of the keys
        keys: Keys = Number(5),
        /// request rate or think time
        @flat pace: Pacing,
    }
}

arguments! {
    /// Options for generating requests and values.
    pub(crate) struct ValueOptions => PlannedValueOptions, "a workload" {
        /// `all` also sets every field of every KV request, and sends invalid requests
        requests: Requests = Requests::Common,
        /// size of written values, drawn log-uniformly; a value is at least as long as its unique label
        value_size: ValueSize = ValueSize::ZERO,
        /// fraction of written values that are large enough to span several disk sectors, unless
        /// `value_size` is set
        large: Probability = Probability { numerator: 1, denominator: 8 },
        /// seed for generating operations; if omitted, one is drawn at random
        seed: Seed,
    }
}

arguments! {
    /// Gets, puts, deletes, transactions, range reads, historical reads and compactions.
    pub(crate) struct Kv => PlannedKv, "the kv workload" {
        /// clients, keys and request rate
        @flat load: Load,
        /// relative weight of each operation
        mix: Mix<Ops> = Mix::of(&[40, 30, 10, 30, 20, 10, 6, 14, 1]),
        /// requests, value size and seed
        @flat writes: ValueOptions,
    }
}

arguments! {
    /// Mostly multi-key transactions that swap or move values, on the same keys as `kv`.
    pub(crate) struct Txn => PlannedTxn, "the txn workload" {
        /// clients, keys and request rate
        @flat load: Load,
        /// relative weight of each operation
        mix: Mix<Ops> = Mix::of(&[10, 10, 0, 80, 20, 10, 5, 20, 0]),
        /// requests, value size and seed
        @flat writes: ValueOptions,
    }
}

impl PlannedValueOptions {
    fn sizes(&self) -> ValueSizes {
        ValueSizes {
            value_size: self.value_size,
            large: self.large,
        }
    }
}

/// The operations of `kv` and `txn`.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Ops;

impl MixOperations for Ops {
    const OPS: &'static [&'static str] = &[
        "get",
        "put",
        "delete",
        "txn",
        "range",
        "past",
        "delete-range",
        "reads",
        "compact",
    ];
}

/// The maximum age of a historical read, in revisions.
const MAX_LOOKBACK: u64 = 300;

/// If the workload has at most this many keys, every range read covers all of them.
const FULL_RANGE_KEYS: u64 = 50;

impl Kind for Kv {
    const NAME: &'static str = "kv";
    const EXAMPLE: &'static str =
        "kv: { clients: 6, keys: 8, think: 20ms, mix: { put: 1, txn: 2, range: 1 } }";

    fn clients(&self) -> u32 {
        self.load.clients.to_u32()
    }

    fn asks(&self) -> Vec<squall_history::Op> {
        asks(sample_ops(&self.mix, self.writes.requests))
    }
}

impl Kind for Txn {
    const NAME: &'static str = "txn";
    const EXAMPLE: &'static str = "txn: { clients: 6, keys: 4, think: 10ms }";

    fn clients(&self) -> u32 {
        self.load.clients.to_u32()
    }

    fn asks(&self) -> Vec<squall_history::Op> {
        asks(sample_ops(&self.mix, self.writes.requests))
    }
}

/// Returns one example of each kind of operation that has a weight in `mix`.
fn sample_ops(mix: &Mix<Ops>, requests: Requests) -> Vec<Op> {
    let (key, prefix) = (format!("{PREFIX}1"), PREFIX.to_string());
    let mut ops = mix.used([
        Op::Get { key: key.clone() },
        Op::Put {
            key: key.clone(),
            value: "v".to_string(),
        },
        Op::Delete { key: key.clone() },
        Op::Txn {
            compare: vec![],
            then: vec![TxnStep::Delete { key }],
            otherwise: vec![],
        },
        Op::Range {
            prefix: prefix.clone(),
            at: None,
        },
        Op::Range {
            prefix: prefix.clone(),
            at: Some(1),
        },
        Op::DeleteRange {
            from: format!("{PREFIX}1"),
            to: format!("{PREFIX}2"),
        },
        Op::Reads {
            reads: vec![Read { prefix, at: None }],
            put: None,
            serializable: true,
        },
        Op::Compact { revision: 1 },
    ]);
    if requests == Requests::All {
        ops.extend(kv_api::sample_ops(PREFIX, &mix.used(Shape::ALL)));
    }
    ops
}

impl PlannedKind for PlannedKv {
    fn source(&self, client: u32, name: &str) -> Box<dyn OpSource> {
        source(Source::new(
            &self.load,
            &self.mix,
            &self.writes,
            (client, name),
            PREFIX,
        ))
    }
}

impl PlannedKind for PlannedTxn {
    fn source(&self, client: u32, name: &str) -> Box<dyn OpSource> {
        source(Source::new(
            &self.load,
            &self.mix,
            &self.writes,
            (client, name),
            PREFIX,
        ))
    }
}

pub(super) struct Source {
    /// The prefix of every key.
    prefix: String,
    load: PlannedLoad,
    mix: Mix<Ops>,
    writes: PlannedValueOptions,
    name: String,
    client: u32,
    ordinal: u64,
    /// The last value that this client observed for each key. The conditions of the client's
    /// transactions expect these values.
    seen: BTreeMap<String, Option<String>>,
    /// The highest revision that this client has observed.
    revision: u64,
    /// The revision of this client's last compaction.
    compacted: Option<u64>,
    /// The generator for `requests: all`.
    api: Option<Generator>,
}

impl Source {
    pub(super) fn new(
        load: &PlannedLoad,
        mix: &Mix<Ops>,
        writes: &PlannedValueOptions,
        (client, name): (u32, &str),
        prefix: &str,
    ) -> Source {
        Source {
            prefix: prefix.to_string(),
            load: load.clone(),
            mix: mix.clone(),
            writes: writes.clone(),
            name: name.to_string(),
            client,
            ordinal: 0,
            seen: BTreeMap::new(),
            revision: 0,
            compacted: None,
            api: (writes.requests == Requests::All).then(|| {
                Generator::new(
                    writes.seed,
                    prefix,
                    load.keys.0,
                    writes.sizes(),
                    &mix.used(Shape::ALL),
                )
            }),
        }
    }

    fn key(&self, rng: &mut SeededStream) -> String {
        format!("{}{}", self.prefix, rng.in_range(1..=self.load.keys.0))
    }

    /// Picks the prefix of a range read. To keep the history small when there are many keys, most
    /// reads cover only the keys that share their first digits, and only a few cover all keys. A
    /// response then has about 30 keys on average, regardless of the total.
    fn range_prefix(&self, rng: &mut SeededStream) -> String {
        let keys = self.load.keys.0;
        if keys <= FULL_RANGE_KEYS || rng.ratio(8, keys) {
            return self.prefix.clone();
        }
        let digits = if keys < 100 || rng.ratio(1, 8) { 1 } else { 2 };
        let mut prefix = self.key(rng);
        prefix.truncate(self.prefix.len() + digits);
        prefix
    }

    /// Returns a value that no other operation writes. `part` distinguishes the values within one
    /// operation.
    fn value(&self, rng: &mut SeededStream, part: u32) -> String {
        let mut value = format!("{}-{}", self.name, self.ordinal);
        if part > 1 {
            value.push_str(&format!(".{part}"));
        }
        self.writes.sizes().value(value, rng)
    }

    /// Picks a past revision to read, or returns `None` if nothing has been written yet. After a
    /// compaction, half of the picks are close to the compacted revision.
    fn past_revision(&self, rng: &mut SeededStream) -> Option<u64> {
        let at = match self.compacted {
            Some(compacted) if rng.ratio(1, 2) => (compacted + rng.below(4))
                .saturating_sub(1)
                .min(self.revision),
            Some(compacted) if rng.ratio(3, 4) => {
                rng.in_range(compacted.min(self.revision)..=self.revision)
            }
            _ => self.revision.saturating_sub(rng.in_range(0..=MAX_LOOKBACK)),
        };
        (self.revision > 1).then_some(at.max(1))
    }

    /// Returns a delete of up to three keys that are adjacent in sort order.
    fn delete_range(&self, rng: &mut SeededStream) -> Op {
        let mut keys: Vec<String> = (1..=self.load.keys.0)
            .map(|n| format!("{}{n}", self.prefix))
            .collect();
        keys.dyn_sort();
        let first = rng.below(keys.len() as u64) as usize;
        let after = first + rng.in_range(1..=3) as usize;
        let to = keys
            .get(after)
            .cloned()
            .unwrap_or_else(|| format!("{}\u{7f}", keys[keys.len() - 1]));
        Op::DeleteRange {
            from: keys[first].clone(),
            to,
        }
    }

    fn reads(&self, rng: &mut SeededStream) -> Op {
        let variant = rng.below(5);
        let count = rng.in_range(1..=2);
        let reads = (0..count).map(|_| {
            let prefix = if rng.ratio(1, 2) {
                self.range_prefix(rng)
            } else {
                self.key(rng)
            };
            let is_past = variant >= 3 && rng.ratio(2, 3);
            Read {
                prefix,
                at: is_past.then(|| self.past_revision(rng)).flatten(),
            }
        });
        let reads = reads.collect();
        let put = (variant == 4).then(|| Put {
            key: self.key(rng),
            value: self.value(rng, 1),
        });
        Op::Reads {
            reads,
            put,
            serializable: variant < 2,
        }
    }

    /// Draws a common operation. `key` is the key to use if it needs just one.
    fn common_op(&self, shape: Shape, key: String, rng: &mut SeededStream) -> Op {
        match shape {
            Shape::Get => Op::Get { key },
            Shape::Put => Op::Put {
                key,
                value: self.value(rng, 1),
            },
            Shape::Delete => Op::Delete { key },
            Shape::Txn => self.txn(rng),
            Shape::Range => Op::Range {
                prefix: self.range_prefix(rng),
                at: None,
            },
            Shape::Past => Op::Range {
                prefix: self.range_prefix(rng),
                at: self.past_revision(rng),
            },
            Shape::DeleteRange => self.delete_range(rng),
            Shape::Reads => self.reads(rng),
            Shape::Compact => {
                let keep = if rng.ratio(1, 3) {
                    rng.in_range(0..=10)
                } else {
                    rng.in_range(0..=MAX_LOOKBACK)
                };
                Op::Compact {
                    revision: self.revision.saturating_sub(keep).max(1),
                }
            }
        }
    }

    fn txn(&self, rng: &mut SeededStream) -> Op {
        let mut keys = Vec::new();
        for _ in 0..3 {
            let key = self.key(rng);
            if !keys.contains(&key) {
                keys.push(key);
            }
        }
        let expect = |key: &String| Compare {
            key: key.clone(),
            equals: self.seen.get(key).cloned().flatten(),
        };
        let read = |key: &String| TxnStep::Get { key: key.clone() };
        let compare = keys
            .iter()
            .take(rng.in_range(1..=2) as usize)
            .map(expect)
            .collect();
        let then = match rng.below(3) {
            // Write several keys at once.
            0 => {
                let puts: Vec<TxnStep> = (1..)
                    .zip(&keys)
                    .map(|(i, key)| TxnStep::Put {
                        key: key.clone(),
                        value: self.value(rng, i),
                    })
                    .collect();
                puts.into_iter().chain([read(&keys[0])]).collect()
            }
            // A move: delete the first key and write the last one.
            1 if keys.len() > 1 => {
                let value = self.value(rng, 1);
                let to = keys[keys.len() - 1].clone();
                vec![
                    TxnStep::Delete {
                        key: keys[0].clone(),
                    },
                    TxnStep::Put { key: to, value },
                    read(&keys[0]),
                ]
            }
            // A compare-and-swap.
            _ => vec![TxnStep::Put {
                key: keys[0].clone(),
                value: self.value(rng, 1),
            }],
        };
        // If the comparison fails, either write the last key or read all of them.
        let otherwise = match rng.below(3) {
            0 => vec![TxnStep::Put {
                key: keys[keys.len() - 1].clone(),
                value: self.value(rng, 9),
            }],
            _ => keys.iter().map(read).collect(),
        };
        Op::Txn {
            compare,
            then,
            otherwise,
        }
    }
}

impl squall_scenario::workloads::Source for Source {
    type Ask = Op;
    type Answer = Output;

    fn next(&mut self) -> Option<(OpTiming, Op)> {
        self.ordinal += 1;
        let mut rng = op_stream(self.writes.seed, self.client, self.ordinal);
        let key = self.key(&mut rng);
        let shape = Shape::ALL[self.mix.choose(&mut rng)];
        let replacement = self
            .api
            .as_mut()
            .and_then(|api| api.next(shape, &format!("{}-{}", self.name, self.ordinal), &mut rng));
        let op = replacement.unwrap_or_else(|| self.common_op(shape, key, &mut rng));
        Some((self.load.pace.pace(&mut rng, self.load.clients.0), op))
    }

    fn probe(&self) -> Op {
        Op::Get {
            key: format!("{}1", self.prefix),
        }
    }

    fn unanswered(&mut self, op: &Op) {
        if let Some(api) = &mut self.api {
            api.unanswered(op);
        }
    }

    fn answered(&mut self, op: &Op, response: &Answer) {
        if let Some(api) = &mut self.api {
            api.answered(op, response);
        }
        // In a sharded cluster, these can report the revision of another Raft group.
        if matches!(op, Op::Kv(_) | Op::Lease(_)) {
            return;
        }
        self.revision = self.revision.max(response.position.unwrap_or(0));
        match (op, &response.output) {
            (Op::Get { key }, Output::Got { value }) => {
                _ = self.seen.insert(key.clone(), value.clone())
            }
            (Op::Range { at: None, prefix }, Output::Ranged { kvs }) => {
                self.seen.retain(|key, _| !key.starts_with(prefix));
                self.seen.extend(
                    kvs.iter()
                        .map(|kv| (kv.key.clone(), Some(kv.value.clone()))),
                );
            }
            (Op::Compact { revision }, _) => self.compacted = Some(*revision),
            (Op::DeleteRange { from, to }, _) => {
                self.seen
                    .range_mut(from.clone()..to.clone())
                    .for_each(|(_, held)| *held = None);
            }
            (_, output) => {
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
    use std::collections::BTreeSet;

    #[test]
    fn generates_every_kind_of_operation_with_unique_values() {
        let workload = default_arguments::<Kv>().resolve(&PlanRng::new(
            3,
            "kv".to_string(),
            RunSize {
                nodes: 3,
                clients: 5,
                sharded: false,
            },
        ));
        let mut source = Source::new(
            &workload.load,
            &workload.mix,
            &workload.writes,
            (1, "c1"),
            PREFIX,
        );
        let ops: Vec<Op> = (0..1500)
            .map(|i| {
                let (_, op) = source.next().unwrap();
                source.answered(
                    &op,
                    &Answer {
                        output: Output::Done,
                        position: Some(i),
                    },
                );
                op
            })
            .collect();
        let kinds: BTreeSet<String> = ops
            .iter()
            .map(|op| op.to_string().split(' ').next().unwrap().to_string())
            .collect();
        assert_eq!(
            kinds.into_iter().collect::<Vec<_>>(),
            ["compact", "delete", "get", "put", "range", "read", "txn"]
        );
        assert!(
            ops.iter()
                .any(|op| matches!(op, Op::Range { at: Some(_), .. }))
        );
        let values: Vec<&str> = ops
            .iter()
            .flat_map(|op| op.changes(None))
            .filter_map(|change| change.value)
            .collect();
        assert_eq!(values.iter().collect::<BTreeSet<_>>().len(), values.len());
        assert!(values.iter().any(|v| v.len() > 1_024) && values.iter().all(|v| v.len() < 2_048));
        for op in &ops {
            let Op::Txn {
                then, otherwise, ..
            } = op
            else {
                continue;
            };
            for branch in [then, otherwise] {
                let written: Vec<&str> = branch
                    .iter()
                    .filter(|a| a.written_value().is_some())
                    .map(TxnStep::key)
                    .collect();
                assert_eq!(
                    written.iter().collect::<BTreeSet<_>>().len(),
                    written.len(),
                    "etcd rejects a branch that writes a key twice: {op}"
                );
            }
        }
    }

    #[test]
    fn range_reads_stay_small_however_many_keys_there_are() {
        let workload = default_arguments::<Kv>().resolve(&PlanRng::new(
            3,
            "kv".to_string(),
            RunSize {
                nodes: 3,
                clients: 5,
                sharded: false,
            },
        ));
        for keys in [50, 51, 99, 199, 1000] {
            let load = PlannedLoad {
                keys: Number(keys),
                ..workload.load.clone()
            };
            let (source, mut rng) = (
                Source::new(&load, &workload.mix, &workload.writes, (1, "c1"), PREFIX),
                squall_history::stream(1, "ranges"),
            );
            let all: Vec<String> = (1..=keys).map(|n| format!("{PREFIX}{n}")).collect();
            let covered =
                |prefix: String| all.iter().filter(|key| key.starts_with(&prefix)).count();
            let sizes: Vec<usize> = (0..600)
                .map(|_| covered(source.range_prefix(&mut rng)))
                .collect();
            let mean = sizes.iter().sum::<usize>() / sizes.len();
            assert!((10..=50).contains(&mean), "{keys} keys: {mean} per range");
            assert!(
                sizes.contains(&all.len()),
                "{keys} keys: no read covers all of them"
            );
        }
    }
}
