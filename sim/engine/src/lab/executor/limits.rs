//! Measures a process against the limits of its run.

use super::{
    memory::Gauge,
    stop::{self, Exceeded},
};
use crate::{Error, clock::unix_ms};
use squall_machine::platform;
use squall_report::RunStatus;
use std::{
    sync::mpsc::{self, RecvTimeoutError},
    time::Duration,
};

/// The interval at which limits are checked.
pub(super) const CHECK_INTERVAL: Duration = Duration::from_millis(20);

/// The interval at which a process's children, such as supervised programs, are listed.
const LIST_INTERVAL: Duration = Duration::from_millis(100);

/// The longest interval at which a run is measured. That reads many files in `/proc`.
const MEASURE_INTERVAL_MAX: Duration = Duration::from_millis(500);

/// The bytes per second by which a run's memory is assumed to grow at most.
const GROWTH_MAX: f64 = (4_u64 << 30) as f64;

/// The time after which a run is first reported as long. It is reported again whenever that doubles.
const FIRST_MILESTONE: Duration = Duration::from_secs(15);

/// The most time that is charged between two checks. A longer gap means that the command was
/// suspended, or that the clock was set.
const GAP_MAX: Duration = Duration::from_millis(100);

/// The most time that a stopped run gets for checking and saving its history.
const GRACE_MAX: Duration = Duration::from_secs(30);

/// It may also exceed its memory limit by this fraction.
const MEMORY_GRACE_DIVISOR: u64 = 4;

/// A run is blocked if it gets less than this much CPU time within [`BLOCKED_PERIOD`].
const BLOCKED_CPU: Duration = Duration::from_millis(100);
const BLOCKED_PERIOD: Duration = Duration::from_secs(10);

/// The most by which a loaded machine multiplies a time limit.
const SLOWDOWN_MAX: u32 = 20;

/// The limits of one run. `None` means no limit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Limits {
    /// The limit on wall-clock time.
    pub wall_time: Option<Duration>,
    /// If true, a run that is not blocked continues until its CPU time has reached that limit too.
    pub ignores_load: bool,
    /// The limit on resident memory in bytes, including that of the run's programs.
    pub memory: Option<u64>,
}

impl Limits {
    /// Returns the time for which a run that has `waited` and uses `resident` bytes need not be measured.
    fn headroom(self, waited: Duration, resident: u64) -> Duration {
        let to_fill = |limit: u64| {
            Duration::from_secs_f64(limit.saturating_sub(resident) as f64 / GROWTH_MAX)
        };
        let to_wait = self.wall_time.map(|limit| limit.saturating_sub(waited));
        let times = [self.memory.map(to_fill), to_wait].into_iter().flatten();
        times.fold(MEASURE_INTERVAL_MAX, Duration::min)
    }
}

/// The time that a run has taken.
#[derive(Clone, Copy, Default)]
struct Times {
    wall: Duration,
    cpu: Duration,
}

/// Decides when a run has reached its time limit.
#[derive(Default)]
struct Clock {
    /// The times at which the run last proved not to be blocked.
    active: Times,
}

impl Clock {
    fn check(&mut self, limits: Limits, now: Times) -> Option<Exceeded> {
        if now.cpu >= self.active.cpu + BLOCKED_CPU {
            self.active = now;
        }
        let limit = limits.wall_time.filter(|limit| now.wall >= *limit)?;
        let is_blocked =
            now.wall >= self.active.wall + BLOCKED_PERIOD || now.wall / SLOWDOWN_MAX >= limit;
        (!limits.ignores_load || is_blocked || now.cpu >= limit).then(|| Exceeded {
            status: RunStatus::TimedOut,
            reason: format!("the run took longer than {limit:?}"),
        })
    }
}

/// A limit that a run has exceeded.
struct Overrun {
    limit: Exceeded,
    /// The value of [`Meter::waited`] at which the run is killed.
    end: Duration,
}

/// The resources that one run has used so far.
#[derive(Default)]
pub(super) struct Meter {
    limits: Limits,
    /// The run's process, once it is known.
    pub(super) pid: Option<u32>,
    checked_ms: u64,
    waited: Duration,
    /// The number of times that the run has been reported as long.
    milestones: u32,
    clock: Clock,
    programs: Vec<u32>,
    listed_at: Duration,
    /// A process that keeps frozen simulations passes this on from run to run.
    pub(super) gauge: Gauge,
    /// The value of `waited` before which the run cannot reach a limit.
    safe_until: Duration,
    /// A reused process has already spent CPU time on earlier runs.
    cpu_at_start: Option<Duration>,
    cpu: Duration,
    /// The CPU time of the programs that it had kept from those runs.
    programs_cpu_at_start: Option<Duration>,
    exceeded: Option<Overrun>,
}

/// A limit that a run has just been found to exceed.
struct Excess {
    limit: Exceeded,
    /// The time that the run gets to end.
    grace: Duration,
}

impl Meter {
    pub(super) fn start(limits: Limits) -> Meter {
        Meter {
            limits,
            checked_ms: unix_ms(),
            ..Meter::default()
        }
    }

    /// Fails with [`Error::Unfinished`] if the run must be killed. At a limit, it first calls `stop`,
    /// which returns whether the run will end by itself.
    pub(super) fn check(&mut self, stop: impl FnOnce(&Exceeded) -> bool) -> Result<(), Error> {
        let now = unix_ms();
        let platform = platform::current();
        let gap = Duration::from_millis(now.abs_diff(self.checked_ms));
        if gap < CHECK_INTERVAL {
            return Ok(());
        }
        self.checked_ms = now;
        self.waited += gap.min(GAP_MAX);
        if self.waited < self.safe_until {
            return Ok(());
        }
        if let Some(total) = self.pid.and_then(|pid| platform.cpu_time(pid)) {
            self.cpu = total.saturating_sub(*self.cpu_at_start.get_or_insert(total));
        }
        if let Some(pid) = self.pid.filter(|_| self.limits != Limits::default())
            && self.waited >= self.listed_at + LIST_INTERVAL
        {
            self.programs = platform.descendants(pid);
            self.listed_at = self.waited;
            if self.programs_cpu_at_start.is_none() {
                self.programs_cpu_at_start = Some(self.programs_cpu());
            }
        }
        if self.exceeded.is_none()
            && let Some(Excess { limit, grace }) = self.find_exceeded()
        {
            let grace = if stop(&limit) { grace } else { Duration::ZERO };
            let end = self.waited + grace;
            self.exceeded = Some(Overrun { limit, end });
        }
        let Some(Overrun { limit, end }) = &self.exceeded else {
            // The programs must first be listed, so that their earlier CPU time is known.
            if self.programs_cpu_at_start.is_some() {
                let resident = self.limits.memory.map_or(0, |limit| self.memory(limit));
                self.safe_until = self.waited + self.limits.headroom(self.waited, resident);
            }
            return Ok(());
        };
        let most =
            (self.limits.memory).map(|limit| limit.saturating_add(limit / MEMORY_GRACE_DIVISOR));
        let (limit, end) = (limit.clone(), *end);
        if self.waited >= end || most.is_some_and(|most| self.memory(most) > most) {
            Err(limit.into_error(self.cpu_s()))
        } else {
            Ok(())
        }
    }

    /// Returns a limit that the run has exceeded, and the time that it gets to end.
    fn find_exceeded(&mut self) -> Option<Excess> {
        if let Some(limit) = self.limits.wall_time.filter(|limit| self.waited >= *limit) {
            let wall = self.waited;
            let cpu = self.total_cpu();
            if let Some(exceeded) = self.clock.check(self.limits, Times { wall, cpu }) {
                return Some(Excess {
                    limit: exceeded,
                    grace: GRACE_MAX.min(limit / 2),
                });
            }
        }
        let limit = self
            .limits
            .memory
            .filter(|limit| self.memory(*limit) > *limit)?;
        let exceeded = Exceeded {
            status: RunStatus::OutOfMemory,
            reason: format!("the run used more than {} MiB", limit >> 20),
        };
        Some(Excess {
            limit: exceeded,
            grace: GRACE_MAX,
        })
    }

    /// Returns the time so far if the run should now be reported as long.
    pub(super) fn take_milestone(&mut self) -> Option<Duration> {
        let milestone = FIRST_MILESTONE * 2_u32.saturating_pow(self.milestones);
        if self.waited < milestone {
            return None;
        }
        self.milestones += 1;
        Some(milestone)
    }

    pub(super) fn cpu_s(&self) -> f64 {
        self.total_cpu().as_secs_f64()
    }

    /// Returns whether the run has exceeded its memory limit.
    pub(super) fn is_out_of_memory(&self) -> bool {
        (self.exceeded.iter()).any(|overrun| overrun.limit.status == RunStatus::OutOfMemory)
    }

    fn programs_cpu(&self) -> Duration {
        let cpu_time = |pid: &u32| platform::current().cpu_time(*pid);
        self.programs.iter().filter_map(cpu_time).sum()
    }

    /// Returns the CPU time of the run in its process, its programs and its clones.
    fn total_cpu(&self) -> Duration {
        let earlier = self.programs_cpu_at_start.unwrap_or_default();
        (self.cpu + self.programs_cpu()).saturating_sub(earlier)
    }

    /// Returns the error of a run whose process has died.
    pub(super) fn crashed(&self, reason: String) -> Error {
        let status = RunStatus::Crashed;
        Exceeded { status, reason }.into_error(self.cpu.as_secs_f64())
    }

    /// Returns an upper bound on the bytes of the process and its programs. One above `limit` is exact.
    fn memory(&mut self, limit: u64) -> u64 {
        let own = self
            .pid
            .and_then(|pid| platform::current().resident_bytes(pid))
            .unwrap_or(0);
        own + self.gauge.read(&self.programs, limit.saturating_sub(own))
    }
}

/// Applies limits to the current process until it is dropped.
pub struct Watchdog {
    _stop: mpsc::Sender<()>,
}

impl Watchdog {
    /// Calls `on_exceeded` on another thread if this process exceeds `limits`, and its run does not
    /// stop by itself. That function must end the process.
    pub fn start(limits: Limits, on_exceeded: fn(&Error) -> !) -> Watchdog {
        let (_stop, stopped) = mpsc::channel();
        if limits != Limits::default() {
            let mut meter = Meter::start(limits);
            meter.pid = Some(std::process::id());
            std::thread::spawn(move || {
                while stopped.recv_timeout(CHECK_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                    let checked = meter.check(stop::request);
                    checked.unwrap_or_else(|error| on_exceeded(&error));
                }
            });
        }
        Watchdog { _stop }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_is_measured_more_often_near_a_limit() {
        let limits = Limits {
            wall_time: Some(Duration::from_secs(10)),
            ignores_load: true,
            memory: Some(4 << 30),
        };
        for (waited_ms, resident_mib, expected_ms) in [
            (0, 100, 500),
            (9_900, 100, 100),
            (11_000, 100, 0),
            (0, 3_584, 125),
            (0, 5_000, 0),
        ] {
            let headroom = limits.headroom(Duration::from_millis(waited_ms), resident_mib << 20);
            assert_eq!(headroom, Duration::from_millis(expected_ms));
        }
    }

    #[test]
    fn the_default_time_limit_does_not_count_the_wait_for_a_processor() {
        // The limit is 100 s. The run gets a share of a processor until it blocks.
        for (case, ignores_load, share, blocks_at, expected) in [
            ("an idle machine", true, 1.0, 1_000, 100),
            ("a loaded machine", true, 0.25, 1_000, 400),
            ("an explicit limit", false, 0.25, 1_000, 100),
            ("a deadlock", true, 1.0, 5, 110),
            ("a late deadlock", true, 0.25, 200, 210),
            ("a hang that polls", true, 0.02, 9_000, 2_000),
        ] {
            let limits = Limits {
                wall_time: Some(Duration::from_secs(100)),
                ignores_load,
                memory: None,
            };
            let mut clock = Clock::default();
            let end = (100..9_000).find(|second: &u64| {
                let wall = Duration::from_secs(*second);
                let cpu = wall.min(Duration::from_secs(blocks_at)).mul_f64(share);
                clock.check(limits, Times { wall, cpu }).is_some()
            });
            assert_eq!(end, Some(expected), "{case}");
        }
    }
}
