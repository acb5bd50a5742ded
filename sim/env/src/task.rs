//! The error of a spawned task.

use std::fmt;

/// The reason why a task did not return a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JoinError {
    /// The task was dropped before it completed.
    Cancelled,
    /// The task panicked.
    Panicked,
}

impl fmt::Display for JoinError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            JoinError::Cancelled => "task cancelled",
            JoinError::Panicked => "task panicked",
        })
    }
}

impl std::error::Error for JoinError {}
