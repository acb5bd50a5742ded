//! Names the family of a symptom before a run has a result.

use crate::result::RunFinding;
use squall_judge::internal::Finding;

impl RunFinding {
    /// Returns the [manifestation](Self::manifestation), if it is a family of symptoms.
    pub fn family(&self) -> Option<&str> {
        Some(self.manifestation()).filter(|it| *it != self.fingerprint)
    }
}

/// Like [`RunFinding::family`], for a checker's finding.
pub fn family_of(finding: &Finding) -> Option<String> {
    let finding = RunFinding::of(finding.checker, finding);
    finding.family().map(str::to_string)
}
