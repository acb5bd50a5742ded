//! The timers that send signals: `alarm`, `setitimer` and `timer_create`. Times are in nanoseconds.

use super::time::{ClockKind, clock_kind, read_duration, write_duration};
use crate::linux::{
    abi::{ClockId, Flags, Ptr, Symbolic, Time},
    kernel::{Deadline, Expiry, Kernel, NANOS_PER_SECOND, Reply, Signal, Timer, TimerId},
};
use libc::{itimerspec, itimerval, sigevent, timespec, timeval};
use nix::errno::Errno;
use std::mem::offset_of;

/// The most timers that a process may have at once.
const TIMERS_MAX: usize = 1_024;

/// The shortest interval between two expirations. Each one costs real time.
const INTERVAL_MIN: u64 = 50_000;

/// The least time that an armed timer reports, which is not zero even as a `timeval`.
const TIME_LEFT_MIN: i128 = 1_000;

/// The `itimerspec` or `itimerval` of a timer. A value of 0 means that the timer is disarmed.
#[derive(Clone, Copy, Default)]
struct Setting {
    interval: u64,
    value: u64,
}

/// Both structures are a pair of times: the interval, and then the value.
impl Setting {
    fn read(k: &Kernel, address: Ptr<impl Time>) -> Result<Setting, Errno> {
        let field = |index| read_duration(k, address.element(index))?.ok_or(Errno::EINVAL);
        Ok(Setting {
            interval: field(0)?,
            value: field(1)?,
        })
    }

    /// Writes the setting to `address`, unless that is null.
    fn report(self, k: &Kernel, address: Ptr<impl Time>) -> Reply {
        if !address.is_null() {
            write_duration(k, address, self.interval)?;
            write_duration(k, address.element(1), self.value)?;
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
    let left = expiry.map(|expiry| expiry.time_left(&k.clock, busy).max(TIME_LEFT_MIN));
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

pub(super) fn alarm(k: &mut Kernel, seconds: u32) -> Reply {
    let (index, kind) = interval_timer(k, libc::ITIMER_REAL)?;
    let value = u64::from(seconds) * NANOS_PER_SECOND;
    Ok(
        match arm(k, index, Setting { interval: 0, value }, kind, false).value {
            0 => 0,
            left => (left.saturating_add(NANOS_PER_SECOND / 2) / NANOS_PER_SECOND).max(1) as i64,
        },
    )
}

pub(super) fn setitimer(
    k: &mut Kernel,
    id: i32,
    new: Ptr<itimerval>,
    old: Ptr<itimerval>,
) -> Reply {
    let (index, kind) = interval_timer(k, id)?;
    let new = (!new.is_null())
        .then(|| Setting::read(k, new.cast::<timeval>()))
        .transpose()?;
    arm(k, index, new.unwrap_or_default(), kind, false).report(k, old.cast::<timeval>())
}

pub(super) fn getitimer(k: &mut Kernel, id: i32, out: Ptr<itimerval>) -> Reply {
    let (index, _) = interval_timer(k, id)?;
    setting(k, index).report(k, out.cast::<timeval>())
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

pub(super) fn timer_create(
    k: &mut Kernel,
    clock: ClockId,
    event: Ptr<sigevent>,
    out: Ptr<u32>,
) -> Reply {
    let clock = clock.0;
    clock_kind(clock)?;
    if k.own_process().timers.len() >= TIMERS_MAX {
        return Err(Errno::EAGAIN.into());
    }
    let id = (0..)
        .find(|id| posix_timer(k, *id).is_err())
        .expect("some id is free");
    let (value, number, method, thread) = if event.is_null() {
        (id as u64, libc::SIGALRM, libc::SIGEV_SIGNAL, 0)
    } else {
        let len = offset_of!(sigevent, sigev_notify_thread_id) + size_of::<libc::pid_t>();
        let event = k.memory().get_prefix(event, len)?;
        let (value, thread) = (event.sigev_value.sival_ptr, event.sigev_notify_thread_id);
        (value as u64, event.sigev_signo, event.sigev_notify, thread)
    };
    let mut signal = Signal::new(number, libc::SI_TIMER);
    (signal.fields.source, signal.fields.value) = (id, value);
    let (signal, thread) = match method {
        libc::SIGEV_NONE => (None, None),
        _ if !(1..=64).contains(&signal.number) => return Err(Errno::EINVAL.into()),
        libc::SIGEV_SIGNAL | libc::SIGEV_THREAD => (Some(signal), None),
        libc::SIGEV_THREAD_ID if k.threads_in(k.pid()).any(|own| own.id == thread as u32) => {
            (Some(signal), Some(thread as u32))
        }
        _ => return Err(Errno::EINVAL.into()),
    };
    k.memory().set(out, id as u32)?;
    add(k, TimerId::Posix { id, clock }, signal, thread);
    Ok(0)
}

pub(super) fn timer_settime(
    k: &mut Kernel,
    id: i32,
    flags: Flags,
    new: Ptr<itimerspec>,
    old: Ptr<itimerspec>,
) -> Reply {
    let ((index, kind), new) = (
        posix_timer(k, id)?,
        Setting::read(k, new.cast::<timespec>())?,
    );
    arm(k, index, new, kind, flags.has(libc::TIMER_ABSTIME)).report(k, old.cast::<timespec>())
}

pub(super) fn timer_gettime(k: &mut Kernel, id: i32, out: Ptr<itimerspec>) -> Reply {
    let (index, _) = posix_timer(k, id)?;
    setting(k, index).report(k, out.cast::<timespec>())
}

pub(super) fn timer_getoverrun(k: &mut Kernel, id: i32) -> Reply {
    posix_timer(k, id)?;
    Ok(k.own_process()
        .signals
        .overruns
        .get(&id)
        .map_or(0, |count| (*count).into()))
}

pub(super) fn timer_delete(k: &mut Kernel, id: i32) -> Reply {
    let (index, _) = posix_timer(k, id)?;
    k.own_process().timers.remove(index);
    k.own_process().signals.overruns.remove(&id);
    Ok(0)
}
