//! Opening, creating, renaming, removing and listing files and directories.

use super::{
    files::{at_once, open_data, resize},
    paths::{directory, locate, read_path, resolve, writable},
};
use crate::{
    linux::{
        fs::Location,
        kernel::{Args, Kernel, Reply},
        objects::{Object, Status},
    },
    program::OutputStream,
};
use nix::errno::Errno;
use squall_env::{Disk, OpenMode};

/// The flag that Linux sets on every file that is opened by its name.
const O_LARGEFILE: i32 = 0o100_000;

/// Converts two paths to the arguments of `renameat2` and `linkat`.
pub(super) fn both_at(a: Args) -> Args {
    a.at().insert(2, libc::AT_FDCWD).insert(4, 0)
}

/// Sets the permissions and the time of a new file or directory.
fn initialize(k: &Kernel, status: Status, mode: u64) -> Result<(), Errno> {
    k.fs.store(Status {
        mode: status.kind() | mode as u32 & 0o7777 & !k.fs.umask,
        modified: k.clock.wall() as i64,
        ..status
    })
}

/// Creates a file that has no contents, such as a socket file. `mode` includes its type.
pub(super) fn create_special(k: &mut Kernel, location: &Location, mode: u32) -> Reply<Status> {
    if k.fs.status(location).is_ok() {
        return Err(Errno::EEXIST.into());
    }
    let path = writable(location)?;
    k.wait_for_disk()?;
    let file = open_data(k, path, OpenMode::New)?;
    initialize(
        k,
        Status {
            mode,
            ..file.status()?
        },
        mode.into(),
    )?;
    Ok(file.status()?)
}

/// Returns whether the owner of a file on the node's disk may open it with `flags`.
fn may_open(status: Status, flags: i32) -> bool {
    let needed = match flags & libc::O_ACCMODE {
        libc::O_RDONLY => 0o400,
        libc::O_WRONLY => 0o200,
        _ => 0o600,
    };
    status.mode & needed == needed
}

fn open_object(k: &mut Kernel, location: &Location, flags: i32, mode: u64) -> Reply<Object> {
    let has = |flag: i32| flags & flag == flag;
    let writes = flags & libc::O_ACCMODE != libc::O_RDONLY || has(libc::O_TRUNC);
    let status = match k.fs.status(location) {
        Err(Errno::ENOENT) if has(libc::O_CREAT) => {
            let path = writable(location)?;
            k.wait_for_disk()?;
            let file = open_data(k, path, OpenMode::New)?;
            initialize(k, file.status()?, mode)?;
            return Ok(Object::DataFile(file));
        }
        status => status?,
    };
    let errno = match location {
        _ if has(libc::O_CREAT | libc::O_EXCL) => Errno::EEXIST,
        _ if has(libc::O_TMPFILE) => Errno::EOPNOTSUPP,
        _ if status.is_dir() && (writes || has(libc::O_CREAT)) => Errno::EISDIR,
        _ if status.is_dir() => return Ok(Object::Directory(k.fs.open_dir(location)?, Vec::new())),
        _ if has(libc::O_DIRECTORY) => Errno::ENOTDIR,
        Location::Outside(_) if writes && status.mode & libc::S_IFMT != libc::S_IFCHR => {
            Errno::EROFS
        }
        Location::Outside(path) => return Ok(k.fs.outside.open(path, &k.tracee.memory)?),
        _ if status.kind() == libc::S_IFSOCK => Errno::ENXIO,
        Location::Data(_) if !may_open(status, flags) => Errno::EACCES,
        Location::Data(path) => {
            let file = open_data(k, path, OpenMode::Existing)?;
            if has(libc::O_TRUNC) {
                k.wait_for_disk()?;
                resize(k, &file, 0, false)?;
            }
            return Ok(Object::DataFile(file));
        }
    };
    Err(errno.into())
}

pub(super) fn openat(k: &mut Kernel, a: Args) -> Reply {
    const ONLY_FOR_OPENING: i32 = libc::O_CREAT | libc::O_EXCL | libc::O_TRUNC | libc::O_NOCTTY;
    let (path, flags) = (read_path(k, a[1])?, a.int(2));
    k.files.lowest_free(0)?;
    let object = match path.as_str() {
        "/dev/stdout" => Object::Output(OutputStream::Stdout),
        "/dev/stderr" => Object::Output(OutputStream::Stderr),
        _ if path.ends_with('/') && flags & libc::O_CREAT != 0 => return Err(Errno::EISDIR.into()),
        _ => {
            let location = resolve(k, a.int(0), &path)?;
            open_object(k, &location, flags, a[3])?
        }
    };
    Ok(k.files
        .open(object, flags & !ONLY_FOR_OPENING | O_LARGEFILE)?
        .into())
}

pub(super) fn creat(k: &mut Kernel, a: Args) -> Reply {
    openat(
        k,
        a.at()
            .insert(2, libc::O_CREAT | libc::O_WRONLY | libc::O_TRUNC),
    )
}

pub(super) fn mkdirat(k: &mut Kernel, a: Args) -> Reply {
    let location = locate(k, a.int(0), a[1])?;
    if k.fs.status(&location).is_ok() {
        return Err(Errno::EEXIST.into());
    }
    let path = writable(&location)?;
    k.wait_for_disk()?;
    k.fs.disk.mkdir(path)?;
    let status = k.fs.status(&location)?;
    initialize(k, status, a[2])?;
    Ok(0)
}

fn last_component(path: &str) -> &str {
    path.rsplit('/').find(|name| !name.is_empty()).unwrap_or("")
}

pub(super) fn unlinkat(k: &mut Kernel, a: Args) -> Reply {
    let name = read_path(k, a[1])?;
    let location = resolve(k, a.int(0), &name)?;
    let path = writable(&location)?;
    k.fs.status(&location)?;
    match (a.int(2), last_component(&name)) {
        (libc::AT_REMOVEDIR, ".") => return Err(Errno::EINVAL.into()),
        (libc::AT_REMOVEDIR, "..") => return Err(Errno::ENOTEMPTY.into()),
        _ => {}
    }
    k.wait_for_disk()?;
    match a.int(2) {
        0 => at_once(k.fs.disk.remove(path))?,
        libc::AT_REMOVEDIR => k.fs.disk.rmdir(path)?,
        _ => return Err(Errno::EINVAL.into()),
    }
    Ok(0)
}

/// Returns the paths on the node's disk for the two names of `renameat2` or `linkat`. `check`
/// receives the names as the program wrote them, and the metadata of the first.
fn two_paths(
    k: &mut Kernel,
    a: Args,
    check: fn(&str, &str, Status) -> Option<Errno>,
) -> Reply<(String, String)> {
    let (old, new) = (read_path(k, a[1])?, read_path(k, a[3])?);
    match (resolve(k, a.int(0), &old)?, resolve(k, a.int(2), &new)?) {
        (Location::Data(from), Location::Data(to)) => {
            match check(&old, &new, k.fs.disk.status(&from)?.into()) {
                Some(errno) => Err(errno.into()),
                None => Ok((from, to)),
            }
        }
        (Location::Outside(_), Location::Outside(_)) => Err(Errno::EROFS.into()),
        _ => Err(Errno::EXDEV.into()),
    }
}

pub(super) fn renameat2(k: &mut Kernel, a: Args) -> Reply {
    let (from, to) = two_paths(k, a, |old, new, source| {
        match [old, new]
            .iter()
            .any(|path| matches!(last_component(path), "." | ".."))
        {
            true => Some(Errno::EBUSY),
            false => (new.ends_with('/') && !source.is_dir()).then_some(Errno::ENOTDIR),
        }
    })?;
    k.wait_for_disk()?;
    let source = k.fs.disk.status(&from)?;
    match (a[4] as u32, k.fs.disk.status(&to)) {
        (libc::RENAME_NOREPLACE, Ok(_)) => return Err(Errno::EEXIST.into()),
        // Both are names of the same file.
        (0, Ok(target)) if target.id == source.id => {}
        (0 | libc::RENAME_NOREPLACE, _) => at_once(k.fs.disk.rename(&from, &to))?,
        _ => return Err(Errno::EINVAL.into()),
    }
    Ok(0)
}

pub(super) fn linkat(k: &mut Kernel, a: Args) -> Reply {
    let (from, to) = two_paths(k, a, |_, new, _| {
        new.ends_with('/').then_some(Errno::ENOENT)
    })?;
    k.wait_for_disk()?;
    k.fs.disk.hard_link(&from, &to)?;
    Ok(0)
}

pub(super) fn chdir(k: &mut Kernel, a: Args) -> Reply {
    let location = locate(k, libc::AT_FDCWD, a[0])?;
    k.fs.working_dir = k.fs.open_dir(&location)?;
    Ok(0)
}

pub(super) fn fchdir(k: &mut Kernel, a: Args) -> Reply {
    k.fs.working_dir = directory(k, a.int(0))?;
    Ok(0)
}

pub(super) fn getcwd(k: &mut Kernel, a: Args) -> Reply {
    let path = k.fs.working_dir.path()? + "\0";
    if path.len() as u64 > a[1] {
        return Err(Errno::ERANGE.into());
    }
    k.memory().write(a[0], path.as_bytes())?;
    Ok(path.len() as i64)
}

/// Reads directory entries. The descriptor's offset is the index of the next one.
pub(super) fn getdents64(k: &mut Kernel, a: Args) -> Reply {
    let open = k.files.get(a.int(0))?;
    let Object::Directory(dir, entries) = &mut open.object else {
        return Err(Errno::ENOTDIR.into());
    };
    if open.offset == 0 || entries.is_empty() {
        *entries = k.fs.list(dir)?;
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
