//! Reading and writing, for every kind of descriptor.

use super::{
    files::{await_sync, read_data, start_sync, write_data},
    sockets::{require_tcp, would_block},
};
use crate::linux::{
    kernel::{Args, Kernel, Reply, Stop, unsupported},
    objects::{DataFile, Device, Object, flags::RDHUP},
    tracee::Buffers,
};
use nix::errno::Errno;

/// The most bytes that are copied at once to a stream, or from a device.
const CHUNK_MAX: usize = 1 << 20;

/// The message flags that are honoured, or that only tune packets.
const KNOWN_FLAGS: i32 = libc::MSG_DONTWAIT
    | libc::MSG_PEEK
    | libc::MSG_WAITALL
    | libc::MSG_NOSIGNAL
    | libc::MSG_MORE
    | libc::MSG_CMSG_CLOEXEC;

/// A read or a write.
struct Request {
    fd: i32,
    buffers: Buffers,
    /// The position in the file, if it is not the descriptor's offset.
    offset: Option<u64>,
    /// The message flags of a socket call.
    flags: i32,
}

impl Request {
    fn plain(a: Args) -> Request {
        Request {
            fd: a.int(0),
            buffers: Buffers::single(a[1], a[2]),
            offset: None,
            flags: 0,
        }
    }

    fn vectored(k: &Kernel, a: Args) -> Result<Request, Errno> {
        Ok(Request {
            buffers: k.memory().read_buffers(a[1], a[2])?,
            ..Request::plain(a)
        })
    }

    fn at(self, k: &mut Kernel, offset: u64) -> Result<Request, Errno> {
        match k.files.get(self.fd)?.is_seekable() {
            _ if (offset as i64) < 0 => Err(Errno::EINVAL),
            false => Err(Errno::ESPIPE),
            true => Ok(Request {
                offset: Some(offset),
                ..self
            }),
        }
    }

    fn on_socket(self, k: &mut Kernel, flags: i32) -> Reply<Request> {
        match k.files.get(self.fd)?.is_socket() {
            false => Err(Errno::ENOTSOCK.into()),
            true if flags & !KNOWN_FLAGS != 0 => {
                Err(unsupported(format!("the message flags {flags:#x}")))
            }
            true => Ok(Request { flags, ..self }),
        }
    }

    fn has_flag(&self, flag: i32) -> bool {
        self.flags & flag != 0
    }

    /// Returns the outcome of a transfer that cannot continue yet. `timeout` is the socket option
    /// that limits the wait.
    fn wait(&self, k: &mut Kernel, timeout: i32) -> Reply {
        let stop = match self.has_flag(libc::MSG_DONTWAIT) {
            true => Errno::EAGAIN.into(),
            false => would_block(k, self.fd, timeout, Errno::EAGAIN),
        };
        match (stop, k.call().transferred) {
            (Stop::Failed(_), transferred @ 1..) => Ok(transferred as i64),
            (stop, _) => Err(stop),
        }
    }
}

/// Returns up to `len` bytes at `offset` of an object that has an offset.
fn read_at(k: &mut Kernel, fd: i32, offset: u64, len: usize) -> Reply<Vec<u8>> {
    Ok(match &k.files.get(fd)?.object {
        Object::DataFile(file) => {
            let file = file.clone();
            read_data(k, &file, offset, len)?
        }
        Object::ReadOnlyFile(file) => file.read(offset, len)?,
        Object::Device(Device::Null) => Vec::new(),
        Object::Device(Device::Zero) => vec![0; len.min(CHUNK_MAX)],
        Object::Device(Device::Random) => k.random_bytes(len.min(CHUNK_MAX)),
        _ => return Err(Errno::EISDIR.into()),
    })
}

fn read_file(k: &mut Kernel, request: &Request) -> Reply {
    let offset = request.offset.unwrap_or(k.files.get(request.fd)?.offset);
    let bytes = read_at(k, request.fd, offset, request.buffers.len())?;
    k.memory().scatter(&request.buffers, &bytes)?;
    if request.offset.is_none() {
        k.files.get(request.fd)?.offset += bytes.len() as u64;
    }
    Ok(bytes.len() as i64)
}

fn receive(k: &mut Kernel, mut request: Request) -> Reply {
    match k.files.get(request.fd)? {
        open if !open.is_readable() => return Err(Errno::EBADF.into()),
        open if open.is_seekable() => return read_file(k, &request),
        open if matches!(open.object, Object::SignalFd(_)) => {
            return super::signal_fd::read(k, request.fd, &request.buffers);
        }
        _ => request.buffers.advance(k.call().transferred),
    }
    let peek = request.has_flag(libc::MSG_PEEK);
    loop {
        let len = request.buffers.len();
        let received = match &mut k.files.get(request.fd)?.object {
            Object::Socket(socket) => require_tcp(socket).map(|()| socket.read(len, peek))?,
            Object::Pipe(pipe) => pipe.read(len, peek),
            Object::EventFd(event) => event.read(len),
            _ => Err(Errno::EINVAL),
        };
        let bytes = match received {
            Err(Errno::EAGAIN) => return request.wait(k, libc::SO_RCVTIMEO),
            Err(_) if k.call().transferred > 0 => Vec::new(),
            received => received?,
        };
        if peek && request.has_flag(libc::MSG_WAITALL) && bytes.len() < len {
            let id = k.files.id(request.fd)?;
            if k.files.readiness(id) & RDHUP == 0
                && let blocked @ Err(Stop::Blocked(_)) = request.wait(k, libc::SO_RCVTIMEO)
            {
                return blocked;
            }
        }
        k.memory().scatter(&request.buffers, &bytes)?;
        k.call().transferred += bytes.len();
        if bytes.is_empty() || bytes.len() == len || peek || !request.has_flag(libc::MSG_WAITALL) {
            return Ok(k.call().transferred as i64);
        }
        request.buffers.advance(bytes.len());
    }
}

/// Writes to a file on the node's disk, after the time that this takes.
fn write_file(k: &mut Kernel, request: &Request, file: DataFile) -> Reply {
    let len = request.buffers.len();
    if len > 0 && k.call().sync.is_none() {
        k.wait_for_disk()?;
        let open = k.files.get(request.fd)?;
        let offset = match open.has_flag(libc::O_APPEND) {
            true => file.status()?.len,
            false => request.offset.unwrap_or(open.offset),
        };
        write_data(k, &file, offset, &request.buffers)?;
        let open = k.files.get(request.fd)?;
        if request.offset.is_none() {
            open.offset = offset + len as u64;
        }
        if open.has_flag(libc::O_DSYNC) {
            start_sync(k, vec![file])?;
        }
    }
    await_sync(k)?;
    Ok(len as i64)
}

fn send(k: &mut Kernel, mut request: Request) -> Reply {
    let open = k.files.get(request.fd)?;
    match &open.object {
        _ if !open.is_writable() => return Err(Errno::EBADF.into()),
        Object::Device(_) => return Ok(request.buffers.len() as i64),
        Object::DataFile(file) => {
            let file = file.clone();
            return write_file(k, &request, file);
        }
        _ => request.buffers.advance(k.call().transferred),
    }
    loop {
        let len = request.buffers.len();
        let chunk = chunk_len(k, request.fd, len)?;
        let bytes = k.memory().gather(&request.buffers, chunk)?;
        if let Object::EventFd(event) = &mut k.files.get(request.fd)?.object {
            return match event.write(&bytes) {
                Err(Errno::EAGAIN) => request.wait(k, libc::SO_SNDTIMEO),
                written => Ok(written? as i64),
            };
        }
        let sent = match write_stream(k, &request, &bytes) {
            Err(Stop::Failed(Errno::EAGAIN)) => return request.wait(k, libc::SO_SNDTIMEO),
            Err(Stop::Failed(_)) if k.call().transferred > 0 => {
                return Ok(k.call().transferred as i64);
            }
            sent => sent?,
        };
        k.call().transferred += sent;
        if sent == len {
            return Ok(k.call().transferred as i64);
        }
        request.buffers.advance(sent);
    }
}

/// Returns how many of `len` bytes to offer to the stream `fd`. This is slightly more than fits,
/// so that a pipe can distinguish a large write, which it may split, from an atomic one.
fn chunk_len(k: &mut Kernel, fd: i32, len: usize) -> Result<usize, Errno> {
    if len <= libc::PIPE_BUF {
        return Ok(len);
    }
    let space = k.files.get(fd)?.space();
    Ok(len.min(space.map_or(CHUNK_MAX, |space| space + libc::PIPE_BUF + 1)))
}

/// Writes as many of `bytes` as fit to a stream, and returns their number.
fn write_stream(k: &mut Kernel, request: &Request, bytes: &[u8]) -> Reply<usize> {
    let sent = match &mut k.files.get(request.fd)?.object {
        Object::Socket(socket) => require_tcp(socket).map(|()| socket.write(bytes))?,
        Object::Pipe(pipe) => pipe.write(bytes),
        Object::Output(stream) => {
            k.output.write(*stream, bytes);
            Ok(bytes.len())
        }
        _ => Err(Errno::EINVAL),
    };
    if sent == Err(Errno::EPIPE)
        && k.call().transferred == 0
        && !request.has_flag(libc::MSG_NOSIGNAL)
    {
        k.raise(libc::SIGPIPE);
    }
    Ok(sent?)
}

/// Copies as much of a file as fits to a stream. A copy to another file fails with `EINVAL`, after
/// which libraries read and write instead.
pub(super) fn sendfile(k: &mut Kernel, a: Args) -> Reply {
    let (request, source) = (Request::plain(a), a.int(1));
    let is_writable = k.files.get(request.fd)?.is_writable();
    let offset = match k.files.get(source)? {
        open if !open.is_readable() || !is_writable => return Err(Errno::EBADF.into()),
        open if !open.is_seekable() => return Err(Errno::EINVAL.into()),
        open if a[2] == 0 => open.offset,
        _ => k.memory().read_words::<1>(a[2])?[0],
    };
    if (offset as i64) < 0 {
        return Err(Errno::EINVAL.into());
    }
    let len = chunk_len(k, request.fd, a[3] as usize)?;
    let bytes = read_at(k, source, offset, len)?;
    let sent = match write_stream(k, &request, &bytes) {
        Err(Stop::Failed(Errno::EAGAIN)) => return request.wait(k, libc::SO_SNDTIMEO),
        sent => sent? as u64,
    };
    match a[2] {
        0 => k.files.get(source)?.offset = offset + sent,
        address => k.memory().write_words(address, &[offset + sent])?,
    }
    Ok(sent as i64)
}

pub(super) fn read(k: &mut Kernel, a: Args) -> Reply {
    receive(k, Request::plain(a))
}

pub(super) fn readv(k: &mut Kernel, a: Args) -> Reply {
    receive(k, Request::vectored(k, a)?)
}

pub(super) fn pread(k: &mut Kernel, a: Args) -> Reply {
    let request = Request::plain(a).at(k, a[3])?;
    receive(k, request)
}

pub(super) fn preadv(k: &mut Kernel, a: Args) -> Reply {
    let request = Request::vectored(k, a)?.at(k, a[3])?;
    receive(k, request)
}

pub(super) fn write(k: &mut Kernel, a: Args) -> Reply {
    send(k, Request::plain(a))
}

pub(super) fn writev(k: &mut Kernel, a: Args) -> Reply {
    send(k, Request::vectored(k, a)?)
}

pub(super) fn pwrite(k: &mut Kernel, a: Args) -> Reply {
    let request = Request::plain(a).at(k, a[3])?;
    send(k, request)
}

pub(super) fn pwritev(k: &mut Kernel, a: Args) -> Reply {
    let request = Request::vectored(k, a)?.at(k, a[3])?;
    send(k, request)
}

pub(super) fn recvfrom(k: &mut Kernel, a: Args) -> Reply {
    let request = Request::plain(a).on_socket(k, a.int(3))?;
    let received = receive(k, request)?;
    // A stream socket does not report the sender's address.
    if a[4] != 0 {
        k.memory().write_u32(a[5], 0)?;
    }
    Ok(received)
}

pub(super) fn sendto(k: &mut Kernel, a: Args) -> Reply {
    let request = Request::plain(a).on_socket(k, a.int(3))?;
    send(k, request)
}

/// Returns the request in a `msghdr`, and the size of its control data.
fn message(k: &mut Kernel, a: Args) -> Reply<(Request, u64)> {
    let [_, _, buffers, count, _, control_len] = k.memory().read_words(a[1])?;
    let request = Request::vectored(k, Args([a[0], buffers, count, 0, 0, 0]))?;
    Ok((request.on_socket(k, a.int(2))?, control_len))
}

pub(super) fn recvmsg(k: &mut Kernel, a: Args) -> Reply {
    use std::mem::offset_of;
    let (request, _) = message(k, a)?;
    let received = receive(k, request)?;
    let field = |offset: usize| a[1] + offset as u64;
    k.memory()
        .write_u32(field(offset_of!(libc::msghdr, msg_namelen)), 0)?;
    k.memory()
        .write_words(field(offset_of!(libc::msghdr, msg_controllen)), &[0])?;
    k.memory()
        .write_u32(field(offset_of!(libc::msghdr, msg_flags)), 0)?;
    Ok(received)
}

pub(super) fn sendmsg(k: &mut Kernel, a: Args) -> Reply {
    match message(k, a)? {
        (request, 0) => send(k, request),
        _ => Err(unsupported("control messages")),
    }
}
