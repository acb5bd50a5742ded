//! The relations between processes: parents, groups, sessions, and the results that parents collect.

use super::{clock::TICK, settings::Settings, signals::Signal};
use crate::{linux::credentials::Sender, program::Exit};

/// A change of a process's state that its parent can wait for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Change {
    Exited(Exit),
    /// This signal has stopped the process.
    Stopped(i32),
    Continued,
}

impl Change {
    /// Returns the status that `wait4` reports.
    pub(crate) fn wait_status(self) -> u32 {
        (match self {
            Change::Exited(Exit::Code(code)) => code << 8,
            Change::Exited(Exit::Signal(signal)) => signal,
            Change::Stopped(signal) => signal << 8 | 0x7f,
            Change::Continued => 0xffff,
        }) as u32
    }

    /// Returns the `SIGCHLD` for this change of `child`, which has computed for `busy`
    /// nanoseconds.
    pub(crate) fn signal(self, child: Sender, busy: u64) -> Signal {
        let (code, status) = match self {
            Change::Exited(Exit::Code(code)) => (libc::CLD_EXITED, code),
            Change::Exited(Exit::Signal(signal)) => (libc::CLD_KILLED, signal),
            Change::Stopped(signal) => (libc::CLD_STOPPED, signal),
            Change::Continued => (libc::CLD_CONTINUED, libc::SIGCONT),
        };
        let mut signal = Signal::from_process(libc::SIGCHLD, code, child);
        (signal.fields.value, signal.fields.times) = (status as u64, [busy / TICK, 0]);
        signal
    }
}

/// A process from its creation until it is reaped.
#[derive(Clone)]
pub(crate) struct Member {
    pub(crate) parent: u32,
    pub(crate) group: u32,
    pub(crate) session: u32,
    /// The latest change that the parent has not collected.
    pub(crate) change: Option<Change>,
    /// The CPU time in nanoseconds of the reaped children and, after its exit, of the process itself.
    pub(crate) finished_busy: u64,
    /// The monotonic time of the process's creation.
    pub(crate) started: u64,
    /// The last settings of a zombie.
    pub(crate) settings: Settings,
}

impl Member {
    pub(crate) fn new(parent: u32, group: u32, session: u32) -> Member {
        Member {
            parent,
            group,
            session,
            change: None,
            finished_busy: 0,
            started: 0,
            settings: Settings::default(),
        }
    }
}
