//! Learns from the traffic between nodes which roles call each other, and which are replicas.
//!
//! A role *calls* another if it opens a connection to it. *Peers* are the nodes that may have a
//! leader among them:
//!
//! * the nodes of one role, if they exchange data;
//! * two roles that call each other;
//! * a role and its standby, which runs the same program, calls no other role, receives more than it
//!   sends, and is on no caller's only way to that role.
//!
//! A system is a *stack* if the roles that respond to clients are not peers, and call other roles.
//!
//! This uses only which node opened each TCP connection, how many bytes went each way, and which
//! roles run the same program. It never uses a name or a protocol.

#[cfg(test)]
mod tests;

use crate::{NodeRole, RoleNodes, Spec};
use squall_collections::Collect;
use squall_history::{NodeId, Party};
use std::collections::{BTreeMap, BTreeSet};

/// The position of a role in the system file.
type Role = usize;

/// One direction between two roles.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Link {
    from: Role,
    to: Role,
}

/// The relations between the roles of a system, as far as its traffic has shown them.
#[derive(Clone, Debug, Default)]
pub struct Topology {
    roles: Vec<NodeRole>,
    /// The role of each initial node.
    role_of: BTreeMap<NodeId, Role>,
    calls: BTreeSet<Link>,
    /// The number of bytes that one role has delivered to another.
    bytes: BTreeMap<Link, u64>,
    /// The roles that have responded to a client.
    fronts: BTreeSet<Role>,
    /// For each role that has peers, a number that only those share.
    groups: BTreeMap<Role, usize>,
    is_stack: bool,
}

impl Topology {
    /// Starts with the roles of a cluster of `size` nodes, and no traffic.
    pub fn new(scenario: &Spec, size: u32) -> Topology {
        Topology::of(scenario.roles(size))
    }

    fn of(roles: Vec<RoleNodes<'_>>) -> Topology {
        let mut topology = Topology::default();
        for (index, RoleNodes { role, nodes }) in roles.into_iter().enumerate() {
            topology.roles.push(role.clone());
            topology.role_of.extend(nodes.iter().map(|id| (*id, index)));
        }
        topology
    }

    /// Notes that `caller` has opened a connection to `callee`.
    pub fn add_call(&mut self, caller: NodeId, callee: NodeId) {
        if let Some(call) = self.link(caller, callee)
            && call.from != call.to
            && self.calls.insert(call)
        {
            self.update();
        }
    }

    /// Notes that data from a node has reached another host.
    pub fn add_data(&mut self, from: NodeId, to: Party, bytes: usize) {
        let has_changed = match to {
            Party::Client(_) => self.role(from).is_some_and(|role| self.fronts.insert(role)),
            Party::Node(to) => self.link(from, to).is_some_and(|Link { from, to }| {
                let balance = |topology: &Topology| {
                    (
                        topology.sent(from, to) > 0,
                        topology.feeds(to, from),
                        topology.feeds(from, to),
                    )
                };
                let before = balance(self);
                *self.bytes.entry(Link { from, to }).or_default() += bytes as u64;
                balance(self) != before
            }),
        };
        if has_changed {
            self.update();
        }
    }

    /// Returns whether the system is a stack of services.
    pub fn is_stack(&self) -> bool {
        self.is_stack
    }

    /// Returns a number that `node` shares only with its peers, or `None` if it has none.
    pub fn group(&self, node: NodeId) -> Option<usize> {
        self.groups.get(&self.role(node)?).copied()
    }

    /// Returns the names of the roles that have peers.
    pub(crate) fn replicas(&self) -> impl Iterator<Item = &str> {
        self.groups.keys().map(|role| &*self.roles[*role].name)
    }

    /// Returns the names of the roles of two nodes, unless the nodes are peers.
    pub(crate) fn dependency(&self, caller: NodeId, callee: NodeId) -> Option<[&str; 2]> {
        let Link { from, to } = self.link(caller, callee)?;
        let are_peers = self.group(caller).is_some() && self.group(caller) == self.group(callee);
        (from != to && !are_peers).then(|| [from, to].map(|role| &*self.roles[role].name))
    }

    fn role(&self, node: NodeId) -> Option<Role> {
        let of_newcomers = || self.roles.iter().position(|role| role.count.is_none());
        self.role_of.get(&node).copied().or_else(of_newcomers)
    }

    fn link(&self, from: NodeId, to: NodeId) -> Option<Link> {
        let service = |node| self.role(node).filter(|role| !self.roles[*role].is_job);
        if from == to {
            return None;
        }
        Some(Link {
            from: service(from)?,
            to: service(to)?,
        })
    }

    fn has_call(&self, from: Role, to: Role) -> bool {
        self.calls.contains(&Link { from, to })
    }

    fn sent(&self, from: Role, to: Role) -> u64 {
        self.bytes.get(&Link { from, to }).copied().unwrap_or(0)
    }

    fn feeds(&self, from: Role, to: Role) -> bool {
        self.sent(from, to) > self.sent(to, from)
    }

    fn is_standby(&self, role: Role, primary: Role) -> bool {
        let allows = |&Link {
                          from: caller,
                          to: callee,
                      }: &Link| {
            (caller != role || callee == primary)
                && (callee != role || self.has_call(caller, primary))
        };
        self.roles[role].shares_program(&self.roles[primary])
            && self.feeds(primary, role)
            && self.calls.iter().all(allows)
            && (self.fronts.contains(&primary) || !self.fronts.contains(&role))
    }

    fn update(&mut self) {
        let replicated = (0..self.roles.len()).filter(|role| self.sent(*role, *role) > 0);
        let mut groups = replicated.map(|role| (role, role)).collect_map();
        for &Link {
            from: caller,
            to: callee,
        } in &self.calls
        {
            if self.has_call(callee, caller) || self.is_standby(caller, callee) {
                let [old, new] = [caller, callee].map(|role| *groups.entry(role).or_insert(role));
                let members = groups.values_mut().filter(|group| **group == old);
                members.for_each(|group| *group = new);
            }
        }
        // A client may query a monitor for the address of a server that the monitor also calls.
        let is_behind = |front: Role, role: Role| {
            let own = &self.roles[front];
            let other = &self.roles[role];
            !other.serves_clients || !(self.fronts.contains(&role) || own.shares_program(other))
        };
        let mut calls = self.calls.iter();
        self.is_stack = self.fronts.iter().all(|role| !groups.contains_key(role))
            && calls.any(|&Link { from, to }| self.fronts.contains(&from) && is_behind(from, to));
        self.groups = groups;
    }
}
