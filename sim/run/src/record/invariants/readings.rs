//! Collects the terms and indexes that invariants capture, from which reports draw the nodes' logs.
//!
//! The names of a pattern's groups give the numbers their meaning. No verdict depends on them.

use super::{CapturedGroup, CapturedValues, Source, describe, number::Number};
use squall_history::{LogReading, NodeId, SimTime};
use std::collections::{BTreeMap, BTreeSet};

/// The names of the groups that describe a log.
pub const LOG_GROUPS: [&str; 5] = ["term", "index", "entry_term", "commit", "applied"];

/// The number of readings beyond which the older ones are thinned out.
const READINGS_MAX: usize = 10_000;

/// The number of logs that `per` can distinguish.
const LOGS_MAX: usize = 16;

/// The numbers from this one on are ignored, since a page could not tell them apart.
const NUMBER_LIMIT: u64 = 1 << 53;

/// The readings of one run.
#[derive(Default)]
pub(super) struct Readings {
    all: Vec<LogReading>,
    logs: BTreeSet<String>,
    /// The latest reading of each node for each log, with the number of the node's boot.
    latest: BTreeMap<(NodeId, String), (u32, LogReading)>,
    /// The times of the readings that have violated an invariant.
    cited: BTreeSet<SimTime>,
}

/// Reads the text that messages show, so that a secret is not stored.
fn number(groups: &[CapturedGroup<'_>], name: &str) -> Option<u64> {
    let group = groups.iter().find(|group| group.name == name)?;
    let number = match Number::parse(&group.shown)? {
        Number::Integer(integer) => u64::try_from(integer).ok()?,
        // Prometheus prints large integers as `1.2e+06`.
        Number::Finite(value) if value >= 0.0 && value.fract() == 0.0 => value as u64,
        Number::Finite(_) => return None,
    };
    (number < NUMBER_LIMIT).then_some(number)
}

fn reading_of(source: Source, values: CapturedValues<'_>) -> Option<LogReading> {
    let numbers = LOG_GROUPS.map(|name| number(values.log, name));
    let [term, index, entry_term, commit, applied] = numbers;
    let has = |groups: &[CapturedGroup<'_>], name| groups.iter().any(|group| group.name == name);
    let is_per_index = has(values.per, "index");
    // A term that is compared for each index is that of the entry, not that of the node.
    let is_of_entry = is_per_index && (has(values.value, "term") || has(values.per, "term"));
    let scope = values
        .per
        .iter()
        .filter(|it| !LOG_GROUPS.contains(&it.name));
    let reading = LogReading {
        at: source.at,
        node: source.node,
        log: describe(&Vec::from_iter(scope.cloned())),
        term: term.filter(|_| !is_of_entry),
        index,
        is_last: index.is_some() && !is_per_index,
        entry_term: index.and(entry_term.or(term.filter(|_| is_of_entry))),
        commit,
        applied,
    };
    reading.term.or(index).or(commit).or(applied)?;
    Some(reading)
}

impl Readings {
    /// Stores what `values` show of a log, unless that repeats the node's previous reading. A reading
    /// that `is_violation` is always kept.
    pub(super) fn add(&mut self, source: Source, values: CapturedValues<'_>, is_violation: bool) {
        let Some(reading) = reading_of(source, values) else {
            return;
        };
        if self.logs.len() >= LOGS_MAX && !self.logs.contains(&reading.log) && !is_violation {
            return;
        }
        self.logs.insert(reading.log.clone());
        let timeless = LogReading {
            at: SimTime(0),
            ..reading.clone()
        };
        let (key, latest) = ((source.node, reading.log.clone()), (source.boot, timeless));
        let previous = self.latest.insert(key, latest.clone());
        if is_violation {
            self.cited.insert(source.at);
        } else if previous == Some(latest) {
            return;
        }
        if self.all.len() >= READINGS_MAX {
            self.thin_out();
        }
        self.all.push(reading);
    }

    /// Drops every other reading of each node in the older half.
    fn thin_out(&mut self) {
        let (mut position, mut is_dropped) = (0, BTreeMap::new());
        self.all.retain(|reading| {
            position += 1;
            let is_dropped: &mut bool = is_dropped.entry(reading.node).or_default();
            *is_dropped = !*is_dropped;
            !*is_dropped || position > READINGS_MAX / 2 || self.cited.contains(&reading.at)
        });
    }

    pub(super) fn take(&mut self) -> Vec<LogReading> {
        std::mem::take(&mut self.all)
    }
}
