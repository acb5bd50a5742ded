//! Converts credentials to and from plain text.

use base64::{Engine as _, engine::general_purpose::STANDARD};

const BASIC: &str = "Basic ";

/// Returns a header with its credentials in plain text, in which variables can be found.
pub(super) fn decoded_credentials((name, value): (String, String)) -> (String, String) {
    let encoded = value
        .strip_prefix(BASIC)
        .filter(|_| name == "authorization");
    let plain = encoded.and_then(|it| String::from_utf8(STANDARD.decode(it).ok()?).ok());
    let plain = plain.filter(|it| it.contains(':') && !it.contains(char::is_control));
    (name, plain.map_or(value, |it| format!("{BASIC}{it}")))
}

/// The inverse of [`decoded_credentials`].
pub(super) fn encoded_credentials(name: &str, value: &str) -> (String, String) {
    let plain = value
        .strip_prefix(BASIC)
        .filter(|it| name == "authorization" && it.contains(':'));
    let encoded = plain.map(|it| format!("{BASIC}{}", STANDARD.encode(it)));
    (
        name.to_string(),
        encoded.unwrap_or_else(|| value.to_string()),
    )
}
