//! Generates the KV requests of `requests: all`.
//!
//! They use keys of their own, because their values need not be unique and their keys can have
//! leases. Those keys are in the directory `x/` below the workload's prefix, where watches see them.
//! Ranges without an end use `~kv/x/`, which sorts after the keys of all other workloads.

mod features;
mod invalid;
mod requests;

use super::values::{PREFIX, ValueSizes};
use crate::ops::{
    Answer, LeaseId, LeaseOp, LeaseOutput, Op, Output, SeededStream,
    kv::{KeyRange, KvRequest, KvResult, PutRequest, RangeRequest, StoredKey},
};
use features::{Feature, Features};
use requests::Draw;
use std::collections::BTreeMap;

/// The names of the keys in a directory. Some are prefixes of others.
const NAMES: [&str; 12] = [
    "1", "2", "10", "3", "2a", "4", "5", "50", "6", "7", "8", "9",
];

/// The kind of request that an operation of a workload's `mix` maps to.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Shape {
    Get,
    Put,
    Delete,
    Txn,
    Range,
    Past,
    DeleteRange,
    Reads,
    Compact,
}

impl Shape {
    /// All shapes, in the order of the operations of `mix`.
    pub(super) const ALL: [Shape; 9] = [
        Shape::Get,
        Shape::Put,
        Shape::Delete,
        Shape::Txn,
        Shape::Range,
        Shape::Past,
        Shape::DeleteRange,
        Shape::Reads,
        Shape::Compact,
    ];

    fn puts(self) -> bool {
        matches!(self, Shape::Put | Shape::Txn)
    }
}

/// Returns one example of each kind of operation that `requests: all` adds to a mix of `shapes`.
pub(super) fn sample_ops(prefix: &str, shapes: &[Shape]) -> Vec<Op> {
    let key = format!("{prefix}x/1");
    let mut ops = vec![Op::from(KvRequest::Range(RangeRequest::of(
        KeyRange::single(&key),
    )))];
    if shapes.iter().any(|shape| shape.puts()) {
        ops.extend([
            KvRequest::Put(PutRequest {
                key,
                ..PutRequest::default()
            })
            .into(),
            Op::Lease(LeaseOp::Grant {
                ttl: 2,
                keep: false,
            }),
            Op::Lease(LeaseOp::Revoke { lease: LeaseId(1) }),
        ]);
    }
    ops
}

/// A set of keys with a common prefix, and what the client has observed of them.
struct Directory {
    keys: Vec<String>,
    /// Whether no other workload's keys sort after these.
    is_last: bool,
    /// The last observed state of each existing key.
    seen: BTreeMap<String, StoredKey>,
    /// The highest revision in a response about these keys.
    revision: i64,
}

impl Directory {
    fn new(prefix: &str, keys: u64, is_last: bool) -> Directory {
        let names = NAMES.iter().take(keys.max(4) as usize);
        Directory {
            keys: names.map(|name| format!("{prefix}x/{name}")).collect(),
            is_last,
            seen: BTreeMap::new(),
            revision: 1,
        }
    }

    fn all(&self) -> KeyRange {
        KeyRange::directory_of(&self.keys[0])
    }

    /// Updates `seen` with the result of one executed step.
    fn observe(&mut self, step: &KvRequest, result: &KvResult, revision: i64) {
        match (step, result) {
            (KvRequest::Range(range), KvResult::Range { kvs, count, .. })
                if range.revision <= 0 && !range.keys_only =>
            {
                if kvs.len() as i64 == *count {
                    self.seen.retain(|key, _| !range.keys.contains(key));
                }
                self.seen
                    .extend(kvs.iter().map(|kv| (kv.key.clone(), kv.clone())));
            }
            (KvRequest::Put(put), _) => {
                let created = || StoredKey {
                    key: put.key.clone(),
                    create_revision: revision,
                    ..StoredKey::default()
                };
                let kv = self.seen.entry(put.key.clone()).or_insert_with(created);
                (kv.mod_revision, kv.version) = (revision, kv.version.saturating_add(1));
                if !put.ignore_value {
                    kv.value.clone_from(&put.value);
                }
                if !put.ignore_lease {
                    kv.lease = put.lease;
                }
            }
            (KvRequest::Delete(delete), _) => self.seen.retain(|key, _| !delete.keys.contains(key)),
            _ => {}
        }
    }
}

/// The leases that a client attaches keys to.
#[derive(Default)]
struct Leases {
    /// The lease that the client believes to be alive.
    current: Option<i64>,
    /// An earlier lease, which may have ended.
    previous: Option<i64>,
}

impl Leases {
    fn replace(&mut self, lease: Option<i64>) {
        self.previous = std::mem::replace(&mut self.current, lease).or(self.previous);
    }
}

/// One client's generator.
pub(super) struct Generator {
    features: Features,
    sizes: ValueSizes,
    /// Whether the workload's mix has compactions.
    compacts: bool,
    directories: Vec<Directory>,
    /// The index of the directory of the last request.
    current: usize,
    leases: Leases,
    /// The revision of the client's last compaction, or 0.
    floor: i64,
    /// The number of requests that are still to probe the revisions around `floor`.
    floor_probes: u32,
    /// Whether the next request reads the whole directory, to reveal what the last one did.
    must_read: bool,
}

impl Generator {
    /// Creates a generator for a workload whose keys start with `prefix` and whose mix has `shapes`.
    pub(super) fn new(
        seed: u64,
        prefix: &str,
        keys: u64,
        sizes: ValueSizes,
        shapes: &[Shape],
    ) -> Generator {
        let features = Features::draw(seed);
        let mut directories = vec![Directory::new(prefix, keys, false)];
        if prefix == PREFIX && features.has(Feature::FromKey) {
            directories.push(Directory::new(&format!("~{PREFIX}"), keys, true));
        }
        Generator {
            features,
            sizes,
            compacts: shapes.contains(&Shape::Compact),
            directories,
            current: 0,
            leases: Leases::default(),
            floor: 0,
            floor_probes: 0,
            must_read: false,
        }
    }

    /// Returns the operation to send in place of a common operation of this shape, or `None` to send
    /// the common one. `label` is unique to the operation.
    pub(super) fn next(&mut self, shape: Shape, label: &str, rng: &mut SeededStream) -> Option<Op> {
        if std::mem::take(&mut self.must_read) {
            return Some(
                KvRequest::Range(RangeRequest::of(self.directories[self.current].all())).into(),
            );
        }
        let probes_floor = self.floor_probes > 0;
        self.floor_probes = self.floor_probes.saturating_sub(1);
        if !probes_floor && !self.features.replaces(rng) {
            return None;
        }
        if shape.puts()
            && let Some(op) = self.lease_op(rng)
        {
            return Some(Op::Lease(op));
        }
        self.current =
            usize::from(self.directories.len() > 1 && self.features.uses(Feature::FromKey, rng));
        let compacts =
            self.compacts && self.features.uses(Feature::Compaction, rng) && rng.ratio(1, 32);
        // Transactions and puts can be invalid in many more ways than the other requests.
        let rarity = match shape {
            Shape::Txn | Shape::Reads => 3,
            Shape::Put => 6,
            _ => 24,
        };
        let is_invalid = self.features.uses(Feature::Invalid, rng) && rng.ratio(1, rarity);
        let mut draw = Draw::new(self, label, rng);
        Some(Op::from(match shape {
            _ if probes_floor => draw.floor_probe(),
            _ if compacts => draw.compaction(),
            _ if is_invalid => draw.invalid(shape),
            _ => draw.request(shape),
        }))
    }

    fn lease_op(&mut self, rng: &mut SeededStream) -> Option<LeaseOp> {
        if !self.features.has(Feature::Leases) {
            return None;
        }
        let grant = LeaseOp::Grant {
            ttl: rng.in_range(2..=3),
            keep: false,
        };
        match self.leases.current {
            None => rng.ratio(1, 3).then_some(grant),
            Some(lease) if rng.ratio(1, 16) => {
                self.leases.replace(None);
                Some(LeaseOp::Revoke {
                    lease: LeaseId(lease),
                })
            }
            Some(_) => rng.ratio(1, 32).then_some(grant),
        }
    }

    /// Records the response to any operation of the client.
    pub(super) fn answered(&mut self, op: &Op, answer: &Answer) {
        match (op, &answer.output) {
            (_, Output::Lease(LeaseOutput::Granted { lease, .. })) => {
                self.leases.replace(Some(lease.0))
            }
            (Op::Lease(_), _) => self.must_read = true,
            (Op::Compact { revision }, _) => self.compacted(*revision as i64),
            (Op::Kv(request), Output::Kv { response, .. }) => {
                if let KvRequest::Compact { revision, .. } = **request {
                    return self.compacted(revision);
                }
                // The bound keeps the arithmetic on revisions from overflowing.
                let revision = response.header.revision.clamp(1, i64::MAX / 2);
                let directory = &mut self.directories[self.current];
                directory.revision = directory.revision.max(revision);
                for (step, result) in response.steps(request) {
                    directory.observe(step, result, revision);
                }
            }
            _ => {}
        }
    }

    fn compacted(&mut self, revision: i64) {
        (self.floor, self.floor_probes) = (revision, 3);
    }

    /// Records that an operation failed or has an unknown outcome.
    pub(super) fn unanswered(&mut self, op: &Op) {
        let Op::Kv(request) = op else { return };
        self.must_read = request.may_write();
        if request
            .leases()
            .any(|lease| Some(lease) == self.leases.current)
        {
            self.leases.replace(None);
        }
    }
}
