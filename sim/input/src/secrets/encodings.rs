//! The encodings in which a secret usually appears.

use base64::{
    Engine as _,
    engine::general_purpose::{STANDARD, STANDARD_NO_PAD},
};

/// The length of the shortest form in base64 that is searched for.
const BASE64_LEN_MIN: usize = 7;

type Encode = fn(&str) -> String;

/// The suffixes of a variable that replaces a secret, each with its encoding of the value.
pub(super) const ENCODINGS: [(&str, Encode); 8] = [
    ("", str::to_string),
    (":url", url_encoded),
    (":url-path", |text| url_encoded(text).replace("%2F", "/")),
    (":url-form", |text| url_encoded(text).replace("%20", "+")),
    (":json", json_escaped),
    (":json-ascii", |text| {
        let escape = |unit: u16| match u8::try_from(unit) {
            Ok(byte) if byte.is_ascii() => char::from(byte).to_string(),
            _ => format!("\\u{unit:04x}"),
        };
        json_escaped(text).encode_utf16().map(escape).collect()
    }),
    (":base64", |text| STANDARD.encode(text)),
    (":braces", |text| text.replace('{', "{{").replace('}', "}}")),
];

/// Splits a text such as `NAME:url` into the name and the encoding.
pub(super) fn split_suffix(variable: &str) -> (&str, Encode) {
    let mut encodings = ENCODINGS.into_iter().rev();
    encodings
        .find_map(|(suffix, encode)| Some((variable.strip_suffix(suffix)?, encode)))
        .expect("the first encoding has no suffix")
}

/// Returns `text` as it appears in a query or a form.
pub fn url_encoded(text: &str) -> String {
    let mut encoded = String::new();
    for byte in text.bytes() {
        if byte.is_ascii_alphanumeric() || b"-._~".contains(&byte) {
            encoded.push(char::from(byte));
        } else {
            encoded += &format!("%{byte:02X}");
        }
    }
    encoded
}

fn json_escaped(text: &str) -> String {
    text.replace('\\', "\\\\")
        .replace('"', "\\\"")
        .replace('\n', "\\n")
}

/// Returns the characters that `text` has in base64, wherever it starts in the encoded bytes.
fn base64_forms(text: &str) -> impl Iterator<Item = String> {
    (0..3).map(move |offset| {
        let encoded = STANDARD_NO_PAD.encode([&[0; 2][..offset], text.as_bytes()].concat());
        // The characters at both ends also depend on the bytes around it.
        encoded[(offset * 4).div_ceil(3)..(offset + text.len()) * 4 / 3].to_string()
    })
}

/// Returns each form in which a line of a secret is hidden.
pub(super) fn forms_of(line: &str) -> impl Iterator<Item = String> {
    let encoded = ENCODINGS.map(|(_, encode)| encode(line));
    // The last two are the forms in YAML's single quotes and in Compose files.
    let escaped = [
        line.escape_debug().to_string(),
        line.replace('\'', "''"),
        line.replace('$', "$$"),
    ];
    let shifted = base64_forms(line).filter(|form| form.len() >= BASE64_LEN_MIN);
    encoded.into_iter().chain(escaped).chain(shifted)
}
