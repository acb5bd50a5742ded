//! The entries of `expected_failures`.

use super::values::Pattern;
use squall_history::{Incident, IncidentKind, identity_of};
use squall_scenario::language::{arguments, word_value};

arguments! {
    /// A failure of a program that is not a violation.
    pub struct ExpectedFailure, "an expected failure" {
        /// the kind of failure
        kind: KindName,
        /// a pattern for its message or for a line of its output. If omitted, every failure of
        /// this kind is expected
        matches: Option<Pattern>,
    }
}

impl ExpectedFailure {
    /// Only the message counts, because details may mention the words of another assertion.
    pub fn covers_assertion(&self, message: &str) -> bool {
        self.kind.0 == IncidentKind::Assertion
            && self
                .matches
                .as_ref()
                .is_none_or(|it| it.matches_shown(message))
    }

    /// Returns whether this entry accepts `incident`.
    pub fn covers(&self, incident: &Incident) -> bool {
        let mut identity = identity_of(incident);
        identity.function = None;
        let error = identity.to_string();
        let former = Vec::from_iter(identity.former.into_iter().map(|mut former| {
            former.function = None;
            former.to_string()
        }));
        let mut lines = incident
            .output
            .iter()
            .chain(&former)
            .map(String::as_str)
            .chain([&*error, &incident.message]);
        self.kind.0 == incident.kind
            && (self.matches.as_ref()).is_none_or(|it| lines.any(|line| it.matches_shown(line)))
    }
}

/// The name of a kind of failure that a supervised program can have.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct KindName(IncidentKind);

word_value!(
    KindName,
    "a kind of failure",
    [
        IncidentKind::Assertion,
        IncidentKind::ChildCrash,
        IncidentKind::ThreadCrash,
        IncidentKind::Deadlock,
        IncidentKind::ClientCrash,
        IncidentKind::ClientAssertion,
        IncidentKind::Exit,
        IncidentKind::RestartLoop,
        IncidentKind::DataRace,
        IncidentKind::Sanitizer
    ]
    .map(|kind| (kind.name(), KindName(kind)))
);
