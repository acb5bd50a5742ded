//! The metadata of files and file systems. The program's user owns everything that is writable.

use super::{
    notify::report_change,
    paths::{locate_with_flags, status_of},
};
use crate::linux::{
    fs::Location,
    kernel::{Args, Kernel, NANOS_PER_SECOND, Reply},
    objects::Status,
    tracee::USER_ID,
};
use nix::errno::Errno;
use squall_machine::Volume;

const BLOCK_SIZE: u64 = 4096;

/// The size that a file system reports, in bytes.
const DISK_SIZE: u64 = 64 << 30;

fn status_of_descriptor(k: &mut Kernel, fd: i32) -> Result<Status, Errno> {
    status_of(k, &Location::Descriptor(fd))
}

/// Returns the metadata for a directory, a path and the flags of an `*at` call.
fn status_at(k: &mut Kernel, fd: i32, address: u64, flags: i32) -> Reply<Status> {
    let location = locate_with_flags(k, fd, address, flags)?;
    Ok(status_of(k, &location)?)
}

fn write_status(k: &Kernel, address: u64, status: Status) -> Reply {
    let (device, owner) = match status.volume {
        None => (1, 0),
        Some(Volume::Disk) => (2, u64::from(USER_ID)),
        Some(Volume::Memory) => (3, u64::from(USER_ID)),
    };
    let second = NANOS_PER_SECOND as i64;
    let time = [
        status.modified.div_euclid(second) as u64,
        status.modified.rem_euclid(second) as u64,
    ];
    let identity = [
        device,
        status.inode,
        status.links,
        u64::from(status.mode) | owner << 32,
        owner,
        0,
    ];
    let size = [
        status.len,
        BLOCK_SIZE,
        status.len.div_ceil(BLOCK_SIZE) * (BLOCK_SIZE / 512),
    ];
    k.memory().write_words(
        address,
        &[&identity[..], &size, &time, &time, &time, &[0; 3]].concat(),
    )?;
    Ok(0)
}

pub(super) fn fstat(k: &mut Kernel, a: Args) -> Reply {
    let status = status_of_descriptor(k, a.int(0))?;
    write_status(k, a[1], status)
}

pub(super) fn fstatat(k: &mut Kernel, a: Args) -> Reply {
    let status = status_at(k, a.int(0), a[1], a.int(3))?;
    write_status(k, a[2], status)
}

fn write_file_system(k: &Kernel, address: u64, status: Status) -> Reply {
    const INODES: u64 = 1 << 22;
    const FLAGS_ARE_VALID: u64 = 0x20;
    let (free, flags) = match status.volume {
        Some(volume) => (k.fs.volume(volume).free_space().unwrap_or(DISK_SIZE / 2), 0),
        None => (0, libc::ST_RDONLY),
    };
    let kind = match status.volume {
        Some(Volume::Memory) => libc::TMPFS_MAGIC,
        _ => libc::EXT4_SUPER_MAGIC,
    };
    let (kind, free) = (kind as u64, free / BLOCK_SIZE);
    let sizes = [
        kind,
        BLOCK_SIZE,
        DISK_SIZE / BLOCK_SIZE,
        free,
        free,
        INODES,
        INODES / 2,
    ];
    let rest = [0, 255, BLOCK_SIZE, flags | FLAGS_ARE_VALID, 0, 0, 0, 0];
    k.memory()
        .write_words(address, &[&sizes[..], &rest].concat())?;
    Ok(0)
}

pub(super) fn statfs(k: &mut Kernel, a: Args) -> Reply {
    let status = status_at(k, libc::AT_FDCWD, a[0], 0)?;
    write_file_system(k, a[1], status)
}

pub(super) fn fstatfs(k: &mut Kernel, a: Args) -> Reply {
    let status = status_of_descriptor(k, a.int(0))?;
    write_file_system(k, a[1], status)
}

pub(super) fn faccessat(k: &mut Kernel, a: Args) -> Reply {
    let wanted = a[2] as u32;
    if wanted > 0o7 {
        return Err(Errno::EINVAL.into());
    }
    let status = status_at(k, a.int(0), a[1], a.int(3))?;
    match wanted & !(status.mode >> 6) {
        0 => Ok(0),
        missing if missing & libc::W_OK as u32 != 0 && status.volume.is_none() => {
            Err(Errno::EROFS.into())
        }
        _ => Err(Errno::EACCES.into()),
    }
}

/// Changes the metadata at `location` with `change`.
fn update(k: &mut Kernel, location: &Location, change: impl FnOnce(&mut Status)) -> Reply {
    let mut status = status_of(k, location)?;
    change(&mut status);
    k.fs.store(status)?;
    report_change(k, location, libc::IN_ATTRIB);
    Ok(0)
}

fn change_mode(k: &mut Kernel, location: &Location, mode: u64) -> Reply {
    update(k, location, |status| {
        status.mode = status.kind() | mode as u32 & 0o7777
    })
}

pub(super) fn fchmod(k: &mut Kernel, a: Args) -> Reply {
    change_mode(k, &Location::Descriptor(a.int(0)), a[1])
}

pub(super) fn fchmodat(k: &mut Kernel, a: Args) -> Reply {
    let location = locate_with_flags(k, a.int(0), a[1], 0)?;
    change_mode(k, &location, a[2])
}

/// Accepts only the owner and group that a file already has.
fn change_owner(status: Status, ids: [u64; 2]) -> Reply {
    match ids
        .iter()
        .all(|id| [USER_ID, u32::MAX].contains(&(*id as u32)))
    {
        _ if status.volume.is_none() => Err(Errno::EROFS.into()),
        true => Ok(0),
        false => Err(Errno::EPERM.into()),
    }
}

pub(super) fn fchown(k: &mut Kernel, a: Args) -> Reply {
    change_owner(status_of_descriptor(k, a.int(0))?, [a[1], a[2]])
}

pub(super) fn fchownat(k: &mut Kernel, a: Args) -> Reply {
    change_owner(status_at(k, a.int(0), a[1], a.int(4))?, [a[2], a[3]])
}

/// Sets the modification time. A file has no separate access time.
pub(super) fn utime(k: &mut Kernel, a: Args) -> Reply {
    let time = match a[1] {
        0 => [0, libc::UTIME_NOW],
        times => [k.memory().read_words::<2>(times)?[1] as i64, 0],
    };
    set_modified(k, a.at().insert(3, 0), time)
}

pub(super) fn futimesat(k: &mut Kernel, a: Args) -> Reply {
    let time = match a[2] {
        0 => [0, libc::UTIME_NOW],
        times => match k.memory().read_words(times)? {
            [_, _, seconds, micros @ 0..1_000_000] => [seconds as i64, micros as i64 * 1_000],
            _ => return Err(Errno::EINVAL.into()),
        },
    };
    set_modified(k, a.insert(3, 0), time)
}

pub(super) fn utimensat(k: &mut Kernel, a: Args) -> Reply {
    let time = match a[2] {
        0 => [0, libc::UTIME_NOW],
        times => k.memory().read_words(times + 16)?.map(|word| word as i64),
    };
    set_modified(k, a, time)
}

/// Sets the modification time of the file that `a`, the arguments of `utimensat`, name.
fn set_modified(k: &mut Kernel, a: Args, [seconds, nanos]: [i64; 2]) -> Reply {
    let location = match a[1] {
        0 => Location::Descriptor(a.int(0)),
        path => locate_with_flags(k, a.int(0), path, a.int(3))?,
    };
    let modified = match nanos {
        libc::UTIME_NOW => Some(k.clock.wall() as i64),
        libc::UTIME_OMIT => None,
        0..1_000_000_000 => Some(
            seconds
                .saturating_mul(NANOS_PER_SECOND as i64)
                .saturating_add(nanos),
        ),
        _ => return Err(Errno::EINVAL.into()),
    };
    update(k, &location, |status| {
        status.modified = modified.unwrap_or(status.modified)
    })
}

pub(super) fn umask(k: &mut Kernel, a: Args) -> Reply {
    Ok(std::mem::replace(&mut k.own_process().umask, a[0] as u32 & 0o777).into())
}
