//! The evidence that a run without clients has tested something.

use squall_history::{
    CommandExit, Entry, EntryKind, Event, EventKind, EventSubject, InvariantState,
    assertion_summary, assertions::Facts, log_summary,
};

/// The event recorded at the start of a run whose scenario has no workload.
pub const NO_WORKLOAD: Event = Event::custom(&EventKind {
    name: "no-workload",
    subject: None,
    about: "the run has no clients",
});

/// The event recorded in a run without workloads when one of the system file's checks passes.
pub const CHECK_PASSED: Event = Event::custom(&EventKind {
    name: "check-passed",
    subject: Some(EventSubject::Node),
    about: "one of the system file's checks passed",
});

/// The event of a node whose program is a test, and has succeeded.
pub const TEST_PASSED: Event = Event::custom(&EventKind {
    name: "test-passed",
    subject: Some(EventSubject::Node),
    about: "the test program exited with code 0",
});

/// The event of a node whose test program has succeeded without selecting any test.
pub const TEST_EMPTY: Event = Event::custom(&EventKind {
    name: "test-empty",
    subject: Some(EventSubject::Node),
    about: "the test program reported that it had no test to run",
});

fn is_event(entry: &Entry, wanted: Event) -> bool {
    matches!(entry.what, EntryKind::Event { event, .. } if event == wanted)
}

/// Returns whether `entry` declares that the run has no clients.
pub(crate) fn is_declaration(entry: &Entry) -> bool {
    is_event(entry, NO_WORKLOAD)
}

/// Returns whether an operation succeeded, other than a command that precedes the scenario.
pub(crate) fn is_success(entry: &Entry) -> bool {
    matches!(&entry.what, EntryKind::Ok { output, .. } if entry.t.0 > 0 || output.get::<CommandExit>().is_none())
}

fn is_evidence(entry: &Entry) -> bool {
    is_success(entry) || is_event(entry, CHECK_PASSED) || is_event(entry, TEST_PASSED)
}

/// Describes a run without clients that has tested nothing.
pub(crate) fn nothing_tested(history: &[Entry]) -> Option<String> {
    if history.iter().any(|it| is_event(it, TEST_EMPTY)) {
        return Some("the program ran no tests. Check the arguments that select them".to_string());
    }
    let has_assertions =
        assertion_summary(history).is_some_and(|it| it.count(Facts::EVALUATED) > 0);
    if has_assertions || history.iter().any(is_evidence) {
        return None;
    }
    let logs = log_summary(history).unwrap_or_default();
    if logs.has_tested_invariant() {
        return None;
    }
    Some(match logs.invariants.first_key_value() {
        Some((name, InvariantState::Untested(reason))) => {
            format!("the invariant `{name}` was not tested: {reason}")
        }
        _ => "there is no workload, and no test or check passed. Add `workloads` to the scenario, \
              `checks` to the system file, or an assertion that the service evaluates"
            .to_string(),
    })
}
