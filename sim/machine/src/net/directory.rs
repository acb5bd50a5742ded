//! The names and addresses of the hosts, as a name server or an orchestrator knows them.

use super::{
    host_faults::HostFault,
    host_record::{HostRecord, Standing},
    network::{Network, Nic},
    stream::SimNet,
};
use crate::{ids::HostId, machine::Machine};
use squall_effect::{DnsChange, DnsError};
use std::time::Duration;

/// The conditions under which one DNS query gets its response.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct DnsView {
    /// The records to respond with, in the order of the hosts. They may be stale.
    pub records: Vec<HostRecord>,
    /// True if they are. See [`SimNet::meet_stale_dns`].
    pub is_stale: bool,
    /// The way in which the query fails, if it does.
    pub error: Option<DnsError>,
    /// The time until the response arrives.
    pub delay: Duration,
}

impl Network {
    pub(crate) fn records(&self) -> Vec<HostRecord> {
        let record = |nic: &Nic| HostRecord {
            name: nic.label.clone(),
            ip: nic.ip,
            published_ip: nic.published_ip,
            standing: nic.standing,
        };
        self.nics.iter().map(record).collect()
    }

    /// Enters the address of a host that starts into DNS. An orchestrator cannot know it any earlier.
    pub(crate) fn publish(&mut self, host: usize) {
        let nic = &mut self.nics[host];
        if nic.published_ip != nic.ip {
            nic.published_ip = nic.ip;
            self.version += 1;
        }
    }
}

impl Machine {
    /// Declares that the directory may change, or that DNS may fail, so that programs must look up
    /// other hosts by DNS. `reserves` start outside the cluster. No process may have started yet.
    pub fn resolve_by_dns(&self, reserves: &[HostId]) {
        let (_, mut state) = self.lock();
        state.net.resolves_by_dns = true;
        for host in reserves {
            state.net.nics[host.0].standing = Standing::Outside;
        }
    }

    /// Returns whether [`Machine::resolve_by_dns`] has been called.
    pub fn resolves_by_dns(&self) -> bool {
        self.lock().1.net.resolves_by_dns
    }

    /// Returns a host's relation to the cluster.
    pub fn standing(&self, host: HostId) -> Standing {
        self.lock().1.net.nics[host.0].standing
    }

    /// Changes a host's relation to the cluster.
    pub fn set_standing(&self, host: HostId, standing: Standing) {
        let (_, mut state) = self.lock();
        state.net.nics[host.0].standing = standing;
        state.net.version += 1;
    }

    /// Returns the number of changes to the hosts' records so far.
    pub fn directory_version(&self) -> u32 {
        self.lock().1.net.version
    }

    /// Returns whether `change` has affected a DNS query of `host`, since it last started.
    pub fn has_met_dns_fault(&self, host: HostId, change: DnsChange) -> bool {
        self.lock().1.net.host_faults[host.0].has_met(HostFault::Dns(change))
    }
}

impl SimNet {
    /// See [`Machine::resolves_by_dns`].
    pub fn resolves_by_dns(&self) -> bool {
        self.process.machine().resolves_by_dns()
    }

    /// See [`Machine::directory_version`].
    pub fn directory_version(&self) -> u32 {
        self.process.machine().directory_version()
    }

    /// Returns the current record of each host, starting with the nodes in the order of their ids.
    pub fn directory(&self) -> Vec<HostRecord> {
        self.process.machine().lock().1.net.records()
    }

    /// Returns the conditions for a DNS query that this host sends now.
    pub fn begin_dns_query(&self) -> DnsView {
        let (_, mut state) = self.process.machine().lock();
        let mut view = DnsView {
            records: state.net.records(),
            is_stale: false,
            error: None,
            delay: Duration::ZERO,
        };
        let faults = &mut state.net.host_faults[self.process.host];
        if let Some(records) = faults.stale_records() {
            (view.records, view.is_stale) = (records.to_vec(), true);
        }
        for change in faults.dns_changes() {
            match change {
                DnsChange::Slow(by) => view.delay += by,
                DnsChange::Fail(error) => view.error = Some(error),
                DnsChange::Stale => continue,
            }
            faults.meet(HostFault::Dns(change));
        }
        view
    }

    /// Notes that stale records have changed the response to a query of this host.
    pub fn meet_stale_dns(&self) {
        let (_, mut state) = self.process.machine().lock();
        state.net.host_faults[self.process.host].meet(HostFault::Dns(DnsChange::Stale));
    }
}
