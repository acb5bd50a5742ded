//! A node's two network interfaces.

use squall_machine::{BROADCAST, host_ipv6};
use std::net::{Ipv4Addr, Ipv6Addr};

pub(crate) struct Interface {
    pub(crate) index: u32,
    pub(crate) name: &'static str,
    /// The `IFF_` bits.
    pub(crate) flags: i32,
    pub(crate) mtu: u32,
    /// The `ARPHRD_` type of `hardware_address`.
    pub(crate) hardware_type: u16,
    pub(crate) hardware_address: [u8; 6],
    /// The address of each family, with the length of its network's prefix in bits.
    pub(crate) ipv4: (Ipv4Addr, u8),
    pub(crate) ipv6: (Ipv6Addr, u8),
    pub(crate) broadcast: Option<Ipv4Addr>,
}

impl Interface {
    pub(crate) fn is_loopback(&self) -> bool {
        self.flags & libc::IFF_LOOPBACK != 0
    }

    pub(crate) fn netmask(&self) -> Ipv4Addr {
        Ipv4Addr::from(u32::MAX << (32 - self.ipv4.1))
    }
}

/// Returns the loopback and the Ethernet interface of the node whose address is `ip`.
pub(crate) fn interfaces(ip: Ipv4Addr) -> [Interface; 2] {
    let (up, [a, b, c, d]) = (
        libc::IFF_UP | libc::IFF_RUNNING | libc::IFF_LOWER_UP,
        ip.octets(),
    );
    let loopback = Interface {
        index: 1,
        name: "lo",
        flags: up | libc::IFF_LOOPBACK,
        mtu: 65_536,
        hardware_type: libc::ARPHRD_LOOPBACK,
        hardware_address: [0; 6],
        ipv4: (Ipv4Addr::LOCALHOST, 8),
        ipv6: (Ipv6Addr::LOCALHOST, 128),
        broadcast: None,
    };
    let ethernet = Interface {
        index: 2,
        name: "eth0",
        flags: up | libc::IFF_BROADCAST | libc::IFF_MULTICAST,
        mtu: 1_500,
        hardware_type: libc::ARPHRD_ETHER,
        hardware_address: [2, 0, a, b, c, d],
        ipv4: (ip, 16),
        ipv6: (host_ipv6(ip), 64),
        broadcast: Some(BROADCAST),
    };
    [loopback, ethernet]
}
