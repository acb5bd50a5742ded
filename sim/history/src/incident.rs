//! Failures of programs other than a node's panic or fatal error.

use crate::{
    ClientId,
    execution::Conclusion,
    identity::{Identity, Subject},
};
use serde::{Deserialize, Serialize};
use std::{fmt, time::Duration};

/// The kind of an [`Incident`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum IncidentKind {
    /// A process crashed, and the rest of its program continued.
    ChildCrash,
    /// A client program crashed.
    ClientCrash,
    /// An assertion of a client program failed.
    ClientAssertion,
    /// A node exited soon after its start, and will be restarted. Only a series is a violation.
    RestartLoop,
    /// A node's main future completed without an error or a request to stop.
    UnexpectedExit,
    /// Go's race detector or ThreadSanitizer found a data race.
    DataRace,
    /// A sanitizer found another error.
    Sanitizer,
    /// One of a system file's `checks` failed. The message starts with its name.
    FailedCheck,
    /// A setup step or a check could not be completed. The run is then neither valid nor invalid.
    Unfinished,
    /// A test program exited with an error, or crashed.
    FailedTest,
    /// A test program did not finish in time.
    HungTest,
    /// One of a system file's `commands` failed. The message starts with its name.
    FailedCommand,
    /// An assertion in a program's code failed. The message starts with the assertion's own,
    /// [quoted](crate::assertions::quote).
    Assertion,
    /// A program sent a malformed or oversized SDK message. The run is then not valid.
    InvalidMessage,
    /// The run was aborted after a failed assertion or an endless loop. This is the last entry of its history.
    Aborted,
    /// A command failed, either because of an outage or because of wrong data. The run is then not valid.
    UnclearFailure,
    /// A thread died of an uncaught error, and the rest of its process continued.
    ThreadCrash,
    /// A test program exited while some of its goroutines waited for each other's locks.
    Deadlock,
    /// A thread computed without end. The run is then aborted.
    EndlessLoop,
    /// A node exited, and its restart policy or a fault makes that acceptable.
    Exit,
    /// A node reported a value that violates one of a system file's `invariants`.
    Invariant,
}

impl IncidentKind {
    /// Returns the name of the kind in fingerprints and system files.
    pub fn name(self) -> &'static str {
        self.words().0
    }

    fn words(self) -> (&'static str, &'static str) {
        match self {
            IncidentKind::ChildCrash => ("child-crash", "had a process crash"),
            IncidentKind::ThreadCrash => ("thread-crash", "had a thread crash"),
            IncidentKind::Deadlock => ("deadlock", "has a deadlock"),
            IncidentKind::EndlessLoop => ("endless-loop", "has an endless loop"),
            IncidentKind::Exit => ("exit", "exited"),
            IncidentKind::ClientCrash => ("client-crash", "crashed"),
            IncidentKind::ClientAssertion => ("client-assertion", "failed an assertion"),
            IncidentKind::RestartLoop => ("restart-loop", "exited soon after its start"),
            IncidentKind::UnexpectedExit => ("unexpected-exit", "stopped for no reason"),
            IncidentKind::FailedTest => ("failed-test", "failed its test"),
            IncidentKind::HungTest => ("hung-test", "did not finish its test"),
            IncidentKind::FailedCommand => ("failed-command", "ran a failing command"),
            IncidentKind::Assertion => ("assertion", "violated an assertion"),
            IncidentKind::Invariant => ("invariant", "violated an invariant"),
            IncidentKind::InvalidMessage => ("invalid-message", "sent an invalid SDK message"),
            IncidentKind::Aborted => ("aborted", "stopped because the run was aborted"),
            IncidentKind::UnclearFailure => ("unclear-failure", "had an unclear failure"),
            IncidentKind::DataRace => ("data-race", "has a data race"),
            IncidentKind::FailedCheck => ("failed-check", "failed a check"),
            IncidentKind::Unfinished => ("unfinished", "did not finish a command"),
            IncidentKind::Sanitizer => ("sanitizer", "failed a sanitizer check"),
        }
    }
}

/// A failure of a node's or a client's program. It displays as a phrase that follows the host's name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Incident {
    /// The kind of failure.
    pub kind: IncidentKind,
    /// One line that describes the failure.
    pub message: String,
    /// The lines of output that describe the failure, without memory addresses.
    pub output: Vec<String>,
    /// The client whose program failed, or `None` for the observed node.
    pub client: Option<ClientId>,
    /// True if the system file lists the failure or a fault explains it. It is then accepted.
    pub is_expected: bool,
    /// This is `None` in old histories, and for kinds that are never a violation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    identity: Option<Box<Identity>>,
    /// The decision behind this incident, if it was added after the run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    conclusion: Option<Box<Conclusion>>,
}

impl Incident {
    /// The time within which the exit of a node counts as the consequence of an incident.
    pub const EXIT_WINDOW: Duration = Duration::from_millis(100);

    /// The time within which the crash of a process counts as the consequence of a thread's death.
    pub const THREAD_WINDOW: Duration = Duration::from_secs(1);

    /// Creates an unexpected incident of a node.
    pub fn new(kind: IncidentKind, message: String, output: Vec<String>) -> Incident {
        Incident {
            kind,
            message,
            output,
            client: None,
            is_expected: false,
            identity: None,
            conclusion: None,
        }
    }
}

/// Creates an unexpected incident whose message is the error that `identity` describes.
pub fn error_incident(kind: IncidentKind, identity: Identity, output: Vec<String>) -> Incident {
    let mut incident = Incident::new(kind, identity.to_string(), output);
    incident.identity = Some(Box::new(identity));
    incident
}

/// Creates an unexpected incident that `subject` identifies, regardless of its `message`.
pub fn named_incident(
    kind: IncidentKind,
    subject: Subject,
    message: String,
    output: Vec<String>,
) -> Incident {
    Incident {
        message,
        ..error_incident(kind, subject.into(), output)
    }
}

/// Names the test of a command whose failure `incident` reports, if it is known.
pub fn in_test(mut incident: Incident, test: Option<String>) -> Incident {
    if let Some(identity) = &mut incident.identity {
        identity.test = test;
    }
    incident
}

/// Makes `incident` the record of a decision about a failed execution.
pub fn concluded(incident: Incident, conclusion: Conclusion) -> Incident {
    Incident {
        is_expected: conclusion.ruling.is_explained(),
        conclusion: Some(Box::new(conclusion)),
        ..incident
    }
}

/// Returns the decision that an incident records, if any.
pub fn conclusion_of(incident: &Incident) -> Option<&Conclusion> {
    incident.conclusion.as_deref()
}

/// Returns the identity of an incident.
pub fn identity_of(incident: &Incident) -> Identity {
    match &incident.identity {
        Some(identity) => (**identity).clone(),
        None => Identity::from_stored_incident(incident.kind, &incident.message),
    }
}

impl fmt::Display for Incident {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let note = if self.is_expected { " (expected)" } else { "" };
        write!(f, "{}{note}: {}", self.kind.words().1, self.message)
    }
}
