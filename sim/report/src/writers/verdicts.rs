//! The `verdicts` format: each checker's verdict and full witness, as pretty-printed JSON.

use super::{Format, SavedFiles, json::verdict_json};
use crate::{
    BinaryDetails, RunReport, cause, fingerprint, lost_operations::LostOperations,
    symptoms::Symptoms,
};
use serde_json::{Map, Value, json};
use squall_history::Entry;
use squall_judge::{Finding, Verdict, findings};

pub(super) const FORMAT: Format = Format {
    run: Some(|report, history| write(report, history, &BinaryDetails::default(), None)),
    saved_files: SavedFiles::As("verdict.json", "each checker's verdict, with its witness"),
    ..Format::new(
        "verdicts",
        "each checker's verdict with its witness, as JSON",
    )
};

/// The version of this format.
const VERSION: u64 = 1;

pub(super) fn write(
    report: &RunReport,
    history: &[Entry],
    details: &BinaryDetails,
    lost: Option<&LostOperations>,
) -> String {
    let findings = findings(&report.verdicts, history);
    let symptom = |it: &Finding| Some((it.checker.to_string(), it.symptom.clone()?));
    let symptoms: Symptoms = findings.iter().filter_map(symptom).collect();
    let entry = |(name, verdict): &(&str, Verdict)| {
        ((*name).to_string(), verdict_json(name, verdict, &symptoms))
    };
    let checkers: Map<String, Value> = report.verdicts.iter().map(entry).collect();
    let fingerprint = cause::of_run(fingerprint(&report.verdicts), &report.verdicts, &findings);
    let mut all = json!({
        "format": VERSION,
        "verdict": report.verdict().as_str(),
        "fingerprint": fingerprint,
        "standard_fingerprint": fingerprint,
        "checkers": checkers,
        "not_applicable": report.not_applicable,
    });
    if let Some(system) = details.system_name() {
        all["system"] = system.into();
    }
    if let Some(lost) = lost {
        all["lost_file_operations"] = json!(lost);
    }
    format!("{all:#}\n")
}
