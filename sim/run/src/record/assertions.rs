//! Merges the SDK messages of all programs in a run.

use crate::thresholds::ASSERTIONS_MAX;
use squall_history::{
    Entry, EntryKind, Incident, IncidentKind, NodeId, Notice, Party, SimTime,
    assertions::{AssertionSummary, Facts, Property, SdkReport},
    incidents,
};

/// The number of distinct failures that are recorded, and likewise of expected ones. It exceeds the
/// number of violations that a sweep examines.
const FAILURES_MAX: usize = 1_024;

#[derive(Default)]
pub(crate) struct Assertions {
    summary: AssertionSummary,
    /// The number of unexpected and of expected failures.
    failures: [usize; 2],
    has_invalid_message: bool,
    is_overfull: bool,
    pub(crate) is_sdk_in_use: bool,
    pub(crate) is_setup_complete: bool,
    /// True once the run has continued without the setup message.
    pub(crate) is_setup_overdue: bool,
}

impl Assertions {
    /// Adds a report, and returns whether it is a failure to record.
    pub(crate) fn add(&mut self, at: SimTime, report: SdkReport<'_>) -> bool {
        self.is_sdk_in_use = true;
        match report {
            SdkReport::Named(message, property) => return self.merge(message, property),
            SdkReport::Invalid => return !std::mem::replace(&mut self.has_invalid_message, true),
            SdkReport::SetupComplete if !self.is_setup_complete => {
                self.is_setup_complete = true;
                self.summary.late_setup = self.is_setup_overdue.then_some(at);
            }
            _ => {}
        }
        false
    }

    /// Notes that a fault waits for `message`.
    pub(crate) fn await_message(&mut self, message: &str) {
        let known = self
            .summary
            .properties
            .entry(message.to_string())
            .or_default();
        known.0 = known.0 | Facts::AWAITED;
    }

    /// Returns whether a program has declared or sent the awaited `message`.
    pub(crate) fn knows(&self, message: &str) -> bool {
        let known = self.summary.properties.get(message);
        known.is_some_and(|property| property.0 != Facts::AWAITED)
    }

    fn merge(&mut self, message: &str, new: &Property) -> bool {
        let all = &mut self.summary.properties;
        let known = all.get(message).map(|it| it.0);
        let mut is_failure = false;
        for (fact, count) in [Facts::FAILED, Facts::FAILED_AS_EXPECTED]
            .into_iter()
            .zip(&mut self.failures)
        {
            if new.0.has(fact) && !known.unwrap_or_default().has(fact) && *count < FAILURES_MAX {
                (*count, is_failure) = (*count + 1, true);
            }
        }
        let is_assertion = new.0.has(Facts::ASSERTION);
        if known.is_some() || is_failure || (is_assertion && all.len() < ASSERTIONS_MAX) {
            all.entry(message.to_string()).or_default().merge(new);
        } else {
            self.is_overfull |= is_assertion;
        }
        is_failure
    }

    pub(crate) fn has_failure(&self) -> bool {
        self.failures[0] > 0
    }

    /// Returns the entries that precede the last one of the history.
    pub(crate) fn finish(&mut self) -> Vec<EntryKind> {
        let excess = self.is_overfull.then(|| {
            let message = format!("the programs of this run have more than {ASSERTIONS_MAX} distinct assertions. Move the values that vary from `message` to `details`");
            let incident = Incident::new(IncidentKind::InvalidMessage, message, vec![]);
            let host = Party::Node(NodeId(1));
            Notice::Incident { host, incident }
        });
        let summary =
            Some(std::mem::take(&mut self.summary)).filter(|it| *it != AssertionSummary::default());
        let all = excess.into_iter().chain(summary.map(Notice::Assertions));
        all.map(EntryKind::from).collect()
    }
}

/// Describes the first malformed message in a history.
pub(crate) fn invalid_message(history: &[Entry]) -> Option<String> {
    let (_, host, incident) =
        incidents(history).find(|(.., it)| it.kind == IncidentKind::InvalidMessage)?;
    Some(format!("{host} {incident}"))
}
