//! Messages as JSON, in the many forms that clients write, and with the mistakes that they make.

use base64::{Engine as _, prelude::BASE64_STANDARD, prelude::BASE64_URL_SAFE_NO_PAD};
use prost_reflect::{DynamicMessage, FieldDescriptor, Kind, ReflectMessage as _, Value};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;

/// Writes each message in another form.
pub struct Writer {
    pub rng: ChaCha8Rng,
    /// After so many more values comes one that is wrong.
    wrong_after: Option<usize>,
    /// Also as protobuf's JSON mapping allows it and etcd does not.
    is_lenient: bool,
}

impl Writer {
    pub fn new(seed: u64) -> Writer {
        Writer {
            rng: ChaCha8Rng::seed_from_u64(seed),
            wrong_after: None,
            is_lenient: false,
        }
    }

    pub fn one_of(&mut self, percent: u32) -> bool {
        self.rng.random_range(0..100) < percent
    }

    /// In a form that etcd reads.
    pub fn write(&mut self, message: &DynamicMessage) -> String {
        (self.wrong_after, self.is_lenient) = (None, false);
        self.object(message)
    }

    /// In one that the mapping allows: base64 of any kind.
    pub fn write_leniently(&mut self, message: &DynamicMessage) -> String {
        (self.wrong_after, self.is_lenient) = (None, true);
        self.object(message)
    }

    /// With a value that is wrong, or cut off.
    pub fn write_wrongly(&mut self, message: &DynamicMessage) -> String {
        (self.wrong_after, self.is_lenient) = (Some(self.rng.random_range(0..6)), false);
        let mut text = self.object(message);
        if self.wrong_after.take().is_some() {
            text.truncate(self.rng.random_range(1..text.len()));
        }
        text
    }

    fn any<'a>(&mut self, of: &[&'a str]) -> &'a str {
        of[self.rng.random_range(0..of.len())]
    }

    fn gap(&mut self) -> &'static str {
        self.any(&["", "", "", "", "", " ", "\n\t", "\r\n "])
    }

    fn object(&mut self, message: &DynamicMessage) -> String {
        let mut parts = vec![];
        for field in message.descriptor().fields() {
            let value = match message.has_field(&field) {
                true => self.field(&field, &message.get_field(&field)),
                false if self.one_of(90) => continue,
                // A message that is there is not one that is left out.
                false
                    if field.containing_oneof().is_some()
                        || matches!(field.kind(), Kind::Message(_))
                        || self.one_of(50) =>
                {
                    "null".into()
                }
                false => self.field(&field, &message.get_field(&field)),
            };
            let name = if self.one_of(50) {
                field.name()
            } else {
                field.json_name()
            };
            parts.push(format!("\"{name}\"{}:{}{value}", self.gap(), self.gap()));
        }
        if self.one_of(5) {
            parts.push(r#""what nobody knows":[1,{"key":null},"\u00e4"]"#.to_string());
        }
        for i in (1..parts.len()).rev() {
            parts.swap(i, self.rng.random_range(0..=i));
        }
        let between = format!("{},{}", self.gap(), self.gap());
        format!("{{{}{}}}", self.gap(), parts.join(&between))
    }

    fn field(&mut self, field: &FieldDescriptor, value: &Value) -> String {
        match value {
            Value::List(all) if self.is_wrong_now() => self
                .any(&[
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
                format!("[{}{}]", self.gap(), all.join(","))
            }
            value => self.value(&field.kind(), value),
        }
    }

    fn is_wrong_now(&mut self) -> bool {
        let left = self.wrong_after;
        self.wrong_after = left.and_then(|left| left.checked_sub(1));
        left == Some(0)
    }

    fn value(&mut self, kind: &Kind, value: &Value) -> String {
        if self.is_wrong_now() {
            return self.wrong(kind).into();
        }
        match (kind, value) {
            (_, Value::Bool(is)) => is.to_string(),
            (_, Value::I32(number)) => self.number(number.to_string()),
            (_, Value::I64(number)) => self.number(number.to_string()),
            (_, Value::U32(number)) => self.number(number.to_string()),
            (_, Value::U64(number)) => self.number(number.to_string()),
            (Kind::Enum(of), Value::EnumNumber(number)) => match of.get_value(*number) {
                Some(known) if self.one_of(50) => format!("\"{}\"", known.name()),
                _ => number.to_string(),
            },
            (_, Value::String(text)) => serde_json::Value::from(text.as_str()).to_string(),
            (_, Value::Bytes(bytes)) => {
                let text = match self.is_lenient {
                    true => BASE64_URL_SAFE_NO_PAD.encode(bytes),
                    false => BASE64_STANDARD.encode(bytes),
                };
                // Some escape what needs none.
                let slash = self.any(&["/", "\\/", "\\u002f"]);
                format!("\"{}\"", text.replace('/', slash))
            }
            (_, Value::Message(message)) => self.object(message),
            other => unreachable!("no request has {other:?}"),
        }
    }

    fn number(&mut self, number: String) -> String {
        if self.one_of(50) {
            format!("\"{number}\"")
        } else {
            number
        }
    }

    /// What this kind of value cannot be.
    fn wrong(&mut self, kind: &Kind) -> &'static str {
        match kind {
            Kind::Bool => self.any(&["\"yes\"", "\"true\"", "1", "[]", "{}"]),
            // Names that nobody knows are passed over by newer gateways.
            Kind::Enum(_) => self.any(&["3000000000", "true", "1.5", "[]"]),
            Kind::String => self.any(&["7", "true", "{}", "[]"]),
            Kind::Bytes => self.any(&["7", "true", "{}", "\"%\"", "\"A\"", "\"AA=A\""]),
            Kind::Message(_) => self.any(&["7", "\"x\"", "[]", "true"]),
            _ => self.any(&[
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
