//! Chooses a test's seeds from the environment variables `SQUALL_SEED` (the first seed) and
//! `SQUALL_SEEDS` (the number of seeds).

use std::ops::RangeInclusive;

/// An error in the settings that select a test's seeds.
#[derive(Debug, thiserror::Error)]
pub(super) enum SeedsError {
    #[error("SQUALL_SEED must be a whole number, such as 7, but is {0:?}")]
    Seed(String),
    #[error("SQUALL_SEEDS must be a number of seeds greater than 0, such as 100, but is {0:?}")]
    Count(String),
    #[error(
        "{count} seeds starting at {first} exceed the largest seed, {}",
        u64::MAX
    )]
    Overflow { first: u64, count: u64 },
    #[error(
        "the scenario expects a violation, so its `within_seeds` key sets the number of seeds. \
         Remove the `.seeds(..)` call from the test"
    )]
    CanaryCount,
}

/// Returns the range of seeds that `SQUALL_SEED` and `SQUALL_SEEDS` select. If neither variable is
/// set, returns `default_count` seeds, starting at 1.
pub(super) fn from_env(default_count: u64) -> Result<RangeInclusive<u64>, SeedsError> {
    let first = variable("SQUALL_SEED")
        .map(|text| text.parse::<u64>().map_err(|_| SeedsError::Seed(text)))
        .transpose()?;
    let count = variable("SQUALL_SEEDS")
        .map(|text| {
            text.parse::<u64>()
                .ok()
                .filter(|count| *count > 0)
                .ok_or(SeedsError::Count(text))
        })
        .transpose()?;
    let count = count.or(first.map(|_| 1)).unwrap_or(default_count);
    let first = first.unwrap_or(1);
    let last = first
        .checked_add(count - 1)
        .ok_or(SeedsError::Overflow { first, count })?;
    Ok(first..=last)
}

/// Returns whether the environment names the first seed.
pub(super) fn are_fixed() -> bool {
    variable("SQUALL_SEED").is_some()
}

/// Returns the value of an environment variable, or `None` if it is unset or empty. CI systems set
/// a variable to the empty string when an input is missing.
fn variable(name: &str) -> Option<String> {
    let value = std::env::var_os(name)?.to_string_lossy().trim().to_string();
    (!value.is_empty()).then_some(value)
}
