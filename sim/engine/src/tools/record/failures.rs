//! Describes the failures of a recording, and compares them with the known ones.

use super::{Recording, RecordingReport};
use crate::{Error, Exit, guard::known::KnownSources};
use squall_history::EntryKind;
use squall_judge::Verdict;
use squall_report::{KnownFailures, Record, RunStatus};
use squall_scenario::Plan;

/// Reads the lists of known failures.
pub fn known_failures(sources: &KnownSources) -> Result<KnownFailures, Error> {
    sources.load(vec![])
}

/// Returns whether the recording of `plan` has violations, all of which are known.
pub fn is_known(plan: &Plan, report: &RecordingReport, known: &KnownFailures) -> bool {
    let seed = plan.seed.as_deref().unwrap_or_default();
    let mut record = Record::without_verdict(&plan.name, seed, RunStatus::Invalid, String::new());
    record.fingerprint = squall_report::fingerprint(&report.verdicts);
    record.reasons.clear();
    for (checker, verdict) in &report.verdicts {
        record
            .checkers
            .insert(checker.to_string(), verdict.as_str().to_string());
        let reason = match verdict {
            Verdict::Valid => continue,
            Verdict::Unknown(reason) => reason,
            Verdict::Invalid(witness) => {
                let kind = format!("{checker}/{}", witness.kind);
                record.broken.insert(kind, witness.at.as_secs_f64());
                &witness.summary
            }
        };
        record.reasons.insert(checker.to_string(), reason.clone());
    }
    report.exit() == Exit::Violation && known.covers(&record)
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
