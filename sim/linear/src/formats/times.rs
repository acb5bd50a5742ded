//! Compares the order of the calls in a file with their times.
//!
//! The order in the file is the real-time order. A recorder reads the clock shortly before it
//! appends an event, so neighbouring times may be out of order. That cannot reverse two whole
//! calls, whereas joining the logs of several clients does.

use crate::call::CallId;

/// The invocation of a call, with its time.
#[derive(Clone, Copy)]
struct Start {
    call: CallId,
    time: f64,
}

/// The times against which the completion of an open call is compared.
#[derive(Clone, Copy)]
pub(super) struct Pending {
    start: Option<Start>,
    /// The latest start among the calls that had returned before this one was invoked.
    predecessor: Option<Start>,
}

/// Finds two calls that the file and their times put in opposite orders.
#[derive(Default)]
pub(super) struct Times {
    /// The latest start among the calls that have returned.
    latest: Option<Start>,
}

impl Times {
    pub(super) fn invoke(&self, call: CallId, time: Option<f64>) -> Pending {
        Pending {
            start: time.map(|time| Start { call, time }),
            predecessor: self.latest,
        }
    }

    /// Records a completion. `has_returned` is false if the outcome is unknown.
    ///
    /// # Errors
    /// Returns a call that is earlier in the file, but that began after this one had ended.
    pub(super) fn complete(
        &mut self,
        pending: Pending,
        time: Option<f64>,
        has_returned: bool,
    ) -> Result<(), CallId> {
        let Some(start) = pending.start else {
            return Ok(());
        };
        if let (Some(end), Some(predecessor)) = (time, pending.predecessor)
            && end.max(start.time) < predecessor.time
        {
            return Err(predecessor.call);
        }
        if has_returned && self.latest.is_none_or(|latest| latest.time < start.time) {
            self.latest = Some(start);
        }
        Ok(())
    }
}

/// Parses a number or an RFC 3339 date, which may be quoted or tagged `#inst`. Rounding may make two
/// times equal, but never reverses them.
pub(super) fn parse(text: &str) -> Option<f64> {
    let text = text.trim_start_matches("#inst").trim().trim_matches('"');
    let number = text.parse().ok().filter(|time: &f64| time.is_finite());
    number.or_else(|| date(text))
}

/// Returns the seconds since 1970 of a date such as `2026-01-02T03:04:05.678+01:00`.
fn date(text: &str) -> Option<f64> {
    const DAYS_BEFORE_1970: i64 = 719_469;
    let part = |start: usize, end: usize| text.get(start..end)?.parse::<i64>().ok();
    // A year that starts in March has its leap day at the end.
    let months = part(0, 4)? * 12 + part(5, 7)? - 3;
    let (year, month) = (months / 12, months % 12);
    let leap_days = year / 4 - year / 100 + year / 400;
    let days = 365 * year + leap_days + (153 * month + 2) / 5 + part(8, 10)? - DAYS_BEFORE_1970;
    let zone = 17
        + text
            .get(17..)?
            .find(['Z', 'z', '+', '-'])
            .unwrap_or(text.len() - 17);
    let offset = || Some(part(zone + 1, zone + 3)? * 60 + part(zone + 4, zone + 6)?);
    let offset_minutes = match text.as_bytes().get(zone) {
        Some(b'+') => offset()?,
        Some(b'-') => -offset()?,
        _ => 0,
    };
    let minutes = (days * 24 + part(11, 13)?) * 60 + part(14, 16)? - offset_minutes;
    Some((minutes * 60) as f64 + text[17..zone].parse::<f64>().ok()?)
}

#[cfg(test)]
mod tests {
    use super::parse;

    #[test]
    fn dates_are_seconds_since_1970() {
        for (text, expected) in [
            ("1970-01-01T00:00:01.5Z", Some(1.5)),
            ("\"2024-02-29 23:59:59\"", Some(1_709_251_199.0)),
            ("#inst \"2024-03-01T01:30:00+01:30\"", Some(1_709_251_200.0)),
            ("2024-02-29T19:00:00-05:00", Some(1_709_251_200.0)),
            ("2024-02-29", None),
            ("NaN", None),
        ] {
            assert_eq!(parse(text), expected, "{text}");
        }
    }
}
