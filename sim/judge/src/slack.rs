//! The extra time that checkers allow a cluster with long timeouts, slow links or slow disks.

use squall_history::{Entry, EntryKind, Event, EventKind, SimTime};
use std::time::Duration;

/// The event whose time is the slack to add to a checker's fixed deadlines. Only slow clusters have
/// it.
pub const DEADLINE_SLACK: Event = Event::custom(&EventKind {
    name: "deadline-slack",
    subject: None,
    about: "the run has lasted as long as this slow cluster may exceed a fixed deadline",
});

/// Returns the time from the start of a run to the first occurrence of `marker` in `entries`.
pub fn time_until<'h, O: 'h, A: 'h, H: 'h>(
    marker: Event,
    mut entries: impl Iterator<Item = (usize, &'h Entry<O, A, H>)>,
) -> Option<Duration> {
    entries.find_map(|(_, entry)| {
        matches!(entry.what, EntryKind::Event { event, .. } if event == marker)
            .then(|| entry.t.since(SimTime(0)))
    })
}
