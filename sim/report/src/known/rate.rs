//! Detects that a known failure has become much more frequent, which a new bug would explain.

use super::{KnownFailure, KnownFailures};
use crate::thresholds::{JUMP_FAILED_MIN, JUMP_RATIO_MIN, JUMP_SIGNIFICANCE};
use serde::{Deserialize, Serialize};
use squall_history::ErrorCount;
use std::fmt;

/// The number of runs that had a failure, and of all runs. It displays as `2 of 20`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailureRate {
    /// The number of runs that are filed under the failure.
    pub failed: u64,
    /// The number of runs.
    pub runs: u64,
}

impl FailureRate {
    /// Returns whether this rate is at least twice `usual`, and Fisher's exact test, one-sided, rules
    /// out chance.
    pub(crate) fn is_jump_from(self, usual: FailureRate) -> bool {
        let cross = |a: FailureRate, b: FailureRate| u128::from(a.failed) * u128::from(b.runs);
        let count = |rate: FailureRate| {
            let saturated = |count: u64| u32::try_from(count).unwrap_or(u32::MAX);
            ErrorCount {
                requests: saturated(rate.runs),
                errors: saturated(rate.failed.min(rate.runs)),
            }
        };
        self.failed >= JUMP_FAILED_MIN
            && cross(self, usual) / JUMP_RATIO_MIN >= cross(usual, self)
            && count(self).chance_given(count(usual)) < JUMP_SIGNIFICANCE
    }
}

impl fmt::Display for FailureRate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} of {}", self.failed, self.runs)
    }
}

impl KnownFailure {
    /// Returns whether both entries cover the same violations while they apply.
    fn has_conditions_of(&self, other: &KnownFailure) -> bool {
        let conditions = |entry: &KnownFailure| KnownFailure {
            link: String::new(),
            until: 0,
            about: None,
            rates: Default::default(),
            ..entry.clone()
        };
        conditions(self) == conditions(other)
    }
}

impl KnownFailures {
    /// If `seen` is a jump for the entry with this index, returns the usual rate and its source.
    pub(crate) fn exceeded_rate(
        &self,
        index: usize,
        scenario: &str,
        seen: FailureRate,
    ) -> Option<(FailureRate, &'static str)> {
        // Marking a failure again adds an entry, whose rate is then accepted too.
        let same = (self.current()).filter(|it| it.has_conditions_of(&self.entries[index]));
        let accepted = Vec::from_iter(same.filter_map(|it| it.rates.get(scenario).copied()));
        if let Some(last) = accepted.last()
            && accepted.iter().all(|rate| seen.is_jump_from(*rate))
        {
            return Some((*last, "its entry"));
        }
        let earlier = *self.earlier_rates.get(&(index, scenario.to_string()))?;
        let is_outdated = accepted.iter().any(|rate| rate.is_jump_from(earlier));
        (!is_outdated && seen.is_jump_from(earlier)).then_some((earlier, "earlier nightly runs"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rate(failed: u64, runs: u64) -> FailureRate {
        FailureRate { failed, runs }
    }

    #[test]
    fn a_jump_is_both_large_and_significant() {
        for (seen, usual, is_jump) in [
            (rate(20, 20), rate(2, 20), true),
            (rate(10, 20), rate(2, 20), false),
            (rate(1_900, 10_000), rate(1_000, 10_000), false),
            (rate(2_000, 10_000), rate(1_000, 10_000), true),
            (rate(1, 1), rate(1, 1_000_000), false),
            (rate(20, 20), rate(0, 0), false),
        ] {
            assert_eq!(seen.is_jump_from(usual), is_jump, "{seen} after {usual}");
        }
    }

    #[test]
    fn an_unchanged_rate_jumps_less_often_than_the_level() {
        let binomial = |runs: u64, p: f64| {
            (0..=runs).scan((1.0 - p).powf(runs as f64), move |next, failed| {
                let chance = *next;
                *next *= (runs - failed) as f64 / (failed + 1) as f64 * p / (1.0 - p);
                Some((rate(failed, runs), chance))
            })
        };
        for p in [0.01, 0.1, 0.4] {
            let alarms = binomial(20, p).flat_map(|(usual, a)| {
                let jumps = binomial(100, p).filter(move |(seen, _)| seen.is_jump_from(usual));
                jumps.map(move |(_, b)| a * b)
            });
            let chance: f64 = alarms.sum();
            assert!(chance > 0.0 && chance < JUMP_SIGNIFICANCE, "{p}: {chance}");
        }
    }
}
