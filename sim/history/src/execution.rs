//! The traffic of a command's execution, and the experiments' conclusion about its failure.

use crate::{ClientId, CommandOp, NodeId, OpId, SimTime};
use serde::{Deserialize, Serialize};
use std::{fmt, time::Duration};

/// The way in which a request of a command ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Reply {
    /// A response that its protocol does not mark as an error of the service.
    Normal,
    /// A response in a protocol that Squall does not recognize.
    Unclassified,
    /// A response that its protocol marks as an error, such as HTTP's 503.
    Error,
    /// The lookup or the connection failed.
    Refused,
    /// The connection was reset, or closed early.
    Lost,
    /// The command stopped waiting.
    Unanswered,
}

impl Reply {
    /// Returns whether this is a sign of an outage.
    pub fn is_outage(self) -> bool {
        !matches!(self, Reply::Normal | Reply::Unclassified)
    }
}

/// The requests of a [`Period`] that met one sign of an outage at one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OutageSign {
    /// The sign.
    pub reply: Reply,
    /// The node, unless the lookup failed.
    pub node: Option<NodeId>,
    /// The local port of the first request.
    pub port: Option<u16>,
    /// The start of the first request.
    pub from: SimTime,
    /// The end of the last request.
    pub until: SimTime,
}

/// The slow responses of a [`Period`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SlowResponses {
    /// The start of the first request.
    pub from: SimTime,
    /// The start of the last request.
    pub last: SimTime,
    /// The longest wait.
    pub delay: Duration,
}

/// Consecutive requests that all received responses, or all met signs of an outage.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Period {
    /// The start of the first request.
    pub from: SimTime,
    /// The start of the last request.
    pub last: SimTime,
    /// The time by which all requests had ended.
    pub until: SimTime,
    /// This is empty if the requests received responses.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub signs: Vec<OutageSign>,
    /// True if some response was [`Reply::Unclassified`].
    pub is_unclassified: bool,
    /// The responses that were slow, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub slow: Option<SlowResponses>,
}

impl Period {
    /// Returns whether the requests met signs of an outage.
    pub fn is_outage(&self) -> bool {
        !self.signs.is_empty()
    }

    /// Returns whether some request met this sign.
    pub fn has(&self, reply: Reply) -> bool {
        self.signs.iter().any(|it| it.reply == reply)
    }

    /// Returns whether some request received no response at all, not even an error.
    pub fn is_cut_off(&self) -> bool {
        self.signs.iter().any(|it| it.reply != Reply::Error)
    }
}

/// A test that failed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailedTest {
    /// The name in the runner's report, or `None` for the execution as a whole.
    pub name: Option<String>,
    /// A time by which the test had ended, if the runner reports results as they occur.
    pub ended: Option<SimTime>,
}

/// An execution's status, as far as the run alone decides it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ExecutionStatus {
    /// It exited with 0.
    Passed,
    /// It was killed.
    Killed,
    /// An outage explains its failure, without any experiment.
    Explained,
    /// Its failure is a violation or keeps the run from being valid, without any experiment.
    Failed,
    /// Its failure needs a [`Conclusion`]. Without one, the run is not valid.
    Undecided,
}

/// The evidence from an execution.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExecutionRecord {
    /// The execution's operation.
    pub op: OpId,
    /// The client that ran it.
    pub client: ClientId,
    /// Its command.
    pub command: CommandOp,
    /// The time of its start.
    pub start: SimTime,
    /// The time of its end.
    pub end: SimTime,
    /// Its result.
    pub status: ExecutionStatus,
    /// True if a fault was active at its start, or the service may still have been recovering.
    pub starts_disturbed: bool,
    /// The times at which faults started while it ran.
    pub faults: Vec<SimTime>,
    /// Its requests. A sign of an outage that no fault can have caused counts as a response.
    pub periods: Vec<Period>,
    /// True if it exited with 75, or printed a line that matches `outages`.
    pub declares_outage: bool,
    /// True if it reached its `timeout`.
    pub has_hung: bool,
    /// The tests that failed.
    pub failed: Vec<FailedTest>,
    /// The tests that passed, if others failed and the runner names them.
    pub passed: Vec<String>,
    /// True if the runner stopped at its limit of several failures, so that later tests did not run.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_hit_limit: bool,
    /// The number of tests that passed with responses both before and after the start of a fault.
    pub passed_across_fault: u64,
    /// The title of its failure. It is only displayed, and decides nothing.
    pub message: String,
    /// The end of its output, if it failed. It decides nothing either.
    pub output: Vec<String>,
}

impl ExecutionRecord {
    /// Returns the words that name its first sign of an outage after the title of its failure.
    pub fn outage_note(&self) -> &'static str {
        let first = self.periods.iter().find_map(|it| it.signs.first());
        match first.map(|it| it.reply) {
            _ if self.declares_outage => " (after an outage that it declared)",
            Some(Reply::Refused) => " (after a refused connection)",
            Some(Reply::Lost) => " (after a broken connection)",
            Some(Reply::Unanswered) => " (after an unanswered request)",
            Some(Reply::Error) => " (after an error response)",
            Some(Reply::Normal | Reply::Unclassified) | None => " (after a fault)",
        }
    }
}

/// Writes a phrase that follows the client's name.
impl fmt::Display for ExecutionRecord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let met = if self.periods.iter().any(Period::is_outage) {
            "met an outage"
        } else {
            "met no outage"
        };
        write!(f, "{met} in {} ({})", self.command.name, self.op)
    }
}

/// A variation of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Variation {
    /// The commands are frozen while the fault happens, until the service has recovered.
    HiddenFault,
    /// The commands are frozen and lose their connections, and the service has no fault.
    FreezeAlone,
    /// The fault is removed.
    NoFault,
    /// The commands are cut off before a request arrives, and the service has no fault.
    LostRequest,
    /// The commands are cut off before a reply arrives, and the service has no fault.
    LostReply,
    /// Responses are delayed, and the service has no fault.
    Delay,
    /// An earlier execution is interrupted, and the service has no fault.
    EarlierInterrupted,
    /// One execution runs at a time, without faults.
    Serial,
}

/// An experiment and its result.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExperimentResult {
    /// The difference from the run.
    pub variation: Variation,
    /// The time from which the experiment differs.
    pub from: SimTime,
    /// True unless the test passed.
    pub has_failed: bool,
}

/// The cause of a failure, as experiments have shown it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Ruling {
    /// An outage or a delay is enough to make the test fail.
    Outage,
    /// An outage interrupted an earlier execution, which is enough to make the test fail.
    Leftovers,
    /// A service that does not guarantee durability restarted.
    Restart,
    /// The test fails with the fault, and passes with the same outage alone.
    Fault,
    /// The test passes if a request is lost, and fails if its reply is.
    LostReply,
    /// The test fails because of an ordinary response during a fault or its recovery.
    WrongResponse,
    /// The test fails regardless of any outage.
    NoExcuse,
    /// The test fails only if executions overlap.
    Race,
    /// The test passes only in its first execution.
    CannotRepeat,
    /// The experiments did not decide.
    Unclear,
}

impl Ruling {
    /// Returns whether the failure is accepted.
    pub fn is_explained(self) -> bool {
        matches!(self, Ruling::Outage | Ruling::Leftovers | Ruling::Restart)
    }

    /// Returns whether the failure is a violation.
    pub fn is_violation(self) -> bool {
        !self.is_explained() && !matches!(self, Ruling::CannotRepeat | Ruling::Unclear)
    }
}

/// The decision about an [undecided](ExecutionStatus::Undecided) execution. It is part of an
/// incident near the end of the history, and not of the run's digest.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Conclusion {
    /// The execution.
    pub op: OpId,
    /// The time of its end.
    pub at: SimTime,
    /// The cause of its failure.
    pub ruling: Ruling,
    /// The test that the experiments are about, if the runner names its tests.
    pub test: Option<String>,
    /// The experiments, in order.
    pub experiments: Vec<ExperimentResult>,
}
