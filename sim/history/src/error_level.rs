//! Measurements of how often requests fail.

use crate::NodeId;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, fmt, iter::Sum};

/// A number of requests, and how many of them failed or hung.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ErrorCount {
    /// The number of requests.
    pub requests: u32,
    /// The number of those that did not succeed.
    pub errors: u32,
}

impl ErrorCount {
    /// Counts one request.
    pub fn add(&mut self, is_error: bool) {
        self.requests += 1;
        self.errors += u32::from(is_error);
    }

    /// Returns the probability of at least this many errors, if these requests and those of
    /// `baseline` fail at the same rate. This is Fisher's exact test, one-sided.
    pub fn chance_given(self, baseline: ErrorCount) -> f64 {
        let [own, other] = [self, baseline].map(|it| u64::from(it.requests));
        let errors = u64::from(self.errors) + u64::from(baseline.errors);
        // Adds up the hypergeometric weights from the most errors downwards. Each step rescales them
        // to a sum of 1, so that they cannot overflow.
        let (mut tail, mut all) = (0.0, 0.0);
        let mut weight = 1.0;
        for count in (errors.saturating_sub(other)..=errors.min(own)).rev() {
            all += weight;
            if count >= u64::from(self.errors) {
                tail += weight;
            }
            let ways = count as f64 * (other + count - errors) as f64;
            weight *= ways / ((own - count + 1) as f64 * (errors - count + 1) as f64);
            (tail, weight, all) = (tail / all, weight / all, 1.0);
        }
        tail
    }
}

impl Sum for ErrorCount {
    fn sum<I: Iterator<Item = ErrorCount>>(counts: I) -> ErrorCount {
        counts.fold(ErrorCount::default(), |all, it| ErrorCount {
            requests: all.requests.saturating_add(it.requests),
            errors: all.errors.saturating_add(it.errors),
        })
    }
}

impl fmt::Display for ErrorCount {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} of {}", self.errors, self.requests)
    }
}

/// The results of repeating one request.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ErrorSample {
    /// The kind of operation, such as `write`.
    pub operation: String,
    /// The key that it uses. It may be empty.
    pub key: String,
    /// The node that received every repetition. With `None`, they went to any node that serves it.
    pub node: Option<NodeId>,
    /// The repetitions.
    pub count: ErrorCount,
    /// The nodes at which they failed.
    pub failed_at: Vec<NodeId>,
    /// The message of the last error.
    pub error: String,
}

/// A measurement of the requests that kept failing after the faults had ended.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ErrorLevel {
    /// False for the run itself, and true for a rerun of its plan without faults.
    pub is_control: bool,
    /// The results of each request. A control has the same requests, in the same order.
    pub samples: Vec<ErrorSample>,
    /// The number of nodes that received requests.
    pub nodes: u32,
    /// The pause between two requests, in milliseconds.
    pub pause_ms: u32,
    /// The first attempts of each kind of operation before the run's first fault.
    pub at_start: BTreeMap<String, ErrorCount>,
}

/// Writes a phrase that follows the name of the run.
impl fmt::Display for ErrorLevel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let all: ErrorCount = self.samples.iter().map(|it| it.count).sum();
        if self.is_control {
            write!(f, "fails {all} such requests in a rerun without faults")
        } else {
            write!(f, "still fails {all} repeated requests")
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn count(errors: u32, requests: u32) -> ErrorCount {
        ErrorCount { requests, errors }
    }

    #[test]
    fn chance_matches_an_enumeration_of_all_orders() {
        for (own, other) in [(0, 3), (3, 0), (4, 4), (2, 7), (6, 3)] {
            for (a, b) in (0..=own).flat_map(|a| (0..=other).map(move |b| (a, b))) {
                let orders = (0u32..1 << (own + other)).filter(|it| it.count_ones() == a + b);
                let is_extreme = |it: &u32| (it & ((1 << own) - 1)).count_ones() >= a;
                let exact =
                    orders.clone().filter(is_extreme).count() as f64 / orders.count() as f64;
                let chance = count(a, own).chance_given(count(b, other));
                assert!((chance - exact).abs() < 1e-12, "{a}/{own} {b}/{other}");
            }
        }
    }

    #[test]
    fn large_counts_do_not_overflow() {
        let even = count(2_000, 4_000).chance_given(count(20_000, 40_000));
        assert!((0.49..0.52).contains(&even), "{even}");
        assert!(count(4_000, 4_000).chance_given(count(0, 40_000)) < 1e-300);
    }
}
