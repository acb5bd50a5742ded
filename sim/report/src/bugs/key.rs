//! Decides which failed runs have the same bug.

use super::{Extent, Signature};
use crate::result::{RunFinding, RunResult};
use sha2::{Digest, Sha256};
use squall_judge::internal::SymptomKind;

/// The identity of a bug. It depends on one run only, so that merged shards have the same bugs as
/// one sweep.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct BugKey {
    /// See [`RunFinding::manifestation`].
    pub manifestation: String,
    /// The tested cause, or `None` for the runs whose cause is not known.
    pub signature: Option<Signature>,
}

impl BugKey {
    /// Returns a name that is the same in every sweep, such as `lost-write-3fa9c1`.
    pub fn id(&self) -> String {
        let name = self.manifestation.split('/').take(2).last();
        let all = serde_json::json!([self.manifestation, self.signature]);
        let hash = hex::encode(&Sha256::digest(all.to_string())[..3]);
        format!("{}-{hash}", name.unwrap_or_default())
    }
}

impl RunFinding {
    /// Returns the way in which a bug shows itself: a family of symptoms, which several checkers can
    /// find, or else the fingerprint.
    pub fn manifestation(&self) -> &str {
        match self.symptom.as_ref().map(|it| it.kind) {
            // The later operations decide which of these a history can prove.
            Some(SymptomKind::LostWrite | SymptomKind::StaleRead | SymptomKind::StaleOrLost) => {
                "missed-write"
            }
            Some(SymptomKind::FailedWrite) => "failed-write",
            Some(SymptomKind::AppliedTwice | SymptomKind::DeliveredTwice) => "duplicate",
            Some(SymptomKind::UnwrittenValue) => "unwritten-value",
            Some(SymptomKind::TwoHolders) => "two-holders",
            _ => &self.fingerprint,
        }
    }

    /// Returns the identity of the bug behind this finding.
    pub fn bug(&self) -> BugKey {
        let cause = self
            .cause
            .as_ref()
            .filter(|it| it.extent != Extent::Partial);
        BugKey {
            manifestation: self.manifestation().to_string(),
            signature: cause.map(|it| it.signature.clone()),
        }
    }
}

impl RunResult {
    /// Returns the identity of the bug under which a failed run is filed.
    pub fn bug(&self) -> BugKey {
        let unnamed = || BugKey {
            manifestation: self.group().to_string(),
            signature: None,
        };
        self.findings.first().map_or_else(unnamed, RunFinding::bug)
    }
}
