//! The parts of an exam, and the marks that they leave in a history.

use crate::{Event, FaultRef, NodeId, SimTime, format_duration, list_nodes};
use serde::{Deserialize, Serialize};
use std::{fmt, time::Duration};

/// A part of the exam. They run in this order, because a restart cures damage in memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ExamPart {
    /// Each follower is needed for a write.
    Quorum,
    /// Each node leads, and serves reads.
    Leaders,
    /// All nodes are killed, and serve again.
    Restart,
    /// All nodes lose their unsynced data, and serve again.
    PowerLoss,
}

impl ExamPart {
    /// Every part, in order.
    pub const ALL: [ExamPart; 4] = [
        ExamPart::Quorum,
        ExamPart::Leaders,
        ExamPart::Restart,
        ExamPart::PowerLoss,
    ];

    /// The kind of fault under which an exam records its effects.
    pub const KIND: &'static str = "exam";

    /// Returns the name in scenarios.
    pub fn name(self) -> &'static str {
        match self {
            ExamPart::Quorum => "quorum",
            ExamPart::Leaders => "leaders",
            ExamPart::Restart => "restart",
            ExamPart::PowerLoss => "power-loss",
        }
    }

    /// Returns whether the part restarts the nodes.
    pub fn restarts(self) -> bool {
        self >= ExamPart::Restart
    }

    /// Returns the part whose [fault](Self::fault) has this id.
    pub fn of_fault(id: &str) -> Option<ExamPart> {
        ExamPart::ALL.into_iter().find(|part| part.fault().id == id)
    }

    /// Returns whether the part has the effect of the fault with this kind or id.
    pub fn acts_as(self, fault: &str) -> bool {
        let kinds: &[&str] = match self {
            ExamPart::Quorum | ExamPart::Leaders => &["partition"],
            ExamPart::Restart => &["kill", "restart"],
            ExamPart::PowerLoss => &["kill", "restart", "disk-lose-unsynced"],
        };
        kinds.contains(&fault) || fault == ExamPart::KIND || fault == self.fault().id
    }

    /// Returns the name of its obligation, such as `exam/restart`.
    pub fn claim(self) -> String {
        format!("{}/{}", ExamPart::KIND, self.name())
    }

    /// Returns the fault that represents this part of a closing exam, such as `exam-restart`.
    pub fn fault(self) -> FaultRef {
        FaultRef {
            id: format!("{}-{}", ExamPart::KIND, self.name()),
            kind: ExamPart::KIND.to_string(),
        }
    }
}

/// The way in which a service has failed to return after all its nodes restarted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Setback {
    /// No read has succeeded.
    NotServed,
    /// Some reads have succeeded, but this one has not.
    Unreadable(String),
    /// No write has succeeded.
    NoWrites,
    /// These nodes have not become ready.
    NotRejoined(Vec<NodeId>),
}

/// A point in the course of an exam.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ExamMark {
    /// The final reads are over, and all further operations belong to the closing exam.
    Opened,
    /// A part begins.
    Began(ExamPart),
    /// A part has nothing to examine in this system, for this reason.
    Needless(ExamPart, String),
    /// This node has become the leader, and has served the client.
    Led(NodeId),
    /// Another round of final reads begins.
    Reading,
    /// A stage ends.
    Read,
    /// The service has missed the deadline of a part, which was this many nanoseconds away.
    Stuck(ExamPart, Setback, u64),
    /// The service has served throughout a part. The checkers examine its responses.
    Passed(ExamPart),
    /// The closing exam is over.
    Closed,
    /// The closing exam had a forbidden event, which it does not have without the faults.
    Exposed {
        /// The event.
        event: Event,
        /// The node that it concerns.
        node: Option<NodeId>,
        /// The time of its first occurrence.
        at: SimTime,
    },
}

/// Writes a phrase that follows the name of the run.
impl fmt::Display for ExamMark {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ExamMark::Opened => f.write_str("has made its final reads"),
            ExamMark::Began(part) => write!(f, "begins the exam's part `{}`", part.name()),
            ExamMark::Needless(part, why) => {
                write!(f, "needs no part `{}`, since {why}", part.name())
            }
            ExamMark::Led(node) => write!(f, "was served with {node} as the leader"),
            ExamMark::Reading => f.write_str("reads all data again"),
            ExamMark::Read => f.write_str("has read the data"),
            ExamMark::Stuck(part, setback, wait) => {
                match setback {
                    Setback::NotServed => f.write_str("no client was served")?,
                    Setback::Unreadable(read) => write!(f, "`{read}` never succeeded")?,
                    Setback::NoWrites => f.write_str("no write succeeded")?,
                    Setback::NotRejoined(nodes) => {
                        write!(f, "{} did not become ready", list_nodes(nodes))?;
                    }
                }
                let wait = format_duration(Duration::from_nanos(*wait));
                let fault = match part {
                    ExamPart::PowerLoss => "a power loss",
                    ExamPart::Quorum | ExamPart::Leaders | ExamPart::Restart => "a restart",
                };
                write!(f, " within {wait} of {fault} of all nodes")
            }
            ExamMark::Passed(part) => write!(f, "ends the exam's part `{}`", part.name()),
            ExamMark::Closed => f.write_str("ends the exam"),
            ExamMark::Exposed { event, .. } => {
                write!(f, "has no `{}` in an exam without faults", event.name())
            }
        }
    }
}
