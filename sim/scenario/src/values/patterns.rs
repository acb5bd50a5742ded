//! Regular expressions for the JSON Schema. They match every spelling that the parsers accept, and
//! also some invalid text that only the parsers reject.

use serde_json::{Value as Json, json};

/// A regular expression that matches a non-negative decimal number.
pub(crate) const NUMBER: &str = r"\+?\.?[0-9][0-9_.]*([eE][-+]?[0-9]+)?";

/// Returns a pattern for a duration or zero, with any white space after it.
pub(super) fn time() -> String {
    format!(r"(({NUMBER}\s*[nuµμmshdNUMSHD][A-Za-z]*\s*)+|\+?[0.]+\s*)")
}

/// Returns a schema that accepts the number 0 or a string that matches `pattern`.
pub(super) fn or_zero(pattern: &str) -> Json {
    json!({ "type": ["string", "number"], "pattern": pattern, "minimum": 0, "maximum": 0 })
}
