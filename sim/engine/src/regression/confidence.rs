//! The probability that a number of attempts detects a bug, given its measured failure rate.
//!
//! The rate comes from a small sample, so `(1 - rate)^attempts` would be too optimistic. This uses
//! Fisher's exact test instead: if the bug is unchanged, the chance of a miss is the chance that all
//! failures fall among the measured timings and none among the attempts.

use squall_scenario::ATTEMPTS_MAX;

/// The probability with which a regression should detect its bug.
pub(crate) const TARGET: f64 = 0.99;

/// Returns the probability of detection after 0, 1, 2 and more attempts.
fn probabilities((failed, timings): (u64, u64)) -> impl Iterator<Item = f64> {
    (timings + 1..).scan(1.0, move |miss, runs| {
        let detection = 1.0 - *miss;
        *miss *= 1.0 - failed as f64 / runs as f64;
        Some(detection)
    })
}

/// Returns the probability that `attempts` timings detect a bug. `rate` is the number of measured
/// timings that failed, and the number of all measured timings.
pub(crate) fn detection(rate: (u64, u64), attempts: u64) -> f64 {
    probabilities(rate).nth(attempts as usize).unwrap_or(1.0)
}

/// Returns the fewest attempts that reach [`TARGET`], or `None` if a regression cannot have that
/// many.
pub(crate) fn attempts_needed(rate: (u64, u64)) -> Option<u64> {
    let mut all = (0..=ATTEMPTS_MAX).zip(probabilities(rate));
    all.find_map(|(attempts, detection)| (detection >= TARGET).then_some(attempts))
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
        for (failed, timings, attempts) in [(0, 4, 3), (1, 5, 5), (3, 8, 6), (6, 6, 2)] {
            let placements = |runs| {
                (0..1u64 << runs)
                    .filter(|p: &u64| p.count_ones() == failed)
                    .count()
            };
            let miss = placements(timings) as f64 / placements(timings + attempts) as f64;
            assert!((detection((failed.into(), timings), attempts) + miss - 1.0).abs() < 1e-12);
        }
    }

    #[test]
    fn a_smaller_sample_needs_more_attempts() {
        let needed = [(90, 200), (9, 20), (0, 20)].map(attempts_needed);
        assert_eq!(needed, [Some(8), Some(11), None]);
    }

    #[test]
    fn percentages_round_down() {
        assert_eq!([0.98999, 1.0].map(percent), ["98.9%", "99.9%"]);
    }
}
