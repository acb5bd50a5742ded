//! The `grpc-timeout` header (gRPC over HTTP/2, "Requests": at most eight digits and a unit).

use std::time::Duration;

/// The name of the `grpc-timeout` header.
pub const GRPC_TIMEOUT: &str = "grpc-timeout";
/// [`GRPC_TIMEOUT`] as a parsed header name.
pub(crate) static HEADER: http::HeaderName = http::HeaderName::from_static(GRPC_TIMEOUT);

/// The name of the header that limits the time until the response headers arrive. Unlike
/// `grpc-timeout`, it does not limit how long a response stream stays open.
pub(crate) static RESPONSE_HEADER: http::HeaderName =
    http::HeaderName::from_static("squall-response-timeout");

/// Parses a `grpc-timeout` value, or returns `None` if it is malformed.
pub fn parse_timeout(value: &str) -> Option<Duration> {
    let (digits, unit) = value.split_at_checked(value.len().checked_sub(1)?)?;
    if digits.is_empty() || digits.len() > 8 || !digits.bytes().all(|b| b.is_ascii_digit()) {
        return None;
    }
    let n: u64 = digits.parse().ok()?;
    Some(match unit {
        "H" => Duration::from_secs(n * 3600),
        "M" => Duration::from_secs(n * 60),
        "S" => Duration::from_secs(n),
        "m" => Duration::from_millis(n),
        "u" => Duration::from_micros(n),
        "n" => Duration::from_nanos(n),
        _ => return None,
    })
}

/// Formats a `grpc-timeout` value in the finest unit that fits in eight digits, rounding up.
pub fn format_timeout(timeout: Duration) -> String {
    let nanos = timeout.as_nanos();
    for (unit, size) in [
        ("n", 1u128),
        ("u", 1_000),
        ("m", 1_000_000),
        ("S", 1_000_000_000),
        ("M", 60_000_000_000),
    ] {
        let n = nanos.div_ceil(size);
        if n < 100_000_000 {
            return format!("{n}{unit}");
        }
    }
    format!("{}H", nanos.div_ceil(3_600_000_000_000).min(99_999_999))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_grpc_timeout_values() {
        for (value, expect) in [
            ("5S", Some(Duration::from_secs(5))),
            ("250m", Some(Duration::from_millis(250))),
            ("1H", Some(Duration::from_secs(3600))),
            ("99999999n", Some(Duration::from_nanos(99_999_999))),
            ("", None),
            ("m", None),
            ("100000000n", None),
            ("-5S", None),
            ("5", None),
            ("5ü", None),
        ] {
            assert_eq!(parse_timeout(value), expect, "{value:?}");
        }
    }

    #[test]
    fn formatted_timeout_round_trips_without_shrinking() {
        for nanos in [
            0,
            1,
            99_999_999,
            100_000_001,
            1_234_567_890_123,
            86_400_000_000_000,
        ] {
            let timeout = Duration::from_nanos(nanos);
            let back =
                parse_timeout(&format_timeout(timeout)).expect("a formatted timeout must parse");
            assert!(
                back >= timeout && back <= timeout + timeout / 1000,
                "{timeout:?} became {back:?}"
            );
        }
    }
}
