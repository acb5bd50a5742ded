//! The reasons for which the supervisor stops running a program.

use crate::program::Exit;
use squall_machine::{AbortKind, Process};
use std::io;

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
    /// An operation of the supervisor itself failed.
    Internal(String),
}

impl End {
    /// Returns the error for a failure to copy between a file and its mappings.
    pub(crate) fn of_mapping(error: io::Error) -> End {
        match error.kind() {
            io::ErrorKind::FileTooLarge => End::Unsupported(
                "the program stored data beyond the first 1 GiB of a mapped file, but Squall does not \
                 simulate files with more than 1 GiB of data".to_string(),
            ),
            _ => End::failed("copy between a file and its mapping")(error),
        }
    }

    /// Returns the error for a real process that has died unexpectedly.
    pub(crate) fn killed() -> End {
        let reason = "lost control of the program. Something outside Squall has killed it, such as \
                      the kernel when memory is short or at the limit of `ulimit -t`";
        End::Unsupported(reason.to_string())
    }

    /// Returns a function that converts the error of an attempt to do `operation`.
    pub(crate) fn failed<E: Into<io::Error>>(operation: &'static str) -> impl Fn(E) -> End {
        move |error| {
            let error: io::Error = error.into();
            match error.raw_os_error() {
                Some(libc::ESRCH | libc::ECHILD) => End::killed(),
                Some(libc::EMFILE | libc::ENFILE | libc::ENOMEM) => End::Unsupported(format!(
                    "Squall cannot {operation} ({error}). Raise `ulimit -n`, or lower `--jobs`"
                )),
                Some(libc::EAGAIN) => End::Unsupported(format!(
                    "Squall cannot {operation} ({error}). Raise `ulimit -i`, or lower `--jobs`"
                )),
                _ => End::Internal(format!("the supervisor cannot {operation}: {error}")),
            }
        }
    }

    /// Returns the program's exit. For any other end, this aborts the run of `process`.
    pub(crate) fn exit_or_abort(self, process: &Process) -> Option<Exit> {
        match self {
            End::Exited(exit) => return Some(exit),
            End::Unsupported(reason) => process.abort_run(AbortKind::Unsupported, &reason),
            End::Stuck(reason) => process.abort_run(AbortKind::NoProgress, &reason),
            End::Internal(reason) => process.abort_run(AbortKind::Internal, &reason),
        }
        None
    }
}

impl From<End> for io::Error {
    fn from(end: End) -> io::Error {
        io::Error::other(match end {
            End::Exited(_) => "the program has exited".to_string(),
            End::Unsupported(reason) | End::Stuck(reason) | End::Internal(reason) => reason,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::End;
    use nix::errno::Errno;

    #[test]
    fn only_a_death_or_a_shortage_is_blamed_on_the_host() {
        let end = End::failed("read registers");
        assert!(matches!(end(Errno::EIO), End::Internal(text) if text.contains("read registers")));
        assert!(matches!(end(Errno::ESRCH), End::Unsupported(text) if text.contains("killed")));
        assert!(matches!(end(Errno::EMFILE), End::Unsupported(text) if text.contains("ulimit")));
    }
}
