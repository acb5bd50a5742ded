//! The basis of a pass: what the user's tests showed under faults, and what happened only late.

use crate::{RunReport, plain::one_line};
use serde::{Deserialize, Serialize};
use squall_history::{Entry, EntryKind, Event, internal::command_results};
use squall_judge::internal::{DELIVERED_LATE, RECOVERED_LATE};
use std::collections::BTreeMap;

/// The maximum number of characters of an example.
pub(crate) const EXAMPLE_MAX: usize = 200;

/// The results of one command's tests under faults.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct TestCounts {
    /// The number of tests that passed with responses both before and after the start of a fault.
    pub(crate) passed_across_fault: u64,
    /// The number of failed executions that an outage explained.
    pub(crate) explained_by_outage: u64,
    /// One of those failures.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) example: Option<String>,
}

/// Something that a service can do later than expected without violating a property.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Late {
    Recovery,
    Delivery,
}

impl Late {
    const EVENTS: [(Late, Event); 2] = [
        (Late::Recovery, RECOVERED_LATE),
        (Late::Delivery, DELIVERED_LATE),
    ];

    pub(crate) fn describe(self, seconds: f64) -> String {
        let what = match self {
            Late::Recovery => "the service recovered",
            Late::Delivery => "the last data arrived",
        };
        format!("{what} {seconds:.1} s after the faults ended")
    }

    pub(crate) fn label(self) -> &'static str {
        match self {
            Late::Recovery => "late recovery",
            Late::Delivery => "late delivery",
        }
    }
}

/// Returns the results of each command, or none if the run had no fault.
pub(crate) fn tests_of(has_faults: bool, history: &[Entry]) -> BTreeMap<String, TestCounts> {
    let all = has_faults.then(|| command_results(history));
    let counts = all.into_iter().flatten().map(|it| {
        let counts = TestCounts {
            passed_across_fault: it.passed_across_fault,
            explained_by_outage: it.explained,
            example: it.example.map(|text| one_line(&text, EXAMPLE_MAX)),
        };
        (it.command, counts)
    });
    counts.collect()
}

/// Returns the seconds from the heal to each thing that happened late.
pub(crate) fn late_of(report: &RunReport, history: &[Entry]) -> BTreeMap<Late, f64> {
    let last = |is_wanted: &dyn Fn(&EntryKind) -> bool| {
        Some(history.iter().rfind(|entry| is_wanted(&entry.what))?.t)
    };
    let delay = |(late, wanted): (Late, Event)| {
        report.facts.events.get(&wanted)?;
        let at = last(&|what| matches!(what, EntryKind::Event { event, .. } if *event == wanted))?;
        let healed = last(&|what| matches!(what, EntryKind::Healed { .. }))?;
        Some((late, (at.0.saturating_sub(healed.0) / 1_000_000) as f64 / 1e3))
    };
    Late::EVENTS.into_iter().filter_map(delay).collect()
}
