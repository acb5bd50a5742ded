//! The socket calls that send and receive: their flags, addresses and message headers.

use super::{
    addresses::{read_destination, write_sized},
    control::{control_for, read_control},
    sockets::{socket_of, would_block},
    transfer::{Request, receive_message, send},
};
use crate::linux::{
    kernel::{Args, Kernel, Reply, Stop, unsupported},
    objects::Address,
    tracee::Buffers,
};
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
        _ if flags & libc::MSG_FASTOPEN != 0 => Err(Errno::EOPNOTSUPP.into()),
        _ if flags & libc::MSG_MORE != 0 && is_udp => Err(unsupported("corked datagrams")),
        _ if flags & !KNOWN_FLAGS != 0 => Err(unsupported(format!("the message flags {flags:#x}"))),
        _ => Ok(Request::new(fd, buffers, flags)),
    }
}

fn optional_destination(k: &mut Kernel, address: u64, len: i32) -> Reply<Option<Address>> {
    let is_given = address != 0 && len != 0;
    is_given
        .then(|| read_destination(k, address, len))
        .transpose()
}

fn write_sender(
    k: &Kernel,
    from: Option<&Address>,
    address: u64,
    len_address: u64,
) -> Result<(), Errno> {
    match from {
        Some(from) if address != 0 => write_sized(k, address, len_address, &from.encode()),
        _ => k.memory().write_u32(len_address, 0),
    }
}

pub(super) fn recvfrom(k: &mut Kernel, a: Args) -> Reply {
    let request = request(k, a.int(0), Buffers::single(a[1], a[2]), a.int(3))?;
    let (len, message) = receive_message(k, request)?;
    if a[4] != 0 {
        write_sender(k, message.from.as_ref(), a[4], a[5])?;
    }
    Ok(len)
}

pub(super) fn sendto(k: &mut Kernel, a: Args) -> Reply {
    let mut request = request(k, a.int(0), Buffers::single(a[1], a[2]), a.int(3))?;
    request.to = optional_destination(k, a[4], a.int(5))?;
    send(k, request)
}

pub(super) fn recvmsg(k: &mut Kernel, a: Args) -> Reply {
    let (fd, flags, field) = (a.int(0), a.int(2), |offset: usize| a[1] + offset as u64);
    let [name, _, buffers, count, control_address, control_space] = k.memory().read_words(a[1])?;
    let buffers = k.memory().read_buffers(buffers, count)?;
    let space = buffers.len();
    let request = request(k, fd, buffers, flags)?;
    let (len, message) = receive_message(k, request)?;
    let closes_on_exec = flags & libc::MSG_CMSG_CLOEXEC != 0;
    let control = control_for(k, fd, &message, control_space as usize, closes_on_exec)?;
    let name_len = field(offset_of!(libc::msghdr, msg_namelen));
    write_sender(k, message.from.as_ref(), name, name_len)?;
    let flag = |condition: bool, bit: i32| if condition { bit as u32 } else { 0 };
    let flags = flag(message.bytes.len() > space, libc::MSG_TRUNC)
        | flag(control.is_truncated, libc::MSG_CTRUNC)
        | flag(closes_on_exec, libc::MSG_CMSG_CLOEXEC);
    let (memory, control_len) = (k.memory(), control.bytes.len() as u64);
    memory.write(control_address, &control.bytes)?;
    memory.write_words(
        field(offset_of!(libc::msghdr, msg_controllen)),
        &[control_len],
    )?;
    memory.write_u32(field(offset_of!(libc::msghdr, msg_flags)), flags)?;
    Ok(len)
}

pub(super) fn sendmsg(k: &mut Kernel, a: Args) -> Reply {
    let [name, name_len, buffers, count, control, control_len] = k.memory().read_words(a[1])?;
    let buffers = k.memory().read_buffers(buffers, count)?;
    let mut request = request(k, a.int(0), buffers, a.int(2))?;
    request.to = optional_destination(k, name, name_len as i32)?;
    // Files accompany the first byte.
    if k.call().transferred == 0 {
        request.files = read_control(k, a.int(0), control, control_len)?;
    }
    send(k, request)
}

/// Calls `transfer` for each message of `sendmmsg` or `recvmmsg`, and returns their number. The call
/// waits until it has transferred `wanted` messages, for at most the socket option `timeout`.
fn transfer_many(
    k: &mut Kernel,
    a: Args,
    transfer: fn(&mut Kernel, Args) -> Reply,
    wanted: usize,
    timeout: i32,
) -> Reply {
    let (fd, flags) = (a.int(0), a.int(3));
    let mut count = (a[2] as u32 as usize).min(libc::UIO_MAXIOV as usize);
    // The rest of a message may not fit in a stream, and then no other message may follow it.
    if socket_of(k, fd)?.is_stream() {
        count = count.min(1);
    }
    // Between waits, the call's progress is a number of messages rather than of bytes.
    for done in k.call().transferred..count {
        let header = a[1] + (done * size_of::<libc::mmsghdr>()) as u64;
        k.call().transferred = 0;
        let result = transfer(
            k,
            Args([a[0], header, (flags | libc::MSG_DONTWAIT) as u64, 0, 0, 0]),
        );
        k.call().transferred = done;
        let stop = match result {
            Ok(len) => {
                let address = header + offset_of!(libc::mmsghdr, msg_len) as u64;
                k.memory().write_u32(address, len as u32)?;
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

pub(super) fn sendmmsg(k: &mut Kernel, a: Args) -> Reply {
    transfer_many(k, a, sendmsg, usize::MAX, libc::SO_SNDTIMEO)
}

/// With a timeout, the call returns once it has a message. Linux's timeout does not limit the wait
/// for the first message either.
pub(super) fn recvmmsg(k: &mut Kernel, a: Args) -> Reply {
    let wants_all = a.int(3) & libc::MSG_WAITFORONE == 0 && a[4] == 0;
    transfer_many(
        k,
        a,
        recvmsg,
        if wants_all { usize::MAX } else { 1 },
        libc::SO_RCVTIMEO,
    )
}
