//! Creating, duplicating, configuring and closing descriptors.

use super::{copies, interfaces, linger, locks, notify::report_descriptor};
use crate::linux::{
    abi::{Command, FdFlags, Flags, Ptr, Symbolic, pack},
    kernel::{Kernel, Reply, unavailable, unsupported},
    objects::{EventFd, Object, Pipe},
};
use linux_raw_sys::general::{F_OWNER_PGRP, F_OWNER_PID, f_owner_ex};
use nix::errno::Errno;

/// The flags that every call accepts for the descriptors that it creates.
pub(super) const CREATION_FLAGS: i32 = libc::O_CLOEXEC | libc::O_NONBLOCK;

const F_GETOWN_EX: i32 = 16;

pub(super) fn close_descriptor(k: &mut Kernel, fd: i32) -> Result<(), Errno> {
    let id = k.file_id(fd)?;
    let status = k.file(fd)?.status(id);
    let only_names = k.file(fd)?.has_flag(libc::O_PATH);
    if k.file(fd)?.is_writable() && k.files.is_last_reference(id) {
        report_descriptor(k, fd, libc::IN_CLOSE_WRITE);
        k.finish_message(id);
    }
    k.fds().remove(fd);
    let was_last = k.files.release(id);
    // This fails if the host has just died. The descriptor must be released even then.
    let status = status?;
    if !only_names {
        k.locks.on_close(
            k.pid(),
            (status.volume.is_some(), status.inode),
            was_last.then_some(id),
        );
    }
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

pub(super) fn close(k: &mut Kernel, fd: i32) -> Reply {
    if !k.call().has_waited {
        linger::prepare(k, fd)?;
        close_descriptor(k, fd)?;
    }
    linger::wait(k)
}

pub(super) fn close_range(k: &mut Kernel, first: u32, last: u32, flags: u32) -> Reply {
    let range = first..=last;
    if range.is_empty() {
        return Err(Errno::EINVAL.into());
    }
    // A process with one thread shares its descriptors with no other.
    let flags = match k.threads_in(k.pid()).count() {
        1 => flags & !libc::CLOSE_RANGE_UNSHARE,
        _ => flags,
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

pub(super) fn dup(k: &mut Kernel, fd: i32) -> Reply {
    duplicate(k, fd, 0, false)
}

pub(super) fn dup2(k: &mut Kernel, from: i32, to: i32) -> Reply {
    if from != to {
        return dup3(k, from, to, FdFlags(0));
    }
    k.file_id(from)?;
    Ok(from.into())
}

pub(super) fn dup3(k: &mut Kernel, from: i32, to: i32, flags: FdFlags) -> Reply {
    if from == to || flags.has(!libc::O_CLOEXEC) {
        return Err(Errno::EINVAL.into());
    }
    let id = k.file_id(from)?;
    if to as u64 >= k.fds().limit {
        return Err(Errno::EBADF.into());
    }
    _ = close_descriptor(k, to);
    k.assign(to, id, flags.0 != 0);
    Ok(to.into())
}

pub(super) fn fcntl(k: &mut Kernel, fd: i32, command: Command, argument: u64) -> Reply {
    const SETTABLE: i32 =
        libc::O_APPEND | libc::O_NONBLOCK | libc::O_DIRECT | libc::O_NOATIME | libc::O_ASYNC;
    let (value, pointer) = (argument as i32, Ptr::<()>::new(argument));
    let (id, open) = (k.file_id(fd)?, k.file(fd)?);
    match command.0 {
        libc::F_DUPFD => return duplicate(k, fd, value as u64, false),
        libc::F_DUPFD_CLOEXEC => return duplicate(k, fd, value as u64, true),
        libc::F_GETFD => return Ok((*k.fds().closes_on_exec(fd)?).into()),
        libc::F_SETFD => *k.fds().closes_on_exec(fd)? = value & libc::FD_CLOEXEC != 0,
        libc::F_GETFL => return Ok(open.flags.into()),
        _ if open.has_flag(libc::O_PATH) => return Err(Errno::EBADF.into()),
        // The C library implements `F_GETOWN` with this command.
        F_GETOWN_EX => {
            let owner = k.files.owner(id);
            let kind = if owner < 0 { F_OWNER_PGRP } else { F_OWNER_PID };
            let owner = pack!(f_owner_ex {
                type_: kind as i32,
                pid: owner.abs()
            });
            k.memory().set(pointer.cast(), owner)?;
        }
        libc::F_GETOWN => return Ok(k.files.owner(id).into()),
        libc::F_SETOWN => {
            if value != 0 && k.processes_named(value).is_empty() {
                return Err(Errno::ESRCH.into());
            } else {
                k.files.set_owner(id, value)
            }
        }
        libc::F_SETFL => {
            open.flags = open.flags & !SETTABLE | value & SETTABLE;
            open.apply_flags();
        }
        libc::F_GETPIPE_SZ | libc::F_SETPIPE_SZ => {
            let Object::Pipe(pipe) = &open.object else {
                return Err(Errno::EBADF.into());
            };
            if command.0 == libc::F_SETPIPE_SZ {
                pipe.set_capacity(value as u32)?;
            }
            return Ok(pipe.capacity() as i64);
        }
        libc::F_GETLK
        | libc::F_SETLK
        | libc::F_SETLKW
        | libc::F_OFD_GETLK
        | libc::F_OFD_SETLK
        | libc::F_OFD_SETLKW => return locks::fcntl(k, fd, command.0, pointer.cast()),
        _ => return Err(unavailable(Errno::EINVAL, command)),
    }
    Ok(0)
}

pub(super) fn ioctl(k: &mut Kernel, fd: i32, request: Flags, argument: Ptr<u32>) -> Reply {
    if let code @ (copies::FICLONE | copies::FICLONERANGE | copies::FIDEDUPERANGE) =
        request.0 as u32
    {
        return copies::share_blocks(k, fd, code, argument);
    }
    if k.poses_as_terminal(fd, request.0 as u32) {
        return Ok(0);
    }
    let (id, tracee) = (k.file_id(fd)?, k.tracee().clone());
    let (open, memory) = (k.usable_file(fd)?, &tracee.memory);
    match request.0 as u32 as _ {
        libc::FIONBIO if memory.get(argument)? == 0 => open.flags &= !libc::O_NONBLOCK,
        libc::FIONBIO => open.flags |= libc::O_NONBLOCK,
        libc::FIOASYNC if memory.get(argument)? == 0 => open.flags &= !libc::O_ASYNC,
        libc::FIOASYNC => open.flags |= libc::O_ASYNC,
        libc::FIOCLEX => *k.fds().closes_on_exec(fd)? = true,
        libc::FIONCLEX => *k.fds().closes_on_exec(fd)? = false,
        libc::FIONREAD => {
            if let Object::Socket(socket) = &mut open.object {
                // This completes an attempt to connect, after which data may have arrived.
                socket.transport.readiness();
            }
            let available = match &open.object {
                Object::Socket(socket) if socket.transport.is_listening() => {
                    return Err(Errno::EINVAL.into());
                }
                Object::Socket(socket) => socket.transport.available() as u64,
                Object::Pipe(pipe) => pipe.available() as u64,
                Object::Inotify(instance) => instance.available() as u64,
                Object::DataFile(_) | Object::ReadOnlyFile(_) => {
                    open.status(id)?.len.wrapping_sub(open.offset)
                }
                _ => return Err(Errno::ENOTTY.into()),
            };
            memory.set(argument, available as u32)?;
        }
        libc::TIOCOUTQ
            if let Object::Socket(socket) = &open.object
                && let Some(info) = socket.transport.stream().and_then(|stream| stream.info()) =>
        {
            memory.set(argument, info.send_queue as u32)?;
        }
        // Nothing is a terminal, so Linux would also reject these.
        libc::TCGETS..=libc::TIOCSPGRP | libc::TCGETS2 | libc::TIOCGWINSZ => {
            return Err(Errno::ENOTTY.into());
        }
        request if matches!(open.object, Object::Socket(_)) => {
            return interfaces::ioctl(k, request, argument.cast());
        }
        _ => return Err(unavailable(Errno::ENOTTY, request)),
    }
    Ok(0)
}

pub(super) fn pipe2(k: &mut Kernel, out: Ptr<[i32; 2]>, flags: FdFlags) -> Reply {
    if flags.has(!CREATION_FLAGS) {
        return Err(Errno::EINVAL.into());
    }
    let first = k.fds().lowest_free(0)?;
    let fds = [first, k.fds().lowest_free(first as usize + 1)?];
    k.memory().set(out, fds)?;
    let ends = Pipe::pair(&k.new_edges());
    for (end, mode) in ends.into_iter().zip([libc::O_RDONLY, libc::O_WRONLY]) {
        k.open(Object::Pipe(end), mode | flags.0)?;
    }
    Ok(0)
}

pub(super) fn eventfd2(k: &mut Kernel, count: u32, flags: FdFlags) -> Reply {
    if flags.has(!(CREATION_FLAGS | libc::EFD_SEMAPHORE)) {
        return Err(Errno::EINVAL.into());
    }
    let event = EventFd {
        count: count.into(),
        is_semaphore: flags.has(libc::EFD_SEMAPHORE),
        edges: k.new_edges(),
    };
    let flags = libc::O_RDWR | flags.0 & CREATION_FLAGS;
    Ok(k.open(Object::EventFd(event), flags)?.into())
}
