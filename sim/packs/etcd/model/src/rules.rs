//! One-sentence descriptions of the rules that this pack's checkers enforce.

use squall_judge::stored::current_kind;

/// One `CHECKER/KIND: RULE` per line. `docs/reference/violations.md` is generated from this file.
const RULES: &str = include_str!("rules.txt");

/// Returns a sentence that states the rule broken by a violation of type `kind` from `checker`.
/// Returns `None` if that checker has no such kind of violation.
pub fn rule(checker: &str, kind: &str) -> Option<&'static str> {
    let key = format!("{checker}/{}: ", current_kind(checker, kind));
    RULES.lines().find_map(|line| line.strip_prefix(&key))
}
