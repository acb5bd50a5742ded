//! The key prefix and the value sizes that the key-value workloads share.

use crate::ops::{
    SeededStream,
    padding::{PADDED_BYTES_MAX, padded},
};
use squall_scenario::values::{ByteRange, Probability};
use std::{ops::RangeInclusive, sync::LazyLock};

/// The prefix of every key.
pub(super) const PREFIX: &str = "kv/";

/// The type of the `value_size` key.
pub(crate) type ValueSize = ByteRange<{ PADDED_BYTES_MAX as u64 }>;

/// The length of a large value in bytes: two to four disk sectors.
const LARGE_VALUE_LEN: RangeInclusive<u64> = 600..=1800;

/// The padding for large values. No part of it repeats, so a misplaced or stale sector is detected.
static FILLER: LazyLock<String> = LazyLock::new(|| {
    (0..LARGE_VALUE_LEN.end() / 2)
        .map(|i| format!("{i:x}."))
        .collect()
});

/// A workload's settings for the sizes of its values.
#[derive(Clone, Copy)]
pub(super) struct ValueSizes {
    pub(super) value_size: ValueSize,
    /// The fraction of large values. It applies only if `value_size` is not set.
    pub(super) large: Probability,
}

impl ValueSizes {
    /// Returns a value that starts with `label`.
    pub(super) fn value(&self, mut label: String, rng: &mut SeededStream) -> String {
        if self.value_size != ValueSize::ZERO {
            return sized(&label, self.value_size, rng);
        }
        if rng.ratio(
            u64::from(self.large.numerator),
            u64::from(self.large.denominator),
        ) {
            let length = rng.in_range(LARGE_VALUE_LEN) as usize;
            label.push('~');
            // Extend the padding to the next dot.
            if let Some(last) = length.checked_sub(label.len() + 1) {
                let dot = FILLER[last..]
                    .find('.')
                    .expect("`FILLER` must have a dot after every number");
                label.push_str(&FILLER[..=last + dot]);
            }
        }
        label
    }
}

/// Pads `label` to a size in `range`. Draws nothing from `rng` if the range is a single size.
pub(super) fn sized(label: &str, range: ValueSize, rng: &mut SeededStream) -> String {
    padded(label, range.draw(rng) as usize)
}
