//! Numbers that are not plain 64-bit integers.
//!
//! They are compared as exact decimals and never converted to floating point, so two different
//! numbers cannot become equal.

/// The maximum number of leading or trailing zeros that are written out in a decimal number. Beyond
/// that, the number is written with an exponent.
const ZEROS_MAX: i64 = 40;

/// Returns whether a token starts like a number.
pub(super) fn starts_like_number(token: &str) -> bool {
    matches!(
        token.as_bytes(),
        [b'0'..=b'9', ..] | [b'-' | b'+', b'0'..=b'9', ..]
    )
}

/// Returns the canonical spelling of a decimal number, or `None` if the token is not one.
///
/// `1.50` and `15e-1` both become `1.5`. In JSON, `2.0` becomes `2`. In EDN it stays `2.0`, because
/// Clojure distinguishes the two.
pub(super) fn canonical(token: &str, json: bool) -> Option<String> {
    let (sign, unsigned) = token
        .strip_prefix('-')
        .map_or(("", token.strip_prefix('+').unwrap_or(token)), |rest| {
            ("-", rest)
        });
    if let Some(hex) = unsigned
        .strip_prefix("0x")
        .or_else(|| unsigned.strip_prefix("0X"))
        .filter(|_| !json)
    {
        return u128::from_str_radix(hex.strip_suffix('N').unwrap_or(hex), 16)
            .ok()
            .map(|n| format!("{sign}{n}"));
    }
    let unsigned = if json {
        unsigned
    } else {
        unsigned.strip_suffix(['N', 'M']).unwrap_or(unsigned)
    };
    let (mantissa, exponent) = unsigned.split_once(['e', 'E']).unwrap_or((unsigned, "0"));
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let all = format!("{whole}{fraction}");
    if whole.is_empty() || !all.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    let significant = all.trim_end_matches('0');
    let exponent = i64::from(exponent.parse::<i32>().ok()?) - fraction.len() as i64
        + (all.len() - significant.len()) as i64;
    let digits = significant.trim_start_matches('0');
    let is_integer = whole.len() == unsigned.len();
    let point = if json || is_integer { "" } else { ".0" };
    let whole_digits = digits.len() as i64 + exponent;
    Some(if digits.is_empty() {
        format!("0{point}")
    } else if (exponent > ZEROS_MAX && (json || !is_integer)) || whole_digits < -ZEROS_MAX {
        format!("{sign}{digits}e{exponent}")
    } else if exponent >= 0 {
        format!("{sign}{digits}{}{point}", "0".repeat(exponent as usize))
    } else if whole_digits > 0 {
        format!(
            "{sign}{}.{}",
            &digits[..whole_digits as usize],
            &digits[whole_digits as usize..]
        )
    } else {
        format!("{sign}0.{}{digits}", "0".repeat(-whole_digits as usize))
    })
}
