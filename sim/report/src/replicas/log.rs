//! One node's log, stored as runs of entries with the same term.

use std::{fmt, ops::Range, rc::Rc};

/// The number of runs that a log remembers. Earlier entries count as unknown.
const RUNS_MAX: usize = 32;

/// What distinguishes the entries that different logs have at one index.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Label {
    pub(crate) term: u64,
    /// The number of other payloads that appeared earlier with the same index and term.
    pub(crate) variant: usize,
}

/// Writes the term, with an apostrophe for each earlier payload.
impl fmt::Display for Label {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.term, "'".repeat(self.variant.min(3)))
    }
}

/// Consecutive entries, up to the start of the next run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Run {
    pub(super) start: u64,
    /// `None` if the terms are not known.
    pub(super) label: Option<Label>,
}

/// A log. A clone shares the runs, so every state of a long history can be kept.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Log {
    /// A snapshot has replaced the entries below this index.
    pub(super) compacted: u64,
    /// The index that follows the last entry.
    pub(super) end: u64,
    pub(super) runs: Rc<Vec<Run>>,
}

impl Log {
    pub(super) fn last(&self) -> Option<u64> {
        self.end.checked_sub(1)
    }

    /// Returns the label at `index`, if the log has an entry there and its term is known.
    pub(super) fn label(&self, index: u64) -> Option<Label> {
        if !(self.compacted..self.end).contains(&index) {
            return None;
        }
        self.runs.iter().rfind(|run| run.start <= index)?.label
    }

    fn push_run(&mut self, start: u64, label: Option<Label>) {
        if self.runs.last().and_then(|run| run.label) == label {
            return;
        }
        let runs = Rc::make_mut(&mut self.runs);
        if runs.len() == RUNS_MAX {
            runs.remove(0);
        }
        runs.push(Run { start, label });
    }

    /// Adds entries with unknown terms, until the log has `index`.
    pub(super) fn reach(&mut self, index: u64) {
        if index >= self.end {
            self.push_run(self.end, None);
            self.end = index.saturating_add(1);
        }
    }

    /// Sets the entry at `index`, and keeps those that follow it.
    pub(super) fn put(&mut self, index: u64, label: Label) {
        if index < self.compacted || self.label(index) == Some(label) {
            return;
        }
        let next = index.saturating_add(1);
        let before = (next < self.end).then(|| self.clone());
        self.truncate(index);
        if index > self.end {
            self.reach(index - 1);
        }
        self.push_run(index, Some(label));
        self.end = next;
        let Some(before) = before else { return };
        self.push_run(next, before.label(next));
        for run in before.runs.iter().filter(|run| run.start > next) {
            self.push_run(run.start, run.label);
        }
        self.end = before.end;
    }

    /// Removes the entries from the index `from` on.
    pub(super) fn truncate(&mut self, from: u64) {
        self.end = self.end.min(from.max(self.compacted));
        let end = self.end;
        if self.runs.last().is_some_and(|run| run.start >= end) {
            Rc::make_mut(&mut self.runs).retain(|run| run.start < end);
        }
    }

    /// Replaces the entries up to and including the index `upto` with a snapshot.
    pub(super) fn compact(&mut self, upto: u64) {
        self.compacted = self.compacted.max(upto.saturating_add(1));
        self.end = self.end.max(self.compacted);
        let started = self.runs.partition_point(|run| run.start <= self.compacted);
        if started > 1 {
            Rc::make_mut(&mut self.runs).drain(..started - 1);
        }
    }

    /// Returns the lowest index at which both logs are known to have different entries.
    pub(super) fn fork(&self, other: &Log) -> Option<u64> {
        let starts = self.runs.iter().chain(other.runs.iter());
        let starts = starts.map(|run| run.start.max(self.compacted).max(other.compacted));
        let differs = |index: &u64| {
            let labels = self.label(*index).zip(other.label(*index));
            labels.is_some_and(|(own, theirs)| own != theirs)
        };
        starts.filter(differs).min()
    }

    /// Returns the indexes from the first entry that `later` no longer has to the end of this log.
    pub(super) fn missing_from(&self, later: &Log) -> Option<Range<u64>> {
        let changed = if Rc::ptr_eq(&self.runs, &later.runs) {
            None
        } else {
            self.fork(later)
        };
        let from = changed.unwrap_or(later.end);
        (from < self.end).then_some(from..self.end)
    }
}
