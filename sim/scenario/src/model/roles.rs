//! Fits a scenario's cluster to the roles of its system file.

use super::{
    clients::Sticky,
    cluster::Cluster,
    dependency::{Dependency, RoleName},
    recorded_role::RecordedRole,
    scenario::Scenario,
    spec::Spec,
    written_plan::WrittenPlan,
};
use crate::{
    BinarySystem, Decoder, RoleNodes,
    values::List,
    vocabulary::assign_roles,
    yaml::{Diagnostic, Kind, Node},
};
use squall_effect::budget::{Tolerance, Voters};
use squall_history::NodeId;

/// Reports the nodes whose role is not the one that the plan records. Its faults would hit other programs.
///
/// The nodes are not renumbered, because their numbers also select random streams and addresses.
fn check_recorded(d: &mut Decoder, scenario: &Spec, tree: &Node) {
    let current = scenario.role_of_each_node(scenario.cluster.smallest());
    let changes = (1..)
        .zip(&scenario.recorded_roles)
        .filter_map(|(id, recorded)| {
            let node = NodeId(id);
            let old = &recorded.0;
            match current.get(id as usize - 1) {
                Some(new) if new.0 != *old => {
                    Some(format!("{node} was `{old}` and is now `{}`", new.0))
                }
                None if current.is_empty() => {
                    Some(format!("{node} was `{old}` and now has no role"))
                }
                Some(_) | None => None,
            }
        });
    let changes = Vec::from_iter(changes).join(", ");
    if !changes.is_empty() {
        let message = format!("the nodes have other roles than when the plan was made: {changes}");
        let help = "restore the order and the counts of the roles in `nodes`, or of the services in the \
                    Compose files, and put new ones last. Or update `node_roles` and every node that this plan names";
        let place = tree.get("node_roles").unwrap_or(tree).place;
        d.mistakes.push(Diagnostic::new(place, message).help(help));
    }
}

/// Returns the scenario's tree with a `cluster.nodes` that fits the roles, or `None` if it has that
/// key or the default fits.
pub(super) fn with_default_size(tree: &Node, binary: &BinarySystem) -> Option<Node> {
    let given = tree.get("cluster").and_then(|cluster| cluster.get("nodes"));
    if given.is_some_and(|nodes| !nodes.is_explicit_null())
        || binary.accepts_size(Cluster::default().smallest())
    {
        return None;
    }
    let node = |kind| Node {
        place: tree.place,
        kind,
    };
    let text = |text: String| node(Kind::Scalar(text));
    let entry = |key: &str, value| node(Kind::Map(vec![(text(key.to_string()), value)]));
    let size = entry("nodes", text(binary.smallest_size().to_string()));
    let is_mapping = |node: &Node| matches!(node.kind, Kind::Map(_));
    // Leave a malformed section for the decoder to report.
    let is_valid = tree
        .get("cluster")
        .is_none_or(|cluster| is_mapping(cluster) || cluster.is_null());
    (is_mapping(tree) && is_valid).then(|| crate::yaml::merged(tree, &entry("cluster", size)))
}

/// Reports a cluster size, a `sticky` node or a value of `node_roles` that does not fit the roles.
pub(super) fn check(d: &mut Decoder, scenario: &Spec, binary: &BinarySystem, tree: &Node) {
    let place = |section: &str, key: &str| {
        tree.get(section)
            .and_then(|mapping| mapping.get(key))
            .unwrap_or(tree)
            .place
    };
    check_recorded(d, scenario, tree);
    let mut sizes = scenario.cluster.nodes.0.iter();
    if let Some(size) = sizes.find(|size| !binary.accepts_size(**size)) {
        let name = &binary.name;
        let needed = binary.smallest_size();
        let (bound, help) = if !binary.has_fixed_size() {
            ("at least ", "raise `cluster.nodes`")
        } else if binary.roles.is_empty() {
            ("", "remove it: a test runs on one node")
        } else {
            (
                "",
                "remove `cluster.nodes`, or omit the `count` of one role",
            )
        };
        let message = format!(
            "`cluster.nodes` must be {bound}{needed} for the roles of the system file `{name}`, \
             found {size}"
        );
        d.mistakes
            .push(Diagnostic::new(place("cluster", "nodes"), message).help(help));
    } else if let Some(node) = scenario.unreachable_sticky_node() {
        let message = format!("`sticky` names {node}, whose role has `clients: false`");
        let error = Diagnostic::new(place("clients", "sticky"), message);
        d.mistakes
            .push(error.help("name a node that serves clients, or write `each`"));
    }
}

/// The number of failures that the nodes of one role tolerate.
pub struct RoleTolerance {
    /// The nodes of the role, or `None` if the system has no roles.
    pub role: Option<Voters>,
    /// The number of them that may fail. Without roles, it applies to the whole cluster.
    pub tolerance: Tolerance,
}

impl Spec {
    /// Returns each role of the system file with its nodes in a cluster of `size` nodes. The result
    /// is empty if the system has no roles.
    pub fn roles(&self, size: u32) -> Vec<RoleNodes<'_>> {
        let binary = self.profile.binary.as_ref();
        let roles = binary.map_or(&[][..], |binary| &binary.roles);
        assign_roles(roles, size)
    }

    fn role_of_each_node(&self, size: u32) -> Vec<RecordedRole> {
        let roles = self.roles(size).into_iter();
        roles
            .flat_map(|RoleNodes { role, nodes }| {
                vec![RecordedRole(role.name.clone()); nodes.len()]
            })
            .collect()
    }

    /// Returns the value of `node_roles`, which only the plans of systems with roles have.
    pub(super) fn roles_to_record(&self, is_plan: bool) -> Option<List<RecordedRole>> {
        let roles = match (&self.profile.binary, &self.cluster.nodes.0[..]) {
            (Some(_), [size]) if is_plan => self.role_of_each_node(*size),
            _ => self.recorded_roles.clone(),
        };
        (!roles.is_empty()).then_some(List(roles))
    }

    /// Returns the nodes that run a job in a cluster of `size` nodes.
    pub fn jobs(&self, size: u32) -> Vec<NodeId> {
        let roles = self.roles(size).into_iter();
        roles
            .filter(|group| group.role.is_job)
            .flat_map(|group| group.nodes)
            .collect()
    }

    /// Returns the jobs that have completed before the first fault.
    pub fn finished_jobs(&self, size: u32) -> Vec<NodeId> {
        if self.has_setup_phase() {
            self.jobs(size)
        } else {
            Vec::new()
        }
    }

    /// Returns the nodes that may lose their data in a cluster of `size` nodes.
    pub fn caches(&self, size: u32) -> Vec<NodeId> {
        let roles = self.roles(size).into_iter();
        roles
            .filter(|group| group.role.is_cache)
            .flat_map(|group| group.nodes)
            .collect()
    }

    /// Returns the nodes of a role in a cluster of `size` nodes.
    pub(crate) fn nodes_of(&self, name: &RoleName, size: u32) -> Vec<NodeId> {
        let role = self
            .roles(size)
            .into_iter()
            .find(|group| group.role.name == name.0);
        role.map_or(vec![], |group| group.nodes)
    }

    /// Returns the node ids of each role in a cluster of `size` nodes.
    pub fn replica_sets(&self, size: u32) -> Vec<Voters> {
        let ids = |nodes: Vec<NodeId>| nodes.iter().map(|id| u64::from(id.0)).collect();
        self.roles(size)
            .into_iter()
            .map(|group| ids(group.nodes))
            .collect()
    }

    /// Returns the nodes that share the role of `node` in a cluster of `size` nodes, and how many
    /// of them may fail.
    pub fn tolerance_of(&self, node: NodeId, size: u32) -> RoleTolerance {
        let mut roles = self.roles(size).into_iter().zip(self.replica_sets(size));
        let (role, peers) = roles.find(|(group, _)| group.nodes.contains(&node)).unzip();
        let count = peers.as_ref().map_or(size as usize, Voters::len);
        let general = match self.profile.tolerance {
            tolerance if tolerance.of(count) < count => tolerance,
            _ => Tolerance::AllButOne,
        };
        let own = role.and_then(|group| self.profile.role_tolerance.get(&group.role.name));
        RoleTolerance {
            role: peers,
            tolerance: own.copied().unwrap_or(general),
        }
    }

    /// Returns false if the [tolerance of](Self::tolerance_of) `node` is only the default.
    pub fn states_tolerance_of(&self, node: NodeId, size: u32) -> bool {
        let roles = self.roles(size);
        let own = roles.iter().find(|group| group.nodes.contains(&node));
        // A number that covers a whole role is replaced by one that the user has not written.
        let is_applied = self.tolerance_of(node, size).tolerance == self.profile.tolerance;
        (self.profile.states_tolerance && is_applied)
            || own.is_some_and(|group| self.profile.role_tolerance.contains_key(&group.role.name))
    }

    /// Returns the node that all clients are pinned to, if its role may not serve clients.
    pub(crate) fn unreachable_sticky_node(&self) -> Option<NodeId> {
        let binary = self.profile.binary.as_ref()?;
        let Some(Sticky::To(node)) = self.client_options.sticky else {
            return None;
        };
        let mut sizes = self.cluster.nodes.0.iter();
        sizes
            .any(|size| !binary.serves_clients(node, *size))
            .then_some(node)
    }
}

impl Scenario {
    /// Returns the calls between services. There are some only in a calibrated stack.
    pub(crate) fn dependencies(&self) -> &[Dependency] {
        self.calibration()
            .map_or(&[], |calibration| &calibration.dependencies)
    }

    /// Returns whether the system is a stack of services, none of which can have a leader.
    pub(crate) fn is_stack_without_peers(&self) -> bool {
        !self.profile.capabilities.leaders
            && (self.calibration())
                .is_some_and(|calibration| calibration.is_stack_without_replicas())
    }
}

impl WrittenPlan {
    /// Returns a warning if this plan lacks `node_roles`, although its system has several roles.
    pub fn unrecorded_roles_warning(&self) -> Option<String> {
        let roles = self.roles_to_record(true)?.0;
        let roles = Vec::from_iter(roles.iter().map(|role| &role.0));
        (self.recorded_roles.is_empty() && roles.iter().any(|role| *role != roles[0])).then(|| {
            format!(
                "the plan `{}` does not record the roles of its nodes. If their order has changed, \
                 its faults hit other programs, and a pass proves nothing. If it has not, add \
                 `node_roles: {roles:?}`",
                self.name
            )
        })
    }
}
