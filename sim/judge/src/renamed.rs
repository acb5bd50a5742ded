//! Translates between the current names of violations and those that JSON and JUnit have always had.
//!
//! The table is not in a pack, because commands such as `merge` read fingerprints without one.

use std::borrow::Cow;

/// The checker, the former name and the current name of each renamed kind of violation.
pub const RENAMED_KINDS: &[(&str, &str, &str)] = &[
    ("greeting", "not-by-name", "wrong-greeting"),
    ("lease", "left-too-little", "remaining-ttl-too-low"),
    ("lease", "left-too-much", "remaining-ttl-too-high"),
    ("lease", "never-ends", "never-expires"),
    ("lease", "not-at-once", "non-atomic-deletion"),
    (
        "linearizable",
        "two-writes-of-one-revision",
        "duplicate-revision",
    ),
    ("linearizable", "wrong-past", "wrong-historical-read"),
    ("membership", "came-back", "removed-member-listed"),
    ("mutual-exclusion", "held-too-late", "stale-token-granted"),
    (
        "mutual-exclusion",
        "held-without-place",
        "missing-queue-entry",
    ),
    ("mutual-exclusion", "left-behind", "leaked-queue-entry"),
    ("mutual-exclusion", "lost-place", "lost-queue-entry"),
    ("mutual-exclusion", "lost-work", "lost-holder-write"),
    ("mutual-exclusion", "returns", "token-reused"),
    ("mutual-exclusion", "stale-work", "stale-token-write"),
    ("raft", "one-vote-a-term", "double-vote"),
    ("revisions", "one-request-a-revision", "duplicate-revision"),
    ("revisions", "one-revision-a-request", "revision-mismatch"),
    ("sessions", "answered-otherwise", "retry-response-differs"),
    ("sessions", "done-twice", "applied-twice"),
    ("shards", "not-refused", "cross-shard-accepted"),
    ("shards", "not-whole", "changed-in-transit"),
    ("shards", "nowhere", "lost-shard"),
    ("watch", "ahead-of-itself", "event-newer-than-header"),
    ("watch", "ended-for-nothing", "spurious-cancel"),
    ("watch", "left-out", "missed-event"),
    ("watch", "overtaken", "event-after-progress"),
    ("watch", "progress-goes-back", "progress-regressed"),
    ("watch", "told-after-the-end", "response-after-cancel"),
    ("watch", "told-before-created", "event-before-created"),
    ("watch", "without-before", "missing-prev-kv"),
    ("watch", "wrong-before", "wrong-prev-kv"),
];

/// Returns the current name of a kind of violation that `checker` reports.
pub fn current_kind<'k>(checker: &str, kind: &'k str) -> &'k str {
    let mut renamed = RENAMED_KINDS.iter();
    let found = renamed.find(|(owner, former, _)| (*owner, *former) == (checker, kind));
    found.map_or(kind, |(.., current)| current)
}

/// Returns `CHECKER/KIND` or `CHECKER/KIND/CAUSE` with the current name of the kind. Any other text
/// is returned unchanged.
pub fn current_fingerprint(stored: &str) -> Cow<'_, str> {
    rename(stored, current_kind)
}

/// The inverse of [`current_kind`].
pub fn former_kind<'k>(checker: &str, kind: &'k str) -> &'k str {
    let mut renamed = RENAMED_KINDS.iter();
    let found = renamed.find(|(owner, _, current)| (*owner, *current) == (checker, kind));
    found.map_or(kind, |(_, former, _)| former)
}

/// The inverse of [`current_fingerprint`].
pub fn former_fingerprint(current: &str) -> Cow<'_, str> {
    rename(current, former_kind)
}

fn rename<'f>(fingerprint: &'f str, name_of: fn(&str, &'f str) -> &'f str) -> Cow<'f, str> {
    let (checker, rest) = fingerprint.split_once('/').unwrap_or_default();
    let (kind, cause) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
    match name_of(checker, kind) {
        name if name == kind => fingerprint.into(),
        name => format!("{checker}/{name}{cause}").into(),
    }
}
