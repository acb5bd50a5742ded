//! What follows from the arguments of one fault, as data for the stages that do not know its kind.

use crate::target::{PlannedTarget, ProcessScope};
use squall_history::Event;
use std::time::Duration;

/// The facts about a fault as it is written. The defaults suit most kinds.
#[derive(Clone, Debug, Default)]
pub struct FaultFacts {
    /// What a failure needs if it needs this fault, unless that is the default of the kind's family.
    pub(crate) need: Option<&'static str>,
    /// The smallest cluster that the fault needs, regardless of its target.
    pub(crate) least_nodes: u32,
    /// True if it is a restart that the commands do not see.
    pub(crate) is_unseen: bool,
    /// True if an omitted argument still has to come from the system file.
    pub(crate) is_incomplete: bool,
    /// The process to which the fault is limited on each of its nodes, if any.
    pub process: Option<ProcessScope>,
    /// The name of the system file's action that the fault runs, if it runs one.
    pub(crate) action: Option<String>,
    /// The event that ends the fault early, if any.
    pub until: Option<Event>,
    /// The operations that the fault sends through its target, if it does.
    pub(crate) sends: Option<Sends>,
    /// True if the nodes that the fault stops restart with a system file's second binary.
    pub upgrades: bool,
    /// True if the fault's targets stay down until all faults end.
    pub stays_down: bool,
    /// True if the fault adds a member that stays a learner.
    pub(crate) adds_learner: bool,
    /// True if the nodes that the fault stops get other addresses.
    pub changes_address: bool,
}

/// The facts about a fault whose random choices are resolved.
#[derive(Clone, Debug, Default)]
pub struct PlannedFacts {
    /// The longest time that the fault can last, unless that is the sum of its arguments `for`,
    /// `restart_after` and `return_after`.
    pub(crate) duration: Option<Duration>,
    /// The target of a fault that has no argument for it.
    pub(crate) implicit_target: Option<PlannedTarget>,
    /// The number of nodes that the fault adds to the cluster.
    pub newcomers: u32,
    /// True if the names on the target's disk become durable just before the effects.
    pub keeps_names: bool,
    /// The way in which the effects are hidden from the commands, if they are.
    pub unseen: Option<Unseen>,
    /// The timeout of the operations that start during the fault, if it sets one.
    pub client_timeout: Option<Duration>,
    /// The condition on which clients leave a spike of load, if they do.
    pub leavable_spike: Option<LeavableSpike>,
}

/// The operations that a fault sends through each of its nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Sends {
    /// False for reads.
    pub(crate) is_write: bool,
    /// The number of operations.
    pub(crate) count: u32,
    pub(crate) is_for_all: bool,
}

/// The way in which a fault is hidden from a system file's commands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Unseen {
    /// The number of responses that the commands receive before they are frozen.
    pub after_responses: u64,
    /// The time from the nodes' readiness until the commands continue, if it is not the default.
    pub warm_up: Option<Duration>,
}

/// A spike of load that a client leaves while its writes fail.
#[derive(Clone, Copy, Debug)]
pub struct LeavableSpike {
    /// The number of failed writes in a row after which it does.
    pub failed_writes: u32,
    /// The spike's factor.
    pub times: u32,
}
