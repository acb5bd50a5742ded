//! Converts credentials and compressed bodies to and from plain text.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use flate2::read::{GzDecoder, ZlibDecoder};
use squall_wire::HttpMessage;
use std::io::Read;

/// The most bytes of a decompressed body.
const BODY_MAX: u64 = 1 << 20;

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

/// Returns the decompressed body of a response.
pub(super) fn body_text(response: &HttpMessage) -> String {
    let (raw, mut body) = (&response.body[..], Vec::new());
    let result = match response.header("content-encoding") {
        Some("gzip") => GzDecoder::new(raw).take(BODY_MAX).read_to_end(&mut body),
        Some("deflate") => ZlibDecoder::new(raw).take(BODY_MAX).read_to_end(&mut body),
        _ => Ok(0),
    };
    String::from_utf8_lossy(if result.is_ok_and(|len| len > 0) {
        &body
    } else {
        raw
    })
    .into_owned()
}
