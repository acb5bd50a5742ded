//! libc's clock and sleep functions. In a node they use the node's clocks, with their drift and
//! jumps.

#![allow(unsafe_code, reason = "replaces functions of libc")]

use crate::{
    context::{ContextGuard, is_inside_node},
    jobs::{self, Wait},
    real::{call_real, duration},
    turn,
};
use libc::{c_int, c_void, clockid_t, time_t, timespec, timeval};
use squall_env::{Env, LocalInstant};
use squall_machine::{SimEnv, virtual_time};
use std::time::Duration;

/// The maximum simulated time that a blocking job may busy-wait before it is suspended to let the
/// rest of the simulation catch up.
const JOB_SLICE: Duration = Duration::from_millis(1);

/// Returns the node's monotonic time when the node's own code reads the clock. A blocking job that
/// has busy-waited for `JOB_SLICE` is suspended first.
pub(crate) fn read() -> LocalInstant {
    if jobs::is_job() && turn::elapsed() >= JOB_SLICE {
        sleep(Duration::ZERO);
    }
    turn::read_clock()
}

/// Blocks the calling thread of the node for `duration` of simulated time.
pub(crate) fn sleep(duration: Duration) {
    jobs::block(Wait::until(turn::now() + duration));
}

/// Returns the simulated value of `clock`, or `None` if the real clock should be read instead. In a
/// node, the CPU-time clocks follow the monotonic clock.
pub(crate) fn simulated_time(clock: clockid_t) -> Option<Duration> {
    let is_wall = match clock {
        libc::CLOCK_REALTIME
        | libc::CLOCK_REALTIME_COARSE
        | libc::CLOCK_REALTIME_ALARM
        | libc::CLOCK_TAI => true,
        libc::CLOCK_MONOTONIC
        | libc::CLOCK_MONOTONIC_RAW
        | libc::CLOCK_MONOTONIC_COARSE
        | libc::CLOCK_BOOTTIME => false,
        _ if is_inside_node() => false,
        _ => return None,
    };
    if is_inside_node() {
        let now = read();
        let _as_machine = ContextGuard::machine();
        let wall = || SimEnv::wall_now().0 + now.since(SimEnv::now()).as_nanos() as i64;
        let nanos = if is_wall {
            u64::try_from(wall()).unwrap_or(0)
        } else {
            now.0
        };
        return Some(Duration::from_nanos(nanos));
    }
    let (monotonic, wall) = virtual_time()?;
    Some(if is_wall { wall } else { monotonic })
}

// SAFETY: this has libc's signature, and the caller guarantees that `to` is writable.
#[unsafe(no_mangle)]
#[inline(never)]
pub(crate) unsafe extern "C" fn clock_gettime(clock: clockid_t, to: *mut timespec) -> c_int {
    match simulated_time(clock) {
        Some(at) => {
            // SAFETY: the caller guarantees that `to` is writable.
            unsafe {
                to.write(timespec {
                    tv_sec: at.as_secs() as _,
                    tv_nsec: at.subsec_nanos().into(),
                })
            };
            0
        }
        None => {
            // SAFETY: the caller meets the requirements of libc's function.
            unsafe { call_real!(clock_gettime(clock, to)) }
        }
    }
}

// SAFETY: this has libc's signature, and the caller guarantees that `to` is writable or null.
#[unsafe(no_mangle)]
#[inline(never)]
pub(crate) unsafe extern "C" fn gettimeofday(to: *mut timeval, zone: *mut c_void) -> c_int {
    match simulated_time(libc::CLOCK_REALTIME) {
        Some(_) if to.is_null() => 0,
        Some(at) => {
            // SAFETY: the caller guarantees that `to` is writable.
            unsafe {
                to.write(timeval {
                    tv_sec: at.as_secs() as _,
                    tv_usec: at.subsec_micros().into(),
                })
            };
            0
        }
        None => {
            // SAFETY: the caller meets the requirements of libc's function.
            unsafe { call_real!(gettimeofday(to, zone)) }
        }
    }
}

// SAFETY: this has libc's signature, and the caller guarantees that `to` is writable or null.
#[unsafe(no_mangle)]
#[inline(never)]
pub(crate) unsafe extern "C" fn time(to: *mut time_t) -> time_t {
    let mut now = timespec {
        tv_sec: 0,
        tv_nsec: 0,
    };
    // SAFETY: `now` is writable.
    unsafe { clock_gettime(libc::CLOCK_REALTIME, &raw mut now) };
    if !to.is_null() {
        // SAFETY: the caller guarantees that `to` is writable.
        unsafe { to.write(now.tv_sec) };
    }
    now.tv_sec
}

// SAFETY: libc's signature.
#[unsafe(no_mangle)]
#[inline(never)]
pub(crate) unsafe extern "C" fn nanosleep(
    requested: *const timespec,
    remaining: *mut timespec,
) -> c_int {
    if is_inside_node() && !requested.is_null() {
        // SAFETY: `requested` is not null, so it is readable.
        sleep(duration(unsafe { *requested }));
        return 0;
    }
    // SAFETY: the caller meets the requirements of libc's function.
    unsafe { call_real!(nanosleep(requested, remaining)) }
}

// SAFETY: libc's signature.
#[unsafe(no_mangle)]
#[inline(never)]
pub(crate) unsafe extern "C" fn clock_nanosleep(
    clock: clockid_t,
    flags: c_int,
    requested: *const timespec,
    remaining: *mut timespec,
) -> c_int {
    if is_inside_node() && !requested.is_null() {
        let start = if flags & libc::TIMER_ABSTIME == 0 {
            None
        } else {
            simulated_time(clock)
        };
        // SAFETY: `requested` is not null, so it is readable.
        sleep(duration(unsafe { *requested }).saturating_sub(start.unwrap_or_default()));
        return 0;
    }
    // SAFETY: the caller meets the requirements of libc's function.
    unsafe { call_real!(clock_nanosleep(clock, flags, requested, remaining)) }
}
