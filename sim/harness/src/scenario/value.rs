//! Formats durations in the syntax of scenario files.

use squall_scenario::format_duration;
use std::{ops::RangeInclusive, time::Duration};

pub(super) fn signed(duration: Duration, is_negative: bool) -> String {
    format!(
        "{}{}",
        if is_negative { "-" } else { "" },
        format_duration(duration)
    )
}

pub(super) fn range(range: &RangeInclusive<Duration>) -> String {
    format!(
        "{}..{}",
        format_duration(*range.start()),
        format_duration(*range.end())
    )
}
