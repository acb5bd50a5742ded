//! The three forms of a fault's target: as written in a scenario, as fixed in a plan, and as the
//! actual hosts when the fault fires.

use super::role::RoleTarget;
use crate::effect::{ClusterView, Party, RunSize};
use squall_collections::DynSort;
use squall_history::{ClientId, GroupRole, NodeId, ReplicaGroup, SeededStream};

/// The target of a fault as written in a scenario. It may be a random choice.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Target {
    /// One random node.
    One,
    /// Every node.
    All,
    /// A random set of nodes, as large as possible while the rest still form a quorum.
    Minority,
    /// A random quorum of the smallest size.
    Majority,
    /// A random third of the nodes. The count is rounded down, but is at least one.
    MinorityThird,
    /// The given number of nodes, chosen at random.
    Some(u32),
    /// One random follower.
    OneFollower,
    /// Every client.
    Clients,
    /// The given number of clients, chosen at random.
    SomeClients(u32),
    /// A target that involves no random choice.
    Chosen(PlannedTarget),
    /// All or some of the nodes that have a role in the system file.
    Role(RoleTarget),
}

/// The target of a fault in a plan: either named hosts, or a role that is resolved when the fault
/// fires.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PlannedTarget {
    /// The current leader.
    Leader,
    /// All nodes except the current leader.
    Followers,
    /// The follower at this position when the followers are sorted by node id. Positions start at
    /// 1, and wrap around after the last follower.
    Follower(u32),
    /// The current leader or followers of one replica group.
    InGroup(GroupRole),
    /// The node or client that the fault's triggering event (`when`) is about.
    Subject,
    /// The client holding an exclusive resource, such as a lock. The field is the keyword that the
    /// system defines for this target.
    Holder(&'static str),
    /// The hosts that another fault most recently targeted. The field is the name in that fault's
    /// `as` key.
    Bound(String),
    /// These nodes and clients.
    Named(Vec<Party>),
}

impl Target {
    /// The leader at the time that the fault fires.
    pub const LEADER: Target = Target::Chosen(PlannedTarget::Leader);
    /// All nodes except the leader at the time that the fault fires.
    pub const FOLLOWERS: Target = Target::Chosen(PlannedTarget::Followers);
    /// The node or client that the fault's triggering event (`when`) is about.
    pub const SUBJECT: Target = Target::Chosen(PlannedTarget::Subject);

    /// Returns the target that consists of these nodes and clients.
    pub fn from_parties(parties: Vec<Party>) -> Target {
        Target::Chosen(PlannedTarget::Named(parties))
    }
}

impl Target {
    /// Returns the target for the node with this number.
    pub(crate) fn node(number: u32) -> Target {
        Target::from_parties(vec![Party::Node(NodeId(number))])
    }

    /// Returns the target for the hosts of the fault that has `as: NAME`.
    pub(crate) fn bound(name: &str) -> Target {
        Target::Chosen(PlannedTarget::Bound(name.to_string()))
    }

    /// Returns whether the target consists only of clients.
    pub(crate) fn is_only_clients(&self) -> bool {
        match self {
            Target::Chosen(PlannedTarget::Named(parties)) => {
                parties.iter().all(|p| matches!(p, Party::Client(_)))
            }
            other => other.includes_clients(),
        }
    }

    /// Returns whether the target explicitly includes a client.
    pub(crate) fn includes_clients(&self) -> bool {
        match self {
            Target::Clients | Target::SomeClients(_) | Target::Chosen(PlannedTarget::Holder(_)) => {
                true
            }
            Target::Chosen(PlannedTarget::Named(parties)) => {
                parties.iter().any(|p| matches!(p, Party::Client(_)))
            }
            Target::One
            | Target::All
            | Target::Minority
            | Target::Majority
            | Target::MinorityThird
            | Target::Some(_) => false,
            Target::OneFollower | Target::Role(_) => false,
            Target::Chosen(
                PlannedTarget::Leader
                | PlannedTarget::Followers
                | PlannedTarget::Follower(_)
                | PlannedTarget::InGroup(_)
                | PlannedTarget::Bound(_)
                | PlannedTarget::Subject,
            ) => false,
        }
    }

    /// Resolves the target's random choice. Roles such as the leader are left for the run to
    /// resolve.
    pub(super) fn choose(
        &self,
        rng: &mut SeededStream,
        size: RunSize,
        idle: &[NodeId],
    ) -> PlannedTarget {
        let nodes = size.nodes;
        let active = nodes.saturating_sub(idle.len() as u32).max(1);
        let majority = active / 2 + 1;
        let count = match self {
            Target::Chosen(chosen) => return chosen.clone(),
            Target::Role(role) => {
                let chosen = role.choose(rng, nodes).into_iter();
                return PlannedTarget::Named(chosen.map(Party::Node).collect());
            }
            Target::One => 1,
            Target::Minority => (active - majority).max(u32::from(!idle.is_empty())),
            Target::Majority => majority,
            Target::MinorityThird => (active / 3).max(1),
            Target::Some(n) => (*n).min(nodes),
            Target::All => nodes,
            Target::OneFollower => {
                return PlannedTarget::Follower(
                    rng.in_range(1..=u64::from((nodes - 1).max(1))) as u32
                );
            }
            Target::Clients | Target::SomeClients(_) => {
                let mut clients: Vec<Party> = (1..=size.clients)
                    .map(|id| Party::Client(ClientId(id)))
                    .collect();
                if let Target::SomeClients(n) = self {
                    rng.shuffle(&mut clients);
                    clients.truncate(*n as usize);
                    clients.dyn_sort();
                }
                return PlannedTarget::Named(clients);
            }
        };
        let mut ids: Vec<Party> = (1..=nodes).map(|id| Party::Node(NodeId(id))).collect();
        rng.shuffle(&mut ids);
        ids.dyn_sort_by_key(|party| matches!(party, Party::Node(id) if idle.contains(id)));
        ids.truncate(count as usize);
        ids.dyn_sort();
        PlannedTarget::Named(ids)
    }

    /// Returns the minimum number of nodes that a cluster needs for this target to exist.
    pub(crate) fn min_nodes(&self) -> u32 {
        match self {
            Target::Minority => 3,
            Target::Role(role) => role.min_nodes(),
            Target::OneFollower
            | Target::Chosen(
                PlannedTarget::Followers
                | PlannedTarget::Follower(_)
                | PlannedTarget::InGroup(GroupRole::Followers(_)),
            ) => 2,
            Target::Some(n) => *n,
            Target::One
            | Target::All
            | Target::Majority
            | Target::MinorityThird
            | Target::Clients
            | Target::SomeClients(_) => 1,
            Target::Chosen(
                PlannedTarget::Leader
                | PlannedTarget::InGroup(GroupRole::Leader(_))
                | PlannedTarget::Subject
                | PlannedTarget::Holder(_)
                | PlannedTarget::Bound(_)
                | PlannedTarget::Named(_),
            ) => 1,
        }
    }

    /// Returns whether the target can match only while a node is known to be the leader.
    pub(crate) fn needs_leader(&self) -> bool {
        use PlannedTarget::{Follower, Followers, Leader};
        matches!(
            self,
            Target::OneFollower | Target::Chosen(Leader | Followers | Follower(_))
        )
    }

    /// Returns the replica group whose leader the target depends on, if it names one.
    pub fn group(&self) -> Option<ReplicaGroup> {
        match self {
            Target::Chosen(PlannedTarget::InGroup(role)) => Some(role.group()),
            _ => None,
        }
    }

    /// Returns the nodes and clients that the target names explicitly.
    pub(crate) fn named(&self) -> &[Party] {
        if let Target::Chosen(PlannedTarget::Named(parties)) = self {
            parties
        } else {
            &[]
        }
    }
}

impl PlannedTarget {
    /// Returns the nodes that match the target in the current state of the cluster. Matching
    /// clients are left out.
    pub(crate) fn nodes(&self, view: &ClusterView) -> Vec<NodeId> {
        self.resolve(view)
            .into_iter()
            .filter_map(|p| {
                if let Party::Node(id) = p {
                    Some(id)
                } else {
                    None
                }
            })
            .collect()
    }

    /// Returns the nodes and clients that match the target in the current state of the cluster.
    pub fn resolve(&self, view: &ClusterView) -> Vec<Party> {
        let followers = || -> Vec<Party> {
            let others = |leader: NodeId| {
                view.nodes
                    .iter()
                    .copied()
                    .filter(move |n| *n != leader)
                    .map(Party::Node)
            };
            view.leader.into_iter().flat_map(others).collect()
        };
        match self {
            // A node that has not joined yet is not a target.
            PlannedTarget::Named(parties) => parties
                .iter()
                .copied()
                .filter(|party| !matches!(party, Party::Node(id) if !view.nodes.contains(id)))
                .collect(),
            PlannedTarget::Leader => view.leader.map(Party::Node).into_iter().collect(),
            PlannedTarget::InGroup(role) => {
                let leader = view.group_leaders.get(&role.group()).copied();
                let nodes = view.nodes.iter().copied();
                let selected = nodes.filter(|node| role.includes(*node, leader));
                selected.map(Party::Node).collect()
            }
            PlannedTarget::Subject => view.subject.into_iter().collect(),
            PlannedTarget::Holder(_) => view.holder.map(Party::Client).into_iter().collect(),
            PlannedTarget::Bound(name) => view.bound.get(name).cloned().unwrap_or_default(),
            PlannedTarget::Followers => followers(),
            PlannedTarget::Follower(n) => {
                let all = followers();
                if all.is_empty() {
                    vec![]
                } else {
                    vec![all[(*n as usize - 1) % all.len()]]
                }
            }
        }
    }
}
