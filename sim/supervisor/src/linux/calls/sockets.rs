//! Creating, binding and connecting sockets. The simulated kernel has IPv4, and no other network.

use super::descriptors::{CREATION_FLAGS, open_pair};
use crate::linux::{
    kernel::{Args, Kernel, NANOS_PER_SECOND, OnSignal, Reply, Stop, Wait, unsupported},
    objects::{FileTable, Object, Protocol, Socket},
};
use nix::errno::Errno;
use std::net::{IpAddr, SocketAddr};

/// The size of a `sockaddr_in` in bytes.
const ADDRESS_LEN: usize = 16;

/// Returns the socket of `fd`. Fails with `for_pair` if `fd` is an end of a socket pair.
pub(super) fn socket_of(
    files: &mut FileTable,
    fd: i32,
    for_pair: Errno,
) -> Result<&mut Socket, Errno> {
    match &mut files.get(fd)?.object {
        Object::Socket(socket) => Ok(socket),
        Object::Pipe(pipe) if pipe.is_socket() => Err(for_pair),
        _ => Err(Errno::ENOTSOCK),
    }
}

pub(super) fn require_tcp(socket: &Socket) -> Reply<()> {
    match socket.protocol {
        Protocol::Tcp => Ok(()),
        Protocol::Udp => Err(unsupported("UDP")),
        Protocol::Unix => Err(unsupported("named Unix sockets")),
    }
}

/// Returns the outcome of a call on `fd` that cannot proceed yet. The call waits, unless the
/// descriptor does not block or the socket's timeout `option` has passed. Then it fails with
/// `errno`.
pub(super) fn would_block(k: &mut Kernel, fd: i32, option: i32, errno: Errno) -> Stop {
    let timeout = match k.files.get(fd) {
        Err(errno) => return errno.into(),
        Ok(open) if open.has_flag(libc::O_NONBLOCK) => return errno.into(),
        Ok(open) => match &open.object {
            Object::Socket(socket) => socket
                .option(libc::SOL_SOCKET, option)
                .filter(|time| *time != [0, 0]),
            _ => None,
        },
    };
    let nanos = |[seconds, micros]: [i64; 2]| {
        (seconds as u64)
            .saturating_mul(NANOS_PER_SECOND)
            .saturating_add(micros as u64 * 1_000)
    };
    match k.deadline(|k| Ok(timeout.map(|time| k.clock.after(nanos(time))))) {
        Ok(None) => Wait::io(None, OnSignal::Restart).into(),
        Ok(deadline) if !k.has_passed(deadline) => Wait::io(deadline, OnSignal::Fail).into(),
        _ => errno.into(),
    }
}

fn read_address(k: &Kernel, address: u64, len: i32) -> Result<SocketAddr, Errno> {
    if len < ADDRESS_LEN as i32 {
        return Err(Errno::EINVAL);
    }
    let [family, 0, high, low, ip @ ..] = k.memory().read_words::<1>(address)?[0].to_le_bytes()
    else {
        return Err(Errno::EAFNOSUPPORT);
    };
    match i32::from(family) {
        libc::AF_INET => Ok(SocketAddr::new(ip.into(), u16::from_be_bytes([high, low]))),
        _ => Err(Errno::EAFNOSUPPORT),
    }
}

/// Writes `bytes` to a buffer whose size is at `len_address`, and stores the full size there.
fn write_sized(k: &Kernel, address: u64, len_address: u64, bytes: &[u8]) -> Result<(), Errno> {
    let space =
        usize::try_from(k.memory().read_u32(len_address)? as i32).map_err(|_| Errno::EINVAL)?;
    k.memory()
        .write(address, &bytes[..space.min(bytes.len())])?;
    k.memory().write_u32(len_address, bytes.len() as u32)
}

/// Writes a socket's address. `None` is the address of an unnamed Unix socket.
fn write_address(k: &Kernel, a: Args, address: Option<SocketAddr>) -> Reply {
    let mut bytes = vec![libc::AF_UNIX as u8, 0];
    if let Some((IpAddr::V4(ip), port)) = address.map(|address| (address.ip(), address.port())) {
        bytes = [
            &[libc::AF_INET as u8, 0],
            &port.to_be_bytes()[..],
            &ip.octets(),
            &[0; 8],
        ]
        .concat();
    }
    write_sized(k, a[1], a[2], &bytes)?;
    Ok(0)
}

pub(super) fn socket(k: &mut Kernel, a: Args) -> Reply {
    let protocol = match (a.int(0), a.int(1) & !CREATION_FLAGS, a.int(2)) {
        (libc::AF_INET, libc::SOCK_STREAM, 0 | libc::IPPROTO_TCP) => Protocol::Tcp,
        (libc::AF_INET, libc::SOCK_DGRAM, 0 | libc::IPPROTO_UDP) => Protocol::Udp,
        (libc::AF_UNIX, libc::SOCK_STREAM | libc::SOCK_DGRAM, 0) => Protocol::Unix,
        (libc::AF_INET, libc::SOCK_RAW, _) => return Err(Errno::EPERM.into()),
        (libc::AF_INET | libc::AF_UNIX, ..) => return Err(Errno::EPROTONOSUPPORT.into()),
        _ => return Err(Errno::EAFNOSUPPORT.into()),
    };
    let socket = Object::Socket(Box::new(Socket::new(protocol, k.new_edges())));
    Ok(k.files
        .open(socket, libc::O_RDWR | a.int(1) & CREATION_FLAGS)?
        .into())
}

pub(super) fn socketpair(k: &mut Kernel, a: Args) -> Reply {
    match (a.int(0), a.int(1) & !CREATION_FLAGS) {
        (libc::AF_UNIX, libc::SOCK_STREAM) => open_pair(k, a[3], a.int(1) & CREATION_FLAGS, true),
        (libc::AF_UNIX, _) => Err(unsupported("pairs of datagram sockets")),
        _ => Err(Errno::EOPNOTSUPP.into()),
    }
}

pub(super) fn bind(k: &mut Kernel, a: Args) -> Reply {
    let address = read_address(k, a[1], a.int(2));
    let socket = socket_of(&mut k.files, a.int(0), Errno::EINVAL)?;
    // Clients of journald bind without a name. Nothing can send to such a socket.
    if socket.protocol == Protocol::Unix && a[2] as usize == size_of::<libc::sa_family_t>() {
        return Ok(0);
    }
    require_tcp(socket)?;
    socket.bind(&k.net, address?)?;
    Ok(0)
}

pub(super) fn listen(k: &mut Kernel, a: Args) -> Reply {
    let socket = socket_of(&mut k.files, a.int(0), Errno::EINVAL)?;
    require_tcp(socket)?;
    socket.listen(&k.net)?;
    Ok(0)
}

pub(super) fn accept4(k: &mut Kernel, a: Args) -> Reply {
    if a.int(3) & !CREATION_FLAGS != 0 {
        return Err(Errno::EINVAL.into());
    }
    k.files.lowest_free(0)?;
    let edges = k.new_edges();
    let (socket, peer) = match socket_of(&mut k.files, a.int(0), Errno::EINVAL)?.accept(edges) {
        Err(Errno::EAGAIN) => {
            return Err(would_block(k, a.int(0), libc::SO_RCVTIMEO, Errno::EAGAIN));
        }
        accepted => accepted?,
    };
    if a[1] != 0 {
        write_address(k, a, Some(peer))?;
    }
    Ok(k.files
        .open(Object::Socket(Box::new(socket)), libc::O_RDWR | a.int(3))?
        .into())
}

pub(super) fn connect(k: &mut Kernel, a: Args) -> Reply {
    let (address, has_waited) = (read_address(k, a[1], a.int(2)), k.call().has_waited);
    let socket = socket_of(&mut k.files, a.int(0), Errno::EISCONN)?;
    let result = match socket.protocol {
        Protocol::Tcp => socket.connect(&k.net, address?),
        // No UDP or Unix socket can be bound, so there is nothing to connect to.
        Protocol::Udp => Err(Errno::ENETUNREACH),
        Protocol::Unix => Err(Errno::ENOENT),
    };
    match result {
        Ok(()) => Ok(0),
        Err(errno @ (Errno::EINPROGRESS | Errno::EALREADY)) => {
            // The attempt may have ended at once.
            if !has_waited {
                k.wakeups.note_change();
            }
            let errno = if has_waited {
                Errno::EINPROGRESS
            } else {
                errno
            };
            Err(would_block(k, a.int(0), libc::SO_SNDTIMEO, errno))
        }
        Err(errno) => Err(errno.into()),
    }
}

pub(super) fn shutdown(k: &mut Kernel, a: Args) -> Reply {
    let (reading, writing) = (a.int(1) != libc::SHUT_WR, a.int(1) != libc::SHUT_RD);
    let open = k.files.get(a.int(0))?;
    let is_socket = open.is_socket();
    match &mut open.object {
        _ if !is_socket => return Err(Errno::ENOTSOCK.into()),
        _ if !(libc::SHUT_RD..=libc::SHUT_RDWR).contains(&a.int(1)) => {
            return Err(Errno::EINVAL.into());
        }
        Object::Socket(socket) => socket.shut_down(reading, writing)?,
        Object::Pipe(pipe) => pipe.shut_down(reading, writing),
        _ => unreachable!("only sockets and socket pairs are sockets"),
    }
    Ok(0)
}

pub(super) fn getsockname(k: &mut Kernel, a: Args) -> Reply {
    let address = match socket_of(&mut k.files, a.int(0), Errno::EISCONN) {
        Err(Errno::EISCONN) => None,
        Ok(socket) if socket.protocol == Protocol::Unix => None,
        socket => Some(socket?.local_address()),
    };
    write_address(k, a, address)
}

pub(super) fn getpeername(k: &mut Kernel, a: Args) -> Reply {
    let address = match socket_of(&mut k.files, a.int(0), Errno::EISCONN) {
        Err(Errno::EISCONN) => None,
        socket => Some(socket?.peer_address()?),
    };
    write_address(k, a, address)
}
