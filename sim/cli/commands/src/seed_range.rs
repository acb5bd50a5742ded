//! The parser for `--seeds A..B`.

use std::ops::Range;

/// Parses `A..B` as the seeds from `A` up to but excluding `B`. An empty range is an error.
pub(crate) fn parse(text: &str) -> Result<Range<u64>, String> {
    let (from, to) = text.split_once("..").ok_or("expected a range, A..B")?;
    let number = |text: &str| text.parse::<u64>().map_err(|e| format!("{text}: {e}"));
    match (number(from)?, number(to)?) {
        (from, to) if from < to => Ok(from..to),
        (from, to) if from == to => Err(format!("{from}..{to} is empty: the end is excluded")),
        (from, to) => Err(format!("{from}..{to} is reversed: write {to}..{from}")),
    }
}
