//! Creating, setting and inspecting timer descriptors.

use super::{
    descriptors::CREATION_FLAGS,
    time::{TIMESPEC, read_duration, write_duration},
};
use crate::linux::{
    kernel::{Args, Kernel, Reply},
    objects::{Object, Schedule, TimerFd},
};
use nix::errno::Errno;

/// The offset of the expiration time in an `itimerspec`, which starts with the interval.
const VALUE_OFFSET: u64 = size_of::<libc::timespec>() as u64;

fn timer_of(k: &mut Kernel, fd: i32) -> Result<&TimerFd, Errno> {
    match &k.file(fd)?.object {
        Object::TimerFd(timer) => Ok(timer),
        _ => Err(Errno::EINVAL),
    }
}

pub(super) fn create(k: &mut Kernel, a: Args) -> Reply {
    let uses_wall_clock = match a.int(0) {
        _ if a.int(1) & !CREATION_FLAGS != 0 => return Err(Errno::EINVAL.into()),
        libc::CLOCK_REALTIME => true,
        libc::CLOCK_MONOTONIC | libc::CLOCK_BOOTTIME => false,
        libc::CLOCK_REALTIME_ALARM | libc::CLOCK_BOOTTIME_ALARM => return Err(Errno::EPERM.into()),
        _ => return Err(Errno::EINVAL.into()),
    };
    let edges = k.new_edges();
    let timer = Object::TimerFd(k.timer_fds.create(uses_wall_clock, edges));
    Ok(k.open(timer, libc::O_RDWR | a.int(1))?.into())
}

fn report(k: &mut Kernel, fd: i32, address: u64) -> Reply {
    let now = k.clock.readings();
    let [interval, left] = timer_of(k, fd)?.get(now);
    write_duration(k, address, TIMESPEC, interval)?;
    write_duration(k, address + VALUE_OFFSET, TIMESPEC, left)?;
    Ok(0)
}

pub(super) fn gettime(k: &mut Kernel, a: Args) -> Reply {
    report(k, a.int(0), a[1])
}

pub(super) fn settime(k: &mut Kernel, a: Args) -> Reply {
    let (fd, flags, now) = (a.int(0), a.int(1), k.clock.readings());
    let read = |address| read_duration(k, address, TIMESPEC)?.ok_or(Errno::EFAULT);
    let (interval, value) = (read(a[2])?, read(a[2] + VALUE_OFFSET)?);
    if flags & !(libc::TFD_TIMER_ABSTIME | libc::TFD_TIMER_CANCEL_ON_SET) != 0 {
        return Err(Errno::EINVAL.into());
    }
    if a[3] != 0 {
        report(k, fd, a[3])?;
    }
    let (timer, is_absolute) = (timer_of(k, fd)?, flags & libc::TFD_TIMER_ABSTIME != 0);
    let follows_wall_clock = is_absolute && timer.uses_wall_clock;
    let schedule = Schedule {
        next: value.saturating_add(if is_absolute { 0 } else { now.monotonic }),
        follows_wall_clock,
        reports_jumps: follows_wall_clock && flags & libc::TFD_TIMER_CANCEL_ON_SET != 0,
    };
    timer.set(now, (value > 0).then_some(schedule), interval);
    Ok(0)
}
