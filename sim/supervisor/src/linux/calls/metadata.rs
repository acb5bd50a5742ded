//! The metadata of files and file systems. The program's user owns everything on the node's disk.

use super::paths::{locate, status_at, status_of_descriptor};
use crate::linux::{
    fs::{EXECUTABLE_LINK, Location},
    kernel::{Args, Kernel, NANOS_PER_SECOND, Reply},
    objects::Status,
    tracee::USER_ID,
};
use nix::errno::Errno;

const BLOCK_SIZE: u64 = 4096;

/// The size that a file system reports, in bytes.
const DISK_SIZE: u64 = 64 << 30;

fn write_status(k: &Kernel, address: u64, status: Status) -> Reply {
    let (device, owner) = if status.is_on_disk {
        (2, u64::from(USER_ID))
    } else {
        (1, 0)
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
    let (free, flags) = match status.is_on_disk {
        true => (k.fs.disk.free_space().unwrap_or(DISK_SIZE / 2), 0),
        false => (0, libc::ST_RDONLY),
    };
    let (kind, free) = (libc::EXT4_SUPER_MAGIC as u64, free / BLOCK_SIZE);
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
        missing if missing & libc::W_OK as u32 != 0 && !status.is_on_disk => {
            Err(Errno::EROFS.into())
        }
        _ => Err(Errno::EACCES.into()),
    }
}

/// Reads the only symbolic link, which names the program's executable.
pub(super) fn readlinkat(k: &mut Kernel, a: Args) -> Reply {
    let location = locate(k, a.int(0), a[1])?;
    if location != Location::Outside(EXECUTABLE_LINK.to_string()) || a.int(3) <= 0 {
        k.fs.status(&location)?;
        return Err(Errno::EINVAL.into());
    }
    let target = k.fs.outside.layout.executable.as_bytes();
    let len = target.len().min(a.int(3) as usize);
    k.memory().write(a[2], &target[..len])?;
    Ok(len as i64)
}

fn change_mode(k: &Kernel, status: Status, mode: u64) -> Reply {
    k.fs.store(Status {
        mode: status.kind() | mode as u32 & 0o7777,
        ..status
    })?;
    Ok(0)
}

pub(super) fn fchmod(k: &mut Kernel, a: Args) -> Reply {
    let status = status_of_descriptor(k, a.int(0))?;
    change_mode(k, status, a[1])
}

pub(super) fn fchmodat(k: &mut Kernel, a: Args) -> Reply {
    let status = status_at(k, a.int(0), a[1], 0)?;
    change_mode(k, status, a[2])
}

/// Accepts only the owner and group that a file already has.
fn change_owner(status: Status, ids: [u64; 2]) -> Reply {
    match ids
        .iter()
        .all(|id| [USER_ID, u32::MAX].contains(&(*id as u32)))
    {
        _ if !status.is_on_disk => Err(Errno::EROFS.into()),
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
pub(super) fn utimensat(k: &mut Kernel, a: Args) -> Reply {
    let status = match a[1] {
        0 => status_of_descriptor(k, a.int(0))?,
        path => status_at(k, a.int(0), path, a.int(3))?,
    };
    let [seconds, nanos] = match a[2] {
        0 => [0, libc::UTIME_NOW],
        times => k.memory().read_words(times + 16)?.map(|word| word as i64),
    };
    let modified = match nanos {
        libc::UTIME_NOW => k.clock.wall() as i64,
        libc::UTIME_OMIT => status.modified,
        0..1_000_000_000 => seconds
            .saturating_mul(NANOS_PER_SECOND as i64)
            .saturating_add(nanos),
        _ => return Err(Errno::EINVAL.into()),
    };
    k.fs.store(Status { modified, ..status })?;
    Ok(0)
}

pub(super) fn umask(k: &mut Kernel, a: Args) -> Reply {
    Ok(std::mem::replace(&mut k.fs.umask, a[0] as u32 & 0o777).into())
}
