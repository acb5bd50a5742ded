//! The errors that prevent bisecting a range of commits.

use std::{fmt, path::PathBuf};

/// One of the two commits that bound a bisection. It displays as its flag, `--good` or `--bad`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RangeEnd {
    /// The commit at which the plan must pass.
    Good,
    /// The commit at which the plan must fail.
    Bad,
}

impl fmt::Display for RangeEnd {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            RangeEnd::Good => "--good",
            RangeEnd::Bad => "--bad",
        })
    }
}

/// The reason why a range of commits cannot be bisected.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum BisectError {
    /// Git cannot resolve this name to a commit.
    #[error("`{0}` is not a commit of this repository")]
    UnknownCommit(String),
    /// `--good` and `--bad` resolve to the same commit.
    #[error("--good {good} and --bad {bad} are the same commit")]
    EmptyRange {
        /// The name of the good commit.
        good: String,
        /// The name of the bad commit.
        bad: String,
    },
    /// The bad commit is older than the good one.
    #[error("--bad {bad} is an ancestor of --good {good}: swap them")]
    ReversedRange {
        /// The name of the good commit.
        good: String,
        /// The name of the bad commit.
        bad: String,
    },
    /// The plan does not pass at the good commit, or does not fail at the bad commit.
    #[error("{end} {name}: {problem}")]
    UnusableEnd {
        /// The end of the range that was tested: good or bad.
        end: RangeEnd,
        /// The name of the tested commit.
        name: String,
        /// The reason why the tested commit cannot serve as this end of the range.
        problem: EndProblem,
    },
}

/// The reason why the good or the bad commit cannot serve as an end of the range.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum EndProblem {
    /// The plan passes at the bad commit.
    #[error("the plan passes there. Choose a commit at which it fails")]
    Passes,
    /// The plan fails at the good commit.
    #[error("the plan already fails there. Choose an earlier commit")]
    Fails,
    /// The build command failed.
    #[error("the build failed. Choose another commit, or fix --build")]
    BuildFailed,
    /// The build did not leave an executable at this path.
    #[error("cannot run {} after the build. Check --squall", .0.display())]
    NoBinary(PathBuf),
    /// The replay ended with this exit code, which means neither a pass nor a failure.
    #[error("the replay gave no verdict (exit code {0}). Choose another commit")]
    NoVerdict(i32),
}
