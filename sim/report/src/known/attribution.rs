//! Attributes each finding of a run to the bugs that experiments have shown to cause it.

use crate::{
    bugs::BugKey,
    result::{FindingClass, RunFinding, RunResult},
};
use squall_collections::internal::Collect;
use std::collections::BTreeSet;

/// A finding, and the tested bugs that explain it.
pub(super) struct Attributed {
    pub(super) finding: RunFinding,
    pub(super) bugs: BTreeSet<BugKey>,
}

/// Returns the findings of a run that no tested bug explains.
pub(crate) fn unexplained(result: &RunResult) -> Vec<RunFinding> {
    let all = attribute(result.findings.clone()).into_iter();
    all.filter(|it| it.bugs.is_empty())
        .map(|it| it.finding)
        .collect()
}

/// Attributes the findings of one run. Besides its own bug, a violation has that of another one if:
///
/// * It was not tested itself, and shows itself in the same way. The experiments removed both.
/// * The same lost file changes cause both.
pub(super) fn attribute(findings: Vec<RunFinding>) -> Vec<Attributed> {
    let tested = |finding: &RunFinding| Some(finding.bug()).filter(|it| it.signature.is_some());
    // Each tested bug, with the fingerprints under which checkers report its manifestation.
    let with_fingerprints = |bug: BugKey| {
        let same = (findings.iter()).filter(|it| it.manifestation() == bug.manifestation);
        let fingerprints = same.map(|it| it.fingerprint.clone()).collect_set();
        (bug, fingerprints)
    };
    let all = Vec::from_iter(findings.iter().filter_map(tested).map(with_fingerprints));
    let attributed = |finding: RunFinding| {
        let own = tested(&finding);
        let explains = |(bug, fingerprints): &&(BugKey, BTreeSet<String>)| match &own {
            Some(own) => {
                let has_files = own.signature.iter().any(|it| !it.files.is_empty());
                own == bug || (has_files && own.signature == bug.signature)
            }
            None if finding.class != FindingClass::Violation => false,
            // After a checker's first violation, a symptom often cannot be proved.
            None if finding.is_later && finding.symptom.is_none() => {
                fingerprints.contains(&finding.fingerprint)
            }
            None => finding.manifestation() == bug.manifestation,
        };
        let bugs = all.iter().filter(explains).map(|(bug, _)| bug.clone());
        let bugs = bugs.collect();
        Attributed { finding, bugs }
    };
    findings.into_iter().map(attributed).collect()
}
