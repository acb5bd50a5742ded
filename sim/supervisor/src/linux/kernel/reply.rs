//! The results of system calls.

use super::thread::Wait;
use crate::linux::{end::End, objects::errno_of};
use nix::errno::Errno;
use std::io;

/// The reason why a system call does not return a value.
pub(crate) enum Stop {
    /// The call fails with this error.
    Failed(Errno),
    /// Like `Failed`, but only because Squall lacks the call or, if given, this option of it.
    Unavailable(Errno, String),
    /// The thread must wait. The handler is called again when the thread may be able to continue.
    Blocked(Wait),
    /// The calling thread has exited.
    ThreadExited,
    /// The call uses this feature, which is not simulated.
    Unsupported(String),
    /// The program cannot continue.
    End(End),
}

/// The result of a system call's handler.
pub(crate) type Reply<T = i64> = Result<T, Stop>;

/// Returns the result that ends the run because the program uses `feature`.
pub(crate) fn unsupported(feature: impl Into<String>) -> Stop {
    Stop::Unsupported(feature.into())
}

/// Returns the result for an `option` of a call that Squall does not implement.
pub(crate) fn unavailable(errno: Errno, option: impl ToString) -> Stop {
    Stop::Unavailable(errno, option.to_string())
}

impl From<Errno> for Stop {
    fn from(errno: Errno) -> Stop {
        Stop::Failed(errno)
    }
}

impl From<io::Error> for Stop {
    fn from(error: io::Error) -> Stop {
        Stop::Failed(errno_of(error))
    }
}

impl From<Wait> for Stop {
    fn from(wait: Wait) -> Stop {
        Stop::Blocked(wait)
    }
}

impl From<End> for Stop {
    fn from(end: End) -> Stop {
        Stop::End(end)
    }
}
