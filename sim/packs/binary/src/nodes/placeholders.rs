//! The values of a node's placeholders, which follow the addresses and the members of the cluster.

use crate::{
    file::{Boot, Document, NodeKind, Topology, with_params},
    template::Values,
};
use squall_history::NodeId;
use squall_run::{NodeContext, SimNet, protocol::Member};
use squall_scenario::{Cluster, Params};

/// All that the placeholders of one boot depend on, apart from the system file.
pub(super) struct Placeholders {
    id: NodeId,
    net: SimNet,
    /// The initial nodes, unless `membership` commands determine the members.
    founders: Option<Vec<NodeId>>,
    cluster: Cluster,
    joins: bool,
    params: Params,
    /// The members that the protocol has reported to a node that joins.
    pub(super) reported: Vec<Member>,
}

impl Placeholders {
    pub(super) fn new(document: &Document, node: &NodeContext) -> Placeholders {
        let founders = node.members.keys().copied();
        Placeholders {
            id: node.id,
            net: node.net.clone(),
            founders: document.membership.is_none().then(|| founders.collect()),
            cluster: node.cluster.clone(),
            joins: node.joins,
            params: document.revealed(node.params()),
            reported: Vec::new(),
        }
    }

    /// Returns all nodes with their current addresses. The members are those that `{peers}` lists.
    pub(super) fn topology(&self, kinds: &[NodeKind]) -> Topology {
        let mut topology = Topology::of_network(kinds, &self.net);
        if let Some(founders) = &self.founders {
            for node in &mut topology.nodes {
                node.is_member = founders.contains(&node.id);
            }
        }
        topology
    }

    /// Returns the current values. `member` is the node that a command adds or removes.
    pub(super) fn values(&self, kinds: &[NodeKind], member: Option<NodeId>) -> Values {
        let topology = self.topology(kinds);
        let own = topology.node(self.id);
        let boot = Boot {
            cluster: &self.cluster,
            joins: self.joins,
            members: if own.role.is_some() {
                &[]
            } else {
                &self.reported
            },
        };
        let mut values = topology.node_values(own, &kinds[own.kind].peers, &boot);
        values.extend(
            member
                .into_iter()
                .flat_map(|id| topology.node(id).member_values()),
        );
        with_params(values, &self.params)
    }
}
