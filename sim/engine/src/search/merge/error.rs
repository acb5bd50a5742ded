//! The errors that are specific to merging.

use std::path::PathBuf;

/// An error that prevents sweeps from being merged.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum MergeError {
    /// The list of inputs is empty.
    #[error("there are no sweeps to merge")]
    NoInputs,
    /// This directory or archive contains no sweep.
    #[error("{} contains no sweep: no sweep.json was found", .0.display())]
    NoSweepFound(PathBuf),
    /// Two inputs are not shards of the same sweep.
    #[error(
        "{} and {} are not shards of one sweep: they ran {difference}",
        first.display(),
        second.display()
    )]
    Mismatch {
        /// The directory of one sweep.
        first: PathBuf,
        /// The directory of the other sweep.
        second: PathBuf,
        /// The first difference that was found.
        difference: ShardDifference,
    },
    /// Two inputs tested different binaries, or ones that read different files.
    #[error(
        "{} and {} are not shards of one sweep: they tested different binaries or files \
         (first -> second):{differences}",
        first.display(),
        second.display()
    )]
    DifferentEnvironment {
        /// The directory of one sweep.
        first: PathBuf,
        /// The directory of the other sweep.
        second: PathBuf,
        /// A line for each difference, each preceded by a newline.
        differences: String,
    },
}

/// A difference between two sweeps that prevents merging them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ShardDifference {
    /// The sweeps were run by different builds, which are not known to come from the same commit.
    #[error("different code")]
    Code,
    /// The sweeps were run by different builds of the same commit. The option `trust_commit` allows
    /// merging them anyway.
    #[error(
        "different builds of one commit. Build the program once for all shards, or pass \
         --trust-commit if the sources were identical"
    )]
    Build,
    /// The two sweeps ran different scenario files.
    #[error("different scenarios")]
    Scenarios,
    /// The two sweeps enabled different planted bugs.
    #[error("different planted bugs")]
    Bugs,
    /// The two sweeps ran different ranges of seeds.
    #[error("different seeds")]
    Seeds,
}
