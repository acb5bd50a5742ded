//! A program's view of its host's clocks.
//!
//! Nodes compute in parallel, so a program's work must not advance the machine's time. Its clock
//! runs ahead of its host's instead, and the program sleeps whenever the lead grows too large.

use crate::linux::objects::Now;
use crate::linux::sys::pages::{SharedPages, Word};
use squall_env::Env;
use squall_machine::{SimEnv, WALL_START};
use std::{sync::atomic::Ordering::Relaxed, time::SystemTime};

pub(crate) const NANOS_PER_SECOND: u64 = 1_000_000_000;

/// The length of a clock tick in nanoseconds, as `times` counts them.
pub(crate) const TICK: u64 = 10_000_000;

/// The lead over the host's clock, in nanoseconds, at which the program sleeps.
const LEAD_MAX: u64 = 50_000;

/// The first second after the latest supported date: 2200-01-01.
const DATE_END: u64 = 7_258_118_400;

/// A point in time, in nanoseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Deadline {
    Monotonic(u64),
    /// A time since the Unix epoch. It moves when the wall clock jumps.
    Wall(u64),
}

/// The clock readings that a thread may make before it must make a system call.
#[derive(Clone, Copy)]
pub(crate) struct Readings {
    pub(crate) count: u64,
    /// The virtual time that each takes.
    pub(crate) nanos: u64,
}

/// The clocks of a program. All times are in nanoseconds.
#[derive(Default)]
pub(crate) struct Clock {
    now: u64,
    /// The host's monotonic time during this poll.
    host_now: u64,
    /// The time that the host must reach before the program continues.
    resumes_at: u64,
    /// The wall time minus the monotonic time.
    wall_offset: i64,
    /// The program's wall time minus its host's.
    date_offset: i64,
}

impl Clock {
    /// Returns a clock whose wall time was `date` at the start of the simulation, or `None` if that
    /// date is out of range.
    pub(super) fn starting_at(date: SystemTime) -> Option<Clock> {
        let since_epoch = date.duration_since(SystemTime::UNIX_EPOCH).ok()?;
        (since_epoch.as_secs() < DATE_END).then(|| Clock {
            date_offset: since_epoch.as_nanos() as i64 - WALL_START,
            ..Clock::default()
        })
    }

    /// Catches up with the host's clocks.
    pub(crate) fn synchronize(&mut self) {
        self.host_now = SimEnv::now().0;
        self.wall_offset = SimEnv::wall_now().0 + self.date_offset - self.host_now as i64;
        self.now = self.now.max(self.host_now);
    }

    pub(crate) fn now(&self) -> u64 {
        self.now
    }

    pub(crate) fn wall(&self) -> u64 {
        self.now.saturating_add_signed(self.wall_offset)
    }

    pub(crate) fn readings(&self) -> Now {
        Now {
            monotonic: self.now,
            wall: self.wall(),
        }
    }

    /// Returns whether the program must wait for its host's clock.
    pub(crate) fn is_too_far_ahead(&self) -> bool {
        self.now > self.host_now + LEAD_MAX || self.host_now < self.resumes_at
    }

    /// Stops the program until the rest of the simulation has done all that is due now.
    pub(super) fn wait_for_host(&mut self) {
        self.spend(1);
        self.resumes_at = self.now;
    }

    /// Accounts for `nanos` of computing.
    pub(crate) fn spend(&mut self, nanos: u64) {
        self.now += nanos;
    }

    pub(crate) fn after(&self, nanos: u64) -> Deadline {
        Deadline::Monotonic(self.now.saturating_add(nanos))
    }

    /// Returns the monotonic time of `deadline`.
    pub(crate) fn monotonic(&self, deadline: Deadline) -> u64 {
        match deadline {
            Deadline::Monotonic(time) => time,
            Deadline::Wall(time) => time.saturating_add_signed(-self.wall_offset),
        }
    }

    /// Returns the time left until `deadline`.
    pub(crate) fn until(&self, deadline: Deadline) -> u64 {
        self.monotonic(deadline).saturating_sub(self.now)
    }

    /// Sets the clock that the vDSO reads, before a thread runs.
    pub(crate) fn publish(&self, pages: &SharedPages, readings: Readings) {
        pages.word(Word::Time).store(self.now, Relaxed);
        pages
            .word(Word::WallOffset)
            .store(self.wall_offset as u64, Relaxed);
        pages.word(Word::Budget).store(readings.count, Relaxed);
        pages
            .word(Word::ReadingNanos)
            .store(readings.nanos, Relaxed);
    }

    /// Accounts for the readings that a thread has made since [`Clock::publish`]. Returns whether
    /// it has used up all of them.
    pub(crate) fn collect(&mut self, pages: &SharedPages, readings: Readings) -> bool {
        let spent = pages
            .word(Word::Time)
            .load(Relaxed)
            .saturating_sub(self.now);
        self.spend(spent.min(readings.count * readings.nanos));
        spent >= readings.count * readings.nanos
    }
}
