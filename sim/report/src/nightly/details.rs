//! The facts about a failure of a nightly run that the released types have no field for.

use super::KnownIssue;
use crate::{
    CommandLine,
    bugs::{BugKey, Signature},
};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The stored form of a tested bug.
#[derive(Serialize, Deserialize)]
struct StoredCause {
    manifestation: String,
    #[serde(flatten)]
    signature: Signature,
}

/// A serde adapter that stores a tested bug like the `cause` of a known failure.
pub(super) mod as_cause {
    use super::{BugKey, Signature, StoredCause};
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
        Ok(stored.map(|it| BugKey {
            manifestation: squall_judge::current_fingerprint(&it.manifestation).to_string(),
            // Beside a place, the needs and the files only describe the bug.
            signature: Some(match it.signature.place.is_empty() {
                true => it.signature,
                false => Signature::at(it.signature.place),
            }),
        }))
    }
}

fn is_zero(count: &u64) -> bool {
    *count == 0
}

/// Further keys of an element of `found`. Earlier releases stored none of them.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct FailureDetails {
    /// The bug, if its cause was tested.
    #[serde(
        rename = "cause",
        with = "as_cause",
        skip_serializing_if = "Option::is_none"
    )]
    pub bug: Option<BugKey>,
    /// The ids under which the sweep listed the runs, and those that release 75e0ba9b gave them.
    #[serde(rename = "bugs", skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) ids: BTreeSet<String>,
    /// The needs of the run that was tested most fully. They are stored in `cause`.
    #[serde(skip)]
    pub(super) needs: BTreeSet<String>,
    /// The results of the experiments, as a report prints them.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub explanation: String,
    /// The bug into which the sweep has merged these runs.
    #[serde(with = "as_cause", skip_serializing_if = "Option::is_none")]
    pub(super) merged_into: Option<BugKey>,
    /// The bug of the same runs, if this failure is known only as its consequence.
    #[serde(with = "as_cause", skip_serializing_if = "Option::is_none")]
    pub(super) follows: Option<BugKey>,
    /// True if the runs were not tested, but lack a fault that each bug with their symptom needs.
    #[serde(rename = "distinct", skip_serializing_if = "std::ops::Not::not")]
    pub is_distinct: bool,
    /// The number of the failed runs that repeat a seed with a bug masked.
    #[serde(skip_serializing_if = "is_zero")]
    pub(super) masked: u64,
    /// True if the sweep's report has this run as the example of its bug.
    #[serde(rename = "example", skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_example: bool,
    /// True if the saved run is filed under another violation.
    #[serde(rename = "secondary", skip_serializing_if = "std::ops::Not::not")]
    pub is_secondary: bool,
    /// The directory, within the saved run, of the reduced run that reports show.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reduced_run: Option<String>,
    /// The reason of that run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reduced_why: Option<String>,
    /// The fingerprints of the findings that followed a tested bug, and that it does not cover.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) consequences: BTreeSet<String>,
    /// The description of the jump in the rate of a known failure.
    #[serde(skip_serializing_if = "Option::is_none")]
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
