//! Stops a check when it reaches its CPU time or memory limit, or is cancelled.
//!
//! Searches poll a flag and stop by themselves. Other stages, such as parsing and sorting, do not,
//! so a watchdog thread also reports when a check overruns a limit by more than a small margin.

use super::options::CheckOptions;
use crate::process::rss_mb;
use cpu_time::ProcessTime;
use std::{
    sync::{
        atomic::{AtomicBool, Ordering},
        mpsc::{Receiver, RecvTimeoutError},
    },
    time::Duration,
};

/// The factor by which a check may exceed its time or memory limit before the watchdog reports an
/// overrun.
const OVERRUN_FACTOR: f64 = 1.02;

/// The watchdog's shortest polling interval, which is used whenever there is a memory limit. A
/// process's memory use can grow by about a megabyte in this time.
const MIN_POLL_INTERVAL: Duration = Duration::from_millis(1);

/// The longest polling interval, which bounds the delay in noticing a cancellation.
const MAX_POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The grace period within which a cancelled check must stop before the watchdog reports an
/// overrun.
const CANCEL_GRACE: Duration = Duration::from_millis(300);

/// The time and memory limits of one check, and the state needed to enforce them.
pub(super) struct Limits<'a> {
    time: Option<Duration>,
    /// The limit on resident memory, in bytes.
    memory: Option<u64>,
    /// The process's CPU time at the moment from which the time limit is counted.
    started: Duration,
    cancel: &'a AtomicBool,
    /// Set by the watchdog once a limit is reached or the check is cancelled.
    stop: AtomicBool,
}

impl<'a> Limits<'a> {
    pub(super) fn new(options: &CheckOptions, cancel: &'a AtomicBool) -> Limits<'a> {
        Limits {
            time: options.time_limit,
            memory: options.memory_limit,
            started: if options.count_startup_time {
                Duration::ZERO
            } else {
                ProcessTime::now().as_duration()
            },
            cancel,
            stop: AtomicBool::new(false),
        }
    }

    /// Returns the CPU time used so far that counts towards the time limit.
    pub(super) fn cpu(&self) -> Duration {
        let now = ProcessTime::now().as_duration();
        now.saturating_sub(self.started)
    }

    /// Returns false once a limit is reached or the check is cancelled. It is cheap to call.
    pub(super) fn should_continue(&self) -> bool {
        !self.stop.load(Ordering::Relaxed)
    }

    pub(super) fn is_cancelled(&self) -> bool {
        self.cancel.load(Ordering::Relaxed)
    }

    /// Returns the reason for stopping, such as `stopped by --budget 500ms`.
    pub(super) fn stop_reason(&self) -> String {
        if self.is_cancelled() {
            return "interrupted".to_string();
        }
        let time = |limit: Duration| format!("--budget {}ms", limit.as_millis());
        let memory = |limit: u64| format!("--memory-limit {}MB", limit >> 20);
        let flags = [self.time.map(time), self.memory.map(memory)];
        let flags: Vec<String> = flags.into_iter().flatten().collect();
        format!("stopped by {}", flags.join(" or "))
    }

    /// Returns true if the CPU time or the memory use has reached its limit multiplied by `factor`.
    fn is_reached(&self, factor: f64) -> bool {
        let time = |limit: Duration| self.cpu().as_secs_f64() >= limit.as_secs_f64() * factor;
        let memory = |limit: u64| rss_mb() * f64::from(1 << 20) >= limit as f64 * factor;
        self.time.is_some_and(time) || self.memory.is_some_and(memory)
    }

    /// Returns how long the watchdog sleeps before its next poll. The interval is short enough that
    /// one busy thread cannot exceed `factor` times the time limit while the watchdog sleeps.
    fn poll_interval(&self, factor: f64) -> Duration {
        let remaining_s = self.time.map_or(f64::MAX, |limit| {
            limit.as_secs_f64() * factor - self.cpu().as_secs_f64()
        });
        let interval_s = remaining_s.clamp(0.0, MAX_POLL_INTERVAL.as_secs_f64());
        let interval = Duration::from_secs_f64(interval_s);
        if self.memory.is_some() {
            interval.min(MIN_POLL_INTERVAL)
        } else {
            interval.max(MIN_POLL_INTERVAL)
        }
    }

    /// Runs the watchdog, calling `on_poll` after each polling interval. Returns true as soon as
    /// the check overruns a limit or ignores a cancellation, or false when the check finishes and
    /// drops the sender of `finished`.
    pub(super) fn wait_for_overrun(&self, finished: &Receiver<()>, on_poll: impl Fn()) -> bool {
        let finishes_within =
            |time: Duration| finished.recv_timeout(time) == Err(RecvTimeoutError::Disconnected);
        // Returns false if the check finishes first.
        let wait_for_limit = |factor: f64| {
            while !self.is_reached(factor) && !self.is_cancelled() {
                if finishes_within(self.poll_interval(factor)) {
                    return false;
                }
                on_poll();
            }
            true
        };
        if !wait_for_limit(1.0) {
            return false;
        }
        self.stop.store(true, Ordering::Relaxed);
        if self.is_cancelled() {
            !finishes_within(CANCEL_GRACE)
        } else {
            wait_for_limit(OVERRUN_FACTOR) && !finishes_within(Duration::ZERO)
        }
    }
}
