//! Estimates rates of detection, and compares those of two searches.
//!
//! The detections of a bug are treated as a Poisson process in work. All intervals have 95%
//! confidence.

use serde::{Deserialize, Serialize};
use std::iter::Sum;

/// The quantile of the normal distribution that leaves 2.5% above it.
const Z: f64 = 1.959_964;

/// The units of work for which a rate is given.
const PER_UNITS: f64 = 1e6;

/// The natural logarithm of the largest ratio that is distinguished from infinity.
const LOG_RATIO_MAX: f64 = 30.0;

/// The detections in an amount of work.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Rate {
    /// The number of detections.
    pub detections: u64,
    /// The units of work of the search.
    pub work: u64,
    /// The detections for each million units, or `None` without any work.
    #[serde(skip_deserializing)]
    pub per_million: Option<Estimate>,
}

/// A value and its interval. `None` is infinite.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Estimate {
    /// The most likely value.
    pub value: Option<f64>,
    /// The lower end of the interval.
    pub low: f64,
    /// The upper end.
    pub high: Option<f64>,
}

impl Rate {
    pub(super) fn new(detections: u64, work: u64) -> Rate {
        // Byar's approximation of the exact limits. The upper one is that of one more detection.
        let limit = |k: f64, z: f64| k * (1.0 - 1.0 / (9.0 * k) + z / (3.0 * k.sqrt())).powi(3);
        let count = detections as f64;
        let scale = PER_UNITS / work as f64;
        let estimate = Estimate {
            value: Some(count * scale),
            low: if detections > 0 {
                limit(count, -Z) * scale
            } else {
                0.0
            },
            high: Some(limit(count + 1.0, Z) * scale),
        };
        Rate {
            detections,
            work,
            per_million: (work > 0).then_some(estimate),
        }
    }
}

impl Sum for Rate {
    fn sum<I: Iterator<Item = Rate>>(rates: I) -> Rate {
        rates.fold(Rate::default(), |sum, rate| {
            Rate::new(
                sum.detections.saturating_add(rate.detections),
                sum.work.saturating_add(rate.work),
            )
        })
    }
}

/// The way in which a search compares with another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum RateConclusion {
    /// The interval of the ratio is above 1, and no bug has become rarer.
    Better,
    /// It is below 1.
    Worse,
    /// It is not below 1, but some bugs have become rarer.
    Mixed,
    /// It includes 1, and no bug has become rarer.
    NotShown,
}

/// The rates of a search, divided by those of another.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct RateComparison {
    /// The conclusion about all bugs together.
    pub conclusion: RateConclusion,
    /// The ratio that all bugs have in common, or `None` if neither search detected any.
    pub ratio: Option<Estimate>,
    /// The names of the bugs that this search detects significantly less often.
    pub rarer: Vec<String>,
    /// The bugs that both searches have measured.
    pub bugs: Vec<BugRatio>,
}

/// The comparison for one bug.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[non_exhaustive]
pub struct BugRatio {
    /// The bug's name.
    pub bug: String,
    /// The rate of the other search.
    pub against: Rate,
    /// The ratio, or `None` if neither search detected the bug.
    pub ratio: Option<Estimate>,
}

impl RateComparison {
    /// Compares the two rates of each named bug.
    pub(super) fn of<'n>(all: impl Iterator<Item = (&'n str, [Rate; 2])>) -> RateComparison {
        let measured = all.filter(|(_, pair)| pair.iter().all(|rate| rate.work > 0));
        let (names, pairs): (Vec<_>, Vec<_>) = measured.unzip();
        let ratio = common_ratio(&pairs, Z);
        let is_higher = ratio.is_some_and(|ratio| ratio.low > 1.0);
        // "Better" must hold for each bug by itself. Otherwise, the test allows for the number of bugs,
        // or one of many would be rarer by chance. The tail beyond that quantile is at most 2.5% / n.
        let detected = pairs
            .iter()
            .filter(|pair| pair.iter().any(|rate| rate.detections > 0));
        let tests = if is_higher {
            1
        } else {
            detected.count().max(1)
        };
        let quantile = (Z * Z + 2.0 * (tests as f64).ln()).sqrt();
        let rarer = names.iter().zip(&pairs);
        let rarer = rarer.filter(|(_, pair)| is_below_one(common_ratio(&[**pair], quantile)));
        let rarer = Vec::from_iter(rarer.map(|(bug, _)| bug.to_string()));
        let conclusion = if is_below_one(ratio) {
            RateConclusion::Worse
        } else if !rarer.is_empty() {
            RateConclusion::Mixed
        } else if is_higher {
            RateConclusion::Better
        } else {
            RateConclusion::NotShown
        };
        let bugs = names.into_iter().zip(pairs).map(|(bug, pair)| BugRatio {
            bug: bug.to_string(),
            against: pair[1],
            ratio: common_ratio(&[pair], Z),
        });
        RateComparison {
            conclusion,
            ratio,
            rarer,
            bugs: bugs.collect(),
        }
    }
}

/// Returns true if the whole interval of `ratio` is below 1.
fn is_below_one(ratio: Option<Estimate>) -> bool {
    ratio
        .and_then(|ratio| ratio.high)
        .is_some_and(|high| high < 1.0)
}

/// Estimates the factor by which the first rate of every pair exceeds the second. The interval extends
/// `quantile` standard deviations to each side.
///
/// Given the detections of a bug by both searches, the first one's share is binomial. The interval has
/// the factors that a score test with continuity correction does not reject. Each bug is compared only
/// with itself, so it does not matter how either search divided its work among them.
fn common_ratio(pairs: &[[Rate; 2]], quantile: f64) -> Option<Estimate> {
    let count = |side: usize| {
        pairs
            .iter()
            .map(|pair| pair[side].detections as f64)
            .sum::<f64>()
    };
    if count(0) + count(1) == 0.0 {
        return None;
    }
    // Returns the factor at which the first search has `z` deviations and `more` detections too many.
    let solve = |z: f64, more: f64| {
        let mut low = -LOG_RATIO_MAX;
        let mut high = LOG_RATIO_MAX;
        for _ in 0..64 {
            let middle = f64::midpoint(low, high);
            let mut excess = -more;
            let mut variance = 0.0;
            for [first, second] in pairs {
                let both = first.detections as f64 + second.detections as f64;
                let weight = middle.exp() * first.work as f64;
                let share = weight / (weight + second.work as f64);
                excess += first.detections as f64 - both * share;
                variance += both * share * (1.0 - share);
            }
            if excess > z * variance.sqrt() {
                low = middle
            } else {
                high = middle
            }
        }
        low.exp()
    };
    let or_zero = |value: f64| if count(0) > 0.0 { value } else { 0.0 };
    Some(Estimate {
        value: (count(1) > 0.0).then(|| or_zero(solve(0.0, 0.0))),
        low: or_zero(solve(quantile, 0.5)),
        high: (count(1) > 0.0).then(|| solve(-quantile, -0.5)),
    })
}

#[cfg(test)]
mod tests {
    use super::{RateConclusion::*, *};
    use squall_history::stream;

    fn compare(pairs: &[[(u64, u64); 2]]) -> RateComparison {
        let rates = |pair: &[(u64, u64); 2]| ("bug", pair.map(|(k, work)| Rate::new(k, work)));
        RateComparison::of(pairs.iter().map(rates))
    }

    #[test]
    fn the_interval_of_a_rate_is_close_to_the_exact_one() {
        for (count, low, high) in [(0, 0.0, 3.689), (1, 0.025, 5.572), (10, 4.795, 18.39)] {
            let interval = Rate::new(count, 1_000_000).per_million.unwrap();
            assert!(
                (interval.low - low).abs() < 0.03 && (interval.high.unwrap() - high).abs() < 0.03,
                "{interval:?}"
            );
        }
        assert_eq!(Rate::new(0, 0).per_million, None);
    }

    #[test]
    fn a_conclusion_needs_enough_detections_of_the_same_bugs() {
        for (pairs, expected) in [
            (&[[(0, 10), (0, 10)]][..], NotShown),
            (&[[(5, 10), (0, 10)]], NotShown),
            (&[[(6, 10), (0, 10)]], Better),
            (&[[(0, 10), (6, 10)]], Worse),
            (&[[(10, 10), (10, 20)]], NotShown),
            (&[[(50, 10), (50, 20)]], Better),
            (&[[(90, 10), (0, 0)]], NotShown),
            (&[[(90, 10), (30, 10)], [(0, 10), (9, 10)]], Mixed),
            (&[[(60, 10), (45, 10)], [(0, 10), (15, 10)]], Mixed),
            (&[[(90, 10), (30, 10)], [(1, 10), (3, 10)]], Better),
            // The totals differ only because one search spent its work on the easy bug.
            (&[[(900, 90), (100, 10)], [(1, 10), (9, 90)]], NotShown),
        ] {
            assert_eq!(compare(pairs).conclusion, expected, "{pairs:?}");
        }
        let ratio = compare(&[[(50, 10), (50, 20)]]).ratio.unwrap();
        assert!((ratio.value.unwrap() - 2.0).abs() < 1e-9, "{ratio:?}");
    }

    #[test]
    fn equal_searches_are_rarely_told_apart_and_a_halved_rate_nearly_always() {
        let mut rng = stream(0, "made-up searches");
        // Eight bugs fail one run in 4 to 512. A search stops after 20 detections or 300 runs.
        let mut search = |one_in: u64| {
            let mut detections = 0;
            let mut runs = 0;
            while detections < 20 && runs < 300 {
                detections += u64::from(rng.below(one_in) == 0);
                runs += 1;
            }
            (detections, runs)
        };
        let mut count = |waste: u64, conclusion| {
            let mut concludes = || {
                let pairs = Vec::from_iter(
                    (2..10).map(|shift| [search(waste << shift), search(1 << shift)]),
                );
                compare(&pairs).conclusion == conclusion
            };
            (0..100).filter(|_| concludes()).count()
        };
        let equal = count(1, NotShown);
        let halved = count(2, Worse);
        assert!(equal >= 92 && halved >= 95, "{equal} and {halved}");
    }
}
