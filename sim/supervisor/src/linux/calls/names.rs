//! Creating, renaming, removing and listing files, directories and links.

use super::{
    files::{at_once, open_data},
    notify::{report_entry, report_unlinked},
    paths::{
        Last, directory, host_error, list, locate, open_dir, prepare_change, read_path, resolve,
        status_of, writable,
    },
};
use crate::linux::{
    fs::{FileSystem, Location},
    kernel::{Args, Kernel, Reply},
    objects::{DataFile, Object, Status},
};
use nix::errno::Errno;
use squall_env::{Disk, OpenMode};

/// Converts two paths to the arguments of `renameat2` and `linkat`.
pub(super) fn both_at(a: Args) -> Args {
    a.at().insert(2, libc::AT_FDCWD).insert(4, 0)
}

/// Sets the type, the permissions and the time of a new file or directory.
pub(super) fn initialize(k: &mut Kernel, status: Status, mode: u32) -> Result<(), Errno> {
    let umask = k.own_process().umask;
    let is_link = mode & libc::S_IFMT == libc::S_IFLNK;
    k.fs.store(Status {
        mode: if is_link { mode } else { mode & !umask },
        modified: k.clock.wall() as i64,
        ..status
    })
}

/// Updates the time of the directory that has gained or lost the entry at `location`, and reports
/// `event` for that entry, whose metadata is `status`.
fn entry_changed(k: &mut Kernel, location: &Location, status: Status, event: u32) -> Reply<()> {
    let (disk, path) = writable(k, location)?;
    let dir = disk.status(path.rsplit_once('/').map_or("", |(dir, _)| dir))?;
    k.fs.store(Status {
        modified: k.clock.wall() as i64,
        ..dir.into()
    })?;
    report_entry(k, location, status, event);
    Ok(())
}

/// Creates an empty file. `mode` includes its type, which may be any but a directory.
pub(super) fn create_file(k: &mut Kernel, location: &Location, mode: u32) -> Reply<DataFile> {
    if status_of(k, location).is_ok() {
        return Err(Errno::EEXIST.into());
    }
    let (disk, path) = prepare_change(k, location)?;
    let file = open_data(&disk, path, OpenMode::New)?;
    initialize(k, file.status()?, mode)?;
    entry_changed(k, location, file.status()?, libc::IN_CREATE)?;
    Ok(file)
}

pub(super) fn mkdirat(k: &mut Kernel, a: Args) -> Reply {
    let location = locate(k, a.int(0), a[1], Last::Kept)?;
    if status_of(k, &location).is_ok() {
        return Err(Errno::EEXIST.into());
    }
    let (disk, path) = prepare_change(k, &location)?;
    disk.mkdir(path)?;
    let status = status_of(k, &location)?;
    initialize(k, status, a[2] as u32 & 0o7777)?;
    entry_changed(k, &location, status, libc::IN_CREATE)?;
    Ok(0)
}

pub(super) fn mknodat(k: &mut Kernel, a: Args) -> Reply {
    let (location, mode) = (locate(k, a.int(0), a[1], Last::Kept)?, a[2] as u32);
    match mode & libc::S_IFMT {
        0 | libc::S_IFREG | libc::S_IFIFO | libc::S_IFSOCK => create_file(k, &location, mode)?,
        _ => return Err(Errno::EPERM.into()),
    };
    Ok(0)
}

pub(super) fn symlinkat(k: &mut Kernel, a: Args) -> Reply {
    let (target, location) = (read_path(k, a[0])?, locate(k, a.int(1), a[2], Last::Kept)?);
    if target.is_empty() {
        return Err(Errno::ENOENT.into());
    }
    let file = create_file(k, &location, libc::S_IFLNK | 0o777)?;
    k.fs.volume(file.volume)
        .set_link_target(file.inode, &target)?;
    Ok(0)
}

pub(super) fn readlinkat(k: &mut Kernel, a: Args) -> Reply {
    let location = locate(k, a.int(0), a[1], Last::Kept)?;
    status_of(k, &location)?;
    let target = match location {
        Location::Link(_, target) => Some(target),
        Location::Writable(volume, path) => k.fs.volume(volume).link_target(&path),
        _ => None,
    };
    let target = target.filter(|_| a.int(3) > 0).ok_or(Errno::EINVAL)?;
    let len = target.len().min(a.int(3) as usize);
    k.memory().write(a[2], &target.as_bytes()[..len])?;
    Ok(len as i64)
}

fn last_component(path: &str) -> &str {
    path.rsplit('/').find(|name| !name.is_empty()).unwrap_or("")
}

pub(super) fn unlinkat(k: &mut Kernel, a: Args) -> Reply {
    let name = read_path(k, a[1])?;
    let location = resolve(k, a.int(0), &name, Last::Kept)?;
    writable(k, &location)?;
    let status = status_of(k, &location)?;
    match (a.int(2), last_component(&name)) {
        (libc::AT_REMOVEDIR, ".") => return Err(Errno::EINVAL.into()),
        (libc::AT_REMOVEDIR, "..") => return Err(Errno::ENOTEMPTY.into()),
        (libc::AT_REMOVEDIR, _) if FileSystem::is_mount_point(&location) => {
            return Err(Errno::EBUSY.into());
        }
        _ => {}
    }
    let (disk, path) = prepare_change(k, &location)?;
    match a.int(2) {
        0 => at_once(disk.remove(path))?,
        libc::AT_REMOVEDIR => disk.rmdir(path)?,
        _ => return Err(Errno::EINVAL.into()),
    }
    report_unlinked(k, status);
    entry_changed(k, &location, status, libc::IN_DELETE)?;
    Ok(0)
}

/// The two paths of `renameat2` or `linkat`, which are on the same writable file system.
struct TwoPaths {
    /// The paths as the program wrote them.
    texts: [String; 2],
    from: Location,
    to: Location,
    /// The metadata of `from`.
    source: Status,
}

fn two_paths(k: &mut Kernel, a: Args, last: Last) -> Reply<TwoPaths> {
    let texts = [read_path(k, a[1])?, read_path(k, a[3])?];
    let from = resolve(k, a.int(0), &texts[0], last)?;
    let to = resolve(k, a.int(2), &texts[1], Last::Kept)?;
    let volume = |location: &Location| match location {
        Location::Writable(volume, _) => Some(*volume),
        _ => None,
    };
    if volume(&from) != volume(&to) {
        return Err(Errno::EXDEV.into());
    }
    writable(k, &from)?;
    let source = status_of(k, &from)?;
    Ok(TwoPaths {
        texts,
        from,
        to,
        source,
    })
}

pub(super) fn renameat2(k: &mut Kernel, a: Args) -> Reply {
    let TwoPaths {
        texts,
        from,
        to,
        source,
    } = two_paths(k, a, Last::Kept)?;
    if (texts.iter()).any(|path| matches!(last_component(path), "." | ".."))
        || [&from, &to].into_iter().any(FileSystem::is_mount_point)
    {
        return Err(Errno::EBUSY.into());
    }
    if texts[1].ends_with('/') && !source.is_dir() {
        return Err(Errno::ENOTDIR.into());
    }
    let ((disk, old), (_, new)) = (prepare_change(k, &from)?, writable(k, &to)?);
    let replaced = status_of(k, &to).ok();
    match (a[4] as u32, replaced) {
        (libc::RENAME_NOREPLACE, Some(_)) => return Err(Errno::EEXIST.into()),
        // Both are names of the same file.
        (0, Some(target)) if target.inode == source.inode => return Ok(0),
        (0 | libc::RENAME_NOREPLACE, _) => at_once(disk.rename(old, new))?,
        _ => return Err(Errno::EINVAL.into()),
    }
    entry_changed(k, &from, source, libc::IN_MOVED_FROM)?;
    entry_changed(k, &to, source, libc::IN_MOVED_TO)?;
    k.fs.notifier.report(source.id(), libc::IN_MOVE_SELF, "");
    replaced
        .into_iter()
        .for_each(|status| report_unlinked(k, status));
    Ok(0)
}

pub(super) fn linkat(k: &mut Kernel, a: Args) -> Reply {
    let paths = two_paths(k, a, Last::kept_if(a.int(4) & libc::AT_SYMLINK_FOLLOW == 0))?;
    if paths.texts[1].ends_with('/') {
        return Err(Errno::ENOENT.into());
    }
    let ((disk, old), (_, new)) = (prepare_change(k, &paths.from)?, writable(k, &paths.to)?);
    disk.hard_link(old, new)?;
    k.fs.notifier.report(paths.source.id(), libc::IN_ATTRIB, "");
    entry_changed(k, &paths.to, paths.source, libc::IN_CREATE)?;
    Ok(0)
}

pub(super) fn chdir(k: &mut Kernel, a: Args) -> Reply {
    let location = locate(k, libc::AT_FDCWD, a[0], Last::Followed)?;
    k.own_process().working_dir = open_dir(k, &location)?;
    Ok(0)
}

pub(super) fn fchdir(k: &mut Kernel, a: Args) -> Reply {
    k.own_process().working_dir = directory(k, a.int(0))?;
    Ok(0)
}

pub(super) fn getcwd(k: &mut Kernel, a: Args) -> Reply {
    let path = k.own_process().working_dir.path()? + "\0";
    if path.len() as u64 > a[1] {
        return Err(Errno::ERANGE.into());
    }
    k.memory().write(a[0], path.as_bytes())?;
    Ok(path.len() as i64)
}

/// Reads directory entries. The descriptor's offset is the index of the next one.
pub(super) fn getdents64(k: &mut Kernel, a: Args) -> Reply {
    let open = k.file(a.int(0))?;
    let is_listed = open.offset > 0
        && matches!(&open.object, Object::Directory(_, entries) if !entries.is_empty());
    let listed = (!is_listed)
        .then(|| list(k, a.int(0)))
        .transpose()
        .map_err(host_error)?;
    let open = k.file(a.int(0))?;
    let Object::Directory(_, entries) = &mut open.object else {
        return Err(Errno::ENOTDIR.into());
    };
    if let Some(listed) = listed {
        *entries = listed;
    }
    let mut bytes = Vec::new();
    for entry in entries.iter().skip(open.offset as usize) {
        let (start, len) = (bytes.len(), (20 + entry.name.len()).next_multiple_of(8));
        match start + len > a[2] as u32 as usize {
            true if start == 0 => return Err(Errno::EINVAL.into()),
            true => break,
            false => open.offset += 1,
        }
        bytes.extend(
            [entry.status.inode, open.offset]
                .map(u64::to_le_bytes)
                .as_flattened(),
        );
        bytes.extend((len as u16).to_le_bytes());
        bytes.push((entry.status.mode >> 12) as u8);
        bytes.extend(entry.name.as_bytes());
        bytes.resize(start + len, 0);
    }
    k.memory().write(a[1], &bytes)?;
    Ok(bytes.len() as i64)
}
