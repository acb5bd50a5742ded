//! The values of `--budget`, which are times or amounts of work.

use squall_engine::Allowance;
use squall_input::units::{self, Decimal, UnitError};
use std::time::Duration;

/// Parses an amount of work, or else a time in which a bare number is seconds.
pub(crate) fn parse(text: &str) -> Result<Allowance, String> {
    parse_with(text, units::budget)
}

/// Like [`parse`], but a time needs a unit.
pub(crate) fn parse_limit(text: &str) -> Result<Allowance, String> {
    parse_with(text, units::time_limit)
}

/// Returns the `given` budget, or else the work that usually takes `usual_s`.
pub(crate) fn or_usual(given: Option<Allowance>, usual_s: u64) -> Allowance {
    given.unwrap_or(Allowance::usual(Duration::from_secs(usual_s)))
}

fn parse_with(
    text: &str,
    time: fn(&str) -> Result<Duration, UnitError>,
) -> Result<Allowance, String> {
    let lower = text.trim().to_ascii_lowercase();
    let Some(amount) = lower.strip_suffix("units").or(lower.strip_suffix("unit")) else {
        return Ok(Allowance::of_time(time(text)?));
    };
    let expected = "write an amount of work as in `500k-units` or `2M-units`";
    let amount = amount.trim_end_matches([' ', '-']);
    let (number, prefix) =
        Decimal::split(amount).map_err(|error| format!("{error}: {expected}"))?;
    let scale = match prefix {
        "" => 1,
        "k" => 1_000,
        "m" => 1_000_000,
        "g" => 1_000_000_000,
        _ => return Err(expected.to_string()),
    };
    match u64::try_from(number.times(scale)).unwrap_or(u64::MAX) {
        0 => Err("the budget must be at least 1 unit".to_string()),
        units => Ok(Allowance::of_work(units)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_budget_is_work_only_if_it_says_so() {
        for (text, units) in [
            ("2M-units", 2_000_000),
            ("2m units", 2_000_000),
            ("1.5kunits", 1_500),
            ("1 Unit", 1),
            ("99999999999G-units", u64::MAX),
        ] {
            assert_eq!(parse(text), Ok(Allowance::of_work(units)), "{text}");
        }
        assert_eq!(
            parse("2m"),
            Ok(Allowance::of_time(Duration::from_secs(120)))
        );
        for text in [
            "units",
            "0-units",
            "0.5 units",
            "-2-units",
            "2s-units",
            "2KiB units",
        ] {
            assert!(parse(text).is_err(), "{text}");
        }
    }
}
