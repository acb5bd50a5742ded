//! Changes to a host's clocks.

use std::{fmt, time::Duration};

/// A change to a host's clocks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClockChange {
    /// The wall clock jumps by this many nanoseconds. A negative value sets it back.
    Wall(i64),
    /// The monotonic clock runs this many parts per million too fast. 0 restores the correct rate.
    Rate(i64),
    /// The monotonic clock and the wall clock both jump forward by this duration.
    Leap(Duration),
    /// The wall clock is set to the true time, and the monotonic clock to the correct rate.
    Reset,
}

impl fmt::Display for ClockChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ClockChange::Wall(nanos) => {
                write!(
                    f,
                    "wall clock {} {:?}",
                    if *nanos < 0 { "back" } else { "ahead" },
                    Duration::from_nanos(nanos.unsigned_abs())
                )
            }
            ClockChange::Rate(0) => f.write_str("monotonic clock runs exactly"),
            ClockChange::Rate(ppm) => write!(f, "monotonic clock runs {ppm} ppm too fast"),
            ClockChange::Leap(by) => write!(f, "monotonic clock leaps {by:?}"),
            ClockChange::Reset => f.write_str("clocks are set right"),
        }
    }
}
