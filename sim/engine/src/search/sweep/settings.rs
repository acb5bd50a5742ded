//! The options of a sweep, and their stored form.
//!
//! With a budget, a run's *share* is a sixth of it, and at least 500,000 units. Once the nodes have
//! spent their allowance in a livelock, a run may do only its share of further work. A failed run
//! in a clone that took more than half of its share is not repeated to confirm and save it.

use crate::{
    diagnose::cause::{CauseOptions, SweepBudget},
    lab::executor::Limits,
};
use serde::{Deserialize, Serialize};
use std::{path::PathBuf, time::Duration};

/// The options that control how a sweep runs and when it stops.
///
/// A limit that is `None` takes its default value or, in a resumed sweep, the value that the sweep
/// was started with.
#[derive(Clone, Debug)]
pub struct SweepOptions {
    /// The directory below which a new sweep creates its report directory.
    pub reports: PathBuf,
    /// The number of parallel runs. The default is the number of cores.
    pub jobs: Option<u64>,
    /// The time budget: no new run starts after this much time. In a resumed sweep, it is counted
    /// from the moment of resuming.
    pub time_budget: Option<Duration>,
    /// Stops the sweep after this many consecutive runs produce no event, fault or failure that has
    /// not been seen before.
    pub until_quiet: Option<u64>,
    /// The number of failures after which the sweep stops. The default is 20.
    pub max_fail: Option<u64>,
    /// The percentage of seeds that run twice to detect nondeterminism. The default is 5.
    pub recheck_percent: Option<u64>,
    /// The wall-clock limit for one run. The default is five minutes, not counting the time for
    /// which the run waits for a processor.
    pub timeout: Option<Duration>,
    /// The memory limit for one run, in bytes. The default is 2 GiB.
    pub memory_limit: Option<u64>,
    /// If true, the sweep ends by shrinking one run from each group of failures with the same
    /// fingerprint. It picks the run that did the least work.
    pub shrink: bool,
    /// If true, what only the runs discover, such as assertions and crash points, must be tested too.
    pub strict: bool,
}

impl Default for SweepOptions {
    fn default() -> SweepOptions {
        SweepOptions {
            reports: PathBuf::from("reports"),
            jobs: None,
            time_budget: None,
            until_quiet: None,
            max_fail: None,
            recheck_percent: None,
            timeout: None,
            memory_limit: None,
            shrink: false,
            strict: false,
        }
    }
}

/// The effective [`SweepOptions`], which are stored in `sweep.json` for resuming.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Settings {
    pub(super) jobs: Option<u64>,
    pub(super) time_budget_ms: Option<u64>,
    /// The budget in units of work. It excludes a time budget.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) work_budget: Option<u64>,
    /// The start of the current time budget, in milliseconds since the Unix epoch. Runs that
    /// started earlier do not count against this budget.
    pub(super) budget_since: u64,
    pub(super) until_quiet: Option<u64>,
    pub(crate) max_fail: u64,
    pub(super) recheck_percent: u64,
    pub(super) timeout_ms: u64,
    /// True unless the user has chosen that limit. It is false in the files of earlier releases.
    #[serde(default)]
    timeout_ignores_load: bool,
    pub(super) memory_limit: u64,
    pub(super) shrink: bool,
    pub(super) strict: bool,
    pub(super) causes: CauseOptions,
}

impl Default for Settings {
    fn default() -> Settings {
        Settings {
            jobs: None,
            time_budget_ms: None,
            work_budget: None,
            budget_since: 0,
            until_quiet: None,
            max_fail: 20,
            recheck_percent: 5,
            timeout_ms: 300_000,
            timeout_ignores_load: true,
            memory_limit: 2 << 30,
            causes: CauseOptions::default(),
            shrink: false,
            strict: false,
        }
    }
}

impl Settings {
    /// Returns these settings, with each value replaced by the one in `options` if that one is set.
    pub(crate) fn with(self, options: &SweepOptions) -> Settings {
        Settings {
            jobs: options.jobs.or(self.jobs),
            time_budget_ms: options.time_budget.map(millis).or(self.time_budget_ms),
            work_budget: self.work_budget.filter(|_| options.time_budget.is_none()),
            budget_since: self.budget_since,
            until_quiet: options.until_quiet.or(self.until_quiet),
            max_fail: options.max_fail.unwrap_or(self.max_fail),
            recheck_percent: options.recheck_percent.unwrap_or(self.recheck_percent),
            timeout_ms: options.timeout.map_or(self.timeout_ms, millis),
            timeout_ignores_load: self.timeout_ignores_load && options.timeout.is_none(),
            memory_limit: options.memory_limit.unwrap_or(self.memory_limit),
            shrink: options.shrink || self.shrink,
            strict: options.strict || self.strict,
            causes: self.causes,
        }
    }

    /// Returns the number of parallel runs.
    pub(crate) fn jobs(&self) -> usize {
        let cores = || std::thread::available_parallelism().map_or(1, usize::from);
        self.jobs.map_or_else(cores, |jobs| jobs as usize)
    }

    /// Returns the time budget, which ends at `deadline`.
    pub(super) fn budget(&self, deadline: Option<u64>) -> Option<SweepBudget> {
        Some(SweepBudget::Time {
            length_ms: self.time_budget_ms?,
            deadline: deadline.unwrap_or(u64::MAX),
            jobs: self.jobs(),
        })
    }

    /// Returns the budget in units, or the work that its time usually allows.
    fn budget_units(&self) -> Option<u64> {
        let per_ms = squall_report::WORK_PER_SECOND * self.jobs() as u64 / 1_000;
        let of_time = self.time_budget_ms.map(|ms| ms.saturating_mul(per_ms));
        self.work_budget.or(of_time)
    }

    /// Returns the work that one run may take from the budget, if there is a budget.
    pub(super) fn livelock_share(&self) -> Option<u64> {
        const PARTS: u64 = 6;
        const UNITS_MIN: u64 = 500_000;
        Some((self.budget_units()? / PARTS).max(UNITS_MIN))
    }

    /// Returns the work after which a run may be parked, if there is a budget.
    pub(super) fn parking_share(&self) -> Option<u64> {
        const PARTS: u64 = 10;
        const UNITS_MIN: u64 = 20_000;
        Some((self.budget_units()? / PARTS).max(UNITS_MIN))
    }

    /// Returns the time and memory limits for one run.
    pub(crate) fn limits(&self) -> Limits {
        Limits {
            wall_time: Some(Duration::from_millis(self.timeout_ms)),
            ignores_load: self.timeout_ignores_load,
            memory: Some(self.memory_limit),
        }
    }
}

/// Returns a duration in milliseconds, rounded up.
fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_nanos().div_ceil(1_000_000)).unwrap_or(u64::MAX)
}
