//! Decides which violations of one run are signs of separate bugs.
//!
//! These count as consequences:
//!
//! * anything that follows a violation which shows that the service's state is corrupt;
//! * an outage in a run with such a violation or with a program's failure, and a second outage;
//! * a second wrong result, unless the two have symptoms of different families, or a broken rule
//!   precedes the corruption;
//! * a violation that needs the loss of the same files as another.

use super::{Place, rules::is_outage};
use crate::{
    cause::{NO_PANIC, is_named_property},
    result::{FindingClass, KNOWN_FAILURES, RunFinding, RunResult},
};

/// Returns whether `finding` counts as a consequence of the violation `origin` in the same run.
fn follows(finding: &RunFinding, origin: &RunFinding) -> bool {
    let is_violation = |it: &RunFinding| it.class == FindingClass::Violation;
    let is_later = match finding.class {
        FindingClass::Violation => origin.at_s.is_some() && finding.at_s >= origin.at_s,
        FindingClass::Undecided => true,
        FindingClass::EmptyRun | FindingClass::EarlyFaults | FindingClass::NoVerdict => false,
    };
    let is_corrupt = is_violation(origin) && Place::is_corruption(&origin.checker);
    // A checker reports one violation first, under which runs are filed. It need not be the earliest.
    let is_sibling = origin.is_rule() && !origin.is_later && finding.checker == origin.checker;
    (is_corrupt && is_later) || (is_sibling && finding.is_rule())
}

/// Returns whether the violation `origin` of another checker accounts for the violation `finding`.
pub(super) fn explains(origin: &RunFinding, finding: &RunFinding) -> bool {
    let can_stop_service = origin.checker == NO_PANIC || Place::is_corruption(&origin.checker);
    origin.checker != finding.checker
        && (follows(finding, origin) || (can_stop_service && is_outage(&finding.checker)))
}

/// Returns whether two violations of a run probably show one defect.
fn are_alike(a: &RunFinding, b: &RunFinding) -> bool {
    let sites = |it: &RunFinding| it.bug().signature.unwrap_or_default().lost_sites();
    let is_wrong_result = |it: &RunFinding| {
        ![NO_PANIC, squall_judge::NEVER].contains(&&*it.checker) && !is_outage(&it.checker)
    };
    let has_no_symptom = a.family().is_none() || b.family().is_none();
    // A broken step is reported when it happens, so it cannot have caused an earlier result.
    let precedes_step = |result: &RunFinding, step: &RunFinding| {
        Place::is_step(&step.checker)
            && result.checker != step.checker
            && result.is_rule()
            && result.at_s.is_some()
            && result.at_s < step.at_s
    };
    let are_apart = precedes_step(a, b) || precedes_step(b, a);
    a.manifestation() == b.manifestation()
        || (is_outage(&a.checker) && is_outage(&b.checker))
        || (is_wrong_result(a) && is_wrong_result(b) && has_no_symptom && !are_apart)
        || (!sites(a).is_empty() && sites(a) == sites(b))
}

impl RunFinding {
    /// Returns whether `origin`, a violation of the same run, is of a kind and at a time that can
    /// lead to this finding.
    pub fn may_follow(&self, origin: &RunFinding) -> bool {
        follows(self, origin)
    }

    /// Returns whether this violation may disappear together with `origin`, another one of its run.
    pub fn may_result_from(&self, origin: &RunFinding) -> bool {
        let is_unexplained = self.bug().signature.is_none() || self.is_rule();
        explains(origin, self)
            || follows(self, origin)
            || are_alike(origin, self)
            || (is_unexplained && self.at_s >= origin.at_s)
    }
}

impl RunResult {
    /// Returns the main violation, the first of each checker, and each failed assertion or invariant.
    /// Other later violations repeat the first.
    pub fn distinct_violations(&self) -> impl Iterator<Item = &RunFinding> {
        let is_distinct =
            |it: &&RunFinding| !it.is_later || is_named_property(&it.checker, &it.kind);
        let others = self.violations().skip(1).filter(is_distinct);
        self.violations().take(1).chain(others)
    }

    /// Returns the violations besides the main one that no other accounts for.
    pub(crate) fn independent_violations(&self) -> Vec<&RunFinding> {
        let mut listed = Vec::from_iter(self.violations().take(1));
        // No fingerprint distinguishes a later symptom of another family, so it needs its own entry.
        let distinct = Vec::from_iter(self.distinct_violations());
        let has_other_family = |later: &&RunFinding| {
            distinct.iter().any(|first| {
                let families = first.family().zip(later.family());
                first.fingerprint == later.fingerprint && families.is_some_and(|(a, b)| a != b)
            })
        };
        let later = self.violations().filter(has_other_family);
        let candidates = distinct.iter().copied().skip(1).chain(later);
        for finding in candidates.filter(|_| self.filed_violation().is_some()) {
            if !self.violations().any(|it| explains(it, finding))
                && !listed.iter().any(|it| are_alike(it, finding))
            {
                listed.push(finding);
            }
        }
        listed.into_iter().skip(1).collect()
    }

    /// Returns a copy of the result for each independent violation, filed under that violation.
    pub(crate) fn refiled(&self) -> Vec<RunResult> {
        let refile = |finding: &RunFinding| {
            let mut copy = self.clone();
            copy.notes.remove(KNOWN_FAILURES);
            copy.file_under(finding.clone());
            copy
        };
        self.independent_violations()
            .into_iter()
            .map(refile)
            .collect()
    }
}
