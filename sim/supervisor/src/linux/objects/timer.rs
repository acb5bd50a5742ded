//! Timer descriptors (`timerfd`). Times are in nanoseconds.

use super::events::Edges;
use nix::errno::Errno;
use std::sync::{Arc, Mutex, MutexGuard, Weak};

/// The readings of both clocks at one instant.
#[derive(Clone, Copy)]
pub(crate) struct Now {
    pub(crate) monotonic: u64,
    pub(crate) wall: u64,
}

impl Now {
    fn wall_offset(self) -> u64 {
        self.wall.wrapping_sub(self.monotonic)
    }
}

/// The schedule of an armed timer.
#[derive(Clone, Copy)]
pub(crate) struct Schedule {
    /// The time of the next expiration that has not been counted.
    pub(crate) next: u64,
    /// True if `next` is a wall time, so that a jump of the wall clock moves it.
    pub(crate) follows_wall_clock: bool,
    /// True if a jump of the wall clock makes the next read fail with `ECANCELED`.
    pub(crate) reports_jumps: bool,
}

struct State {
    schedule: Option<Schedule>,
    /// The time between expirations, or 0 for a timer that expires once.
    interval: u64,
    /// The number of expirations since the last read.
    expirations: u64,
    /// The offset of the wall clock when the timer was last updated.
    wall_offset: u64,
    has_clock_jumped: bool,
    edges: Edges,
}

impl State {
    fn is_readable(&self) -> bool {
        self.expirations > 0 || self.has_clock_jumped
    }

    /// Counts the expirations up to `now`, and returns the time left until the next one.
    fn update(&mut self, now: Now) -> Option<u64> {
        let (was_readable, mut schedule) = (self.is_readable(), self.schedule?);
        let offset = std::mem::replace(&mut self.wall_offset, now.wall_offset());
        self.has_clock_jumped |= schedule.reports_jumps && offset != now.wall_offset();
        let time = if schedule.follows_wall_clock {
            now.wall
        } else {
            now.monotonic
        };
        if let Some(late) = time.checked_sub(schedule.next) {
            let count = 1 + late.checked_div(self.interval).unwrap_or(0);
            self.expirations += count;
            schedule.next = (schedule.next).saturating_add(count.saturating_mul(self.interval));
            self.schedule = (self.interval > 0).then_some(schedule);
        }
        if self.is_readable() && !was_readable {
            self.edges.add();
        }
        self.schedule.map(|schedule| schedule.next - time)
    }
}

fn lock(state: &Mutex<State>) -> MutexGuard<'_, State> {
    state.lock().expect("this mutex is never poisoned")
}

pub(crate) struct TimerFd {
    /// True for a timer of `CLOCK_REALTIME`.
    pub(crate) uses_wall_clock: bool,
    state: Arc<Mutex<State>>,
}

impl TimerFd {
    pub(super) fn is_readable(&self) -> bool {
        lock(&self.state).is_readable()
    }

    pub(super) fn edges(&self) -> u64 {
        lock(&self.state).edges.count()
    }

    /// Returns the interval, and the time until the next expiration or 0 if there is none.
    pub(crate) fn get(&self, now: Now) -> [u64; 2] {
        let mut state = lock(&self.state);
        [state.interval, state.update(now).unwrap_or(0)]
    }

    /// Arms or disarms the timer, and forgets its expirations.
    pub(crate) fn set(&self, now: Now, schedule: Option<Schedule>, interval: u64) {
        let mut state = lock(&self.state);
        (state.schedule, state.interval, state.expirations) = (schedule, interval, 0);
        (state.wall_offset, state.has_clock_jumped) = (now.wall_offset(), false);
        state.update(now);
    }

    pub(crate) fn read(&self, now: Now, len: usize) -> Result<Vec<u8>, Errno> {
        if len < 8 {
            return Err(Errno::EINVAL);
        }
        let mut state = lock(&self.state);
        state.update(now);
        match std::mem::take(&mut state.expirations) {
            _ if std::mem::take(&mut state.has_clock_jumped) => Err(Errno::ECANCELED),
            0 => Err(Errno::EAGAIN),
            count => Ok(count.to_le_bytes().to_vec()),
        }
    }
}

/// The timer descriptors of a node.
#[derive(Default)]
pub(crate) struct TimerFds(Vec<Weak<Mutex<State>>>);

impl TimerFds {
    pub(crate) fn create(&mut self, uses_wall_clock: bool, edges: Edges) -> TimerFd {
        let state = Arc::new(Mutex::new(State {
            schedule: None,
            interval: 0,
            expirations: 0,
            wall_offset: 0,
            has_clock_jumped: false,
            edges,
        }));
        self.0.retain(|other| other.strong_count() > 0);
        self.0.push(Arc::downgrade(&state));
        TimerFd {
            uses_wall_clock,
            state,
        }
    }

    /// Makes the timers that are due readable, and returns the monotonic time at which the next
    /// one becomes readable.
    pub(crate) fn expire(&self, now: Now) -> Option<u64> {
        let times_left = self.0.iter().filter_map(|state| {
            let state = state.upgrade()?;
            let mut state = lock(&state);
            state.update(now).filter(|_| !state.is_readable())
        });
        times_left
            .min()
            .map(|left| now.monotonic.saturating_add(left))
    }
}
