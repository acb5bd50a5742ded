//! The limits of a sweep, and how much of them its recorded runs have used. Both survive `--resume`.

use serde::{Deserialize, Serialize};
use squall_report::Record;
use std::{collections::BTreeSet, time::Duration};

/// The options that decide how a sweep runs and when it stops. They are stored in `sweep.json`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Options {
    pub(super) time_budget_ms: Option<u64>,
    /// Runs that started before this time, in milliseconds since 1970, were charged to an earlier budget.
    pub(super) budget_since: u64,
    pub(super) until_quiet: Option<u64>,
    pub(super) max_fail: u64,
    pub(super) recheck_percent: u64,
    pub(super) timeout_ms: u64,
    pub(super) memory_limit: u64,
    pub(super) shrink: bool,
    pub(super) strict: bool,
}

impl Default for Options {
    fn default() -> Options {
        Options {
            time_budget_ms: None,
            budget_since: 0,
            until_quiet: None,
            max_fail: 20,
            recheck_percent: 5,
            timeout_ms: 300_000,
            memory_limit: 2 << 30,
            shrink: false,
            strict: false,
        }
    }
}

impl Options {
    pub(super) fn timeout(&self) -> Duration {
        Duration::from_millis(self.timeout_ms)
    }
}

/// Returns a duration in milliseconds, rounded up.
pub(super) fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_nanos().div_ceil(1_000_000)).unwrap_or(u64::MAX)
}

/// What the recorded runs have used of `--time-budget` and `--until-quiet`.
#[derive(Default)]
pub(super) struct Usage {
    /// The start and end of each run, in milliseconds since 1970.
    intervals: Vec<(u64, u64)>,
    seen: BTreeSet<String>,
    /// A description of the last new event, fault or failure.
    pub(super) last_new: String,
    /// The number of runs since then.
    pub(super) quiet_runs: u64,
}

impl Usage {
    pub(super) fn add(&mut self, record: &Record) {
        self.intervals.extend(record.made.as_ref().map(|made| {
            (
                made.at,
                made.at.saturating_add((made.took_s * 1e3).ceil() as u64),
            )
        }));
        // A canary repeats itself until it is caught, which is no reason to stop.
        if record.canary.is_some() {
            return;
        }
        self.quiet_runs += 1;
        let events = record
            .events
            .iter()
            .filter(|(_, n)| **n > 0)
            .map(|(event, _)| format!("the event {event}"));
        let faults = record
            .faults
            .keys()
            .map(|fault| format!("the fault {fault}"));
        let failure = record
            .fingerprint
            .iter()
            .map(|kind| format!("the failure {kind}"));
        for what in std::iter::once("the first run".to_string())
            .chain(events)
            .chain(faults)
            .chain(failure)
        {
            let what = format!("{what} in {}", record.scenario);
            if !self.seen.contains(&what) {
                self.last_new = format!("{what}, seed {}", record.seed);
                self.seen.insert(what);
                self.quiet_runs = 0;
            }
        }
    }

    /// Returns for how many milliseconds at least one run was in progress, counting the runs that started at `since` or later.
    pub(super) fn busy_ms(&mut self, since: u64) -> u64 {
        self.intervals.sort_unstable();
        let (mut busy, mut covered) = (0, since);
        for (start, end) in self.intervals.iter().filter(|(start, _)| *start >= since) {
            busy += end.saturating_sub(covered.max(*start));
            covered = covered.max(*end);
        }
        busy
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parallel_runs_are_charged_once_and_pauses_not_at_all() {
        let mut usage = Usage {
            intervals: vec![(5_000, 5_100), (100, 200), (150, 300), (160, 170)],
            ..Usage::default()
        };
        assert_eq!((usage.busy_ms(0), usage.busy_ms(1_000)), (300, 100));
    }
}
