//! The steps of the experiment that finds a deadlock in a Go process at its exit.
//!
//! Go's locks do not record their holders. The exiting goroutine therefore first sleeps, so that the
//! others can finish. If a lock keeps the same waiters, that goroutine unlocks it. In a deadlock, the
//! waiters then release the blocked holder, whose own unlock the runtime rejects. A lock that was left
//! locked has no holder, and a holder that sleeps or works is not among the blocked goroutines.

use super::profile::PROFILE_LINGER;
use crate::linux::tracee::{Blocked, GoLock, Memory};
use squall_collections::DynSort;

/// The sleeps before a lock is opened, in microseconds. Their sum is not a round number, at which
/// a sleeping holder would be likely to wake.
const SLEEPS: [u64; 5] = [100, 1_000, 10_000, 100_000, 1_246_000];

/// The time that the waiters of an opened lock get, in microseconds.
const RELEASE_TIME: u64 = 25_000;

/// The most locks that are opened, and the most sleeps that are added for held threads.
const LOCKS_MAX: usize = 8;
const EXTENSIONS_MAX: usize = 40;

/// A function of the program, and its argument.
type GoCall = (&'static str, u64);

fn sleep(micros: u64) -> GoCall {
    ("time.Sleep", 1_000 * micros)
}

#[derive(Default)]
pub(super) struct DelayedExit {
    /// The goroutine that has called `exit`.
    pub(super) goroutine: u64,
    /// The goroutines that were blocked before the last step.
    pub(super) blocked: Vec<Blocked>,
    /// The locks that have been opened. All but the last have been locked again.
    pub(super) opened: Vec<GoLock>,
    has_just_opened: bool,
    sleeps: usize,
    extensions: usize,
}

impl DelayedExit {
    /// Returns a call that lets the goroutines run that have not yet started.
    pub(super) fn linger() -> GoCall {
        sleep(PROFILE_LINGER / 1_000)
    }

    /// Returns the next call of the exiting goroutine, or `None` if there is no deadlock.
    pub(super) fn advance(
        &mut self,
        blocked: Vec<Blocked>,
        has_hold: bool,
        memory: &Memory,
    ) -> Option<GoCall> {
        if std::mem::take(&mut self.has_just_opened) {
            return Some(sleep(RELEASE_TIME));
        }
        if has_hold && self.sleeps == SLEEPS.len() {
            self.extensions += 1;
            return (self.extensions <= EXTENSIONS_MAX).then(|| sleep(RELEASE_TIME));
        }
        let earlier = std::mem::replace(&mut self.blocked, blocked);
        let is_stuck = |lock: &GoLock| {
            let mut waiters = earlier
                .iter()
                .filter(|it| it.lock == Some(*lock))
                .peekable();
            self.sleeps == 0
                || (waiters.peek().is_some() && waiters.all(|it| self.blocked.contains(it)))
        };
        let mut locks = Vec::from_iter(self.blocked.iter().filter_map(|it| it.lock));
        locks.dyn_sort();
        locks.dedup();
        // A writer that still waits for readers does not hold its lock.
        let is_held =
            |it: &GoLock| !matches!(it, GoLock::Write(at) if locks.contains(&GoLock::Read(*at)));
        let lock = locks.iter().copied().filter(is_held).find(is_stuck)?;
        if let Some(micros) = SLEEPS.get(self.sleeps) {
            self.sleeps += 1;
            return Some(sleep(*micros));
        }
        if self.opened.len() == LOCKS_MAX
            || self.opened.last().is_some_and(|it| !it.try_lock(memory))
        {
            return None;
        }
        self.blocked.retain(|it| earlier.contains(it));
        self.opened.push(lock);
        self.has_just_opened = true;
        lock.begin_unlock(memory)
    }
}
