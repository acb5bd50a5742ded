//! Clocks and sleeping. Times are in nanoseconds.

use crate::linux::{
    abi::{ClockId, Flags, Ptr, Symbolic, Time, pack},
    kernel::{
        Deadline, Kernel, NANOS_PER_SECOND, OnSignal, Reply, TICK, Wait, unavailable, unsupported,
    },
    sys::vdso_code::COARSE_NANOS,
};
use libc::{rusage, timespec, timeval};
use nix::errno::Errno;

/// Reads a `timespec` or a `timeval`. Returns `None` for a null pointer.
pub(super) fn read_duration(k: &Kernel, from: Ptr<impl Time>) -> Result<Option<u64>, Errno> {
    match k.memory().get_optional(from)?.map(Time::parts) {
        None => Ok(None),
        Some([seconds @ (0..), nanos @ 0..1_000_000_000]) => {
            let whole = (seconds as u64).saturating_mul(NANOS_PER_SECOND);
            Ok(Some(whole.saturating_add(nanos as u64)))
        }
        Some(_) => Err(Errno::EINVAL),
    }
}

/// Writes a `timespec` or a `timeval`.
pub(super) fn write_duration<T: Time>(k: &Kernel, to: Ptr<T>, nanos: u64) -> Result<(), Errno> {
    k.memory().set(to, T::from_nanos(nanos))
}

/// Returns the deadline of the current call, whose timeout is at `address`.
pub(super) fn timeout_at(k: &mut Kernel, address: Ptr<impl Time>) -> Reply<Option<Deadline>> {
    k.deadline(|k| Ok(read_duration(k, address)?.map(|nanos| k.clock.after(nanos))))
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

fn resolution(clock: i32) -> u64 {
    match clock {
        libc::CLOCK_REALTIME_COARSE | libc::CLOCK_MONOTONIC_COARSE => COARSE_NANOS,
        _ => 1,
    }
}

fn cpu_time(k: &Kernel, clock: i32) -> Option<u64> {
    let (id, is_thread) = match clock {
        ..0 => (!(clock >> 3) as u32, clock & 4 != 0),
        _ => (0, clock == libc::CLOCK_THREAD_CPUTIME_ID),
    };
    let thread = &k.threads[k.thread_index(id)?];
    Some(if is_thread {
        thread.busy
    } else {
        k.processes[&thread.pid].busy
    })
}

pub(super) fn clock_gettime(k: &mut Kernel, clock: ClockId, out: Ptr<timespec>) -> Reply {
    let lag = k.clock.now() % resolution(clock.0);
    let time = match clock_kind(clock.0)? {
        ClockKind::Wall => k.clock.wall().saturating_sub(lag),
        ClockKind::Monotonic => k.clock.now() - lag,
        ClockKind::CpuTime => cpu_time(k, clock.0).ok_or(Errno::EINVAL)?,
    };
    write_duration(k, out, time)?;
    Ok(0)
}

pub(super) fn clock_getres(k: &mut Kernel, clock: ClockId, out: Ptr<timespec>) -> Reply {
    clock_kind(clock.0)?;
    if !out.is_null() {
        write_duration(k, out, resolution(clock.0))?;
    }
    Ok(0)
}

pub(super) fn gettimeofday(k: &mut Kernel, out: Ptr<timeval>, zone: Ptr<[i32; 2]>) -> Reply {
    if !out.is_null() {
        write_duration(k, out, k.clock.wall())?;
    }
    k.memory().set_optional(zone, [0, 0])?;
    Ok(0)
}

pub(super) fn time(k: &mut Kernel, out: Ptr<u64>) -> Reply {
    let seconds = k.clock.wall() / NANOS_PER_SECOND;
    k.memory().set_optional(out, seconds)?;
    Ok(seconds as i64)
}

pub(super) fn times(k: &mut Kernel, out: Ptr<libc::tms>) -> Reply {
    let times = pack!(libc::tms {
        tms_utime: (k.own_process().busy / TICK) as i64,
        tms_cutime: (k.own_member().finished_busy / TICK) as i64
    });
    k.memory().set_optional(out, times)?;
    Ok((k.clock.now() / TICK) as i64)
}

/// Writes an `rusage` that reports `busy` as its user time.
pub(super) fn write_usage(k: &Kernel, to: Ptr<rusage>, busy: u64) -> Result<(), Errno> {
    let time = timeval::from_nanos(busy);
    k.memory().set(to, pack!(rusage { ru_utime: time }))
}

pub(super) fn getrusage(k: &mut Kernel, target: i32, out: Ptr<rusage>) -> Reply {
    let busy = match target {
        libc::RUSAGE_THREAD => k.thread().busy,
        libc::RUSAGE_SELF => k.own_process().busy,
        libc::RUSAGE_CHILDREN => k.own_member().finished_busy,
        _ => return Err(Errno::EINVAL.into()),
    };
    write_usage(k, out, busy)?;
    Ok(0)
}

pub(super) fn clock_nanosleep(
    k: &mut Kernel,
    clock: ClockId,
    flags: Flags,
    time: Ptr<timespec>,
    remaining: Ptr<timespec>,
) -> Reply {
    let deadline = k.deadline(|k| {
        let (kind, is_absolute) = (clock_kind(clock.0)?, flags.has(libc::TIMER_ABSTIME));
        let time = read_duration(k, time)?.ok_or(Errno::EFAULT)?;
        Ok(Some(match (kind, is_absolute) {
            (ClockKind::CpuTime, _) => return Err(unsupported("sleeps on a CPU clock")),
            (ClockKind::Wall, true) => Deadline::Wall(time),
            (ClockKind::Monotonic, true) => Deadline::Monotonic(time),
            (_, false) => {
                k.call().remaining = Some(remaining);
                k.clock.after(k.timing.sleep(time))
            }
        }))
    })?;
    if k.has_passed(deadline) {
        Ok(0)
    } else {
        Err(Wait::sleep(deadline, OnSignal::Fail).into())
    }
}

/// Reports a synchronized clock, even under a fault: a host does not know that its clock is wrong.
pub(super) fn clock_adjtime(k: &mut Kernel, clock: ClockId, status: Ptr<u32>) -> Reply {
    let modes = k.memory().get(status)?;
    clock_kind(clock.0)?;
    if clock.0 != libc::CLOCK_REALTIME {
        return Err(Errno::EOPNOTSUPP.into());
    }
    if ![0, libc::ADJ_OFFSET_SS_READ].contains(&modes) {
        return Err(unavailable(Errno::EPERM, "adjustments"));
    }
    // The errors and the tick are in microseconds. The tolerance is Linux's 500 ppm.
    let values = pack!(libc::timex {
        modes: modes,
        maxerror: 1_000,
        esterror: 100,
        constant: 2,
        precision: 1,
        tolerance: 500i64 << 16,
        time: timeval::from_nanos(k.clock.wall()),
        tick: TICK as i64 / 1_000
    });
    k.memory().set(status.cast(), values)?;
    Ok(libc::TIME_OK.into())
}
