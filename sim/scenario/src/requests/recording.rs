//! The requests that a probe has seen the user's tests send.

use serde::{Deserialize, Serialize};
use squall_history::{NodeId, OWN_SERVER, Status};
use std::time::Duration;

/// The number of requests within which one test is assumed to use its data.
pub(super) const TEST_LENGTH: usize = 30;

/// Returns the parts of a request's line up to its query. The first is the method and a space.
pub(super) fn segments(line: &str) -> Vec<&str> {
    Vec::from_iter(line.split(['?', '#']).next().unwrap_or_default().split('/'))
}

/// The effect of a call that a request has caused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CallKind {
    /// It reads from a dependency.
    Read,
    /// It changes a dependency within a transaction.
    Staged,
    /// It changes a dependency for good.
    Lasting,
    /// It changes a file.
    File,
    /// It syncs a file.
    Sync,
}

/// A call to a dependency, or a change to a file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Call {
    /// Its effect.
    pub kind: CallKind,
    /// The start of its text.
    pub text: String,
    /// True if it may just as well be a read, such as a `SELECT` of an unknown function.
    #[serde(default)]
    pub is_guess: bool,
}

/// The address to which a request was sent. It is stored as an array.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "(NodeId, u16)", into = "(NodeId, u16)")]
pub struct Recipient {
    /// The node, which may be `OWN_SERVER`.
    pub node: NodeId,
    /// The port.
    pub port: u16,
}

impl From<(NodeId, u16)> for Recipient {
    fn from((node, port): (NodeId, u16)) -> Self {
        Self { node, port }
    }
}

impl From<Recipient> for (NodeId, u16) {
    fn from(Recipient { node, port }: Recipient) -> Self {
        (node, port)
    }
}

/// One request, with its response and its calls.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Recorded {
    /// The node and the port that received it.
    pub to: Recipient,
    /// Its index in [`Recording::sent`].
    pub turn: usize,
    /// The method and the target.
    pub line: String,
    /// The headers that are not specific to a connection or an encoding.
    pub headers: Vec<(String, String)>,
    /// The body.
    pub body: String,
    /// True if each character of `body` represents a byte.
    pub is_binary: bool,
    /// The status of the response.
    pub status: Status,
    /// The headers of the response.
    pub response_headers: Vec<(String, String)>,
    /// The body of the response.
    pub response: String,
    /// The start of the request.
    pub start: Duration,
    /// The end of the response.
    pub end: Duration,
    /// The calls in between.
    pub calls: Vec<Call>,
    /// The number of lasting changes that background work has made from then until the next write.
    pub background: usize,
}

/// A request that cannot be sent again.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct LeftOut {
    /// The method and the target.
    pub line: String,
    /// The reason.
    pub reason: String,
    /// True if a file or a dependency has changed while it was served.
    #[serde(default)]
    pub has_changes: bool,
}

/// Two executions of the tests.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Recording {
    /// The requests of each execution, ordered by their start.
    pub executions: [Vec<Recorded>; 2],
    /// True if both have started from the same state. Otherwise the second has met the data of the first.
    pub is_fresh: bool,
    /// The method and the path of every request that the tests have begun, in order.
    pub sent: Vec<String>,
    /// True if the tests have used a node in another protocol, as a fixture uses a database.
    pub has_other_protocol: bool,
    /// True if the tests have used TLS.
    pub has_tls: bool,
    /// The names of the commands that failed in each execution.
    pub failed: [Vec<String>; 2],
    /// The requests that cannot be sent again.
    pub left_out: Vec<LeftOut>,
}

impl Recording {
    /// Returns whether a command failed in each execution.
    pub(super) fn has_failed(&self) -> [bool; 2] {
        self.failed.each_ref().map(|failed| !failed.is_empty())
    }

    /// Returns whether the tests send requests to a server that they have started.
    fn has_own_server(&self) -> bool {
        self.executions[0]
            .iter()
            .any(|request| request.to.node == OWN_SERVER)
    }

    /// Returns whether the second execution must be repeated from the state in which the first began.
    pub(crate) fn needs_fresh_start(&self) -> bool {
        let [first, second] = self
            .executions
            .each_ref()
            .map(|all| all.iter().map(|request| request.status));
        let has_failed = self.has_failed();
        let is_hindered = has_failed[1] && !(has_failed[0] && first.eq(second));
        !self.executions[0].is_empty() && (self.has_own_server() || is_hindered)
    }

    /// Replaces the second execution by the first of `other`.
    pub(crate) fn with_fresh_start(mut self, other: Recording) -> Recording {
        [self.executions[1], _] = other.executions;
        [self.failed[1], _] = other.failed;
        self.is_fresh = true;
        self
    }
}

impl CallKind {
    /// Returns whether the call changes a dependency.
    pub(super) fn is_on_dependency(self) -> bool {
        matches!(self, CallKind::Staged | CallKind::Lasting)
    }
}
