//! Describes the changes of a replica, as phrases that follow the node's name.

use super::{
    citations::{Citation, observation_of},
    log::Log,
    replay::{Change, Replicas, Source},
    steps::commit_of_removed,
};
use crate::{
    node_log::{describe, span},
    plain::one_line,
};
use squall_history::{LogReading, Observation};
use std::ops::Range;

/// The maximum number of characters in the description of a step that changes no replica.
const TEXT_MAX: usize = 200;

/// What a node has done in one step.
pub(super) struct Caption {
    pub(super) text: String,
    /// The indexes that the step concerns.
    pub(super) focus: Option<Range<u64>>,
}

impl Caption {
    /// Joins the captions of consecutive actions of one node. The last one with a focus provides it.
    pub(super) fn join(parts: Vec<Caption>) -> Caption {
        let texts = Vec::from_iter(parts.iter().map(|part| part.text.as_str()));
        Caption {
            text: texts.join(", and "),
            focus: parts.iter().rev().find_map(|part| part.focus.clone()),
        }
    }
}

/// Returns whether a caption must mention `change`, even if the node does more at the same time.
fn is_notable(replicas: &Replicas<'_>, change: &Change<'_>) -> bool {
    change.is_election()
        || change.is_commit()
        || replicas.vote_in(change).is_some()
        || change.removed.is_some()
        || change.entries().is_some()
        || matches!(
            change.observation(),
            None | Some(Observation::SnapshotInstalled { .. })
        )
}

/// Describes what the acting node does at a moment that a witness cites.
pub(super) fn cited_caption(replicas: &Replicas<'_>, citation: &Citation<'_>) -> Caption {
    if let Some(entry) = citation.entry {
        let text = entry.what.notice().map(ToString::to_string);
        let text = text.or_else(|| observation_of(entry).map(describe));
        let index = citation.index_in_message();
        return Caption {
            text: one_line(&text.unwrap_or_default(), TEXT_MAX),
            focus: index.map(|index| index..index.saturating_add(1)),
        };
    }
    let mut shown = citation.changes.clone();
    shown.retain(|position| is_notable(replicas, &replicas.changes[*position]));
    if shown.is_empty() {
        shown.extend(citation.changes.last());
    }
    let mut captions = Vec::from_iter(shown.iter().map(|it| caption(replicas, *it, *it)));
    // Several invariants may capture one line.
    captions.dedup_by(|next, previous| previous.text.starts_with(&next.text));
    Caption::join(captions)
}

/// Describes the change at `position`, and the appends of the same node up to the position `last`.
pub(super) fn caption(replicas: &Replicas<'_>, position: usize, last: usize) -> Caption {
    let (change, after) = (&replicas.changes[position], &replicas.changes[last].state);
    let observation = match change.source {
        Source::Observed(observation) => observation,
        Source::Read(reading) => return reading_caption(reading),
    };
    let before = replicas.before(change).cloned().unwrap_or_default();
    let term = change.state.term.filter(|term| *term > 0);
    let as_leader = term.filter(|_| change.state.is_leader());
    let (text, focus) = if let Some(removed) = change.removed.clone() {
        let entries = describe_entries(&before.log, &removed);
        let mut text = match after.log.label(removed.start) {
            _ if before.is_recovering || change.is_restart() => {
                format!("restarts without {entries}")
            }
            Some(new) => format!("overwrites {entries} with term {new}"),
            None => format!("removes {entries}"),
        };
        if let Some(commit) = commit_of_removed(replicas, position, removed.start) {
            let by = replicas.changes[commit].node;
            text += &format!(", after {by} committed index {}", removed.start);
        }
        (text, Some(removed))
    } else if let Some(first) = change.entries() {
        let end = replicas.changes[last]
            .entries()
            .map_or(first.end, |it| it.end);
        let range = first.start..end.max(first.end);
        let entries = describe_entries(&after.log, &range);
        if before.is_recovering {
            (format!("restarts with {entries}"), None)
        } else {
            (format!("appends {entries}"), Some(range))
        }
    } else if let Observation::Commit { index, term } = observation {
        let text = format!("commits up to index {index}, an entry of term {term}");
        let role = as_leader.map(|own| format!(", as leader of term {own}"));
        let first = before.committed.map_or(*index, |old| old.saturating_add(1));
        let focus = first.min(*index)..index.saturating_add(1);
        (text + &role.unwrap_or_default(), Some(focus))
    } else if let Some(term) = as_leader.filter(|_| change.is_election()) {
        (format!("is elected leader of term {term}"), None)
    } else if matches!(observation, Observation::Forgot { .. }) {
        ("restarts with no entries".to_string(), None)
    } else {
        (describe(observation), None)
    };
    Caption { text, focus }
}

/// Returns a phrase such as `index 2 to 9 (term 4)`.
fn describe_entries(log: &Log, range: &Range<u64>) -> String {
    let last = range.end.saturating_sub(1);
    let terms = match (log.label(range.start), log.label(last)) {
        (Some(first), Some(last)) if first == last => format!(" (term {first})"),
        (Some(first), Some(last)) => format!(" (terms {first} to {last})"),
        _ => String::new(),
    };
    format!("index {}{terms}", span(range.start, last))
}

fn reading_caption(reading: &LogReading) -> Caption {
    let entry = reading.index.map(|index| match reading.entry_term {
        Some(term) => format!("index {index} (term {term})"),
        None => format!("index {index}"),
    });
    let parts = [
        reading.term.map(|term| format!("term {term}")),
        entry,
        reading.commit.map(|index| format!("commit {index}")),
        reading.applied.map(|index| format!("applied {index}")),
    ];
    let parts = Vec::from_iter(parts.into_iter().flatten());
    let index = reading.index.or(reading.commit).or(reading.applied);
    Caption {
        text: format!("reports {}", parts.join(", ")),
        focus: index.map(|index| index..index.saturating_add(1)),
    }
}
