//! The nodes of a run with their roles and addresses, and the placeholders that describe them.

use super::template::Values;
use super::{
    commands::MEMBER, document::Document, nodes::NodeKind, ports::Ports, sections::Peers,
    values::is_host_name,
};
use squall_history::NodeId;
use squall_machine::{SimNet, Standing};
use squall_run::protocol::Member;
use squall_scenario::Cluster;
use std::{
    collections::BTreeSet,
    net::{IpAddr, Ipv4Addr, SocketAddr},
};

/// The path at which programs can read the directory of the system file.
pub const SYSTEM_DIR: &str = "/opt/system";

/// The prefix of the placeholders that describe the first node, as in `{first.ip}`.
const FIRST: &str = "first";

/// One node of a run.
#[derive(Clone, Debug)]
pub struct NodeInfo {
    /// The node's id, from 1.
    pub id: NodeId,
    /// The node's key in `nodes`, if the system file has roles.
    pub role: Option<String>,
    /// The position of the node's role in [`Document::kinds`].
    pub kind: usize,
    /// The node's position among those of its role, from 0.
    role_index: u32,
    /// The names from `hostname` and `aliases`, and those that Docker would derive.
    aliases: Vec<String>,
    /// The node's address in the simulated network.
    pub ip: IpAddr,
    /// The ports for clients and for peers.
    pub ports: Ports,
    /// True if clients may send requests to the node.
    pub serves_clients: bool,
    /// False if a `membership` command has yet to add the node, or has removed it.
    pub is_member: bool,
}

impl NodeInfo {
    /// Returns the placeholders that describe this node alone.
    pub fn values(&self) -> Values {
        let mut values = Values::new();
        set(&mut values, "name", self.id);
        set(&mut values, "id", self.id.0);
        set(&mut values, "index", self.id.0 - 1);
        set(&mut values, "ip", self.ip);
        for (name, port) in self.ports.iter() {
            set(&mut values, &format!("{name}_port"), port);
        }
        if let Some(role) = &self.role {
            set(&mut values, "role", role);
            set(&mut values, "role_id", self.role_index + 1);
            set(&mut values, "role_index", self.role_index);
        }
        values
    }

    /// Returns the placeholders that describe this node to the command that adds or removes it.
    pub fn member_values(&self) -> Values {
        let own = self.values().into_iter();
        Values::from_iter(own.map(|(name, value)| (format!("{MEMBER}.{name}"), value)))
    }

    /// Returns the placeholders that describe `member`, which has this node's client port.
    fn values_of(&self, member: &Member) -> Values {
        let mut values = self.values();
        set(&mut values, "name", &member.name);
        set(&mut values, "id", member.id);
        set(&mut values, "index", member.id.saturating_sub(1));
        set(&mut values, "ip", &member.ip);
        set(&mut values, "peer_port", member.peer_port);
        values
    }
}

fn set(values: &mut Values, name: &str, value: impl ToString) {
    values.insert(name.to_string(), Ok(value.to_string()));
}

/// Formats a list of nodes, or returns the reason why `form` does not fit one of them.
fn list<'v>(form: &Peers, nodes: impl Iterator<Item = &'v Values>) -> Result<String, String> {
    let items = nodes.map(|node| {
        form.each.try_expand(node).map_err(|name| {
            format!("`peers.each` uses `{{{name}}}`, which some of these nodes do not have")
        })
    });
    let items: Vec<String> = items.collect::<Result<_, _>>()?;
    Ok(items.join(&form.separator.0))
}

/// The nodes of a run, in the order of their ids.
#[derive(Clone, Debug)]
pub struct Topology {
    /// All nodes, in the order of their ids.
    pub nodes: Vec<NodeInfo>,
}

impl Topology {
    /// Assigns the roles of `kinds` to the nodes with these addresses.
    pub fn new(kinds: &[NodeKind], addresses: impl IntoIterator<Item = IpAddr>) -> Topology {
        let addresses: Vec<IpAddr> = addresses.into_iter().collect();
        let fixed: u32 = kinds.iter().filter_map(|kind| kind.count).sum();
        let rest = (addresses.len() as u32).saturating_sub(fixed);
        let slots = kinds.iter().enumerate().flat_map(|(position, kind)| {
            (0..kind.count.unwrap_or(rest)).map(move |index| (position, kind, index))
        });
        // Nodes that join follow the initial ones of all roles.
        let changing = kinds
            .iter()
            .enumerate()
            .find(|it| it.1.has_changing_members);
        let later = changing.into_iter().flat_map(|(position, kind)| {
            (kind.count.unwrap_or(rest)..).map(move |index| (position, kind, index))
        });
        let nodes = (1..).zip(addresses).zip(slots.chain(later));
        let nodes = nodes.map(|((id, ip), (position, kind, role_index))| NodeInfo {
            id: NodeId(id),
            role: kind.role.clone(),
            kind: position,
            role_index,
            aliases: (kind.container.names().cloned())
                .chain(
                    kind.service
                        .iter()
                        .flat_map(|it| it.names.of_container(role_index + 1)),
                )
                .collect(),
            ip,
            ports: kind.ports.clone(),
            serves_clients: kind.serves_clients,
            is_member: true,
        });
        Topology {
            nodes: nodes.collect(),
        }
    }

    /// Returns the nodes of the current run, including those that may join it later.
    ///
    /// # Panics
    /// If called outside a simulated process.
    pub fn current(document: &Document) -> Topology {
        Topology::of_network(&document.kinds(), &SimNet::current())
    }

    /// Like [`Topology::current`], for the run to which `net` belongs.
    pub fn of_network(kinds: &[NodeKind], net: &SimNet) -> Topology {
        let mut records = net.directory();
        records.retain(|host| host.name.starts_with('n'));
        let mut topology = Topology::new(kinds, records.iter().map(|host| host.ip));
        for (node, record) in topology.nodes.iter_mut().zip(records) {
            node.is_member = record.standing != Standing::Outside;
        }
        topology
    }

    /// Returns the nodes that belong to the cluster.
    pub fn members(&self) -> impl Iterator<Item = &NodeInfo> {
        self.nodes.iter().filter(|node| node.is_member)
    }

    /// Returns real nodes with these client addresses. They have the first role that serves clients.
    pub fn of_endpoints(document: &Document, endpoints: &[SocketAddr]) -> Topology {
        let serving = document.kinds().into_iter().find(|it| it.serves_clients);
        let mut kind = serving.expect("a valid system file has a role that serves clients");
        kind.count = None;
        let mut topology = Topology::new(&[kind], endpoints.iter().map(SocketAddr::ip));
        for (node, endpoint) in topology.nodes.iter_mut().zip(endpoints) {
            node.ports = node.ports.with_client(endpoint.port());
        }
        topology
    }

    /// Returns the smallest cluster that has every role, against which templates are checked.
    pub fn smallest(kinds: &[NodeKind]) -> Topology {
        let size: u32 = kinds.iter().map(|kind| kind.count.unwrap_or(1)).sum();
        Topology::new(kinds, (0..size).map(|_| Ipv4Addr::UNSPECIFIED.into()))
    }

    /// Returns each further name of each node, with the node's id.
    pub fn node_aliases(&self) -> Vec<(String, NodeId)> {
        let mut all = Vec::new();
        for node in &self.nodes {
            for name in node.role.iter().chain(&node.aliases) {
                let entry = (name.clone(), node.id);
                if !is_host_name(name) && !all.contains(&entry) {
                    all.push(entry);
                }
            }
        }
        all
    }

    /// Returns each further name of each member, with its address.
    pub fn aliases(&self) -> Vec<(String, IpAddr)> {
        let all = self.node_aliases().into_iter();
        let of_members = all.filter(|(_, id)| self.node(*id).is_member);
        of_members
            .map(|(name, id)| (name, self.node(id).ip))
            .collect()
    }

    /// Returns the node with this id, which must exist.
    pub fn node(&self, id: NodeId) -> &NodeInfo {
        &self.nodes[id.0 as usize - 1]
    }

    /// Returns the placeholders that describe the cluster. Lists have the form `peers`, and those
    /// named `other_peers` leave out the node `own`.
    fn cluster_values(&self, peers: &Peers, own: Option<NodeId>) -> Values {
        let mut values = Values::new();
        set(&mut values, "data_dir", squall_supervisor::DATA_DIR);
        set(&mut values, "system_dir", SYSTEM_DIR);
        let all: Vec<(&NodeInfo, Values)> = self
            .nodes
            .iter()
            .filter(|node| node.is_member || Some(node.id) == own)
            .map(|node| (node, node.values()))
            .collect();
        set(&mut values, "node_count", all.len());
        let add_lists = |values: &mut Values, prefix: &str, role: Option<&str>| {
            let nodes = all
                .iter()
                .filter(|(node, _)| role.is_none() || node.role.as_deref() == role);
            let listed = list(peers, nodes.clone().map(|(_, values)| values));
            values.insert(format!("{prefix}peers"), listed);
            if own.is_some() {
                let others = nodes.clone().filter(|(node, _)| Some(node.id) != own);
                let listed = list(peers, others.map(|(_, values)| values));
                values.insert(format!("{prefix}other_peers"), listed);
            }
            nodes.count()
        };
        let add_node = |values: &mut Values, prefix: &str, node: &Values| {
            let described = node.iter().filter(|(name, _)| !name.starts_with("role"));
            values
                .extend(described.map(|(name, value)| (format!("{prefix}.{name}"), value.clone())));
        };
        add_lists(&mut values, "", None);
        add_node(&mut values, FIRST, &all[0].1);
        let mut seen = BTreeSet::new();
        for (node, described) in all.iter().filter(|(node, _)| seen.insert(node.kind)) {
            if let Some(role) = &node.role {
                add_node(&mut values, role, described);
                let count = add_lists(&mut values, &format!("{role}."), Some(role));
                set(&mut values, &format!("{role}.count"), count);
            }
        }
        values
    }

    /// Returns the placeholders of a client program. Its ports are those of the first node that
    /// serves clients.
    pub fn client_values(&self, peers: &Peers) -> Values {
        let mut values = self.cluster_values(peers, None);
        let contact = self.nodes.iter().find(|node| node.serves_clients);
        for (name, port) in contact.iter().flat_map(|node| node.ports.iter()) {
            set(&mut values, &format!("{name}_port"), port);
        }
        values
    }

    /// Returns the placeholders for one boot of a node.
    pub fn node_values(&self, node: &NodeInfo, peers: &Peers, boot: &Boot<'_>) -> Values {
        let mut values = self.cluster_values(peers, Some(node.id));
        values.extend(node.values());
        if !boot.members.is_empty() {
            let members: Vec<Values> = boot.members.iter().map(|m| node.values_of(m)).collect();
            let others = members
                .iter()
                .filter(|member| member["name"] != values["name"]);
            let others = list(peers, others);
            values.insert("other_peers".into(), others);
            values.insert("peers".into(), list(peers, members.iter()));
        }
        let (cluster, timeouts) = (boot.cluster, boot.cluster.election_timeouts());
        let state = if boot.joins { "existing" } else { "new" };
        set(&mut values, "cluster_state", state);
        set(&mut values, "heartbeat_ms", cluster.heartbeat.as_millis());
        set(&mut values, "election_timeout_ms", timeouts.min.as_millis());
        set(
            &mut values,
            "election_timeout_max_ms",
            timeouts.max.as_millis(),
        );
        set(&mut values, "snapshot_every", cluster.snapshot_every.0);
        set(&mut values, "pre_vote", cluster.pre_vote);
        values
    }
}

/// The circumstances of one boot that placeholders describe.
pub struct Boot<'a> {
    /// The cluster's settings in the plan.
    pub cluster: &'a Cluster,
    /// True if the node joins a running cluster.
    pub joins: bool,
    /// The members to list in `{peers}`. If empty, those are the nodes of the topology.
    pub members: &'a [Member],
}
