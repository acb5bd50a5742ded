//! The features of the KV API, of which each workload uses a random selection (swarm testing, Groce
//! et al. 2012). A bug that one feature masks is then found by the runs that omit that feature.

use crate::ops::{SeededStream, stream};

/// An optional part of a request.
#[derive(Clone, Copy)]
pub(super) enum Feature {
    Limit,
    Sort,
    Serializable,
    KeysOnly,
    CountOnly,
    RevisionFilters,
    PastRevision,
    /// Ranges without an end.
    FromKey,
    /// Ranges that are empty or inverted, or that end right after a key.
    OddRanges,
    PrevKv,
    IgnoreValue,
    IgnoreLease,
    Leases,
    EmptyValues,
    RangeCompares,
    NestedTxns,
    Compaction,
    Invalid,
}

const COUNT: usize = Feature::Invalid as usize + 1;

/// The frequency of each feature in one workload.
pub(super) struct Features {
    /// The probability of each feature, in sixteenths.
    rates: [u64; COUNT],
    /// The share of operations that use the whole API, in quarters.
    share: u64,
}

impl Features {
    /// Draws the features of the workload with this seed. All of its clients get the same ones.
    pub(super) fn draw(seed: u64) -> Features {
        let mut rng = stream(seed, "kv features");
        Features {
            rates: std::array::from_fn(|_| *rng.pick(&[0, 3, 6, 6, 8, 11])),
            share: *rng.pick(&[2, 3, 3]),
        }
    }

    /// Returns whether the workload ever uses `feature`.
    pub(super) fn has(&self, feature: Feature) -> bool {
        self.rates[feature as usize] > 0
    }

    /// Draws whether to use `feature` this time.
    pub(super) fn uses(&self, feature: Feature, rng: &mut SeededStream) -> bool {
        rng.ratio(self.rates[feature as usize], 16)
    }

    /// Draws whether the next operation uses the whole API instead of a common request.
    pub(super) fn replaces(&self, rng: &mut SeededStream) -> bool {
        rng.ratio(self.share, 4)
    }
}
