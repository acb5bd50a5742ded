//! Lets a worker stop its run at the time limit, so that the history so far can be checked and saved.

use std::{
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

/// The most time that is charged between two checks. A longer gap may be a suspension.
const GAP_MAX: Duration = Duration::from_secs(2);

/// The remaining time, and the [`real_time`] at which that was true.
static LEFT: Mutex<Option<(Duration, Duration)>> = Mutex::new(None);

fn left() -> MutexGuard<'static, Option<(Duration, Duration)>> {
    LEFT.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Returns the time that a worker gets after its `limit`, before it is killed.
pub(crate) fn grace(limit: Duration) -> Duration {
    (limit / 2).min(Duration::from_secs(30))
}

/// Sets the time after which the runs of this process and of its clones stop.
pub(crate) fn set(limit: Option<Duration>) {
    if limit.is_some() {
        squall_run::internal::stop_runs_when(has_passed);
    }
    *left() = limit.map(|it| (it, real_time()));
}

fn has_passed() -> bool {
    left().as_mut().is_some_and(|(left, checked)| {
        let before = std::mem::replace(checked, real_time());
        *left = left.saturating_sub(checked.saturating_sub(before).min(GAP_MAX));
        left.is_zero()
    })
}

/// Reads a clock that a simulation does not replace.
#[allow(unsafe_code, reason = "std has no `times`")]
fn real_time() -> Duration {
    // SAFETY: `tms` consists of integers, and the pointer is valid during the call.
    let (ticks, per_second) = unsafe {
        (
            libc::times(&mut std::mem::zeroed()),
            libc::sysconf(libc::_SC_CLK_TCK),
        )
    };
    Duration::try_from_secs_f64(ticks as f64 / per_second as f64).unwrap_or_default()
}
