//! The reasons for which the supervisor stops running a program.

use crate::program::Exit;
use std::fmt::Display;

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
    /// Returns the error for a real process that no longer responds to the supervisor.
    pub(crate) fn lost(cause: impl Display) -> End {
        End::Unsupported(format!(
            "lost control of the program ({cause}). Something outside Squall may have killed it, \
             such as the kernel when memory is short"
        ))
    }
}
