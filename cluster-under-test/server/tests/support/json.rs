//! Writes protobuf messages as JSON in randomly varied styles, optionally with errors.

use base64::{Engine as _, prelude::BASE64_STANDARD, prelude::BASE64_URL_SAFE_NO_PAD};
use prost_reflect::{DynamicMessage, FieldDescriptor, Kind, ReflectMessage as _, Value};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

/// A JSON writer that randomizes field order, naming, whitespace and number formats.
pub struct JsonWriter {
    pub rng: ChaCha8Rng,
    /// The number of valid values to write before writing an invalid one, or `None` if all values
    /// should be valid.
    invalid_after: Option<usize>,
    /// If true, uses encodings that protobuf's JSON mapping allows but etcd rejects.
    is_lenient: bool,
}

impl JsonWriter {
    pub fn new(seed: u64) -> JsonWriter {
        JsonWriter {
            rng: ChaCha8Rng::seed_from_u64(seed),
            invalid_after: None,
            is_lenient: false,
        }
    }

    /// Returns true with a probability of `percent` %.
    pub fn chance(&mut self, percent: u32) -> bool {
        self.rng.random_range(0..100) < percent
    }

    /// Writes JSON that etcd accepts.
    pub fn write(&mut self, message: &DynamicMessage) -> String {
        (self.invalid_after, self.is_lenient) = (None, false);
        self.object(message)
    }

    /// Writes JSON with URL-safe, unpadded base64, which protobuf's JSON mapping allows.
    pub fn write_leniently(&mut self, message: &DynamicMessage) -> String {
        (self.invalid_after, self.is_lenient) = (None, true);
        self.object(message)
    }

    /// Writes JSON that contains an invalid value or is truncated.
    pub fn write_invalid(&mut self, message: &DynamicMessage) -> String {
        (self.invalid_after, self.is_lenient) = (Some(self.rng.random_range(0..6)), false);
        let mut text = self.object(message);
        if self.invalid_after.take().is_some() {
            text.truncate(self.rng.random_range(1..text.len()));
        }
        text
    }

    fn pick<'a>(&mut self, choices: &[&'a str]) -> &'a str {
        choices[self.rng.random_range(0..choices.len())]
    }

    fn whitespace(&mut self) -> &'static str {
        self.pick(&["", "", "", "", "", " ", "\n\t", "\r\n "])
    }

    fn object(&mut self, message: &DynamicMessage) -> String {
        let mut parts = vec![];
        for field in message.descriptor().fields() {
            let value = if message.has_field(&field) {
                self.field(&field, &message.get_field(&field))
            } else if self.chance(90) {
                continue;
            } else if field.containing_oneof().is_some()
                || matches!(field.kind(), Kind::Message(_))
                || self.chance(50)
            {
                // Writing a default value would make an unset message or oneof field present, so
                // use null.
                "null".into()
            } else {
                self.field(&field, &message.get_field(&field))
            };
            let name = if self.chance(50) {
                field.name()
            } else {
                field.json_name()
            };
            parts.push(format!(
                "\"{name}\"{}:{}{value}",
                self.whitespace(),
                self.whitespace()
            ));
        }
        if self.chance(5) {
            parts.push(r#""unknown field":[1,{"key":null},"\u00e4"]"#.to_string());
        }
        for i in (1..parts.len()).rev() {
            parts.swap(i, self.rng.random_range(0..=i));
        }
        let between = format!("{},{}", self.whitespace(), self.whitespace());
        format!("{{{}{}}}", self.whitespace(), parts.join(&between))
    }

    fn field(&mut self, field: &FieldDescriptor, value: &Value) -> String {
        match value {
            Value::List(all) if self.count_down_to_invalid() => self
                .pick(&[
                    "{}",
                    "7",
                    "\"x\"",
                    if all.is_empty() { "true" } else { "[[]]" },
                ])
                .into(),
            Value::List(all) => {
                let all: Vec<String> = all
                    .iter()
                    .map(|value| self.value(&field.kind(), value))
                    .collect();
                format!("[{}{}]", self.whitespace(), all.join(","))
            }
            value => self.value(&field.kind(), value),
        }
    }

    fn count_down_to_invalid(&mut self) -> bool {
        let left = self.invalid_after;
        self.invalid_after = left.and_then(|left| left.checked_sub(1));
        left == Some(0)
    }

    fn value(&mut self, kind: &Kind, value: &Value) -> String {
        if self.count_down_to_invalid() {
            return self.invalid_value(kind).into();
        }
        match (kind, value) {
            (_, Value::Bool(is)) => is.to_string(),
            (_, Value::I32(number)) => self.number(number.to_string()),
            (_, Value::I64(number)) => self.number(number.to_string()),
            (_, Value::U32(number)) => self.number(number.to_string()),
            (_, Value::U64(number)) => self.number(number.to_string()),
            (Kind::Enum(of), Value::EnumNumber(number)) => match of.get_value(*number) {
                Some(known) if self.chance(50) => format!("\"{}\"", known.name()),
                _ => number.to_string(),
            },
            (_, Value::String(text)) => serde_json::Value::from(text.as_str()).to_string(),
            (_, Value::Bytes(bytes)) => {
                let text = if self.is_lenient {
                    BASE64_URL_SAFE_NO_PAD.encode(bytes)
                } else {
                    BASE64_STANDARD.encode(bytes)
                };
                // Some clients escape slashes, although JSON does not require it.
                let slash = self.pick(&["/", "\\/", "\\u002f"]);
                format!("\"{}\"", text.replace('/', slash))
            }
            (_, Value::Message(message)) => self.object(message),
            other => unreachable!("no request contains {other:?}"),
        }
    }

    fn number(&mut self, number: String) -> String {
        if self.chance(50) {
            format!("\"{number}\"")
        } else {
            number
        }
    }

    /// Returns a JSON value that is invalid for `kind`.
    fn invalid_value(&mut self, kind: &Kind) -> &'static str {
        match kind {
            Kind::Bool => self.pick(&["\"yes\"", "\"true\"", "1", "[]", "{}"]),
            // Unknown enum names are not used here, because newer gateways ignore them.
            Kind::Enum(_) => self.pick(&["3000000000", "true", "1.5", "[]"]),
            Kind::String => self.pick(&["7", "true", "{}", "[]"]),
            Kind::Bytes => self.pick(&["7", "true", "{}", "\"%\"", "\"A\"", "\"AA=A\""]),
            Kind::Message(_) => self.pick(&["7", "\"x\"", "[]", "true"]),
            _ => self.pick(&[
                "\"x\"",
                "\"\"",
                "true",
                "1.5",
                "{}",
                "[]",
                "9223372036854775808",
                "\"9223372036854775808\"",
                "-9223372036854775809",
                "1e30",
                "01",
                "+1",
                "0x1",
                "NaN",
            ]),
        }
    }
}
