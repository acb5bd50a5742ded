//! Reading and writing, for every kind of descriptor.

use super::{
    files::{await_sync, gather_data, read_data, start_sync_of, write_data},
    notify::report_descriptor,
    paths::wait_for,
    signal_fd,
    sockets::{is_read_closed, socket_of, would_block},
};
use crate::linux::{
    abi::{Flags, Ptr},
    credentials::Sender,
    fs::SDK_FILE,
    kernel::{Kernel, Reply, Stop, unavailable},
    objects::{Address, DataFile, Device, Incoming, Object, Outgoing, PassedFile, flags::ERR},
    tracee::Buffers,
};
use libc::iovec;
use nix::errno::Errno;
use squall_history::calls::FileCall;
use squall_machine::{SECTOR, Volume};
use std::sync::Arc;

/// The most bytes that are copied at once to a stream, or from a device.
const CHUNK_MAX: usize = 1 << 20;

/// The most bytes that are copied for a datagram, which is more than any protocol accepts.
const DATAGRAM_MAX: usize = 256 << 10;

/// A read or a write.
pub(super) struct Request {
    fd: i32,
    buffers: Buffers,
    /// The position in the file, if it is not the descriptor's offset.
    offset: Option<u64>,
    /// The message flags of a socket call.
    flags: i32,
    /// The `RWF` flags.
    options: i32,
    /// The descriptor and the offset from which a write to a file takes its data. `buffers` then
    /// gives only the length.
    source: Option<(i32, u64)>,
    /// The address that a socket call sends to, and the files that it passes.
    pub(super) to: Option<Address>,
    pub(super) files: Vec<Arc<PassedFile>>,
    /// The hop limit and the traffic class of a datagram, if they are not the socket's.
    pub(super) hops: Option<u8>,
    pub(super) class: Option<u8>,
    /// The credentials that a control message gives.
    pub(super) sender: Option<Sender>,
}

impl Request {
    pub(super) fn new(fd: i32, buffers: Buffers, flags: i32) -> Request {
        Request {
            fd,
            buffers,
            offset: None,
            flags,
            options: 0,
            source: None,
            to: None,
            files: Vec::new(),
            hops: None,
            class: None,
            sender: None,
        }
    }

    fn plain(fd: i32, data: Ptr<u8>, len: u64) -> Request {
        Request::new(fd, Buffers::single(data, len), 0)
    }

    fn vectored(k: &Kernel, fd: i32, list: Ptr<iovec>, count: u64) -> Result<Request, Errno> {
        Ok(Request::new(fd, k.memory().read_buffers(list, count)?, 0))
    }

    /// Adds the `RWF` flags `options`.
    pub(super) fn with_options(mut self, k: &mut Kernel, options: i32) -> Reply<Request> {
        const KNOWN: i32 = libc::RWF_HIPRI
            | libc::RWF_DSYNC
            | libc::RWF_SYNC
            | libc::RWF_NOWAIT
            | libc::RWF_APPEND;
        if options & !KNOWN != 0 {
            return Err(unavailable(Errno::EOPNOTSUPP, Flags(options & !KNOWN)));
        }
        if options & libc::RWF_NOWAIT != 0 {
            if k.file(self.fd)?.status(0)?.volume == Some(Volume::Memory) {
                return Err(Errno::EOPNOTSUPP.into());
            }
            self.flags |= libc::MSG_DONTWAIT;
        }
        Ok(Request { options, ..self })
    }

    /// Like [`Request::at`], but -1 means the descriptor's offset.
    fn optionally_at(self, k: &mut Kernel, offset: i64) -> Result<Request, Errno> {
        match offset {
            -1 => Ok(self),
            _ => self.at(k, offset as u64),
        }
    }

    pub(super) fn at(self, k: &mut Kernel, offset: u64) -> Result<Request, Errno> {
        if (offset as i64) < 0 {
            return Err(Errno::EINVAL);
        }
        if k.usable_file(self.fd)?.is_seekable() {
            Ok(Request {
                offset: Some(offset),
                ..self
            })
        } else {
            Err(Errno::ESPIPE)
        }
    }

    fn has_flag(&self, flag: i32) -> bool {
        self.flags & flag != 0
    }

    fn has_option(&self, option: i32) -> bool {
        self.options & option != 0
    }

    /// Returns whether the file is on the disk and has `O_DIRECT`.
    pub(super) fn is_direct(&self, k: &mut Kernel) -> Result<bool, Errno> {
        let open = k.file(self.fd)?;
        Ok(open.has_flag(libc::O_DIRECT)
            && matches!(&open.object, Object::DataFile(file) if file.volume == Volume::Disk))
    }

    /// Fails for a write with `RWF_NOWAIT`, unless it is direct and does not extend the file.
    fn check_no_wait(&self, k: &mut Kernel, file: &DataFile, offset: u64) -> Result<(), Errno> {
        match self.has_option(libc::RWF_NOWAIT) {
            true if !self.is_direct(k)? => Err(Errno::EOPNOTSUPP),
            true if offset + self.buffers.len() as u64 > file.status()?.len => Err(Errno::EAGAIN),
            _ => Ok(()),
        }
    }

    /// Returns the bytes of a write to a file at `offset`.
    fn data(&self, k: &mut Kernel, offset: u64) -> Reply<Vec<u8>> {
        let Some((fd, start)) = self.source else {
            return gather_data(k, offset, &self.buffers);
        };
        // This applies the limit on the size of files.
        let end = offset + self.buffers.len() as u64;
        gather_data(k, end, &Buffers::single(0u64, 0))?;
        read_at(k, fd, start, self.buffers.len())
    }

    /// Fails if the transfer is direct, unless it is of whole sectors.
    fn check_alignment(&self, k: &mut Kernel, offset: u64) -> Result<(), Errno> {
        if self.is_direct(k)?
            && !(offset.is_multiple_of(SECTOR as u64) && self.buffers.is_aligned(SECTOR))
        {
            Err(Errno::EINVAL)
        } else {
            Ok(())
        }
    }

    /// Returns the outcome of a transfer that cannot continue yet. `timeout` is the socket option
    /// that limits the wait.
    fn wait(&self, k: &mut Kernel, timeout: i32) -> Reply {
        let stop = if self.has_flag(libc::MSG_DONTWAIT) {
            Errno::EAGAIN.into()
        } else {
            would_block(k, self.fd, timeout, Errno::EAGAIN)
        };
        match (stop, k.call().transferred) {
            (Stop::Failed(_), transferred @ 1..) => Ok(transferred as i64),
            (stop, _) => Err(stop),
        }
    }
}

/// Returns up to `len` bytes at `offset` of an object that has an offset.
fn read_at(k: &mut Kernel, fd: i32, offset: u64, len: usize) -> Reply<Vec<u8>> {
    Ok(match &k.file(fd)?.object {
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
    let offset = request.offset.unwrap_or(k.file(request.fd)?.offset);
    if let Object::DataFile(file) = &k.file(request.fd)?.object {
        let file = file.clone();
        k.note_read(&file, offset, request.buffers.len());
    }
    let bytes = read_at(k, request.fd, offset, request.buffers.len())?;
    if !bytes.is_empty() {
        request.check_alignment(k, offset)?;
    }
    k.memory().scatter(&request.buffers, &bytes)?;
    k.process.count_transfer(bytes.len());
    if request.offset.is_none() {
        k.file(request.fd)?.offset += bytes.len() as u64;
    }
    Ok(bytes.len() as i64)
}

pub(super) fn receive(k: &mut Kernel, request: Request) -> Reply {
    let (open, len) = (k.files.get(k.file_id(request.fd)?), request.buffers.len());
    match open {
        _ if !open.is_readable() => return Err(Errno::EBADF.into()),
        _ if open.is_seekable() => return read_file(k, &request),
        _ => {}
    }
    let received = match &mut open.object {
        Object::Socket(_) if len == 0 => return Ok(0),
        Object::Socket(_) => return Ok(receive_message(k, request)?.0),
        Object::SignalFd(_) => return signal_fd::read(k, request.fd, &request.buffers),
        Object::Pipe(pipe) => {
            let received = pipe.read(len);
            note_exchange(k, request.fd, true);
            received
        }
        Object::EventFd(event) => event.read(len),
        Object::Inotify(instance) => instance.read(len),
        Object::TimerFd(timer) => timer.read(k.clock.readings(), len),
        _ => Err(Errno::EINVAL),
    };
    let bytes = match received {
        Err(Errno::EAGAIN) => return request.wait(k, libc::SO_RCVTIMEO),
        received => received?,
    };
    k.memory().scatter(&request.buffers, &bytes)?;
    k.process.count_transfer(bytes.len());
    Ok(bytes.len() as i64)
}

fn note_exchange(k: &mut Kernel, fd: i32, has_data: bool) {
    if let Ok(id) = k.file_id(fd) {
        k.thread().vitals.note_exchange(id, has_data);
        if matches!(k.files.get(id).object, Object::Socket(_)) {
            k.note_socket_state(!has_data);
        }
    }
}

/// Receives from a socket. Returns the call's result, and the last message that it took.
pub(super) fn receive_message(k: &mut Kernel, request: Request) -> Reply<(i64, Incoming)> {
    let fd = request.fd;
    let received = take_messages(k, request);
    note_exchange(k, fd, matches!(received, Ok((1.., _))));
    received
}

fn take_messages(k: &mut Kernel, mut request: Request) -> Reply<(i64, Incoming)> {
    request.buffers.advance(k.call().transferred);
    let is_stream = socket_of(k, request.fd)?.is_stream();
    let peek = request.has_flag(libc::MSG_PEEK);
    let wanted = match request.has_flag(libc::MSG_WAITALL) {
        _ if !is_stream => 0,
        true => usize::MAX,
        false => socket_of(k, request.fd)?
            .transport
            .options()
            .low_water_mark(),
    };
    let is_tcp = socket_of(k, request.fd)?.socket_type.protocol == libc::IPPROTO_TCP;
    let mut last = Incoming::default();
    loop {
        let (len, has_data) = (request.buffers.len(), k.call().transferred > 0);
        let transport = &mut socket_of(k, request.fd)?.transport;
        // TCP leaves an error that follows data for the next call.
        if is_tcp && has_data && transport.available() == 0 && transport.readiness() & ERR != 0 {
            return Ok((k.call().transferred as i64, last));
        }
        let message = match transport.receive(len, peek) {
            Err(Errno::EAGAIN) => {
                let len = match request.wait(k, libc::SO_RCVTIMEO) {
                    Err(Stop::Blocked(_)) if !is_stream && is_read_closed(k, request.fd)? => 0,
                    result => result?,
                };
                return Ok((len, last));
            }
            Ok(message) if !message.bytes.is_empty() => message,
            _ if has_data => return Ok((k.call().transferred as i64, last)),
            received => received?,
        };
        let copied = message.bytes.len().min(len);
        if peek
            && copied < len.min(wanted)
            && !is_read_closed(k, request.fd)?
            && let Err(blocked @ Stop::Blocked(_)) = request.wait(k, libc::SO_RCVTIMEO)
        {
            return Err(blocked);
        }
        // `MSG_TRUNC` discards the bytes of TCP, and reports the full length of a datagram.
        let truncates = request.has_flag(libc::MSG_TRUNC);
        if !(truncates && is_tcp) {
            k.memory()
                .scatter(&request.buffers, &message.bytes[..copied])?;
            k.process.count_transfer(copied);
        }
        k.call().transferred += if truncates {
            message.bytes.len()
        } else {
            copied
        };
        let has_enough = copied == len || k.call().transferred >= wanted;
        if copied == 0 || has_enough || peek || !message.files.is_empty() {
            return Ok((k.call().transferred as i64, message));
        }
        request.buffers.advance(copied);
        last = message;
    }
}

/// Writes to a file, after the time that this takes.
fn write_file(k: &mut Kernel, request: &Request, file: DataFile) -> Reply {
    if request.buffers.len() > 0 && k.call().written.is_empty() {
        k.wait_on(request.fd);
        wait_for(k, file.volume)?;
        let open = k.file(request.fd)?;
        let offset = if open.has_flag(libc::O_APPEND) || request.has_option(libc::RWF_APPEND) {
            file.status()?.len
        } else {
            request.offset.unwrap_or(open.offset)
        };
        request.check_no_wait(k, &file, offset)?;
        request.check_alignment(k, offset)?;
        k.announce_file(FileCall::Write, &file)?;
        let (bytes, id) = (request.data(k, offset)?, k.file_id(request.fd)?);
        match k.file(request.fd)?.path.as_deref() {
            Some(SDK_FILE) => k.write_messages(id, &bytes),
            _ => k.find_messages(id, &bytes),
        }
        k.find_error_report(id, &bytes);
        k.note_write(offset, bytes.len());
        let len = write_data(k, &file, offset, &bytes)?;
        k.call().written = offset..offset + len as u64;
        report_descriptor(k, request.fd, libc::IN_MODIFY);
        let open = k.file(request.fd)?;
        if request.offset.is_none() {
            open.offset = offset + len as u64;
        }
    }
    let written = k.call().written.clone();
    let flags = k.file(request.fd)?.flags;
    let is_full = flags & libc::O_SYNC == libc::O_SYNC || request.has_option(libc::RWF_SYNC);
    let syncs = is_full || flags & libc::O_DSYNC != 0 || request.has_option(libc::RWF_DSYNC);
    if !written.is_empty() && k.call().sync.is_none() && syncs {
        start_sync_of(k, vec![(file, written.clone())], is_full)?;
    }
    await_sync(k)?;
    let len = written.end - written.start;
    k.process.count_transfer(len as usize);
    Ok(len as i64)
}

pub(super) fn send(k: &mut Kernel, request: Request) -> Reply {
    if matches!(request.fd, libc::STDOUT_FILENO | libc::STDERR_FILENO) && k.is_exit_delayed() {
        k.examine_late_output()?;
        return Ok(request.buffers.len() as i64);
    }
    k.thread().vitals.has_worked = true;
    let is_observed = request.fd == libc::STDERR_FILENO && k.output.observer.is_some();
    let errors = is_observed.then(|| request.buffers.clone());
    let sent = send_buffers(k, request)?;
    if let Some(buffers) = errors
        && let Ok(bytes) = k.memory().gather(&buffers, CHUNK_MAX.min(sent as usize))
    {
        k.output.observe_errors(k.pid(), &bytes);
        // Writes to any other object have been searched already.
        if let Ok(id) = k.file_id(libc::STDERR_FILENO)
            && matches!(
                k.files.get(id).object,
                Object::Device(_) | Object::Socket(_)
            )
        {
            k.find_error_report(id, &bytes);
        }
    }
    Ok(sent)
}

fn send_buffers(k: &mut Kernel, mut request: Request) -> Reply {
    let open = k.file(request.fd)?;
    match &open.object {
        _ if !open.is_writable() => return Err(Errno::EBADF.into()),
        Object::Device(_) => return Ok(request.buffers.len() as i64),
        Object::ReadOnlyFile(_) => {
            return super::proc_files::write(k, request.fd, &request.buffers);
        }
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
        if let Object::EventFd(event) = &mut k.file(request.fd)?.object {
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
        k.process.count_transfer(sent);
        if sent == len {
            return Ok(k.call().transferred as i64);
        }
        request.buffers.advance(sent);
        request.files.clear();
    }
}

/// Returns how many of `len` bytes to offer to the stream `fd`. This is slightly more than fits,
/// so that a pipe can distinguish a large write, which it may split, from an atomic one.
fn chunk_len(k: &mut Kernel, fd: i32, len: usize) -> Result<usize, Errno> {
    if len <= libc::PIPE_BUF {
        return Ok(len);
    }
    let open = k.file(fd)?;
    Ok(len.min(match (open.space(), &open.object) {
        (Some(space), _) => space + libc::PIPE_BUF + 1,
        (None, Object::Socket(_)) => DATAGRAM_MAX,
        (None, _) => CHUNK_MAX,
    }))
}

/// Writes as many of `bytes` as fit to a stream, or one datagram, and returns their number.
fn write_stream(k: &mut Kernel, request: &Request, bytes: &[u8]) -> Reply<usize> {
    k.announce_send(request.fd, request.to.as_ref(), bytes.len())?;
    k.announce_print(request.fd, bytes)?;
    let message = Outgoing {
        bytes,
        to: request.to.as_ref(),
        files: &request.files,
        hops: request.hops,
        class: request.class,
        sender: request.sender.unwrap_or_else(|| k.sender()),
        has_more: request.has_flag(libc::MSG_MORE),
    };
    let id = k.file_id(request.fd)?;
    let sent = match &mut k.files.get(id).object {
        Object::Socket(socket) if !socket.is_stream() => {
            return Ok(socket.transport.send(message)?);
        }
        Object::Socket(socket) => socket.transport.send(message),
        Object::Pipe(pipe) => pipe.write(bytes),
        Object::Output(stream) => {
            let (stream, pid) = (*stream, k.pid());
            k.output.set_writer(pid, pid == k.init.first_and_parent().0);
            k.output.write(stream, bytes);
            k.find_messages(id, bytes);
            Ok(bytes.len())
        }
        _ => Err(Errno::EINVAL),
    };
    match (&k.files.get(id).object, sent) {
        (Object::Socket(_), _) => {
            k.thread().vitals.note_exchange(id, sent.is_ok());
            k.note_socket_state(sent.is_err());
        }
        (_, Ok(len)) => k.find_error_report(id, &bytes[..len]),
        (_, Err(_)) => {}
    }
    if sent == Err(Errno::EPIPE)
        && k.call().transferred == 0
        && !request.has_flag(libc::MSG_NOSIGNAL)
    {
        k.raise(libc::SIGPIPE);
    }
    Ok(sent?)
}

/// Sends as many of `len` bytes at `offset` of `source` as the stream `fd` takes at once.
fn send_from_file(k: &mut Kernel, fd: i32, source: i32, offset: u64, len: u64) -> Reply {
    let (request, len) = (
        Request::plain(fd, Ptr::NULL, 0),
        chunk_len(k, fd, len as usize)?,
    );
    let bytes = read_at(k, source, offset, len)?;
    if bytes.is_empty() {
        return Ok(0);
    }
    match write_stream(k, &request, &bytes) {
        Err(Stop::Failed(Errno::EAGAIN)) => request.wait(k, libc::SO_SNDTIMEO),
        sent => Ok(sent? as i64),
    }
}

/// Writes up to `len` bytes at `start` of `source` to the file `fd`, at `offset` if that is given.
pub(super) fn copy_to_file(
    k: &mut Kernel,
    fd: i32,
    offset: Option<u64>,
    (source, start): (i32, u64),
    len: u64,
) -> Reply {
    let status = k.file(source)?.status(0)?;
    let available = match status.kind() {
        libc::S_IFREG => status.len.saturating_sub(start),
        libc::S_IFCHR => u64::MAX,
        _ => return Err(Errno::EINVAL.into()),
    };
    let mut request = Request::plain(fd, Ptr::NULL, len.min(available).min(CHUNK_MAX as u64));
    if let Some(offset) = offset {
        request = request.at(k, offset)?;
    }
    request.source = Some((source, start));
    send_buffers(k, request)
}

/// Copies part of a file to another one, or as much as fits to a stream.
pub(super) fn sendfile(k: &mut Kernel, fd: i32, source: i32, start: Ptr<u64>, len: u64) -> Reply {
    let is_writable = k.file(fd)?.is_writable();
    let offset = match k.file(source)? {
        open if !open.is_readable() || !is_writable => return Err(Errno::EBADF.into()),
        open if !open.is_seekable() => return Err(Errno::EINVAL.into()),
        open if start.is_null() => open.offset,
        _ => k.memory().get(start)?,
    };
    let target = k.file(fd)?;
    let is_file = matches!(target.object, Object::DataFile(_));
    let appends =
        target.has_flag(libc::O_APPEND) && (is_file || matches!(target.object, Object::Socket(_)));
    if (offset as i64) < 0 || appends {
        return Err(Errno::EINVAL.into());
    }
    let sent = if is_file {
        copy_to_file(k, fd, None, (source, offset), len)?
    } else {
        send_from_file(k, fd, source, offset, len)?
    } as u64;
    if start.is_null() {
        k.file(source)?.offset = offset + sent
    } else {
        k.memory().set(start, offset + sent)?
    }
    Ok(sent as i64)
}

pub(super) fn read(k: &mut Kernel, fd: i32, data: Ptr<u8>, len: u64) -> Reply {
    receive(k, Request::plain(fd, data, len))
}

pub(super) fn readv(k: &mut Kernel, fd: i32, list: Ptr<iovec>, count: u64) -> Reply {
    match Request::vectored(k, fd, list, count)? {
        request if request.buffers.len() == 0 && k.file(fd)?.is_readable() => Ok(0),
        request => receive(k, request),
    }
}

pub(super) fn pread(k: &mut Kernel, fd: i32, data: Ptr<u8>, len: u64, offset: u64) -> Reply {
    let request = Request::plain(fd, data, len).at(k, offset)?;
    receive(k, request)
}

pub(super) fn preadv(k: &mut Kernel, fd: i32, list: Ptr<iovec>, count: u64, offset: u64) -> Reply {
    let request = Request::vectored(k, fd, list, count)?.at(k, offset)?;
    receive(k, request)
}

pub(super) fn write(k: &mut Kernel, fd: i32, data: Ptr<u8>, len: u64) -> Reply {
    send(k, Request::plain(fd, data, len))
}

pub(super) fn writev(k: &mut Kernel, fd: i32, list: Ptr<iovec>, count: u64) -> Reply {
    match Request::vectored(k, fd, list, count)? {
        // Unlike `write`, this sends no empty datagram.
        request if request.buffers.len() == 0 && k.file(fd)?.is_writable() => Ok(0),
        request => send(k, request),
    }
}

pub(super) fn pwrite(k: &mut Kernel, fd: i32, data: Ptr<u8>, len: u64, offset: u64) -> Reply {
    let request = Request::plain(fd, data, len).at(k, offset)?;
    send(k, request)
}

pub(super) fn pwritev(k: &mut Kernel, fd: i32, list: Ptr<iovec>, count: u64, offset: u64) -> Reply {
    let request = Request::vectored(k, fd, list, count)?.at(k, offset)?;
    send(k, request)
}

pub(super) fn preadv2(
    k: &mut Kernel,
    fd: i32,
    list: Ptr<iovec>,
    count: u64,
    offset: i64,
    _unused: u64,
    options: Flags,
) -> Reply {
    match Request::vectored(k, fd, list, count)?.optionally_at(k, offset)? {
        request if request.buffers.len() == 0 && k.file(fd)?.is_readable() => Ok(0),
        request => {
            let request = request.with_options(k, options.0)?;
            receive(k, request)
        }
    }
}

pub(super) fn pwritev2(
    k: &mut Kernel,
    fd: i32,
    list: Ptr<iovec>,
    count: u64,
    offset: i64,
    _unused: u64,
    options: Flags,
) -> Reply {
    match Request::vectored(k, fd, list, count)?.optionally_at(k, offset)? {
        request if request.buffers.len() == 0 && k.file(fd)?.is_writable() => Ok(0),
        request => {
            let request = request.with_options(k, options.0)?;
            send(k, request)
        }
    }
}
