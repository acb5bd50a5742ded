//! The errors of checking a recorded history.

use std::{fmt::Display, path::Path};

/// An error that prevented checking a history.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum CheckError {
    /// No model has this name, either among the general-purpose models or among those of the
    /// registered systems.
    #[error("unknown model `{name}`; expected one of {}", known.join(", "))]
    UnknownModel {
        /// The requested name.
        name: String,
        /// The available names.
        known: Vec<&'static str>,
    },
    /// An option would have no effect. The message names the option and the reason.
    #[error("{0}")]
    InapplicableOption(String),
    /// The history cannot be parsed, or cannot be checked soundly with these options.
    #[error("{name}: {reason}")]
    Input {
        /// The file's path, or `standard input`.
        name: String,
        /// The problem, and how to fix it.
        reason: String,
    },
}

impl CheckError {
    /// Creates a [`CheckError::Input`] for the history at `path`.
    pub(super) fn input(path: &Path, reason: impl Display) -> CheckError {
        let name = if squall_input::is_stdin(path) {
            "standard input".to_string()
        } else {
            squall_input::escape(&path.display().to_string()).to_string()
        };
        let reason = reason.to_string();
        CheckError::Input { name, reason }
    }
}
