//! Exact decimal numbers.

use super::error::UnitError;

/// A non-negative decimal number, held exactly: `3`, `0.25`, `.5`, `+1_000` or `1e-3`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Decimal {
    numerator: u128,
    /// The smallest power of ten that yields an integer when multiplied by the number.
    denominator: u128,
}

/// The maximum number of significant digits in a number, and the maximum magnitude of its exponent.
/// With this limit, converting a number from the largest unit cannot overflow 128 bits.
const DIGITS_MAX: usize = 30;

impl Decimal {
    /// Parses the number at the start of `text`, and returns it with the rest of the text, both
    /// without surrounding white space.
    ///
    /// # Errors
    /// If `text` does not start with a number, or the number is negative, has a comma or is out of
    /// range.
    pub fn split(text: &str) -> Result<(Decimal, &str), UnitError> {
        let text = text.trim();
        if text.starts_with(['-', '\u{2212}']) {
            return Err(UnitError::new("the value cannot be negative"));
        }
        let (whole, rest) = digits(text.strip_prefix('+').unwrap_or(text));
        let (fraction, rest) = rest.strip_prefix('.').map_or((String::new(), rest), digits);
        if whole.is_empty() && fraction.is_empty() {
            return Err(UnitError::new("the value must start with a number"));
        }
        let (exponent, rest) = exponent(rest);
        let is_digit = |c: char| c.is_ascii_digit();
        if rest
            .strip_prefix([',', '\'', '\u{2019}', '.'])
            .unwrap_or(rest)
            .trim_start()
            .starts_with(is_digit)
        {
            return Err(UnitError::new(
                "use one `.` as the decimal point, and only `_` to separate thousands, as \
                 in `1.5` or `1_500`",
            ));
        }
        let fraction = fraction.trim_end_matches('0');
        let number = Decimal::new(
            &format!("{whole}{fraction}"),
            i64::from(exponent) - fraction.len() as i64,
        );
        Ok((
            number.ok_or_else(|| UnitError::new("the number has too many digits"))?,
            rest.trim_start(),
        ))
    }

    /// Returns `digits` times ten to the power of `exponent`.
    fn new(digits: &str, exponent: i64) -> Option<Decimal> {
        let significant = digits.trim_end_matches('0');
        let exponent = exponent + (digits.len() - significant.len()) as i64;
        let significant = significant.trim_start_matches('0');
        if significant.is_empty() {
            return Some(Decimal {
                numerator: 0,
                denominator: 1,
            });
        }
        let shift = usize::try_from(exponent.unsigned_abs())
            .ok()
            .filter(|shift| *shift <= DIGITS_MAX)?;
        if significant.len() + if exponent > 0 { shift } else { 0 } > DIGITS_MAX {
            return None;
        }
        let (number, power) = (significant.parse::<u128>().ok()?, 10u128.pow(shift as u32));
        Some(if exponent >= 0 {
            Decimal {
                numerator: number * power,
                denominator: 1,
            }
        } else {
            Decimal {
                numerator: number,
                denominator: power,
            }
        })
    }

    /// Returns whether the number is zero.
    pub fn is_zero(self) -> bool {
        self.numerator == 0
    }

    /// Returns the number as an integer, if it has no fractional part.
    pub fn whole(self) -> Option<u128> {
        (self.denominator == 1).then_some(self.numerator)
    }

    /// Returns the number as a numerator and a denominator. The denominator is a power of ten.
    pub fn fraction(self) -> (u128, u128) {
        (self.numerator, self.denominator)
    }

    /// Multiplies the number by `scale` and rounds down. Saturates at `u128::MAX`.
    pub fn times(self, scale: u64) -> u128 {
        let (scale, whole) = (u128::from(scale), self.numerator / self.denominator);
        let (mut part, mut denominator) = (self.numerator % self.denominator, self.denominator);
        // Digits that overflow the product are worth less than one unit of the result.
        while part.checked_mul(scale).is_none() {
            (part, denominator) = (part / 10, denominator / 10);
        }
        whole
            .saturating_mul(scale)
            .saturating_add(part * scale / denominator)
    }
}

/// Splits off the leading digits. A `_` between two digits is dropped.
fn digits(text: &str) -> (String, &str) {
    let bytes = text.as_bytes();
    let is_separator = |at: usize| {
        bytes[at] == b'_' && at > 0 && bytes.get(at + 1).is_some_and(u8::is_ascii_digit)
    };
    let end = (0..bytes.len())
        .find(|at| !bytes[*at].is_ascii_digit() && !is_separator(*at))
        .unwrap_or(bytes.len());
    (text[..end].replace('_', ""), &text[end..])
}

/// Splits off a leading exponent such as `e-3`. The exponent is 0 if there is none.
fn exponent(text: &str) -> (i32, &str) {
    let Some(signed) = text.strip_prefix(['e', 'E']) else {
        return (0, text);
    };
    let unsigned = signed.strip_prefix(['+', '-']).unwrap_or(signed);
    let rest = unsigned.trim_start_matches(|c: char| c.is_ascii_digit());
    if rest.len() == unsigned.len() {
        return (0, text);
    }
    (
        signed[..signed.len() - rest.len()]
            .parse()
            .unwrap_or(i32::MAX),
        rest,
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_parsed_exactly() {
        for (text, fraction, rest) in [
            ("3", (3, 1), ""),
            ("+1_000 ms", (1000, 1), "ms"),
            ("0.250", (25, 100), ""),
            (".5s", (5, 10), "s"),
            ("5.", (5, 1), ""),
            ("010", (10, 1), ""),
            ("1e-3", (1, 1000), ""),
            ("1.50E+2%", (150, 1), "%"),
            ("100e-2", (1, 1), ""),
            ("0.000", (0, 1), ""),
            ("2EiB", (2, 1), "EiB"),
            ("1__0", (1, 1), "__0"),
        ] {
            assert_eq!(
                Decimal::split(text).map(|(number, rest)| (number.fraction(), rest)),
                Ok((fraction, rest)),
                "{text}"
            );
        }
    }

    #[test]
    fn ambiguous_and_huge_numbers_are_rejected() {
        for text in [
            "",
            ".",
            "_1",
            "-1",
            "1,5",
            "1,000",
            "1 000",
            "1'000",
            "1.000.000",
            "1e99",
            "1e-99",
            "1e99999999999",
            &"9".repeat(40),
        ] {
            assert!(Decimal::split(text).is_err(), "{text}");
        }
    }

    #[test]
    fn products_round_down_and_never_overflow() {
        let times = |text: &str, scale| Decimal::split(text).unwrap().0.times(scale);
        assert_eq!(times("0.1", 1024), 102);
        assert_eq!(
            times(&format!("0.{}", "9".repeat(30)), 1 << 40),
            (1 << 40) - 1
        );
        assert_eq!(times("1e29", u64::MAX), u128::MAX);
    }
}
