//! Tracks disk faults, which make it acceptable for a node to exit with an error.

use squall_collections::LookupSet;
use squall_history::{DiskHealth, NodeId, Observation};

/// The disk faults observed so far in a history.
#[derive(Default)]
pub(crate) struct DiskErrors {
    damaged: LookupSet<NodeId>,
    /// The nodes whose disks currently return errors.
    failing: LookupSet<NodeId>,
    /// The nodes whose disks have returned errors at any time since their last boot.
    failed: LookupSet<NodeId>,
}

impl DiskErrors {
    pub(crate) fn observe(&mut self, node: NodeId, observation: &Observation) {
        match observation {
            Observation::Disk {
                disk: DiskHealth::Damaged,
            } => _ = self.damaged.insert(node),
            Observation::Disk {
                disk: DiskHealth::Failing,
            } => {
                self.failing.insert(node);
                self.failed.insert(node);
            }
            Observation::Disk {
                disk: DiskHealth::Sound,
            } => _ = self.failing.remove(&node),
            Observation::Booted { .. } if !self.failing.contains(&node) => {
                _ = self.failed.remove(&node)
            }
            _ => {}
        }
    }

    /// Returns whether the node's current process may have seen a disk error.
    pub(crate) fn has_failed(&self, node: NodeId) -> bool {
        self.failed.contains(&node)
    }

    /// Returns whether a disk fault justifies a fatal exit of the node.
    pub(crate) fn justifies_exit(&self, node: NodeId) -> bool {
        self.damaged.contains(&node) || self.has_failed(node)
    }
}
