//! `epoll`.

use super::{
    signals::use_mask_while_waiting,
    time::{timeout_at, timeout_in_millis},
};
use crate::linux::{
    abi::{EpollOp, FdFlags, Ptr, Symbolic, pack},
    kernel::{Deadline, Kernel, OnSignal, Reply, Wait},
    objects::{Epoll, Interest, Object},
};
use libc::{epoll_event, timespec};
use nix::errno::Errno;

pub(super) fn epoll_create(k: &mut Kernel, size: i32) -> Reply {
    match size {
        1.. => epoll_create1(k, FdFlags(0)),
        _ => Err(Errno::EINVAL.into()),
    }
}

pub(super) fn epoll_create1(k: &mut Kernel, flags: FdFlags) -> Reply {
    if flags.has(!libc::EPOLL_CLOEXEC) {
        return Err(Errno::EINVAL.into());
    }
    Ok(
        k.open(Object::Epoll(Epoll::default()), libc::O_RDWR | flags.0)?
            .into(),
    )
}

pub(super) fn epoll_ctl(
    k: &mut Kernel,
    epoll: i32,
    op: EpollOp,
    fd: i32,
    event: Ptr<epoll_event>,
) -> Reply {
    let (instance, target) = (k.file_id(epoll)?, k.file_id(fd)?);
    k.usable_file(epoll)?;
    if k.usable_file(fd)?.is_seekable() {
        return Err(Errno::EPERM.into());
    }
    if instance == target {
        return Err(Errno::EINVAL.into());
    }
    let (is_cycle, tracee) = (k.files.contains(target, instance), k.tracee().clone());
    let interests = &mut k.files.epoll(instance).ok_or(Errno::EINVAL)?.interests;
    match (op.0, interests.contains_key(&(target, fd))) {
        (libc::EPOLL_CTL_ADD, true) => return Err(Errno::EEXIST.into()),
        (libc::EPOLL_CTL_ADD, false) if is_cycle => return Err(Errno::ELOOP.into()),
        (libc::EPOLL_CTL_MOD | libc::EPOLL_CTL_DEL, false) => return Err(Errno::ENOENT.into()),
        (libc::EPOLL_CTL_DEL, true) => _ = interests.remove(&(target, fd)),
        (libc::EPOLL_CTL_ADD | libc::EPOLL_CTL_MOD, _) => {
            let event = tracee.memory.get(event)?;
            interests.insert((target, fd), Interest::new(event.events, event.u64));
            k.wakeups.note_change();
        }
        _ => return Err(Errno::EINVAL.into()),
    }
    Ok(0)
}

fn wait(
    k: &mut Kernel,
    epoll: i32,
    out: Ptr<epoll_event>,
    limit: i32,
    mask: Ptr<u64>,
    deadline: Option<Deadline>,
) -> Reply {
    let limit = usize::try_from(limit)
        .ok()
        .filter(|limit| *limit > 0)
        .ok_or(Errno::EINVAL)?;
    k.usable_file(epoll)?;
    let instance = k.file_id(epoll)?;
    k.files.epoll(instance).ok_or(Errno::EINVAL)?;
    k.wait_on(epoll);
    use_mask_while_waiting(k, mask)?;
    k.pass_replies();
    let events = k.files.epoll_events(instance, limit, true);
    if events.is_empty() && k.keeps_polling(deadline) {
        return Err(Wait::io(deadline, OnSignal::Fail).into());
    }
    let encode = |&(ready, data): &(u32, u64)| {
        pack!(epoll_event {
            events: ready,
            u64: data
        })
    };
    let bytes: Vec<u8> = events.iter().flat_map(|event| encode(event).0).collect();
    k.memory().write(out, &bytes)?;
    Ok(events.len() as i64)
}

pub(super) fn epoll_pwait(
    k: &mut Kernel,
    epoll: i32,
    out: Ptr<epoll_event>,
    limit: i32,
    millis: i32,
    mask: Ptr<u64>,
) -> Reply {
    let deadline = timeout_in_millis(k, millis)?;
    wait(k, epoll, out, limit, mask, deadline)
}

pub(super) fn epoll_pwait2(
    k: &mut Kernel,
    epoll: i32,
    out: Ptr<epoll_event>,
    limit: i32,
    timeout: Ptr<timespec>,
    mask: Ptr<u64>,
) -> Reply {
    let deadline = timeout_at(k, timeout)?;
    wait(k, epoll, out, limit, mask, deadline)
}
