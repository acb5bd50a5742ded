//! Creating, renaming, removing and listing files, directories and links.

use super::{
    files::{at_once, collect_stores, open_data},
    notify::{report_entry, report_unlinked},
    paths::{
        Last, changeable, directory, directory_path, host_error, link_target, list, locate,
        open_dir, prepare_change, read_path, reject_if_shared, resolve_entry, status_of, writable,
    },
};
use crate::linux::{
    abi::{AtFlags, Dir, Mode, Ptr, Symbolic, Text, pack},
    fs::{EXECUTE, Location, WRITE, parent},
    kernel::{Kernel, Reply, unavailable},
    objects::{DataFile, Directory, Object, Status, Storage, errno_of},
};
use libc::dirent64;
use nix::errno::Errno;
use squall_env::{Disk, OpenMode, WallTime};
use squall_history::calls::FileCall;
use std::mem::offset_of;

/// Sets the type, the permissions, the owner and the time of a new file or directory at `location`.
pub(super) fn initialize(
    k: &mut Kernel,
    status: Status,
    location: Option<&Location>,
    mode: u32,
) -> Result<(), Errno> {
    let mut status = Status {
        mode: match mode & libc::S_IFMT {
            libc::S_IFLNK => mode,
            // Every user may send messages.
            _ if location == Some(&Location::sdk_file()) => mode | 0o666,
            _ => mode & !k.own_process().umask,
        },
        accessed: k.clock.wall() as i64,
        ..status.modified_at(k.clock.wall())
    };
    let dir = location.and_then(|it| k.fs.status(parent(&it.path())).ok());
    status.inherit(&k.credentials(), dir);
    k.fs.store_with_owner(status)
}

/// Updates the time of the directory that has gained or lost the entry at `location`, and reports
/// `event` for that entry, whose metadata is `status`.
fn entry_changed(k: &mut Kernel, location: &Location, status: Status, event: u32) -> Reply<()> {
    let (storage, path) = k.fs.writable(&location.path())?;
    let disk = k.fs.volume(storage);
    let dir = storage.status(disk.status(parent(&path))?);
    k.fs.store(dir.modified_at(k.clock.wall()))?;
    disk.set_change_time(storage.id(status.inode), WallTime(k.clock.wall() as i64))?;
    report_entry(k, location, status, event);
    Ok(())
}

/// Creates an empty file. `mode` includes its type, which may be any but a directory.
pub(super) fn create_file(k: &mut Kernel, location: &Location, mode: u32) -> Reply<DataFile> {
    if status_of(k, location).is_ok() {
        return Err(Errno::EEXIST.into());
    }
    let (disk, path) = prepare_change(k, location)?;
    if matches!(mode & libc::S_IFMT, libc::S_IFIFO | libc::S_IFSOCK) {
        reject_if_shared(k, location, "sockets and named pipes")?;
    }
    k.announce_entries(FileCall::Create, &[location])?;
    let (storage, _) = k.fs.writable(&location.path())?;
    let file = storage.file(open_data(&disk, &path, OpenMode::New)?);
    initialize(k, file.status()?, Some(location), mode)?;
    entry_changed(k, location, file.status()?, libc::IN_CREATE)?;
    Ok(file)
}

/// Resolves the path for a new entry that is not a directory.
fn locate_new_file(k: &mut Kernel, dir: Dir, path: Text) -> Reply<Location> {
    let path = read_path(k, path)?;
    let location = resolve_entry(k, dir.0, &path)?;
    if location == Location::sdk_file() {
        return Err(Errno::EPERM.into());
    }
    if path.ends_with('/') {
        status_of(k, &location)?;
        return Err(Errno::EEXIST.into());
    }
    Ok(location)
}

pub(super) fn mkdirat(k: &mut Kernel, dir: Dir, path: Text, mode: Mode) -> Reply {
    let path = read_path(k, path)?;
    let location = resolve_entry(k, dir.0, &path)?;
    if status_of(k, &location).is_ok() {
        return Err(Errno::EEXIST.into());
    }
    let (disk, path) = prepare_change(k, &location)?;
    k.announce_entries(FileCall::Create, &[&location])?;
    match disk.mkdir(&path).map_err(errno_of) {
        // A disk fault must not stop a script's message, which needs no directory.
        Err(Errno::ENOSPC | Errno::EIO | Errno::EROFS)
            if k.fs.outside.sdk_paths.is_dir(&location.path()) =>
        {
            return Ok(0);
        }
        result => result?,
    }
    let status = status_of(k, &location)?;
    initialize(k, status, Some(&location), libc::S_IFDIR | mode.0 & 0o1777)?;
    entry_changed(k, &location, status, libc::IN_CREATE)?;
    Ok(0)
}

pub(super) fn mknodat(k: &mut Kernel, dir: Dir, path: Text, mode: Mode) -> Reply {
    let (location, mode) = (locate_new_file(k, dir, path)?, mode.0);
    match mode & libc::S_IFMT {
        0 | libc::S_IFREG | libc::S_IFIFO | libc::S_IFSOCK => create_file(k, &location, mode)?,
        _ => return Err(Errno::EPERM.into()),
    };
    Ok(0)
}

pub(super) fn symlinkat(k: &mut Kernel, target: Text, dir: Dir, path: Text) -> Reply {
    let target = read_path(k, target)?;
    if target.is_empty() {
        return Err(Errno::ENOENT.into());
    }
    let location = locate_new_file(k, dir, path)?;
    let file = create_file(k, &location, libc::S_IFLNK | 0o777)?;
    let (storage, id) = Storage::of(file.volume, file.inode);
    k.fs.volume(storage).set_link_target(id, &target)?;
    Ok(0)
}

pub(super) fn readlinkat(k: &mut Kernel, dir: Dir, path: Text, out: Text, space: i32) -> Reply {
    if space <= 0 {
        return Err(Errno::EINVAL.into());
    }
    let location = locate(k, dir.0, path, Last::Kept)?;
    status_of(k, &location)?;
    let target = link_target(k, &location.path()).ok_or(Errno::EINVAL)?;
    let len = target.len().min(space as usize);
    k.memory().write(out, &target.as_bytes()[..len])?;
    Ok(len as i64)
}

fn last_component(path: &str) -> &str {
    path.rsplit('/').find(|name| !name.is_empty()).unwrap_or("")
}

pub(super) fn unlinkat(k: &mut Kernel, dir: Dir, path: Text, flags: AtFlags) -> Reply {
    if flags.has(!libc::AT_REMOVEDIR) {
        return Err(Errno::EINVAL.into());
    }
    let name = read_path(k, path)?;
    let location = resolve_entry(k, dir.0, &name)?;
    writable(k, &location)?;
    let status = status_of(k, &location)?;
    match (flags.0, last_component(&name)) {
        _ if name.ends_with('/') && !status.is_dir() => return Err(Errno::ENOTDIR.into()),
        (libc::AT_REMOVEDIR, ".") => return Err(Errno::EINVAL.into()),
        (libc::AT_REMOVEDIR, "..") => return Err(Errno::ENOTEMPTY.into()),
        (0, _) if status.is_dir() && k.fs.is_busy(&location.path()) => {
            return Err(Errno::EISDIR.into());
        }
        _ if status.is_dir() == flags.has(libc::AT_REMOVEDIR) && k.fs.is_busy(&location.path()) => {
            return Err(Errno::EBUSY.into());
        }
        _ => {}
    }
    let (disk, path) = prepare_change(k, &location)?;
    // Libraries try both kinds of removal.
    if status.is_dir() == flags.has(libc::AT_REMOVEDIR) {
        k.announce_entries(FileCall::Remove, &[&location])?;
    }
    match flags.0 {
        0 => at_once(disk.remove(&path))?,
        _ if k.fs.has_unchanged_entries(&location.path()) => return Err(Errno::ENOTEMPTY.into()),
        _ => disk.rmdir(&path)?,
    }
    report_unlinked(k, status);
    entry_changed(k, &location, status, libc::IN_DELETE)?;
    Ok(0)
}

/// Checks that two locations are on the same file system.
fn require_same_volume(k: &Kernel, from: &Location, to: &Location) -> Result<(), Errno> {
    // Tools then copy the contents, so that no message arrives without a write.
    if !k.fs.is_same_device(&from.path(), &to.path()) || [from, to].contains(&&Location::sdk_file())
    {
        return Err(Errno::EXDEV);
    }
    Ok(())
}

pub(super) fn renameat2(
    k: &mut Kernel,
    from_dir: Dir,
    from: Text,
    to_dir: Dir,
    to: Text,
    flags: u32,
) -> Reply {
    let texts = [read_path(k, from)?, read_path(k, to)?];
    let from = resolve_entry(k, from_dir.0, &texts[0])?;
    let to = resolve_entry(k, to_dir.0, &texts[1])?;
    if !k.fs.is_busy(&to.path()) {
        require_same_volume(k, &from, &to)?;
    }
    let is_fixed = |text: &str, location: &Location| {
        matches!(last_component(text), "." | "..") || k.fs.is_busy(&location.path())
    };
    let fixed = (is_fixed(&texts[0], &from), is_fixed(&texts[1], &to));
    let is_taken = flags == libc::RENAME_NOREPLACE && status_of(k, &to).is_ok();
    let source = match fixed {
        (false, false) => status_of(k, &from)?,
        (false, true) if is_taken => return Err(Errno::EEXIST.into()),
        _ => return Err(Errno::EBUSY.into()),
    };
    if texts.iter().any(|text| text.ends_with('/')) && !source.is_dir() && !is_taken {
        return Err(Errno::ENOTDIR.into());
    }
    let replaced = status_of(k, &to).ok();
    // Both are names of the same file.
    if flags == 0 && replaced.is_some_and(|target| target.inode == source.inode) {
        return Ok(writable(k, &from).map(|_| 0)?);
    }
    let ((disk, old), (_, new)) = (prepare_change(k, &from)?, changeable(k, &to)?);
    // The directory's entry `..` changes.
    if source.is_dir() && parent(&old) != parent(&new) {
        source.permit(&k.credentials(), WRITE)?;
    }
    match (flags, replaced) {
        (libc::RENAME_NOREPLACE, Some(_)) => return Err(Errno::EEXIST.into()),
        (0, Some(_)) if source.is_dir() && k.fs.has_unchanged_entries(&to.path()) => {
            return Err(Errno::ENOTEMPTY.into());
        }
        (0 | libc::RENAME_NOREPLACE, _) => {
            k.announce_entries(FileCall::Rename, &[&from, &to])?;
            // Replacing a file starts to write the new one.
            if replaced.is_some() {
                collect_stores(k, source.inode, DataFile::ALL)?;
            }
            at_once(disk.rename(&old, &new))?;
        }
        _ => {
            super::refusals::rename(k, source.volume, flags);
            return Err(unavailable(Errno::EINVAL, flags));
        }
    }
    entry_changed(k, &from, source, libc::IN_MOVED_FROM)?;
    entry_changed(k, &to, source, libc::IN_MOVED_TO)?;
    k.fs.notifier.report(source.id(), libc::IN_MOVE_SELF, "");
    replaced
        .into_iter()
        .for_each(|status| report_unlinked(k, status));
    Ok(0)
}

pub(super) fn linkat(
    k: &mut Kernel,
    from_dir: Dir,
    from: Text,
    to_dir: Dir,
    to: Text,
    flags: AtFlags,
) -> Reply {
    if flags.has(!(libc::AT_SYMLINK_FOLLOW | libc::AT_EMPTY_PATH)) {
        return Err(Errno::EINVAL.into());
    }
    let last = Last::kept_if(!flags.has(libc::AT_SYMLINK_FOLLOW));
    let from = locate(k, from_dir.0, from, last)?;
    let (source, to) = (status_of(k, &from)?, locate_new_file(k, to_dir, to)?);
    require_same_volume(k, &from, &to)?;
    if source.is_dir() && status_of(k, &to).is_ok() {
        return Err(Errno::EEXIST.into());
    }
    let ((disk, old), (_, new)) = (writable(k, &from)?, prepare_change(k, &to)?);
    if status_of(k, &to).is_err() {
        k.announce_entries(FileCall::Create, &[&to])?;
    }
    k.fs.adopt(&from.path())?;
    disk.hard_link(&old, &new)?;
    k.fs.notifier.report(source.id(), libc::IN_ATTRIB, "");
    entry_changed(k, &to, source, libc::IN_CREATE)?;
    Ok(0)
}

/// Handles `fsync` and `fdatasync`. A directory on another node's disk is open only by its path.
pub(super) fn fsync(k: &mut Kernel, fd: i32) -> Reply {
    if !k.call().has_waited
        && let Object::Directory(Directory::Outside(path, _), _) = &k.usable_file(fd)?.object
    {
        let path = path.clone();
        // A directory that the disk lacks has no changes.
        if let Ok((storage @ Storage::Remote(_), inner)) = k.fs.writable(&path)
            && let Ok(dir) = k.fs.volume(storage).open_dir(&inner)
        {
            k.call().sync = Some(Box::pin(async move { dir.sync().await }));
        }
    }
    super::files::fsync(k, fd)
}

pub(super) fn chdir(k: &mut Kernel, path: Text) -> Reply {
    let location = locate(k, libc::AT_FDCWD, path, Last::Followed)?;
    k.own_process().working_dir = open_dir(k, &location, EXECUTE)?;
    Ok(0)
}

pub(super) fn fchdir(k: &mut Kernel, fd: i32) -> Reply {
    k.own_process().working_dir = directory(k, fd)?;
    Ok(0)
}

pub(super) fn getcwd(k: &mut Kernel, out: Ptr<u8>, space: u64) -> Reply {
    let path = directory_path(k, libc::AT_FDCWD)? + "\0";
    if path.len() as u64 > space {
        return Err(Errno::ERANGE.into());
    }
    k.memory().write(out, path.as_bytes())?;
    Ok(path.len() as i64)
}

/// Reads directory entries. The descriptor's offset is the index of the next one. The entries of
/// the older `getdents` have their type at the end.
pub(super) fn getdents(k: &mut Kernel, fd: i32, out: Ptr, space: u32, is_old: bool) -> Reply {
    let open = k.usable_file(fd)?;
    let is_listed = open.offset > 0
        && matches!(&open.object, Object::Directory(_, entries) if !entries.is_empty());
    let listed = (!is_listed)
        .then(|| list(k, fd))
        .transpose()
        .map_err(host_error)?;
    let open = k.file(fd)?;
    let Object::Directory(_, entries) = &mut open.object else {
        return Err(Errno::ENOTDIR.into());
    };
    if let Some(listed) = listed {
        *entries = listed;
    }
    let mut bytes = Vec::new();
    for entry in entries.iter().skip(open.offset as usize) {
        let (start, name_offset) = (bytes.len(), offset_of!(dirent64, d_name));
        let len = (name_offset + entry.name.len() + 1).next_multiple_of(8);
        if start + len <= space as usize {
            open.offset += 1
        } else if start == 0 {
            return Err(Errno::EINVAL.into());
        } else {
            break;
        }
        let header = pack!(dirent64 {
            d_ino: entry.status.inode,
            d_off: open.offset as i64,
            d_reclen: len as u16,
            d_type: (entry.status.mode >> 12) as u8
        });
        bytes.extend(&header.0[..name_offset]);
        bytes.extend(entry.name.as_bytes());
        bytes.resize(start + len, 0);
        if is_old {
            bytes[start + offset_of!(dirent64, d_type)..].rotate_left(1);
        }
    }
    k.memory().write(out, &bytes)?;
    Ok(bytes.len() as i64)
}
