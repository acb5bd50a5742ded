//! Formatting of durations, and ranges of durations.

use squall_history::SeededStream;
use std::time::Duration;

/// Formats a duration in the largest unit that represents it exactly with up to three decimals.
pub fn format_duration(d: Duration) -> String {
    let nanos = d.as_nanos();
    for (unit, scale) in [("s", 1_000_000_000u128), ("ms", 1_000_000), ("us", 1_000)] {
        let step = scale / 1000;
        if nanos >= scale && nanos.is_multiple_of(step) || (nanos == 0 && unit == "s") {
            let (whole, part) = (nanos / scale, nanos % scale / step);
            let decimals = format!("{part:03}");
            let decimals = decimals.trim_end_matches('0');
            return if decimals.is_empty() {
                format!("{whole}{unit}")
            } else {
                format!("{whole}.{decimals}{unit}")
            };
        }
    }
    format!("{nanos}ns")
}

/// A duration, or an inclusive range of durations to draw from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Span {
    /// The shortest duration.
    pub min: Duration,
    /// The longest duration. It equals `min` if the span is fixed.
    pub max: Duration,
}

impl Span {
    /// Returns the span that contains only `d`.
    pub const fn fixed(d: Duration) -> Span {
        Span { min: d, max: d }
    }

    /// Returns the span from `min` to `max` milliseconds.
    pub const fn millis(min: u64, max: u64) -> Span {
        Span {
            min: Duration::from_millis(min),
            max: Duration::from_millis(max),
        }
    }

    /// Returns whether the span is a single duration.
    pub fn is_fixed(&self) -> bool {
        self.min == self.max
    }

    /// Draws a duration from the span, in whole microseconds so that plans stay readable.
    pub fn draw(&self, rng: &mut SeededStream) -> Duration {
        if self.is_fixed() {
            return self.min;
        }
        let (low, high) = (
            self.min.as_nanos().div_ceil(1_000) as u64,
            self.max.as_micros() as u64,
        );
        // The range contains no whole microsecond.
        if low > high {
            return self.min;
        }
        Duration::from_micros(rng.in_range(low..=high))
    }

    /// Formats the span as in a scenario: `1s` or `1s..3s`.
    pub fn to_text(self) -> String {
        if self.is_fixed() {
            format_duration(self.min)
        } else {
            format!(
                "{}..{}",
                format_duration(self.min),
                format_duration(self.max)
            )
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_input::units;

    #[test]
    fn parses_durations_exactly_and_rejects_invalid_ones() {
        for (text, nanos) in [
            ("250ms", 250_000_000u64),
            ("5s", 5_000_000_000),
            ("1.5s", 1_500_000_000),
            ("2m", 120_000_000_000),
            ("0s", 0),
            ("7ns", 7),
            ("1m30s", 90_000_000_000),
            ("1h2m3.5s", 3_723_500_000_000),
        ] {
            assert_eq!(
                units::duration(text).ok(),
                Some(Duration::from_nanos(nanos)),
                "{text}"
            );
        }
        for text in [
            "5",
            "s",
            "",
            "-5s",
            "1.2.3s",
            "99999999999999999999s",
            "30s1m",
            "1s1s",
            "1.5m3s",
            "1m30",
        ] {
            assert_eq!(units::duration(text).ok(), None, "{text}");
        }
    }

    #[test]
    fn formatted_durations_round_trip() {
        for nanos in [
            0,
            1,
            999,
            1_000,
            1_001,
            250_000_000,
            1_500_000_000,
            3_214_567_000,
            90_000_000_000,
            123_456_789_123,
        ] {
            let d = Duration::from_nanos(nanos);
            assert_eq!(
                units::duration(&format_duration(d)).ok(),
                Some(d),
                "{}",
                format_duration(d)
            );
        }
        assert_eq!(
            format_duration(Duration::from_micros(3_214_500)),
            "3214.5ms"
        );
        assert_eq!(format_duration(Duration::from_millis(3_200)), "3.2s");
    }
}
