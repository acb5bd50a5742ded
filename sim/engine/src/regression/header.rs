//! Reads the comments that `shrink` and `keep` write above a plan. For a plan without a
//! `regression` section, they are the only record of its violation and failure rate. Their
//! wording is therefore a stored format, and must not change.

use super::confidence::attempts_needed;
use squall_judge::current_fingerprint;
use squall_scenario::{ATTEMPTS_MAX, Plan, Regression};

/// The number of attempts of a regression whose failure rate is unknown.
pub(crate) const DEFAULT_ATTEMPTS: u64 = 20;

/// The fewest attempts that a measurement leads to. A later change may make the failure rarer.
pub(crate) const ATTEMPTS_MIN: u64 = 5;

/// The most attempts that are derived from a comment, which does not give the cost of a run.
const DERIVED_ATTEMPTS_MAX: u64 = 60;

/// The start of the comment that `keep` adds.
pub(crate) const KEPT: &str = "# Saved from `";

/// The start of the first comment that `shrink` writes.
pub(crate) const SHRUNK: &str = "# Shrunk from `";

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

/// Returns the `regression` section of `plan`, or else what the comments in its `source` say. The
/// violation has its current name.
pub(crate) fn recorded(plan: &Plan, source: &str) -> Regression {
    let mut recorded = plan.regression.clone().unwrap_or_else(|| settings(source));
    let violation = recorded.violation.as_deref();
    recorded.violation = violation.map(|stored| current_fingerprint(stored).into_owned());
    recorded
}

/// Returns the settings for a plan that has no `regression` section.
pub(crate) fn settings(source: &str) -> Regression {
    let rate = comments(source).find_map(|line| {
        let (failed, rest) = line.strip_prefix(RATE)?.split_once(" of ")?;
        let (failed, timings) = (failed.parse().ok()?, rest.split(' ').next()?.parse().ok()?);
        (failed <= timings && timings <= ATTEMPTS_MAX).then_some((failed, timings))
    });
    let attempts = rate.map_or(DEFAULT_ATTEMPTS, |rate| {
        let needed = attempts_needed(rate).unwrap_or(ATTEMPTS_MAX);
        needed.clamp(ATTEMPTS_MIN, DERIVED_ATTEMPTS_MAX)
    });
    let mut regression = Regression::new(attempts);
    regression.rate = rate;
    regression.violation = comments(source).find_map(|line| {
        let rest = line.strip_prefix(SHRUNK)?.strip_suffix('.')?;
        Some(rest.split_once(VIOLATION)?.1.to_string())
    });
    regression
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
        assert_eq!((found.attempts, found.rate), (11, Some((9, 20))));
        assert_eq!(found.violation.as_deref(), Some("lease/overdue"));
        assert_eq!(settings(&source.replace("9 of", "0 of")).attempts, 60);
        assert_eq!(settings(&source.replace("9 of", "21 of")).rate, None);
        assert_eq!(settings("format: 1\n"), Regression::new(20));
    }
}
