//! The metadata of files and file systems.

use super::{
    files::collect_stores,
    memory::update_times,
    notify::report_change,
    paths::{locate_with_flags, named_path, read_path, status_of},
    python_hook,
};
use crate::linux::{
    abi::{AtFlags, Dir, Flags, Mode, Ptr, Text, Time, pack},
    credentials::Credentials,
    fs::{Location, WRITE},
    kernel::{Kernel, NANOS_PER_SECOND, Reply},
    objects::{DataFile, Object, Status},
};
use libc::{stat, timespec};
use nix::errno::Errno;
use squall_machine::{FIRST_ADOPTED_ID, Volume};

const BLOCK_SIZE: u64 = 4096;

/// The size that a file system reports, in bytes.
const DISK_SIZE: u64 = 64 << 30;

/// Returns whether the file at `location` was reached through a read-only mount.
fn is_read_only(k: &mut Kernel, location: &Location) -> Result<bool, Errno> {
    let (status, path) = (status_of(k, location)?, named_path(k, location)?);
    Ok(status.volume.is_none() || status.links > 0 && k.fs.writable(&path).is_err())
}

/// Returns the metadata at `location`, with times that include stores to mappings.
fn current_status(k: &mut Kernel, location: &Location) -> Reply<Status> {
    let status = status_of(k, location)?;
    if update_times(k, status)? {
        Ok(status_of(k, location)?)
    } else {
        Ok(status)
    }
}

fn write_status(k: &mut Kernel, out: Ptr<stat>, location: &Location) -> Reply {
    const FIRST_VOLUME: u64 = 4;
    if let Location::Descriptor(fd) = location {
        k.note_status_query(*fd);
    }
    let (status, path) = (current_status(k, location)?, named_path(k, location)?);
    let device = match status.volume {
        Some(Volume::Memory) => 3,
        Some(Volume::Disk | Volume::Shared) => {
            k.fs.volume_number(&path).map_or(2, |it| FIRST_VOLUME + it)
        }
        // A file of the host must have one identity in all mounts.
        None if status.inode >= FIRST_ADOPTED_ID && !status.is_dir() => 2,
        None => 1,
    };
    let seconds = status.modified.div_euclid(NANOS_PER_SECOND as i64);
    let nanos = status.modified.rem_euclid(NANOS_PER_SECOND as i64);
    let packed = pack!(stat {
        st_dev: device,
        st_ino: status.inode,
        st_nlink: status.links,
        st_mode: status.mode,
        st_uid: status.owner[0],
        st_gid: status.owner[1],
        st_size: status.len as i64,
        st_blksize: BLOCK_SIZE as i64,
        st_blocks: (status.allocated.div_ceil(BLOCK_SIZE) * (BLOCK_SIZE / 512)) as i64,
        st_atime: status.accessed.div_euclid(NANOS_PER_SECOND as i64),
        st_atime_nsec: status.accessed.rem_euclid(NANOS_PER_SECOND as i64),
        st_mtime: seconds,
        st_mtime_nsec: nanos,
        st_ctime: status.changed.div_euclid(NANOS_PER_SECOND as i64),
        st_ctime_nsec: status.changed.rem_euclid(NANOS_PER_SECOND as i64)
    });
    k.memory().set(out, packed)?;
    Ok(0)
}

pub(super) fn fstat(k: &mut Kernel, fd: i32, out: Ptr<stat>) -> Reply {
    write_status(k, out, &Location::Descriptor(fd))
}

pub(super) fn fstatat(k: &mut Kernel, dir: Dir, path: Text, out: Ptr<stat>, how: AtFlags) -> Reply {
    const KNOWN: i32 = libc::AT_SYMLINK_NOFOLLOW
        | libc::AT_EMPTY_PATH
        | libc::AT_NO_AUTOMOUNT
        | libc::AT_STATX_SYNC_TYPE;
    if how.0 & !KNOWN != 0 {
        return Err(Errno::EINVAL.into());
    }
    let location = locate_with_flags(k, dir.0, path, how.0)?;
    write_status(k, out, &location)
}

fn write_file_system(k: &mut Kernel, out: Ptr<libc::statfs64>, location: &Location) -> Reply {
    const INODES: u64 = 1 << 22;
    const FLAGS_ARE_VALID: u64 = 0x20;
    let (status, is_read_only) = (status_of(k, location)?, is_read_only(k, location)?);
    let (free, flags) = match status.volume.filter(|_| !is_read_only) {
        Some(volume) => (k.fs.volume(volume).free_space().unwrap_or(DISK_SIZE / 2), 0),
        None => (0, libc::ST_RDONLY),
    };
    let kind = match status.volume {
        Some(Volume::Memory) => libc::TMPFS_MAGIC,
        _ => libc::EXT4_SUPER_MAGIC,
    };
    let packed = pack!(libc::statfs64 {
        f_type: kind,
        f_bsize: BLOCK_SIZE as i64,
        f_blocks: DISK_SIZE / BLOCK_SIZE,
        f_bfree: free / BLOCK_SIZE,
        f_bavail: free / BLOCK_SIZE,
        f_files: INODES,
        f_ffree: INODES / 2,
        f_namelen: 255,
        f_frsize: BLOCK_SIZE as i64,
        f_flags: (flags | FLAGS_ARE_VALID) as i64
    });
    k.memory().set(out, packed)?;
    Ok(0)
}

pub(super) fn statfs(k: &mut Kernel, path: Text, out: Ptr<libc::statfs64>) -> Reply {
    let location = locate_with_flags(k, libc::AT_FDCWD, path, 0)?;
    write_file_system(k, out, &location)
}

pub(super) fn fstatfs(k: &mut Kernel, fd: i32, out: Ptr<libc::statfs64>) -> Reply {
    write_file_system(k, out, &Location::Descriptor(fd))
}

pub(super) fn access(k: &mut Kernel, path: Text, wanted: u32) -> Reply {
    let name = read_path(k, path).unwrap_or_default();
    python_hook::handle(k, &name)
        .unwrap_or_else(|| faccessat(k, Dir(libc::AT_FDCWD), path, wanted, Flags(0)))
}

pub(super) fn faccessat(k: &mut Kernel, dir: Dir, path: Text, wanted: u32, flags: Flags) -> Reply {
    if wanted > 0o7 {
        return Err(Errno::EINVAL.into());
    }
    let location = locate_with_flags(k, dir.0, path, flags.0)?;
    let status = status_of(k, &location)?;
    let is_stored = matches!(status.kind(), libc::S_IFREG | libc::S_IFDIR);
    if wanted & WRITE != 0 && is_stored && is_read_only(k, &location)? {
        return Err(Errno::EROFS.into());
    }
    match flags.0 & libc::AT_EACCESS {
        0 => status.permit(&k.credentials().real(), wanted)?,
        _ => status.permit(&k.credentials(), wanted)?,
    }
    Ok(0)
}

/// Changes the metadata at `location` with `change`, which checks that the caller may.
fn update(
    k: &mut Kernel,
    location: &Location,
    change: impl FnOnce(&mut Status, &Credentials) -> Result<(), Errno>,
) -> Reply {
    let (mut status, path) = (status_of(k, location)?, named_path(k, location)?);
    if !status.is_anonymous() && is_read_only(k, location)? {
        return Err(Errno::EROFS.into());
    }
    change(&mut status, &k.credentials())?;
    // A process that has a pipe or a socket counts as its owner.
    if status.is_anonymous() {
        return Ok(0);
    }
    let id = status.id();
    // A file that has lost the name by which it was opened is already in its layer.
    if k.fs.status(&path).is_ok_and(|named| named.id() == id) {
        k.fs.adopt(&path)?;
        status.inode = k.fs.status(&path)?.inode;
    }
    status.changed = k.clock.wall() as i64;
    k.fs.store_with_owner(status)?;
    for reader in k.files.readers_of(id) {
        if let Object::ReadOnlyFile(file) = reader {
            file.status = status;
        }
    }
    report_change(k, location, libc::IN_ATTRIB);
    Ok(0)
}

fn change_mode(k: &mut Kernel, location: &Location, mode: u32) -> Reply {
    update(k, location, |status, user| status.change_mode(user, mode))
}

pub(super) fn fchmod(k: &mut Kernel, fd: i32, mode: Mode) -> Reply {
    change_mode(k, &Location::Descriptor(fd), mode.0)
}

pub(super) fn fchmodat(k: &mut Kernel, dir: Dir, path: Text, mode: Mode) -> Reply {
    let location = locate_with_flags(k, dir.0, path, 0)?;
    change_mode(k, &location, mode.0)
}

fn change_owner(k: &mut Kernel, location: &Location, ids: [u32; 2]) -> Reply {
    update(k, location, |status, user| status.change_owner(user, ids))
}

pub(super) fn fchown(k: &mut Kernel, fd: i32, user: u32, group: u32) -> Reply {
    change_owner(k, &Location::Descriptor(fd), [user, group])
}

pub(super) fn fchownat(
    k: &mut Kernel,
    dir: Dir,
    path: Text,
    user: u32,
    group: u32,
    flags: AtFlags,
) -> Reply {
    let location = locate_with_flags(k, dir.0, path, flags.0)?;
    change_owner(k, &location, [user, group])
}

/// The access time and the modification time, each in seconds and nanoseconds.
type Times = [[i64; 2]; 2];

pub(super) fn utime(k: &mut Kernel, path: Text, times: Ptr<libc::utimbuf>) -> Reply {
    let times = k.memory().get_optional(times)?;
    let times = times.map(|times| [[times.actime, 0], [times.modtime, 0]]);
    set_times(k, libc::AT_FDCWD, path, 0, times)
}

pub(super) fn futimesat(k: &mut Kernel, dir: Dir, path: Text, times: Ptr<libc::timeval>) -> Reply {
    match read_times(k, times)? {
        times @ (None | Some([[_, 0..1_000_000_000], [_, 0..1_000_000_000]])) => {
            set_times(k, dir.0, path, 0, times)
        }
        Some(_) => Err(Errno::EINVAL.into()),
    }
}

pub(super) fn utimensat(
    k: &mut Kernel,
    dir: Dir,
    path: Text,
    times: Ptr<timespec>,
    flags: AtFlags,
) -> Reply {
    set_times(k, dir.0, path, flags.0, read_times(k, times)?)
}

fn read_times<T: Time>(k: &Kernel, times: Ptr<T>) -> Result<Option<Times>, Errno> {
    let both: Option<[T; 2]> = k.memory().get_optional(times.cast())?;
    Ok(both.map(|both| both.map(T::parts)))
}

/// Sets the times of `path`, or of `dir` if that is null. The default is the present.
fn set_times(k: &mut Kernel, dir: i32, path: Text, flags: i32, times: Option<Times>) -> Reply {
    let location = if path.is_null() {
        Location::Descriptor(dir)
    } else {
        locate_with_flags(k, dir, path, flags)?
    };
    let convert = |[seconds, nanos]: [i64; 2]| match nanos {
        libc::UTIME_NOW => Ok(Some(k.clock.wall() as i64)),
        libc::UTIME_OMIT => Ok(None),
        0..1_000_000_000 => Ok(Some(
            seconds
                .saturating_mul(NANOS_PER_SECOND as i64)
                .saturating_add(nanos),
        )),
        _ => Err(Errno::EINVAL),
    };
    let [accessed, modified] = times.unwrap_or([[0, libc::UTIME_NOW]; 2]);
    let is_touch = [accessed[1], modified[1]] == [libc::UTIME_NOW; 2];
    let (accessed, modified) = (convert(accessed)?, convert(modified)?);
    // A store that is found later would replace the new time.
    let status = status_of(k, &location)?;
    if status.volume.is_some() {
        collect_stores(k, status.inode, DataFile::ALL)?;
    }
    update(k, &location, |status, user| {
        match status.require_owner(user) {
            Err(_) if is_touch => status.permit(user, WRITE)?,
            result => result?,
        }
        status.accessed = accessed.unwrap_or(status.accessed);
        status.modified = modified.unwrap_or(status.modified);
        Ok(())
    })
}

pub(super) fn umask(k: &mut Kernel, mask: Mode) -> Reply {
    Ok(std::mem::replace(&mut k.own_process().umask, mask.0 & 0o777).into())
}
