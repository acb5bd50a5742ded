//! Kernel AIO.
//!
//! A request takes effect when it is submitted. As on Linux, only syncs, polls and transfers with
//! `O_DIRECT` complete later. Any other request makes `io_submit` wait.

use super::{
    files,
    signals::use_mask_while_waiting,
    time::timeout_at,
    transfer::{self, Request},
};
use crate::linux::{
    abi::Ptr,
    kernel::{
        IO_REQUESTS_MAX, IoContext, IoEvent, IoRequest, Kernel, OnSignal, Progress, Reply, Ring,
        Stop, Wait,
    },
    objects::{
        DataFile, FileId, Object,
        flags::{ERR, HUP},
    },
    tracee::Buffers,
};
use libc::timespec;
use nix::errno::Errno;

/// The capacity beyond which Linux regards a context as invalid, rather than as too large.
const CAPACITY_MAX: u32 = 1 << 22;

/// The `IOCB_CMD` constants.
const PREAD: u16 = 0;
const PWRITE: u16 = 1;
const FSYNC: u16 = 2;
const FDSYNC: u16 = 3;
const POLL: u16 = 5;
const PREADV: u16 = 7;
const PWRITEV: u16 = 8;

const IOCB_FLAG_RESFD: u64 = 1;

/// The offset in bytes of the field `aio_key`, which Linux sets to 0 in a submitted request.
const KEY_OFFSET: u64 = 8;

/// An `iocb` structure.
struct Block {
    data: u64,
    options: i32,
    command: u16,
    fd: i32,
    /// The buffer, the array of buffers, or the events to poll for.
    buffer: u64,
    len: u64,
    offset: u64,
    counter: Option<i32>,
}

impl Block {
    fn read(k: &Kernel, address: u64) -> Result<Block, Errno> {
        let words: [u64; 8] = k.memory().get(Ptr::new(address))?;
        let [data, key, command, buffer, len, offset, reserved, flags] = words;
        if reserved != 0 || (len as i64) < 0 {
            return Err(Errno::EINVAL);
        }
        let upper = |word: u64| (word >> 32) as i32;
        Ok(Block {
            data,
            options: upper(key),
            command: command as u16,
            fd: upper(command),
            buffer,
            len,
            offset,
            counter: (flags & IOCB_FLAG_RESFD != 0).then_some(upper(flags)),
        })
    }

    fn has_transfer_fields(&self) -> bool {
        (self.len, self.offset, self.options) != (0, 0, 0)
    }
}

pub(super) fn setup(k: &mut Kernel, capacity: u32, out: Ptr<u64>) -> Reply {
    if k.memory().get(out)? != 0 || !(1..=CAPACITY_MAX).contains(&capacity) {
        return Err(Errno::EINVAL.into());
    }
    if k.reserved_io_requests() + capacity > IO_REQUESTS_MAX {
        return Err(Errno::EAGAIN.into());
    }
    let len = Ring::len_for(capacity, k.cpus);
    let access = (libc::PROT_READ | libc::PROT_WRITE) as u64;
    let flags = (libc::MAP_SHARED | libc::MAP_ANONYMOUS) as u64;
    // This fails for a read-only `out`, before there is a mapping to undo.
    k.memory().set(out, 0)?;
    let (tracee, thread) = k.traced();
    let address = tracee.map_anonymous(thread, [0, len, access, flags, 0, 0])?;
    let address = u64::try_from(address).map_err(|_| Errno::ENOMEM)?;
    let context = IoContext {
        capacity,
        ring: Ring::create(k.memory(), address, len)?,
        pending: Vec::new(),
    };
    k.io_contexts.insert((k.memory_owner(), address), context);
    k.memory().set(out, address)?;
    Ok(0)
}

/// Cancels the context's polls, and waits for its other requests.
pub(super) fn destroy(k: &mut Kernel, context: Ptr) -> Reply {
    for request in &mut k.io_context(context)?.pending {
        request.progress.polled = None;
    }
    k.complete_io_requests();
    let IoContext { ring, pending, .. } = k.io_context(context)?;
    let is_running = |it: &Progress| it.sync.is_some() || it.not_before.is_some();
    if pending.iter().any(|it| is_running(&it.progress)) {
        return Err(Wait::io(None, OnSignal::Defer).into());
    }
    let len = ring.mapped_len();
    k.io_contexts.remove(&(k.memory_owner(), context.0));
    k.wakeups.note_change();
    let (tracee, thread) = k.traced();
    Ok(tracee.unmap(thread, context.0, len)?)
}

/// Converts the reply of a request that has been accepted. An error is then the event's result.
fn accepted(reply: Reply) -> Reply<Progress> {
    let result = match reply {
        Err(Stop::Failed(errno)) => -(errno as i64),
        reply => reply?,
    };
    Ok(Progress {
        result,
        ..Progress::default()
    })
}

/// Like [`accepted`], but does not wait for a sync that the request has started.
fn in_background(k: &mut Kernel, reply: Reply) -> Reply<Progress> {
    if matches!(reply, Err(Stop::Blocked(_)))
        && let Some(sync) = k.detach_sync()
    {
        let written = &k.call().written;
        return Ok(Progress {
            result: (written.end - written.start) as i64,
            sync: Some(sync),
            ..Progress::default()
        });
    }
    accepted(reply)
}

fn start_transfer(k: &mut Kernel, block: &Block) -> Reply<Progress> {
    let is_write = matches!(block.command, PWRITE | PWRITEV);
    let buffers = match block.command {
        PREAD | PWRITE => Buffers::single(block.buffer, block.len),
        _ => k.memory().read_buffers(Ptr::new(block.buffer), block.len)?,
    };
    let request = Request::new(block.fd, buffers, 0).with_options(k, block.options)?;
    let (is_direct, open) = (request.is_direct(k)?, k.file(block.fd)?);
    let is_allowed = if is_write {
        open.is_writable()
    } else {
        open.is_readable()
    };
    let request = match &open.object {
        _ if !is_allowed => return Err(Errno::EBADF.into()),
        Object::Directory(..) => return Err(Errno::EINVAL.into()),
        _ if open.is_seekable() || (block.offset as i64) < 0 => request.at(k, block.offset)?,
        _ => request,
    };
    // The time that a direct transfer takes delays its event instead of the caller.
    k.call().has_waited |= is_direct;
    let reply = if is_write {
        transfer::send(k, request)
    } else {
        transfer::receive(k, request)
    };
    if !is_direct {
        return accepted(reply);
    }
    let mut progress = in_background(k, reply)?;
    if progress.result > 0 {
        progress.not_before = Some(k.clock.after(k.timing.write_latency()));
    }
    Ok(progress)
}

fn start_sync(k: &mut Kernel, block: &Block) -> Reply<Progress> {
    let is_file = matches!(
        k.file(block.fd)?.object,
        Object::DataFile(_) | Object::ReadOnlyFile(_) | Object::Directory(..)
    );
    if !is_file || block.buffer != 0 || block.has_transfer_fields() {
        return Err(Errno::EINVAL.into());
    }
    let reply = match &k.file(block.fd)?.object {
        Object::DataFile(file) => {
            let ranges = vec![(file.clone(), DataFile::ALL)];
            files::start_sync_of(k, ranges, block.command == FSYNC)?;
            files::await_sync(k)
        }
        _ => files::fsync(k, block.fd),
    };
    in_background(k, reply)
}

fn start_poll(k: &Kernel, block: &Block) -> Reply<Progress> {
    match u16::try_from(block.buffer) {
        Ok(events) if !block.has_transfer_fields() => Ok(Progress {
            polled: Some((k.file_id(block.fd)?, u32::from(events) | ERR | HUP)),
            ..Progress::default()
        }),
        _ => Err(Errno::EINVAL.into()),
    }
}

fn counter_of(k: &mut Kernel, fd: i32) -> Result<FileId, Errno> {
    match k.usable_file(fd)?.object {
        Object::EventFd(_) => k.file_id(fd),
        _ => Err(Errno::EINVAL),
    }
}

fn submit_one(k: &mut Kernel, context: Ptr, address: u64) -> Reply<()> {
    let (block, tracee) = (Block::read(k, address)?, k.tracee().clone());
    if !k.call().has_waited && !k.io_context(context)?.has_space(&tracee.memory)? {
        return Err(Errno::EAGAIN.into());
    }
    k.usable_file(block.fd)?;
    let counter = block.counter.map(|fd| counter_of(k, fd)).transpose()?;
    k.memory().set(Ptr::new(address + KEY_OFFSET), 0u32)?;
    let progress = match block.command {
        PREAD | PWRITE | PREADV | PWRITEV => start_transfer(k, &block)?,
        FSYNC | FDSYNC => start_sync(k, &block)?,
        POLL => start_poll(k, &block)?,
        _ => return Err(Errno::EINVAL.into()),
    };
    k.io_context(context)?.pending.push(IoRequest {
        address,
        data: block.data,
        counter,
        progress,
    });
    Ok(())
}

pub(super) fn submit(k: &mut Kernel, context: Ptr, count: i64, list: Ptr<u64>) -> Reply {
    let count = usize::try_from(count).map_err(|_| Errno::EINVAL)?;
    if k.call().submitted == 0 {
        k.io_context(context)?;
    }
    while let index = k.call().submitted
        && index < count
    {
        let address = k.memory().get(list.element(index)).map_err(Stop::from);
        match address.and_then(|address| submit_one(k, context, address)) {
            Ok(()) => k.begin_next_request(),
            Err(Stop::Failed(_) | Stop::Unavailable(..)) if index > 0 => break,
            // Restarting the call after a signal handler would submit the earlier requests again.
            Err(Stop::Blocked(mut wait)) => {
                wait.on_signal = OnSignal::Defer;
                return Err(wait.into());
            }
            Err(stop) => return Err(stop),
        }
        k.complete_io_requests();
    }
    Ok(k.call().submitted as i64)
}

/// Cancels a poll, whose event then has the result 0. No other request can be cancelled.
pub(super) fn cancel(k: &mut Kernel, context: Ptr, block: Ptr, _unused: Ptr) -> Reply {
    let key: u32 = k.memory().get(Ptr::new(block.0.wrapping_add(KEY_OFFSET)))?;
    let mut pending = k.io_context(context)?.pending.iter_mut();
    let poll = pending.find(|it| key == 0 && it.address == block.0 && it.progress.polled.is_some());
    poll.ok_or(Errno::EINVAL)?.progress.polled = None;
    Err(Errno::EINPROGRESS.into())
}

/// `mask` points to the address of a signal mask.
pub(super) fn getevents(
    k: &mut Kernel,
    context: Ptr,
    least: i64,
    most: i64,
    out: Ptr<IoEvent>,
    timeout: Ptr<timespec>,
    mask: Ptr<u64>,
) -> Reply {
    let deadline = timeout_at(k, timeout)?;
    if let Some(mask) = k.memory().get_optional(mask)? {
        use_mask_while_waiting(k, Ptr::new(mask))?;
    }
    if !(0..=most).contains(&least) {
        return Err(Errno::EINVAL.into());
    }
    let collected = collect(k, context, most as usize, out);
    match (collected, k.call().transferred as i64) {
        (Err(errno), 0) => Err(errno.into()),
        (Ok(()), count) if count < least && !k.has_passed(deadline) => {
            Err(Wait::io(deadline, OnSignal::Fail).into())
        }
        (_, count) => Ok(count),
    }
}

/// Moves events to `out`, until the current call has taken `most` or the ring is empty.
fn collect(k: &mut Kernel, context: Ptr, most: usize, out: Ptr<IoEvent>) -> Result<(), Errno> {
    let ring = k.io_context(context)?.ring;
    while let count = k.call().transferred
        && count < most
        && ring.pop(k.memory(), out.element(count))?
    {
        k.call().transferred += 1;
    }
    Ok(())
}
