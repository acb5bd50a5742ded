//! Reads the comments that `shrink` and `keep` write above a plan. For a plan of an earlier release,
//! or one that was copied without its samples, they are the only record of its violation and failure
//! rate. Their wording is therefore a stored format, and must not change.

use crate::lab::experiment::Tally;
use squall_scenario::{ATTEMPTS_MAX, Regression, Reproduction};

/// The number of attempts of a regression whose failure rate is unknown.
pub(crate) const DEFAULT_ATTEMPTS: u64 = 20;

/// The fewest attempts that a measurement leads to. A later change may make the failure rarer.
pub(crate) const ATTEMPTS_MIN: u64 = 5;

/// The most attempts that are derived from a rate, without the cost of a run.
const DERIVED_ATTEMPTS_MAX: u64 = 60;

/// The start of the comment that `keep` adds.
pub(crate) const KEPT: &str = "# Saved from `";

/// The start of the first comment that `shrink` writes.
pub(crate) const SHRUNK: &str = "# Shrunk from `";

/// Returns whether `shrink` has written `source`, and `keep` has not.
pub(crate) fn is_only_shrunk(source: &str) -> bool {
    source.starts_with(SHRUNK) && !source.contains(KEPT)
}

/// The text before the violation in that comment.
pub(crate) const VIOLATION: &str = ": the violation is ";

/// The start of the comment in which `shrink` gives the failure rate.
pub(crate) const RATE: &str = "# This plan fails with the timing seed in `world_seed` below; ";

/// Returns the comment lines at the start of `source`.
pub(crate) fn comments(source: &str) -> impl Iterator<Item = &str> {
    let lines = source.lines().map(str::trim).filter(|l| !l.is_empty());
    lines.take_while(|line| line.starts_with('#'))
}

/// Returns true if `keep` wrote the plan.
pub(super) fn is_kept(source: &str) -> bool {
    comments(source).any(|line| line.starts_with(KEPT))
}

/// Returns the settings for a plan whose failure rate is `tally`.
pub(super) fn with_rate(tally: Tally) -> Regression {
    let needed = tally.attempts_needed().unwrap_or(ATTEMPTS_MAX);
    let mut regression = Regression::new(match tally.total {
        0 => DEFAULT_ATTEMPTS,
        _ => needed.clamp(ATTEMPTS_MIN, DERIVED_ATTEMPTS_MAX),
    });
    regression.rate = tally.rate();
    regression
}

/// Returns the settings for a plan that has no `regression` section.
pub(crate) fn settings(source: &str) -> Regression {
    let rate = comments(source).find_map(|line| {
        let (failed, rest) = line.strip_prefix(RATE)?.split_once(" of ")?;
        let failed = failed.parse().ok()?;
        let timings = rest.split(' ').next()?.parse().ok()?;
        (failed <= timings && timings <= ATTEMPTS_MAX).then_some(Reproduction { failed, timings })
    });
    let mut regression = with_rate(Tally::of_rate(rate));
    regression.violation = comments(source).find_map(|line| {
        let rest = line.strip_prefix(SHRUNK)?.strip_suffix('.')?;
        Some(rest.split_once(VIOLATION)?.1.to_string())
    });
    regression
}

/// Returns true if `shrink` or `keep` wrote the plan.
pub(crate) fn is_reduced(source: &str) -> bool {
    is_kept(source) || comments(source).any(|line| line.starts_with(SHRUNK))
}
#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn derives_attempts_from_the_comments_of_a_released_version() {
        let source = "# Shrunk from `swarm`, seed 2: the violation is lease/overdue.\n\
            # This plan fails with the timing seed in `world_seed` below; 9 of 20 other timing \
            seeds fail too.\n# Saved from `swarm`, seed 2, found at commit eedefd9c.\nformat: 1\n";
        let found = settings(source);
        assert!(is_kept(source));
        assert_eq!(found.attempts, 11);
        assert_eq!(
            found.rate,
            Some(Reproduction {
                failed: 9,
                timings: 20
            })
        );
        assert_eq!(found.violation.as_deref(), Some("lease/overdue"));
        assert_eq!(settings(&source.replace("9 of", "0 of")).attempts, 60);
        assert_eq!(settings(&source.replace("9 of", "21 of")).rate, None);
        assert_eq!(settings("format: 1\n"), Regression::new(20));
    }
}
