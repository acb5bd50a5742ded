//! Finds the nodes that a process has contacted.

use crate::{
    contacts::{Contact, Declined, Responses},
    ids::HostId,
    machine::Machine,
    process::Process,
};
use squall_collections::{Collect, DynSort};
use squall_history::{NodeId, SimTime};
use std::{collections::BTreeMap, net::IpAddr};

impl Machine {
    /// Returns the best response that [`Process::note_declined`] has reported for `node`.
    pub fn declined(&self, node: NodeId) -> Option<Declined> {
        self.lock().1.hosts[self.node(node).0].declined
    }
}

impl Process {
    /// Reports that `node` has responded to a request of this process without serving it.
    pub fn note_declined(&self, node: NodeId, how: Declined) {
        let (host, (_, mut state)) = (self.machine().node(node), self.machine().lock());
        let best = &mut state.hosts[host.0].declined;
        *best = Some(how).max(*best);
    }

    /// Returns the other nodes that this process has contacted since the previous call. The first
    /// call starts the recording, which does not change the run.
    pub fn take_contacts(&self) -> BTreeMap<NodeId, Contact> {
        let mut contacts = Vec::from_iter(self.boot.contacts.take());
        // If a node was tried at both of its addresses, the one that responded counts.
        contacts.dyn_sort_by_key(|(_, contact)| contact.exchange);
        let with_node = |(ip, contact)| Some((self.other_node_at(ip)?, contact));
        contacts.into_iter().filter_map(with_node).collect_map()
    }

    /// Returns how other nodes have responded since the first call of [`Self::take_contacts`].
    pub fn responses(&self) -> BTreeMap<NodeId, Responses> {
        let mut nodes: BTreeMap<NodeId, Responses> = BTreeMap::new();
        for (ip, responses) in self.boot.contacts.responses() {
            if let Some(node) = self.other_node_at(ip) {
                nodes.entry(node).or_default().merge(responses);
            }
        }
        nodes
    }

    /// Returns whether this process has read data from another node after the time `since`.
    pub fn has_read_from_peer(&self, since: SimTime) -> bool {
        self.boot.contacts.last_peer_read() > since
    }

    pub(super) fn other_node_at(&self, ip: IpAddr) -> Option<NodeId> {
        let (_, state) = self.machine().lock();
        let nics = &state.net.nics;
        let host = state.net.last_host_of(ip)?;
        let node = self.machine().node_of(HostId(host));
        node.filter(|_| !nics[self.host].can_bind(ip))
    }
}
