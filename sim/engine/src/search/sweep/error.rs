//! The errors that are specific to sweeps.

use std::path::PathBuf;

/// An error that prevents a sweep from being started, resumed or read.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum SweepError {
    /// The selection has no scenarios or no seeds.
    #[error("nothing is selected: no scenario was found")]
    NothingSelected,
    /// The range of seeds is too long.
    #[error("a sweep can have at most {max} seeds: split the range into several sweeps")]
    TooManySeeds {
        /// The largest allowed number of seeds.
        max: u64,
    },
    /// Two files have the same scenario name, so their records would be ambiguous.
    #[error(
        "{} and {} are both named `{name}`: change the `name` of one, or sweep them separately",
        first.display(),
        second.display()
    )]
    DuplicateName {
        /// The scenario name.
        name: String,
        /// The file that was selected first.
        first: PathBuf,
        /// The other file.
        second: PathBuf,
    },
    /// This scenario's path is not UTF-8, so it cannot be stored in `sweep.json`.
    #[error("{}: scenario paths must be UTF-8; rename the file", .0.display())]
    NonUtf8Path(PathBuf),
    /// This directory has no `sweep.json`.
    #[error("{} is not a sweep directory: it has no sweep.json", .0.display())]
    NotASweep(PathBuf),
    /// The sweep in this directory cannot be resumed, because a different build of the program
    /// started it.
    #[error(
        "cannot resume the sweep in {}: a different build of this program started it. Start a new \
         sweep",
        .0.display()
    )]
    DifferentBuild(PathBuf),
    /// The sweep cannot be resumed, because the binaries, or files that they read, have changed.
    #[error(
        "cannot resume the sweep in {}: it tested different binaries or files. Use the same \
         ones, or start a new sweep (saved -> current):{differences}",
        dir.display()
    )]
    DifferentEnvironment {
        /// The sweep's directory.
        dir: PathBuf,
        /// A line for each difference, each preceded by a newline.
        differences: String,
    },
    /// This scenario file has changed since the sweep was started.
    #[error("{} has changed since the sweep began: start a new sweep", .0.display())]
    ScenarioChanged(PathBuf),
}
