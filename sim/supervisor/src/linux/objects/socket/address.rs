//! Socket addresses, and their `sockaddr` structures.

use nix::errno::Errno;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

/// The name of a Unix socket.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct UnixName {
    /// A path, a zero byte and an abstract name, or nothing for an unnamed socket.
    pub(crate) bytes: Vec<u8>,
    /// The id of the socket file, once the path has been resolved.
    pub(crate) file: Option<u64>,
}

impl UnixName {
    pub(crate) fn path(&self) -> Option<&[u8]> {
        let is_path = self.bytes.first().is_some_and(|first| *first != 0);
        is_path.then_some(&self.bytes)
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Address {
    Ip(SocketAddr),
    Unix(UnixName),
    /// A netlink port id, which is 0 for the kernel.
    Netlink(u32),
    /// `AF_UNSPEC`, which disconnects a datagram socket.
    Unspecified,
}

fn field<const N: usize>(bytes: &[u8], offset: usize) -> Result<[u8; N], Errno> {
    let field = bytes.get(offset..).and_then(<[u8]>::first_chunk);
    field.copied().ok_or(Errno::EINVAL)
}

impl Address {
    pub(crate) fn decode(bytes: &[u8]) -> Result<Address, Errno> {
        let ip = |ip: IpAddr, len: usize| {
            if bytes.len() < len {
                Err(Errno::EINVAL)
            } else {
                Ok(Address::Ip(
                    (ip, u16::from_be_bytes(field(bytes, 2)?)).into(),
                ))
            }
        };
        match i32::from(u16::from_le_bytes(field(bytes, 0)?)) {
            libc::AF_UNSPEC => Ok(Address::Unspecified),
            libc::AF_INET => ip(field::<4>(bytes, 4)?.into(), 16),
            libc::AF_INET6 => ip(field::<16>(bytes, 8)?.into(), 24),
            libc::AF_NETLINK => Ok(Address::Netlink(u32::from_le_bytes(field(bytes, 4)?))),
            libc::AF_UNIX if bytes.len() > size_of::<libc::sockaddr_un>() => Err(Errno::EINVAL),
            libc::AF_UNIX => {
                let mut bytes = bytes[2..].to_vec();
                if let Some(end @ 1..) = bytes.iter().position(|byte| *byte == 0) {
                    bytes.truncate(end);
                }
                Ok(Address::Unix(UnixName { bytes, file: None }))
            }
            _ => Err(Errno::EAFNOSUPPORT),
        }
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        let (family, rest) = match self {
            Address::Ip(SocketAddr::V4(v4)) => {
                let parts = [&v4.port().to_be_bytes()[..], &v4.ip().octets(), &[0; 8]];
                (libc::AF_INET, parts.concat())
            }
            Address::Ip(SocketAddr::V6(v6)) => {
                let (port, ip) = (v6.port().to_be_bytes(), v6.ip().octets());
                (libc::AF_INET6, [&port[..], &[0; 4], &ip, &[0; 4]].concat())
            }
            Address::Unix(name) => {
                let terminator = name.path().map(|_| 0);
                let bytes = name.bytes.iter().copied().chain(terminator);
                (libc::AF_UNIX, bytes.collect())
            }
            Address::Netlink(id) => {
                let parts = [&[0; 2][..], &id.to_le_bytes(), &[0; 4]];
                (libc::AF_NETLINK, parts.concat())
            }
            Address::Unspecified => (libc::AF_UNSPEC, Vec::new()),
        };
        [&(family as u16).to_le_bytes()[..], &rest].concat()
    }
}

/// The family of a TCP or UDP socket. An IPv6 socket shows IPv4 addresses to the program in their
/// mapped form, which the network never uses.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Family {
    V4,
    V6,
}

impl Family {
    pub(super) fn wildcard(self) -> SocketAddr {
        match self {
            Family::V4 => (Ipv4Addr::UNSPECIFIED, 0).into(),
            Family::V6 => (Ipv6Addr::UNSPECIFIED, 0).into(),
        }
    }

    /// Converts an address from the program to the network's form.
    pub(super) fn parse(self, address: &Address) -> Result<SocketAddr, Errno> {
        match (self, address) {
            (Family::V4, Address::Ip(addr @ SocketAddr::V4(_))) => Ok(*addr),
            (Family::V6, Address::Ip(SocketAddr::V4(_))) => Err(Errno::EINVAL),
            (Family::V6, Address::Ip(addr)) => Ok((addr.ip().to_canonical(), addr.port()).into()),
            _ => Err(Errno::EAFNOSUPPORT),
        }
    }

    /// Converts an address from the network to the program's form.
    pub(super) fn present(self, addr: SocketAddr) -> Address {
        Address::Ip(match (self, addr.ip()) {
            (Family::V6, IpAddr::V4(ip)) => (ip.to_ipv6_mapped(), addr.port()).into(),
            _ => addr,
        })
    }
}
