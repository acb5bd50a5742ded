//! Clock offsets and clock rate errors.

use super::{
    Span, format_duration,
    patterns::{self, NUMBER},
};
use crate::{
    Decoder, Vocabulary,
    language::{PlanRng, Value},
    yaml::Node,
};
use serde_json::Value as Json;
use serde_yaml::Value as Yaml;
use squall_history::SeededStream;
use squall_input::units::{self, Decimal};
use std::time::Duration;

/// An inclusive range of integers, from which planning draws one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Range {
    pub(crate) min: i64,
    pub(crate) max: i64,
}

impl Range {
    pub(crate) const fn fixed(n: i64) -> Range {
        Range { min: n, max: n }
    }

    /// Draws a random value from the range. The value is `min` plus a multiple of `step`.
    fn draw(self, rng: &mut SeededStream, step: i64) -> i64 {
        if self.min == self.max {
            return self.min;
        }
        let steps = (self.max - self.min) / step;
        self.min + step * rng.in_range(0..=steps.unsigned_abs()) as i64
    }

    fn planned(self) -> Option<i64> {
        (self.min == self.max).then_some(self.min)
    }

    fn to_text(self, text: impl Fn(i64) -> String) -> String {
        if self.min == self.max {
            text(self.min)
        } else {
            format!("{}..{}", text(self.min), text(self.max))
        }
    }

    /// Reads a signed value or a range of them. `magnitude` parses a value without its sign.
    fn read(
        decoder: &mut Decoder,
        node: &Node,
        what: &str,
        magnitude: impl Fn(&str) -> Result<u128, String>,
    ) -> Option<Range> {
        let signed = |text: &str| -> Result<i64, String> {
            let negated = text.trim().strip_prefix(['-', '\u{2212}']);
            let sign = if negated.is_some() { -1 } else { 1 };
            let value = i64::try_from(magnitude(negated.unwrap_or(text))?)
                .map_err(|_| "the value is too large".to_string())?;
            Ok(sign * value)
        };
        decoder.parsed(node, what, |text| {
            if text.contains("...") {
                return Err("write a range with two dots".to_string());
            }
            let (min, max) = text
                .split_once("..")
                .or_else(|| text.split_once(" to "))
                .unwrap_or((text, text));
            let min = signed(min)?;
            let max = signed(max)?;
            if min <= max {
                Ok(Range { min, max })
            } else {
                Err("put the smaller value first".to_string())
            }
        })
    }
}

/// Returns the JSON Schema for the text that [`Range::read`] accepts. `magnitude` is the regular
/// expression for one value without its sign.
fn signed_range_schema(magnitude: &str) -> Json {
    let end = format!(r"\s*([-−]\s*)?{magnitude}");
    patterns::or_zero(&format!(r"^{end}((\.\.|to){end})?$"))
}

/// A clock offset in nanoseconds, or a range of offsets such as `-6s..6s`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Shift(pub(crate) Range);

impl Value for Shift {
    type Planned = i64;

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let read = |text: &str| Ok(units::duration(text)?.as_nanos());
        Range::read(
            decoder,
            node,
            "a clock offset such as -6s, or a range such as -6s..6s",
            read,
        )
        .map(Shift)
    }

    fn write(&self) -> Yaml {
        let text = |nanos: i64| {
            format!(
                "{}{}",
                if nanos < 0 { "-" } else { "" },
                format_duration(Duration::from_nanos(nanos.unsigned_abs()))
            )
        };
        self.0.to_text(text).into()
    }

    fn form() -> String {
        "-6s, or a range such as -6s..6s".to_string()
    }

    fn schema(_vocabulary: &Vocabulary) -> Json {
        signed_range_schema(&patterns::time())
    }

    /// Draws an offset in steps of one microsecond.
    fn plan(&self, rng: &PlanRng) -> i64 {
        self.0.draw(&mut rng.stream(), 1_000)
    }

    fn planned(&self) -> Option<i64> {
        self.0.planned()
    }

    fn unplanned(planned: &i64) -> Self {
        Shift(Range::fixed(*planned))
    }
}

/// A clock rate error in parts per million, or a range such as `-1%..1%`. A positive error makes
/// the clock fast.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct RateError(pub(crate) Range);

impl Value for RateError {
    type Planned = i64;

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let read = |text: &str| {
            let (number, unit) = Decimal::split(text)?;
            let scale = match unit.to_lowercase().as_str() {
                "%" => 10_000,
                "ppm" => 1,
                "" if number.is_zero() => 1,
                _ => return Err("use the unit `%` or `ppm`".to_string()),
            };
            let (numerator, denominator) = number.fraction();
            let ppm = Some(numerator * scale)
                .filter(|scaled| scaled.is_multiple_of(denominator))
                .map(|scaled| scaled / denominator);
            ppm.ok_or_else(|| "the rate must be a multiple of 1ppm (0.0001%)".to_string())
        };
        Range::read(
            decoder,
            node,
            "a clock rate error such as 10% or -200ppm, or a range such as -5%..5%",
            read,
        )
        .map(RateError)
    }

    fn write(&self) -> Yaml {
        self.0.to_text(|ppm| format!("{ppm}ppm")).into()
    }

    fn form() -> String {
        "10%, -200ppm or a range".to_string()
    }

    fn schema(_vocabulary: &Vocabulary) -> Json {
        signed_range_schema(&format!(r"({NUMBER}\s*(%|[Pp][Pp][Mm])|\+?[0.]+)\s*"))
    }

    fn plan(&self, rng: &PlanRng) -> i64 {
        self.0.draw(&mut rng.stream(), 1)
    }

    fn planned(&self) -> Option<i64> {
        self.0.planned()
    }

    fn unplanned(planned: &i64) -> Self {
        RateError(Range::fixed(*planned))
    }
}

impl From<Span> for Range {
    fn from(span: Span) -> Range {
        let nanos = |time: Duration| i64::try_from(time.as_nanos()).unwrap_or(i64::MAX);
        Range {
            min: nanos(span.min),
            max: nanos(span.max),
        }
    }
}
