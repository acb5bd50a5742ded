//! Integers, booleans, optional values and seeds.

use super::patterns::NUMBER;
use crate::{
    Decoder, Vocabulary,
    language::{Part, PlanRng, Value, Visit, as_written, schema},
    yaml::Node,
};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use squall_input::units::Decimal;

/// Parses a whole number: `1000`, `1_000`, `1e3` or `1000.0`. On failure, returns a hint for the
/// user, which may be empty.
pub(super) fn parse_integer(text: &str) -> Result<u64, String> {
    if !text.contains(|c: char| c.is_ascii_digit()) {
        return Err(String::new());
    }
    let (number, rest) = Decimal::split(text)?;
    if text.trim().ends_with(".000") {
        return Err(
            "`.` could be a decimal point or a thousands separator: write `1`, `1000` or `1_000`"
                .to_string(),
        );
    }
    if !rest.is_empty() {
        return Err("write one decimal number, without a unit".to_string());
    }
    number
        .whole()
        .and_then(|whole| u64::try_from(whole).ok())
        .ok_or_else(String::new)
}

/// Parses a whole number, or an ascending range of them: `3..7`, `3 .. 7`, `3-7` or `3 to 7`.
pub(crate) fn parse_integer_range(text: &str) -> Option<(u32, u32)> {
    let ends = ["..", "-", "\u{2013}", " to "]
        .iter()
        .find_map(|separator| text.split_once(separator));
    let (low, high) = ends
        .filter(|_| !text.contains("..."))
        .unwrap_or((text, text));
    let end = |text: &str| u32::try_from(parse_integer(text).ok()?).ok();
    Some((end(low)?, end(high)?)).filter(|(low, high)| low <= high)
}

/// Returns the schema of the ranges that [`parse_integer_range`] accepts.
pub(crate) fn integer_range_schema() -> Json {
    schema::pattern(&format!(r"^\s*{NUMBER}\s*(\.\.|-|–|to)\s*{NUMBER}\s*$"))
}

/// A whole number from `MIN` to `MAX`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Number<const MIN: u64, const MAX: u64>(pub u64);

impl<const MIN: u64, const MAX: u64> Number<MIN, MAX> {
    /// Returns the number as a `u32`, saturating at `u32::MAX`.
    pub fn to_u32(self) -> u32 {
        u32::try_from(self.0).unwrap_or(u32::MAX)
    }
}

/// The threshold for `MAX` at or above which the description of a [`Number`] does not mention its
/// bounds.
const SHOWN_BOUND_MAX: u64 = 1_000_000;

impl<const MIN: u64, const MAX: u64> Value for Number<MIN, MAX> {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let read = |text: &str| {
            Some(parse_integer(text)?)
                .filter(|number| (MIN..=MAX).contains(number))
                .map(Number)
                .ok_or_else(String::new)
        };
        decoder.parsed(node, &format!("a whole number from {MIN} to {MAX}"), read)
    }

    fn write(&self) -> Yaml {
        self.0.into()
    }

    fn form() -> String {
        if MAX >= SHOWN_BOUND_MAX {
            "a number".to_string()
        } else {
            format!("{MIN} to {MAX}")
        }
    }

    fn schema(_vocabulary: &Vocabulary) -> Json {
        schema::integer(MIN, MAX)
    }

    fn parts(&mut self, key: &'static str, visit: &mut Visit<'_>) {
        visit(key, Part::Number(&mut self.0, MIN, MAX));
    }
}

impl Value for bool {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        decoder.flag(node)
    }

    fn write(&self) -> Yaml {
        (*self).into()
    }

    fn form() -> String {
        "true or false".to_string()
    }

    fn schema(_vocabulary: &Vocabulary) -> Json {
        json!({ "type": "boolean" })
    }

    fn parts(&mut self, key: &'static str, visit: &mut Visit<'_>) {
        visit(key, Part::Flag(self));
    }
}

impl<V: Value> Value for Option<V> {
    type Planned = Option<V::Planned>;

    fn absent() -> Option<Self> {
        Some(None)
    }

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        V::read(decoder, node).map(Some)
    }

    fn write(&self) -> Yaml {
        self.as_ref().map_or(Yaml::Null, Value::write)
    }

    fn form() -> String {
        V::form()
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        V::schema(vocabulary)
    }

    fn plan(&self, rng: &PlanRng) -> Self::Planned {
        self.as_ref().map(|value| value.plan(rng))
    }

    fn planned(&self) -> Option<Self::Planned> {
        match self {
            None => Some(None),
            Some(value) => value.planned().map(Some),
        }
    }

    fn unplanned(planned: &Self::Planned) -> Self {
        planned.as_ref().map(V::unplanned)
    }

    fn parts(&mut self, key: &'static str, visit: &mut Visit<'_>) {
        if let Some(value) = self {
            value.parts(key, visit);
        }
    }
}

/// An optional seed for generated content. If the scenario omits the seed, planning draws one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Seed(pub(crate) Option<u64>);

impl Value for Seed {
    type Planned = u64;

    fn absent() -> Option<Self> {
        Some(Seed(None))
    }

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        Number::<0, { u64::MAX }>::read(decoder, node).map(|seed| Seed(Some(seed.0)))
    }

    fn write(&self) -> Yaml {
        self.0.map_or(Yaml::Null, Into::into)
    }

    fn form() -> String {
        "a number".to_string()
    }

    fn schema(_vocabulary: &Vocabulary) -> Json {
        schema::integer(0, u64::MAX)
    }

    fn plan(&self, rng: &PlanRng) -> u64 {
        self.0.unwrap_or_else(|| rng.stream().bits() >> 1)
    }

    fn planned(&self) -> Option<u64> {
        self.0
    }

    fn unplanned(planned: &u64) -> Self {
        Seed(Some(*planned))
    }
}
