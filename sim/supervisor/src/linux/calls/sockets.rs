//! Creating, binding and connecting sockets.

use super::{
    addresses::{read_address, read_destination, socket_file, write_sized},
    descriptors::CREATION_FLAGS,
    names::create_file,
    paths::{Last, status_of},
};
use crate::linux::{
    abi::{Domain, FdFlags, Ptr, SocketKind, Symbolic},
    credentials::Sender,
    kernel::{Kernel, NANOS_PER_SECOND, OnSignal, Reply, Stop, Wait, unavailable},
    objects::{Address, Object, Socket, SocketType, UnixName, flags::RDHUP},
};
use crate::program::ProcessEvent;
use libc::sockaddr;
use nix::errno::Errno;
use squall_machine::BACKLOG;

pub(super) fn socket_of(k: &mut Kernel, fd: i32) -> Result<&mut Socket, Errno> {
    match &mut k.usable_file(fd)?.object {
        Object::Socket(socket) => Ok(socket),
        _ => Err(Errno::ENOTSOCK),
    }
}

/// Returns whether the socket `fd` is shut down for reading. A call on such a socket never waits,
/// although one that must not block can still fail with `EAGAIN`.
pub(super) fn is_read_closed(k: &mut Kernel, fd: i32) -> Result<bool, Errno> {
    Ok(socket_of(k, fd)?.transport.readiness() & RDHUP != 0)
}

/// Returns the outcome of a call on `fd` that cannot proceed yet. The call waits, unless the
/// descriptor does not block or the socket's timeout `option` has passed. Then it fails with
/// `errno`.
pub(super) fn would_block(k: &mut Kernel, fd: i32, option: i32, errno: Errno) -> Stop {
    k.wait_on(fd);
    let timeout = match k.file(fd) {
        Err(errno) => return errno.into(),
        Ok(open) if open.has_flag(libc::O_NONBLOCK) => return errno.into(),
        Ok(open) => match &open.object {
            Object::Socket(socket) => (socket.transport.options())
                .get(libc::SOL_SOCKET, option)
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

/// Returns the current process as the peer of its Unix socket sees it.
fn caller(k: &Kernel) -> Sender {
    k.credentials().effective_sender(k.pid())
}

fn socket_type(domain: Domain, kind: SocketKind, protocol: i32) -> SocketType {
    SocketType {
        domain: domain.0,
        kind: kind.0 & !CREATION_FLAGS,
        protocol,
    }
}

fn open_socket(k: &mut Kernel, socket: Socket, flags: i32) -> Reply {
    let flags = libc::O_RDWR | flags & CREATION_FLAGS;
    Ok(k.open(Object::Socket(socket), flags)?.into())
}

pub(super) fn socket(k: &mut Kernel, domain: Domain, kind: SocketKind, protocol: i32) -> Reply {
    let (edges, owner) = (k.new_edges(), k.credentials().file_user());
    let socket = k
        .net
        .socket(socket_type(domain, kind, protocol), edges, owner);
    let lacking = |errno| unavailable(errno, format!("{domain}, {kind}, {protocol}"));
    let mut socket = socket.map_err(lacking)?;
    if let Some(traffic) = k.traffic_for_socket() {
        socket.transport.record_outages(traffic);
    }
    open_socket(k, socket, kind.0)
}

pub(super) fn socketpair(
    k: &mut Kernel,
    domain: Domain,
    kind: SocketKind,
    protocol: i32,
    out: Ptr<[i32; 2]>,
) -> Reply {
    let (wanted, edges) = (
        socket_type(domain, kind, protocol),
        [k.new_edges(), k.new_edges()],
    );
    let ends = k.net.pair(wanted, edges, caller(k))?;
    let first = k.fds().lowest_free(0)?;
    let fds = [first, k.fds().lowest_free(first as usize + 1)?];
    k.memory().set(out, fds)?;
    for end in ends {
        open_socket(k, end, kind.0)?;
    }
    Ok(0)
}

pub(super) fn bind(k: &mut Kernel, fd: i32, address: Ptr<sockaddr>, len: i32) -> Reply {
    let own = socket_of(k, fd)?.transport.local_address();
    let (mut address, pid) = (read_address(k, address, len)?, k.pid());
    if let Address::Unix(own) = own
        && let (Some(location), Address::Unix(name)) =
            (socket_file(k, &address, Last::Kept)?, &mut address)
    {
        if own != UnixName::default() && status_of(k, &location).is_err() {
            return Err(Errno::EINVAL.into());
        }
        name.file = match create_file(k, &location, libc::S_IFSOCK | 0o777) {
            Err(Stop::Failed(Errno::EEXIST)) => return Err(Errno::EADDRINUSE.into()),
            created => Some(created?.status()?.id()),
        };
    }
    let socket = socket_of(k, fd)?;
    let reuses = socket
        .transport
        .options()
        .is_on(libc::SOL_SOCKET, libc::SO_REUSEADDR);
    let port = match address {
        Address::Ip(ip) if socket.is_stream() && !reuses => Some(ip.port()),
        _ => None,
    };
    let bound = match address {
        Address::Ip(ip) if socket.is_stream() => Some(ip.port()),
        _ => None,
    };
    let result = socket.transport.bind(address, pid);
    if let Some(port) = bound.filter(|_| result.is_ok()) {
        k.output.observe(
            pid,
            ProcessEvent::LocalPort {
                port,
                is_bound: true,
            },
        );
    }
    if let (Some(port), Some(observer)) = (port, &mut k.output.observer) {
        let is_in_use = result == Err(Errno::EADDRINUSE);
        observer(pid, ProcessEvent::ExclusiveBind { port, is_in_use });
    }
    result?;
    Ok(0)
}

pub(super) fn listen(k: &mut Kernel, fd: i32, backlog: u32) -> Reply {
    let (backlog, caller) = ((backlog as usize).min(BACKLOG), caller(k));
    socket_of(k, fd)?.transport.listen(backlog, caller)?;
    Ok(0)
}

pub(super) fn accept4(
    k: &mut Kernel,
    fd: i32,
    out: Ptr<sockaddr>,
    len: Ptr<u32>,
    flags: FdFlags,
) -> Reply {
    if flags.has(!CREATION_FLAGS) {
        return Err(Errno::EINVAL.into());
    }
    k.fds().lowest_free(0)?;
    let listener = socket_of(k, fd)?;
    let socket_type = listener.socket_type;
    let (transport, peer) = match listener.transport.accept() {
        Err(Errno::EAGAIN) => {
            return Err(match would_block(k, fd, libc::SO_RCVTIMEO, Errno::EAGAIN) {
                Stop::Blocked(_) if is_read_closed(k, fd)? => Errno::EINVAL.into(),
                stop => stop,
            });
        }
        accepted => accepted?,
    };
    if !out.is_null() {
        write_sized(k, out, len, &peer.encode())?;
    }
    let socket = Socket {
        socket_type,
        transport,
        owner: k.credentials().file_user(),
    };
    let accepted = open_socket(k, socket, flags.0)?;
    let id = k.file_id(accepted as i32)?;
    k.thread().vitals.note_accept(id);
    Ok(accepted)
}

pub(super) fn connect(k: &mut Kernel, fd: i32, address: Ptr<sockaddr>, len: i32) -> Reply {
    let address = match socket_of(k, fd)?.socket_type.domain {
        libc::AF_UNIX => read_destination(k, address, len)?,
        _ => read_address(k, address, len)?,
    };
    let (caller, has_waited) = (caller(k), k.call().has_waited);
    if k.commands.is_program_a_test && !has_waited && k.net.is_elsewhere(&address) {
        let mut counts = k.commands.current_unavailable().counts();
        *counts
            .entry("connect(another host or DNS)".into())
            .or_default() += 1;
    }
    if let Address::Ip(to) = &address
        && to.ip().is_loopback()
        && socket_of(k, fd)?.is_stream()
    {
        let (pid, port) = (k.pid(), to.port());
        k.output.observe(
            pid,
            ProcessEvent::LocalPort {
                port,
                is_bound: false,
            },
        );
    }
    let errno = match socket_of(k, fd)?.transport.connect(address, caller) {
        Ok(()) => return Ok(0),
        // The backlog of a Unix socket is full.
        Err(Errno::EAGAIN) => Errno::EAGAIN,
        Err(Errno::EINPROGRESS | Errno::EALREADY) if has_waited => Errno::EINPROGRESS,
        Err(errno @ (Errno::EINPROGRESS | Errno::EALREADY)) => {
            // The attempt may have ended at once.
            k.wakeups.note_change();
            errno
        }
        Err(errno) => return Err(errno.into()),
    };
    Err(would_block(k, fd, libc::SO_SNDTIMEO, errno))
}

pub(super) fn shutdown(k: &mut Kernel, fd: i32, how: i32) -> Reply {
    let socket = socket_of(k, fd)?;
    if !(libc::SHUT_RD..=libc::SHUT_RDWR).contains(&how) {
        return Err(Errno::EINVAL.into());
    }
    (socket.transport).shut_down(how != libc::SHUT_WR, how != libc::SHUT_RD)?;
    Ok(0)
}

pub(super) fn getsockname(k: &mut Kernel, fd: i32, out: Ptr<sockaddr>, len: Ptr<u32>) -> Reply {
    let address = socket_of(k, fd)?.transport.local_address();
    write_sized(k, out, len, &address.encode())?;
    Ok(0)
}

pub(super) fn getpeername(k: &mut Kernel, fd: i32, out: Ptr<sockaddr>, len: Ptr<u32>) -> Reply {
    let address = socket_of(k, fd)?.transport.peer_address()?;
    write_sized(k, out, len, &address.encode())?;
    Ok(0)
}
