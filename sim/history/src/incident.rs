//! Failures of programs other than a node's panic or fatal error.

use crate::{ClientId, NodeId, Observation, Party};
use serde::{Deserialize, Serialize};
use std::{fmt, time::Duration};

/// The key that marks an [`Observation::State`] as an incident.
const KEY: &str = "squall_incident";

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
    /// The run was aborted after an assertion had failed. This is the last entry of its history.
    Aborted,
    /// A command failed, either because of an outage or because of wrong data. The run is then not valid.
    UnclearFailure,
    /// A possible cause of the node's exit that follows, such as system calls that Squall does not
    /// provide. It is never a violation, and no part of a fingerprint.
    ExitNote,
}

impl IncidentKind {
    /// Returns the name of the kind in fingerprints and system files.
    pub fn name(self) -> &'static str {
        self.words().0
    }

    fn words(self) -> (&'static str, &'static str) {
        match self {
            IncidentKind::ChildCrash => ("child-crash", "had a process crash"),
            IncidentKind::ClientCrash => ("client-crash", "crashed"),
            IncidentKind::ClientAssertion => ("client-assertion", "failed an assertion"),
            IncidentKind::RestartLoop => ("restart-loop", "exited soon after its start"),
            IncidentKind::UnexpectedExit => ("unexpected-exit", "stopped for no reason"),
            IncidentKind::FailedTest => ("failed-test", "failed its test"),
            IncidentKind::HungTest => ("hung-test", "did not finish its test"),
            IncidentKind::FailedCommand => ("failed-command", "ran a failing command"),
            IncidentKind::Assertion => ("assertion", "violated an assertion"),
            IncidentKind::InvalidMessage => ("invalid-message", "sent an invalid SDK message"),
            IncidentKind::Aborted => ("aborted", "stopped because the run was aborted"),
            IncidentKind::UnclearFailure => ("unclear-failure", "had an unclear failure"),
            IncidentKind::ExitNote => ("exit-note", "is about to exit"),
            IncidentKind::DataRace => ("data-race", "has a data race"),
            IncidentKind::FailedCheck => ("failed-check", "failed a check"),
            IncidentKind::Unfinished => ("unfinished", "did not finish a command"),
            IncidentKind::Sanitizer => ("sanitizer", "failed a sanitizer check"),
        }
    }
}

/// A failure of a node's or a client's program. It displays as a phrase that follows the host's name.
///
/// A history stores it in an [`Observation::State`], which every release can read. Only nodes have
/// observations, so a client's incidents are among those of the first node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Incident {
    /// The kind of failure.
    pub kind: IncidentKind,
    /// One line that identifies the failure. Its words determine the fingerprint.
    pub message: String,
    /// The lines of output that describe the failure, without memory addresses.
    pub output: Vec<String>,
    /// The client whose program failed, or `None` for the observed node.
    pub client: Option<ClientId>,
    /// True if the system file lists the failure or a fault explains it. It is then accepted.
    pub is_expected: bool,
}

impl Incident {
    /// The time within which the exit of a node counts as the consequence of an incident.
    pub const EXIT_WINDOW: Duration = Duration::from_millis(100);

    /// The text between the message of an exit or a crash and the error that led to it. That error
    /// adds a part to the fingerprint.
    pub const ROOT_CAUSE: &str = "; underlying error: ";

    /// The text between the message of a crash and the function in which it occurred. That function
    /// is the last part of the fingerprint.
    pub const FUNCTION: &str = "; failing function: ";

    /// Splits the [failing function](Incident::FUNCTION) off a message.
    pub fn split_function(message: &str) -> (&str, Option<&str>) {
        let parts = message.rsplit_once(Incident::FUNCTION);
        parts.map_or((message, None), |(rest, function)| (rest, Some(function)))
    }

    /// Creates an unexpected incident of a node.
    pub fn new(kind: IncidentKind, message: String, output: Vec<String>) -> Incident {
        Incident {
            kind,
            message,
            output,
            client: None,
            is_expected: false,
        }
    }

    /// Returns the incident that `observation` holds, if any.
    #[inline]
    pub fn of(observation: &Observation) -> Option<Incident> {
        let Observation::State { state } = observation else {
            return None;
        };
        Incident::deserialize(state.get(KEY)?).ok()
    }

    /// Returns the check's name if `summary` is a host's name followed by a displayed
    /// [`IncidentKind::FailedCheck`]. The record of a run stores nothing else about it.
    pub fn parse_failed_check(summary: &str) -> Option<&str> {
        let (_, phrase) = summary.split_once(' ')?;
        let message = phrase
            .strip_prefix(IncidentKind::FailedCheck.words().1)?
            .strip_prefix(": ")?;
        message
            .split(|c: char| !c.is_ascii_alphanumeric() && !"-_".contains(c))
            .next()
    }

    /// Like [`Incident::parse_failed_check`], for an [`IncidentKind::FailedCommand`].
    pub fn parse_failed_command(summary: &str) -> Option<&str> {
        let (_, phrase) = summary.split_once(' ')?;
        let message = phrase
            .strip_prefix(IncidentKind::FailedCommand.words().1)?
            .strip_prefix(": ")?;
        message
            .split(|c: char| !c.is_ascii_alphanumeric() && !"-_./".contains(c))
            .next()
    }

    /// Returns the assertion's message if `summary` is a host's name followed by a displayed
    /// [`IncidentKind::Assertion`].
    pub fn parse_assertion(summary: &str) -> Option<String> {
        let (_, phrase) = summary.split_once(' ')?;
        let rest = phrase.strip_prefix(IncidentKind::Assertion.words().1)?;
        crate::assertions::unquote(rest.strip_prefix(": ")?)
    }

    /// Returns the host that an observation of `node` is about.
    pub fn host(node: NodeId, observation: &Observation) -> Party {
        let client = Incident::of(observation).and_then(|incident| incident.client);
        client.map_or(Party::Node(node), Party::Client)
    }
}

impl From<Incident> for Observation {
    fn from(incident: Incident) -> Observation {
        let state = serde_json::json!({ KEY: incident });
        Observation::State { state }
    }
}

impl fmt::Display for Incident {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let is_excused = self.is_expected && self.kind != IncidentKind::ExitNote;
        let note = if is_excused { " (expected)" } else { "" };
        write!(f, "{}{note}: {}", self.kind.words().1, self.message)
    }
}
