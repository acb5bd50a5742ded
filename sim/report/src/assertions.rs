//! Merges the assertions of a sweep's runs, and lists those that were never reached or never true.
//!
//! One message is one property, on all hosts and in all scenarios. A stored record has only what the
//! sweep's earlier records lack, so a large catalog is stored once.

use crate::{
    Record, Sweep,
    plain::{count, flat},
    sweep::SEEDS_FOR_SOMETIMES,
};
use serde_json::{Value, json};
use squall_history::{
    Entry,
    assertions::{AssertionSummary, Facts, Property, quote, unquote},
};

/// The start of a key in [`Record::sometimes`]. The quoted message and its location follow.
const PREFIX: &str = "assertion: ";

/// The number of messages that a coverage gap names.
const NAMED_MAX: usize = 3;

/// A reason to list a message.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Status {
    Failed,
    NeverTrue,
    NeverReached,
    NeverSent,
}

impl Status {
    pub(crate) const GAPS: [Status; 3] =
        [Status::NeverSent, Status::NeverTrue, Status::NeverReached];

    fn all() -> impl Iterator<Item = Status> {
        [Status::Failed].into_iter().chain(Status::GAPS)
    }

    fn of(facts: Facts) -> Option<Status> {
        match facts {
            Facts::AWAITED => Some(Status::NeverSent),
            _ if facts.has(Facts::FAILED) => Some(Status::Failed),
            _ if facts.has(Facts::REACHED) || !facts.has(Facts::REQUIRED) => None,
            _ if facts.has(Facts::EVALUATED) => Some(Status::NeverTrue),
            _ => Some(Status::NeverReached),
        }
    }

    pub(crate) fn label(self) -> &'static str {
        self.words().1
    }

    /// Returns the key in JSON, and the label in other formats.
    fn words(self) -> (&'static str, &'static str) {
        match self {
            Status::Failed => ("failed", "failed"),
            Status::NeverTrue => ("never_true", "never true"),
            Status::NeverReached => ("never_reached", "never reached"),
            Status::NeverSent => ("never_sent", "named in `when` but never sent"),
        }
    }

    fn select(self, summary: &AssertionSummary) -> impl Iterator<Item = (&String, &Property)> {
        summary
            .properties
            .iter()
            .filter(move |(_, it)| Status::of(it.0) == Some(self))
    }

    /// Returns each message with this status, quoted and followed by its location.
    pub(crate) fn list(self, summary: &AssertionSummary) -> Vec<String> {
        let all = self
            .select(summary)
            .map(|(message, Property(_, location))| match location.as_str() {
                "" => quote(message),
                _ => format!("{} at {}", quote(message), flat(location)),
            });
        all.collect()
    }
}

/// Returns a phrase such as `3 of 5 evaluated, 1 failed`.
pub(crate) fn totals(summary: &AssertionSummary) -> String {
    let [evaluated, all, failed] =
        [Facts::EVALUATED, Facts::ASSERTION, Facts::FAILED].map(|it| summary.count(it));
    format!("{evaluated} of {all} evaluated, {failed} failed")
}

fn parse_entry(key: &str, facts: u64) -> Option<(String, Property)> {
    let rest = key.strip_prefix(PREFIX)?;
    let message = unquote(rest)?;
    let location = rest.strip_prefix(&quote(&message))?.to_string();
    Some((message, Property(Facts(facts), location)))
}

impl Record {
    /// Adds the run's assertions to [`Record::sometimes`]. No event has such a name.
    pub fn note_assertions(&mut self, history: &[Entry]) {
        for (message, Property(facts, location)) in
            AssertionSummary::of(history).unwrap_or_default().properties
        {
            self.sometimes
                .insert(format!("{PREFIX}{}{location}", quote(&message)), facts.0);
        }
    }
}

impl Sweep {
    /// Adds the assertions of `record` to the sweep, and removes from it those that add nothing.
    pub fn omit_known_assertions(&mut self, record: &mut Record) {
        record.sometimes.retain(|key, facts| {
            parse_entry(key, *facts).is_none_or(|(message, property)| {
                let known = self.assertions.properties.entry(message).or_default();
                let before = known.clone();
                known.merge(&property);
                *known != before
            })
        });
    }

    /// Moves the assertions of `record` to the sweep.
    pub(crate) fn take_assertions(&mut self, record: &mut Record) {
        self.omit_known_assertions(record);
        record.sometimes.retain(|key, _| !key.starts_with(PREFIX));
    }

    fn enforces_assertions(&self) -> bool {
        self.runs() >= SEEDS_FOR_SOMETIMES && !self.context.is_shard
    }

    /// Returns the coverage gaps among the assertions. They concern the whole sweep.
    pub(crate) fn assertion_gaps(&self) -> Vec<String> {
        let describe = |status: Status| {
            let all = status.list(&self.assertions);
            let (number, label) = (count(all.len() as u64, "assertion"), status.label());
            let named = all[..all.len().min(NAMED_MAX)].join(", ");
            let more = if all.len() > NAMED_MAX { ", ..." } else { "" };
            (!all.is_empty()).then(|| format!("{number} {label}: {named}{more}"))
        };
        Status::GAPS
            .into_iter()
            .filter(|_| self.enforces_assertions())
            .filter_map(describe)
            .collect()
    }

    /// Returns the totals and up to `limit` lines for each status, if the sweep has assertions.
    pub(crate) fn assertion_section(&self, limit: usize) -> Option<(String, Vec<String>)> {
        self.assertions.properties.first_key_value()?;
        let (mut lines, mut has_gap) = (Vec::new(), false);
        for status in Status::all() {
            let (all, label) = (status.list(&self.assertions), status.label());
            lines.extend(all.iter().take(limit).map(|it| format!("{label}: {it}")));
            if all.len() > limit {
                lines.push(format!(
                    "{label}: {} more, which the JSON report lists",
                    all.len() - limit
                ));
            }
            has_gap |= status != Status::Failed && !all.is_empty();
        }
        if has_gap && !self.enforces_assertions() {
            lines.push(match self.context.is_shard {
                true => "coverage is enforced only after the shards are merged".to_string(),
                false => {
                    format!("coverage is enforced only with at least {SEEDS_FOR_SOMETIMES} runs")
                }
            });
        }
        Some((totals(&self.assertions), lines))
    }

    /// Returns the lines of a text report about the sweep's assertions, if it has any.
    pub fn describe_assertions(&self) -> Option<String> {
        let (totals, lines) = self.assertion_section(20)?;
        let lines = String::from_iter(lines.iter().map(|line| format!("  {line}\n")));
        Some(format!("assertions: {totals}\n{lines}"))
    }

    pub(crate) fn assertions_json(&self) -> Option<Value> {
        let summary = &self.assertions;
        summary.properties.first_key_value()?;
        let mut all = json!({ "total": summary.count(Facts::ASSERTION), "evaluated": summary.count(Facts::EVALUATED) });
        for status in Status::all() {
            let items = status
                .select(summary)
                .map(|(message, it)| json!({ "message": message, "location": it.1 }));
            all[status.words().0] = items.collect();
        }
        Some(all)
    }
}
