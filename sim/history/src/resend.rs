//! The results of requests that a plan sends again, together or with an interruption.

use crate::{NodeId, SimTime};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::{fmt, time::Duration};

/// Represents the commands' host where a node is expected, because the tests run their own server.
pub const OWN_SERVER: NodeId = NodeId(0);

/// The status of a response. A gRPC error is its code plus [`Status::GRPC`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Status(pub u16);

impl Status {
    /// The connection was refused, or ended before a whole response.
    pub const BROKEN: Status = Status(0);
    /// No response arrived in time.
    pub const UNANSWERED: Status = Status(1);
    /// The offset of gRPC's codes.
    pub const GRPC: u16 = 1_000;

    /// Returns whether the service has accepted the request.
    pub fn is_success(self) -> bool {
        (200..400).contains(&self.0)
    }

    /// Returns whether the request may have taken effect, although it has failed.
    pub fn is_unknown(self) -> bool {
        match self.0.checked_sub(Status::GRPC) {
            Some(code) => matches!(code, 1 | 2 | 4 | 13..=15),
            None => !(200..500).contains(&self.0),
        }
    }
}

impl fmt::Display for Status {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Status::BROKEN => f.write_str("a broken connection"),
            Status::UNANSWERED => f.write_str("no response"),
            Status(code @ Status::GRPC..) => write!(f, "gRPC code {}", code - Status::GRPC),
            Status(code) => write!(f, "{code}"),
        }
    }
}

/// A request as it was sent, and its response.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Answer {
    /// The method and the target.
    pub request: String,
    /// The start of the request's body.
    pub sent: String,
    /// The status of the response.
    pub status: Status,
    /// The body of the response. That of gRPC is in JSON.
    pub body: String,
}

/// The number of calls of one kind that have stored something new.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoreCount {
    /// Those that have certainly done so.
    pub certain: usize,
    /// Those, and the ones whose effect is unknown.
    pub possible: usize,
    /// Those of the latter that took effect while neither request was running.
    #[serde(default)]
    pub deferred: usize,
}

/// The results of a plan's `resend` section. A request that was not sent has no response.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ResendRecord {
    /// The responses to the request, and to its partner or its retry.
    pub answers: [Option<Answer>; 2],
    /// The index of the one that arrived last.
    pub last: usize,
    /// The responses to the later requests.
    pub after: Vec<Option<Answer>>,
    /// The call at which the request was interrupted.
    pub call: Option<String>,
    /// The node that was killed there.
    pub killed: Option<NodeId>,
    /// The calls of both requests, in order.
    pub calls: Vec<String>,
    /// The few of those that matter most.
    pub main_calls: Vec<String>,
    /// The number of changes other than removals, of the request that has made fewer.
    #[serde(default)]
    pub fewest_changes: usize,
    /// True if a call of either request has removed data.
    #[serde(default)]
    pub has_removal: bool,
    /// The changes of both requests other than removals, by their kind, such as `insert into refunds`.
    #[serde(default)]
    pub stores: BTreeMap<String, StoreCount>,
    /// The number of lasting writes to the files with each pattern.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub file_writes: BTreeMap<String, usize>,
    /// True if a response of the pair has set a cookie, as opposed to clearing it.
    #[serde(default)]
    pub sets_cookie: bool,
    /// If the run has tested nothing, the reason.
    pub unreached: Option<String>,
    /// If that is because the tests stopped waiting for their request, the time for which they waited.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tests_waited: Option<Duration>,
    /// In a rerun with shorter pauses or older data, the reason why its other checks have not passed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub other_failure: Option<String>,
    /// The time of the history's entry, which is filled in for a comparison.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ended: Option<SimTime>,
}

/// The result of comparing a [`ResendRecord`] with those of undisturbed runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Agreement {
    /// An undisturbed run has the same results.
    Same,
    /// An undisturbed run has the same effect, but one of a pair failed with a server error that it does not get in turn.
    SameButError,
    /// The undisturbed runs could not show a difference.
    Untested,
    /// The run has a sign of a race, which could be neither confirmed nor ruled out.
    Doubtful,
    /// No serial order has the results of the pair.
    Race,
    /// The interrupted request is neither done nor not done.
    HalfDone,
}

impl Agreement {
    /// Returns whether the results are those of a correct service.
    pub fn is_pass(self) -> bool {
        matches!(self, Agreement::Same | Agreement::SameButError)
    }

    /// Returns whether the comparison has reached a verdict.
    pub fn is_decided(self) -> bool {
        !matches!(self, Agreement::Untested | Agreement::Doubtful)
    }
}

/// The conclusion about a [`ResendRecord`], which is added after the run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Comparison {
    /// The result.
    pub agreement: Agreement,
    /// The endpoint that was cut, or both of a pair. A failure belongs to the first.
    pub endpoints: Vec<String>,
    /// For a violation, the endpoint and the fields of each request. It does not depend on their order.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub sent: String,
    /// One line with the results of both sides.
    pub summary: String,
    /// For a violation, the interruption that it needs.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub cause: String,
    /// For a violation, the requests and their calls.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub details: Vec<String>,
    /// The most important of `calls`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub brief: Vec<String>,
    /// For a race, the results that together differ from every serial order. Each has the index of a
    /// response, where the pair has 0 and 1, and the values at a pattern. The empty pattern has the status.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub signs: Vec<(usize, String, Vec<String>)>,
    /// The time between the preparation of the data and the pair, if the result needs some.
    #[serde(default, skip_serializing_if = "Duration::is_zero")]
    pub age: Duration,
}
