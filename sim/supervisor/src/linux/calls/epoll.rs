//! `epoll`.

use super::{
    signals::use_mask_while_waiting,
    time::{TIMESPEC, timeout_at, timeout_in_millis},
};
use crate::linux::{
    kernel::{Args, Deadline, Kernel, OnSignal, Reply, Wait},
    objects::{Epoll, Interest, Object},
};
use nix::errno::Errno;

pub(super) fn epoll_create(k: &mut Kernel, a: Args) -> Reply {
    match a.int(0) {
        1.. => epoll_create1(k, a.insert(0, 0)),
        _ => Err(Errno::EINVAL.into()),
    }
}

pub(super) fn epoll_create1(k: &mut Kernel, a: Args) -> Reply {
    if a.int(0) & !libc::EPOLL_CLOEXEC != 0 {
        return Err(Errno::EINVAL.into());
    }
    Ok(
        k.open(Object::Epoll(Epoll::default()), libc::O_RDWR | a.int(0))?
            .into(),
    )
}

pub(super) fn epoll_ctl(k: &mut Kernel, a: Args) -> Reply {
    let (operation, fd) = (a.int(1), a.int(2));
    let (instance, target) = (k.file_id(a.int(0))?, k.file_id(fd)?);
    if k.file(fd)?.is_seekable() {
        return Err(Errno::EPERM.into());
    }
    if instance == target {
        return Err(Errno::EINVAL.into());
    }
    let (is_cycle, tracee) = (k.files.contains(target, instance), k.tracee().clone());
    let interests = &mut k.files.epoll(instance).ok_or(Errno::EINVAL)?.interests;
    match (operation, interests.contains_key(&(target, fd))) {
        (libc::EPOLL_CTL_ADD, true) => return Err(Errno::EEXIST.into()),
        (libc::EPOLL_CTL_ADD, false) if is_cycle => return Err(Errno::ELOOP.into()),
        (libc::EPOLL_CTL_MOD | libc::EPOLL_CTL_DEL, false) => return Err(Errno::ENOENT.into()),
        (libc::EPOLL_CTL_DEL, true) => _ = interests.remove(&(target, fd)),
        (libc::EPOLL_CTL_ADD | libc::EPOLL_CTL_MOD, _) => {
            // The structure is packed: 32 bits of events, and then 64 bits of data.
            let memory = &tracee.memory;
            let (events, [data]) = (memory.read_u32(a[3])?, memory.read_words(a[3] + 4)?);
            interests.insert((target, fd), Interest::new(events, data));
            k.wakeups.note_change();
        }
        _ => return Err(Errno::EINVAL.into()),
    }
    Ok(0)
}

fn wait(k: &mut Kernel, a: Args, deadline: Option<Deadline>) -> Reply {
    let limit = usize::try_from(a.int(2))
        .ok()
        .filter(|limit| *limit > 0)
        .ok_or(Errno::EINVAL)?;
    let instance = k.file_id(a.int(0))?;
    k.files.epoll(instance).ok_or(Errno::EINVAL)?;
    k.wait_on(a.int(0));
    use_mask_while_waiting(k, a[4])?;
    let events = k.files.epoll_events(instance, limit, true);
    if events.is_empty() && !k.has_passed(deadline) {
        return Err(Wait::io(deadline, OnSignal::Fail).into());
    }
    let encode =
        |(ready, data): &(u32, u64)| ready.to_le_bytes().into_iter().chain(data.to_le_bytes());
    k.memory()
        .write(a[1], &events.iter().flat_map(encode).collect::<Vec<u8>>())?;
    Ok(events.len() as i64)
}

pub(super) fn epoll_pwait(k: &mut Kernel, a: Args) -> Reply {
    let deadline = timeout_in_millis(k, a.int(3))?;
    wait(k, a, deadline)
}

pub(super) fn epoll_pwait2(k: &mut Kernel, a: Args) -> Reply {
    let deadline = timeout_at(k, a[3], TIMESPEC)?;
    wait(k, a, deadline)
}
