//! Finds the nodes that a process has contacted.

use crate::{contacts::Contact, ids::HostId, process::Process};
use squall_history::NodeId;
use std::{collections::BTreeMap, net::IpAddr};

impl Process {
    /// Returns the other nodes that this process has contacted since the previous call. The first
    /// call starts the recording, which does not change the run.
    pub fn take_contacts(&self) -> BTreeMap<NodeId, Contact> {
        let mut contacts = Vec::from_iter(self.boot.contacts.take());
        // If a node was tried at both of its addresses, the one that responded counts.
        contacts.sort_by_key(|(_, contact)| contact.exchange);
        let (_, state) = self.machine().lock();
        let nics = &state.net.nics;
        contacts.retain(|(ip, _)| !nics[self.host].can_bind(*ip));
        let with_node = |(ip, contact): (IpAddr, Contact)| {
            let host = nics.iter().position(|nic| nic.can_bind(ip))?;
            Some((self.machine().node_of(HostId(host))?, contact))
        };
        contacts.into_iter().filter_map(with_node).collect()
    }
}
