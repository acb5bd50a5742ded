//! Gives unquoted numbers and booleans the text that Compose passes on, such as `1.1` for `1.10`.

/// Returns the text of an unquoted scalar, or `None` if it is not a number or a boolean.
pub(super) fn canonical(text: &str) -> Option<String> {
    if ["True", "TRUE", "False", "FALSE"].contains(&text) {
        return Some(text.to_lowercase());
    }
    let unsigned = text.strip_prefix(['-', '+']).unwrap_or(text);
    if !unsigned.starts_with(|c: char| c.is_ascii_digit() || c == '.') {
        return None;
    }
    let digits = unsigned.replace('_', "").to_lowercase();
    let sign = if text.starts_with('-') { "-" } else { "" };
    let number = integer(&digits)
        .map(|it| it.to_string())
        .or_else(|| float(&digits))?;
    Some(format!("{sign}{number}"))
}

fn integer(digits: &str) -> Option<u64> {
    let mut bases = [("0x", 16), ("0o", 8), ("0b", 2), ("0", 8), ("", 10)].into_iter();
    let (rest, base) =
        bases.find_map(|(prefix, base)| Some((digits.strip_prefix(prefix)?, base)))?;
    u64::from_str_radix(rest, base)
        .ok()
        .filter(|_| !rest.starts_with('+'))
}

/// Formats a number as Go does.
fn float(digits: &str) -> Option<String> {
    let number = digits.parse::<f64>().ok().filter(|it| it.is_finite())?;
    let scientific = format!("{number:e}");
    let (mantissa, exponent) = scientific.split_once('e')?;
    Some(match exponent.parse::<i32>().ok()? {
        -4..6 => number.to_string(),
        exponent => format!("{mantissa}e{exponent:+03}"),
    })
}
