//! Client protocols. A protocol supplies the parts of a pack that do not depend on how nodes are
//! started, and the requests with which a node is administered from outside.

mod etcd;
mod generic;
mod http;
mod json_lines;
mod node_choice;
#[cfg(test)]
mod tests;

use crate::{
    file::{Document, NodeInfo, ProtocolName, SystemFile},
    readiness::Readiness,
    template::Member,
};
use squall_run::{BoxFuture, Checker, Client, ClientContext, NodeContext, Pack};
use squall_scenario::BinarySystem;
use std::collections::BTreeMap;

/// The ports on which a node listens.
#[derive(Clone, Copy)]
pub(crate) struct Ports {
    pub(crate) client: u16,
    pub(crate) peer: u16,
}

impl Ports {
    pub(crate) fn of(node: &NodeInfo) -> Ports {
        Ports {
            client: node.ports.client(),
            peer: node.ports.peer(),
        }
    }
}

pub(crate) trait Protocol: Send + Sync {
    /// Returns the pack whose workloads, events and final reads apply to this protocol.
    fn pack(&self) -> &'static dyn Pack;

    /// Returns the checkers that need no observations from inside a node.
    fn checkers(&self) -> &'static [Checker];

    /// Adds the faults and workloads that the protocol cannot serve to `limits`.
    fn restrict(&self, document: &Document, limits: &mut BinarySystem);

    /// Checks that the client can run on this computer. An error names what is missing.
    fn check_runnable(&self) -> Result<(), String> {
        Ok(())
    }

    /// Returns the hashes of the client's program, if it has one.
    fn environment(&self) -> BTreeMap<String, String> {
        BTreeMap::new()
    }

    /// Creates a client. The addresses in `client` must already use the nodes' client port.
    fn client(&self, client: &ClientContext, ports: Ports) -> Box<dyn Client>;

    /// Prepares the cluster for a node that joins it with an empty disk, and returns the members to
    /// start the node with, or none for the initial nodes. Returns `None` if the node must not start, because it was removed.
    fn join(&self, node: &NodeContext, ports: Ports) -> BoxFuture<'static, Option<Vec<Member>>>;

    /// Returns a future that completes once the node responds to requests.
    fn until_serving(&self, node: &NodeContext, ports: Ports) -> BoxFuture<'static, ()>;

    /// Registers the node's handlers for admin requests and for its final state. `ready` becomes
    /// true when the node is ready.
    fn attach(&self, node: &NodeContext, ports: Ports, ready: Readiness);
}

/// Returns the protocol of a system file. One that depends on the file's contents is leaked.
pub(crate) fn of(file: &SystemFile) -> &'static dyn Protocol {
    match file.document.protocol {
        ProtocolName::Etcd => &etcd::EtcdProtocol,
        ProtocolName::JsonLines | ProtocolName::Http => {
            Box::leak(Box::new(generic::GenericProtocol::new(file)))
        }
        ProtocolName::Custom => panic!("a system file with `protocol: custom` has no clients"),
    }
}
