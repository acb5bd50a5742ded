//! `flock`, and the record locks of `fcntl`.

use super::shared_locks::claim_if_shared;
use crate::linux::{
    abi::{Flags, Ptr, field, pack},
    fs::{Lock, LockOwner},
    kernel::{Kernel, OnSignal, Reply, Wait},
};
use nix::errno::Errno;
use std::mem::offset_of;

/// Returns whether the process that holds `lock` waits, directly or through others, for the process
/// that wants it.
fn would_deadlock(k: &Kernel, lock: &Lock) -> bool {
    let holder = |wanted: &Lock| Some(k.locks.conflict(wanted)?.owner);
    let awaited_by = |owner: &LockOwner| {
        let calls = k.threads.iter().filter_map(|thread| thread.call.as_ref());
        let mut wanted = calls.filter_map(|call| call.wanted_lock.as_ref());
        holder(wanted.find(|wanted| wanted.owner == *owner)?)
    };
    std::iter::successors(holder(lock), awaited_by)
        .take(k.processes.len())
        .take_while(|owner| matches!(owner, LockOwner::Process(_)))
        .any(|owner| owner == lock.owner)
}

/// Takes `lock`, waiting for conflicting locks if `may_wait` is true.
fn take(k: &mut Kernel, lock: Lock, may_wait: bool) -> Reply {
    match k.locks.conflict(&lock) {
        Some(_) if may_wait && would_deadlock(k, &lock) => return Err(Errno::EDEADLK.into()),
        Some(_) if may_wait => {
            k.call().wanted_lock = Some(lock);
            return Err(Wait::io(None, OnSignal::Restart).into());
        }
        Some(_) => return Err(Errno::EAGAIN.into()),
        None => k.locks.take(lock),
    }
    // An exclusive lock may have become a shared one.
    k.wakeups.note_change();
    Ok(0)
}

fn release(k: &mut Kernel, lock: &Lock) -> Reply {
    k.locks.release(lock);
    k.wakeups.note_change();
    Ok(0)
}

pub(super) fn flock(k: &mut Kernel, fd: i32, flags: Flags) -> Reply {
    claim_if_shared(k, fd)?;
    let (id, operation) = (k.file_id(fd)?, flags.0 & !libc::LOCK_NB);
    let status = k.usable_file(fd)?.status(id)?;
    let lock = Lock {
        file: (status.volume.is_some(), status.inode),
        owner: LockOwner::Flock(id),
        range: 0..u64::MAX,
        is_exclusive: operation == libc::LOCK_EX,
    };
    match operation {
        libc::LOCK_SH | libc::LOCK_EX => {
            // A conversion gives up the old lock first, so two holders can both upgrade.
            if !k.call().has_waited {
                release(k, &lock)?;
            }
            take(k, lock, operation == flags.0)
        }
        libc::LOCK_UN => release(k, &lock),
        _ => Err(Errno::EINVAL.into()),
    }
}

/// Overwrites the `flock` structure at `address` with the lock that prevents taking `wanted`.
fn report_conflict(k: &Kernel, address: Ptr<libc::flock>, wanted: &Lock) -> Reply {
    let Some(held) = k.locks.conflict(wanted) else {
        k.memory()
            .set(field!(address, libc::flock, l_type), libc::F_UNLCK as i16)?;
        return Ok(0);
    };
    let kind = if held.is_exclusive {
        libc::F_WRLCK
    } else {
        libc::F_RDLCK
    };
    let len = if held.range.end == u64::MAX {
        0
    } else {
        held.range.end - held.range.start
    };
    let holder = match held.owner {
        LockOwner::Process(pid) => pid,
        _ => u32::MAX,
    };
    let conflict = pack!(libc::flock {
        l_type: kind as i16,
        l_start: held.range.start as i64,
        l_len: len as i64,
        l_pid: holder as i32
    });
    k.memory().set(address, conflict)?;
    Ok(0)
}

pub(super) fn fcntl(k: &mut Kernel, fd: i32, command: i32, address: Ptr<libc::flock>) -> Reply {
    claim_if_shared(k, fd)?;
    let (id, pid, memory) = (k.file_id(fd)?, k.pid(), k.memory());
    let request = memory.get_prefix(address, offset_of!(libc::flock, l_pid))?;
    let (kind, origin) = (i32::from(request.l_type), i32::from(request.l_whence));
    let (start, len) = (request.l_start, request.l_len);
    let open = k.file(fd)?;
    let status = open.status(id)?;
    let start = start.saturating_add_unsigned(match origin {
        libc::SEEK_SET => 0,
        libc::SEEK_CUR => open.offset,
        libc::SEEK_END => status.len,
        _ => return Err(Errno::EINVAL.into()),
    });
    let first = u64::try_from(start.saturating_add(len.min(0))).map_err(|_| Errno::EINVAL)?;
    let lock = Lock {
        file: (status.volume.is_some(), status.inode),
        owner: if command >= libc::F_OFD_GETLK {
            LockOwner::OpenFile(id)
        } else {
            LockOwner::Process(pid)
        },
        range: first..if len == 0 {
            u64::MAX
        } else {
            first.saturating_add(len.unsigned_abs())
        },
        is_exclusive: kind == libc::F_WRLCK,
    };
    match (command, kind) {
        (libc::F_GETLK | libc::F_OFD_GETLK, libc::F_RDLCK | libc::F_WRLCK) => {
            report_conflict(k, address, &lock)
        }
        (libc::F_GETLK | libc::F_OFD_GETLK, _) => Err(Errno::EINVAL.into()),
        (_, libc::F_UNLCK) => release(k, &lock),
        (_, libc::F_RDLCK) if !open.is_readable() => Err(Errno::EBADF.into()),
        (_, libc::F_WRLCK) if !open.is_writable() => Err(Errno::EBADF.into()),
        (_, libc::F_RDLCK | libc::F_WRLCK) => take(
            k,
            lock,
            matches!(command, libc::F_SETLKW | libc::F_OFD_SETLKW),
        ),
        _ => Err(Errno::EINVAL.into()),
    }
}
