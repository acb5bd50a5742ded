//! Decides whether the addresses and the members of a run may change, and tracks the nodes that
//! clients may contact meanwhile.

use crate::context::changes_members;
use squall_collections::Collect;
use squall_history::NodeId;
use squall_machine::{Machine, Standing};
use squall_scenario::{Plan, faults, faults::Requirement};
use std::{collections::BTreeMap, net::SocketAddr, sync::Arc};

/// The port on which every node listens.
const PORT: u16 = 2379;

/// Returns whether the plan's faults may run the system file's `membership` commands.
fn runs_member_commands(plan: &Plan) -> bool {
    plan.profile().has_member_commands() && changes_members(plan)
}

/// Returns whether programs must look up other hosts by DNS, because the plan changes the responses.
pub(crate) fn needs_dns(plan: &Plan) -> bool {
    let affects_names = |fault: &dyn faults::Fault| {
        fault.facts().changes_address
            || faults::find(fault.kind()).is_some_and(|kind| kind.requires(Requirement::Dns))
    };
    runs_member_commands(plan) || plan.faults.iter().any(|it| affects_names(&*it.fault))
}

/// Prepares the machine's directory for the faults of `plan`.
pub(crate) fn configure(machine: &Machine, plan: &Plan) {
    if needs_dns(plan) {
        let reserves = plan.nodes() + 1..=machine.config().nodes;
        let outside = reserves.filter(|_| runs_member_commands(plan));
        machine.resolve_by_dns(&Vec::from_iter(outside.map(|id| machine.node(NodeId(id)))));
    }
}

/// Returns the current address of each of `nodes`.
pub(crate) fn addresses(
    machine: &Machine,
    nodes: impl IntoIterator<Item = NodeId>,
) -> BTreeMap<NodeId, SocketAddr> {
    let address = |id| (id, machine.addr(machine.node(id), PORT));
    nodes.into_iter().map(address).collect_map()
}

/// The nodes whose roles serve clients.
#[derive(Clone)]
pub(crate) struct Contacts {
    pub(crate) machine: Arc<Machine>,
    pub(crate) nodes: Vec<NodeId>,
}

impl Contacts {
    /// Returns those that a command has not removed or begun to remove, and that no command has yet to
    /// add, with their current addresses.
    pub(crate) fn current(&self) -> BTreeMap<NodeId, SocketAddr> {
        let machine = &*self.machine;
        let is_member = |id: &NodeId| machine.standing(machine.node(*id)) == Standing::Member;
        addresses(machine, self.nodes.iter().copied().filter(is_member))
    }
}
