//! The arguments and results of system calls.

use super::thread::Wait;
use crate::linux::{end::End, objects::errno_of};
use nix::errno::Errno;
use std::{io, ops::Index};

/// The six arguments of a system call.
#[derive(Clone, Copy)]
pub(crate) struct Args(pub(crate) [u64; 6]);

impl Args {
    /// Returns an argument of type `int`.
    pub(crate) fn int(self, index: usize) -> i32 {
        self.0[index] as i32
    }

    /// Returns the arguments with `value` inserted at `index`, to express a call as a newer variant.
    pub(crate) fn insert(mut self, index: usize, value: i32) -> Args {
        self.0.copy_within(index..5, index + 1);
        self.0[index] = value as u64;
        self
    }

    /// Returns the arguments with the working directory inserted first, as the `*at` calls take them.
    pub(crate) fn at(self) -> Args {
        self.insert(0, libc::AT_FDCWD)
    }
}

impl Index<usize> for Args {
    type Output = u64;

    fn index(&self, index: usize) -> &u64 {
        &self.0[index]
    }
}

/// The reason why a system call does not return a value.
pub(crate) enum Stop {
    /// The call fails with this error.
    Failed(Errno),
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
