//! System V shared memory.

use crate::linux::{
    abi::{Flags, Ptr, Symbolic, pack},
    end::End,
    fs::MEMORY_SIZE,
    kernel::{Kernel, Reply, Segment, unsupported},
    sys::pages::PAGE,
    tracee::{Backing, Region},
};
use nix::errno::Errno;

/// The most segments that a program may have at once.
const SEGMENTS_MAX: usize = 64;

/// Drops the removed segments that are no longer attached. Returns the mappings of all processes.
fn prune(k: &mut Kernel) -> Result<Vec<Region>, End> {
    let regions = k.all_regions()?;
    k.segments.by_id.retain(|_, segment| {
        !segment.is_removed || regions.iter().any(|region| segment.is_attached_at(region))
    });
    Ok(regions)
}

pub(super) fn shmget(k: &mut Kernel, key: i32, len: u64, flags: Flags) -> Reply {
    let (flags, caller) = (flags.0, k.credentials());
    let has = |wanted: i32| flags & wanted == wanted;
    prune(k)?;
    let is_named = key != libc::IPC_PRIVATE;
    let mut segments = k.segments.by_id.iter();
    let errno = match segments.find(|(_, segment)| is_named && segment.key == key) {
        Some(_) if has(libc::IPC_CREAT | libc::IPC_EXCL) => Errno::EEXIST,
        Some((_, segment)) if len > segment.len => Errno::EINVAL,
        Some((_, segment)) if !segment.allows(&caller, flags as u32) => Errno::EACCES,
        Some((id, _)) => return Ok((*id).into()),
        None if is_named && !has(libc::IPC_CREAT) => Errno::ENOENT,
        None if len == 0 => Errno::EINVAL,
        None if len > MEMORY_SIZE || has(libc::SHM_HUGETLB) => Errno::ENOMEM,
        None if k.segments.by_id.len() >= SEGMENTS_MAX => Errno::ENOSPC,
        None => {
            let creator = caller.effective_sender(k.pid());
            let segment = Segment::new(key, flags as u32 & 0o777, len, creator)
                .map_err(End::failed("create shared memory"))?;
            k.segments.last_id += 1;
            k.segments.by_id.insert(k.segments.last_id, segment);
            return Ok(k.segments.last_id.into());
        }
    };
    Err(errno.into())
}

pub(super) fn shmat(k: &mut Kernel, id: i32, start: Ptr, flags: Flags) -> Reply {
    let has = |flag: i32| flags.has(flag);
    prune(k)?;
    k.own_process().sites.shares_memory |= k.segments.by_id.contains_key(&id);
    let segment = k.segments.by_id.get(&id).ok_or(Errno::EINVAL)?;
    let address = if has(libc::SHM_RND) {
        start.0 & !(PAGE - 1)
    } else {
        start.0
    };
    let placement = match address {
        0 => 0,
        _ if has(libc::SHM_REMAP) => libc::MAP_FIXED,
        _ => libc::MAP_FIXED_NOREPLACE,
    };
    let is_writable = !has(libc::SHM_RDONLY);
    if !segment.allows(&k.credentials(), if is_writable { 0o6 } else { 0o4 }) {
        return Err(Errno::EACCES.into());
    }
    let access = libc::PROT_READ | if is_writable { libc::PROT_WRITE } else { 0 };
    let args = [
        address,
        segment.len,
        access as u64,
        (libc::MAP_SHARED | placement) as u64,
        0,
        0,
    ];
    let (tracee, thread) = (k.tracee().clone(), &mut k.threads[k.current].traced);
    match tracee.map_file(thread, &segment.memory, Backing::Shared, is_writable, args)? {
        result if result == -(Errno::EEXIST as i64) => Err(Errno::EINVAL.into()),
        result => Ok(result),
    }
}

pub(super) fn shmdt(k: &mut Kernel, start: Ptr) -> Reply {
    let regions = k.memory().regions().map_err(End::failed("list mappings"))?;
    let region = regions
        .iter()
        .find(|region| region.start == start.0)
        .ok_or(Errno::EINVAL)?;
    let mut segments = k.segments.by_id.values();
    let len = segments
        .find(|segment| segment.is_attached_at(region))
        .ok_or(Errno::EINVAL)?
        .len;
    let (tracee, thread) = k.traced();
    Ok(tracee.unmap(thread, start.0, len)?)
}

pub(super) fn shmctl(k: &mut Kernel, id: i32, command: i32, out: Ptr<libc::shmid_ds>) -> Reply {
    let (regions, caller) = (prune(k)?, k.credentials());
    let segment = k.segments.by_id.get_mut(&id).ok_or(Errno::EINVAL)?;
    match command {
        libc::IPC_RMID if caller.user.effective != segment.creator.user => {
            return Err(Errno::EPERM.into());
        }
        libc::IPC_STAT if !segment.allows(&caller, 0o4) => return Err(Errno::EACCES.into()),
        libc::IPC_RMID => (segment.key, segment.is_removed) = (libc::IPC_PRIVATE, true),
        libc::IPC_STAT => {
            let attachments = regions
                .iter()
                .filter(|region| segment.is_attached_at(region));
            let status = pack!(libc::shmid_ds {
                shm_perm: pack!(libc::ipc_perm {
                    __key: segment.key,
                    uid: segment.creator.user,
                    gid: segment.creator.group,
                    cuid: segment.creator.user,
                    cgid: segment.creator.group,
                    mode: segment.mode as u16
                }),
                shm_segsz: segment.len as usize,
                shm_cpid: segment.creator.pid as i32,
                shm_nattch: attachments.count() as u64
            });
            k.memory().set(out, status)?;
        }
        // Simulated memory is never swapped.
        libc::SHM_LOCK | libc::SHM_UNLOCK => {}
        command => {
            return Err(unsupported(format!(
                "the command {command} for shared memory"
            )));
        }
    }
    Ok(0)
}
