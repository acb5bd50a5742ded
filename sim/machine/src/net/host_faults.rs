//! The network faults that concern a whole host, rather than one of its links.

use super::host_record::HostRecord;
use squall_effect::DnsChange;

/// A fault of a host's network.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HostFault {
    /// The host rejects new connections with a reset.
    Refuse,
    /// The responses to the host's DNS queries are degraded.
    Dns(DnsChange),
}

const STALE: HostFault = HostFault::Dns(DnsChange::Stale);

/// The faults of one host. A fault that has started twice must also end twice.
#[derive(Clone, Debug, Default)]
pub(crate) struct HostFaults {
    active: Vec<HostFault>,
    /// The DNS faults that have affected a query since they last started.
    met: Vec<HostFault>,
    /// The directory at the time when responses last became stale.
    stale: Vec<HostRecord>,
}

impl HostFaults {
    pub(crate) fn active(&self) -> &[HostFault] {
        &self.active
    }

    pub(crate) fn has(&self, fault: HostFault) -> bool {
        self.active.contains(&fault)
    }

    /// Starts a fault. `directory` has the hosts' current records.
    pub(crate) fn start(&mut self, fault: HostFault, directory: Vec<HostRecord>) {
        if fault == STALE && !self.has(STALE) {
            self.stale = directory;
        }
        self.met.retain(|met| *met != fault);
        self.active.push(fault);
    }

    pub(crate) fn end(&mut self, fault: HostFault) {
        let index = self.active.iter().position(|active| *active == fault);
        self.active
            .remove(index.expect("cannot end a fault that is not active"));
    }

    pub(crate) fn end_all(&mut self) {
        self.active.clear();
    }

    pub(super) fn dns_changes(&self) -> Vec<DnsChange> {
        let of_dns = |fault: &HostFault| match fault {
            HostFault::Dns(change) => Some(*change),
            HostFault::Refuse => None,
        };
        self.active.iter().filter_map(of_dns).collect()
    }

    /// Returns the records for the responses to the host's queries, if they are stale.
    pub(super) fn stale_records(&self) -> Option<&Vec<HostRecord>> {
        self.has(STALE).then_some(&self.stale)
    }

    pub(super) fn meet(&mut self, fault: HostFault) {
        if !self.has_met(fault) {
            self.met.push(fault);
        }
    }

    pub(super) fn has_met(&self, fault: HostFault) -> bool {
        self.met.contains(&fault)
    }
}
