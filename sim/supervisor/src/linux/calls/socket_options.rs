//! Socket options. One that is not listed here fails with `ENOPROTOOPT`.

use super::{control::credentials, sockets::socket_of, tcp_info};
use crate::linux::{
    abi::{Ptr, Time, field},
    kernel::{Kernel, Reply, unavailable},
    objects::{Address, Interface, SocketType, handshake_timeouts, interfaces},
    tracee::Memory,
};
use libc::{IPPROTO_IP, IPPROTO_IPV6, IPPROTO_TCP, SOL_SOCKET};
use nix::errno::Errno;
use squall_machine::{SimStream, UdpOptions, WINDOW};
use std::{net::IpAddr, ops::RangeInclusive};

/// The largest size in bytes that a program can request for a buffer.
const BUFFER_MAX: i64 = 8 << 20;

/// The smallest sizes in bytes of the buffers.
const RECEIVE_BUFFER_MIN: i64 = 2_304;
const SEND_BUFFER_MIN: i64 = 4_608;

/// The names of the congestion control algorithms, starting with the default.
const ALGORITHMS: [&str; 2] = ["cubic", "reno"];

/// The size in bytes of an algorithm's name, with its padding.
const ALGORITHM_LEN: usize = 16;

/// The `SO_PRIORITY` that `IP_TOS` sets, by its bits for low delay and for throughput.
const PRIORITIES: [i64; 4] = [0, 2, 6, 4];

/// The type of an option's value.
enum Kind {
    /// An `int` that is 0 or 1, with its default.
    Flag(bool),
    /// An `int`, with its default and its valid range.
    Number(i64, RangeInclusive<i64>),
    /// An `int`, with its default and a function that returns the value to store, if it is valid.
    Adjusted(i64, fn(i64) -> Option<i64>),
    /// A byte of the IP header, with its default and its minimum. -1 selects the default.
    HeaderField(i64, i64),
    /// The size of a buffer, with its minimum. As on Linux, the request is doubled.
    Buffer(i64),
    /// The name of one of [`ALGORITHMS`], which is stored as its index.
    Algorithm,
    /// A `linger` structure.
    Linger,
    /// A `timeval`.
    Timeout,
    /// The interface for multicast datagrams. It is stored with a flag that is set for loopback.
    Interface,
    /// A multicast group to join (true) or to leave.
    Membership(bool),
}

fn tcp_kind_of(name: i32) -> Option<Kind> {
    Some(match name {
        libc::TCP_NODELAY | libc::TCP_CORK => Kind::Flag(false),
        libc::TCP_QUICKACK => Kind::Flag(true),
        libc::TCP_KEEPIDLE => Kind::Number(7_200, 1..=32_767),
        libc::TCP_KEEPINTVL => Kind::Number(75, 1..=32_767),
        libc::TCP_KEEPCNT => Kind::Number(9, 1..=127),
        libc::TCP_SYNCNT => Kind::Number(6, 1..=127),
        libc::TCP_USER_TIMEOUT | libc::TCP_FASTOPEN => Kind::Number(0, 0..=i32::MAX.into()),
        libc::TCP_NOTSENT_LOWAT => Kind::Adjusted(0, Some),
        libc::TCP_MAXSEG => {
            Kind::Adjusted(536, |size| matches!(size, 0 | 88..=32_767).then_some(size))
        }
        libc::TCP_LINGER2 => Kind::Adjusted(60, |seconds| match seconds {
            0 => Some(60),
            _ => Some(seconds.clamp(-1, 120)),
        }),
        libc::TCP_WINDOW_CLAMP => Kind::Adjusted(0, |size| match size {
            0 => Some(0),
            _ => Some(size.max(RECEIVE_BUFFER_MIN / 2)),
        }),
        // The time is rounded up to a retransmission of the SYN-ACK.
        libc::TCP_DEFER_ACCEPT => Kind::Adjusted(0, |seconds| {
            let later = |total, next| if total < seconds { next as i64 } else { total };
            Some(handshake_timeouts().fold(0, later))
        }),
        libc::TCP_CONGESTION => Kind::Algorithm,
        _ => return None,
    })
}

/// Returns the type of an option that can be set. `docs/reference/system-calls.md` lists them.
fn kind_of(socket: SocketType, level: i32, name: i32) -> Reply<Kind> {
    let unknown = || unavailable(Errno::ENOPROTOOPT, format!("level {level}, option {name}"));
    Ok(match (level, name) {
        (SOL_SOCKET, libc::SO_KEEPALIVE | libc::SO_REUSEADDR | libc::SO_REUSEPORT)
        | (SOL_SOCKET, libc::SO_BROADCAST | libc::SO_PASSCRED | libc::SO_OOBINLINE) => {
            Kind::Flag(false)
        }
        (SOL_SOCKET, libc::SO_SNDBUF) => Kind::Buffer(SEND_BUFFER_MIN),
        (SOL_SOCKET, libc::SO_RCVBUF) => Kind::Buffer(RECEIVE_BUFFER_MIN),
        (SOL_SOCKET, libc::SO_RCVLOWAT) => Kind::Adjusted(1, |len| {
            Some((len as u64).clamp(1, BUFFER_MAX as u64) as i64)
        }),
        (SOL_SOCKET, libc::SO_PRIORITY) => Kind::Adjusted(0, Some),
        (SOL_SOCKET, libc::SO_LINGER) => Kind::Linger,
        (SOL_SOCKET, libc::SO_RCVTIMEO | libc::SO_SNDTIMEO) => Kind::Timeout,
        (SOL_SOCKET, _) => return Err(unknown()),
        _ if socket.domain == libc::AF_UNIX => return Err(Errno::EOPNOTSUPP.into()),
        (IPPROTO_TCP, _) if socket.protocol != IPPROTO_TCP => return Err(Errno::ENOPROTOOPT.into()),
        (IPPROTO_IPV6, _) if socket.domain != libc::AF_INET6 => {
            return Err(Errno::ENOPROTOOPT.into());
        }

        (IPPROTO_TCP, _) => tcp_kind_of(name).ok_or_else(unknown)?,

        (IPPROTO_IP, libc::IP_PKTINFO | libc::IP_RECVTOS | libc::IP_RECVTTL | libc::IP_RECVERR)
        | (IPPROTO_IP, libc::IP_BIND_ADDRESS_NO_PORT)
        | (IPPROTO_IPV6, libc::IPV6_V6ONLY | libc::IPV6_RECVPKTINFO | libc::IPV6_RECVTCLASS)
        | (IPPROTO_IPV6, libc::IPV6_RECVHOPLIMIT | libc::IPV6_RECVERR | libc::IPV6_DONTFRAG) => {
            Kind::Flag(false)
        }
        (IPPROTO_IP, libc::IP_TOS) => Kind::Adjusted(0, |class| Some(class & 0xff)),
        (IPPROTO_IPV6, libc::IPV6_TCLASS) => Kind::HeaderField(0, 0),
        (IPPROTO_IP, libc::IP_TTL) => Kind::HeaderField(64, 1),
        (IPPROTO_IPV6, libc::IPV6_UNICAST_HOPS) => Kind::HeaderField(64, 0),
        (IPPROTO_IP, libc::IP_MTU_DISCOVER) | (IPPROTO_IPV6, libc::IPV6_MTU_DISCOVER) => {
            Kind::Number(1, 0..=5)
        }
        (IPPROTO_IP, libc::IP_MULTICAST_TTL) | (IPPROTO_IPV6, libc::IPV6_MULTICAST_HOPS) => {
            Kind::HeaderField(1, 0)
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

/// Reads the interface that an index, an address, an `ip_mreq` or an `ip_mreqn` selects.
fn read_interface(k: &Kernel, level: i32, data: Ptr<i32>, len: i32) -> Result<[i64; 2], Errno> {
    let int = |index| k.memory().get(data.element(index));
    let (address, index) = match (level, len) {
        (_, ..4) => return Err(Errno::EINVAL),
        (IPPROTO_IPV6, _) => (0, int(0)?),
        (_, 12..) => (int(1)?, int(2)?),
        (_, 8..) => (int(1)?, 0),
        _ => (int(0)?, 0),
    };
    let ip = IpAddr::from(address.to_ne_bytes());
    let is_selected = |it: &Interface| match index {
        0 if it.is_loopback() => ip.is_loopback(),
        0 => ip.is_unspecified() || ip == it.ipv4.0,
        _ => it.index == index as u32,
    };
    let (value, missing) = match level {
        IPPROTO_IP => (address, Errno::EADDRNOTAVAIL),
        _ => (index, Errno::ENODEV),
    };
    let selected = interfaces(k.net.ip()).into_iter().find(is_selected);
    Ok([value.into(), selected.ok_or(missing)?.is_loopback().into()])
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
        Kind::Adjusted(_, adjust) => [adjust(int(0)?).ok_or(Errno::EINVAL)?, 0],
        Kind::HeaderField(default, min) => match int(0)? {
            -1 => [*default, 0],
            value if (*min..=255).contains(&value) => [value, 0],
            _ => return Err(Errno::EINVAL),
        },
        Kind::Buffer(min) => [(2 * i64::from(int(0)? as u32).min(BUFFER_MAX)).max(*min), 0],
        Kind::Algorithm => {
            let bytes = memory.read(data, ALGORITHM_LEN.min(len as usize))?;
            let name = bytes.split(|byte| *byte == 0).next();
            let index = ALGORITHMS.iter().position(|it| Some(it.as_bytes()) == name);
            [index.ok_or(Errno::ENOENT)? as i64, 0]
        }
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
    if level == SOL_SOCKET && len < 4 && name != libc::SO_BINDTODEVICE {
        return Err(Errno::EINVAL.into());
    }
    let kind = kind_of(socket.socket_type, level, name)?;
    let mut options = socket.transport.options().clone();
    let is_invalid = match kind {
        Kind::Interface => socket.socket_type.protocol == IPPROTO_TCP && level == IPPROTO_IP,
        _ => {
            (level, name) == (IPPROTO_TCP, libc::TCP_FASTOPEN)
                && socket.transport.stream().is_some()
        }
    };
    let value = match kind {
        _ if is_invalid => return Err(Errno::EINVAL.into()),
        Kind::Interface => read_interface(k, level, data, len)?,
        _ => read_value(k.memory(), level, data, len, &kind)?,
    };
    if (level, name) == (IPPROTO_IP, libc::IP_TOS)
        && value != options.get(level, name).unwrap_or_default()
    {
        let priority = PRIORITIES[(value[0] as usize >> 3) & 3];
        options
            .values
            .insert((SOL_SOCKET, libc::SO_PRIORITY), [priority, 0]);
    }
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
    if (level, name, value[0]) == (IPPROTO_TCP, libc::TCP_NODELAY, 1)
        && let Some(stream) = transport.stream()
    {
        stream.push();
    }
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
    let tcp = (level == IPPROTO_TCP)
        .then(|| transport.tcp_info())
        .flatten();
    let bytes = match (level, name) {
        (_, libc::TCP_INFO) if let Some(info) = tcp => {
            let round_trip = transport.stream().and_then(SimStream::round_trip);
            tcp_info::encode(&info, round_trip.unwrap_or_default())
        }
        (_, libc::TCP_MAXSEG) if let Some(info) = tcp.filter(|info| info.peer.is_some()) => {
            int(info.max_segment as i64)
        }
        (SOL_SOCKET, libc::SO_SNDLOWAT) => int(1),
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
                Kind::Number(default, _)
                | Kind::Adjusted(default, _)
                | Kind::HeaderField(default, _) => number(default),
                Kind::Buffer(_) if socket_type.protocol == IPPROTO_TCP => number(WINDOW as i64 / 2),
                Kind::Algorithm => {
                    let name = ALGORITHMS[value.unwrap_or_default()[0] as usize];
                    format!("{name:\0<ALGORITHM_LEN$}").into()
                }
                Kind::Buffer(_) => number(UdpOptions::default().receive_buffer as i64),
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
