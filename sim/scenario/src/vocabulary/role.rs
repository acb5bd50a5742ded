//! The roles of a system file, and the nodes that have each of them.

use squall_history::NodeId;

/// One kind of node in a system file. A cluster's nodes are numbered in the order of their roles.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct NodeRole {
    /// The role's key in the system file's `nodes`.
    pub name: String,
    /// The number of nodes, or `None` if the role has all nodes that no other role has.
    pub count: Option<u32>,
    /// Whether clients send requests to these nodes.
    pub serves_clients: bool,
    /// The path of the program, if it is known.
    program: Option<String>,
    /// True if the program runs once, to completion.
    pub(crate) is_job: bool,
    /// True if the nodes may lose their data.
    pub(crate) is_cache: bool,
}

impl NodeRole {
    /// Describes a role. At most one role of a system may have no `count`.
    pub fn new(name: impl Into<String>, count: Option<u32>, serves_clients: bool) -> NodeRole {
        NodeRole {
            name: name.into(),
            count,
            serves_clients,
            program: None,
            is_job: false,
            is_cache: false,
        }
    }

    /// Sets the path of the role's program.
    pub fn with_program(mut self, path: &str) -> NodeRole {
        self.program = Some(path.to_string());
        self
    }

    /// Sets whether the role is a job, and whether it is a cache.
    pub fn with_purpose(self, is_job: bool, is_cache: bool) -> NodeRole {
        NodeRole {
            is_job,
            is_cache,
            ..self
        }
    }

    pub(crate) fn shares_program(&self, other: &NodeRole) -> bool {
        self.program == other.program
    }
}

/// A role with its nodes in a cluster of some size.
#[derive(Clone, Debug)]
pub struct RoleNodes<'r> {
    /// The role.
    pub role: &'r NodeRole,
    /// The nodes that have it.
    pub nodes: Vec<NodeId>,
}

/// Returns each of `roles` with its nodes in a cluster of `size` nodes.
pub(crate) fn assign_roles(roles: &[NodeRole], size: u32) -> Vec<RoleNodes<'_>> {
    let rest = size.saturating_sub(roles.iter().filter_map(|role| role.count).sum());
    let mut ids = (1..=size).map(NodeId);
    let mut take = |count: u32| ids.by_ref().take(count as usize).collect();
    let assigned = roles.iter().map(|role| RoleNodes {
        role,
        nodes: take(role.count.unwrap_or(rest)),
    });
    assigned.collect()
}
