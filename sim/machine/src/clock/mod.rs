//! A host's clocks and timers.
//!
//! The monotonic clock follows simulated time at an adjustable rate. It may leap forward, and goes
//! back only at a reboot. The wall clock is the monotonic clock plus an offset, which may jump.
//! Timers keep their *local* deadline, and are re-armed when the rate changes or the clock leaps.

mod sleep;
mod timers;

pub use sleep::SimSleep;
pub(crate) use timers::Timers;

use squall_effect::ClockChange;
use squall_env::{LocalInstant, WallTime};
use squall_history::SimTime;

/// One million parts per million: the rate of a perfect clock.
pub const PERFECT_RATE_PPM: u64 = 1_000_000;

/// The initial time of every wall clock, 2026-01-01 00:00:00 UTC, in nanoseconds since the Unix
/// epoch.
pub const WALL_START: i64 = 1_767_225_600_000_000_000;

/// The clocks of a host.
#[derive(Clone, Debug)]
pub(crate) struct Clock {
    base_time: SimTime,
    /// The reading at `base_time`. A reboot can make it negative.
    base_local: i64,
    rate_ppm: u64,
    wall_offset: i64,
    /// True while the clocks are stopped.
    is_stopped: bool,
    /// The nanoseconds for which they have been stopped until `base_time`, and by which the wall
    /// clock is behind.
    lag: i64,
}

impl Clock {
    /// Creates a perfect clock that reads `start` at the beginning of the run.
    pub(crate) fn new(start: LocalInstant) -> Clock {
        Clock {
            base_time: SimTime(0),
            base_local: start.0 as i64,
            rate_ppm: PERFECT_RATE_PPM,
            wall_offset: WALL_START - start.0 as i64,
            is_stopped: false,
            lag: 0,
        }
    }

    pub(crate) fn local(&self, now: SimTime) -> LocalInstant {
        let elapsed = now.0 - self.base_time.0;
        let elapsed = match self.rate_ppm {
            _ if self.is_stopped => 0,
            PERFECT_RATE_PPM => elapsed,
            rate => (u128::from(elapsed) * u128::from(rate) / u128::from(PERFECT_RATE_PPM)) as u64,
        };
        LocalInstant(elapsed.saturating_add_signed(self.base_local))
    }

    pub(crate) fn rate_ppm(&self) -> u64 {
        self.rate_ppm
    }

    pub(crate) fn wall(&self, now: SimTime) -> WallTime {
        WallTime(self.local(now).0 as i64 + self.wall_offset)
    }

    /// Returns the earliest simulated time at which the clock reads `deadline` or later.
    pub(crate) fn sim_time_of(&self, deadline: LocalInstant) -> SimTime {
        let ahead = deadline.0.saturating_add_signed(-self.base_local);
        let ahead = match self.rate_ppm {
            _ if self.is_stopped && ahead > 0 => return SimTime::MAX,
            PERFECT_RATE_PPM => u128::from(ahead),
            rate => (u128::from(ahead) * u128::from(PERFECT_RATE_PPM)).div_ceil(u128::from(rate)),
        };
        SimTime(
            self.base_time
                .0
                .saturating_add(u64::try_from(ahead).unwrap_or(u64::MAX)),
        )
    }

    /// Sets the whole seconds of the monotonic clock to `uptime`. The wall clock and the rate
    /// belong to the hardware, so they persist.
    pub(crate) fn reboot(&mut self, now: SimTime, uptime: u64) {
        const SECOND: i64 = 1_000_000_000;
        let shift = (uptime as i64 - self.local(now).0 as i64 / SECOND) * SECOND;
        self.base_local += shift;
        self.wall_offset -= shift;
    }

    fn rebase(&mut self, now: SimTime) {
        assert!(
            now >= self.base_time,
            "cannot change a clock at {now}: the clock was last changed at the later time {}",
            self.base_time
        );
        if self.is_stopped {
            self.lag += (now.0 - self.base_time.0) as i64;
        }
        self.base_local = self.local(now).0 as i64;
        self.base_time = now;
    }

    /// Stops or continues the clocks. The host's timers must then be rescheduled.
    pub(crate) fn set_stopped(&mut self, now: SimTime, is_stopped: bool) {
        self.rebase(now);
        self.is_stopped = is_stopped;
    }

    /// Removes the wall clock's lag. Returns false, and does nothing, while the clocks are stopped.
    pub(crate) fn catch_up(&mut self) -> bool {
        if !self.is_stopped {
            self.wall_offset += std::mem::take(&mut self.lag);
        }
        !self.is_stopped
    }
}

impl Clock {
    /// Applies `change` to the clocks at time `now`. Returns true if the host's timers must be
    /// rescheduled.
    pub(crate) fn change(&mut self, now: SimTime, change: ClockChange) -> bool {
        match change {
            ClockChange::Rate(ppm) => {
                self.rebase(now);
                // Keep the rate positive, so that the clock never stops.
                self.rate_ppm = PERFECT_RATE_PPM.saturating_add_signed(ppm).max(1);
            }
            ClockChange::Leap(by) => {
                self.rebase(now);
                self.base_local += by.as_nanos() as i64;
            }
            ClockChange::Reset => {
                self.rebase(now);
                self.rate_ppm = PERFECT_RATE_PPM;
                self.wall_offset = WALL_START + now.0 as i64 - self.base_local - self.lag;
            }
            ClockChange::Wall(nanos) => {
                self.wall_offset += nanos;
                return false;
            }
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stopped_time_stays_hidden_until_the_clock_catches_up() {
        let mut clock = Clock::new(LocalInstant(1_000));
        clock.set_stopped(SimTime(10), true);
        clock.change(SimTime(50), ClockChange::Reset);
        assert_eq!(clock.sim_time_of(LocalInstant(1_011)), SimTime::MAX);
        assert!(!clock.catch_up());
        clock.set_stopped(SimTime(110), false);
        clock.change(SimTime(115), ClockChange::Reset);
        assert_eq!(clock.sim_time_of(LocalInstant(1_020)), SimTime(120));
        assert_eq!(clock.wall(SimTime(120)), WallTime(WALL_START + 20));
        assert!(clock.catch_up());
        assert_eq!(clock.wall(SimTime(120)), WallTime(WALL_START + 120));
        assert_eq!(clock.local(SimTime(120)), LocalInstant(1_020));
    }

    #[test]
    fn deadline_converts_to_exact_sim_time_at_any_rate() {
        for ppm in [900_000, 999_999, 1_000_000, 1_000_001, 1_100_000] {
            let mut clock = Clock::new(LocalInstant(1_000));
            clock.rebase(SimTime(777));
            clock.rate_ppm = ppm;
            for ahead in [1, 999, 1_000_000, 123_456_789] {
                let deadline = LocalInstant(clock.local(SimTime(777)).0 + ahead);
                let when = clock.sim_time_of(deadline);
                assert!(clock.local(when) >= deadline, "fired early at {ppm} ppm");
                assert!(
                    clock.local(SimTime(when.0 - 1)) < deadline,
                    "fired late at {ppm} ppm"
                );
            }
        }
    }
}
