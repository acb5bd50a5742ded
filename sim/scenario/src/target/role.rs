//! Targets that select nodes by their role in a system file, such as `{ role: sentinel }`.

mod syntax;

use crate::{NodeRole, vocabulary::assign_roles};
use squall_collections::DynSort;
use squall_history::{NodeId, SeededStream};

/// The part of a role's nodes that a target selects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Share {
    All,
    Minority,
    Majority,
    Count(u32),
}

impl Share {
    /// Returns the smallest number of nodes of which this share is not empty.
    fn min_nodes(self) -> u32 {
        match self {
            Share::All | Share::Majority => 1,
            Share::Minority => 3,
            Share::Count(count) => count,
        }
    }
}

/// All nodes of one role, or some of them at random. A plan names the chosen nodes instead.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RoleTarget {
    /// All roles of the system, which determine the ids of this role's nodes.
    roles: Vec<NodeRole>,
    /// The position of this role in `roles`.
    index: usize,
    share: Share,
}

impl RoleTarget {
    /// Returns the target that selects every node of `roles[index]`.
    pub(crate) fn all(roles: &[NodeRole], index: usize) -> RoleTarget {
        RoleTarget {
            roles: roles.to_vec(),
            index,
            share: Share::All,
        }
    }

    /// Returns whether the target always selects every node of the cluster.
    pub(crate) fn is_whole_cluster(&self) -> bool {
        self.roles.len() == 1 && self.share == Share::All
    }

    /// Returns the size of the smallest cluster in which the role has enough nodes.
    pub(super) fn min_nodes(&self) -> u32 {
        let counted: u32 = self.roles.iter().filter_map(|role| role.count).sum();
        match self.roles[self.index].count {
            Some(_) => counted,
            None => counted + self.share.min_nodes(),
        }
    }

    /// Chooses the nodes in a cluster of `size` nodes, and returns them in order.
    pub(super) fn choose(&self, rng: &mut SeededStream, size: u32) -> Vec<NodeId> {
        let mut nodes = assign_roles(&self.roles, size)
            .swap_remove(self.index)
            .nodes;
        rng.shuffle(&mut nodes);
        nodes.truncate(match self.share {
            Share::All => nodes.len(),
            Share::Minority => nodes.len().saturating_sub(1) / 2,
            Share::Majority => nodes.len() / 2 + 1,
            Share::Count(count) => count as usize,
        });
        nodes.dyn_sort();
        nodes
    }
}
