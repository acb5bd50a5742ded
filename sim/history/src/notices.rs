//! Finds the notices of each kind in a history.

#[cfg(test)]
mod tests;

use crate::{
    Comparison, Entry, ExitDetails, Incident, LogReading, LogSummary, NodeId, Notice, Party,
    ResendRecord, SimTime, Stall, assertions::AssertionSummary, conclusion_of,
};

/// The number of entries at the end of a history among which a [`Notice::Resent`] is.
const RESENT_DISTANCE_MAX: usize = 32;

/// Returns the incidents among `entries`, each with its time and host.
pub fn incidents<'h>(
    entries: impl IntoIterator<Item = &'h Entry>,
) -> impl Iterator<Item = (SimTime, Party, Incident)> {
    entries
        .into_iter()
        .filter_map(|entry| match entry.what.notice()? {
            Notice::Incident { host, incident } => {
                let at = conclusion_of(incident).map_or(entry.t, |conclusion| conclusion.at);
                Some((at, *host, incident.clone()))
            }
            _ => None,
        })
}

/// Returns the stalls among `entries`, each with its time and node.
pub fn stalls<'h>(
    entries: impl IntoIterator<Item = &'h Entry>,
) -> impl Iterator<Item = (SimTime, NodeId, Stall)> {
    entries
        .into_iter()
        .filter_map(|entry| match entry.what.notice()? {
            Notice::Stall { node, stall } => Some((entry.t, *node, stall.clone())),
            _ => None,
        })
}

/// Returns the results of a plan's `resend` section, and the conclusion about them if there is one.
pub fn resent(history: &[Entry]) -> Option<(Box<ResendRecord>, Option<Box<Comparison>>)> {
    // Only the entries that end the run, and conclusions, follow them.
    let last = history.iter().rev().take(RESENT_DISTANCE_MAX);
    let mut comparison = None;
    for notice in last.filter_map(|entry| entry.what.notice()) {
        match notice {
            Notice::Compared(found) => comparison = Some(found.clone()),
            Notice::Resent(record) => return Some((record.clone(), comparison)),
            _ => {}
        }
    }
    None
}

/// Returns the state of a run's assertions, unless it has none or was stopped early.
pub fn assertion_summary(history: &[Entry]) -> Option<AssertionSummary> {
    // Only the entry that ends the run follows it.
    match history.iter().nth_back(1)?.what.notice()? {
        Notice::Assertions(summary) => Some(summary.clone()),
        _ => None,
    }
}

/// Returns the summary of the nodes' output, unless it is empty or the run was stopped early.
pub fn log_summary(history: &[Entry]) -> Option<LogSummary> {
    find_log_summary(history).cloned()
}

/// Returns the terms and indexes that invariants have captured. A run that was stopped early has none.
pub fn log_readings(history: &[Entry]) -> &[LogReading] {
    find_log_summary(history).map_or(&[], |summary| &summary.readings)
}

fn find_log_summary(history: &[Entry]) -> Option<&LogSummary> {
    // Only conclusions and the entries that end the run follow it, and they all have its time.
    let end = history.last()?.t;
    let mut last = history.iter().rev().take_while(|entry| entry.t == end);
    last.find_map(|entry| match entry.what.notice()? {
        Notice::Logs(summary) => Some(&**summary),
        _ => None,
    })
}

/// Returns the details of the exit of `node` at the time `at`, if its program supplied any.
pub fn exit_details(history: &[Entry], node: NodeId, at: SimTime) -> Option<ExitDetails> {
    let start = history.partition_point(|entry| entry.t < at);
    let mut simultaneous = history[start..].iter().take_while(|entry| entry.t == at);
    simultaneous.find_map(|entry| match entry.what.notice()? {
        Notice::Exit { node: of, details } if *of == node => Some(details.clone()),
        _ => None,
    })
}
