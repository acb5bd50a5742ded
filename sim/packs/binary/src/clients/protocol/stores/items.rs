//! The text in which a row or an object holds a list of values: each is percent-encoded, and ends
//! with a comma. Such a text needs no further escaping in SQL.

use percent_encoding::{NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use serde_json::Value as Json;
use squall_generic::Returns;

pub(super) fn escape(text: &str) -> String {
    utf8_percent_encode(text, NON_ALPHANUMERIC).to_string()
}

pub(super) fn item(value: &str) -> String {
    escape(value) + ","
}

/// Returns the values in `text`, or `None` if the last one is incomplete.
pub(super) fn items(text: &str) -> Option<Vec<String>> {
    let all = text.split_terminator(',');
    let decoded = all.map(|it| percent_decode_str(it).decode_utf8_lossy().into_owned());
    (text.is_empty() || text.ends_with(',')).then(|| decoded.collect())
}

/// Returns the values that an operation has read, in the form of a client program's result. Several
/// values remain a list even if the operation returns one, so that none is dropped.
pub(super) fn to_result(returns: Returns, mut values: Vec<String>) -> Json {
    match returns {
        Returns::Value | Returns::Count if values.len() <= 1 => values.pop().into(),
        _ => values.into(),
    }
}
