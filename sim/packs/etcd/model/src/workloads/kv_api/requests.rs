//! Draws requests whose operands are close to what the client has observed.

use super::{Directory, Generator, Shape, features::Feature};
use crate::ops::{
    SeededStream,
    kv::{
        CompareOperator, CompareTarget, Comparison, DeleteRequest, KeyRange, KvRequest, PutRequest,
        RangeRequest, SortOrder, SortTarget, StoredKey, TxnRequest,
    },
};
use std::cmp::Ordering;

/// A lease id that no client requests, and that a server is very unlikely to assign.
const UNKNOWN_LEASE: i64 = 0x6e6f_6e65;

/// The maximum nesting depth of transactions.
const DEPTH_MAX: u32 = 3;

/// The state for drawing one request.
pub(super) struct Draw<'d> {
    generator: &'d Generator,
    pub(super) directory: &'d Directory,
    label: &'d str,
    /// The number of values drawn so far.
    values: u32,
    pub(super) rng: &'d mut SeededStream,
}

impl<'d> Draw<'d> {
    pub(super) fn new(
        generator: &'d Generator,
        label: &'d str,
        rng: &'d mut SeededStream,
    ) -> Draw<'d> {
        Draw {
            generator,
            directory: &generator.directories[generator.current],
            label,
            values: 0,
            rng,
        }
    }

    fn uses(&mut self, feature: Feature) -> bool {
        self.generator.features.uses(feature, self.rng)
    }

    /// Draws a well-formed request. The server may still reject it because of the store's state.
    pub(super) fn request(&mut self, shape: Shape) -> KvRequest {
        match shape {
            Shape::Get | Shape::Range if self.rng.ratio(1, 10) => {
                KvRequest::Range(RangeRequest::of(self.directory.all()))
            }
            Shape::Get | Shape::Range => KvRequest::Range(self.range()),
            Shape::Past => KvRequest::Range(RangeRequest {
                revision: self.revision(),
                ..self.range()
            }),
            Shape::Put => KvRequest::Put(self.put()),
            Shape::Delete => KvRequest::Delete(self.delete(false)),
            Shape::DeleteRange => KvRequest::Delete(self.delete(true)),
            Shape::Txn => KvRequest::Txn(self.txn(1, true)),
            Shape::Reads => KvRequest::Txn(self.txn(1, false)),
            Shape::Compact => self.compaction(),
        }
    }

    pub(super) fn key(&mut self) -> String {
        self.rng.pick(&self.directory.keys).clone()
    }

    /// Picks a key in `range` that the client has observed, if there is one.
    fn seen_key(&mut self, range: &KeyRange) -> Option<&'d StoredKey> {
        let seen: Vec<&StoredKey> = self
            .directory
            .seen
            .values()
            .filter(|kv| range.contains(&kv.key))
            .collect();
        (!seen.is_empty()).then(|| *self.rng.pick(&seen))
    }

    /// Returns `n` or one of its neighbours, but nothing negative.
    fn near(&mut self, n: i64) -> i64 {
        n.saturating_add(*self.rng.pick(&[-1, 0, 0, 1])).max(0)
    }

    /// Draws a range with an end.
    fn key_range(&mut self) -> KeyRange {
        let (all, a, b) = (self.directory.all(), self.key(), self.key());
        let (low, high) = if a <= b { (a, b) } else { (b, a) };
        let (key, end) = if self.directory.is_last && self.rng.ratio(2, 3) {
            (
                if self.rng.ratio(1, 3) { all.key } else { low },
                KeyRange::UNBOUNDED.to_string(),
            )
        } else if self.uses(Feature::OddRanges) {
            match self.rng.below(4) {
                0 => (high, low),
                1 => (low.clone(), low),
                2 => (low.clone(), format!("{low}\0")),
                _ => (format!("{low}\0"), format!("{high}\0")),
            }
        } else {
            match self.rng.below(6) {
                0 if low < high => (low, high),
                1 => (low, all.end),
                2 => (all.key, high),
                _ => (all.key, all.end),
            }
        };
        KeyRange { key, end }
    }

    fn keys(&mut self, is_range: bool) -> KeyRange {
        if is_range {
            self.key_range()
        } else {
            KeyRange::single(&self.key())
        }
    }

    /// Draws a revision to read, usually next to a compaction, a write or the current revision.
    fn revision(&mut self) -> i64 {
        let (now, floor) = (self.directory.revision, self.generator.floor);
        let seen = self.seen_key(&self.directory.all());
        match (self.rng.below(16), seen) {
            (0, _) => *self.rng.pick(&[-1, 1, now + 1_000, i64::MAX]),
            (1 | 2, _) if floor > 0 => self.near(floor),
            (3..=5, Some(kv)) => self.near(kv.mod_revision),
            (6, Some(kv)) => self.near(kv.create_revision),
            (7..=10, _) => now + self.rng.below(4) as i64,
            _ => (now - self.rng.below(16) as i64).max(1),
        }
    }

    /// Sets one of the revision filters, with a bound next to the revision of a key.
    fn add_filter(&mut self, range: &mut RangeRequest) {
        let now = self.directory.revision;
        let (created, modified) = self
            .seen_key(&range.keys)
            .map_or((now, now), |kv| (kv.create_revision, kv.mod_revision));
        match self.rng.below(4) {
            0 => range.min_mod_revision = self.near(modified),
            1 => range.max_mod_revision = self.near(modified),
            2 => range.min_create_revision = self.near(created),
            _ => range.max_create_revision = self.near(created),
        }
    }

    /// Returns the number of keys in `range` that the client believes to exist.
    fn seen_count(&self, range: &KeyRange) -> usize {
        self.directory
            .seen
            .keys()
            .filter(|key| range.contains(key))
            .count()
    }

    pub(super) fn range(&mut self) -> RangeRequest {
        let is_range = self.rng.ratio(5, 6);
        let mut range = RangeRequest::of(self.keys(is_range));
        if self.uses(Feature::Limit) {
            let count = self.seen_count(&range.keys) as i64;
            range.limit = match self.rng.below(16) {
                0 => *self.rng.pick(&[-1, i64::MAX]),
                1..=7 => self.near(count),
                _ => self.rng.in_range(1..=3) as i64,
            };
        }
        if self.uses(Feature::Sort) {
            range.sort_order = *self.rng.pick(&[
                SortOrder::None,
                SortOrder::Ascend,
                SortOrder::Descend,
                SortOrder::Descend,
            ]);
            range.sort_target = *self.rng.pick(&[
                SortTarget::Key,
                SortTarget::Version,
                SortTarget::Create,
                SortTarget::Mod,
                SortTarget::Value,
            ]);
        }
        if self.uses(Feature::RevisionFilters) {
            for _ in 0..*self.rng.pick(&[1, 1, 1, 2, 3]) {
                self.add_filter(&mut range);
            }
        }
        // These three hide much of a result, or make it fail, so they are drawn less often.
        if self.uses(Feature::PastRevision) && self.rng.ratio(1, 3) {
            range.revision = self.revision();
        }
        range.keys_only = self.uses(Feature::KeysOnly) && self.rng.ratio(1, 2);
        range.count_only = self.uses(Feature::CountOnly) && self.rng.ratio(1, 3);
        range.serializable = self.uses(Feature::Serializable);
        range
    }

    /// Returns a text that no other operation or value uses.
    pub(super) fn unique_label(&mut self) -> String {
        self.values += 1;
        format!("{}.{}", self.label, self.values)
    }

    fn value(&mut self) -> String {
        if self.uses(Feature::EmptyValues) && self.rng.ratio(1, 3) {
            return String::new();
        }
        let label = self.unique_label();
        self.generator.sizes.value(label, self.rng)
    }

    /// Draws a lease that is usually alive, or 0 if the client has none.
    fn lease(&mut self) -> i64 {
        let leases = &self.generator.leases;
        match self.rng.below(16) {
            0 => UNKNOWN_LEASE,
            1 | 2 => leases.previous.unwrap_or(0),
            _ => leases.current.unwrap_or(0),
        }
    }

    pub(super) fn put(&mut self) -> PutRequest {
        let mut put = PutRequest {
            key: self.key(),
            prev_kv: self.uses(Feature::PrevKv),
            ignore_value: self.uses(Feature::IgnoreValue) && self.rng.ratio(1, 2),
            ignore_lease: self.uses(Feature::IgnoreLease) && self.rng.ratio(1, 2),
            ..PutRequest::default()
        };
        if (put.ignore_value || put.ignore_lease)
            && self.rng.ratio(7, 8)
            && let Some(kv) = self.seen_key(&self.directory.all())
        {
            put.key.clone_from(&kv.key);
        } else if self.directory.seen.contains_key(&put.key) {
            // Prefer new keys, because reads test little in an almost empty directory.
            put.key = self.key();
        }
        if !put.ignore_value {
            // Sometimes write the value that the key already has, which must still count as a write.
            let same = self
                .directory
                .seen
                .get(&put.key)
                .filter(|_| self.rng.ratio(1, 16));
            put.value = same.map_or_else(|| self.value(), |kv| kv.value.clone());
        }
        if !put.ignore_lease && self.uses(Feature::Leases) {
            put.lease = self.lease();
        }
        put
    }

    pub(super) fn delete(&mut self, is_range: bool) -> DeleteRequest {
        let mut keys = self.keys(is_range);
        while self.seen_count(&keys) > 2 && self.rng.ratio(5, 6) {
            keys = self.keys(is_range);
        }
        DeleteRequest {
            keys,
            prev_kv: self.uses(Feature::PrevKv),
        }
    }

    /// Draws a comparison. If `should_hold`, it holds for a key as the client last observed it.
    pub(super) fn comparison(&mut self, should_hold: bool) -> Comparison {
        let is_range = self.uses(Feature::RangeCompares);
        let keys = self.keys(is_range);
        let absent = StoredKey::default();
        let kv = self.seen_key(&keys).unwrap_or(&absent);
        let field = self.rng.below(5);
        let mut number = |field: i64, target: fn(i64) -> CompareTarget| {
            let operand = if self.rng.ratio(1, 8) {
                0
            } else {
                self.near(field)
            };
            (target(operand), field.cmp(&operand))
        };
        let (target, ordering) = match field {
            0 => number(kv.version, CompareTarget::Version),
            1 => number(kv.create_revision, CompareTarget::Create),
            2 => number(kv.mod_revision, CompareTarget::Mod),
            3 => number(kv.lease, CompareTarget::Lease),
            _ => {
                let other = self.seen_key(&self.directory.all()).unwrap_or(&absent);
                let value = self
                    .rng
                    .pick(&[kv, kv, kv, other, other, &absent])
                    .value
                    .clone();
                let ordering = kv.value.cmp(&value);
                (CompareTarget::Value(value), ordering)
            }
        };
        let operators: &[CompareOperator] = match ordering {
            _ if !should_hold => &[
                CompareOperator::Equal,
                CompareOperator::Greater,
                CompareOperator::Less,
                CompareOperator::NotEqual,
            ],
            Ordering::Equal => &[CompareOperator::Equal],
            Ordering::Greater => &[CompareOperator::Greater, CompareOperator::NotEqual],
            Ordering::Less => &[CompareOperator::Less, CompareOperator::NotEqual],
        };
        Comparison {
            keys,
            operator: *self.rng.pick(operators),
            target,
        }
    }

    /// Draws a transaction at nesting level `depth`. It has only reads unless `writes` is true.
    pub(super) fn txn(&mut self, depth: u32, writes: bool) -> TxnRequest {
        let comparisons = *self.rng.pick(&[0, 1, 1, 1, 1, 2, 2, 3]);
        // A comparison matters only if all others hold, so only one of them is left to chance.
        let mut compare: Vec<Comparison> =
            (0..comparisons).map(|i| self.comparison(i > 0)).collect();
        self.rng.shuffle(&mut compare);
        let mut txn = TxnRequest {
            compare,
            success: self.branch(depth, writes),
            failure: self.branch(depth, writes),
        };
        if !writes && self.uses(Feature::Serializable) {
            for step in txn.success.iter_mut().chain(&mut txn.failure) {
                if let KvRequest::Range(range) = step {
                    range.serializable = true;
                }
            }
        }
        txn
    }

    fn branch(&mut self, depth: u32, writes: bool) -> Vec<KvRequest> {
        let mut steps: Vec<KvRequest> = Vec::new();
        for _ in 0..self.rng.in_range(0..=u64::from(5 - depth)) {
            let step = match self.rng.below(10) {
                _ if depth < DEPTH_MAX
                    && self.uses(Feature::NestedTxns)
                    && self.rng.ratio(1, 3) =>
                {
                    KvRequest::Txn(self.txn(depth + 1, writes))
                }
                0..=3 if writes => KvRequest::Put(self.put()),
                4 if writes => KvRequest::Delete(self.delete(false)),
                5 if writes && self.rng.ratio(1, 2) => KvRequest::Delete(self.delete(true)),
                _ => {
                    // In a transaction, etcd mistakes a negative revision for a compacted one.
                    let range = self.range();
                    KvRequest::Range(RangeRequest {
                        revision: range.revision.max(0),
                        ..range
                    })
                }
            };
            if !steps.iter().any(|earlier| earlier.conflicts_with(&step)) {
                steps.push(step);
            }
        }
        steps
    }

    /// Draws a compaction at or just below the current revision, in the future, or of an old one.
    pub(super) fn compaction(&mut self) -> KvRequest {
        let now = self.directory.revision;
        let revision = match self.rng.below(8) {
            0 => now + *self.rng.pick(&[1, 2, 1_000]),
            1 => now,
            2 | 3 => self.revision().min(now),
            _ => now - self.rng.below(60) as i64,
        };
        self.compact(revision)
    }

    fn compact(&mut self, revision: i64) -> KvRequest {
        KvRequest::Compact {
            revision: revision.max(1),
            physical: self.rng.ratio(1, 2),
        }
    }

    /// Draws a request for a revision next to the client's last compaction.
    pub(super) fn floor_probe(&mut self) -> KvRequest {
        let revision = self.near(self.generator.floor);
        let read = KvRequest::Range(RangeRequest {
            revision,
            ..self.range()
        });
        match self.rng.below(6) {
            0 => self.compact(revision),
            1 => KvRequest::Txn(TxnRequest {
                success: vec![read],
                ..TxnRequest::default()
            }),
            2 => KvRequest::Range(RangeRequest {
                revision,
                ..RangeRequest::of(self.directory.all())
            }),
            _ => read,
        }
    }
}
