//! Sizes and transfer rates, in bytes.

use super::patterns::NUMBER;
use crate::{
    Decoder, Vocabulary,
    language::{Value, as_written, schema},
    yaml::Node,
};
use serde_json::{Value as Json, json};
use serde_yaml::Value as Yaml;
use squall_input::units;

/// Formats a size in the largest unit that divides it exactly.
fn format(bytes: u64) -> String {
    match bytes {
        n if n > 0 && n.is_multiple_of(1 << 20) => format!("{}MiB", n >> 20),
        n if n > 0 && n.is_multiple_of(1 << 10) => format!("{}KiB", n >> 10),
        n => format!("{n}B"),
    }
}

/// A number of bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Bytes(pub(crate) u64);

impl Value for Bytes {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        decoder.parsed(node, "a size such as 64KiB", |text| {
            match units::bytes(text)? {
                u64::MAX => Err("the size is too large".to_string()),
                bytes => Ok(Bytes(bytes)),
            }
        })
    }

    fn write(&self) -> Yaml {
        format(self.0).into()
    }

    fn form() -> String {
        "a number of bytes such as 64KiB".to_string()
    }

    fn schema(_vocabulary: &Vocabulary) -> Json {
        let text = schema::pattern(&format!(r"^\s*{NUMBER}\s*([BKMGTbkmgt][A-Za-z]*)?\s*$"));
        json!({ "anyOf": [text, { "type": "integer", "minimum": 0 }] })
    }
}

/// A positive rate in bytes per second.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ByteRate(pub(crate) u64);

impl Value for ByteRate {
    as_written!();

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        decoder.parsed(
            node,
            "a rate such as 64KiB/s",
            |text| match units::byte_rate(text)? {
                0 => Err(
                    "the rate must be at least 1B/s; to cut a link, use `partition`".to_string(),
                ),
                bytes => Ok(ByteRate(bytes)),
            },
        )
    }

    fn write(&self) -> Yaml {
        format!("{}/s", format(self.0)).into()
    }

    fn form() -> String {
        "64KiB/s".to_string()
    }

    fn schema(_vocabulary: &Vocabulary) -> Json {
        schema::pattern(&format!(
            r"^\s*{NUMBER}\s*[BKMGTbkmgt][A-Za-z]*\s*(/\s*[Ss][A-Za-z]*\s*)?$"
        ))
    }
}
