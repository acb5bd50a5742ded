//! The contents of writable files: writing, resizing and syncing them.

use super::{
    notify::{report_change, report_descriptor},
    paths::{Last, host_error, locate, status_of, wait_for},
};
use crate::linux::{
    abi::{Flags, Text, Whence},
    end::End,
    fs::WRITE,
    kernel::{Kernel, OnSignal, Reply, Stop, Wait, unavailable, unsupported},
    objects::{DataFile, Directory, Object},
    tracee::Buffers,
};
use futures_util::FutureExt;
use nix::errno::Errno;
use squall_env::{Disk, File, OpenMode};
use squall_history::calls::{FileCall, NodeCall};
use squall_machine::{SimDisk, Volume};
use std::{
    io,
    ops::Range,
    sync::Arc,
    task::{Context, Poll},
};

/// The maximum length of a file in bytes, including trailing zeros, which take no memory.
const LEN_MAX: u64 = 1 << 40;

/// Returns the result of an operation on the simulated disk. Only syncs take time there.
pub(super) fn at_once<T>(operation: impl Future<Output = io::Result<T>>) -> io::Result<T> {
    operation
        .now_or_never()
        .expect("this disk operation must not wait")
}

pub(super) fn open_data(disk: &SimDisk, path: &str, mode: OpenMode) -> io::Result<DataFile> {
    let file = at_once(disk.open(path, mode))?;
    let status = file.status()?;
    Ok(DataFile {
        inode: status.id,
        volume: status.volume,
        file: Arc::new(file),
    })
}

/// Opens the regular file at `path` for writing. Its contents are copied from its source first, and
/// open files that read them there switch to the copy.
pub(super) fn open_for_writing(k: &mut Kernel, path: &str) -> Reply<DataFile> {
    let (store, inner) = k.fs.writable(path)?;
    let is_new = k.fs.copy_up(path).map_err(host_error)?;
    let file = open_data(k.fs.volume(store), &inner, OpenMode::Existing)?;
    if is_new {
        for reader in k.files.readers_of(file.status()?.id()) {
            *reader = Object::DataFile(file.reopen()?);
        }
    }
    Ok(file)
}

fn mark_modified(k: &Kernel, file: &DataFile) -> Result<(), Errno> {
    k.fs.store(file.status()?.modified_at(k.clock.wall()))
}

/// Passes the stores to the pages that hold `bytes` of a file to the disk.
pub(super) fn collect_stores(k: &Kernel, inode: u64, bytes: Range<u64>) -> Result<(), End> {
    let collected = k.mappings().write_back(inode, bytes, k.clock.wall());
    collected.map_err(End::of_mapping)
}

pub(super) fn read_data(k: &Kernel, file: &DataFile, offset: u64, len: usize) -> Reply<Vec<u8>> {
    let mappings = k.mappings();
    if !mappings.is_mapped(file.inode) {
        return Ok(file.file.read_unmapped(offset, len)?);
    }
    let mut bytes = at_once(file.file.read_at(offset, len))?;
    mappings
        .after_read(file.inode, offset, &mut bytes)
        .map_err(End::failed("read a mapped file"))?;
    Ok(bytes)
}

/// Returns the bytes of a write at `offset`.
pub(super) fn gather_data(k: &Kernel, offset: u64, buffers: &Buffers) -> Reply<Vec<u8>> {
    if offset.saturating_add(buffers.len() as u64) > DataFile::DATA_MAX {
        return Err(unsupported("files with more than 1 GiB of data"));
    }
    Ok(k.memory().gather(buffers, buffers.len())?)
}

/// Writes as much of `bytes` as fits on the disk, and returns the number of bytes.
pub(super) fn write_data(k: &Kernel, file: &DataFile, offset: u64, bytes: &[u8]) -> Reply<usize> {
    let len = file.file.write_some(offset, bytes)?;
    k.mappings()
        .after_write(file.inode, offset, &bytes[..len])
        .map_err(End::failed("write a mapped file"))?;
    mark_modified(k, file)?;
    Ok(len)
}

pub(super) fn resize(k: &mut Kernel, file: &DataFile, len: u64) -> Reply {
    if len > LEN_MAX {
        return Err(Errno::EFBIG.into());
    }
    k.announce_file(FileCall::Truncate, file)?;
    // A power loss can undo a truncation, and bring back the stores beyond it.
    collect_stores(k, file.inode, len..u64::MAX)?;
    file.file.resize_sparse(len, false)?;
    after_resize(k, file, len)
}

fn after_resize(k: &Kernel, file: &DataFile, len: u64) -> Reply {
    k.mappings()
        .after_resize(file.inode, len)
        .map_err(End::failed("resize a mapped file"))?;
    mark_modified(k, file)?;
    Ok(0)
}

/// Makes the current call sync `ranges` of files as `fdatasync` does, including stores to their
/// mappings.
pub(super) fn start_sync(k: &mut Kernel, ranges: Vec<(DataFile, Range<u64>)>) -> Reply<()> {
    start_sync_of(k, ranges, false)
}

/// Like [`start_sync`]. If `with_attributes` is true, the sync is that of `fsync` or `O_SYNC`.
pub(super) fn start_sync_of(
    k: &mut Kernel,
    ranges: Vec<(DataFile, Range<u64>)>,
    with_attributes: bool,
) -> Reply<()> {
    k.announce(|_| {
        ranges
            .iter()
            .find_map(|(it, _)| it.file.call(FileCall::Sync))
    })?;
    for (file, bytes) in &ranges {
        collect_stores(k, file.inode, bytes.clone())?;
    }
    let sync = async move {
        for (file, bytes) in ranges {
            if with_attributes {
                file.file.sync_with_attributes(bytes).await?
            } else {
                file.file.sync_range(bytes).await?
            }
        }
        Ok(())
    };
    k.call().sync = Some(sync.boxed());
    Ok(())
}

/// Waits for the sync of the current call, if it has one.
pub(super) fn await_sync(k: &mut Kernel) -> Reply {
    let edges = k.new_edges();
    let sync = k.call().sync.as_mut();
    match sync.map(|sync| sync.poll_unpin(&mut Context::from_waker(edges.waker()))) {
        Some(Poll::Pending) => Err(Wait::io(None, OnSignal::Defer).into()),
        Some(Poll::Ready(Err(error))) => Err(error.into()),
        Some(Poll::Ready(Ok(()))) | None => Ok(0),
    }
}

/// Handles `fsync` and `fdatasync`.
pub(super) fn fsync(k: &mut Kernel, fd: i32) -> Reply {
    if !k.call().has_waited {
        match &k.usable_file(fd)?.object {
            Object::DataFile(file) => {
                let ranges = vec![(file.clone(), DataFile::ALL)];
                let (number, _) = k.thread().traced.call();
                start_sync_of(k, ranges, number as i64 == libc::SYS_fsync)?;
            }
            Object::Directory(Directory::Writable(dir), _) => {
                let dir = dir.clone();
                k.announce(|_| dir.call(FileCall::Sync))?;
                k.call().sync = Some(async move { dir.sync().await }.boxed());
            }
            Object::ReadOnlyFile(_) | Object::Directory(..) => {}
            _ => return Err(Errno::EINVAL.into()),
        }
    }
    await_sync(k)
}

/// Syncs the node's whole disk. As on Linux, errors are not reported.
pub(super) fn sync(k: &mut Kernel) -> Reply {
    match sync_disk(k) {
        Err(Stop::Failed(_)) => Ok(0),
        result => result,
    }
}

pub(super) fn syncfs(k: &mut Kernel, fd: i32) -> Reply {
    match k.file(fd)?.status(0)?.volume {
        Some(Volume::Disk) => sync_disk(k),
        _ => Ok(0),
    }
}

fn sync_disk(k: &mut Kernel) -> Reply {
    if !k.call().has_waited {
        k.announce(|_| Some(NodeCall::file(FileCall::Sync, &["."])))?;
        k.mappings().write_back_all().map_err(End::of_mapping)?;
        let disk = k.fs.volume(Volume::Disk).clone();
        k.call().sync = Some(async move { disk.sync_all().await }.boxed());
    }
    await_sync(k)
}

/// Handles `fadvise64`, `readahead` and `sync_file_range`. They can start to write a file's data or
/// evict its pages, but make nothing durable.
pub(super) fn advise(k: &mut Kernel, fd: i32, offset: i64, len: i64) -> Reply {
    let (number, [_, _, _, how, ..]) = k.thread().traced.call();
    let starts_writeback = match number as i64 {
        libc::SYS_sync_file_range => how as u32 & libc::SYNC_FILE_RANGE_WRITE != 0,
        libc::SYS_fadvise64 => how as i32 == libc::POSIX_FADV_DONTNEED,
        _ => false,
    };
    let open = k.file(fd)?;
    if !open.is_seekable() {
        return Err(Errno::ESPIPE.into());
    }
    if let Object::DataFile(file) = &open.object
        && starts_writeback
    {
        let file = file.clone();
        collect_stores(k, file.inode, DataFile::ALL)?;
        file.file.start_writeback()?;
        if number as i64 == libc::SYS_fadvise64 && !k.mappings().is_mapped(file.inode) {
            let end = match len {
                0 => u64::MAX,
                _ => (offset as u64).saturating_add(len as u64),
            };
            file.file.evict(offset as u64..end)?;
        }
    }
    Ok(0)
}

pub(super) fn lseek(k: &mut Kernel, fd: i32, distance: i64, whence: Whence) -> Reply {
    let id = k.file_id(fd)?;
    let open = k.usable_file(fd)?;
    match open.object {
        _ if !(libc::SEEK_SET..=libc::SEEK_HOLE).contains(&whence.0) => {
            return Err(Errno::EINVAL.into());
        }
        Object::Socket(_) | Object::Pipe(_) | Object::Output(_) => return Err(Errno::ESPIPE.into()),
        Object::DataFile(_) | Object::ReadOnlyFile(_) | Object::Directory(..) => {}
        _ => return Ok(0),
    }
    let len = open.status(id)?.len as i64;
    let offset = match whence.0 {
        libc::SEEK_SET => Some(distance),
        libc::SEEK_CUR => distance.checked_add(open.offset as i64),
        libc::SEEK_END => distance.checked_add(len),
        // A file system may report a whole file as data.
        libc::SEEK_DATA | libc::SEEK_HOLE if !(0..len).contains(&distance) => {
            return Err(Errno::ENXIO.into());
        }
        libc::SEEK_DATA => Some(distance),
        libc::SEEK_HOLE => Some(len),
        _ => None,
    };
    let offset = offset.filter(|offset| *offset >= 0).ok_or(Errno::EINVAL)?;
    open.offset = offset as u64;
    Ok(offset)
}

fn length_argument(len: i64) -> Result<u64, Errno> {
    u64::try_from(len).map_err(|_| Errno::EINVAL)
}

pub(super) fn ftruncate(k: &mut Kernel, fd: i32, len: i64) -> Reply {
    let (len, open) = (length_argument(len)?, k.usable_file(fd)?);
    let file = match &open.object {
        Object::DataFile(file) if open.is_writable() => file.clone(),
        _ => return Err(Errno::EINVAL.into()),
    };
    k.wait_on(fd);
    wait_for(k, file.volume)?;
    resize(k, &file, len)?;
    report_descriptor(k, fd, libc::IN_MODIFY);
    Ok(0)
}

pub(super) fn truncate(k: &mut Kernel, path: Text, len: i64) -> Reply {
    let (len, location) = (
        length_argument(len)?,
        locate(k, libc::AT_FDCWD, path, Last::Followed)?,
    );
    let status = status_of(k, &location)?;
    match status.kind() {
        libc::S_IFREG => k.fs.writable(&location.path())?,
        libc::S_IFDIR => return Err(Errno::EISDIR.into()),
        _ => return Err(Errno::EINVAL.into()),
    };
    status.permit(&k.credentials(), WRITE)?;
    let file = open_for_writing(k, &location.path())?;
    wait_for(k, file.volume)?;
    resize(k, &file, len)?;
    report_change(k, &location, libc::IN_MODIFY);
    Ok(0)
}

pub(super) fn fallocate(k: &mut Kernel, fd: i32, mode: Flags, offset: i64, len: i64) -> Reply {
    let open = k.usable_file(fd)?;
    let end = length_argument(offset)? + length_argument(len)?;
    let file = match &open.object {
        _ if len == 0 => return Err(Errno::EINVAL.into()),
        _ if !open.is_writable() => return Err(Errno::EBADF.into()),
        Object::DataFile(file) => file.clone(),
        Object::Pipe(_) | Object::Output(_) => return Err(Errno::ESPIPE.into()),
        _ => return Err(Errno::ENODEV.into()),
    };
    // The disk cannot punch holes, or reserve space beyond the end of a file.
    if mode.0 != 0 {
        super::refusals::allocation(k, file.volume, mode.0);
        return Err(unavailable(Errno::EOPNOTSUPP, mode));
    }
    k.wait_on(fd);
    wait_for(k, file.volume)?;
    if end > LEN_MAX {
        return Err(Errno::EFBIG.into());
    }
    k.announce_file(FileCall::Truncate, &file)?;
    file.file.allocate_range(offset as u64..end)?;
    after_resize(k, &file, file.status()?.len)
}
