//! The reasons why scenarios cannot be scored.

use std::path::PathBuf;

/// An error in the selection of scenarios, bugs or seeds to score.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ScoreError {
    /// No scenario that can be scored was found.
    #[error(
        "found no scenario to score in {searched}: pass scenarios that are expected to pass, for \
         a system that has planted bugs"
    )]
    NoScenarios {
        /// The paths that were searched.
        searched: String,
    },
    /// A file that was named explicitly cannot be scored.
    #[error("{} cannot be scored, because it {reason}: remove it from the arguments", path.display())]
    Unsuitable {
        /// The file.
        path: PathBuf,
        /// The reason, such as `is a plan`.
        reason: String,
    },
    /// The scenarios test more than one system.
    #[error("the scenarios test both `{first}` and `{second}`: score one system at a time")]
    SeveralSystems {
        /// The name of one system.
        first: String,
        /// The name of another system.
        second: String,
    },
    /// There is no system file with a parameter that selects bugs.
    #[error(
        "no parameter `{name}` selects a bug: pass `--system` with a file that has \
         `params: {{ {name}: [none, BUG, ...] }}`, or name another parameter with `--bug-param`"
    )]
    NoBugParam {
        /// The name of the parameter.
        name: String,
    },
    /// The number of bases is zero, or their seeds would exceed the largest seed.
    #[error("there must be at least one base, and the seeds of all bases must be below 2^64")]
    InvalidBases,
}
