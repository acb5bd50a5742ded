//! The description of one run: its system, and the fingerprints of its findings.

use crate::{BinaryDetails, Record, cause};
use squall_judge::{Verdict, internal::Finding};

pub use crate::{
    binaries::system_label,
    cause::{cause_of, fingerprint_of},
};

/// Makes the reports that use `details` name this system. See [`system_label`].
pub fn set_system(details: &mut BinaryDetails, system: &str, system_file: Option<&str>) {
    details.system = Some((system.to_string(), system_file.map(str::to_string)));
}

/// Returns the fingerprint of a run with these verdicts and their
/// [`findings`](squall_judge::internal::findings), or `None` if it is valid.
pub fn run_fingerprint(
    verdicts: &[(&'static str, Verdict)],
    findings: &[Finding],
) -> Option<String> {
    cause::of_run(crate::fingerprint(verdicts), verdicts, findings)
}

/// Adds a finding that follows the first one of its checker. Crashes with one cause count once.
pub fn add_later_finding(record: &mut Record, finding: &Finding) {
    let (mut key, summary) = (fingerprint_of(finding), &finding.witness.summary);
    if finding.subject.is_none() {
        // Known failures match only the checker and the kind, so the rest merely makes the key unique.
        key = format!("{key}/{}/{}", cause::of_summary(summary), record.reasons.len());
    }
    if key != record.fingerprint_of(finding.checker) {
        record.reasons.entry(key).or_insert_with(|| summary.clone());
    }
}
