//! Clocks and sleeping. Times are in nanoseconds.

use crate::linux::kernel::{
    Args, Deadline, Kernel, NANOS_PER_SECOND, OnSignal, Reply, TICK, Wait, unsupported,
};
use nix::errno::Errno;

/// The nanoseconds in one unit of the second field of a `timespec` and of a `timeval`.
pub(super) const TIMESPEC: u64 = 1;
pub(super) const TIMEVAL: u64 = 1_000;

/// Reads a `timespec` or a `timeval`. Returns `None` for a null pointer.
pub(super) fn read_duration(k: &Kernel, address: u64, unit: u64) -> Result<Option<u64>, Errno> {
    if address == 0 {
        return Ok(None);
    }
    let [seconds, fraction] = k.memory().read_words(address)?;
    if (seconds as i64) < 0 || fraction >= NANOS_PER_SECOND / unit {
        return Err(Errno::EINVAL);
    }
    Ok(Some(
        seconds
            .saturating_mul(NANOS_PER_SECOND)
            .saturating_add(fraction * unit),
    ))
}

/// Writes a `timespec` or a `timeval`.
pub(super) fn write_duration(k: &Kernel, address: u64, unit: u64, nanos: u64) -> Result<(), Errno> {
    k.memory().write_words(
        address,
        &[nanos / NANOS_PER_SECOND, nanos % NANOS_PER_SECOND / unit],
    )
}

/// Returns the deadline of the current call, whose timeout is at `address`.
pub(super) fn timeout_at(k: &mut Kernel, address: u64, unit: u64) -> Reply<Option<Deadline>> {
    k.deadline(|k| Ok(read_duration(k, address, unit)?.map(|nanos| k.clock.after(nanos))))
}

/// Returns the deadline of the current call, whose timeout is `millis` unless that is negative.
pub(super) fn timeout_in_millis(k: &mut Kernel, millis: i32) -> Reply<Option<Deadline>> {
    k.deadline(|k| {
        Ok(u64::try_from(millis)
            .ok()
            .map(|millis| k.clock.after(millis * 1_000_000)))
    })
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ClockKind {
    Wall,
    Monotonic,
    CpuTime,
}

pub(super) fn clock_kind(id: i32) -> Result<ClockKind, Errno> {
    match id {
        libc::CLOCK_REALTIME | libc::CLOCK_REALTIME_COARSE | libc::CLOCK_TAI => Ok(ClockKind::Wall),
        libc::CLOCK_MONOTONIC
        | libc::CLOCK_MONOTONIC_RAW
        | libc::CLOCK_MONOTONIC_COARSE
        | libc::CLOCK_BOOTTIME => Ok(ClockKind::Monotonic),
        // A negative id names the CPU clock of a thread or process.
        libc::CLOCK_PROCESS_CPUTIME_ID | libc::CLOCK_THREAD_CPUTIME_ID | ..0 => {
            Ok(ClockKind::CpuTime)
        }
        _ => Err(Errno::EINVAL),
    }
}

pub(super) fn clock_gettime(k: &mut Kernel, a: Args) -> Reply {
    let time = match clock_kind(a.int(0))? {
        ClockKind::Wall => k.clock.wall(),
        ClockKind::Monotonic => k.clock.now(),
        ClockKind::CpuTime => k.own_process().busy,
    };
    write_duration(k, a[1], TIMESPEC, time)?;
    Ok(0)
}

pub(super) fn clock_getres(k: &mut Kernel, a: Args) -> Reply {
    clock_kind(a.int(0))?;
    if a[1] != 0 {
        write_duration(k, a[1], TIMESPEC, 1)?;
    }
    Ok(0)
}

pub(super) fn gettimeofday(k: &mut Kernel, a: Args) -> Reply {
    if a[0] != 0 {
        write_duration(k, a[0], TIMEVAL, k.clock.wall())?;
    }
    if a[1] != 0 {
        k.memory().write_words(a[1], &[0])?;
    }
    Ok(0)
}

pub(super) fn time(k: &mut Kernel, a: Args) -> Reply {
    let seconds = k.clock.wall() / NANOS_PER_SECOND;
    if a[0] != 0 {
        k.memory().write_words(a[0], &[seconds])?;
    }
    Ok(seconds as i64)
}

pub(super) fn times(k: &mut Kernel, a: Args) -> Reply {
    if a[0] != 0 {
        let (own, children) = (k.own_process().busy, k.own_member().finished_busy);
        k.memory()
            .write_words(a[0], &[own / TICK, 0, children / TICK, 0])?;
    }
    Ok((k.clock.now() / TICK) as i64)
}

/// Writes an `rusage` that reports `busy` as its user time.
pub(super) fn write_usage(k: &Kernel, address: u64, busy: u64) -> Result<(), Errno> {
    k.memory().write(address, &[0; size_of::<libc::rusage>()])?;
    write_duration(k, address, TIMEVAL, busy)
}

pub(super) fn getrusage(k: &mut Kernel, a: Args) -> Reply {
    let busy = match a.int(0) {
        libc::RUSAGE_SELF | libc::RUSAGE_THREAD => k.own_process().busy,
        libc::RUSAGE_CHILDREN => k.own_member().finished_busy,
        _ => return Err(Errno::EINVAL.into()),
    };
    write_usage(k, a[1], busy)?;
    Ok(0)
}

pub(super) fn clock_nanosleep(k: &mut Kernel, a: Args) -> Reply {
    let deadline = k.deadline(|k| {
        let (kind, is_absolute) = (clock_kind(a.int(0))?, a.int(1) & libc::TIMER_ABSTIME != 0);
        let time = read_duration(k, a[2], TIMESPEC)?.ok_or(Errno::EFAULT)?;
        Ok(Some(match (kind, is_absolute) {
            (ClockKind::CpuTime, _) => return Err(unsupported("sleeps on a CPU clock")),
            (ClockKind::Wall, true) => Deadline::Wall(time),
            (ClockKind::Monotonic, true) => Deadline::Monotonic(time),
            (_, false) => {
                k.call().remaining_address = a[3];
                k.clock.after(k.timing.sleep(time))
            }
        }))
    })?;
    match k.has_passed(deadline) {
        true => Ok(0),
        false => Err(Wait::sleep(deadline, OnSignal::Fail).into()),
    }
}
