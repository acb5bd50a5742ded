//! Tracks how close a sweep is to its `time_budget` and `until_quiet` limits.

use squall_collections::DynSort;
use squall_report::RunResult;
use std::collections::BTreeSet;

/// A run's work, and its start and end in milliseconds since the Unix epoch.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct TimedRun {
    start: u64,
    end: u64,
    work: u64,
}

/// A sweep's progress towards its `time_budget` and `until_quiet` limits. It is derived from the
/// records, so it carries over when the sweep is resumed.
#[derive(Default)]
pub(super) struct Usage {
    runs: Vec<TimedRun>,
    /// The descriptions of the events, faults and failures observed so far.
    seen: BTreeSet<String>,
    /// A description of the last new event, fault or failure.
    pub(super) last_new: String,
    /// The number of runs since the last new event, fault or failure.
    pub(super) quiet_runs: u64,
}

impl Usage {
    pub(super) fn add(&mut self, record: &RunResult) {
        if let Some(made) = &record.made {
            let end = made.at.saturating_add((made.took_s * 1e3).ceil() as u64);
            self.runs.push(TimedRun {
                start: made.at,
                end,
                work: record.work,
            });
        }
        // A canary's runs are alike until it is caught, so they do not count as quiet.
        if record.canary.is_some() {
            return;
        }
        self.quiet_runs += 1;
        let events = record.events.iter().filter(|(_, count)| **count > 0);
        let observations = std::iter::once("the first run".to_string())
            .chain(events.map(|(event, _)| format!("the event {event}")))
            .chain(record.faults.keys().map(|f| format!("the fault {f}")))
            .chain(
                record
                    .fingerprint
                    .iter()
                    .map(|f| format!("the failure {f}")),
            );
        for observation in observations {
            let description = format!("{observation} in {}", record.scenario);
            if !self.seen.contains(&description) {
                self.last_new = format!("{description}, seed {}", record.seed);
                self.seen.insert(description);
                self.quiet_runs = 0;
            }
        }
    }

    /// Returns the work of the runs that started at `since` or later.
    pub(super) fn work(&self, since: u64) -> u64 {
        let later = self.runs.iter().filter(|run| run.start >= since);
        later.map(|run| run.work).sum()
    }

    /// Returns the milliseconds during which at least one run was in progress, counting the runs
    /// that started at `since` or later.
    pub(super) fn busy_ms(&mut self, since: u64) -> u64 {
        self.runs.dyn_sort();
        let mut busy = 0;
        let mut covered = since;
        for TimedRun { start, end, .. } in self.runs.iter().filter(|run| run.start >= since) {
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
    fn charges_parallel_runs_once_and_ignores_pauses() {
        let mut usage = Usage {
            runs: [(5_000, 5_100), (100, 200), (150, 300), (160, 170)]
                .map(|(start, end)| TimedRun {
                    start,
                    end,
                    work: 0,
                })
                .into(),
            ..Usage::default()
        };
        assert_eq!((usage.busy_ms(0), usage.busy_ms(1_000)), (300, 100));
    }
}
