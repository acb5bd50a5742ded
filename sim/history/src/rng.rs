//! Labelled random streams, all derived from one seed.
//!
//! Streams with different labels are independent, so removing one entity or fault never changes the
//! values that another one draws. Probabilities are integer ratios rather than floats.

use rand::Rng;
use rand_chacha::{ChaCha8Rng, rand_core::SeedableRng};
use sha2::{Digest, Sha256};
use std::{ops::RangeInclusive, time::Duration};

/// Returns the random stream for `seed` and `label`. Its key is the SHA-256 hash of both.
pub fn stream(seed: u64, label: &str) -> SeededStream {
    let mut sha = Sha256::new();
    sha.update(b"squall stream 1\0");
    sha.update(seed.to_le_bytes());
    sha.update(label.as_bytes());
    SeededStream {
        rng: ChaCha8Rng::from_seed(sha.finalize().into()),
        draw_count: 0,
    }
}

/// A deterministic random number generator, created by [`stream`].
#[derive(Clone, Debug)]
pub struct SeededStream {
    rng: ChaCha8Rng,
    draw_count: u64,
}

impl SeededStream {
    /// Returns the number of values drawn so far. If the count is the same before and after some
    /// code runs, that code drew nothing from this stream.
    pub fn draw_count(&self) -> u64 {
        self.draw_count
    }

    /// Returns 64 random bits.
    #[inline]
    pub fn bits(&mut self) -> u64 {
        self.draw_count += 1;
        self.rng.next_u64()
    }

    /// Returns a uniform value in `0..n`. It uses exactly one draw, with a bias below n / 2^64.
    ///
    /// # Panics
    /// Panics if `n` is zero.
    #[inline]
    pub fn below(&mut self, n: u64) -> u64 {
        assert!(n > 0, "the upper bound must be greater than 0");
        ((u128::from(self.bits()) * u128::from(n)) >> 64) as u64
    }

    /// Returns a uniform value in `range`.
    ///
    /// # Panics
    /// Panics if the range is empty.
    #[inline]
    pub fn in_range(&mut self, range: RangeInclusive<u64>) -> u64 {
        let (low, high) = (*range.start(), *range.end());
        assert!(low <= high, "the range {low}..={high} is empty");
        match (high - low).checked_add(1) {
            Some(n) => low + self.below(n),
            None => self.bits(),
        }
    }

    /// Returns a uniform duration from `low` to `high` inclusive, with nanosecond resolution.
    #[inline]
    pub fn duration(&mut self, low: Duration, high: Duration) -> Duration {
        Duration::from_nanos(self.in_range(low.as_nanos() as u64..=high.as_nanos() as u64))
    }

    /// Returns `true` with probability `numerator / denominator`.
    pub fn ratio(&mut self, numerator: u64, denominator: u64) -> bool {
        self.below(denominator) < numerator
    }

    /// Returns a uniformly chosen element.
    ///
    /// # Panics
    /// Panics if the slice is empty.
    pub fn pick<'a, T>(&mut self, from: &'a [T]) -> &'a T {
        &from[self.below(from.len() as u64) as usize]
    }

    /// Shuffles `items` uniformly, using the Fisher-Yates algorithm.
    pub fn shuffle<T>(&mut self, items: &mut [T]) {
        for i in (1..items.len()).rev() {
            items.swap(i, self.below(i as u64 + 1) as usize);
        }
    }

    /// Returns an independent generator that is seeded from this stream.
    pub fn fork(&mut self) -> ChaCha8Rng {
        self.draw_count += 1;
        let mut key = [0; 32];
        self.rng.fill_bytes(&mut key);
        ChaCha8Rng::from_seed(key)
    }
}

#[cfg(test)]
mod tests {
    use super::stream;

    #[test]
    fn a_stream_depends_on_seed_and_label_and_nothing_else() {
        let draws = |seed, label| stream(seed, label).bits();
        assert_eq!(draws(1, "a"), draws(1, "a"));
        assert_ne!(draws(1, "a"), draws(1, "b"));
        assert_ne!(draws(1, "a"), draws(2, "a"));
    }

    #[test]
    fn draws_stay_in_their_range_and_reach_its_ends() {
        let mut s = stream(7, "range");
        let seen: std::collections::BTreeSet<u64> = (0..200).map(|_| s.in_range(3..=6)).collect();
        assert_eq!(seen.into_iter().collect::<Vec<_>>(), [3, 4, 5, 6]);
        assert!((0..100).all(|_| !s.ratio(0, 5)) && (0..100).all(|_| s.ratio(5, 5)));
        let mut order = [1, 2, 3, 4, 5];
        s.shuffle(&mut order);
        order.sort_unstable();
        assert_eq!(order, [1, 2, 3, 4, 5]);
    }
}
