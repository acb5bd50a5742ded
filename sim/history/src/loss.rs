//! The trials with which an exam shows whether a cluster tolerates the loss of nodes.

use crate::{NodeId, format_duration};
use serde::{Deserialize, Serialize};
use std::{fmt, time::Duration};

/// A set of nodes that a trial cuts off, so that a quorum needs all the others.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Loss {
    /// The nodes that are cut off or down. There is at least one.
    pub lost: Vec<NodeId>,
    /// The other nodes of their role, or the other voters.
    pub needed: Vec<NodeId>,
    /// The node that reports or seems to be the leader when the trial begins.
    pub leader: Option<NodeId>,
}

/// The progress of a trial. Times are in nanoseconds since the nodes were cut off, or would have
/// been if the loss were not postponed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum LossStep {
    /// The nodes have been cut off.
    Began,
    /// A write has succeeded at this time.
    Survived(u64),
    /// No write has succeeded until this time. A conclusion follows.
    Stalled(u64),
    /// Like `Stalled`, but the wait has ended early, because the nodes stayed busy. Only earlier
    /// releases record this.
    Busy(u64),
    /// Like `Busy`, and they have been so since a wait before the loss, which ended early too. Only
    /// earlier releases record this.
    StillBusy(u64),
    /// Even without faults, no write succeeded after this loss by the deadline.
    NotTolerated,
    /// Like `NotTolerated`, although the user has stated that the cluster tolerates this loss.
    Disproved,
    /// In a rerun, the service rejected the writes even before the loss.
    NotCaused,
    /// In a rerun that waited longer, a write succeeded at this time.
    Late(u64),
    /// Like `Late`, but the cluster is about as slow without faults.
    Failover(u64),
    /// The cluster survives this loss without faults, but not in a rerun that waited until this time.
    Stuck(u64),
    /// Like `Stuck`, but busy nodes ended the wait at this time. Only earlier releases record this.
    Livelocked(u64),
    /// One of the further runs could not finish, or could not make its trial.
    Undecided,
}

impl LossStep {
    /// Returns whether this step shows that the cluster lacks a tolerance that it must have.
    pub fn is_violation(self) -> bool {
        matches!(self, LossStep::Stuck(_) | LossStep::Disproved)
    }

    /// Returns whether this step is the result of further runs, and so was appended to its history.
    pub fn is_conclusion(self) -> bool {
        !matches!(
            self,
            LossStep::Began
                | LossStep::Survived(_)
                | LossStep::Stalled(_)
                | LossStep::Busy(_)
                | LossStep::StillBusy(_)
        )
    }
}

/// A further run that helps to conclude a stalled trial.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LossRun {
    /// The plan has no faults, and ends with only this trial, which waits as long as any recovery may take.
    /// If it [cuts off the leader](Loss::has_leader), so do the other trials of its part.
    Control(Loss),
    /// The plan is unchanged, but this trial waits as long.
    Extended(LongTrial),
    /// Like `Extended`, but the wait precedes the loss, because a node may need a quorum to rejoin.
    Postponed(LongTrial),
}

/// A stalled trial that a rerun gives more time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LongTrial {
    /// The nodes that it cuts off.
    pub loss: Loss,
    /// The number of trials that precede it in its run.
    pub number: usize,
    /// The least time to wait after the loss. It derives from the failover in a run without faults.
    pub failover_limit: Duration,
}

impl LossRun {
    /// Returns the trial that gets more time, or `None` for a control run.
    pub fn long_trial(&self) -> Option<&LongTrial> {
        match self {
            LossRun::Control(_) => None,
            LossRun::Extended(trial) | LossRun::Postponed(trial) => Some(trial),
        }
    }
}

/// Lists nodes as in "n1, n2 and n3".
pub fn list_nodes(nodes: &[NodeId]) -> String {
    let names = Vec::from_iter(nodes.iter().map(NodeId::to_string));
    match names.split_last() {
        Some((last, others)) if !others.is_empty() => format!("{} and {last}", others.join(", ")),
        _ => names.concat(),
    }
}

impl Loss {
    /// Returns whether the leader is among the lost nodes, so that another must take over.
    pub fn has_leader(&self) -> bool {
        self.leader
            .is_some_and(|leader| self.lost.contains(&leader))
    }

    /// Writes a phrase that follows the name of the first lost node.
    pub(crate) fn describe(&self, step: LossStep, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let time = |nanos: u64| format_duration(Duration::from_millis(nanos.div_ceil(1_000_000)));
        match step {
            LossStep::Began => {
                f.write_str("is cut off")?;
                if let [_, others @ ..] = &self.lost[..]
                    && !others.is_empty()
                {
                    write!(f, " with {}", list_nodes(others))?;
                }
                write!(
                    f,
                    ", to test whether {} can serve",
                    list_nodes(&self.needed)
                )
            }
            LossStep::Survived(after) => {
                write!(
                    f,
                    "is still cut off, and a write succeeds after {}",
                    time(after)
                )
            }
            LossStep::Stalled(wait) => {
                write!(
                    f,
                    "is still cut off, and no write has succeeded in {}",
                    time(wait)
                )
            }
            LossStep::Busy(wait) | LossStep::StillBusy(wait) => {
                write!(
                    f,
                    "is still cut off, and the nodes have been busy for {} without a write",
                    time(wait)
                )
            }
            LossStep::NotTolerated | LossStep::Disproved => {
                f.write_str("stops writes until the deadline, even if it is lost without faults")
            }
            LossStep::Undecided => {
                write!(f, "was needed, and no further run has shown why")
            }
            LossStep::NotCaused => {
                f.write_str("is not the cause: writes also fail before its loss")
            }
            LossStep::Late(after) | LossStep::Failover(after) => {
                write!(
                    f,
                    "is not needed in a longer run: a write succeeds after {}",
                    time(after)
                )
            }
            LossStep::Stuck(_) | LossStep::Livelocked(_) => {
                f.write_str("is not needed for writes in a run without faults")
            }
        }
    }
}
