//! Reads and resolves the path arguments of system calls.

use crate::linux::{
    fs::Location,
    kernel::{Kernel, Reply, unsupported},
    objects::{Directory, Object, Status},
};
use nix::errno::Errno;

pub(super) fn read_path(k: &Kernel, address: u64) -> Reply<String> {
    path_text(k.memory().read_string(address, libc::PATH_MAX as usize)?)
}

pub(super) fn path_text(bytes: Vec<u8>) -> Reply<String> {
    String::from_utf8(bytes).map_err(|_| unsupported("file names that are not UTF-8"))
}

/// Returns the directory of `fd`, which may be `AT_FDCWD`.
pub(super) fn directory(k: &mut Kernel, fd: i32) -> Result<Directory, Errno> {
    if fd == libc::AT_FDCWD {
        return Ok(k.fs.working_dir.clone());
    }
    match &k.files.get(fd)?.object {
        Object::Directory(dir, _) => Ok(dir.clone()),
        _ => Err(Errno::ENOTDIR),
    }
}

pub(super) fn resolve(k: &mut Kernel, fd: i32, path: &str) -> Result<Location, Errno> {
    let start = directory(
        k,
        if path.starts_with('/') {
            libc::AT_FDCWD
        } else {
            fd
        },
    )?;
    k.fs.resolve(&start, path)
}

/// Resolves the path at `address` from the directory `fd`.
pub(super) fn locate(k: &mut Kernel, fd: i32, address: u64) -> Reply<Location> {
    let path = read_path(k, address)?;
    Ok(resolve(k, fd, &path)?)
}

/// Returns the path of `location` on the node's disk. Everything else is read-only.
pub(super) fn writable(location: &Location) -> Result<&str, Errno> {
    match location {
        Location::Data(path) => Ok(path),
        Location::Outside(_) => Err(Errno::EROFS),
    }
}

pub(super) fn status_of_descriptor(k: &mut Kernel, fd: i32) -> Result<Status, Errno> {
    let id = k.files.id(fd)?;
    k.files.get(fd)?.status(id)
}

/// Returns the metadata for a directory, a path and the flags of an `*at` call.
pub(super) fn status_at(k: &mut Kernel, fd: i32, address: u64, flags: i32) -> Reply<Status> {
    let path = read_path(k, address)?;
    if !path.is_empty() || flags & libc::AT_EMPTY_PATH == 0 {
        let location = resolve(k, fd, &path)?;
        return Ok(k.fs.status(&location)?);
    }
    Ok(match fd {
        libc::AT_FDCWD => k.fs.working_dir.status()?,
        _ => status_of_descriptor(k, fd)?,
    })
}
