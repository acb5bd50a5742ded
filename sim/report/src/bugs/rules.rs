//! Ranks checkers by what their violations reveal about a bug. Records name a checker only by its name,
//! and are read without its pack.

use super::Place;

/// The family of lost writes and stale reads.
pub(super) const MISSED_WRITE: &str = "missed-write";

/// The checker of Raft's own rules, whose violation is one step of the algorithm.
const RAFT: &str = "raft";

/// The checkers whose kinds of violation are each one narrow rule. Many faults can expose the same
/// breach of such a rule, so the rule identifies the bug better than they do.
const RULE_CHECKERS: [&str; 11] = [
    "greeting",
    "kv-api",
    "lease",
    "membership",
    "metadata",
    "mutual-exclusion",
    RAFT,
    "revisions",
    "sessions",
    "shards",
    "watch",
];

/// The checkers whose violation means that the service's own state is corrupt.
const STATE_CHECKERS: [&str; 3] = [RAFT, "replicas-equal", "shards"];

/// Returns whether a violation of `checker` means that the service did not serve, or was too slow.
pub(super) fn is_outage(checker: &str) -> bool {
    [
        "available",
        "liveness",
        "prompt",
        "quorum-writes",
        "quorum-progress",
    ]
    .contains(&checker)
}

impl Place {
    /// Returns whether the rule alone identifies a violation of `checker` whose symptom has this `family`.
    pub fn is_rule(checker: &str, family: Option<&str>) -> bool {
        family.is_none() && RULE_CHECKERS.contains(&checker)
    }

    /// Returns whether a local read can explain a violation of `checker` whose symptom has this `family`.
    pub fn may_be_local(checker: &str, family: Option<&str>) -> bool {
        family.map_or(checker == "linearizable", |it| it == MISSED_WRITE)
    }

    /// Returns whether one step of one node breaks a rule of `checker`.
    pub fn is_step(checker: &str) -> bool {
        checker == RAFT
    }

    /// Returns whether anything can go wrong after a violation of `checker`.
    pub fn is_corruption(checker: &str) -> bool {
        STATE_CHECKERS.contains(&checker)
    }
}
