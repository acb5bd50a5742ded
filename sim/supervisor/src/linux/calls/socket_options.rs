//! Socket options. One that is not listed here fails with `ENOPROTOOPT`.

use crate::linux::{
    kernel::{Args, Kernel, Reply, unsupported},
    objects::{Object, Protocol},
};
use libc::{IPPROTO_IP, IPPROTO_TCP, SOL_SOCKET};
use nix::errno::Errno;
use squall_machine::WINDOW;
use std::ops::RangeInclusive;

/// The type of an option's value.
enum Kind {
    /// An `int` that is 0 or 1.
    Flag,
    /// An `int`, with its default and its valid range.
    Number(i64, RangeInclusive<i64>),
    /// A `linger` structure.
    Linger,
    /// A `timeval`.
    Timeout,
}

/// Returns the type of an option that can be set.
///
/// The network models keepalive, timeouts and lingering. The other options only tune buffers and
/// packets, or permit what it always allows, so they are just stored.
fn kind_of(level: i32, name: i32) -> Result<Kind, Errno> {
    let any = i32::MIN.into()..=i32::MAX.into();
    Ok(match (level, name) {
        (
            SOL_SOCKET,
            libc::SO_KEEPALIVE | libc::SO_REUSEADDR | libc::SO_REUSEPORT | libc::SO_BROADCAST,
        ) => Kind::Flag,
        (SOL_SOCKET, libc::SO_SNDBUF | libc::SO_RCVBUF) => Kind::Number(WINDOW as i64 / 2, any),
        (SOL_SOCKET, libc::SO_LINGER) => Kind::Linger,
        (SOL_SOCKET, libc::SO_RCVTIMEO | libc::SO_SNDTIMEO) => Kind::Timeout,
        (IPPROTO_TCP, libc::TCP_NODELAY | libc::TCP_CORK | libc::TCP_QUICKACK) => Kind::Flag,
        (IPPROTO_TCP, libc::TCP_KEEPIDLE) => Kind::Number(7_200, 1..=32_767),
        (IPPROTO_TCP, libc::TCP_KEEPINTVL) => Kind::Number(75, 1..=32_767),
        (IPPROTO_TCP, libc::TCP_KEEPCNT) => Kind::Number(9, 1..=127),
        (IPPROTO_TCP, libc::TCP_USER_TIMEOUT) => Kind::Number(0, 0..=i32::MAX.into()),
        (IPPROTO_IP, libc::IP_TOS) => Kind::Number(0, any),
        (IPPROTO_IP, libc::IP_TTL) => Kind::Number(64, 1..=255),
        _ => return Err(Errno::ENOPROTOOPT),
    })
}

pub(super) fn setsockopt(k: &mut Kernel, a: Args) -> Reply {
    let (open, memory) = (k.files.get(a.int(0))?, &k.tracee.memory);
    if !open.is_socket() {
        return Err(Errno::ENOTSOCK.into());
    }
    let int = |offset: u64| match a.int(4) < offset as i32 + 4 {
        true => Err(Errno::EINVAL),
        false => Ok(i64::from(memory.read_u32(a[3] + offset)? as i32)),
    };
    let kind = kind_of(a.int(1), a.int(2))?;
    let value = match &kind {
        Kind::Flag => [(int(0)? != 0).into(), 0],
        Kind::Number(_, range) => [
            Some(int(0)?)
                .filter(|n| range.contains(n))
                .ok_or(Errno::EINVAL)?,
            0,
        ],
        Kind::Linger => [(int(0)? != 0).into(), int(4)?],
        Kind::Timeout if a.int(4) < 16 => return Err(Errno::EINVAL.into()),
        Kind::Timeout => match memory.read_words(a[3])?.map(|word| word as i64) {
            [seconds, micros @ 0..1_000_000] => [seconds.max(0), micros],
            _ => return Err(Errno::EDOM.into()),
        },
    };
    match &mut open.object {
        Object::Socket(socket) => socket.set_option(a.int(1), a.int(2), value),
        _ if a.int(1) != SOL_SOCKET => return Err(Errno::EOPNOTSUPP.into()),
        _ if matches!(kind, Kind::Timeout) => return Err(unsupported("timeouts on socket pairs")),
        _ => {}
    }
    Ok(0)
}

pub(super) fn getsockopt(k: &mut Kernel, a: Args) -> Reply {
    let open = k.files.get(a.int(0))?;
    let mut socket = match (open.is_socket(), &mut open.object) {
        (false, _) => return Err(Errno::ENOTSOCK.into()),
        (true, Object::Socket(socket)) => Some(socket),
        (true, _) => None,
    };
    let (domain, socket_type, protocol) = match socket.as_ref().map(|socket| socket.protocol) {
        Some(Protocol::Tcp) => (libc::AF_INET, libc::SOCK_STREAM, IPPROTO_TCP),
        Some(Protocol::Udp) => (libc::AF_INET, libc::SOCK_DGRAM, libc::IPPROTO_UDP),
        Some(Protocol::Unix) | None => (libc::AF_UNIX, libc::SOCK_STREAM, 0),
    };
    let int = |value: i64| (value as i32).to_le_bytes().to_vec();
    let bytes = match (a.int(1), a.int(2)) {
        (SOL_SOCKET, libc::SO_DOMAIN) => int(domain.into()),
        (SOL_SOCKET, libc::SO_TYPE) => int(socket_type.into()),
        (SOL_SOCKET, libc::SO_PROTOCOL) => int(protocol.into()),
        (SOL_SOCKET, libc::SO_ACCEPTCONN) => {
            int(socket.is_some_and(|socket| socket.is_listening()).into())
        }
        (SOL_SOCKET, libc::SO_ERROR) => {
            let error = socket.as_mut().and_then(|socket| socket.take_error());
            int(error.map_or(0, |errno| errno as i64))
        }
        (level, name) => {
            let value = socket.and_then(|socket| socket.option(level, name));
            match kind_of(level, name)? {
                Kind::Flag => int(value.unwrap_or_default()[0]),
                Kind::Number(default, _) => int(value.map_or(default, |value| value[0])),
                Kind::Linger => value.unwrap_or_default().map(int).concat(),
                Kind::Timeout => value.unwrap_or_default().map(i64::to_le_bytes).concat(),
            }
        }
    };
    let space = usize::try_from(k.memory().read_u32(a[4])? as i32).map_err(|_| Errno::EINVAL)?;
    let len = space.min(bytes.len());
    k.memory().write(a[3], &bytes[..len])?;
    k.memory().write_u32(a[4], len as u32)?;
    Ok(0)
}
