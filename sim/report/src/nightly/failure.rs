//! A failure of a nightly run, and the form in which its bug is stored.

use super::KnownIssue;
use crate::{
    CommandLine,
    bugs::{BugKey, Severity, Signature},
    cause::covers,
    result::is_zero,
};
use serde::{Deserialize, Deserializer, Serialize, de::Error};
use serde_json::{Map, Value};
use squall_judge::stored::read_fingerprints;
use std::collections::BTreeSet;

/// The stored form of a tested bug.
#[derive(Serialize, Deserialize)]
struct StoredCause {
    #[serde(deserialize_with = "read_fingerprints")]
    manifestation: String,
    #[serde(flatten)]
    signature: Signature,
}

impl StoredCause {
    fn into_bug(self) -> BugKey {
        // Beside a place, the needs and the files only describe the bug.
        let signature = if self.signature.place.is_empty() {
            self.signature
        } else {
            Signature::at(self.signature.place)
        };
        BugKey {
            manifestation: self.manifestation,
            signature: Some(signature),
        }
    }
}

/// A serde adapter that stores a tested bug like the `cause` of a known failure.
pub(super) mod as_cause {
    use super::{BugKey, StoredCause};
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    pub(crate) fn serialize<S: Serializer>(bug: &Option<BugKey>, to: S) -> Result<S::Ok, S::Error> {
        let stored = bug.clone().map(|bug| StoredCause {
            manifestation: bug.manifestation,
            signature: bug.signature.unwrap_or_default().with_losses(),
        });
        stored.serialize(to)
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(
        from: D,
    ) -> Result<Option<BugKey>, D::Error> {
        let stored = Option::<StoredCause>::deserialize(from)?;
        Ok(stored.map(StoredCause::into_bug))
    }
}

/// The failures with one tested bug, or else with one fingerprint, in one scenario of a nightly run.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct NightlyFailure {
    /// The scenario's name.
    pub scenario: String,
    /// The path of the scenario's file.
    pub file: String,
    /// The fingerprint, such as `liveness/not-served`.
    #[serde(deserialize_with = "read_fingerprints")]
    pub fingerprint: String,
    /// The fingerprints that only other runs of a tested bug have.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) other_fingerprints: BTreeSet<String>,
    /// The number of failed runs.
    pub count: u64,
    /// The seed of the smallest failed run.
    pub seed: String,
    /// The failure reason of the run identified by `seed`.
    pub why: String,
    /// The directory in which the run identified by `seed` was saved, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kept: Option<String>,
    /// The bug, if its cause was tested.
    #[serde(
        default,
        rename = "cause",
        with = "as_cause",
        skip_serializing_if = "Option::is_none"
    )]
    pub bug: Option<BugKey>,
    /// The worst missed write of the runs, if a worse bug can have the same identity.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) severity: Option<Severity>,
    /// The ids under which the sweep listed the runs, and those that release 75e0ba9b gave them.
    #[serde(default, rename = "bugs", skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) ids: BTreeSet<String>,
    /// The needs of the run that was tested most fully. They are stored in `cause`.
    #[serde(skip)]
    pub(super) needs: BTreeSet<String>,
    /// The results of the experiments, as a report prints them.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub explanation: String,
    /// The bug into which the sweep has merged these runs.
    #[serde(default, with = "as_cause", skip_serializing_if = "Option::is_none")]
    pub(super) merged_into: Option<BugKey>,
    /// The bug of the same runs, if this failure is known only as its consequence.
    #[serde(default, with = "as_cause", skip_serializing_if = "Option::is_none")]
    pub(super) follows: Option<BugKey>,
    /// True if the runs were not tested, but lack a fault that each bug with their symptom needs.
    #[serde(
        default,
        rename = "distinct",
        skip_serializing_if = "std::ops::Not::not"
    )]
    pub is_distinct: bool,
    /// The number of the failed runs that repeat a seed with a bug masked.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub(super) masked: u64,
    /// True if the sweep's report has this run as the example of its bug.
    #[serde(
        default,
        rename = "example",
        skip_serializing_if = "std::ops::Not::not"
    )]
    pub(super) is_example: bool,
    /// True if the saved run is filed under another violation.
    #[serde(
        default,
        rename = "secondary",
        skip_serializing_if = "std::ops::Not::not"
    )]
    pub is_secondary: bool,
    /// The directory, within the saved run, of the reduced run that reports show.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reduced_run: Option<String>,
    /// The reason of that run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reduced_why: Option<String>,
    /// The fingerprints of the runs' findings that have no entry in the report, and that the entry
    /// for their bug does not cover.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) consequences: BTreeSet<String>,
    /// The description of the jump in the rate of a known failure.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub jump: Option<String>,
    /// The command that reproduces the failure. It is stored in the list `commands`.
    #[serde(skip)]
    pub(super) command: Option<CommandLine>,
    /// The issue, if all runs are known. It is stored in the list `issues`.
    #[serde(skip)]
    pub(super) issue: Option<KnownIssue>,
    /// True if the failure was already known when the nightly run was added.
    #[serde(skip)]
    pub(super) was_known: bool,
}

impl NightlyFailure {
    /// Returns the seed by which the lists `commands` and `issues` refer to this failure. Only tested
    /// bugs need one, because only they can share a scenario and a fingerprint.
    pub(super) fn distinguishing_seed(&self) -> Option<String> {
        self.bug.is_some().then(|| self.seed.clone())
    }

    /// Returns the fingerprints of all runs, that of the example first.
    pub(super) fn fingerprints(&self) -> impl Iterator<Item = &String> {
        [&self.fingerprint]
            .into_iter()
            .chain(&self.other_fingerprints)
    }

    /// Returns whether `name` is an id of these runs, or covers one of their fingerprints.
    pub(super) fn is_named(&self, name: &str) -> bool {
        self.ids.contains(name) || self.fingerprints().any(|own| covers(name, own))
    }

    /// Returns whether these runs were not tested, and show themselves as `bug` does.
    pub(super) fn looks_like(&self, bug: &BugKey) -> bool {
        let untested = BugKey {
            manifestation: bug.manifestation.clone(),
            signature: None,
        };
        self.bug.is_none() && self.ids.contains(&untested.id())
    }

    /// Takes account of the severity of a further run.
    pub(super) fn note_severity(&mut self, severity: Option<Severity>) {
        if self.bug.as_ref().is_some_and(BugKey::may_include_worse) {
            self.severity = self.severity.max(severity);
        }
    }

    /// Adopts what a later line of the same nightly run, which has `failures`, says about this one.
    pub(super) fn update(&mut self, failures: &[NightlyFailure]) {
        let later = failures
            .iter()
            .filter(|other| other.scenario == self.scenario && other.seed == self.seed)
            .filter(|other| other.fingerprint == self.fingerprint)
            .min_by_key(|other| other.bug != self.bug);
        let Some(later) = later else {
            return;
        };
        let earlier = std::mem::replace(self, later.clone());
        self.file = earlier.file;
        self.count = earlier.count;
        self.why = earlier.why;
        self.kept = earlier.kept;
        self.command = self.command.take().or(earlier.command);
        self.issue = self.issue.take().or(earlier.issue);
        self.was_known |= earlier.was_known;
    }
}

/// Deserializes the failures of a nightly run. One whose further keys cannot be read, as when it has a
/// kind of cause that this release does not know, counts as untested.
pub(super) fn read_failures<'de, D: Deserializer<'de>>(
    from: D,
) -> Result<Vec<NightlyFailure>, D::Error> {
    const BASIC_KEYS: [&str; 7] = [
        "scenario",
        "file",
        "fingerprint",
        "count",
        "seed",
        "why",
        "kept",
    ];
    let read = |mut object: Map<String, Value>| {
        NightlyFailure::deserialize(Value::Object(object.clone())).or_else(|_| {
            object.retain(|key, _| BASIC_KEYS.contains(&key.as_str()));
            NightlyFailure::deserialize(Value::Object(object)).map_err(D::Error::custom)
        })
    };
    Vec::deserialize(from)?.into_iter().map(read).collect()
}
