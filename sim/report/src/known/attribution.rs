//! Attributes each finding of a run to the bugs that experiments have shown to cause it.

use crate::{
    bugs::{BugKey, Place},
    result::{FindingClass, RunFinding, RunResult},
};
use squall_collections::Collect;
use std::collections::{BTreeMap, BTreeSet};

/// A finding, and the tested bugs that explain it.
pub(super) struct Attributed {
    pub(super) finding: RunFinding,
    pub(super) bugs: BTreeSet<BugKey>,
}

/// The violations that count as consequences of an earlier one.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Consequences {
    /// All that [may follow](RunFinding::may_follow) from it.
    Possible,
    /// Those of them that [reruns](crate::Cause::consequences) have tied to it.
    Tested,
}

/// Returns the findings of a run that no experiment has attributed to a bug, or can attribute to one
/// once it is known.
pub(crate) fn unexplained(result: &RunResult) -> Vec<RunFinding> {
    let all = attribute(result.findings.clone(), Consequences::Possible).into_iter();
    let is_alone = |it: &Attributed| {
        it.finding.cause.is_none() && it.bugs.iter().all(|bug| *bug == it.finding.bug())
    };
    let is_open = |it: &Attributed| it.bugs.is_empty() || is_alone(it);
    all.filter(is_open).map(|it| it.finding).collect()
}

/// Returns whether `bug` is that of a test which is not the one that failed in `finding`.
fn is_other_test(finding: &RunFinding, bug: &BugKey) -> bool {
    let mut places = bug.signature.iter().flat_map(|it| &it.place);
    places.any(|it| matches!(it, Place::Test(name) if finding.test.as_ref() != Some(name)))
}

/// Attributes the findings of one run. Besides its own bug, a violation has that of another one if:
///
/// * It was not tested itself, and shows itself in the same way. The experiments removed both.
/// * The same lost file changes cause both.
/// * It is among the `consequences` of that one.
pub(super) fn attribute(findings: Vec<RunFinding>, consequences: Consequences) -> Vec<Attributed> {
    // Each identified bug, with the fingerprints under which checkers report its manifestation.
    let with_fingerprints = |bug: BugKey| {
        let same = findings.iter().filter(|it| it.resembles(&bug));
        let fingerprints = same.map(|it| it.fingerprint.clone()).collect_set();
        (bug, fingerprints)
    };
    let identified = findings
        .iter()
        .flat_map(RunFinding::identities)
        .collect_set();
    let all = Vec::from_iter(identified.into_iter().map(with_fingerprints));
    // The first violation of each bug stands for all of them.
    let mut origins = BTreeMap::new();
    for finding in &findings {
        let bug = finding.bug();
        if bug.signature.is_some() && !bug.is_former() {
            origins.entry(bug).or_insert_with(|| finding.clone());
        }
    }
    let attributed = |finding: RunFinding| {
        let own = Vec::from_iter(finding.identities());
        let is_tested = finding.cause.is_some() && !own.is_empty();
        let explains = |(bug, fingerprints): &&(BugKey, BTreeSet<String>)| {
            let loses_data = bug.signature.iter().any(|it| !it.lost_sites().is_empty());
            if is_tested {
                own.iter()
                    .any(|own| own == bug || (loses_data && own.signature == bug.signature))
            } else if finding.class != FindingClass::Violation || is_other_test(&finding, bug) {
                false
            } else if finding.is_later && finding.symptom.is_none() {
                // After a checker's first violation, a symptom often cannot be proved.
                fingerprints.contains(&finding.fingerprint)
            } else {
                finding.resembles(bug)
            }
        };
        let bugs = all.iter().filter(explains).map(|(bug, _)| bug.clone());
        let is_origin = |origin: &&RunFinding| {
            let mut tested = origin
                .cause
                .iter()
                .flat_map(|cause| &cause.consequences)
                .flatten();
            finding.may_follow(origin)
                && (consequences == Consequences::Possible
                    || finding.class != FindingClass::Violation
                    || tested.any(|manifestation| manifestation == finding.manifestation()))
        };
        let followed = origins
            .values()
            .filter(is_origin)
            .flat_map(RunFinding::identities);
        let bugs = bugs.chain(followed).collect();
        Attributed { finding, bugs }
    };
    findings.into_iter().map(attributed).collect()
}
