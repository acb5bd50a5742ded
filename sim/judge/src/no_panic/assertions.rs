//! The `assertions` rule: the assertions in the code of nodes and clients hold.

use super::rule::Rule;
use squall_history::IncidentKind;

const KINDS: &[(&str, &str)] = &[
    ("assertion", "The assertions in a program's code must hold."),
    (
        "client-assertion",
        "The assertions of a client program must hold.",
    ),
];

pub(super) const RULE: Rule = Rule {
    row: "assertions",
    kinds: KINDS,
    undecided_after: Some(IncidentKind::InvalidMessage),
    applies: |evidence| evidence.has_assertions,
    find: |evidence, found| found.extend(evidence.among(KINDS).map(|it| (it.index, it.finding()))),
};
