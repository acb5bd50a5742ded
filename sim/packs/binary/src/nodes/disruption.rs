//! Tracks whether a fault has taken one of its processes away from a program.

use squall_supervisor::{Exit, ProcessEvent};

/// SIGINT, SIGQUIT, SIGKILL, SIGTERM and SIGSTOP.
const DISRUPTIVE_SIGNALS: [i32; 5] = [2, 3, 9, 15, 19];

/// The faults on single processes during one boot.
#[derive(Default)]
pub(crate) struct Disruption {
    /// The processes that were sent another signal, such as SIGHUP, which they may well handle.
    notified: Vec<(u32, i32)>,
    pub(crate) has_occurred: bool,
}

impl Disruption {
    pub(crate) fn observe(&mut self, pid: u32, event: ProcessEvent<'_>) {
        match event {
            ProcessEvent::Signalled(signal) if DISRUPTIVE_SIGNALS.contains(&signal) => {
                self.has_occurred = true
            }
            ProcessEvent::Signalled(signal) => self.notified.push((pid, signal)),
            ProcessEvent::Ended(end) => {
                self.has_occurred |=
                    matches!(end.exit, Exit::Signal(it) if self.notified.contains(&(pid, it)));
            }
            _ => {}
        }
    }
}
