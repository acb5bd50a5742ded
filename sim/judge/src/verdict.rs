//! Three-valued verdicts.

use squall_history::{OpId, SimTime};
use squall_linear::Surviving;

/// The evidence that a history violates a property.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Witness {
    /// The kind of violation, such as `no-order`. A fingerprint starts with the checker's name and
    /// this kind.
    pub kind: &'static str,
    /// A one-line description that includes the offending values.
    pub summary: String,
    /// Further lines of explanation.
    pub details: Vec<String>,
    /// The time at which the violation became certain.
    pub at: SimTime,
    /// The operations that demonstrate the violation, if any.
    pub ops: Vec<OpId>,
    /// For a linearizability violation, the orders that explain every response except the last.
    pub surviving: Vec<Surviving>,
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
    /// Creates an `Invalid` verdict whose witness has no operations or details.
    pub fn invalid(kind: &'static str, at: SimTime, summary: String) -> Verdict {
        Verdict::Invalid(Box::new(Witness {
            kind,
            summary,
            details: vec![],
            at,
            ops: vec![],
            surviving: vec![],
        }))
    }

    /// Returns the verdict without its reason or witness.
    pub fn judgement(&self) -> Judgement {
        match self {
            Verdict::Valid => Judgement::Valid,
            Verdict::Unknown(_) => Judgement::Unknown,
            Verdict::Invalid(_) => Judgement::Invalid,
        }
    }

    /// Returns `valid`, `unknown` or `invalid`.
    pub fn word(&self) -> &'static str {
        self.judgement().word()
    }
}

/// A verdict without its reason or witness. Worse verdicts compare as greater.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Judgement {
    /// Every checked property holds.
    Valid,
    /// At least one property could not be decided.
    Unknown,
    /// At least one property is violated.
    Invalid,
}

impl Judgement {
    /// Parses `valid`, `unknown` or `invalid`.
    pub fn named(word: &str) -> Option<Judgement> {
        [Judgement::Valid, Judgement::Unknown, Judgement::Invalid]
            .into_iter()
            .find(|judgement| judgement.word() == word)
    }

    /// Returns `valid`, `unknown` or `invalid`.
    pub fn word(self) -> &'static str {
        match self {
            Judgement::Valid => "valid",
            Judgement::Unknown => "unknown",
            Judgement::Invalid => "invalid",
        }
    }
}

impl std::fmt::Display for Judgement {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.word())
    }
}

/// Returns the worst of `verdicts`, or `Unknown` if there are none.
pub fn merge<'v>(verdicts: impl IntoIterator<Item = &'v Verdict>) -> Judgement {
    verdicts
        .into_iter()
        .map(Verdict::judgement)
        .max()
        .unwrap_or(Judgement::Unknown)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn worst_verdict_wins_and_empty_is_unknown() {
        let (valid, unknown) = (Verdict::Valid, Verdict::Unknown("?".into()));
        let invalid = Verdict::invalid("x", SimTime(0), "y".into());
        assert_eq!(merge([&valid, &unknown]), Judgement::Unknown);
        assert_eq!(merge([&valid, &invalid, &unknown]), Judgement::Invalid);
        assert_eq!(merge([&valid, &valid]), Judgement::Valid);
        assert_eq!(merge([]), Judgement::Unknown);
    }
}
