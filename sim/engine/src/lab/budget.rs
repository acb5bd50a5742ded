//! Measures and limits the CPU time and the [work](super::work) of a command.
//!
//! The time comes from the kernel's totals for this process and its children, as `time` reports it.
//! It therefore includes planning, saving, worker processes and supervised programs.

use super::work;
use crate::clock::unix_ms;
use squall_machine::platform;
use squall_report::WORK_PER_SECOND;
use std::{
    sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering},
    time::Duration,
};

/// The CPU-milliseconds of the programs that are kept for cloning. The kernel's totals omit them.
static IDLE_PROGRAMS_MS: AtomicU64 = AtomicU64::new(0);

/// The CPU-microseconds that live worker processes have reported. The totals omit them too.
static WORKERS_US: AtomicI64 = AtomicI64::new(0);

/// Returns the CPU-seconds of this process, of all descendants that have been waited for, of the
/// finished runs of its worker processes, and of the programs that are kept for cloning.
pub fn process_cpu_s() -> f64 {
    let idle = Duration::from_millis(IDLE_PROGRAMS_MS.load(Ordering::Relaxed));
    let own = cpu_time::ProcessTime::now().as_duration();
    let workers_s = WORKERS_US.load(Ordering::Relaxed) as f64 / 1e6;
    (own + idle + platform::reaped_cpu_time()).as_secs_f64() + workers_s
}

/// Counts CPU time that a worker has reported. Subtract it again when the worker is reaped.
pub(crate) fn add_worker_cpu_s(cpu_s: f64) {
    WORKERS_US.fetch_add((cpu_s * 1e6) as i64, Ordering::Relaxed);
}

/// Updates the CPU time of the programs that are kept for cloning.
pub(crate) fn note_idle_programs() {
    let platform = platform::current();
    let children = platform.descendants(std::process::id()).into_iter();
    let total: Duration = children.filter_map(|child| platform.cpu_time(child)).sum();
    IDLE_PROGRAMS_MS.store(total.as_millis() as u64, Ordering::Relaxed);
}

/// Rounds CPU-seconds to the milliseconds that records store.
pub(crate) fn round_cpu_s(cpu_s: f64) -> f64 {
    (cpu_s * 1e3).round() / 1e3
}

/// The value of a `--budget`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Allowance {
    /// The limit on time.
    pub time: Duration,
    /// The limit in units of work, if there is one.
    pub work: Option<u64>,
}

impl Allowance {
    /// Returns a limit on time alone.
    pub fn of_time(time: Duration) -> Allowance {
        Allowance { time, work: None }
    }

    /// Returns a limit on work alone.
    pub fn of_work(units: u64) -> Allowance {
        Allowance {
            time: Duration::MAX,
            work: Some(units),
        }
    }

    /// Returns a default allowance: the work that usually takes `time`, with a safety net.
    pub fn usual(time: Duration) -> Allowance {
        Allowance {
            time: time * work::SAFETY_FACTOR,
            work: Some(time.as_secs() * WORK_PER_SECOND),
        }
    }
}

/// A limit on CPU time and on work, counted from the budget's creation, and the flag that ends the work early.
#[derive(Clone, Copy)]
pub(crate) struct Budget<'a> {
    start_s: f64,
    limit_s: f64,
    start_work: u64,
    work_limit: Option<f64>,
    /// A wall-clock time at which the budget is also spent, in milliseconds since the Unix epoch.
    deadline: Option<u64>,
    pub(crate) cancel: &'a AtomicBool,
}

impl<'a> Budget<'a> {
    pub(crate) fn start(limit: Duration, cancel: &'a AtomicBool) -> Budget<'a> {
        Budget {
            start_s: process_cpu_s(),
            limit_s: limit.as_secs_f64(),
            start_work: work::of_process(),
            work_limit: None,
            deadline: None,
            cancel,
        }
    }

    pub(crate) fn with_work(self, units: Option<u64>) -> Budget<'a> {
        let work_limit = units.map(|units| units as f64);
        Budget { work_limit, ..self }
    }

    pub(crate) fn with_deadline(self, deadline: Option<u64>) -> Budget<'a> {
        Budget { deadline, ..self }
    }

    /// Returns a budget that is spent when `fraction` of this one has been used.
    pub(crate) fn share(self, fraction: f64) -> Budget<'a> {
        let now = unix_ms();
        let earlier = |end: u64| now + (end.saturating_sub(now) as f64 * fraction) as u64;
        Budget {
            limit_s: self.limit_s * fraction,
            work_limit: self.work_limit.map(|limit| limit * fraction),
            deadline: self.deadline.map(earlier),
            ..self
        }
    }

    pub(crate) fn used_s(&self) -> f64 {
        process_cpu_s() - self.start_s
    }

    fn used_work(&self) -> f64 {
        (work::of_process() - self.start_work) as f64
    }

    /// Returns the fraction that has been used. With a limit on work, time counts only once it has
    /// run out.
    pub(crate) fn used_share(&self) -> f64 {
        let share = |used: f64, limit: f64| if limit > 0.0 { used / limit } else { 1.0 };
        let of_time = share(self.used_s(), self.limit_s);
        match self.work_limit {
            Some(limit) if of_time < 1.0 => share(self.used_work(), limit),
            _ => of_time,
        }
    }

    /// Returns the CPU-seconds that the whole budget is expected to take.
    pub(crate) fn expected_s(&self) -> f64 {
        let per_unit_s = match self.used_work() {
            0.0 => 1.0 / WORK_PER_SECOND as f64,
            used => self.used_s() / used,
        };
        let of_work = self
            .work_limit
            .map_or(f64::INFINITY, |limit| limit * per_unit_s);
        self.limit_s.min(of_work)
    }

    pub(crate) fn is_cancelled(&self) -> bool {
        self.cancel.load(Ordering::Relaxed)
    }

    /// Returns true if no further run may start.
    pub(crate) fn is_spent(&self) -> bool {
        self.is_cancelled()
            || self.used_share() >= 1.0
            || self.deadline.is_some_and(|deadline| unix_ms() >= deadline)
    }
}
