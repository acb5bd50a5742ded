//! The trials that show whether a cluster tolerates the loss of nodes again after the faults.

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
    /// The node among `needed` that reports or seems to be the leader.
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
    /// Like `Stalled`, but the wait has ended early, because the nodes stayed busy.
    Busy(u64),
    /// Like `Busy`, and they have been so since a wait before the loss, which ended early too.
    StillBusy(u64),
    /// The cluster does not survive this loss even without faults.
    NotTolerated,
    /// In a rerun, the service rejected the writes even before the loss.
    NotCaused,
    /// In a rerun that waited longer, a write succeeded at this time.
    Late(u64),
    /// The cluster survives this loss without faults, but not in a rerun that waited until this time.
    Stuck(u64),
    /// Like `Stuck`, but the nodes stayed busy until this time.
    Livelocked(u64),
    /// One of the further runs could not finish.
    Undecided,
}

impl LossStep {
    /// Returns whether this step shows that the faults have cost the cluster its tolerance.
    pub fn is_violation(self) -> bool {
        matches!(self, LossStep::Stuck(_) | LossStep::Livelocked(_))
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
    /// The plan has no faults, and ends with only this trial.
    Control(Loss),
    /// The plan is unchanged, but this trial waits as long as any recovery may take.
    Extended(Loss),
    /// Like `Extended`, but the wait precedes the loss, because a node may need a quorum to rejoin.
    Postponed(Loss),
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
            LossStep::NotTolerated => f.write_str("is needed for writes even without faults"),
            LossStep::Undecided => {
                write!(f, "was needed, and a run to find out why did not finish")
            }
            LossStep::NotCaused => {
                f.write_str("is not the cause: writes also fail before its loss")
            }
            LossStep::Late(after) => {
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
