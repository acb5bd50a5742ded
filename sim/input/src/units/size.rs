//! Sizes and transfer rates, in bytes.

use super::{decimal::Decimal, error::UnitError};

/// Parses a size with a unit: `512B`, `64KiB`, `1.5 GB` or `2g`. Only `0` needs no unit. The result
/// is rounded down to whole bytes.
///
/// All units are powers of 1024, so `1GB` equals `1GiB`. Values above `u64::MAX` bytes are capped.
///
/// # Errors
/// If the text is not a size, or could mean bits, as `1Mb` does.
pub fn size(text: &str) -> Result<u64, UnitError> {
    match split(text)? {
        (number, "") if !number.is_zero() => Err(UnitError::new(format!(
            "add a unit, as in `{0}MiB` or `{0}GiB`",
            text.trim()
        ))),
        (number, unit) => scaled(number, unit),
    }
}

/// Parses a [`size`] such as `64KiB`, or a number without a unit as bytes. Returns the number of
/// bytes.
///
/// # Errors
/// If the text is neither a whole number nor a size.
pub fn bytes(text: &str) -> Result<u64, UnitError> {
    let (number, unit) = split(text)?;
    scaled(number, unit)
}

/// Parses a transfer rate and returns it in bytes per second. The text is either a [`size`]
/// followed by `/s`, or a bit rate such as `100Mbit/s` or `100Mbps`. The units of a bit rate are
/// powers of 1000.
///
/// # Errors
/// If the text is not a rate, or could mean either bits or bytes, as `1mb/s` does.
pub fn byte_rate(text: &str) -> Result<u64, UnitError> {
    let expected =
        || UnitError::new("write bytes or bits per second, as in `64KiB/s` or `100Mbit/s`");
    let (number, unit) = split(text).map_err(|error| {
        if text.contains(|c: char| c.is_ascii_digit()) {
            error
        } else {
            expected()
        }
    })?;
    let per_second = unit
        .split_once('/')
        .filter(|(_, time)| matches!(time.trim().to_lowercase().as_str(), "s" | "sec" | "second"));
    let per_second = per_second.map(|(unit, _)| unit.trim_end());
    let lower = per_second.unwrap_or(unit).to_lowercase();
    let bits = unit
        .strip_suffix("bps")
        .or_else(|| lower.strip_suffix("bit"))
        .or_else(|| lower.strip_suffix("bits"));
    if let Some(prefix) = bits {
        let power = ["", "k", "m", "g", "t"]
            .iter()
            .position(|known| prefix.eq_ignore_ascii_case(known))
            .ok_or_else(expected)?;
        return Ok(capped(number.times(1000u64.pow(power as u32)) / 8));
    }
    match per_second.or_else(|| unit.strip_suffix("ps")) {
        Some(unit)
            if unit.ends_with('B')
                || lower.ends_with("ib")
                || lower.ends_with("byte")
                || lower.ends_with("bytes") =>
        {
            scaled(number, unit)
        }
        Some(unit) if !unit.is_empty() => Err(UnitError::new(format!(
            "`{unit}` could mean bits or bytes: write `MB/s` for megabytes or `Mbit/s` for megabits"
        ))),
        _ => Err(expected()),
    }
}

fn split(text: &str) -> Result<(Decimal, &str), UnitError> {
    if text
        .trim_start()
        .starts_with(|c: char| c.is_ascii_digit() || "+-.\u{2212}".contains(c))
    {
        Decimal::split(text)
    } else {
        Err(UnitError::new(
            "write a number and a unit, as in `64KiB` or `2GiB`",
        ))
    }
}

fn scaled(number: Decimal, unit: &str) -> Result<u64, UnitError> {
    if matches!(unit, "Kb" | "Mb" | "Gb" | "Tb") {
        return Err(UnitError::new(format!(
            "`{unit}` could mean bits or bytes: write `{}` for bytes",
            unit.to_uppercase()
        )));
    }
    let shift = match unit.to_lowercase().trim_end_matches('s') {
        _ if unit.is_empty() => 0,
        "b" | "byte" => 0,
        "kib" | "kb" | "kilobyte" | "kibibyte" => 10,
        "mib" | "mb" | "megabyte" | "mebibyte" => 20,
        "gib" | "gb" | "gigabyte" | "gibibyte" => 30,
        "tib" | "tb" | "terabyte" | "tebibyte" => 40,
        // These have no plural: `5ms` is not a size.
        _ => match unit.to_lowercase().as_str() {
            "k" | "ki" => 10,
            "m" | "mi" => 20,
            "g" | "gi" => 30,
            "t" | "ti" => 40,
            _ => {
                return Err(UnitError::new(format!(
                    "unknown unit `{unit}`: use B, KiB, MiB, GiB or TiB"
                )));
            }
        },
    };
    if shift == 0 && number.whole().is_none() {
        return Err(UnitError::new(
            "a number of bytes must be whole: add a unit such as KiB or MiB",
        ));
    }
    Ok(capped(number.times(1 << shift)))
}

fn capped(bytes: u128) -> u64 {
    u64::try_from(bytes).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spellings_of_a_size_are_equivalent() {
        for text in [
            "1.5GiB",
            "1.5 GB",
            "1.5gb",
            "1.5G",
            "1536Mi",
            "1_536m",
            "1536 megabytes",
            "1572864kB",
            "1610612736 B",
        ] {
            assert_eq!(
                (size(text), bytes(text)),
                (Ok(3 << 29), Ok(3 << 29)),
                "{text}"
            );
        }
        assert_eq!(
            (bytes("256"), size("0"), size("0.1KB")),
            (Ok(256), Ok(0), Ok(102))
        );
        assert_eq!(size("18446744073709551615GB"), Ok(u64::MAX));
    }

    #[test]
    fn errors_name_the_cause() {
        for (text, cause) in [
            ("512", "`512MiB`"),
            ("2Gb", "bits or bytes"),
            ("5ms", "unknown unit `ms`"),
            ("5s", "unknown unit `s`"),
            ("1.5B", "must be whole"),
            ("1,5GB", "decimal point"),
            ("-1GB", "negative"),
            ("plenty", "a number and a unit"),
        ] {
            let error = size(text).expect_err(text).to_string();
            assert!(error.contains(cause), "{text}: {error}");
        }
    }

    #[test]
    fn rates_distinguish_bits_from_bytes() {
        for text in [
            "1MiB/s",
            "1 MB / s",
            "1MBps",
            "1024 kib/sec",
            "1048576 bytes/second",
        ] {
            assert_eq!(byte_rate(text), Ok(1 << 20), "{text}");
        }
        for text in ["8Mbit/s", "8 Mbps", "8mbit", "8000 kbits/s", "0.008Gbps"] {
            assert_eq!(byte_rate(text), Ok(1_000_000), "{text}");
        }
        for text in [
            "1Mb/s",
            "1mb/s",
            "1M/s",
            "1MB",
            "100",
            "100/s",
            "1MB/min",
            "1Mbit/min",
            "1MBPS",
            "fast",
        ] {
            assert!(byte_rate(text).is_err(), "{text}");
        }
    }
}
