//! Mappings of files, and the memory calls whose effect could depend on the host.

use super::files::{await_sync, collect_stores, start_sync};
use super::paths::reject_if_shared;
use crate::linux::{
    abi::{Flags, MapFlags, Protection, Ptr, Symbolic},
    end::End,
    fs::{Location, SDK_FILE},
    kernel::{Kernel, Reply, unavailable, unsupported},
    objects::{DataFile, Device, Object, Status},
    sys::pages::PAGE,
    tracee::Backing,
};
use nix::errno::Errno;

/// The length in bytes up to which a mapped file is searched for stores whenever its times are read.
const QUICK_SEARCH_MAX: u64 = 1 << 20;

/// Brings the mirrors of mapped files up to date with the program's mappings.
fn update_mappings(k: &mut Kernel) -> Result<(), End> {
    if k.mappings().is_empty() {
        return Ok(());
    }
    let regions = k.all_regions()?;
    let updated = k.mappings().update(&regions, k.clock.wall());
    updated.map_err(End::of_mapping)
}

/// Makes the times of a file reflect stores to its mappings, unless it is large and still mapped.
/// Returns false if `status` is certain to be current.
pub(super) fn update_times(k: &mut Kernel, status: Status) -> Result<bool, End> {
    if status.volume.is_none() || !k.mappings().may_have_stores(status.inode) {
        return Ok(false);
    }
    if status.len <= QUICK_SEARCH_MAX {
        collect_stores(k, status.inode, DataFile::ALL)?
    } else {
        update_mappings(k)?
    }
    Ok(true)
}

pub(super) fn mmap(
    k: &mut Kernel,
    start: Ptr,
    len: u64,
    access: Protection,
    flags: MapFlags,
    fd: i32,
    offset: u64,
) -> Reply {
    if flags.has(libc::MAP_HUGETLB) {
        return Err(unavailable(Errno::ENOMEM, "MAP_HUGETLB"));
    }
    // The limit on locked memory belongs to the host.
    let args = |added: i32| {
        let flags = (flags.0 & !libc::MAP_LOCKED | added) as u32;
        [start.0, len, access.0 as u64, flags.into(), 0, offset]
    };
    if flags.has(libc::MAP_ANONYMOUS) {
        let (tracee, thread) = k.traced();
        return Ok(tracee.map_anonymous(thread, args(0))?);
    }
    if !offset.is_multiple_of(PAGE) {
        return Err(Errno::EINVAL.into());
    }
    if matches!(k.usable_file(fd)?.object, Object::DataFile(_)) && flags.has(libc::MAP_SHARED) {
        reject_if_shared(k, &Location::Descriptor(fd), "shared mappings")?;
        k.own_process().sites.shares_memory = true;
    }
    let (tracee, id) = (k.tracee().clone(), k.file_id(fd)?);
    let sites = k.own_process().sites.breakpoints.clone();
    let (open, thread) = (k.files.get(id), &mut k.threads[k.current].traced);
    let (address, inode) = match &open.object {
        _ if !open.is_readable() => return Err(Errno::EACCES.into()),
        Object::ReadOnlyFile(file) => {
            let address = tracee.map_file(
                thread,
                &file.file,
                Backing::HostFile(offset),
                false,
                args(0),
            )?;
            if address >= 0 && access.has(libc::PROT_EXEC) && !flags.has(libc::MAP_SHARED) {
                if let Some(path) = &open.path {
                    k.fs.log_code(&k.process, path, &open.given_path);
                }
                thread.trap_random(&file.file, offset, address as u64, len)?;
                thread.trap_panics(&file.file, offset, address as u64, len)?;
                let is_site = |at| sites.owns(at);
                let (file, code) = ((&file.file, false), address as u64..address as u64 + len);
                (tracee.line_probes()).add(thread, file, offset, code, &is_site)?;
                k.own_process().sites.is_complete = false;
            }
            return Ok(address);
        }
        // Stores would not be reported as messages.
        Object::DataFile(_) if open.is_writable() && open.path.as_deref() == Some(SDK_FILE) => {
            return Err(Errno::ENODEV.into());
        }
        Object::DataFile(file) => {
            let mut mappings = k.mappings.lock().expect("this mutex is never poisoned");
            let mirror = mappings
                .mirror(file, k.clock.wall())
                .map_err(End::failed("map a file"))?;
            let address =
                tracee.map_file(thread, mirror, Backing::Shared, open.is_writable(), args(0))?;
            (address, file.inode)
        }
        Object::Device(Device::Zero) => {
            return Ok(tracee.map_anonymous(thread, args(libc::MAP_ANONYMOUS))?);
        }
        _ => return Err(Errno::ENODEV.into()),
    };
    let can_store = address >= 0 && access.has(libc::PROT_WRITE) && flags.has(libc::MAP_SHARED);
    if k.mappings().note_mapping(inode, can_store) {
        update_mappings(k)?;
    }
    Ok(address)
}

/// Makes memory writable, which may be a shared mapping of a file.
pub(super) fn mprotect(k: &mut Kernel, start: Ptr, len: u64, access: Protection) -> Reply {
    let (result, range) = (k.forward()?, start.0..start.0.saturating_add(len));
    if range.is_empty() || !access.has(libc::PROT_WRITE) || k.mappings().is_empty() {
        return Ok(result);
    }
    // Listing all mappings is slow, and a JVM makes this call whenever one of its heaps grows.
    let regions = k.memory().regions_in(range);
    let regions = regions.map_err(End::failed("list mappings"))?;
    if regions.iter().any(|it| it.permissions.ends_with('s')) {
        update_mappings(k)?;
    }
    Ok(result)
}

pub(super) fn madvise(k: &mut Kernel, start: Ptr, len: u64, advice: i32) -> Reply {
    match advice {
        _ if !start.0.is_multiple_of(PAGE) => Err(Errno::EINVAL.into()),
        // The kernel discards freed pages whenever it likes, so discard them now.
        libc::MADV_DONTNEED | libc::MADV_FREE => {
            let advice = libc::MADV_DONTNEED as u64;
            k.execute(libc::SYS_madvise, [start.0, len, advice, 0, 0, 0])
        }
        libc::MADV_DONTFORK | libc::MADV_DOFORK | libc::MADV_WIPEONFORK | libc::MADV_KEEPONFORK => {
            k.forward()
        }
        // These change only speed or core dumps.
        libc::MADV_NORMAL..=libc::MADV_WILLNEED | libc::MADV_MERGEABLE..=libc::MADV_PAGEOUT => {
            Ok(0)
        }
        libc::MADV_REMOVE => Err(unsupported("holes in mapped files")),
        _ => Err(unavailable(Errno::EINVAL, advice)),
    }
}

/// Syncs the pages of files that the range maps. Without `MS_SYNC`, only their times are updated.
pub(super) fn msync(k: &mut Kernel, start: Ptr, len: u64, flags: Flags) -> Reply {
    if !k.call().has_waited {
        // The kernel checks the arguments. Syncing a mirror does nothing.
        let result = k.forward()?;
        if result != 0 || len == 0 {
            return Ok(result);
        }
        let (end, mappings) = (start.0.saturating_add(len), k.mappings());
        let regions = k.memory().regions_in(start.0..end);
        let mut regions = regions.map_err(End::failed("list mappings"))?;
        regions.retain(|region| region.permissions.ends_with('s'));
        let ranges = Vec::from_iter(regions.iter().filter_map(|region| {
            let offset = |address: u64| {
                address.clamp(region.start, region.end) - region.start + region.offset
            };
            Some((
                mappings.file_of(region)?.clone(),
                offset(start.0)..offset(end),
            ))
        }));
        drop(mappings);
        if flags.has(libc::MS_SYNC) {
            start_sync(k, ranges)?;
        } else {
            for (file, bytes) in ranges {
                collect_stores(k, file.inode, bytes)?;
            }
        }
    }
    await_sync(k)
}
