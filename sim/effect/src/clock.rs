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
                let direction = if *nanos < 0 { "back" } else { "forward" };
                let by = Duration::from_nanos(nanos.unsigned_abs());
                write!(f, "wall clock jumps {direction} by {by:?}")
            }
            ClockChange::Rate(0) => f.write_str("clock drift ended"),
            ClockChange::Rate(ppm) => {
                let direction = if *ppm < 0 { "slow" } else { "fast" };
                let percent = ppm.unsigned_abs() as f64 / 10_000.0;
                write!(f, "monotonic clock runs {percent}% {direction}")
            }
            ClockChange::Leap(by) => write!(f, "both clocks leap forward by {by:?}"),
            ClockChange::Reset => f.write_str("clock offset and drift are reset"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn drift_is_described_as_a_percentage() {
        for (ppm, text) in [
            (-50_000, "monotonic clock runs 5% slow"),
            (1, "monotonic clock runs 0.0001% fast"),
            (0, "clock drift ended"),
        ] {
            assert_eq!(ClockChange::Rate(ppm).to_string(), text);
        }
    }
}
