//! Measures a process against the limits of its run.

use crate::{Error, clock::unix_ms, lab::budget::children_cpu_time};
use squall_machine::internal::platform;
use squall_report::RunStatus;
use std::{
    sync::mpsc::{self, RecvTimeoutError},
    time::Duration,
};

/// The interval at which limits are checked.
pub(super) const CHECK_INTERVAL: Duration = Duration::from_millis(20);

/// The interval at which a process's children, such as supervised programs, are listed.
const LIST_INTERVAL: Duration = Duration::from_millis(100);

/// The most time that is charged between two checks. A longer gap means that the command was
/// suspended, or that the clock was set.
const GAP_MAX: Duration = Duration::from_millis(100);

/// The limits of one run. `None` means no limit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Limits {
    /// The limit on wall-clock time.
    pub wall_time: Option<Duration>,
    /// The limit on resident memory in bytes, including that of the run's programs.
    pub memory: Option<u64>,
}

/// The resources that one run has used so far.
#[derive(Default)]
pub(super) struct Meter {
    limits: Limits,
    /// The run's process, once it is known.
    pub(super) pid: Option<u32>,
    /// The time by which the run may exceed its limit.
    pub(super) grace: Duration,
    checked_ms: u64,
    waited: Duration,
    programs: Vec<u32>,
    listed_at: Duration,
    /// A reused process has already spent CPU time on earlier runs.
    cpu_at_start: Option<Duration>,
    cpu: Duration,
}

impl Meter {
    pub(super) fn start(limits: Limits) -> Meter {
        Meter {
            limits,
            checked_ms: unix_ms(),
            ..Meter::default()
        }
    }

    /// Fails with [`Error::Unfinished`] if the run exceeds a limit.
    pub(super) fn check(&mut self) -> Result<(), Error> {
        let (now, platform) = (unix_ms(), platform::current());
        let gap = Duration::from_millis(now.abs_diff(self.checked_ms));
        if gap < CHECK_INTERVAL {
            return Ok(());
        }
        (self.checked_ms, self.waited) = (now, self.waited + gap.min(GAP_MAX));
        if let Some(total) = self.pid.and_then(|pid| platform.cpu_time(pid)) {
            self.cpu = total.saturating_sub(*self.cpu_at_start.get_or_insert(total));
        }
        let (status, reason) = match (self.limits.wall_time, self.limits.memory) {
            (Some(limit), _) if self.waited >= limit.saturating_add(self.grace) => {
                (RunStatus::TimedOut, timeout_reason(limit))
            }
            (_, Some(limit)) if self.exceeds_memory(limit) => (
                RunStatus::OutOfMemory,
                format!("the run used more than {} MiB", limit >> 20),
            ),
            _ => return Ok(()),
        };
        self.cpu += self.pid.map(children_cpu_time).unwrap_or_default();
        Err(self.unfinished(status, reason))
    }

    /// Returns the error of a run that has ended without a result.
    pub(super) fn unfinished(&self, status: RunStatus, reason: String) -> Error {
        Error::Unfinished {
            status,
            reason,
            cpu_s: self.cpu.as_secs_f64(),
        }
    }

    /// Returns whether the process and its programs together use more than `limit` bytes.
    fn exceeds_memory(&mut self, limit: u64) -> bool {
        let (Some(pid), platform) = (self.pid, platform::current()) else {
            return false;
        };
        if self.waited >= self.listed_at + LIST_INTERVAL {
            (self.programs, self.listed_at) = (platform.descendants(pid), self.waited);
        }
        let own = platform.resident_bytes(pid).unwrap_or(0);
        let total = |measure: &dyn Fn(u32) -> Option<u64>| {
            own + (self.programs.iter().copied().filter_map(measure)).sum::<u64>()
        };
        total(&|child| platform.resident_bytes(child)) > limit
            && total(&|child| platform.proportional_bytes(child)) > limit
    }
}

/// Applies limits to the current process until it is dropped.
pub struct Watchdog {
    _stop: mpsc::Sender<()>,
}

impl Watchdog {
    /// Calls `on_exceeded` on another thread if this process exceeds `limits`. A run in progress
    /// cannot be stopped, so that function must end the process.
    pub fn start(limits: Limits, on_exceeded: fn(&Error) -> !) -> Watchdog {
        let (_stop, stopped) = mpsc::channel();
        if limits != Limits::default() {
            let mut meter = Meter::start(limits);
            meter.pid = Some(std::process::id());
            std::thread::spawn(move || {
                while stopped.recv_timeout(CHECK_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                    meter.check().unwrap_or_else(|error| on_exceeded(&error));
                }
            });
        }
        Watchdog { _stop }
    }
}

pub(crate) fn timeout_reason(limit: Duration) -> String {
    format!("the run took longer than {limit:?}")
}
