//! A histogram, as Prometheus reads it.

use std::{
    fmt::Write as _,
    sync::atomic::{AtomicU64, Ordering::Relaxed},
    time::Duration,
};

/// How many buckets there are: from 1 ms on, each twice as wide as the one before, as etcd has them for its disk.
const BUCKETS: usize = 14;

/// How long something took.
#[derive(Debug, Default)]
pub(super) struct Histogram {
    /// The last one has what took longer than all others.
    buckets: [AtomicU64; BUCKETS + 1],
    nanos: AtomicU64,
}

impl Histogram {
    pub(super) fn add(&self, took: Duration) {
        let bucket = (0..BUCKETS)
            .find(|n| took <= Duration::from_millis(1 << n))
            .unwrap_or(BUCKETS);
        self.buckets[bucket].fetch_add(1, Relaxed);
        self.nanos.fetch_add(took.as_nanos() as u64, Relaxed);
    }

    pub(super) fn text(&self, out: &mut String, name: &str, help: &str) {
        let mut put =
            |line: String| writeln!(out, "{line}").expect("a String takes whatever is written");
        put(format!("# HELP {name} {help}\n# TYPE {name} histogram"));
        let mut sum = 0;
        for (n, bucket) in self.buckets.iter().enumerate() {
            sum += bucket.load(Relaxed);
            match n {
                BUCKETS => put(format!("{name}_bucket{{le=\"+Inf\"}} {sum}")),
                n => put(format!(
                    "{name}_bucket{{le=\"{}\"}} {sum}",
                    (1 << n) as f64 / 1e3
                )),
            }
        }
        put(format!(
            "{name}_sum {}",
            self.nanos.load(Relaxed) as f64 / 1e9
        ));
        put(format!("{name}_count {sum}"));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bucket_has_all_that_took_no_longer() {
        let histogram = Histogram::default();
        for millis in [1, 2, 3, 9000] {
            histogram.add(Duration::from_millis(millis));
        }
        let mut text = String::new();
        histogram.text(&mut text, "x", "What it is.");
        for line in [
            "x_bucket{le=\"0.001\"} 1",
            "x_bucket{le=\"0.002\"} 2",
            "x_bucket{le=\"0.004\"} 3",
            "x_bucket{le=\"8.192\"} 3",
        ] {
            assert!(
                text.lines().any(|there| there == line),
                "{line} is not in\n{text}"
            );
        }
        assert!(
            text.ends_with("x_bucket{le=\"+Inf\"} 4\nx_sum 9.006\nx_count 4\n"),
            "{text}"
        );
    }
}
