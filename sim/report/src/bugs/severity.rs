//! Ranks missed writes by their harm, so that a known failure does not cover a worse one.

use crate::result::{RunFinding, RunResult};
use serde::{Deserialize, Serialize};
use squall_judge::SymptomKind;

/// The harm that a missed write is shown to do, from the least to the most.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Severity {
    /// A read missed a write, and nothing shows that the write is gone.
    StaleRead,
    /// A write is gone that a client had read, but that was never acknowledged.
    UndoneWrite,
    /// An acknowledged write is gone.
    LostWrite,
}

impl Severity {
    /// Returns the name in a list of known failures, such as `stale-read`.
    pub fn name(self) -> &'static str {
        match self {
            Severity::StaleRead => "stale-read",
            Severity::UndoneWrite => "undone-write",
            Severity::LostWrite => "lost-write",
        }
    }

    /// Returns the severity with this [name](Severity::name).
    pub fn named(name: &str) -> Option<Severity> {
        let all = [
            Severity::StaleRead,
            Severity::UndoneWrite,
            Severity::LostWrite,
        ];
        all.into_iter().find(|severity| severity.name() == name)
    }
}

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
