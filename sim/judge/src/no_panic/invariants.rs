//! The `invariants` rule: the values that nodes report satisfy the `invariants` of the system file.

use super::rule::Rule;

const KINDS: &[(&str, &str)] = &[(
    "invariant",
    "The values that nodes report must satisfy the system file's `invariants`.",
)];

pub(super) const RULE: Rule = Rule {
    row: "invariants",
    kinds: KINDS,
    undecided_after: None,
    applies: |evidence| evidence.has_invariants,
    find: |evidence, found| found.extend(evidence.among(KINDS).map(|it| (it.index, it.finding()))),
};
