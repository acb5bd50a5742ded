//! Mappings of files, and the memory calls whose effect could depend on the host.

use super::files::{await_sync, start_sync};
use crate::linux::{
    end::End,
    kernel::{Args, Kernel, Reply, unsupported},
    objects::{DataFile, Device, Object},
    sys::pages::PAGE,
};
use nix::errno::Errno;

/// Brings the mirrors of mapped files up to date with the program's mappings.
fn update_mappings(k: &mut Kernel) -> Result<(), End> {
    if k.mappings().is_empty() {
        return Ok(());
    }
    let regions = k.all_regions()?;
    k.mappings().update(&regions).map_err(End::of_mapping)
}

pub(super) fn mmap(k: &mut Kernel, a: Args) -> Reply {
    if a.int(3) & libc::MAP_HUGETLB != 0 {
        return Err(Errno::ENOMEM.into());
    }
    // The limit on locked memory belongs to the host.
    let mut args = a.0;
    args[3] &= !(libc::MAP_LOCKED as u64);
    if a.int(3) & libc::MAP_ANONYMOUS != 0 {
        return k.execute(libc::SYS_mmap, args);
    }
    let (tracee, id) = (k.tracee().clone(), k.file_id(a.int(4))?);
    let (open, thread) = (k.files.get(id), &mut k.threads[k.current].traced);
    let address = match &open.object {
        _ if !open.is_readable() => return Err(Errno::EACCES.into()),
        Object::ReadOnlyFile(file) => {
            return Ok(tracee.map_file(thread, &file.file, false, args)?);
        }
        Object::DataFile(file) => {
            let mut mappings = k.mappings.lock().expect("this mutex is never poisoned");
            let mirror = mappings.mirror(file).map_err(End::lost)?;
            tracee.map_file(thread, mirror, open.is_writable(), args)?
        }
        Object::Device(Device::Zero) => {
            args[3] |= libc::MAP_ANONYMOUS as u64;
            return k.execute(libc::SYS_mmap, args);
        }
        _ => return Err(Errno::ENODEV.into()),
    };
    update_mappings(k)?;
    Ok(address)
}

/// Makes memory writable, which may be a shared mapping of a file.
pub(super) fn mprotect(k: &mut Kernel, a: Args) -> Reply {
    let result = k.execute(libc::SYS_mprotect, a.0)?;
    update_mappings(k)?;
    Ok(result)
}

pub(super) fn madvise(k: &mut Kernel, a: Args) -> Reply {
    match a.int(2) {
        _ if !a[0].is_multiple_of(PAGE) => Err(Errno::EINVAL.into()),
        // The kernel discards freed pages whenever it likes, so discard them now.
        libc::MADV_DONTNEED | libc::MADV_FREE => {
            k.execute(libc::SYS_madvise, a.insert(2, libc::MADV_DONTNEED).0)
        }
        libc::MADV_DONTFORK | libc::MADV_DOFORK | libc::MADV_WIPEONFORK | libc::MADV_KEEPONFORK => {
            k.execute(libc::SYS_madvise, a.0)
        }
        // These change only speed or core dumps.
        libc::MADV_NORMAL..=libc::MADV_WILLNEED | libc::MADV_MERGEABLE..=libc::MADV_PAGEOUT => {
            Ok(0)
        }
        libc::MADV_REMOVE => Err(unsupported("holes in mapped files")),
        _ => Err(Errno::EINVAL.into()),
    }
}

/// Syncs the whole of the file that the range maps.
pub(super) fn msync(k: &mut Kernel, a: Args) -> Reply {
    if !k.call().has_waited {
        // The kernel checks the arguments. Syncing a mirror does nothing.
        let result = k.execute(libc::SYS_msync, a.0)?;
        if result != 0 || a.int(2) & libc::MS_SYNC == 0 {
            return Ok(result);
        }
        let (mut regions, mappings) = (k.memory().regions().map_err(End::lost)?, k.mappings());
        regions.retain(|region| region.start < a[0] + a[1] && a[0] < region.end);
        regions.retain(|region| region.permissions.ends_with('s'));
        let mut files: Vec<DataFile> = regions
            .iter()
            .filter_map(|region| mappings.file_of(region).cloned())
            .collect();
        drop(mappings);
        files.dedup_by_key(|file| file.inode);
        start_sync(k, files)?;
    }
    await_sync(k)
}
