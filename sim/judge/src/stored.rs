//! Reads what files store only as text: the former names of kinds of violation, and the hosts in
//! the messages of a history.
//!
//! The table is not in a pack, because commands such as `merge` read fingerprints without one.

use serde::{Deserialize, Deserializer};
use squall_history::{ClientId, NodeId, Party};
use std::{borrow::Cow, collections::BTreeMap};

/// A kind of violation that had another name in an earlier release.
#[derive(Clone, Copy, Debug)]
pub struct RenamedKind {
    /// The checker that reports it.
    pub checker: &'static str,
    /// The name that stored files may contain.
    pub former: &'static str,
    /// The name that the checker reports.
    pub current: &'static str,
}

const fn renamed(
    checker: &'static str,
    former: &'static str,
    current: &'static str,
) -> RenamedKind {
    RenamedKind {
        checker,
        former,
        current,
    }
}

/// Every renamed kind of violation.
pub const RENAMED_KINDS: &[RenamedKind] = &[
    renamed("greeting", "not-by-name", "wrong-greeting"),
    renamed("lease", "left-too-little", "remaining-ttl-too-low"),
    renamed("lease", "left-too-much", "remaining-ttl-too-high"),
    renamed("lease", "never-ends", "never-expires"),
    renamed("lease", "not-at-once", "non-atomic-deletion"),
    renamed(
        "linearizable",
        "two-writes-of-one-revision",
        "duplicate-revision",
    ),
    renamed("linearizable", "wrong-past", "wrong-historical-read"),
    renamed("membership", "came-back", "removed-member-listed"),
    renamed("mutual-exclusion", "held-too-late", "stale-token-granted"),
    renamed(
        "mutual-exclusion",
        "held-without-place",
        "missing-queue-entry",
    ),
    renamed("mutual-exclusion", "left-behind", "leaked-queue-entry"),
    renamed("mutual-exclusion", "lost-place", "lost-queue-entry"),
    renamed("mutual-exclusion", "lost-work", "lost-holder-write"),
    renamed("mutual-exclusion", "returns", "token-reused"),
    renamed("mutual-exclusion", "stale-work", "stale-token-write"),
    renamed("raft", "one-vote-a-term", "double-vote"),
    renamed("revisions", "one-request-a-revision", "duplicate-revision"),
    renamed("revisions", "one-revision-a-request", "revision-mismatch"),
    renamed("sessions", "answered-otherwise", "retry-response-differs"),
    renamed("sessions", "done-twice", "applied-twice"),
    renamed("shards", "not-refused", "cross-shard-accepted"),
    renamed("shards", "not-whole", "changed-in-transit"),
    renamed("shards", "nowhere", "lost-shard"),
    renamed("watch", "ahead-of-itself", "event-newer-than-header"),
    renamed("watch", "ended-for-nothing", "spurious-cancel"),
    renamed("watch", "left-out", "missed-event"),
    renamed("watch", "overtaken", "event-after-progress"),
    renamed("watch", "progress-goes-back", "progress-regressed"),
    renamed("watch", "told-after-the-end", "response-after-cancel"),
    renamed("watch", "told-before-created", "event-before-created"),
    renamed("watch", "without-before", "missing-prev-kv"),
    renamed("watch", "wrong-before", "wrong-prev-kv"),
];

/// Returns the current name of a kind of violation that `checker` reports.
pub fn current_kind<'k>(checker: &str, kind: &'k str) -> &'k str {
    RENAMED_KINDS
        .iter()
        .find(|renamed| renamed.checker == checker && renamed.former == kind)
        .map_or(kind, |renamed| renamed.current)
}

/// Returns `CHECKER/KIND` or `CHECKER/KIND/CAUSE` with the current name of the kind. Any other text
/// is returned unchanged.
pub fn current_fingerprint(stored: &str) -> Cow<'_, str> {
    let (checker, rest) = stored.split_once('/').unwrap_or_default();
    let (kind, cause) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
    let current = current_kind(checker, kind);
    if current == kind {
        return stored.into();
    }
    format!("{checker}/{current}{cause}").into()
}

/// A value that holds fingerprints.
pub trait Fingerprints {
    /// Applies [`current_fingerprint`] to each one.
    fn with_current_names(self) -> Self;
}

impl Fingerprints for String {
    fn with_current_names(self) -> Self {
        current_fingerprint(&self).into_owned()
    }
}

impl Fingerprints for Option<String> {
    fn with_current_names(self) -> Self {
        self.map(Fingerprints::with_current_names)
    }
}

impl<V> Fingerprints for BTreeMap<String, V> {
    fn with_current_names(self) -> Self {
        self.into_iter()
            .map(|(key, value)| (key.with_current_names(), value))
            .collect()
    }
}

/// Deserializes a field that holds fingerprints, and gives them their current names. It is meant for
/// serde's `deserialize_with`.
pub fn read_fingerprints<'de, D, T>(input: D) -> Result<T, D::Error>
where
    D: Deserializer<'de>,
    T: Fingerprints + Deserialize<'de>,
{
    T::deserialize(input).map(Fingerprints::with_current_names)
}

/// Returns the hosts, such as `n2` and `c1`, that `message` names. Use it only for a message that a
/// history stores without typed hosts, such as a program's error.
pub fn hosts_in(message: &str) -> impl Iterator<Item = Party> {
    let words = message.split(|c: char| !c.is_ascii_alphanumeric());
    words.filter_map(|word| match word.split_at_checked(1)? {
        ("n", id) => Some(Party::Node(NodeId(id.parse().ok()?))),
        ("c", id) => Some(Party::Client(ClientId(id.parse().ok()?))),
        _ => None,
    })
}
