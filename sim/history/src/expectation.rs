//! Names the assertions of a scenario: the events that it requires or forbids, and the requests that
//! must fail.
//!
//! One name serves as the fingerprint of an assertion's violation and as its obligation. It is a stored
//! format, because known failures, regressions and `allow_untested` contain it.

use crate::{Event, EventKind, EventLimit, FaultRef, SimTime};
use std::{collections::BTreeMap, fmt, sync::Mutex};

/// The name of the checker of forbidden and required events.
pub const NEVER: &str = "never";

/// The start of the kind of violation of a required event. The event's name follows.
pub const MISSED_PREFIX: &str = "missed-";

/// The event that a step with `fails` rules out. It occurs only in the stages of that step.
pub const REQUEST_SUCCEEDED: Event = Event::custom(&EventKind {
    name: "request-succeeded",
    subject: None,
    about: "the request of a step succeeded",
});

/// The identity of one assertion, which all rounds of its step share.
///
/// It displays as `never/KIND` or `never/KIND/SUBJECT`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Expectation {
    /// The kind of its violation.
    pub kind: &'static str,
    /// The name of its step, or else the limits of its item of `never`, if that has any.
    pub subject: Option<String>,
}

impl Expectation {
    /// Identifies an item of the `never` section.
    pub fn of_limit(limit: &EventLimit) -> Expectation {
        let time = |SimTime(nanos)| match nanos {
            _ if nanos % 1_000_000_000 == 0 => format!("{}s", nanos / 1_000_000_000),
            _ if nanos % 1_000_000 == 0 => format!("{}ms", nanos / 1_000_000),
            _ => format!("{nanos}ns"),
        };
        let period = match (limit.from, limit.until) {
            (SimTime(0), None) => None,
            (from, None) => Some(format!("after-{}", time(from))),
            (from, Some(until)) => Some(format!("within-{}..{}", time(from), time(until))),
        };
        let count = (limit.at_most > 0).then(|| format!("at-most-{}", limit.at_most));
        let parts = Vec::from_iter(period.into_iter().chain(count));
        Expectation {
            kind: limit.event.name(),
            subject: (!parts.is_empty()).then(|| parts.join("-")),
        }
    }

    /// Identifies the `require` of the planned step with this id.
    pub fn required(step: &str, event: Event) -> Expectation {
        Expectation::of_step(kind_of_miss(event), step)
    }

    /// Identifies an item of the `never` of a planned step. `earlier` has the items before it, which
    /// may select other occurrences of the same event.
    pub fn forbidden(step: &str, earlier: &[Event], event: Event) -> Expectation {
        let kind = event.base_name();
        let mut expectation = Expectation::of_step(kind, step);
        let alike = earlier.iter().filter(|other| other.base_name() == kind);
        if let (position @ 2.., Some(subject)) = (alike.count() + 1, &mut expectation.subject) {
            *subject += &format!(".{position}");
        }
        expectation
    }

    /// Identifies the `fails` of a planned step.
    pub fn failing_request(step: &str) -> Expectation {
        Expectation::of_step(REQUEST_SUCCEEDED.name(), step)
    }

    fn of_step(kind: &'static str, step: &str) -> Expectation {
        let without_round = FaultRef::from_planned_id(step).kind;
        Expectation {
            kind,
            subject: Some(without_round),
        }
    }

    /// Returns `name` without its subject, as releases up to 9fb6c684 wrote it. Any other text is
    /// returned as it is.
    pub fn without_subject(name: &str) -> &str {
        // A kind can have a slash in a path, but a quote or a space then follows.
        let is_plain = |letter: char| letter.is_ascii_alphanumeric() || "-_.".contains(letter);
        let has_kind = |start: &str| start.split_once('/').is_some_and(|(head, _)| head == NEVER);
        match name.rsplit_once('/') {
            Some((start, subject)) if has_kind(start) && subject.chars().all(is_plain) => start,
            Some(_) | None => name,
        }
    }
}

impl fmt::Display for Expectation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{NEVER}/{}", self.kind)?;
        (self.subject.iter()).try_for_each(|subject| write!(f, "/{subject}"))
    }
}

/// Returns the kind of violation of a required event, such as `missed-lock-acquired`. Each
/// is leaked once.
fn kind_of_miss(event: Event) -> &'static str {
    static KINDS: Mutex<BTreeMap<&str, &str>> = Mutex::new(BTreeMap::new());
    let mut kinds = KINDS.lock().expect("this mutex is never poisoned");
    let name = event.base_name();
    kinds
        .entry(name)
        .or_insert_with(|| format!("{MISSED_PREFIX}{name}").leak())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_subject_is_removed_from_a_name() {
        for (name, earlier) in [
            ("never/damage/cut.2", "never/damage"),
            ("never/damage", "never/damage"),
            ("never/after-sync \"a/b\"", "never/after-sync \"a/b\""),
            (
                "never/after-sync \"a/b\"/after-1s",
                "never/after-sync \"a/b\"",
            ),
            ("no-panic/invariant/terms", "no-panic/invariant/terms"),
        ] {
            assert_eq!(Expectation::without_subject(name), earlier);
        }
    }
}
