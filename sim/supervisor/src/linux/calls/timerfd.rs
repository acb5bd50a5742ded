//! Creating, setting and inspecting timer descriptors.

use super::{
    descriptors::CREATION_FLAGS,
    time::{read_duration, write_duration},
};
use crate::linux::{
    abi::{ClockId, FdFlags, Flags, Ptr, Symbolic, field},
    kernel::{Kernel, Reply},
    objects::{Object, Schedule, TimerFd},
};
use libc::itimerspec;
use nix::errno::Errno;

fn timer_of(k: &mut Kernel, fd: i32) -> Result<&TimerFd, Errno> {
    match &k.file(fd)?.object {
        Object::TimerFd(timer) => Ok(timer),
        _ => Err(Errno::EINVAL),
    }
}

pub(super) fn create(k: &mut Kernel, clock: ClockId, flags: FdFlags) -> Reply {
    let uses_wall_clock = match clock.0 {
        _ if flags.has(!CREATION_FLAGS) => return Err(Errno::EINVAL.into()),
        libc::CLOCK_REALTIME => true,
        libc::CLOCK_MONOTONIC | libc::CLOCK_BOOTTIME => false,
        libc::CLOCK_REALTIME_ALARM | libc::CLOCK_BOOTTIME_ALARM => return Err(Errno::EPERM.into()),
        _ => return Err(Errno::EINVAL.into()),
    };
    let edges = k.new_edges();
    let timer = Object::TimerFd(k.timer_fds.create(uses_wall_clock, edges));
    Ok(k.open(timer, libc::O_RDWR | flags.0)?.into())
}

fn report(k: &mut Kernel, fd: i32, out: Ptr<itimerspec>) -> Reply {
    let now = k.clock.readings();
    let [interval, left] = timer_of(k, fd)?.get(now);
    write_duration(k, field!(out, itimerspec, it_interval), interval)?;
    write_duration(k, field!(out, itimerspec, it_value), left)?;
    Ok(0)
}

pub(super) fn gettime(k: &mut Kernel, fd: i32, out: Ptr<itimerspec>) -> Reply {
    report(k, fd, out)
}

pub(super) fn settime(
    k: &mut Kernel,
    fd: i32,
    flags: Flags,
    new: Ptr<itimerspec>,
    old: Ptr<itimerspec>,
) -> Reply {
    let (flags, now) = (flags.0, k.clock.readings());
    let read = |address| read_duration(k, address)?.ok_or(Errno::EFAULT);
    let interval = read(field!(new, itimerspec, it_interval))?;
    let value = read(field!(new, itimerspec, it_value))?;
    if flags & !(libc::TFD_TIMER_ABSTIME | libc::TFD_TIMER_CANCEL_ON_SET) != 0 {
        return Err(Errno::EINVAL.into());
    }
    if !old.is_null() {
        report(k, fd, old)?;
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
