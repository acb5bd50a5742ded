//! Creating, duplicating, configuring and closing descriptors.

use super::{interfaces, locks, notify::report_descriptor};
use crate::linux::{
    kernel::{Args, Kernel, Reply, unsupported},
    objects::{EventFd, Object, Pipe},
};
use nix::errno::Errno;

/// The flags that every call accepts for the descriptors that it creates.
pub(super) const CREATION_FLAGS: i32 = libc::O_CLOEXEC | libc::O_NONBLOCK;

const F_GETOWN_EX: i32 = 16;
const F_OWNER_PID: u64 = 1;
const F_OWNER_PGRP: u64 = 2;

pub(super) fn close_descriptor(k: &mut Kernel, fd: i32) -> Result<(), Errno> {
    let id = k.file_id(fd)?;
    let status = k.file(fd)?.status(id)?;
    if k.file(fd)?.is_writable() && k.files.is_last_reference(id) {
        report_descriptor(k, fd, libc::IN_CLOSE_WRITE);
    }
    k.fds().remove(fd);
    let was_last = k.files.release(id);
    k.locks.on_close(
        k.pid(),
        (status.volume.is_some(), status.inode),
        was_last.then_some(id),
    );
    k.wakeups.note_change();
    Ok(())
}

/// Releases the references of the messages that were received or discarded to the files that they
/// passed.
pub(super) fn release_passed_files(k: &mut Kernel) {
    while let Some(id) = k.net.take_dropped_file() {
        k.files.passed -= 1;
        if k.files.release(id) {
            k.locks.release_open_file(id);
            k.wakeups.note_change();
        }
    }
}

pub(super) fn close(k: &mut Kernel, a: Args) -> Reply {
    close_descriptor(k, a.int(0))?;
    Ok(0)
}

pub(super) fn close_range(k: &mut Kernel, a: Args) -> Reply {
    let range = a[0] as u32..=a[1] as u32;
    if range.is_empty() {
        return Err(Errno::EINVAL.into());
    }
    // A process with one thread shares its descriptors with no other.
    let flags = match k.threads_in(k.pid()).count() {
        1 => a[2] as u32 & !libc::CLOSE_RANGE_UNSHARE,
        _ => a[2] as u32,
    };
    for fd in k
        .fds()
        .all()
        .into_iter()
        .filter(|fd| range.contains(&(*fd as u32)))
    {
        match flags {
            0 => close_descriptor(k, fd)?,
            libc::CLOSE_RANGE_CLOEXEC => *k.fds().closes_on_exec(fd)? = true,
            _ => return Err(unsupported("threads with their own descriptors")),
        }
    }
    Ok(0)
}

fn duplicate(k: &mut Kernel, fd: i32, first: u64, closes_on_exec: bool) -> Reply {
    let id = k.file_id(fd)?;
    if first >= k.fds().limit {
        return Err(Errno::EINVAL.into());
    }
    let copy = k.fds().lowest_free(first as usize)?;
    k.assign(copy, id, closes_on_exec);
    Ok(copy.into())
}

pub(super) fn dup(k: &mut Kernel, a: Args) -> Reply {
    duplicate(k, a.int(0), 0, false)
}

pub(super) fn dup2(k: &mut Kernel, a: Args) -> Reply {
    if a.int(0) != a.int(1) {
        return dup3(k, a.insert(2, 0));
    }
    k.file_id(a.int(0))?;
    Ok(a.int(0).into())
}

pub(super) fn dup3(k: &mut Kernel, a: Args) -> Reply {
    let (from, to, flags) = (a.int(0), a.int(1), a.int(2));
    if from == to || flags & !libc::O_CLOEXEC != 0 {
        return Err(Errno::EINVAL.into());
    }
    let id = k.file_id(from)?;
    if to as u64 >= k.fds().limit {
        return Err(Errno::EBADF.into());
    }
    _ = close_descriptor(k, to);
    k.assign(to, id, flags != 0);
    Ok(to.into())
}

pub(super) fn fcntl(k: &mut Kernel, a: Args) -> Reply {
    const SETTABLE: i32 =
        libc::O_APPEND | libc::O_NONBLOCK | libc::O_DIRECT | libc::O_NOATIME | libc::O_ASYNC;
    let (fd, value) = (a.int(0), a.int(2));
    let (id, open) = (k.file_id(fd)?, k.file(fd)?);
    match a.int(1) {
        libc::F_DUPFD => return duplicate(k, fd, value as u64, false),
        libc::F_DUPFD_CLOEXEC => return duplicate(k, fd, value as u64, true),
        libc::F_GETFD => return Ok((*k.fds().closes_on_exec(fd)?).into()),
        libc::F_SETFD => *k.fds().closes_on_exec(fd)? = value & libc::FD_CLOEXEC != 0,
        libc::F_GETFL => return Ok(open.flags.into()),
        // The C library implements `F_GETOWN` with this command.
        F_GETOWN_EX => {
            let owner = k.files.owner(id);
            let kind = if owner < 0 { F_OWNER_PGRP } else { F_OWNER_PID };
            k.memory()
                .write_words(a[2], &[kind | u64::from(owner.unsigned_abs()) << 32])?;
        }
        libc::F_GETOWN => return Ok(k.files.owner(id).into()),
        libc::F_SETOWN => match value != 0 && k.processes_named(value).is_empty() {
            true => return Err(Errno::ESRCH.into()),
            false => k.files.set_owner(id, value),
        },
        libc::F_SETFL => open.flags = open.flags & !SETTABLE | value & SETTABLE,
        libc::F_GETPIPE_SZ | libc::F_SETPIPE_SZ if matches!(open.object, Object::Pipe(_)) => {
            return match a.int(1) == libc::F_SETPIPE_SZ && value as usize > Pipe::CAPACITY {
                true => Err(Errno::EPERM.into()),
                false => Ok(Pipe::CAPACITY as i64),
            };
        }
        libc::F_GETLK | libc::F_SETLK | libc::F_SETLKW => return locks::fcntl(k, a),
        libc::F_OFD_GETLK | libc::F_OFD_SETLK | libc::F_OFD_SETLKW => return locks::fcntl(k, a),
        _ => return Err(Errno::EINVAL.into()),
    }
    Ok(0)
}

pub(super) fn ioctl(k: &mut Kernel, a: Args) -> Reply {
    let (fd, id) = (a.int(0), k.file_id(a.int(0))?);
    let tracee = k.tracee().clone();
    let (open, memory) = (k.file(fd)?, &tracee.memory);
    match a[1] as u32 as _ {
        libc::FIONBIO if memory.read_u32(a[2])? == 0 => open.flags &= !libc::O_NONBLOCK,
        libc::FIONBIO => open.flags |= libc::O_NONBLOCK,
        libc::FIOASYNC if memory.read_u32(a[2])? == 0 => open.flags &= !libc::O_ASYNC,
        libc::FIOASYNC => open.flags |= libc::O_ASYNC,
        libc::FIOCLEX => *k.fds().closes_on_exec(fd)? = true,
        libc::FIONCLEX => *k.fds().closes_on_exec(fd)? = false,
        libc::FIONREAD => {
            let available = match &open.object {
                Object::Socket(socket) if socket.transport.is_listening() => {
                    return Err(Errno::EINVAL.into());
                }
                Object::Socket(socket) => socket.transport.available() as u64,
                Object::Pipe(pipe) => pipe.available() as u64,
                Object::Inotify(instance) => instance.available() as u64,
                Object::DataFile(_) | Object::ReadOnlyFile(_) => {
                    open.status(id)?.len.saturating_sub(open.offset)
                }
                _ => return Err(Errno::ENOTTY.into()),
            };
            memory.write_u32(a[2], available as u32)?;
        }
        request if matches!(open.object, Object::Socket(_)) => {
            return interfaces::ioctl(k, request, a[2]);
        }
        _ => return Err(Errno::ENOTTY.into()),
    }
    Ok(0)
}

pub(super) fn pipe2(k: &mut Kernel, a: Args) -> Reply {
    if a.int(1) & !CREATION_FLAGS != 0 {
        return Err(Errno::EINVAL.into());
    }
    let first = k.fds().lowest_free(0)?;
    let fds = [first, k.fds().lowest_free(first as usize + 1)?];
    k.memory()
        .write(a[0], fds.map(i32::to_le_bytes).as_flattened())?;
    let ends = Pipe::pair(&k.new_edges());
    for (end, mode) in ends.into_iter().zip([libc::O_RDONLY, libc::O_WRONLY]) {
        k.open(Object::Pipe(end), mode | a.int(1))?;
    }
    Ok(0)
}

pub(super) fn eventfd2(k: &mut Kernel, a: Args) -> Reply {
    let flags = a.int(1);
    if flags & !(CREATION_FLAGS | libc::EFD_SEMAPHORE) != 0 {
        return Err(Errno::EINVAL.into());
    }
    let event = EventFd {
        count: (a[0] as u32).into(),
        is_semaphore: flags & libc::EFD_SEMAPHORE != 0,
        edges: k.new_edges(),
    };
    Ok(k.open(
        Object::EventFd(event),
        libc::O_RDWR | flags & CREATION_FLAGS,
    )?
    .into())
}
