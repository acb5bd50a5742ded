//! Estimates failure rates from counts of runs.
//!
//! A rate comes from a small sample, so `(1 - rate)^attempts` would understate the chance of a miss.
//! This uses Fisher's exact test instead: if the bug is unchanged, the chance of a miss is the chance
//! that all failures fall among the measured timings and none among the attempts.

use squall_scenario::{ATTEMPTS_MAX, Reproduction};
use std::fmt;

/// The probability with which a set of runs should detect a bug.
pub(crate) const CONFIDENCE: f64 = 0.99;

/// The number of runs after which a failure that all of them have is not measured further.
const CERTAIN_RUNS: usize = 4;

/// The number of failed runs and of all runs in one experiment. It displays as `3 of 8`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    /// The number of runs that had the violation.
    pub failed: usize,
    /// The number of runs.
    pub total: usize,
}

impl Tally {
    /// Returns true if there was at least one run, and all runs failed.
    pub fn all_failed(self) -> bool {
        self.total > 0 && self.failed == self.total
    }

    /// Returns true if there was at least one run, and no run failed.
    pub fn none_failed(self) -> bool {
        self.total > 0 && self.failed == 0
    }

    /// Returns true if all runs have failed, and more would save hardly any attempts.
    pub(crate) fn is_certain(self) -> bool {
        self.all_failed() && self.total >= CERTAIN_RUNS
    }

    pub(crate) fn of(runs: impl IntoIterator<Item = bool>) -> Tally {
        let mut tally = Tally::default();
        runs.into_iter().for_each(|fails| tally.add(fails));
        tally
    }

    /// Converts the rate of a [`Regression`](squall_scenario::Regression).
    pub(crate) fn of_rate(rate: Option<Reproduction>) -> Tally {
        let Reproduction { failed, timings } = rate.unwrap_or_default();
        Tally {
            failed: failed as usize,
            total: timings as usize,
        }
    }

    /// The inverse of [`Tally::of_rate`]. Returns `None` if there was no run.
    pub(crate) fn rate(self) -> Option<Reproduction> {
        (self.total > 0).then_some(Reproduction {
            failed: self.failed as u64,
            timings: self.total as u64,
        })
    }

    pub(crate) fn add(&mut self, fails: bool) {
        self.failed += usize::from(fails);
        self.total += 1;
    }

    /// Estimates the failure rate by Laplace's rule, which is optimistic about an untried plan.
    pub(crate) fn estimate(self) -> f64 {
        (self.failed + 1) as f64 / (self.total + 2) as f64
    }

    /// Returns the probability of detection after 0, 1, 2 and more attempts.
    fn detections(self) -> impl Iterator<Item = f64> {
        (self.total + 1..).scan(1.0, move |miss, runs| {
            let detection = 1.0 - *miss;
            *miss *= 1.0 - self.failed as f64 / runs as f64;
            Some(detection)
        })
    }

    /// Returns the probability that `attempts` further timings detect the bug.
    pub(crate) fn detection(self, attempts: u64) -> f64 {
        self.detections().nth(attempts as usize).unwrap_or(1.0)
    }

    /// Returns the fewest attempts that reach [`CONFIDENCE`], or `None` if a regression cannot have
    /// that many.
    pub(crate) fn attempts_needed(self) -> Option<u64> {
        let mut all = (0..=ATTEMPTS_MAX).zip(self.detections());
        all.find_map(|(attempts, detection)| (detection >= CONFIDENCE).then_some(attempts))
    }

    /// Returns true if this plan both fails more often than `other` and needs fewer attempts.
    pub(crate) fn is_better_than(self, other: Tally) -> bool {
        let needed = |tally: Tally| tally.attempts_needed().unwrap_or(u64::MAX);
        needed(self) < needed(other) && self.estimate() > other.estimate()
    }
}

impl fmt::Display for Tally {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.total == 0 {
            f.pad("not tried")
        } else {
            f.pad(&format!("{} of {}", self.failed, self.total))
        }
    }
}

/// Returns the lowest failure rate that `passed` passing runs exclude with [`CONFIDENCE`].
pub(crate) fn lowest_excluded(passed: u64) -> f64 {
    1.0 - (1.0 - CONFIDENCE).powf(1.0 / passed as f64)
}

/// Formats a probability as a percentage that never overstates it.
pub(crate) fn percent(probability: f64) -> String {
    format!("{}%", (probability * 1e3).floor().min(999.0) / 10.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn agrees_with_counting_all_placements_of_the_failures() {
        for (failed, total, attempts) in [(0, 4, 3), (1, 5, 5), (3, 8, 6), (6, 6, 2)] {
            let placements = |runs| {
                (0..1u64 << runs)
                    .filter(|p: &u64| p.count_ones() as usize == failed)
                    .count()
            };
            let miss = placements(total) as f64 / placements(total + attempts) as f64;
            let detection = Tally { failed, total }.detection(attempts as u64);
            assert!((detection + miss - 1.0).abs() < 1e-12);
        }
    }

    #[test]
    fn a_smaller_sample_needs_more_attempts() {
        let needed = |(failed, total)| Tally { failed, total }.attempts_needed();
        let needed = [(90, 200), (9, 20), (0, 20)].map(needed);
        assert_eq!(needed, [Some(8), Some(11), None]);
    }

    #[test]
    fn percentages_round_down() {
        assert_eq!([0.98999, 1.0].map(percent), ["98.9%", "99.9%"]);
    }
}
