//! The timers that send signals to a process. Times are in nanoseconds.

use super::{
    clock::{Clock, Deadline},
    signals::Signal,
};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TimerId {
    /// One of the three timers of `setitimer`, which survive `execve`.
    Interval(i32),
    /// A timer of `timer_create`, and the id of its clock.
    Posix { id: i32, clock: i32 },
}

/// The time at which a timer expires.
#[derive(Clone, Copy)]
pub(crate) enum Expiry {
    At(Deadline),
    /// The process has used this much CPU time.
    Busy(u64),
}

impl Expiry {
    /// Returns the time left for a process with the CPU time `busy`. It is negative after the expiry.
    pub(crate) fn time_left(self, clock: &Clock, busy: u64) -> i128 {
        match self {
            Expiry::At(deadline) => i128::from(clock.monotonic(deadline)) - i128::from(clock.now()),
            Expiry::Busy(time) => i128::from(time) - i128::from(busy),
        }
    }

    fn later_by(self, nanos: u64) -> Expiry {
        match self {
            Expiry::At(Deadline::Wall(time)) => {
                Expiry::At(Deadline::Wall(time.saturating_add(nanos)))
            }
            Expiry::At(Deadline::Monotonic(time)) => {
                Expiry::At(Deadline::Monotonic(time.saturating_add(nanos)))
            }
            Expiry::Busy(time) => Expiry::Busy(time.saturating_add(nanos)),
        }
    }
}

pub(crate) struct Timer {
    pub(crate) id: TimerId,
    /// `None` while the timer is disarmed.
    pub(crate) expiry: Option<Expiry>,
    /// The time between expirations, or 0 for a single one.
    pub(crate) interval: u64,
    pub(crate) signal: Option<Signal>,
    /// The thread that gets the signal, if it is not for the whole process.
    pub(crate) thread: Option<u32>,
}

impl Timer {
    /// Advances the timer past the present. Returns its signal if it has expired.
    pub(super) fn poll(&mut self, clock: &Clock, busy: u64) -> Option<Signal> {
        let expiry = self.expiry?;
        let late = u64::try_from(-expiry.time_left(clock, busy)).ok()?;
        let missed = late.checked_div(self.interval);
        self.expiry =
            missed.map(|missed| expiry.later_by((missed + 1).saturating_mul(self.interval)));
        let mut signal = self.signal?;
        if signal.code == libc::SI_TIMER {
            signal.fields.user_or_overrun = missed.unwrap_or(0).try_into().unwrap_or(i32::MAX);
        }
        Some(signal)
    }
}
