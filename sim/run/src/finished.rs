//! A finished run.

use squall_history::History;
use std::time::Duration;

/// The result of running a plan.
#[derive(Debug)]
pub struct Run {
    /// The history that was recorded during the run.
    pub history: History,
    /// The history's digest, which identifies the run.
    pub digest: String,
    /// The simulated duration of the run.
    pub sim: Duration,
    /// The CPU time that the run's thread used, plus the time to compute the digest.
    pub cpu: Duration,
    /// True if the history was truncated at [`HISTORY_MAX`](crate::HISTORY_MAX) entries.
    pub overflowed: bool,
    /// True if the caller stopped the run early. The history then has no `End` entry.
    pub stopped: bool,
}
