//! The options that a program has set on a socket.

use super::address::{Address, Family};
use nix::errno::Errno;
use squall_machine::Binding;
use std::{
    collections::{BTreeMap, BTreeSet},
    net::{IpAddr, SocketAddr},
};

#[derive(Clone, Default)]
pub(crate) struct Options {
    /// The values by level and name. Each is one or two integers.
    pub(crate) values: BTreeMap<(i32, i32), [i64; 2]>,
    /// The multicast groups that the socket has joined.
    pub(crate) groups: BTreeSet<IpAddr>,
}

impl Options {
    /// Returns the value of an option, if the program has set it.
    pub(crate) fn get(&self, level: i32, name: i32) -> Option<[i64; 2]> {
        self.values.get(&(level, name)).copied()
    }

    pub(super) fn number(&self, level: i32, name: i32) -> Option<u64> {
        self.get(level, name).map(|value| value[0] as u64)
    }

    /// Returns whether the program has turned on a flag.
    pub(crate) fn is_on(&self, level: i32, name: i32) -> bool {
        self.number(level, name).is_some_and(|on| on != 0)
    }

    /// Returns the number of bytes for which a read from a stream waits (`SO_RCVLOWAT`).
    pub(crate) fn low_water_mark(&self) -> usize {
        self.number(libc::SOL_SOCKET, libc::SO_RCVLOWAT)
            .unwrap_or(1) as usize
    }

    fn is_v6_only(&self) -> bool {
        self.is_on(libc::IPPROTO_IPV6, libc::IPV6_V6ONLY)
    }

    /// Returns the binding for the address of a `bind` call.
    pub(super) fn binding(&self, family: Family, address: &Address) -> Result<Binding, Errno> {
        match family.parse(address)? {
            SocketAddr::V4(_) if self.is_v6_only() => Err(Errno::EINVAL),
            addr => Ok(Binding::new(addr, self.is_v6_only())),
        }
    }

    /// Returns the network's form of an address to connect or send to.
    pub(super) fn remote(&self, family: Family, address: &Address) -> Result<SocketAddr, Errno> {
        match family.parse(address)? {
            SocketAddr::V4(_) if self.is_v6_only() => Err(Errno::ENETUNREACH),
            addr => Ok(addr),
        }
    }
}
