//! Text and names.

use crate::{
    Decoder,
    language::{Value, as_text, schema},
    yaml::Node,
};
use serde_json::json;

/// Returns whether the text is a valid name: 1 to 80 ASCII letters, digits, dashes or underscores.
pub(crate) fn is_valid_name(text: &str) -> bool {
    !text.is_empty()
        && text.len() <= 80
        && text
            .bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || byte == b'-' || byte == b'_')
}

/// A prefix of keys or paths.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Prefix(pub String);

impl Value for Prefix {
    as_text!("a prefix", json!({ "type": "string" }));

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        decoder
            .text(node, "a prefix")
            .map(|text| Prefix(text.to_string()))
    }
}

/// A key in the service's store, of 1 to 200 bytes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AnyKey(pub String);

impl Value for AnyKey {
    // A YAML parser may read an unquoted key as a number or a boolean.
    as_text!(
        "a key",
        json!({ "type": ["string", "number", "boolean"], "minLength": 1, "maxLength": 200 })
    );

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let read =
            |text: &str| (!text.is_empty() && text.len() <= 200).then(|| AnyKey(text.to_string()));
        decoder.scalar(node, "a key of 1 to 200 bytes", read)
    }
}

/// A prefix of file paths.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct PathPrefix(pub(crate) String);

impl Value for PathPrefix {
    as_text!("a path prefix", schema::pattern("^[A-Za-z0-9_./-]*$"));

    fn read(decoder: &mut Decoder, node: &Node) -> Option<Self> {
        let plain = |text: &str| {
            text.bytes()
                .all(|byte| byte.is_ascii_alphanumeric() || b"-_./".contains(&byte))
                .then(|| text.to_string())
        };
        decoder
            .scalar(node, "a path prefix such as wal", plain)
            .map(PathPrefix)
    }
}
