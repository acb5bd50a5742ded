//! Durations, and ranges of them.

use super::{decimal::Decimal, error::UnitError};
use std::time::Duration;

const MILLISECOND: u64 = 1_000_000;
const SECOND: u64 = 1_000 * MILLISECOND;

/// The time units: each one's length in nanoseconds, and its lower-case spellings.
const UNITS: &[(u64, &[&str])] = &[
    (
        1,
        &["ns", "nsec", "nsecs", "nanos", "nanosecond", "nanoseconds"],
    ),
    (
        1_000,
        &[
            "us",
            "\u{b5}s",
            "\u{3bc}s",
            "usec",
            "usecs",
            "micros",
            "microsecond",
            "microseconds",
        ],
    ),
    (
        MILLISECOND,
        &[
            "ms",
            "msec",
            "msecs",
            "millis",
            "millisecond",
            "milliseconds",
        ],
    ),
    (SECOND, &["s", "sec", "secs", "second", "seconds"]),
    (60 * SECOND, &["m", "min", "mins", "minute", "minutes"]),
    (3_600 * SECOND, &["h", "hr", "hrs", "hour", "hours"]),
    (86_400 * SECOND, &["d", "day", "days"]),
];

/// Parses a duration: `250ms`, `1.5s`, `2 minutes`, or several parts with the largest unit first,
/// such as `1m30s`. Only `0` needs no unit. The result is rounded down to whole nanoseconds.
///
/// # Errors
/// If the text is not a duration, or its nanoseconds do not fit into 64 bits.
pub fn duration(text: &str) -> Result<Duration, UnitError> {
    let nanos = u64::try_from(nanos(text, None)?);
    nanos
        .map(Duration::from_nanos)
        .map_err(|_| UnitError::new("a duration can be at most 584 years"))
}

/// Parses a duration that serves as an upper limit, in the syntax of [`duration`]. A value above
/// 584 years is capped instead of rejected.
///
/// # Errors
/// If the text is not a duration.
pub fn time_limit(text: &str) -> Result<Duration, UnitError> {
    nanos(text, None).map(capped)
}

/// Parses a duration such as `1m30s`, or a number without a unit as seconds. A value above 584
/// years is capped.
///
/// # Errors
/// If the text is neither a number nor a duration.
pub fn seconds(text: &str) -> Result<Duration, UnitError> {
    nanos(text, Some(SECOND)).map(capped)
}

/// Parses a time budget: a duration such as `1m30s`, or a number without a unit as seconds. A value
/// above 584 years is capped.
///
/// # Errors
/// If the text is neither a number nor a duration, or is 0.
pub fn budget(text: &str) -> Result<Duration, UnitError> {
    Some(seconds(text)?)
        .filter(|time| !time.is_zero())
        .ok_or_else(|| UnitError::new("the budget must be greater than 0"))
}

/// Parses a whole number of milliseconds, written as a bare number or as a duration.
///
/// # Errors
/// If the text is neither, or has a fraction of a millisecond.
pub fn millis(text: &str) -> Result<u64, UnitError> {
    let (nanos, unit) = (nanos(text, Some(MILLISECOND))?, u128::from(MILLISECOND));
    if !nanos.is_multiple_of(unit) {
        return Err(UnitError::new(
            "the duration must be a whole number of milliseconds",
        ));
    }
    u64::try_from(nanos / unit).map_err(|_| UnitError::new("the duration is too long"))
}

/// Parses a range of durations: `1ms..5ms`, `1ms - 5ms`, `1ms to 5ms`, or `1..5ms` with one unit
/// for both ends. A single duration is returned as both ends. The ends are returned as written, so
/// the first may be the larger.
///
/// # Errors
/// If an end is missing or is not a duration.
pub fn time_range(text: &str) -> Result<(Duration, Duration), UnitError> {
    // `100ms...5s` must not be read as ending at `.5s`.
    if text.contains("...") || text.contains('\u{2026}') {
        return Err(UnitError::new(
            "write a range with two dots, as in `1s..5s`",
        ));
    }
    let dash = || {
        let is_sign = |before: &str| before.trim().is_empty() || before.ends_with(['e', 'E']);
        let (at, dash) = text
            .match_indices(['-', '\u{2013}'])
            .find(|(at, _)| !is_sign(&text[..*at]))?;
        Some((&text[..at], &text[at + dash.len()..]))
    };
    let Some((first, last)) = text
        .split_once("..")
        .or_else(|| text.split_once(" to "))
        .or_else(dash)
    else {
        return duration(text).map(|only| (only, only));
    };
    if first.trim().is_empty() || last.trim().is_empty() {
        return Err(UnitError::new("a range needs both ends, as in `1s..5s`"));
    }
    let end = duration(last)?;
    let (_, unit) = Decimal::split(last)?;
    let shares_unit =
        matches!(Decimal::split(first), Ok((_, ""))) && unit.chars().all(char::is_alphabetic);
    Ok((
        if shares_unit {
            duration(&format!("{first}{unit}"))?
        } else {
            duration(first)?
        },
        end,
    ))
}

fn capped(nanos: u128) -> Duration {
    Duration::from_nanos(u64::try_from(nanos).unwrap_or(u64::MAX))
}

/// Parses a duration into nanoseconds. `bare` is the unit to assume for a number without one.
fn nanos(text: &str, bare: Option<u64>) -> Result<u128, UnitError> {
    let text = text.trim();
    if !text.starts_with(|c: char| c.is_ascii_digit() || "+-.\u{2212}".contains(c))
        || text.contains(':')
    {
        return Err(UnitError::new(
            "write a number and a unit, as in `250ms`, `5s` or `1m30s`",
        ));
    }
    match (Decimal::split(text)?, bare) {
        ((number, ""), Some(unit)) => return Ok(number.times(unit)),
        ((number, ""), None) if number.is_zero() => return Ok(0),
        ((_, ""), None) => {
            return Err(UnitError::new(format!(
                "add a unit, as in `{text}s` or `{text}ms`"
            )));
        }
        ((_, "M"), _) => {
            return Err(UnitError::new(
                "`M` could mean minutes or months: write `m` or `min` for minutes",
            ));
        }
        _ => {}
    }
    let (mut rest, mut sum, mut previous) = (text, 0u128, u64::MAX);
    while !rest.is_empty() {
        let (number, after) = Decimal::split(rest)?;
        let (name, after) = after.split_at(
            after
                .find(|c: char| !c.is_alphabetic())
                .unwrap_or(after.len()),
        );
        rest = after.trim_start();
        if rest.starts_with(|c: char| !c.is_ascii_digit()) {
            return Err(UnitError::new(
                "write one duration, as in `250ms`, `5s` or `1m30s`",
            ));
        }
        let unit = unit(name)?;
        if unit >= previous || (!rest.is_empty() && number.whole().is_none()) {
            return Err(UnitError::new(
                "write each unit once, from largest to smallest, as in `1m30.5s`. Only the last \
                 number may have decimals",
            ));
        }
        (sum, previous) = (sum.saturating_add(number.times(unit)), unit);
    }
    Ok(sum)
}

fn unit(name: &str) -> Result<u64, UnitError> {
    if name.is_empty() {
        return Err(UnitError::new(
            "every part needs a unit in a duration such as `1m30s`",
        ));
    }
    let lower = name.to_lowercase();
    let found = UNITS
        .iter()
        .find(|(_, names)| names.contains(&lower.as_str()));
    found.map(|(nanos, _)| *nanos).ok_or_else(|| {
        UnitError::new(format!(
            "unknown unit `{name}`: use ns, us, ms, s, m, h or d"
        ))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spellings_of_a_duration_are_equivalent() {
        for (nanos, spellings) in [
            (0, &["0", "0s", "0.0", "0 ms"][..]),
            (20_000, &["20us", "20µs", "20 μs", "0.02ms", "20_000ns"]),
            (
                SECOND / 2,
                &[
                    "500ms",
                    ".5s",
                    "0.5 sec",
                    "500 MS",
                    "5e2ms",
                    "+500ms",
                    " 500\u{a0}ms\t",
                    "500\u{202f}millis",
                ],
            ),
            (
                90 * SECOND,
                &[
                    "90s",
                    "1m30s",
                    "1m 30s",
                    "1.5m",
                    "1.5min",
                    "1 Minute 30 Seconds",
                    "1M30S",
                    "0.025h",
                ],
            ),
            (86_400 * SECOND, &["1d", "24 hours", "23h59m60s"]),
        ] {
            for text in spellings {
                assert_eq!(duration(text), Ok(Duration::from_nanos(nanos)), "{text}");
            }
        }
    }

    #[test]
    fn errors_name_the_cause() {
        for (text, cause) in [
            ("5", "`5s` or `5ms`"),
            ("", "a number and a unit"),
            ("soon", "a number and a unit"),
            ("1:30", "`1m30s`"),
            ("-5s", "negative"),
            ("1,5s", "decimal point"),
            ("1 000 ms", "separate thousands"),
            ("5M", "minutes or months"),
            ("2 weeks", "unknown unit `weeks`"),
            ("1m30", "every part needs a unit"),
            ("30s1m", "largest to smallest"),
            ("1s1s", "each unit once"),
            ("1.5m3s", "Only the last number"),
            ("1s..2s", "one duration"),
            ("1m+2s", "one duration"),
            ("99999999999999999999s", "584 years"),
        ] {
            let error = duration(text).expect_err(text).to_string();
            assert!(error.contains(cause), "{text}: {error}");
        }
    }

    #[test]
    fn bare_numbers_take_the_unit_of_their_flag() {
        assert_eq!(seconds("60"), Ok(Duration::from_secs(60)));
        assert_eq!(seconds("1.5"), duration("1500ms"));
        assert_eq!(seconds("2m"), Ok(Duration::from_secs(120)));
        assert!(budget("0").is_err() && budget("90") == duration("1m30s"));
        assert_eq!(
            (
                millis("100"),
                millis("1.5s"),
                millis("18446744073709551615")
            ),
            (Ok(100), Ok(1500), Ok(u64::MAX))
        );
        assert!(millis("1.5").is_err() && millis("100us").is_err() && time_limit("60").is_err());
        assert_eq!(
            time_limit("18446744073709551615m"),
            Ok(Duration::from_nanos(u64::MAX))
        );
    }

    #[test]
    fn spellings_of_a_range_are_equivalent() {
        let millis = |first, last| Ok((Duration::from_millis(first), Duration::from_millis(last)));
        for text in [
            "1ms..5ms",
            "1ms .. 5ms",
            "1..5ms",
            "1-5 ms",
            "1ms - 5ms",
            "1ms–5ms",
            "1 ms to 5 ms",
            "1e-3s..5ms",
            "1e-3s-5ms",
        ] {
            assert_eq!(time_range(text), millis(1, 5), "{text}");
        }
        assert_eq!(
            (time_range("0..2s"), time_range("2s"), time_range("2s..1s")),
            (millis(0, 2000), millis(2000, 2000), millis(2000, 1000))
        );
        for text in [
            "100ms...5s",
            "1s…5s",
            "1s..",
            "..5s",
            "1s..5",
            "1..5",
            "1..1m30s",
            "1s..2s..3s",
            "-1s..2s",
            "1s--2s",
        ] {
            assert!(time_range(text).is_err(), "{text}");
        }
    }
}
