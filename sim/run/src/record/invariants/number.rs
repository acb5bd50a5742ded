//! The numbers that `never_decreases` compares.

use std::cmp::Ordering;

/// A number as a program has printed it. Integers are compared exactly.
#[derive(Clone, Copy, Debug)]
pub(super) enum Number {
    Integer(i128),
    Finite(f64),
}

impl Number {
    /// Parses `12`, `-1`, `0x1f`, `0.5` or `1.2e+06`.
    pub(super) fn parse(text: &str) -> Option<Number> {
        if let Some(digits) = text.strip_prefix("0x").or_else(|| text.strip_prefix("0X")) {
            return i128::from_str_radix(digits, 16).ok().map(Number::Integer);
        }
        if let Ok(integer) = text.parse() {
            return Some(Number::Integer(integer));
        }
        // `1e5` is more likely hexadecimal than a power of ten.
        let is_decimal = text.contains(['.', '+', '-']);
        let value = text.parse::<f64>().ok();
        (value.filter(|it| is_decimal && it.is_finite())).map(Number::Finite)
    }

    fn to_f64(self) -> f64 {
        match self {
            Number::Integer(value) => value as f64,
            Number::Finite(value) => value,
        }
    }
}

impl PartialEq for Number {
    fn eq(&self, other: &Number) -> bool {
        self.partial_cmp(other) == Some(Ordering::Equal)
    }
}

impl PartialOrd for Number {
    fn partial_cmp(&self, other: &Number) -> Option<Ordering> {
        match (self, other) {
            (Number::Integer(own), Number::Integer(other)) => own.partial_cmp(other),
            _ => self.to_f64().partial_cmp(&other.to_f64()),
        }
    }
}
