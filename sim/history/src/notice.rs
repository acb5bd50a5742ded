//! The typed facts about programs that a history holds besides operations and observations.

use crate::consensus_message::ConsensusMessage;
use crate::error_level::ErrorLevel;
use crate::exam::ExamMark;
use crate::log_summary::LogSummary;
use crate::loss::{Loss, LossStep};
use crate::places::PlaceProfile;
use crate::resend::{Comparison, ResendRecord};
use crate::state_difference::StateDifference;
use crate::{
    ClientId, Incident, NodeId, Omission, OpId, Party, SimTime, Stall, StepCheck,
    assertions::AssertionSummary, execution::ExecutionRecord, identity::Identity,
};
use serde::{Deserialize, Serialize};
use std::{fmt, time::Duration};

/// A fact about a program. Unlike an [`Observation`](crate::Observation), it can concern a client or
/// the whole run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Notice {
    /// A program failed.
    Incident {
        /// The node or the client that ran the program.
        host: Party,
        /// The failure.
        #[serde(flatten)]
        incident: Incident,
    },
    /// A node is about to panic or to exit with an error.
    Exit {
        /// The node.
        node: NodeId,
        /// The parts of the exit.
        #[serde(flatten)]
        details: ExitDetails,
    },
    /// Requests kept failing after the faults, or a rerun without faults measured them.
    Errors(ErrorLevel),
    /// A fault stalled a thread.
    Stall {
        /// The node that runs the thread.
        node: NodeId,
        /// The stall.
        #[serde(flatten)]
        stall: Stall,
    },
    /// A program whose places were profiled has ended.
    Profile {
        /// The node that ran the program.
        node: NodeId,
        /// The places.
        profile: Box<PlaceProfile>,
    },
    /// An exam has reached a point.
    Exam(ExamMark),
    /// A trial of the exam has made a step.
    Loss {
        /// The nodes that the trial cuts off.
        #[serde(flatten)]
        loss: Loss,
        /// The step.
        step: LossStep,
    },
    /// A restart has tested the guarantee that it drops no request. This is recorded at the end.
    GracefulRestart {
        /// The restarted node.
        node: NodeId,
        /// The time at which it received the signal.
        signalled: SimTime,
        /// The operations that failed, with no other explanation.
        dropped: Vec<OpId>,
    },
    /// The state of all assertions at the end of the run.
    Assertions(AssertionSummary),
    /// An execution of a command has ended.
    Execution(Box<ExecutionRecord>),
    /// The requests of a plan's `resend` section have been sent.
    Resent(Box<ResendRecord>),
    /// Their results have been compared with those of undisturbed runs.
    Compared(Box<Comparison>),
    /// A rerun without the later faults has a violation of `liveness`, which those faults cure. Only
    /// earlier releases record this.
    Cured {
        /// The time at which the faults of the rerun end.
        at: SimTime,
        /// The kind of its violation.
        kind: String,
        /// The description of that violation.
        summary: String,
    },
    /// An operation that has never succeeded does so in a rerun whose clients wait for longer.
    TooSlow {
        /// The kind of the operation.
        verb: String,
        /// The median time until its response in the rerun.
        took: Duration,
        /// The settings that let the clients wait, as words that follow "Raise".
        settings: String,
    },
    /// Nothing has used the links and disks that some faults changed.
    Unnoticed {
        /// The ids of those faults.
        faults: Vec<String>,
    },
    /// The faults have ended before all steps were performed.
    Unfinished {
        /// The id of the first step that was not.
        step: String,
    },
    /// An assertion of a step has reached a stage.
    Step(StepCheck),
    /// The invariants and the errors in the nodes' output, at the end of the run.
    Logs(Box<LogSummary>),
    /// The run has left something out.
    Unchecked(Omission),
    /// A client is down throughout the period with a connected quorum that has just begun.
    ClientAbsent {
        /// The client.
        client: ClientId,
    },
    /// The first difference between replicas that the run could name.
    Diverged(Box<StateDifference>),
    /// A node has sent a message that its observations so far do not justify.
    Sent {
        /// The sender.
        node: NodeId,
        /// Its replica group.
        group: u64,
        /// The content that matters to the protocol's rules.
        message: ConsensusMessage,
    },
}

/// The parts of a node's panic or fatal error.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ExitDetails {
    /// The error, its cause and its function.
    pub identity: Identity,
    /// Possible reasons, such as system calls that Squall does not provide. They are no part of a
    /// fingerprint.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
}

impl ExitDetails {
    /// Creates the details from their fields.
    pub fn new(identity: Identity, notes: Vec<String>) -> ExitDetails {
        ExitDetails { identity, notes }
    }
}

impl Notice {
    /// Returns the node or the client that this is about, or `None` for the whole run.
    pub fn host(&self) -> Option<Party> {
        match self {
            Notice::Errors(_) | Notice::Resent(_) | Notice::Compared(_) => None,
            Notice::Unnoticed { .. } | Notice::Unfinished { .. } | Notice::Step(_) => None,
            Notice::Incident { host, .. } => Some(*host),
            Notice::Exit { node, .. } | Notice::Stall { node, .. } => Some(Party::Node(*node)),
            Notice::Loss { loss, .. } => loss.lost.first().copied().map(Party::Node),
            Notice::GracefulRestart { node, .. } | Notice::Profile { node, .. } => {
                Some(Party::Node(*node))
            }
            Notice::Assertions(_)
            | Notice::Logs(_)
            | Notice::Exam(_)
            | Notice::Cured { .. }
            | Notice::TooSlow { .. }
            | Notice::Unchecked(_) => None,
            Notice::Sent { node, .. } => Some(Party::Node(*node)),
            Notice::Diverged(difference) => Some(Party::Node(difference.later.node)),
            Notice::ClientAbsent { client } => Some(Party::Client(*client)),
            Notice::Execution(record) => Some(Party::Client(record.client)),
        }
    }
}

/// Writes a phrase that follows the host's name.
impl fmt::Display for Notice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Notice::Errors(level) => level.fmt(f),
            Notice::Incident { incident, .. } => incident.fmt(f),
            Notice::Exit { details, .. } if details.notes.is_empty() => {
                f.write_str("is about to exit")
            }
            Notice::Exit { details, .. } => {
                write!(f, "is about to exit: {}", details.notes.join("; "))
            }
            Notice::Stall { stall, .. } => stall.fmt(f),
            Notice::Profile { profile, .. } => {
                write!(f, "has been profiled (places: {})", profile.places.len())
            }
            Notice::Execution(record) => record.fmt(f),
            Notice::Exam(mark) => mark.fmt(f),
            Notice::Loss { loss, step } => loss.describe(*step, f),
            Notice::GracefulRestart {
                signalled, dropped, ..
            } => {
                let count = dropped.len();
                write!(
                    f,
                    "has restarted gracefully at {signalled} (dropped requests: {count})"
                )
            }
            Notice::Resent(_) => f.write_str("has responded to the requests that were sent again"),
            Notice::Cured { at, kind, .. } => {
                write!(
                    f,
                    "has the violation `{kind}` in a rerun whose faults end at {at}"
                )
            }
            Notice::TooSlow { verb, took, .. } => {
                write!(
                    f,
                    "takes {took:?} for a `{verb}` in a rerun with a longer timeout"
                )
            }
            Notice::Unnoticed { faults } => {
                write!(f, "has used nothing that {} affected", faults.join(", "))
            }
            Notice::Unfinished { step } => write!(f, "has not performed the step {step}"),
            Notice::Step(check) => check.fmt(f),
            Notice::ClientAbsent { .. } => f.write_str("is down"),
            Notice::Unchecked(Omission { name, reason, .. }) => {
                write!(f, "does not test `{name}`: {reason}")
            }
            Notice::Sent {
                group: 0, message, ..
            } => message.fmt(f),
            Notice::Sent { group, message, .. } => write!(f, "in group {group}, {message}"),
            Notice::Diverged(difference) => write!(f, "has diverged: {difference}"),
            Notice::Compared(comparison) => write!(f, "was sent {}", comparison.summary),
            Notice::Assertions(_) | Notice::Logs(_) => f.write_str("is at the end of the run"),
        }
    }
}
