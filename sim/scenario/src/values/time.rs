//! Durations and ranges of durations.

use super::patterns::{self, NUMBER};
use crate::{
    Decoder, Vocabulary,
    language::{Part, PlanRng, Value, Visit, as_written, syntax_of},
    yaml::{Kind, Node, invalid},
};
use serde_json::Value as Json;
use serde_yaml::Value as Yaml;
use squall_effect::{Span, format_duration};
use squall_input::units;
use std::time::Duration;

impl Value for Duration {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        decoder.parsed(node, "a duration such as 250ms or 5s", |text| {
            Ok(units::duration(text)?)
        })
    }

    fn write(&self) -> Yaml {
        format_duration(*self).into()
    }

    fn form() -> String {
        "a duration".to_string()
    }

    fn schema(_vocabulary: &Vocabulary) -> Json {
        patterns::or_zero(&format!(r"^\s*{}$", patterns::time()))
    }

    fn parts(&mut self, key: &'static str, visit: &mut Visit<'_>) {
        visit(key, Part::Time(self));
    }
}

/// Returns the range from `min` to `max`.
pub(crate) fn span(min: Duration, max: Duration) -> Span {
    Span { min, max }
}

impl Value for Span {
    type Planned = Duration;

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        const WHAT: &str = "a duration such as 250ms, or a range such as 2s..6s";
        if !matches!(node.kind, Kind::Scalar(_)) {
            return decoder.error(invalid(node, WHAT).help("write a range as `MIN..MAX`"));
        }
        decoder.parsed(node, WHAT, |text| match units::time_range(text)? {
            (min, max) if min <= max => Ok(Span { min, max }),
            (max, min) => Err(format!(
                "put the shorter duration first: `{}`",
                Span { min, max }.to_text()
            )),
        })
    }

    fn write(&self) -> Yaml {
        self.to_text().into()
    }

    fn form() -> String {
        "a duration or a range".to_string()
    }

    fn schema(_vocabulary: &Vocabulary) -> Json {
        let time = patterns::time();
        patterns::or_zero(&format!(
            r"^\s*(({time}|{NUMBER}\s*)(\.\.|-|–|to)\s*)?{time}$"
        ))
    }

    fn plan(&self, rng: &PlanRng) -> Duration {
        self.draw(&mut rng.stream())
    }

    fn planned(&self) -> Option<Duration> {
        self.is_fixed().then_some(self.min)
    }

    fn unplanned(planned: &Duration) -> Span {
        Span::fixed(*planned)
    }

    fn parts(&mut self, key: &'static str, visit: &mut Visit<'_>) {
        visit(key, Part::Span(self));
    }
}

/// A fixed duration, or a range from which a new duration is drawn each time it is used during the
/// run. In contrast, planning resolves a [`Span`] to one value before the run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SampledSpan(pub Span);

impl Value for SampledSpan {
    as_written!();
    syntax_of!(Span);

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        Span::read(decoder, node).map(SampledSpan)
    }

    fn parts(&mut self, key: &'static str, visit: &mut Visit<'_>) {
        visit(key, Part::Span(&mut self.0));
    }
}

/// A whole number of seconds from `MIN` to `MAX`, written as a bare number or as a duration.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Seconds<const MIN: u64, const MAX: u64>(pub u64);

impl<const MIN: u64, const MAX: u64> Value for Seconds<MIN, MAX> {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        decoder.parsed(
            node,
            &format!("a whole number of seconds from {MIN} to {MAX}"),
            |text| {
                let time = units::seconds(text)?;
                (time.subsec_nanos() == 0 && (MIN..=MAX).contains(&time.as_secs()))
                    .then_some(Seconds(time.as_secs()))
                    .ok_or_else(String::new)
            },
        )
    }

    fn write(&self) -> Yaml {
        self.0.into()
    }

    fn form() -> String {
        format!("{MIN} to {MAX}")
    }

    fn schema(vocabulary: &Vocabulary) -> Json {
        serde_json::json!({ "anyOf": [
            crate::language::schema::integer(MIN, MAX),
            Duration::schema(vocabulary),
        ] })
    }

    fn parts(&mut self, key: &'static str, visit: &mut Visit<'_>) {
        visit(key, Part::Number(&mut self.0, MIN, MAX));
    }
}
