//! The interface through which a pack lends its API to unmodified binaries that implement it.

mod readiness;

pub use readiness::Readiness;

use crate::{
    pack::{BoxFuture, NodeContext},
    system::{Suite, Transport},
};
use squall_scenario::BinarySystem;
use std::sync::Arc;

/// The ports on which every node listens.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct Ports {
    /// The port for clients.
    pub client: u16,
    /// The port for other nodes.
    pub peer: u16,
}

/// A member of a running cluster, as reported to a node that joins.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Member {
    /// The member's name.
    pub name: String,
    /// The number of its node, or else its id in the service.
    pub id: u64,
    /// Its IP address.
    pub ip: String,
    /// The port on which it serves other nodes.
    pub peer_port: u16,
}

/// A service's API: a suite, a transport, and the requests that administer a node from outside.
pub trait Protocol: Send + Sync {
    /// Returns the name by which scenarios select systems with this API.
    fn name(&self) -> &'static str;

    /// Returns the workloads and checkers.
    fn suite(&self) -> Arc<dyn Suite>;

    /// Returns the transport to nodes with these ports.
    fn transport(&self, ports: Ports) -> Arc<dyn Transport>;

    /// Adds the faults and workloads that the API cannot serve to `limits`. `extensions` names the
    /// optional workloads that the binaries do serve.
    fn restrict(&self, extensions: &[&str], limits: &mut BinarySystem);

    /// Prepares the cluster for a node that joins it with an empty disk, and returns the members to
    /// start the node with. Returns `None` if the node must not start, because it was removed.
    fn join(&self, node: &NodeContext, ports: Ports) -> BoxFuture<'static, Option<Vec<Member>>>;

    /// Returns a future that completes once the node responds to requests.
    fn until_serving(&self, node: &NodeContext, ports: Ports) -> BoxFuture<'static, ()>;

    /// Registers the node's handlers for admin requests and for its final state.
    fn attach(&self, node: &NodeContext, ports: Ports, ready: Readiness);
}
