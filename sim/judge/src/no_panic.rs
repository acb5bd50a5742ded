//! The `no-panic` checker, which reports the failures of programs.
//!
//! Each [`Rule`] finds some kinds of failure, and has a row of its own in reports. Scenarios,
//! fingerprints and JSON name them all `no-panic`.

mod assertions;
mod crashes;
mod invariants;
mod lost_files;
mod requests;
mod rule;
#[cfg(test)]
mod rule_tests;
mod test_results;

use crate::{
    Checker, Verdict, Witness, finding::Finding, never, replicas_equal, sink::Sink,
    symptom::symptom_of,
};
use rule::{Evidence, Rule};
use squall_history::{Entry, EntryKind, Identity, IncidentKind, View, stage_at};

pub use rule::NO_PANIC;

/// The rules, in the order of their rows.
const RULES: &[Rule] = &[
    test_results::RULE,
    requests::RULE,
    assertions::RULE,
    invariants::RULE,
    crashes::RULE,
];

pub(crate) const CHECKER: Checker = Checker {
    name: NO_PANIC,
    client_side: false,
    prefix: true,
    about: "tests pass, assertions hold, no program crashes, and no node with a healthy disk \
            exits with an error",
    applies: &|view| {
        let mut entries = view.entries();
        entries
            .any(|(_, entry)| matches!(entry.what, EntryKind::Node { .. } | EntryKind::Notice(_)))
    },
    check: &|view| check(RULES, view),
};

/// Returns whether a run needs this checker even if its scenario lists only others.
pub(crate) fn is_required(view: &View<'_>) -> bool {
    let evidence = Evidence::of(view);
    evidence.has(IncidentKind::Assertion)
        || evidence.has(IncidentKind::Invariant)
        || evidence.doubt(RULES).is_some()
}

fn check(rules: &[Rule], view: &View<'_>) -> Verdict {
    let (evidence, sink) = (Evidence::of(view), Sink::of(view));
    match evidence.findings(rules).find(|it| !sink.push(it)) {
        Some(finding) => finding.into(),
        None => evidence
            .doubt(rules)
            .map_or(Verdict::Valid, Verdict::Unknown),
    }
}

/// Returns every failure of a program that is a violation. The first is the checker's verdict.
pub fn program_findings(history: &[Entry]) -> Vec<Finding> {
    Evidence::of(&View::new(history)).findings(RULES).collect()
}

/// Returns the finding behind a violation that `checker` reported for `history`.
///
/// If the history has no such failure, as when the caller has only verdicts, the identity is
/// recovered from the witness.
pub fn finding_of(checker: &'static str, witness: &Witness, history: &[Entry]) -> Finding {
    let plain = Finding::new(checker, witness.clone());
    if checker == replicas_equal::CHECKER.name {
        let subject = replicas_equal::subject(witness, history);
        return Finding { subject, ..plain };
    } else if checker == never::CHECKER.name {
        let subject = never::subject(witness, history);
        return Finding { subject, ..plain };
    } else if checker != NO_PANIC {
        let symptom = symptom_of(checker, witness, &stage_at(history, witness.at));
        return Finding { symptom, ..plain };
    }
    let mut all = program_findings(history).into_iter();
    all.find(|it| it.witness == *witness)
        .unwrap_or_else(|| plain.with_identity(Identity::from_stored_summary(&witness.summary)))
}

/// Returns the finding behind each violation among the `verdicts` on `history`.
pub fn findings(verdicts: &[(&'static str, Verdict)], history: &[Entry]) -> Vec<Finding> {
    let finding = |(checker, verdict): &(&'static str, Verdict)| match verdict {
        Verdict::Invalid(witness) => Some(finding_of(checker, witness, history)),
        Verdict::Valid | Verdict::Unknown(_) => None,
    };
    verdicts.iter().filter_map(finding).collect()
}

/// Returns the property that a `no-panic` finding of this `kind` violates.
pub fn rule_of(kind: &str) -> Option<&'static str> {
    RULES.iter().find_map(|rule| rule.statement(kind))
}

/// Returns the name of the row in which reports show a violation.
pub fn row_of<'c>(checker: &'c str, kind: &str) -> &'c str {
    match checker {
        NO_PANIC => owner(RULES, kind),
        _ => checker,
    }
}

fn owner(rules: &[Rule], kind: &str) -> &'static str {
    let found = rules.iter().find(|rule| rule.statement(kind).is_some());
    found.map_or(crashes::RULE.row, |rule| rule.row)
}

/// Returns `verdicts` with that of `no-panic` replaced by one for each rule that applies to `history`.
pub fn rows(
    verdicts: &[(&'static str, Verdict)],
    history: &[Entry],
) -> Vec<(&'static str, Verdict)> {
    let rows = |(name, verdict): &(&'static str, Verdict)| match *name {
        NO_PANIC => split(RULES, verdict, &View::new(history)),
        _ => vec![(*name, verdict.clone())],
    };
    verdicts.iter().flat_map(rows).collect()
}

/// Divides the checker's verdict among the rules. The worst of the results equals `whole`.
fn split(rules: &[Rule], whole: &Verdict, view: &View<'_>) -> Vec<(&'static str, Verdict)> {
    let evidence = Evidence::of(view);
    let row = |rule: &Rule| {
        let alone = std::slice::from_ref(rule);
        if let Verdict::Invalid(witness) = whole {
            if owner(rules, witness.kind) == rule.row {
                return Some(whole.clone());
            } else if let Some(finding) = evidence.findings(alone).next() {
                return Some(finding.into());
            }
        }
        Some(match (whole, evidence.doubt(alone)) {
            (Verdict::Unknown(_) | Verdict::Invalid(_), Some(doubt)) => Verdict::Unknown(doubt),
            _ if !(rule.applies)(&evidence) => return None,
            (Verdict::Valid, _) => Verdict::Valid,
            (Verdict::Unknown(_), _) if evidence.doubt(rules).is_none() => whole.clone(),
            _ if view.is_complete() => Verdict::Valid,
            _ => Verdict::Unknown("the run did not reach its end".to_string()),
        })
    };
    let rows = rules.iter().filter_map(|rule| Some((rule.row, row(rule)?)));
    rows.collect()
}
