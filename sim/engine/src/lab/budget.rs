//! Measures and limits the CPU time of a command.
//!
//! The time comes from the kernel's totals for this process and its children, as `time` reports it.
//! It therefore includes planning, saving, worker processes and supervised programs.

use crate::clock::unix_ms;
use squall_machine::internal::platform;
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
    let children = platform.children(std::process::id()).into_iter();
    let total: Duration = children.filter_map(|child| platform.cpu_time(child)).sum();
    IDLE_PROGRAMS_MS.store(total.as_millis() as u64, Ordering::Relaxed);
}

/// Rounds CPU-seconds to the milliseconds that records store.
pub(crate) fn round_cpu_s(cpu_s: f64) -> f64 {
    (cpu_s * 1e3).round() / 1e3
}

/// A limit on CPU time, counted from the budget's creation, and the flag that ends the work early.
#[derive(Clone, Copy)]
pub(crate) struct Budget<'a> {
    start_s: f64,
    pub(crate) limit_s: f64,
    /// A wall-clock time at which the budget is also spent, in milliseconds since the Unix epoch.
    deadline: Option<u64>,
    pub(crate) cancel: &'a AtomicBool,
}

impl<'a> Budget<'a> {
    pub(crate) fn start(limit: Duration, cancel: &'a AtomicBool) -> Budget<'a> {
        Budget {
            start_s: process_cpu_s(),
            limit_s: limit.as_secs_f64(),
            deadline: None,
            cancel,
        }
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
            deadline: self.deadline.map(earlier),
            ..self
        }
    }

    pub(crate) fn used_s(&self) -> f64 {
        process_cpu_s() - self.start_s
    }

    pub(crate) fn is_cancelled(&self) -> bool {
        self.cancel.load(Ordering::Relaxed)
    }

    /// Returns true if no further run may start.
    pub(crate) fn is_spent(&self) -> bool {
        self.is_cancelled()
            || self.used_s() >= self.limit_s
            || self.deadline.is_some_and(|deadline| unix_ms() >= deadline)
    }
}
