//! System V shared memory.

use crate::linux::{
    end::End,
    fs::MEMORY_SIZE,
    kernel::{Args, Kernel, Reply, Segment, unsupported},
    sys::pages::PAGE,
    tracee::{Region, USER_ID},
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

pub(super) fn shmget(k: &mut Kernel, a: Args) -> Reply {
    let (key, len, flags) = (a.int(0), a[1], a.int(2));
    let has = |wanted: i32| flags & wanted == wanted;
    prune(k)?;
    let is_named = key != libc::IPC_PRIVATE;
    let mut segments = k.segments.by_id.iter();
    let errno = match segments.find(|(_, segment)| is_named && segment.key == key) {
        Some(_) if has(libc::IPC_CREAT | libc::IPC_EXCL) => Errno::EEXIST,
        Some((_, segment)) if len > segment.len => Errno::EINVAL,
        Some((id, _)) => return Ok((*id).into()),
        None if is_named && !has(libc::IPC_CREAT) => Errno::ENOENT,
        None if len == 0 => Errno::EINVAL,
        None if len > MEMORY_SIZE || has(libc::SHM_HUGETLB) => Errno::ENOMEM,
        None if k.segments.by_id.len() >= SEGMENTS_MAX => Errno::ENOSPC,
        None => {
            let segment =
                Segment::new(key, flags as u32 & 0o777, len, k.pid()).map_err(End::lost)?;
            k.segments.last_id += 1;
            k.segments.by_id.insert(k.segments.last_id, segment);
            return Ok(k.segments.last_id.into());
        }
    };
    Err(errno.into())
}

pub(super) fn shmat(k: &mut Kernel, a: Args) -> Reply {
    let has = |flag: i32| a.int(2) & flag != 0;
    prune(k)?;
    let segment = k.segments.by_id.get(&a.int(0)).ok_or(Errno::EINVAL)?;
    let address = if has(libc::SHM_RND) {
        a[1] & !(PAGE - 1)
    } else {
        a[1]
    };
    let placement = match address {
        0 => 0,
        _ if has(libc::SHM_REMAP) => libc::MAP_FIXED,
        _ => libc::MAP_FIXED_NOREPLACE,
    };
    let is_writable = !has(libc::SHM_RDONLY);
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
    match tracee.map_file(thread, &segment.memory, is_writable, args)? {
        result if result == -(Errno::EEXIST as i64) => Err(Errno::EINVAL.into()),
        result => Ok(result),
    }
}

pub(super) fn shmdt(k: &mut Kernel, a: Args) -> Reply {
    let regions = k.memory().regions().map_err(End::lost)?;
    let region = regions
        .iter()
        .find(|region| region.start == a[0])
        .ok_or(Errno::EINVAL)?;
    let mut segments = k.segments.by_id.values();
    let len = segments
        .find(|segment| segment.is_attached_at(region))
        .ok_or(Errno::EINVAL)?
        .len;
    k.execute(libc::SYS_munmap, [a[0], len, 0, 0, 0, 0])
}

pub(super) fn shmctl(k: &mut Kernel, a: Args) -> Reply {
    let regions = prune(k)?;
    let segment = k.segments.by_id.get_mut(&a.int(0)).ok_or(Errno::EINVAL)?;
    match a.int(1) {
        libc::IPC_RMID => (segment.key, segment.is_removed) = (libc::IPC_PRIVATE, true),
        libc::IPC_STAT => {
            let attachments = regions
                .iter()
                .filter(|region| segment.is_attached_at(region));
            let pair = |low: u32, high: u32| u64::from(low) | u64::from(high) << 32;
            // The words of `shmid_ds`: the key, owners and mode, then the size, creator and count.
            let mut words = [0; size_of::<libc::shmid_ds>() / 8];
            words[..3].copy_from_slice(&[
                pair(segment.key as u32, USER_ID),
                pair(USER_ID, USER_ID),
                pair(USER_ID, segment.mode),
            ]);
            (words[6], words[10], words[11]) = (
                segment.len,
                segment.creator.into(),
                attachments.count() as u64,
            );
            k.memory().write_words(a[2], &words)?;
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
