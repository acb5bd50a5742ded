//! Opening files, directories, devices and named pipes.

use super::{
    files::{self, at_once, open_data, open_for_writing, resize},
    names::{create_file, initialize},
    notify::report_change,
    paths::{
        Last, host_error, locate, named_path, open_dir, open_file, read_path, resolve, status_of,
        wait_for,
    },
    proc_files::{self, ProcEntry},
};
use crate::layout::{SDK_LIBRARY, is_sdk_library};
use crate::linux::{
    abi::{Dir, Mode, OpenFlags, Text},
    fs::{Location, READ, WRITE},
    kernel::{Kernel, OnSignal, Reply, Wait, unavailable},
    objects::{DataFile, FileId, Object, ReadOnlyFile, Status, Storage},
};
use crate::program::ProcessEvent;
use nix::errno::Errno;
use squall_env::{Disk, OpenMode};
use squall_machine::Volume;

/// The flag that Linux sets on every file that is opened by its name.
const O_LARGEFILE: i32 = 0o100_000;

/// Returns the kinds of access that opening a file with `flags` needs.
fn needed_access(flags: i32) -> u32 {
    match flags & libc::O_ACCMODE {
        _ if flags & libc::O_PATH != 0 => 0,
        libc::O_RDONLY if flags & libc::O_TRUNC == 0 => READ,
        libc::O_WRONLY => WRITE,
        _ => READ | WRITE,
    }
}

/// Opens an end of a named pipe. Unless `flags` has `O_NONBLOCK`, this waits for the other end.
fn open_named_pipe(k: &mut Kernel, file: DataFile, flags: i32) -> Reply<Object> {
    let (mode, edges) = (flags & libc::O_ACCMODE, k.new_edges());
    let pipe = k.call().pipe.take().unwrap_or_else(|| {
        k.wakeups.note_change();
        k.fs.named_pipes.open(file, mode, &edges)
    });
    match (pipe.has_had_partner(), flags & libc::O_NONBLOCK != 0) {
        (false, true) if mode == libc::O_WRONLY => Err(Errno::ENXIO.into()),
        (false, false) => {
            k.call().pipe = Some(pipe);
            Err(Wait::io(None, OnSignal::Restart).into())
        }
        _ => Ok(Object::Pipe(pipe)),
    }
}

/// Opens the object of a descriptor again.
fn reopen(k: &mut Kernel, id: FileId, flags: i32) -> Reply<Object> {
    Ok(match &k.files.get(id).object {
        Object::DataFile(file) => Object::DataFile(file.reopen()?),
        Object::ReadOnlyFile(open) => Object::ReadOnlyFile(open.duplicate().map_err(host_error)?),
        Object::Device(device) => Object::Device(*device),
        Object::Output(stream) => Object::Output(*stream),
        Object::Pipe(pipe) => Object::Pipe(pipe.reopen(flags & libc::O_ACCMODE)),
        _ => return Err(Errno::ENXIO.into()),
    })
}

/// Opens a file that is not a directory, without a change to its contents.
fn open_as_it_is(k: &mut Kernel, path: &str, status: Status) -> Reply<Object> {
    let bytes = match proc_files::find(k, path) {
        Some(ProcEntry::File(task, generator)) => generator(k, task).map_err(host_error)?,
        Some(ProcEntry::Text(text)) => text.into(),
        Some(_) => return Err(Errno::ELOOP.into()),
        None => {
            if status.volume.is_some() && matches!(status.kind(), libc::S_IFIFO | libc::S_IFLNK) {
                k.fs.adopt(path)?;
            }
            if let Some(object) = k.fs.open_unchanged(path).map_err(host_error)? {
                return Ok(object);
            }
            let (store, inner) = k.fs.stored_path(path).ok_or(Errno::ENOENT)?;
            return Ok(Object::DataFile(store.file(open_data(
                k.fs.volume(store),
                &inner,
                OpenMode::Existing,
            )?)));
        }
    };
    Ok(Object::ReadOnlyFile(
        ReadOnlyFile::generated(&bytes, status).map_err(host_error)?,
    ))
}

/// Like [`open_for_writing`], for a file that may be on another node's disk.
fn open_in_place(k: &mut Kernel, path: &str) -> Reply<DataFile> {
    let (storage, _) = k.fs.writable(path)?;
    Ok(storage.file(open_for_writing(k, path)?))
}

/// Handles `truncate`. A file on another node's disk must be opened in its place.
pub(super) fn truncate(k: &mut Kernel, path: Text, len: i64) -> Reply {
    let location = locate(k, libc::AT_FDCWD, path, Last::Followed);
    let is_remote =
        |it: &Location| matches!(k.fs.writable(&it.path()), Ok((Storage::Remote(_), _)));
    let (Some(location), Ok(len)) = (location.ok().filter(is_remote), u64::try_from(len)) else {
        return files::truncate(k, path, len);
    };
    let status = status_of(k, &location)?;
    let Object::DataFile(file) = open_existing(k, &location, status, libc::O_WRONLY)? else {
        return Err(Errno::EINVAL.into());
    };
    wait_for(k, file.volume)?;
    resize(k, &file, len)?;
    Ok(0)
}

/// Opens the existing file at `location`, whose metadata is `status`.
pub(super) fn open_existing(
    k: &mut Kernel,
    location: &Location,
    status: Status,
    flags: i32,
) -> Reply<Object> {
    let has = |flag: i32| flags & flag == flag;
    let (wanted, user, path) = (
        needed_access(flags),
        k.credentials(),
        named_path(k, location)?,
    );
    let (writes, id) = (wanted & WRITE != 0, open_file(k, location)?);
    let is_in_source =
        id.is_some_and(|id| matches!(k.files.get(id).object, Object::ReadOnlyFile(_)));
    let errno = match (status.kind(), id) {
        _ if has(libc::O_CREAT | libc::O_EXCL) => Errno::EEXIST,
        _ if has(libc::O_TMPFILE) => {
            super::refusals::unnamed_file(k, &location.path(), status.volume, flags);
            // Libraries create their scratch files with both flags, and always have a fallback.
            let option = if has(libc::O_EXCL) {
                "O_TMPFILE|O_EXCL"
            } else {
                "O_TMPFILE"
            };
            return Err(unavailable(Errno::EOPNOTSUPP, option));
        }
        (libc::S_IFDIR, _) if writes || has(libc::O_CREAT) => Errno::EISDIR,
        (libc::S_IFDIR, _) => {
            return Ok(Object::Directory(
                open_dir(k, location, wanted)?,
                Vec::new(),
            ));
        }
        _ if has(libc::O_DIRECTORY) => Errno::ENOTDIR,
        (_, Some(id)) if !(writes && is_in_source) => return reopen(k, id, flags),
        _ if proc_files::thread_name(k, &path).is_some() => return open_as_it_is(k, &path, status),
        (libc::S_IFREG, _) if writes && k.fs.writable(&path).is_err() => Errno::EROFS,
        (libc::S_IFLNK, _) if !has(libc::O_PATH) => Errno::ELOOP,
        (libc::S_IFSOCK, _) if !has(libc::O_PATH) => Errno::ENXIO,
        _ if status.permit(&user, wanted).is_err() => Errno::EACCES,
        (libc::S_IFREG, _) if writes => return open_in_place(k, &path).map(Object::DataFile),
        (kind, _) => {
            return match open_as_it_is(k, &path, status)? {
                Object::DataFile(file) if kind == libc::S_IFIFO && wanted != 0 => {
                    open_named_pipe(k, file, flags)
                }
                object => Ok(object),
            };
        }
    };
    Err(errno.into())
}

fn open_object(k: &mut Kernel, location: &Location, flags: i32, mode: u32) -> Reply<Object> {
    let status = match status_of(k, location) {
        Err(Errno::ENOENT) if flags & libc::O_CREAT != 0 => {
            let mode = libc::S_IFREG | mode & 0o7777;
            return Ok(Object::DataFile(create_file(k, location, mode)?));
        }
        status => status?,
    };
    let object = open_existing(k, location, status, flags)?;
    if let Object::DataFile(file) = &object
        && flags & libc::O_TRUNC != 0
    {
        wait_for(k, file.volume)?;
        resize(k, file, 0)?;
        report_change(k, location, libc::IN_MODIFY);
    }
    Ok(object)
}

pub(super) fn openat(k: &mut Kernel, dir: Dir, path: Text, flags: OpenFlags, mode: Mode) -> Reply {
    const ONLY_FOR_OPENING: i32 = libc::O_CREAT | libc::O_EXCL | libc::O_TRUNC | libc::O_NOCTTY;
    const FOR_PATHS: i32 = libc::O_PATH | libc::O_DIRECTORY | libc::O_NOFOLLOW | libc::O_CLOEXEC;
    let path = read_path(k, path)?;
    let flags = match flags.0 & libc::O_PATH {
        0 => flags.0 | O_LARGEFILE,
        _ => flags.0 & FOR_PATHS,
    };
    let has = |flag: i32| flags & flag == flag;
    k.fds().lowest_free(0)?;
    let is_kept = has(libc::O_NOFOLLOW) || has(libc::O_CREAT | libc::O_EXCL);
    let last = if has(libc::O_CREAT) && (!is_kept || path.ends_with('/')) {
        Last::FollowedToCreate
    } else {
        Last::kept_if(is_kept)
    };
    // A copy of the vendor's library on a writable file system is replaced too.
    let location = if is_sdk_library(&path) && flags & (libc::O_ACCMODE | libc::O_CREAT) == 0 {
        Location::Path(format!("/usr/lib/{SDK_LIBRARY}"))
    } else {
        resolve(k, dir.0, &path, last)?
    };
    // The name of a pipe may be removed while this call waits for the other end.
    let object = match k.call().pipe.take_if(|pipe| pipe.has_had_partner()) {
        Some(pipe) => Object::Pipe(pipe),
        None => open_object(k, &location, flags, mode.0)?,
    };
    if let (Object::ReadOnlyFile(opened), pid) = (&object, k.pid())
        && let Some(observer) = &mut k.output.observer
    {
        observer(pid, ProcessEvent::Opened(&opened.file));
    }
    let given = path;
    let path = match open_file(k, &location)? {
        Some(id) => k.files.get(id).path.clone(),
        None => Some(location.path()),
    };
    if let Some(path) = &path {
        k.own_process().edge_names.note_open(path);
    }
    let fd = k.open(object, flags & !ONLY_FOR_OPENING)?;
    let open = k.file(fd)?;
    (open.path, open.given_path) = (path, given);
    Ok(fd.into())
}

pub(super) fn creat(k: &mut Kernel, path: Text, mode: Mode) -> Reply {
    let flags = OpenFlags(libc::O_CREAT | libc::O_WRONLY | libc::O_TRUNC);
    openat(k, Dir(libc::AT_FDCWD), path, flags, mode)
}

/// Creates a file in memory that has no name. It cannot be sealed.
pub(super) fn memfd_create(k: &mut Kernel, name: Text, flags: u32) -> Reply {
    let name = read_path(k, name)?;
    if flags & !(libc::MFD_CLOEXEC | libc::MFD_ALLOW_SEALING) != 0 {
        return Err(Errno::EINVAL.into());
    }
    // No path leads to the root of the file system in memory.
    let (memory, path) = (k.fs.volume(Volume::Memory).clone(), "unnamed");
    let file: DataFile = open_data(&memory, path, OpenMode::New)?;
    initialize(k, file.status()?, None, libc::S_IFREG | 0o777)?;
    at_once(memory.remove(path))?;
    let closes_on_exec = if flags & libc::MFD_CLOEXEC != 0 {
        libc::O_CLOEXEC
    } else {
        0
    };
    let fd = k.open(
        Object::DataFile(file),
        libc::O_RDWR | O_LARGEFILE | closes_on_exec,
    )?;
    k.file(fd)?.path = Some(format!("/memfd:{name} (deleted)"));
    Ok(fd.into())
}
