//! The names that release 0c36d01e gave the failure of a program, or a guilty step. Stored known
//! failures and regressions have those, and each stands for all the failures that it included.

use super::RunFinding;
use serde::{Deserialize, Serialize};
use squall_judge::Finding;

/// The parts of a [`RunFinding`] that the release derived in another way.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct FormerName {
    fingerprint: String,
    /// The kind of violation, if it was another one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    kind: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    stable_name: Option<String>,
    /// The text that the `witness` of a known failure may quote.
    pub(super) summary: String,
}

impl FormerName {
    pub(super) fn all_of(checker: &str, finding: &Finding) -> Vec<FormerName> {
        let name = |former: Finding| {
            let found = RunFinding::of(checker, &former);
            FormerName {
                summary: format!("{}\n{}", found.summary, found.reason()),
                fingerprint: found.fingerprint,
                kind: Some(found.kind).filter(|kind| kind != finding.kind),
                stable_name: found.stable_name,
            }
        };
        finding.former_findings().map(name).collect()
    }
}

impl RunFinding {
    /// Returns the fingerprints under which a stored file may name this finding, the current one first.
    pub(crate) fn fingerprints(&self) -> impl Iterator<Item = &str> {
        let former = self.former.iter().map(|former| former.fingerprint.as_str());
        [self.fingerprint.as_str()].into_iter().chain(former)
    }

    /// Returns this finding under each of its former names.
    pub fn former_findings(&self) -> impl Iterator<Item = RunFinding> {
        self.former.iter().map(|former| RunFinding {
            fingerprint: former.fingerprint.clone(),
            kind: former.kind.as_ref().unwrap_or(&self.kind).clone(),
            stable_name: former.stable_name.clone(),
            former: Vec::new(),
            ..self.clone()
        })
    }
}
