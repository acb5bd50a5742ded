//! Finds the [`Severity`] of a run's missed writes.

use super::severity::Severity;
use crate::result::{RunFinding, RunResult};
use squall_judge::SymptomKind;

impl RunFinding {
    /// Returns the severity of a missed write, as a rerun or else its symptom shows it.
    pub fn severity(&self) -> Option<Severity> {
        let own = match self.symptom.as_ref()?.kind {
            SymptomKind::StaleRead | SymptomKind::StaleOrLost => Severity::StaleRead,
            SymptomKind::UndoneWrite => Severity::UndoneWrite,
            SymptomKind::LostWrite => Severity::LostWrite,
            _ => return None,
        };
        self.tested_severity().or(Some(own))
    }

    fn tested_severity(&self) -> Option<Severity> {
        self.cause.as_ref()?.severity
    }
}

impl RunResult {
    /// Returns the severity of the run's worst missed write.
    pub(crate) fn severity(&self) -> Option<Severity> {
        let all = self.violations();
        all.filter_map(|finding| self.severity_of(finding)).max()
    }

    /// Returns the severity of one of the run's findings. A rerun decides for all of them.
    pub(crate) fn severity_of(&self, finding: &RunFinding) -> Option<Severity> {
        let own = finding.severity()?;
        let tested = self.violations().filter_map(RunFinding::tested_severity);
        tested.max().or(Some(own))
    }
}
