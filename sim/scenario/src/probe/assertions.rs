//! Derives the assertions that faults can aim at from the reports in probe runs.

use crate::{
    model::{AssertionSite, Message},
    values::Number,
};
use serde::{Deserialize, Serialize};
use squall_history::{Entry, EntryKind, Observation, Party, SimTime, stream};
use std::{collections::BTreeMap, time::Duration};

/// The most assertions in a calibration.
const SITES_MAX: usize = 256;

/// The reports of one assertion by one host in one run.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Reached {
    message: String,
    node: Option<u32>,
    after: Duration,
    repeats: bool,
}

/// Summarizes the times at which each host reached each assertion.
pub(super) fn summarize(
    history: &[Entry],
    reports: BTreeMap<(String, Party), Vec<SimTime>>,
) -> Vec<Reached> {
    let changes = Vec::from_iter(history.iter().filter_map(|entry| match entry.what {
        EntryKind::Node {
            saw: Observation::Booted { .. } | Observation::Stopped,
            ..
        } => Some(entry.t),
        _ => None,
    }));
    let last_change = |at: SimTime| {
        changes
            .iter()
            .copied()
            .rfind(|change| *change <= at)
            .unwrap_or(SimTime(0))
    };
    let all = reports.into_iter().map(|((message, host), times)| {
        // A server with a few worker processes reports an assertion a few times.
        let series = times
            .windows(5)
            .rfind(|window| last_change(window[4]) <= window[0]);
        let first = times
            .first()
            .map_or(Duration::ZERO, |at| at.since(last_change(*at)));
        Reached {
            message,
            node: match host {
                Party::Node(node) => Some(node.0),
                Party::Client(_) => None,
            },
            after: series.map_or(first, |window| window[4].since(window[0]) / 4),
            repeats: series.is_some(),
        }
    });
    all.collect()
}

/// Adds the assertions that `sites` lacks. If there are too many, a fixed random sample remains.
pub(super) fn add(sites: &mut Vec<AssertionSite>, reached: &[Reached]) {
    sites.extend(reached.iter().map(|assertion| AssertionSite {
        message: Message(assertion.message.clone()),
        node: assertion.node.map(|node| Number(node.into())),
        after: Duration::from_millis(assertion.after.as_millis() as u64 + 1),
        repeats: assertion.repeats,
    }));
    sites.sort_by_cached_key(|site| {
        (
            stream(0, &format!("calibrated assertion {}", site.message.0)).bits(),
            !site.repeats,
        )
    });
    sites.dedup_by(|a, b| a.message == b.message);
    sites.truncate(SITES_MAX);
}
