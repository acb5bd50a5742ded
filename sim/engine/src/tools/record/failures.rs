//! Describes the failures of a recording, and compares them with the known ones.

use super::{Recording, RecordingReport};
use crate::{Error, Exit, guard::known::KnownSources};
use squall_history::EntryKind;
use squall_report::{KnownFailures, RunResult};
use squall_scenario::Plan;

/// Reads the lists of known failures.
pub fn known_failures(sources: &KnownSources) -> Result<KnownFailures, Error> {
    sources.load(vec![])
}

/// Returns whether the recording of `plan` has violations, all of which are known.
pub fn is_known(plan: &Plan, report: &RecordingReport, known: &KnownFailures) -> bool {
    let seed = plan.seed.as_deref().unwrap_or_default();
    let result = RunResult::of_verdicts(&plan.name, seed, &report.verdicts, &[]);
    report.exit() == Exit::Violation && result.is_known(known)
}

/// Returns the reason why the first unsuccessful operation did not succeed.
pub fn first_error(recording: &Recording) -> Option<String> {
    recording
        .history
        .iter()
        .find_map(|entry| match &entry.what {
            EntryKind::Fail { why, .. } | EntryKind::Info { why, .. } => Some(why.clone()),
            _ => None,
        })
}
