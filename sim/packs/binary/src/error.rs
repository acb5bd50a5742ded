//! The crate's error type.

use squall_scenario::Diagnostics;
use std::{io, path::PathBuf};

/// An error that prevents a system file from being loaded or run.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The system file cannot be read.
    #[error("cannot read the system file {}: {error}", path.display())]
    Read {
        /// The system file.
        path: PathBuf,
        /// The operating system's error.
        error: io::Error,
    },
    /// The system file has errors.
    #[error(transparent)]
    Invalid(#[from] Box<Diagnostics>),
    /// A binary or a mounted path is missing or unusable. The text names it and the fix.
    #[error("{0}")]
    Missing(String),
    /// This computer cannot supervise programs.
    #[error("cannot run binaries here: {0} (run `squall doctor` for details)")]
    Unavailable(String),
}
