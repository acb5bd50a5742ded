//! Adapts the size of a transfer's batches to the speed of the link and of the receiver's disk.

use std::time::Duration;

/// The size of the next batch of entries, or of the next piece of a moving slot.
pub(crate) struct BatchSize {
    bytes: usize,
    /// The time that one batch should take.
    target: Duration,
}

impl BatchSize {
    /// The smallest size in bytes. Below it, a batch's fixed costs dominate.
    pub(crate) const MIN: usize = 8 << 10;
    const INITIAL: usize = 64 << 10;

    pub(crate) fn new(target: Duration) -> BatchSize {
        BatchSize {
            bytes: BatchSize::INITIAL,
            target,
        }
    }

    /// Returns the size in bytes. A batch may exceed it only if it holds a single item.
    pub(crate) fn get(&self) -> usize {
        self.bytes
    }

    /// Records that a batch of `bytes` was acknowledged after `elapsed`.
    pub(crate) fn record(&mut self, bytes: usize, elapsed: Duration) {
        if bytes > BatchSize::MIN && elapsed > 2 * self.target {
            let fitting = bytes as u128 * self.target.as_nanos() / elapsed.as_nanos();
            self.bytes = (fitting as usize).clamp(BatchSize::MIN, self.bytes);
        } else if bytes > self.bytes / 2 && elapsed < self.target / 2 {
            self.bytes *= 2;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn follows_the_rate_in_both_directions() {
        let mut size = BatchSize::new(Duration::from_millis(100));
        for rate in [125_000, 10_000_000, 500_000] {
            for _ in 0..20 {
                let micros = size.get() * 1_000_000 / rate;
                size.record(size.get(), Duration::from_micros(micros as u64));
            }
            let millis = size.get() * 1000 / rate;
            assert!((50..=200).contains(&millis), "{millis} ms at {rate} B/s");
        }
    }

    #[test]
    fn small_batches_do_not_change_the_size() {
        let mut size = BatchSize::new(Duration::from_millis(100));
        size.record(100, Duration::from_secs(5));
        size.record(100, Duration::ZERO);
        assert_eq!(size.get(), BatchSize::INITIAL);
    }
}
