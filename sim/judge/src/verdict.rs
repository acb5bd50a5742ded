//! The verdict of a checker: `valid`, `invalid` or `unknown`.

use squall_history::{Entry, NodeId, OpId, Party, SimTime};
use squall_linear::PartialLinearization;
use std::collections::BTreeSet;

/// The evidence that a history violates a property.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Witness {
    /// The kind of violation, such as `no-order`. The failure's fingerprint, which reports use to
    /// group similar failures, starts with the checker's name and this kind.
    pub kind: &'static str,
    /// A one-line description that includes the offending values.
    pub summary: String,
    /// Further lines of explanation.
    pub details: Vec<String>,
    /// The time at which the violation became certain.
    pub at: SimTime,
    /// The operations that demonstrate the violation, if any.
    pub ops: Vec<OpId>,
    /// The hosts that the violation concerns: each node that `summary` names, and any client that is
    /// involved without one of `ops`. Reports and the shrinker look at these hosts first.
    pub hosts: BTreeSet<Party>,
    /// For a linearizability violation, the partial linearizations that are consistent with every
    /// response before the violating one.
    pub surviving: Vec<PartialLinearization>,
    /// The step of one node that broke the rule, if the checker can identify it.
    pub blame: Option<Box<Blame>>,
}

/// The step with which a node broke a protocol.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Blame {
    /// The guilty node.
    pub node: NodeId,
    /// Its entry in the history. It is earlier than [`Witness::at`] if only later steps prove it wrong.
    pub step: Entry,
    /// The checker's first other violation after the step, if the history has one.
    pub damage: Option<Witness>,
}

impl Witness {
    /// Creates a witness without details or hosts.
    pub fn new(kind: &'static str, at: SimTime, ops: Vec<OpId>, summary: String) -> Witness {
        Witness {
            kind,
            summary,
            details: vec![],
            at,
            ops,
            hosts: BTreeSet::new(),
            surviving: vec![],
            blame: None,
        }
    }

    /// Returns the violation that followed the guilty step, if there is one.
    pub fn damage(&self) -> Option<&Witness> {
        self.blame.as_ref()?.damage.as_ref()
    }

    /// Adds to [`hosts`](Witness::hosts).
    #[must_use]
    pub fn with_hosts(mut self, hosts: impl IntoIterator<Item = Party>) -> Witness {
        self.hosts.extend(hosts);
        self
    }

    /// Adds nodes to [`hosts`](Witness::hosts).
    #[must_use]
    pub fn with_nodes(self, nodes: impl IntoIterator<Item = NodeId>) -> Witness {
        self.with_hosts(nodes.into_iter().map(Party::Node))
    }
}

impl From<Witness> for Verdict {
    fn from(witness: Witness) -> Verdict {
        Verdict::Invalid(Box::new(witness))
    }
}

/// The result of one checker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The property holds.
    Valid,
    /// The checker could not decide, for the given reason.
    Unknown(String),
    /// The property is violated.
    Invalid(Box<Witness>),
}

impl Verdict {
    /// Creates an `Invalid` verdict whose witness has no operations, hosts or details.
    pub fn invalid(kind: &'static str, at: SimTime, summary: String) -> Verdict {
        Witness::new(kind, at, vec![], summary).into()
    }

    /// Returns the verdict without its reason or witness.
    pub fn kind(&self) -> VerdictKind {
        match self {
            Verdict::Valid => VerdictKind::Valid,
            Verdict::Unknown(_) => VerdictKind::Unknown,
            Verdict::Invalid(_) => VerdictKind::Invalid,
        }
    }

    /// Returns `valid`, `unknown` or `invalid`.
    pub fn as_str(&self) -> &'static str {
        self.kind().as_str()
    }
}

/// A verdict without its reason or witness. Worse verdicts compare as greater.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum VerdictKind {
    /// Every checked property holds.
    Valid,
    /// At least one property could not be decided.
    Unknown,
    /// At least one property is violated.
    Invalid,
}

impl VerdictKind {
    /// Parses `valid`, `unknown` or `invalid`.
    pub fn from_name(word: &str) -> Option<VerdictKind> {
        [
            VerdictKind::Valid,
            VerdictKind::Unknown,
            VerdictKind::Invalid,
        ]
        .into_iter()
        .find(|judgement| judgement.as_str() == word)
    }

    /// Returns `valid`, `unknown` or `invalid`.
    pub fn as_str(self) -> &'static str {
        match self {
            VerdictKind::Valid => "valid",
            VerdictKind::Unknown => "unknown",
            VerdictKind::Invalid => "invalid",
        }
    }
}

impl std::fmt::Display for VerdictKind {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.as_str())
    }
}

/// Returns the worst of `verdicts`, or `Unknown` if there are none.
pub fn worst_verdict<'v>(verdicts: impl IntoIterator<Item = &'v Verdict>) -> VerdictKind {
    verdicts
        .into_iter()
        .map(Verdict::kind)
        .max()
        .unwrap_or(VerdictKind::Unknown)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn worst_verdict_wins_and_empty_is_unknown() {
        let (valid, unknown) = (Verdict::Valid, Verdict::Unknown("?".into()));
        let invalid = Verdict::invalid("x", SimTime(0), "y".into());
        assert_eq!(worst_verdict([&valid, &unknown]), VerdictKind::Unknown);
        assert_eq!(
            worst_verdict([&valid, &invalid, &unknown]),
            VerdictKind::Invalid
        );
        assert_eq!(worst_verdict([&valid, &valid]), VerdictKind::Valid);
        assert_eq!(worst_verdict([]), VerdictKind::Unknown);
    }
}
