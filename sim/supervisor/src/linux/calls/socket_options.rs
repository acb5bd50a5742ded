//! Socket options. One that is not listed here fails with `ENOPROTOOPT`.

use super::{control::credentials, sockets::socket_of};
use crate::linux::{
    abi::{Ptr, Time, field},
    kernel::{Kernel, Reply, unavailable},
    objects::{Address, SocketType},
    tracee::Memory,
};
use libc::{IPPROTO_IP, IPPROTO_IPV6, IPPROTO_TCP, SOL_SOCKET};
use nix::errno::Errno;
use squall_machine::{UdpOptions, WINDOW};
use std::{net::IpAddr, ops::RangeInclusive};

/// The largest size in bytes that a program can request for a buffer.
const BUFFER_MAX: i64 = 8 << 20;

/// The smallest size in bytes of a buffer.
const BUFFER_MIN: i64 = 2_304;

/// The type of an option's value.
enum Kind {
    /// An `int` that is 0 or 1, with its default.
    Flag(bool),
    /// An `int`, with its default and its valid range.
    Number(i64, RangeInclusive<i64>),
    /// The size of a buffer. As on Linux, the request is doubled.
    Buffer,
    /// A `linger` structure.
    Linger,
    /// A `timeval`.
    Timeout,
    /// The interface for multicast datagrams. A node has only one.
    Interface,
    /// A multicast group to join (true) or to leave.
    Membership(bool),
}

/// Returns the type of an option that can be set.
///
/// Keepalive, timeouts, lingering, address reuse, `IPV6_V6ONLY`, broadcast, multicast, the requests
/// for control messages and UDP's receive buffer take effect. The other options only tune buffers
/// and packets, which the network does not model, so they are just stored.
fn kind_of(socket: SocketType, level: i32, name: i32) -> Reply<Kind> {
    let unknown = || unavailable(Errno::ENOPROTOOPT, format!("level {level}, option {name}"));
    let (any, natural) = (i32::MIN.into()..=i32::MAX.into(), 0..=i32::MAX.into());
    Ok(match (level, name) {
        (SOL_SOCKET, libc::SO_KEEPALIVE | libc::SO_REUSEADDR | libc::SO_REUSEPORT)
        | (SOL_SOCKET, libc::SO_BROADCAST | libc::SO_PASSCRED | libc::SO_OOBINLINE) => {
            Kind::Flag(false)
        }
        (SOL_SOCKET, libc::SO_SNDBUF | libc::SO_RCVBUF) => Kind::Buffer,
        (SOL_SOCKET, libc::SO_PRIORITY) => Kind::Number(0, any),
        (SOL_SOCKET, libc::SO_LINGER) => Kind::Linger,
        (SOL_SOCKET, libc::SO_RCVTIMEO | libc::SO_SNDTIMEO) => Kind::Timeout,
        (SOL_SOCKET, _) => return Err(unknown()),
        _ if socket.domain == libc::AF_UNIX => return Err(Errno::EOPNOTSUPP.into()),
        (IPPROTO_TCP, _) if socket.protocol != IPPROTO_TCP => return Err(Errno::ENOPROTOOPT.into()),
        (IPPROTO_IPV6, _) if socket.domain != libc::AF_INET6 => {
            return Err(Errno::ENOPROTOOPT.into());
        }

        (IPPROTO_TCP, libc::TCP_NODELAY | libc::TCP_CORK | libc::TCP_QUICKACK) => Kind::Flag(false),
        (IPPROTO_TCP, libc::TCP_KEEPIDLE) => Kind::Number(7_200, 1..=32_767),
        (IPPROTO_TCP, libc::TCP_KEEPINTVL) => Kind::Number(75, 1..=32_767),
        (IPPROTO_TCP, libc::TCP_KEEPCNT) => Kind::Number(9, 1..=127),
        (IPPROTO_TCP, libc::TCP_MAXSEG) => Kind::Number(1_460, natural),
        (IPPROTO_TCP, libc::TCP_USER_TIMEOUT | libc::TCP_FASTOPEN) => Kind::Number(0, natural),
        (IPPROTO_TCP, libc::TCP_DEFER_ACCEPT | libc::TCP_NOTSENT_LOWAT) => Kind::Number(0, any),

        (IPPROTO_IP, libc::IP_PKTINFO | libc::IP_RECVTOS | libc::IP_RECVTTL | libc::IP_RECVERR)
        | (IPPROTO_IP, libc::IP_BIND_ADDRESS_NO_PORT)
        | (IPPROTO_IPV6, libc::IPV6_V6ONLY | libc::IPV6_RECVPKTINFO | libc::IPV6_RECVTCLASS)
        | (IPPROTO_IPV6, libc::IPV6_RECVHOPLIMIT | libc::IPV6_RECVERR | libc::IPV6_DONTFRAG) => {
            Kind::Flag(false)
        }
        (IPPROTO_IP, libc::IP_TOS) | (IPPROTO_IPV6, libc::IPV6_TCLASS) => Kind::Number(0, any),
        (IPPROTO_IP, libc::IP_TTL) | (IPPROTO_IPV6, libc::IPV6_UNICAST_HOPS) => {
            Kind::Number(64, -1..=255)
        }
        (IPPROTO_IP, libc::IP_MTU_DISCOVER) | (IPPROTO_IPV6, libc::IPV6_MTU_DISCOVER) => {
            Kind::Number(1, 0..=5)
        }
        (IPPROTO_IP, libc::IP_MULTICAST_TTL) | (IPPROTO_IPV6, libc::IPV6_MULTICAST_HOPS) => {
            Kind::Number(1, -1..=255)
        }
        (IPPROTO_IP, libc::IP_MULTICAST_LOOP) | (IPPROTO_IPV6, libc::IPV6_MULTICAST_LOOP) => {
            Kind::Flag(true)
        }
        (IPPROTO_IP, libc::IP_MULTICAST_IF) | (IPPROTO_IPV6, libc::IPV6_MULTICAST_IF) => {
            Kind::Interface
        }
        (IPPROTO_IP, libc::IP_ADD_MEMBERSHIP)
        | (IPPROTO_IPV6, libc::IPV6_ADD_MEMBERSHIP)
        | (IPPROTO_IP | IPPROTO_IPV6, libc::MCAST_JOIN_GROUP) => Kind::Membership(true),
        (IPPROTO_IP, libc::IP_DROP_MEMBERSHIP)
        | (IPPROTO_IPV6, libc::IPV6_DROP_MEMBERSHIP)
        | (IPPROTO_IP | IPPROTO_IPV6, libc::MCAST_LEAVE_GROUP) => Kind::Membership(false),
        _ => return Err(unknown()),
    })
}

/// Reads the multicast group in the argument of `setsockopt`.
fn read_group(memory: &Memory, level: i32, name: i32, data: Ptr<i32>) -> Result<IpAddr, Errno> {
    let group = match (level, name) {
        (_, libc::MCAST_JOIN_GROUP | libc::MCAST_LEAVE_GROUP) => {
            let address = field!(data.cast(), libc::group_req, gr_group);
            match Address::decode(&memory.read(address, size_of::<libc::sockaddr_in6>())?)? {
                Address::Ip(group) => group.ip(),
                _ => return Err(Errno::EINVAL),
            }
        }
        (IPPROTO_IP, _) => memory.get::<[u8; 4]>(data.cast())?.into(),
        _ => memory.get::<[u8; 16]>(data.cast())?.into(),
    };
    Some(group)
        .filter(IpAddr::is_multicast)
        .ok_or(Errno::EINVAL)
}

/// Reads and checks the argument of `setsockopt`.
fn read_value(
    memory: &Memory,
    level: i32,
    data: Ptr<i32>,
    len: i32,
    kind: &Kind,
) -> Result<[i64; 2], Errno> {
    let int = |index: usize| match len - 4 * index as i32 {
        4.. => Ok(i64::from(memory.get(data.element(index))?)),
        // IPv4's options can also be given as one byte.
        1.. if level == IPPROTO_IP => Ok(memory.read(data, 1)?[0].into()),
        _ => Err(Errno::EINVAL),
    };
    Ok(match kind {
        _ if len < 0 => return Err(Errno::EINVAL),
        Kind::Flag(_) => [(int(0)? != 0).into(), 0],
        Kind::Number(_, range) if !range.contains(&int(0)?) => return Err(Errno::EINVAL),
        Kind::Number(..) | Kind::Interface | Kind::Membership(_) => [int(0)?, 0],
        Kind::Buffer => [(2 * int(0)?.min(BUFFER_MAX)).max(BUFFER_MIN), 0],
        Kind::Linger => [(int(0)? != 0).into(), int(1)?],
        Kind::Timeout if len < 16 => return Err(Errno::EINVAL),
        Kind::Timeout => match memory.get::<libc::timeval>(data.cast())?.parts() {
            [seconds, nanos @ 0..1_000_000_000] => [seconds.max(0), nanos / 1_000],
            _ => return Err(Errno::EDOM),
        },
    })
}

pub(super) fn setsockopt(
    k: &mut Kernel,
    fd: i32,
    level: i32,
    name: i32,
    data: Ptr<i32>,
    len: i32,
) -> Reply {
    let socket = socket_of(k, fd)?;
    let kind = kind_of(socket.socket_type, level, name)?;
    let mut options = socket.transport.options().clone();
    let value = read_value(k.memory(), level, data, len, &kind)?;
    if let Kind::Membership(joins) = kind {
        let group = read_group(k.memory(), level, name, data)?;
        match joins {
            true if !options.groups.insert(group) => return Err(Errno::EADDRINUSE.into()),
            false if !options.groups.remove(&group) => return Err(Errno::EADDRNOTAVAIL.into()),
            _ => {}
        }
    }
    let transport = &mut socket_of(k, fd)?.transport;
    if (level, name) == (IPPROTO_IPV6, libc::IPV6_V6ONLY)
        && matches!(transport.local_address(), Address::Ip(bound) if bound.port() != 0)
    {
        return Err(Errno::EINVAL.into());
    }
    options.values.insert((level, name), value);
    transport.set_options(options);
    Ok(0)
}

pub(super) fn getsockopt(
    k: &mut Kernel,
    fd: i32,
    level: i32,
    name: i32,
    out: Ptr<i32>,
    out_len: Ptr<u32>,
) -> Reply {
    let socket = socket_of(k, fd)?;
    let (socket_type, transport) = (socket.socket_type, &mut socket.transport);
    let int = |value: i64| (value as i32).to_le_bytes().to_vec();
    let bytes = match (level, name) {
        (SOL_SOCKET, libc::SO_DOMAIN) => int(socket_type.domain.into()),
        (SOL_SOCKET, libc::SO_TYPE) => int(socket_type.kind.into()),
        (SOL_SOCKET, libc::SO_PROTOCOL) => int(socket_type.protocol.into()),
        (SOL_SOCKET, libc::SO_ACCEPTCONN) => int(transport.is_listening().into()),
        (SOL_SOCKET, libc::SO_ERROR) => int(transport.take_error().map_or(0, |errno| errno as i64)),
        (SOL_SOCKET, libc::SO_PEERCRED) => {
            (transport.peer_process()).map_or([0, -1, -1].map(int).concat(), credentials)
        }
        (level, name) => {
            let value = transport.options().get(level, name);
            let number = |default: i64| int(value.map_or(default, |value| value[0]));
            match kind_of(socket_type, level, name)? {
                Kind::Flag(default) => number(default.into()),
                Kind::Number(default, _) => number(default),
                Kind::Buffer if socket_type.protocol == IPPROTO_TCP => number(WINDOW as i64 / 2),
                Kind::Buffer => number(UdpOptions::default().receive_buffer as i64),
                Kind::Interface => number(0),
                Kind::Linger => value.unwrap_or_default().map(int).concat(),
                Kind::Timeout => value.unwrap_or_default().map(i64::to_le_bytes).concat(),
                Kind::Membership(_) => return Err(Errno::ENOPROTOOPT.into()),
            }
        }
    };
    let space = usize::try_from(k.memory().get(out_len)? as i32).map_err(|_| Errno::EINVAL)?;
    let len = space.min(bytes.len());
    k.memory().write(out, &bytes[..len])?;
    k.memory().set(out_len, len as u32)?;
    Ok(0)
}
