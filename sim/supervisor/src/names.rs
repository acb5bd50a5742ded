//! The addresses to which a program's further names and forwarded ports lead.

use crate::program::{ForwardedPort, Program};
use squall_history::NodeId;
use squall_machine::{HostRecord, Standing};
use std::net::{IpAddr, SocketAddr};

/// Returns the address of `node`, unless it is outside the cluster.
fn member_address(directory: &[HostRecord], node: NodeId) -> Option<IpAddr> {
    let record = directory.get(node.0.checked_sub(1)? as usize)?;
    (record.standing != Standing::Outside).then_some(record.ip)
}

/// The names that a program knows in addition to those of the hosts.
pub(crate) struct Aliases {
    fixed: Vec<(String, IpAddr)>,
    of_nodes: Vec<(String, NodeId)>,
}

impl Aliases {
    pub(crate) fn of(program: &Program) -> Aliases {
        Aliases {
            fixed: program.host_aliases.clone(),
            of_nodes: program.node_aliases.clone(),
        }
    }

    /// Returns each name with each address that it has according to `directory`.
    pub(crate) fn resolve(&self, directory: &[HostRecord]) -> Vec<(String, IpAddr)> {
        let of_nodes = self.of_nodes.iter().filter_map(|(name, node)| {
            // A node needs its own names before it is a member.
            let is_shared = self
                .of_nodes
                .iter()
                .any(|it| it.0 == *name && it.1 != *node);
            let own = || {
                Some(
                    directory
                        .get(node.0 as usize - 1)
                        .filter(|_| !is_shared)?
                        .ip,
                )
            };
            Some((name.clone(), member_address(directory, *node).or_else(own)?))
        });
        self.fixed.iter().cloned().chain(of_nodes).collect()
    }
}

impl ForwardedPort {
    /// Returns the address to which the port leads according to `directory`.
    pub(crate) fn destination(&self, directory: &[HostRecord]) -> Option<SocketAddr> {
        let mut nodes = self.nodes.iter();
        let ip = nodes.find_map(|node| member_address(directory, *node))?;
        Some(SocketAddr::new(ip, self.remote))
    }
}
