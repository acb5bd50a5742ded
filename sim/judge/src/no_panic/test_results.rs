//! The `tests` rule: test programs, and a system file's commands and checks, pass.

use super::rule::{Evidence, Found, Rule};
use crate::no_workload::{CHECK_PASSED, TEST_PASSED};
use squall_history::{EntryKind, IncidentKind, OpEnd, Party, conclusion_of};

const KINDS: &[(&str, &str)] = &[
    ("failed-test", "A test program must exit with code 0."),
    (
        "hung-test",
        "A test program must finish within its time limit.",
    ),
    (
        "failed-check",
        "The system file's checks must pass after recovery.",
    ),
    (
        "failed-command",
        "A command must exit with 0, unless an outage alone is enough to make it fail.",
    ),
];

pub(super) const RULE: Rule = Rule {
    row: "tests",
    kinds: KINDS,
    undecided_after: Some(IncidentKind::UnclearFailure),
    applies,
    find,
};

/// Tests that did not finish prove nothing. The `empty-run` verdict reports them.
fn applies(evidence: &Evidence<'_>) -> bool {
    let is_test = |what: &EntryKind| match what {
        EntryKind::Invoke { ask, .. } => ask.is_command(),
        EntryKind::Event { event, .. } => [TEST_PASSED, CHECK_PASSED].contains(event),
        _ => false,
    };
    !evidence.has(IncidentKind::Unfinished)
        && evidence.view.entries().any(|(_, it)| is_test(&it.what))
}

fn find(evidence: &Evidence<'_>, found: &mut Vec<Found>) {
    for failure in evidence.among(KINDS) {
        let mut finding = failure.finding();
        if let Some(conclusion) = conclusion_of(&failure.incident) {
            finding.witness.ops = vec![conclusion.op];
        } else if failure.incident.kind == IncidentKind::FailedCommand {
            let ops = evidence.view.ops().iter();
            let failed = ops.filter(|op| {
                Party::Client(op.client) == failure.host && op.end == OpEnd::Fail(failure.at)
            });
            finding.witness.ops = failed.map(|op| op.id).collect();
        }
        found.push((failure.index, finding));
    }
}
