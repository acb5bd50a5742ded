//! The requests that a probe has seen the user's tests send.

use serde::{Deserialize, Serialize};
use squall_history::{NodeId, internal::Status};
use std::time::Duration;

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
}

/// One request, with its response and its calls.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Recorded {
    /// The node and the port.
    pub to: (NodeId, u16),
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

/// Two executions of the tests, against the same data.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Recording {
    /// The requests of each execution, ordered by their start.
    pub executions: [Vec<Recorded>; 2],
    /// True if the tests have sent anything to a node, in any protocol.
    pub has_traffic: bool,
    /// True if some of that was TLS.
    pub has_tls: bool,
    /// Whether a command failed in each execution.
    pub has_failed: [bool; 2],
    /// The requests that cannot be sent again.
    pub left_out: Vec<LeftOut>,
}

impl CallKind {
    /// Returns whether the call changes a dependency.
    pub(super) fn is_on_dependency(self) -> bool {
        matches!(self, CallKind::Staged | CallKind::Lasting)
    }
}
