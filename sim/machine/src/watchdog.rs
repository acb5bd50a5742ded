//! The watchdog, which detects a run that is stuck inside a single poll. The watchdog executes on
//! the thread that started the run.
//!
//! It measures CPU time and counts samples instead of reading a clock, so that a loaded or
//! suspended computer or a debugger does not trigger it.

use crate::{
    abort::{Abort, AbortKind},
    heartbeat, platform,
    progress::Progress,
};
use std::{
    sync::{
        atomic::Ordering,
        mpsc::{Receiver, RecvTimeoutError},
    },
    time::Duration,
};

pub(crate) const DEFAULT_LIMIT: Duration = Duration::from_secs(5);
const TICK: Duration = Duration::from_millis(100);
/// The factor by which the watchdog's limit is multiplied for code that runs outside of tasks, such
/// as hashing the final state.
const OUTSIDE_FACTOR: u32 = 4;

/// Returns the CPU time that one poll may take, from `SQUALL_WATCHDOG`. `None` disables the
/// watchdog.
///
/// # Errors
/// If the variable is not a number of seconds.
pub(crate) fn limit() -> Result<Option<Duration>, String> {
    let Some(text) = std::env::var_os("SQUALL_WATCHDOG") else {
        return Ok(Some(DEFAULT_LIMIT));
    };
    match text
        .to_str()
        .and_then(|text| Duration::try_from_secs_f64(text.parse().ok()?).ok())
    {
        Some(limit) => Ok(Some(limit).filter(|limit| !limit.is_zero())),
        None => Err(format!(
            "SQUALL_WATCHDOG is {text:?}: set it to a number of seconds, or to 0 to disable the \
             watchdog"
        )),
    }
}

/// Waits until the run's thread drops the sender of `finished`. Returns an error if that thread is
/// stuck and will never finish.
pub(crate) fn supervise(
    progress: &Progress,
    finished: &Receiver<()>,
    limit: Option<Duration>,
) -> Result<(), Abort> {
    let mut stall: Option<Stall> = None;
    while finished.recv_timeout(TICK) == Err(RecvTimeoutError::Timeout) {
        heartbeat::report(progress.now());
        stall.take_if(|_| progress.is_unwatched.load(Ordering::Relaxed));
        let position = progress.position();
        let found = match (
            progress.abandoned(),
            limit.filter(|_| !progress.is_frozen.load(Ordering::Relaxed)),
            stall.as_mut().filter(|stall| stall.position == position),
        ) {
            (Some(why), ..) => Some((AbortKind::Unsupported, why.to_string())),
            (None, None, _) => None,
            (None, Some(limit), Some(stall)) => stall
                .check(progress, limit)
                .map(|why| (AbortKind::NoProgress, why)),
            (None, Some(_), None) => {
                stall = Some(Stall {
                    position,
                    cpu_at_start: None,
                    blocked: Duration::ZERO,
                });
                None
            }
        };
        if let Some((kind, why)) = found {
            let host = position
                .1
                .map_or("harness code outside of any task".to_string(), |host| {
                    progress.name(host)
                });
            // An unsupported call may be what made the code hang or crash.
            return Err(progress.aborted().cloned().unwrap_or(Abort {
                kind,
                message: format!("{host}: {why}"),
            }));
        }
    }
    Ok(())
}

/// A poll that has lasted for more than one [`TICK`] of the watchdog.
struct Stall {
    position: (u64, Option<usize>),
    cpu_at_start: Option<Duration>,
    /// The total time during this poll for which the watchdog found all other threads asleep.
    blocked: Duration,
}

impl Stall {
    fn check(&mut self, progress: &Progress, limit: Duration) -> Option<String> {
        let cpu = progress.cpu_time();
        let allowed = if self.position.1.is_some() {
            limit
        } else {
            limit.saturating_mul(OUTSIDE_FACTOR)
        };
        if cpu.saturating_sub(*self.cpu_at_start.get_or_insert(cpu)) >= allowed {
            return Some(format!(
                "ran for {allowed:?} of CPU time without yielding. This is usually an endless \
                 loop, or a busy wait for something that only another task can do. Add an \
                 `.await` that sleeps; if the computation really takes this long, raise \
                 SQUALL_WATCHDOG (seconds)"
            ));
        }
        // A running thread may be a checker that the run is waiting for. A thread that waits for
        // another process may wait for a pager, or for a supervised binary, which has its own limit.
        if platform::current().other_threads_sleep() {
            self.blocked += TICK;
        }
        (self.blocked >= (limit / 2).max(5 * TICK)).then(|| {
            "blocked its thread, and nothing can wake it. This is usually a deadlock: a std or \
             parking_lot lock held across an `.await` or locked twice, or a blocking wait for \
             another task. Release the lock earlier, or use the async types of tokio::sync"
                .to_string()
        })
    }
}
