//! The endpoints that runs have paired and cut.

use crate::bugs::{Cause, Extent, Place, Signature};
use serde::{Deserialize, Serialize};
use squall_history::{Agreement, Comparison, Entry, Subject, resent};
use std::collections::BTreeSet;

/// The source of the note on a pair or a cut that is undecided.
pub(crate) const DOUBT: &str = "doubt";

/// The endpoints that have passed in some runs, and the doubts that remain.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Endpoints {
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) paired: BTreeSet<String>,
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) cut: BTreeSet<String>,
    /// The summaries of the pairs that had a server error without any effect.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) errors: BTreeSet<String>,
    /// In a tally, the doubts of its runs.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) doubts: BTreeSet<String>,
}

impl Endpoints {
    pub(crate) fn of(history: &[Entry]) -> Endpoints {
        let mut all = Endpoints::default();
        let Some((_, Some(comparison))) = resent(history) else {
            return all;
        };
        match (comparison.agreement, comparison.endpoints.len()) {
            (
                Agreement::Untested | Agreement::Doubtful | Agreement::Race | Agreement::HalfDone,
                _,
            ) => {}
            (_, 1) => all.cut.extend(comparison.endpoints),
            (agreement, _) => {
                all.paired.extend(comparison.endpoints);
                all.errors
                    .extend((agreement == Agreement::SameButError).then_some(comparison.summary));
            }
        }
        all
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.paired.is_empty() && self.cut.is_empty() && self.doubts.is_empty()
    }

    pub(crate) fn add(&mut self, other: &Endpoints) {
        self.paired.extend(other.paired.iter().cloned());
        self.cut.extend(other.cut.iter().cloned());
        self.errors.extend(other.errors.iter().cloned());
    }
}

/// Returns the note on a pair or a cut that is undecided, with its source.
pub(crate) fn doubt_note(history: &[Entry]) -> Option<(String, String)> {
    let comparison = resent(history)?.1?;
    (comparison.agreement == Agreement::Doubtful).then(|| (DOUBT.to_string(), comparison.summary))
}

impl Cause {
    /// Returns the cause of a failed pair or cut, which the comparison has already tested.
    pub(crate) fn of_requests(subject: Option<&Subject>, history: &[Entry]) -> Option<Cause> {
        let Subject::Endpoint(endpoint) = subject? else {
            return None;
        };
        let place = Signature::at([Place::Request(endpoint.clone())]);
        let mut cause = Cause::new(place, Extent::Complete);
        if let Some((_, Some(comparison))) = resent(history) {
            cause.add_requests(&comparison);
        }
        Some(cause)
    }

    /// Adds the requests, the interruption and the calls of a pair or a cut, if it has failed.
    pub fn add_requests(&mut self, comparison: &Comparison) {
        self.interruption = Some(comparison.cause.clone()).filter(|it| !it.is_empty());
        self.calls.clone_from(&comparison.brief);
        let place = &mut self.signature.place;
        let is_at_endpoint = place.iter().any(|part| matches!(part, Place::Request(_)));
        if is_at_endpoint && !comparison.sent.is_empty() {
            place.insert(Place::Sent(comparison.sent.clone()));
        }
    }
}
