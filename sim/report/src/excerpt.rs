//! Chooses the messages and log lines that the page of a failed run includes.

use crate::FailureSummary;
use squall_collections::Collect;
use squall_history::SimTime;
use squall_wire::{Destination, TraceEvent};
use std::{collections::BTreeSet, time::Duration};

/// The length of the traced period before the violation.
const BEFORE: Duration = Duration::from_secs(3);
/// The length of the traced period after the violation.
const AFTER: Duration = Duration::from_millis(20);

/// The maximum number of messages in an excerpt.
const MESSAGES_MAX: usize = 800;
/// The maximum number of log lines in an excerpt.
const LOGS_MAX: usize = 200;

impl FailureSummary {
    /// Returns the time window to trace for the run's HTML page, or `None` if the run has no
    /// violation.
    pub fn trace_window(&self) -> Option<(SimTime, SimTime)> {
        let at = self.violation_time()?;
        Some((at - BEFORE, at + AFTER))
    }
}

/// Returns the last events of a trace. Log lines and other events are limited separately, so that
/// busy connections do not displace the log lines.
/// It also keeps the last of the events with the `wanted` indexes.
pub(crate) fn excerpt_with(trace: Vec<TraceEvent>, wanted: &BTreeSet<usize>) -> Vec<TraceEvent> {
    let wanted = wanted.iter().rev().take(MESSAGES_MAX).collect_set();
    let logs = trace
        .iter()
        .filter(|entry| entry.to == Destination::Log)
        .count();
    let mut to_skip = [
        (trace.len() - logs).saturating_sub(MESSAGES_MAX),
        logs.saturating_sub(LOGS_MAX),
    ];
    let (mut kept, mut new_index): (Vec<TraceEvent>, Vec<Option<usize>>) = (Vec::new(), Vec::new());
    for (index, entry) in trace.into_iter().enumerate() {
        let skip = &mut to_skip[usize::from(entry.to == Destination::Log)];
        let is_kept = *skip == 0 || wanted.contains(&index);
        new_index.push(is_kept.then_some(kept.len()));
        if is_kept {
            kept.push(TraceEvent {
                because: entry.because.and_then(|cause| *new_index.get(cause)?),
                ..entry
            });
        }
        *skip = skip.saturating_sub(1);
    }
    kept
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::node;

    #[test]
    fn an_early_log_line_survives_many_messages_and_causes_stay_linked() {
        let entry = |i: usize| TraceEvent {
            at: SimTime(i as u64),
            from: node(1),
            to: if i == 0 {
                Destination::Log
            } else {
                Destination::Host(node(2))
            },
            arrived: None,
            held_up: false,
            about: String::new(),
            text: i.to_string(),
            because: i.checked_sub(1),
        };
        let kept = excerpt_with((0..=2_000).map(entry).collect(), &BTreeSet::new());
        assert_eq!(
            (kept.len(), kept[0].to, kept[1].because),
            (MESSAGES_MAX + 1, Destination::Log, None)
        );
        assert_eq!(kept[kept[MESSAGES_MAX].because.unwrap()].text, "1999");
    }
}
