//! Gives hosts other addresses, as an orchestrator does when it replaces their containers.
//!
//! A host's sockets vanish with its address. Packets for that address are then lost, until another
//! host takes it and responds to them with resets.

use super::{
    address::host_ipv6,
    network::{Attempt, Network},
    traffic::Traffic,
};
use crate::{
    ids::{ConnId, HostId},
    machine::Machine,
    tap::WireEvent,
};
use squall_effect::NewAddress;
use squall_history::SimTime;
use std::{
    net::{IpAddr, Ipv4Addr},
    ops::RangeInclusive,
};

/// The third bytes of unused addresses. Nodes start with 0, and clients have 1.
const SUBNETS: RangeInclusive<u8> = 2..=254;

/// The third byte of the name server's address.
const NAME_SERVER_SUBNET: u8 = 53;

impl Machine {
    /// Returns the current IPv4 address of `host`.
    pub fn ipv4(&self, host: HostId) -> Ipv4Addr {
        self.lock().1.net.nics[host.0].ipv4()
    }

    /// Gives another address to each of `hosts` whose process is not running, and returns those that
    /// have got one. A host has 252 unused addresses, which all end like its first.
    pub fn readdress(&self, hosts: &[HostId], address: NewAddress) -> Vec<HostId> {
        let (now, mut state) = self.lock();
        let all = hosts.iter().map(|host| host.0);
        let down = Vec::from_iter(all.filter(|host| state.hosts[*host].boot.is_none()));
        let moves = state.net.choose_addresses(&down, address);
        for &(host, ip) in &moves {
            let incarnation = state.hosts[host].incarnations;
            (state.traffic()).close_process_sockets(now, host, incarnation, true);
            let former = state.net.nics[host].replace_address(ip);
            state.net.former_addresses.push((former, host));
            state.net.version += 1;
        }
        state.traffic().redirect_handshakes(now);
        Vec::from_iter(moves.into_iter().map(|(host, _)| HostId(host)))
    }
}

impl Network {
    /// Returns the next address of each of `hosts` for which there is one.
    fn choose_addresses(&self, hosts: &[usize], address: NewAddress) -> Vec<(usize, Ipv4Addr)> {
        let choose = |(index, &host): (usize, &usize)| {
            let ip = match address {
                NewAddress::Reused if hosts.len() > 1 => {
                    self.nics[hosts[(index + 1) % hosts.len()]].ipv4()
                }
                NewAddress::Reused => self
                    .free_address_of_another(host)
                    .or_else(|| self.unused_address(host))?,
                NewAddress::Unused => self.unused_address(host)?,
            };
            Some((host, ip))
        };
        hosts.iter().enumerate().filter_map(choose).collect()
    }

    /// Returns the free address that a host other than `host` has given up last.
    fn free_address_of_another(&self, host: usize) -> Option<Ipv4Addr> {
        let mut latest_first = self.former_addresses.iter().rev().map(|(ip, _)| *ip);
        latest_first.find(|ip| {
            self.host_of((*ip).into()).is_none() && self.last_host_of((*ip).into()) != Some(host)
        })
    }

    fn unused_address(&self, host: usize) -> Option<Ipv4Addr> {
        let [.., number] = self.nics[host].first_ip.octets();
        let subnets = SUBNETS.filter(|subnet| *subnet != NAME_SERVER_SUBNET);
        let mut all = subnets.map(|subnet| Ipv4Addr::new(10, 0, subnet, number));
        all.find(|ip| self.last_host_of((*ip).into()).is_none())
    }

    /// Returns the host that has this address, or else the one that had it last.
    pub(crate) fn last_host_of(&self, ip: IpAddr) -> Option<usize> {
        self.host_of(ip).or_else(|| {
            let mut latest_first = self.former_addresses.iter().rev();
            let found = latest_first.find(|(own, _)| ip == *own || ip == host_ipv6(*own));
            found.map(|(_, host)| *host)
        })
    }

    /// Returns whether a host with power has the address of this end of a connection.
    #[inline]
    pub(super) fn is_answered(&self, id: ConnId, end: usize, host: usize) -> bool {
        let nic = &self.nics[host];
        if self.former_addresses.is_empty() {
            return nic.powered;
        }
        match self.conns.get(id).map(|conn| conn.ends[end].addr.ip()) {
            Some(ip) if !nic.can_bind(ip) => {
                self.host_of(ip).is_some_and(|it| self.nics[it].powered)
            }
            _ => nic.powered,
        }
    }
}

impl Traffic<'_> {
    /// Sends the further SYNs of each unanswered attempt to the host that now has its address.
    fn redirect_handshakes(&mut self, now: SimTime) {
        let net = &mut *self.net;
        let mut changed = Vec::new();
        for (id, attempt) in &net.connecting {
            let (ip, is_waiting) = (attempt.remote.ip(), attempt.attempt == Attempt::Waiting);
            let is_unanswered = is_waiting && net.conns.get(*id).is_none();
            if is_unanswered && !ip.is_loopback() && net.host_of(ip) != attempt.target {
                changed.push((*id, attempt.host, attempt.target, net.host_of(ip)));
            }
        }
        for (id, from, earlier, target) in changed {
            if let Some(to) = earlier {
                net.emit(now, id, 0, (from, to), WireEvent::Closed(None));
            }
            if let Some(to) = target {
                net.emit(now, id, 0, (from, to), WireEvent::Connects);
            }
            net.connecting.entry(id).and_modify(|it| it.target = target);
        }
    }
}
