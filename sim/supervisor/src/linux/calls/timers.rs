//! The timers that send signals: `alarm`, `setitimer` and `timer_create`. Times are in nanoseconds.

use super::time::{ClockKind, TIMESPEC, TIMEVAL, clock_kind, read_duration, write_duration};
use crate::linux::kernel::{
    Args, Deadline, Expiry, Kernel, NANOS_PER_SECOND, Reply, Signal, Timer, TimerId,
};
use nix::errno::Errno;

/// The most timers that a process may have at once.
const TIMERS_MAX: usize = 1_024;

/// The shortest interval between two expirations. Each one costs real time.
const INTERVAL_MIN: u64 = 50_000;

/// The `itimerspec` or `itimerval` of a timer. A value of 0 means that the timer is disarmed.
#[derive(Clone, Copy, Default)]
struct Setting {
    interval: u64,
    value: u64,
}

impl Setting {
    fn read(k: &Kernel, address: u64, unit: u64) -> Result<Setting, Errno> {
        let field =
            |offset| read_duration(k, address.wrapping_add(offset), unit)?.ok_or(Errno::EINVAL);
        Ok(Setting {
            interval: field(0)?,
            value: field(16)?,
        })
    }

    /// Writes the setting to `address`, unless that is null.
    fn report(self, k: &Kernel, address: u64, unit: u64) -> Reply {
        if address != 0 {
            write_duration(k, address, unit, self.interval)?;
            write_duration(k, address + 16, unit, self.value)?;
        }
        Ok(0)
    }
}

/// Returns the setting of the current process's timer at `index`.
fn setting(k: &mut Kernel, index: usize) -> Setting {
    let Timer {
        expiry, interval, ..
    } = k.own_process().timers[index];
    let busy = k.own_process().busy;
    let left = expiry.map(|expiry| expiry.time_left(&k.clock, busy).max(TIMEVAL.into()));
    Setting {
        interval,
        value: left.unwrap_or(0) as u64,
    }
}

/// Sets the current process's timer at `index`, and returns its previous setting.
fn arm(k: &mut Kernel, index: usize, new: Setting, kind: ClockKind, is_absolute: bool) -> Setting {
    let old = setting(k, index);
    let expiry = match (kind, is_absolute) {
        (ClockKind::CpuTime, true) => Expiry::Busy(new.value),
        (ClockKind::CpuTime, false) => Expiry::Busy(k.own_process().busy.saturating_add(new.value)),
        (ClockKind::Wall, true) => Expiry::At(Deadline::Wall(new.value)),
        (ClockKind::Monotonic, true) => Expiry::At(Deadline::Monotonic(new.value)),
        (_, false) => Expiry::At(k.clock.after(new.value)),
    };
    let timer = &mut k.own_process().timers[index];
    timer.expiry = (new.value != 0).then_some(expiry);
    timer.interval = if new.value == 0 || new.interval == 0 {
        0
    } else {
        new.interval.max(INTERVAL_MIN)
    };
    old
}

/// Adds a disarmed timer to the current process, and returns its index.
fn add(k: &mut Kernel, id: TimerId, signal: Option<Signal>, thread: Option<u32>) -> usize {
    let timers = &mut k.own_process().timers;
    timers.push(Timer {
        id,
        expiry: None,
        interval: 0,
        signal,
        thread,
    });
    timers.len() - 1
}

/// Returns the index and the clock of one of the timers of `setitimer`.
fn interval_timer(k: &mut Kernel, which: i32) -> Result<(usize, ClockKind), Errno> {
    let (number, kind) = match which {
        libc::ITIMER_REAL => (libc::SIGALRM, ClockKind::Monotonic),
        libc::ITIMER_VIRTUAL => (libc::SIGVTALRM, ClockKind::CpuTime),
        libc::ITIMER_PROF => (libc::SIGPROF, ClockKind::CpuTime),
        _ => return Err(Errno::EINVAL),
    };
    let (id, signal) = (
        TimerId::Interval(which),
        Signal::new(number, libc::SI_KERNEL),
    );
    let index = k
        .own_process()
        .timers
        .iter()
        .position(|timer| timer.id == id);
    Ok((
        index.unwrap_or_else(|| add(k, id, Some(signal), None)),
        kind,
    ))
}

pub(super) fn alarm(k: &mut Kernel, a: Args) -> Reply {
    let (index, kind) = interval_timer(k, libc::ITIMER_REAL)?;
    let value = u64::from(a[0] as u32) * NANOS_PER_SECOND;
    Ok(
        match arm(k, index, Setting { interval: 0, value }, kind, false).value {
            0 => 0,
            left => (left.saturating_add(NANOS_PER_SECOND / 2) / NANOS_PER_SECOND).max(1) as i64,
        },
    )
}

pub(super) fn setitimer(k: &mut Kernel, a: Args) -> Reply {
    let (index, kind) = interval_timer(k, a.int(0))?;
    let new = (a[1] != 0)
        .then(|| Setting::read(k, a[1], TIMEVAL))
        .transpose()?;
    arm(k, index, new.unwrap_or_default(), kind, false).report(k, a[2], TIMEVAL)
}

pub(super) fn getitimer(k: &mut Kernel, a: Args) -> Reply {
    let (index, _) = interval_timer(k, a.int(0))?;
    setting(k, index).report(k, a[1], TIMEVAL)
}

/// Returns the index and the clock of a timer of `timer_create`.
fn posix_timer(k: &mut Kernel, wanted: i32) -> Result<(usize, ClockKind), Errno> {
    let mut timers = k.own_process().timers.iter().enumerate();
    let found = timers.find_map(|(index, timer)| match timer.id {
        TimerId::Posix { id, clock } if id == wanted => Some((index, clock)),
        _ => None,
    });
    let (index, clock) = found.ok_or(Errno::EINVAL)?;
    Ok((index, clock_kind(clock)?))
}

pub(super) fn timer_create(k: &mut Kernel, a: Args) -> Reply {
    let clock = a.int(0);
    clock_kind(clock)?;
    if k.own_process().timers.len() >= TIMERS_MAX {
        return Err(Errno::EAGAIN.into());
    }
    let id = (0..)
        .find(|id| posix_timer(k, *id).is_err())
        .expect("some id is free");
    let [value, number_and_method, thread] = match a[1] {
        0 => [id as u64, libc::SIGALRM as u64, 0],
        address => k.memory().read_words(address)?,
    };
    let mut signal = Signal::new(number_and_method as i32, libc::SI_TIMER);
    signal.fields[..4].copy_from_slice(&[id, 0, value as i32, (value >> 32) as i32]);
    let (signal, thread) = match (number_and_method >> 32) as i32 {
        libc::SIGEV_NONE => (None, None),
        _ if !(1..=64).contains(&signal.number) => return Err(Errno::EINVAL.into()),
        libc::SIGEV_SIGNAL | libc::SIGEV_THREAD => (Some(signal), None),
        libc::SIGEV_THREAD_ID if k.threads_in(k.pid()).any(|own| own.id == thread as u32) => {
            (Some(signal), Some(thread as u32))
        }
        _ => return Err(Errno::EINVAL.into()),
    };
    k.memory().write_u32(a[2], id as u32)?;
    add(k, TimerId::Posix { id, clock }, signal, thread);
    Ok(0)
}

pub(super) fn timer_settime(k: &mut Kernel, a: Args) -> Reply {
    let ((index, kind), new) = (posix_timer(k, a.int(0))?, Setting::read(k, a[2], TIMESPEC)?);
    arm(k, index, new, kind, a.int(1) & libc::TIMER_ABSTIME != 0).report(k, a[3], TIMESPEC)
}

pub(super) fn timer_gettime(k: &mut Kernel, a: Args) -> Reply {
    let (index, _) = posix_timer(k, a.int(0))?;
    setting(k, index).report(k, a[1], TIMESPEC)
}

pub(super) fn timer_getoverrun(k: &mut Kernel, a: Args) -> Reply {
    posix_timer(k, a.int(0))?;
    Ok(k.own_process()
        .signals
        .overruns
        .get(&a.int(0))
        .map_or(0, |count| (*count).into()))
}

pub(super) fn timer_delete(k: &mut Kernel, a: Args) -> Reply {
    let (index, _) = posix_timer(k, a.int(0))?;
    k.own_process().timers.remove(index);
    k.own_process().signals.overruns.remove(&a.int(0));
    Ok(0)
}
