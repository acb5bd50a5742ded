//! The addresses of hosts, and the addresses that sockets are bound to.

use std::{
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
    ops::RangeInclusive,
};

/// The ports that the kernel assigns (Linux: `ip_local_port_range`).
pub(super) const EPHEMERAL_PORTS: RangeInclusive<u16> = 32_768..=60_999;

/// The broadcast address of the hosts' IPv4 network, 10.0.0.0/16.
pub const BROADCAST: Ipv4Addr = Ipv4Addr::new(10, 0, 255, 255);

/// Returns the IPv6 address of the host whose IPv4 address is `ip`: `fd00::X:Y` for 10.0.X.Y.
pub fn host_ipv6(ip: Ipv4Addr) -> Ipv6Addr {
    let [_, _, subnet, host] = ip.octets();
    Ipv6Addr::new(0xfd00, 0, 0, 0, 0, 0, subnet.into(), host.into())
}

/// Returns whether a datagram to `ip` is sent to every host.
pub fn is_broadcast(ip: IpAddr) -> bool {
    ip == BROADCAST || ip == Ipv4Addr::BROADCAST
}

/// Returns the loopback address of the same family as `ip`.
pub(super) fn loopback_for(ip: IpAddr) -> IpAddr {
    match ip {
        IpAddr::V4(_) => Ipv4Addr::LOCALHOST.into(),
        IpAddr::V6(_) => Ipv6Addr::LOCALHOST.into(),
    }
}

/// Returns the address that traffic for `remote` goes to. As on Linux, a mapped IPv6 address means
/// its IPv4 address, and the wildcard address means the local host.
pub(super) fn destination(remote: SocketAddr) -> SocketAddr {
    let ip = match remote.ip().to_canonical() {
        ip if ip.is_unspecified() => loopback_for(ip),
        ip => ip,
    };
    SocketAddr::new(ip, remote.port())
}

/// The local address of a socket.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Binding {
    /// The address and port. Port 0 requests a free port.
    pub addr: SocketAddr,
    /// If false, `[::]` also receives IPv4 traffic.
    pub v6_only: bool,
}

impl Binding {
    /// Creates a binding. `v6_only` has the meaning of `IPV6_V6ONLY`.
    pub fn new(addr: SocketAddr, v6_only: bool) -> Binding {
        Binding { addr, v6_only }
    }

    /// Returns whether a socket with this binding receives traffic for `target`.
    pub fn covers(&self, target: SocketAddr) -> bool {
        let is_wildcard = match self.addr.ip() {
            IpAddr::V4(ip) => ip.is_unspecified() && target.is_ipv4(),
            IpAddr::V6(ip) => ip.is_unspecified() && (target.is_ipv6() || !self.v6_only),
        };
        self.addr.port() == target.port() && (is_wildcard || self.addr.ip() == target.ip())
    }

    /// Returns whether both bindings receive traffic for some address.
    pub fn overlaps(&self, other: &Binding) -> bool {
        self.covers(other.addr) || other.covers(self.addr)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wildcard_covers_ipv4_unless_it_is_v6_only() {
        let binding = |addr: &str, v6_only| Binding::new(addr.parse().unwrap(), v6_only);
        let v4 = binding("0.0.0.0:80", false);
        assert!(binding("[::]:80", false).overlaps(&v4));
        assert!(!binding("[::]:80", true).overlaps(&v4));
        assert!(!binding("[::]:81", false).overlaps(&v4));
        assert!(!binding("[::1]:80", false).overlaps(&v4));
        assert!(binding("127.0.0.1:80", false).overlaps(&v4));
    }
}
