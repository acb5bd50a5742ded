//! The socket calls that send and receive: their flags, addresses and message headers.

use super::{
    addresses::{read_address, read_destination, write_sized},
    control::{control_for, read_control},
    sockets::{socket_of, would_block},
    transfer::{Request, receive_message, send},
};
use crate::linux::{
    abi::{MsgFlags, Ptr, Symbolic, field},
    kernel::{Kernel, Reply, Stop, unavailable, unsupported},
    objects::Address,
    tracee::Buffers,
};
use libc::{mmsghdr, msghdr, sockaddr};
use nix::errno::Errno;
use std::mem::offset_of;

/// The message flags that are honoured, or that only tune packets.
const KNOWN_FLAGS: i32 = libc::MSG_DONTWAIT
    | libc::MSG_PEEK
    | libc::MSG_WAITALL
    | libc::MSG_TRUNC
    | libc::MSG_NOSIGNAL
    | libc::MSG_MORE
    | libc::MSG_EOR
    | libc::MSG_CONFIRM
    | libc::MSG_DONTROUTE
    | libc::MSG_WAITFORONE
    | libc::MSG_ZEROCOPY
    | libc::MSG_CMSG_CLOEXEC;

fn request(k: &mut Kernel, fd: i32, buffers: Buffers, flags: i32) -> Reply<Request> {
    let is_udp = socket_of(k, fd)?.socket_type.protocol == libc::IPPROTO_UDP;
    match flags {
        // Errors are reported by the next call, and never queued.
        _ if flags & libc::MSG_ERRQUEUE != 0 => Err(Errno::EAGAIN.into()),
        _ if flags & libc::MSG_FASTOPEN != 0 => Err(unavailable(Errno::EOPNOTSUPP, "MSG_FASTOPEN")),
        _ if flags & libc::MSG_MORE != 0 && is_udp => Err(unsupported("corked datagrams")),
        _ if flags & !KNOWN_FLAGS != 0 => Err(unsupported(format!("the message flags {flags:#x}"))),
        _ => Ok(Request::new(fd, buffers, flags)),
    }
}

fn optional_destination(
    k: &mut Kernel,
    fd: i32,
    address: Ptr<sockaddr>,
    len: i32,
) -> Reply<Option<Address>> {
    let socket = socket_of(k, fd)?.socket_type;
    Ok(match (socket.domain, socket.kind) {
        _ if address.is_null() || len == 0 => None,
        (libc::AF_UNIX, libc::SOCK_DGRAM) => Some(read_destination(k, address, len)?),
        _ => Some(read_address(k, address, len)?),
    })
}

fn write_sender(
    k: &Kernel,
    from: Option<&Address>,
    address: Ptr<sockaddr>,
    len_address: Ptr<u32>,
) -> Result<(), Errno> {
    match from {
        Some(from) if !address.is_null() => write_sized(k, address, len_address, &from.encode()),
        _ => k.memory().set(len_address, 0),
    }
}

pub(super) fn recvfrom(
    k: &mut Kernel,
    fd: i32,
    data: Ptr<u8>,
    len: u64,
    flags: MsgFlags,
    from: Ptr<sockaddr>,
    from_len: Ptr<u32>,
) -> Reply {
    let request = request(k, fd, Buffers::single(data, len), flags.0)?;
    let (len, message) = receive_message(k, request)?;
    if !from.is_null() {
        write_sender(k, message.from.as_ref(), from, from_len)?;
    }
    Ok(len)
}

pub(super) fn sendto(
    k: &mut Kernel,
    fd: i32,
    data: Ptr<u8>,
    len: u64,
    flags: MsgFlags,
    to: Ptr<sockaddr>,
    to_len: i32,
) -> Reply {
    let mut request = request(k, fd, Buffers::single(data, len), flags.0)?;
    request.to = optional_destination(k, fd, to, to_len)?;
    send(k, request)
}

/// Reads a message header without its flags, which are only a result, and finds its buffers.
fn read_header(k: &Kernel, at: Ptr<msghdr>) -> Result<(msghdr, Buffers), Errno> {
    let header = k.memory().get_prefix(at, offset_of!(msghdr, msg_flags))?;
    let (vectors, count) = (Ptr::of(header.msg_iov), header.msg_iovlen as u64);
    Ok((header, k.memory().read_buffers(vectors, count)?))
}

pub(super) fn recvmsg(k: &mut Kernel, fd: i32, at: Ptr<msghdr>, flags: MsgFlags) -> Reply {
    let ((header, buffers), flags) = (read_header(k, at)?, flags.0);
    let space = buffers.len();
    let request = request(k, fd, buffers, flags)?;
    let (len, message) = receive_message(k, request)?;
    let closes_on_exec = flags & libc::MSG_CMSG_CLOEXEC != 0;
    let control = control_for(k, fd, &message, header.msg_controllen, closes_on_exec)?;
    let name_len = field!(at, msghdr, msg_namelen);
    write_sender(k, message.from.as_ref(), Ptr::of(header.msg_name), name_len)?;
    let flag = |condition: bool, bit: i32| if condition { bit } else { 0 };
    let flags = flag(message.bytes.len() > space, libc::MSG_TRUNC)
        | flag(control.is_truncated, libc::MSG_CTRUNC)
        | flag(closes_on_exec, libc::MSG_CMSG_CLOEXEC);
    let (memory, control_len) = (k.memory(), control.bytes.len());
    memory.write(header.msg_control as u64, &control.bytes)?;
    memory.set(field!(at, msghdr, msg_controllen), control_len)?;
    memory.set(field!(at, msghdr, msg_flags), flags)?;
    Ok(len)
}

pub(super) fn sendmsg(k: &mut Kernel, fd: i32, at: Ptr<msghdr>, flags: MsgFlags) -> Reply {
    let (header, buffers) = read_header(k, at)?;
    let mut request = request(k, fd, buffers, flags.0)?;
    request.to = optional_destination(k, fd, Ptr::of(header.msg_name), header.msg_namelen as i32)?;
    // Files accompany the first byte.
    if k.call().transferred == 0 {
        let (control, len) = (Ptr::of(header.msg_control), header.msg_controllen as u64);
        read_control(k, fd, control, len, &mut request)?;
    }
    send(k, request)
}

/// Calls `transfer` for each message of `sendmmsg` or `recvmmsg`, and returns their number. The call
/// waits until it has transferred `wanted` messages, for at most the socket option `timeout`.
fn transfer_many(
    k: &mut Kernel,
    fd: i32,
    (list, count): (Ptr<mmsghdr>, u32),
    MsgFlags(flags): MsgFlags,
    transfer: fn(&mut Kernel, i32, Ptr<msghdr>, MsgFlags) -> Reply,
    wanted: usize,
    timeout: i32,
) -> Reply {
    let mut count = (count as usize).min(libc::UIO_MAXIOV as usize);
    // The rest of a message may not fit in a stream, and then no other message may follow it.
    if socket_of(k, fd)?.is_stream() {
        count = count.min(1);
    }
    // Between waits, the call's progress is a number of messages rather than of bytes.
    for done in k.call().transferred..count {
        let header = field!(list.element(done), mmsghdr, msg_hdr);
        k.call().transferred = 0;
        let result = transfer(k, fd, header, MsgFlags(flags | libc::MSG_DONTWAIT));
        k.call().transferred = done;
        let stop = match result {
            Ok(len) => {
                let address = field!(list.element(done), mmsghdr, msg_len);
                k.memory().set(address, len as u32)?;
                continue;
            }
            Err(Stop::Failed(Errno::EAGAIN))
                if done < wanted && flags & libc::MSG_DONTWAIT == 0 =>
            {
                would_block(k, fd, timeout, Errno::EAGAIN)
            }
            Err(stop) => stop,
        };
        return match stop {
            Stop::Failed(_) if done > 0 => Ok(done as i64),
            stop => Err(stop),
        };
    }
    Ok(count as i64)
}

pub(super) fn sendmmsg(
    k: &mut Kernel,
    fd: i32,
    list: Ptr<mmsghdr>,
    count: u32,
    flags: MsgFlags,
) -> Reply {
    let option = libc::SO_SNDTIMEO;
    transfer_many(k, fd, (list, count), flags, sendmsg, usize::MAX, option)
}

/// With a timeout, the call returns once it has a message. Linux's timeout does not limit the wait
/// for the first message either.
pub(super) fn recvmmsg(
    k: &mut Kernel,
    fd: i32,
    list: Ptr<mmsghdr>,
    count: u32,
    flags: MsgFlags,
    timeout: Ptr,
) -> Reply {
    let wants_all = !flags.has(libc::MSG_WAITFORONE) && timeout.is_null();
    let (wanted, option) = (if wants_all { usize::MAX } else { 1 }, libc::SO_RCVTIMEO);
    transfer_many(k, fd, (list, count), flags, recvmsg, wanted, option)
}
