//! Lets a process use the disk of another node, as containers that share a volume do.
//!
//! Such containers run on one computer. A guest that has a file open when that disk loses power is
//! therefore *evicted*: its access ends at once, and it must restart.

use crate::{boot::GUEST, disk::SimDisk, ids::HostId, machine::Machine, process::Process};
use squall_history::NodeId;
use std::{future::poll_fn, sync::Arc};

impl Machine {
    /// Evicts the processes of other hosts that have a file open on this one's disk.
    pub fn evict_guests(&self, host: HostId) {
        self.lock().1.hosts[host.0].evict_guests();
    }
}

impl Process {
    /// Returns the disk of another node, which need not be running. A clone of the result counts as
    /// an open file.
    pub fn disk_of(&self, node: NodeId) -> SimDisk {
        let host = self.machine().node(node).0;
        let guest = Arc::new(self.on_host(host, GUEST));
        {
            let guests = &mut self.machine().lock().1.hosts[host].guests;
            guests.retain(|it| it.0.strong_count() > 0);
            let handle = Arc::downgrade(&guest);
            guests.push((handle, Arc::downgrade(&self.boot)));
        }
        let _entered = guest.enter();
        SimDisk::current()
    }

    /// Completes once this process has been evicted from another node's disk.
    pub async fn evicted(&self) {
        poll_fn(|cx| self.boot.poll_eviction(cx)).await;
    }
}
