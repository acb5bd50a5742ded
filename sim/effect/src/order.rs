//! Orders: the effects whose changes another part of the run makes, as the run unfolds.

use crate::{MessageRule, Preemption};
use squall_history::{Event, ExamPart, NodeId, Party};
use std::time::Duration;

/// An order to the cluster, the clients, a system file's commands, the supervisor or the proxy.
#[derive(Clone, Debug, PartialEq)]
pub enum Order {
    /// Requests the promotion of each of these nodes that is a learner.
    Promote(Vec<NodeId>),
    /// Makes clients send their next operations at once.
    Send {
        /// True for writes, and false for reads.
        is_write: bool,
        /// The number of operations for each node.
        count: u32,
        /// The nodes that receive them.
        through: Vec<Party>,
    },
    /// Ends the active faults, and examines the nodes. Without any part, it has all that the system
    /// guarantees.
    Exam(Vec<ExamPart>),
    /// Runs an action of the system file.
    Action {
        /// The action's name.
        name: String,
        /// The nodes on which its command runs.
        on: Vec<Party>,
    },
    /// Stalls threads, which the supervisor chooses while the programs run.
    Preempt {
        /// The nodes whose threads are stalled.
        on: Vec<Party>,
        /// The places and the lengths of the stalls.
        policy: Preemption,
        /// The time after which the policy ends.
        duration: Duration,
    },
    /// Acts on each message that a rule selects.
    Messages {
        /// The selection and the action.
        rule: MessageRule,
        /// The event that ends the rule early, if any.
        until: Option<Event>,
        /// The time after which the rule has ended, and its last message is delivered.
        duration: Duration,
    },
}
