//! Tracks whether a fault has taken one of its processes away from a program.

use squall_supervisor::{Exit, ProcessEvent};

/// SIGINT, SIGQUIT, SIGKILL and SIGTERM.
const DISRUPTIVE_SIGNALS: [i32; 4] = [2, 3, 9, 15];

const SIGSTOP: i32 = 19;

/// The faults on single processes during one boot.
#[derive(Default)]
pub(crate) struct Disruption {
    /// The processes that were sent another signal, such as SIGHUP, which they may well handle.
    notified: Vec<(u32, i32)>,
    paused: Vec<u32>,
    pub(crate) has_occurred: bool,
    /// Like `has_occurred`, but a pause counts only if its process is later killed, as by a watchdog.
    pub(crate) has_lost_process: bool,
}

impl Disruption {
    pub(crate) fn observe(&mut self, pid: u32, event: ProcessEvent<'_>) {
        match event {
            ProcessEvent::Signalled(SIGSTOP) => {
                self.paused.push(pid);
                self.has_occurred = true;
            }
            ProcessEvent::Signalled(signal) if DISRUPTIVE_SIGNALS.contains(&signal) => {
                (self.has_occurred, self.has_lost_process) = (true, true)
            }
            ProcessEvent::Signalled(signal) => self.notified.push((pid, signal)),
            ProcessEvent::Ended(end) => {
                if let Exit::Signal(signal) = end.exit
                    && (self.notified.contains(&(pid, signal)) || self.paused.contains(&pid))
                {
                    (self.has_occurred, self.has_lost_process) = (true, true);
                }
            }
            _ => {}
        }
    }
}
