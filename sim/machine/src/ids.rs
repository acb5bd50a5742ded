//! Identifiers of hosts, connections and timers.

use squall_history::NodeId;

/// The identifier of a host.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct HostId(pub(crate) usize);

impl HostId {
    /// Returns the id of the node on this host, given the number of `nodes` in the machine.
    ///
    /// # Errors
    /// If this is a client host, returns the client's number, counted from 1.
    pub fn node(self, nodes: u32) -> Result<NodeId, u32> {
        let number = self.0 as u32 + 1;
        if number <= nodes {
            Ok(NodeId(number))
        } else {
            Err(number - nodes)
        }
    }
}

/// The identifier of a connection or a connection attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ConnId(pub(crate) u64);

/// A slot in the machine's table of timers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TimerId(pub(crate) usize);
