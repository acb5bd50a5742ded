//! The reasons for which the supervisor stops running a program.

use crate::program::Exit;
use std::{fmt::Display, io};

/// The reason why a program cannot continue.
#[derive(Debug)]
pub(crate) enum End {
    /// The program exited, or a signal terminated it. While a thread runs or its call is handled,
    /// this refers only to its process.
    Exited(Exit),
    /// The program did something that is not simulated, or this computer cannot supervise it.
    Unsupported(String),
    /// A thread runs without ever making a system call.
    Stuck(String),
}

impl End {
    /// Returns the error for a failure to copy between a file and its mappings.
    pub(crate) fn of_mapping(error: io::Error) -> End {
        match error.kind() {
            io::ErrorKind::FileTooLarge => End::Unsupported(
                "the program stored data beyond the first 1 GiB of a mapped file, but Squall does not \
                 simulate files with more than 1 GiB of data".to_string(),
            ),
            _ => End::lost(error),
        }
    }

    /// Returns the error for a real process that no longer responds to the supervisor.
    pub(crate) fn lost(cause: impl Display) -> End {
        End::Unsupported(format!(
            "lost control of the program ({cause}). Something outside Squall may have killed it, \
             such as the kernel when memory is short"
        ))
    }
}
