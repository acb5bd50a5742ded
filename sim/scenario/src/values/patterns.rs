//! Regular expressions for the schema. They match every spelling that the parsers accept, and leave
//! finer errors to them.

use serde_json::{Value as Json, json};

/// A non-negative decimal number.
pub(crate) const NUMBER: &str = r"\+?\.?[0-9][0-9_.]*([eE][-+]?[0-9]+)?";

/// Returns a pattern for a duration or zero, with any white space after it.
pub(super) fn time() -> String {
    format!(r"(({NUMBER}\s*[nuµμmshdNUMSHD][A-Za-z]*\s*)+|\+?[0.]+\s*)")
}

/// Returns the schema of a string that matches the pattern, or the number 0.
pub(super) fn or_zero(pattern: &str) -> Json {
    json!({ "type": ["string", "number"], "pattern": pattern, "minimum": 0, "maximum": 0 })
}
