//! The typed facts about programs that a history holds besides operations and observations.

#[cfg(test)]
mod tests;

use crate::error_level::ErrorLevel;
use crate::log_summary::LogSummary;
use crate::loss::{Loss, LossStep};
use crate::places::PlaceProfile;
use crate::resend::{Comparison, ResendRecord};
use crate::{Entry, Incident, NodeId, OpId, Party, SimTime, Stall, assertions::AssertionSummary};
use crate::{execution::ExecutionRecord, identity::Identity, incident::conclusion_of};
use serde::{Deserialize, Serialize};
use std::fmt;

/// The number of entries at the end of a history among which a [`Notice::Resent`] is.
const RESENT_DISTANCE_MAX: usize = 32;

/// A fact about a program. Unlike an [`Observation`](crate::Observation), it can concern a client or
/// the whole run, and it can gain variants and fields.
///
/// [`Notice::of`] reads one from an entry, and [`Notice::into_entry`] makes the entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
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
    /// A trial after the faults has made a step.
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
    /// A rerun without the later faults has a violation of `liveness`, which those faults cure.
    Cured {
        /// The time at which the faults of the rerun end.
        at: SimTime,
        /// The kind of its violation.
        kind: String,
        /// The description of that violation.
        summary: String,
    },
    /// The invariants and the errors in the nodes' output, at the end of the run.
    Logs(Box<LogSummary>),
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
            Notice::Incident { host, .. } => Some(*host),
            Notice::Exit { node, .. } | Notice::Stall { node, .. } => Some(Party::Node(*node)),
            Notice::Loss { loss, .. } => loss.lost.first().copied().map(Party::Node),
            Notice::GracefulRestart { node, .. } | Notice::Profile { node, .. } => {
                Some(Party::Node(*node))
            }
            Notice::Assertions(_) | Notice::Logs(_) | Notice::Cured { .. } => None,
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
            Notice::Compared(comparison) => write!(f, "was sent {}", comparison.summary),
            Notice::Assertions(_) | Notice::Logs(_) => f.write_str("is at the end of the run"),
        }
    }
}

/// Returns the incidents among `entries`, each with its time and host.
pub fn incidents<'h>(
    entries: impl IntoIterator<Item = &'h Entry>,
) -> impl Iterator<Item = (SimTime, Party, Incident)> {
    entries
        .into_iter()
        .filter_map(|entry| match Notice::of(&entry.what)? {
            Notice::Incident { host, incident } => {
                let at = conclusion_of(&incident).map_or(entry.t, |it| it.at);
                Some((at, host, incident))
            }
            _ => None,
        })
}

/// Returns the stalls among `entries`, each with its time and node.
pub fn stalls<'h>(
    entries: impl IntoIterator<Item = &'h Entry>,
) -> impl Iterator<Item = (SimTime, NodeId, Stall)> {
    entries
        .into_iter()
        .filter_map(|entry| match Notice::of(&entry.what)? {
            Notice::Stall { node, stall } => Some((entry.t, node, stall)),
            _ => None,
        })
}

/// Returns the results of a plan's `resend` section, and the conclusion about them if there is one.
pub fn resent(history: &[Entry]) -> Option<(Box<ResendRecord>, Option<Box<Comparison>>)> {
    // Only the entries that end the run, and conclusions, follow them.
    let (last, mut comparison) = (history.iter().rev().take(RESENT_DISTANCE_MAX), None);
    for notice in last.filter_map(|entry| Notice::of(&entry.what)) {
        match notice {
            Notice::Compared(it) => comparison = Some(it),
            Notice::Resent(record) => return Some((record, comparison)),
            _ => {}
        }
    }
    None
}

/// Returns the state of a run's assertions, unless it has none or was stopped early.
pub fn assertion_summary(history: &[Entry]) -> Option<AssertionSummary> {
    // Only the entry that ends the run follows it.
    match Notice::of(&history.iter().nth_back(1)?.what)? {
        Notice::Assertions(summary) => Some(summary),
        _ => None,
    }
}

/// Returns the summary of the nodes' output, unless it is empty or the run was stopped early.
pub fn log_summary(history: &[Entry]) -> Option<LogSummary> {
    // Only conclusions and the entries that end the run follow it, and they all have its time.
    let end = history.last()?.t;
    let mut last = history.iter().rev().take_while(|entry| entry.t == end);
    last.find_map(|entry| match Notice::of(&entry.what)? {
        Notice::Logs(summary) => Some(*summary),
        _ => None,
    })
}

/// Returns the details of the exit of `node` at the time `at`, if its program supplied any.
pub fn exit_details(history: &[Entry], node: NodeId, at: SimTime) -> Option<ExitDetails> {
    let start = history.partition_point(|entry| entry.t < at);
    let mut simultaneous = history[start..].iter().take_while(|entry| entry.t == at);
    simultaneous.find_map(|entry| match Notice::of(&entry.what)? {
        Notice::Exit { node: of, details } if of == node => Some(details),
        _ => None,
    })
}
