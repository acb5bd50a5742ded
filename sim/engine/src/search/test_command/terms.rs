//! The budget and the options that the searches in all programs of a command share.

use super::{files::TestFiles, options::TestRun};
use crate::{
    Systems,
    clock::unix_ms,
    lab::budget::process_cpu_s,
    search::sweep::{SweepOptions, event::OnEvent, runner::StopReason, settings::Settings},
};
use std::{
    cell::Cell,
    path::PathBuf,
    sync::atomic::{AtomicBool, Ordering},
    time::Duration,
};

/// The milliseconds by which a run may outlast the budget.
const GRACE_MS: u64 = 1_000;

/// The most milliseconds by which a loaded machine extends the default budget.
const EXTENSION_MAX_MS: u64 = 600_000;

/// A program whose system file has been loaded.
pub(super) struct Loaded<'a> {
    pub(super) files: &'a TestFiles,
    pub(super) systems: Systems,
    /// The options that select the system file.
    pub(super) options: &'static [(&'static str, PathBuf)],
}

impl Loaded<'_> {
    /// Makes new workers and printed commands use this program's system file.
    pub(super) fn activate(&self) {
        if squall_report::system_options() != self.options {
            squall_report::clear_system_options();
            squall_report::set_system_options(self.options.to_vec());
        }
    }
}

/// The limits of one round, in milliseconds.
#[derive(Clone, Copy)]
pub(super) struct Turn {
    /// The total cost up to which a test starts further runs.
    pub(super) allowance_ms: u64,
    /// The time after which a run is cut off, unless its test has had longer ones.
    pub(super) run_ms: u64,
    /// True if the round is for the sequential tests, and false if it is for all others.
    pub(super) is_for_sequential: bool,
}

pub(super) struct Terms<'a> {
    pub(super) run: &'a TestRun,
    pub(super) options: &'a SweepOptions,
    pub(super) settings: Settings,
    /// The end of the budget, in milliseconds since the Unix epoch.
    pub(super) deadline: Option<u64>,
    /// The CPU-seconds of the command at the start of the budget.
    pub(super) start_cpu_s: f64,
    pub(super) has_one_program: bool,
    pub(super) cancel: &'a AtomicBool,
    pub(super) on_event: OnEvent<'a>,
    /// The number of failures that count towards `--max-fail`.
    pub(super) failures: Cell<u64>,
}

impl Terms<'_> {
    pub(super) fn count_failures(&self, count: usize) {
        self.failures.set(self.failures.get() + count as u64);
    }

    pub(super) fn remaining_ms(&self) -> u64 {
        self.remaining_for(self.settings.jobs() as u64)
    }

    /// Returns whether three quarters of the budget are spent.
    pub(super) fn is_in_last_quarter(&self) -> bool {
        let budget = self.options.time_budget;
        budget.is_some_and(|budget| u128::from(self.remaining_ms()) < budget.as_millis() / 4)
    }

    /// Returns the current end of the budget, in milliseconds since the Unix epoch.
    pub(super) fn current_deadline(&self) -> Option<u64> {
        self.deadline
            .map(|_| unix_ms().saturating_add(self.remaining_ms()))
    }

    /// Returns the remaining milliseconds for this many parallel `runs`. The default budget also lasts
    /// until the command has had as much CPU time.
    fn remaining_for(&self, runs: u64) -> u64 {
        let (Some(deadline), Some(budget)) = (self.deadline, self.options.time_budget) else {
            return u64::MAX;
        };
        let until = |end: u64| end.saturating_sub(unix_ms());
        if !self.run.has_default_budget {
            return until(deadline);
        }
        let owed_s = budget.as_secs_f64() - (process_cpu_s() - self.start_cpu_s);
        let owed_ms = (owed_s * 1e3) as u64 / runs;
        until(deadline).max(owed_ms.min(until(deadline + EXTENSION_MAX_MS)))
    }

    /// Returns the reason why no further run may start, if there is one.
    pub(super) fn stop(&self) -> Option<StopReason> {
        if self.cancel.load(Ordering::Relaxed) {
            Some(StopReason::Cancelled)
        } else if self.failures.get() >= self.settings.max_fail {
            Some(StopReason::MaxFailures)
        } else {
            (self.remaining_ms() <= self.reserved_ms()).then_some(StopReason::TimeBudget)
        }
    }

    /// Returns the part of the budget that is left for shrinking.
    fn reserved_ms(&self) -> u64 {
        let is_needed = self.options.shrink && self.failures.get() > 0;
        let budget = self.options.time_budget.filter(|_| is_needed);
        budget.map_or(0, |budget| budget.as_millis() as u64 / 4)
    }

    /// Returns the time after which to cut off a run that may take `limit_ms`, or `None` if it would
    /// reach `--run-timeout` first.
    pub(super) fn cutoff(&self, limit_ms: u64) -> Option<Duration> {
        let limit =
            Duration::from_millis(limit_ms.min(self.remaining_for(1).saturating_add(GRACE_MS)));
        Some(limit).filter(|limit| Some(*limit) < self.settings.limits().wall_time)
    }
}
