//! Formats Protocol Buffers messages without a schema, and converts them to JSON and back.

use prost::encoding::{decode_varint, encode_varint};
use serde_json::{Map, Value};
use squall_collections::DynSort;
use std::fmt::Write as _;

/// The maximum nesting depth that is decoded.
const DEPTH_MAX: usize = 8;

/// Formats a Protocol Buffers message by field number, as in `1:3 2:"abc" 4:{1:7}`. Returns `None`
/// if `bytes` is not a valid message.
///
/// Without a schema, strings and nested messages are ambiguous. Any printable field is shown as a
/// string.
pub fn format_protobuf(bytes: &[u8]) -> Option<String> {
    fields(bytes, DEPTH_MAX)
}

fn take<'b>(bytes: &mut &'b [u8], length: usize) -> Option<&'b [u8]> {
    let (taken, rest) = bytes.split_at_checked(length)?;
    *bytes = rest;
    Some(taken)
}

fn fields(mut bytes: &[u8], depth: usize) -> Option<String> {
    let mut all = String::new();
    while !bytes.is_empty() {
        let key = decode_varint(&mut bytes).ok()?;
        let number = key >> 3;
        if number == 0 || number > 0x1fff_ffff {
            return None;
        }
        let value = match key & 7 {
            0 => decode_varint(&mut bytes).ok()?.to_string(),
            1 => u64::from_le_bytes(*take(&mut bytes, 8)?.first_chunk()?).to_string(),
            2 => {
                let length = usize::try_from(decode_varint(&mut bytes).ok()?).ok()?;
                content(take(&mut bytes, length)?, depth)
            }
            5 => u32::from_le_bytes(*take(&mut bytes, 4)?.first_chunk()?).to_string(),
            _ => return None,
        };
        let space = if all.is_empty() { "" } else { " " };
        let _ = write!(all, "{space}{number}:{value}");
    }
    Some(all)
}

fn content(bytes: &[u8], depth: usize) -> String {
    let readable = std::str::from_utf8(bytes)
        .ok()
        .filter(|text| !text.chars().any(char::is_control));
    match readable {
        Some(text) => format!("{text:?}"),
        None => match depth.checked_sub(1).and_then(|depth| fields(bytes, depth)) {
            Some(inner) => format!("{{{inner}}}"),
            None => format!("<{} bytes>", bytes.len()),
        },
    }
}

/// The prefixes of the JSON strings that represent other types.
const BYTES: &str = "bytes:";
const FIXED32: &str = "fixed32:";
const FIXED64: &str = "fixed64:";

/// Converts a message to an object with keys such as `f1`. A repeated field is an array.
pub(crate) fn to_json(bytes: &[u8]) -> Option<Value> {
    object(bytes, DEPTH_MAX)
}

fn object(mut bytes: &[u8], depth: usize) -> Option<Value> {
    let mut all = Map::new();
    while !bytes.is_empty() {
        let key = decode_varint(&mut bytes).ok()?;
        if !(1..=0x1fff_ffff).contains(&(key >> 3)) {
            return None;
        }
        let mut fixed = |prefix: &str, length| {
            let bytes = take(&mut bytes, length)?.iter().rev();
            let number = bytes.fold(0, |sum, byte| sum << 8 | u64::from(*byte));
            Some(Value::from(format!("{prefix}{number}")))
        };
        let value = match key & 7 {
            0 => decode_varint(&mut bytes).ok()?.into(),
            1 => fixed(FIXED64, 8)?,
            2 => {
                let length = usize::try_from(decode_varint(&mut bytes).ok()?).ok()?;
                json_content(take(&mut bytes, length)?, depth)
            }
            5 => fixed(FIXED32, 4)?,
            _ => return None,
        };
        match all.entry(format!("f{}", key >> 3)).or_insert(Value::Null) {
            slot @ Value::Null => *slot = value,
            Value::Array(items) => items.push(value),
            slot => *slot = vec![slot.take(), value].into(),
        }
    }
    Some(all.into())
}

fn json_content(bytes: &[u8], depth: usize) -> Value {
    let is_plain = |text: &&str| {
        !text.chars().any(char::is_control)
            && ![BYTES, FIXED32, FIXED64]
                .iter()
                .any(|prefix| text.starts_with(prefix))
    };
    let text = std::str::from_utf8(bytes).ok().filter(is_plain);
    let nested = || object(bytes, depth.checked_sub(1)?);
    (text.map(Value::from))
        .or_else(|| nested().filter(|message| from_json(message).as_deref() == Some(bytes)))
        .unwrap_or_else(|| format!("{BYTES}{}", hex::encode(bytes)).into())
}

/// The inverse of [`to_json`].
pub(crate) fn from_json(message: &Value) -> Option<Vec<u8>> {
    let number = |key: &str| key.strip_prefix('f')?.parse::<u32>().ok();
    let fields = message.as_object()?.iter();
    let fields = fields.map(|(key, value)| Some((u64::from(number(key)?), value)));
    let mut fields = fields.collect::<Option<Vec<_>>>()?;
    fields.dyn_sort_by_key(|(number, _)| *number);
    let mut out = Vec::new();
    for (number, value) in fields {
        let items = value.as_array().map(Vec::as_slice);
        for item in items.unwrap_or(std::slice::from_ref(value)) {
            let (kind, content) = encoded(item)?;
            encode_varint(number << 3 | kind, &mut out);
            if kind == 2 {
                encode_varint(content.len() as u64, &mut out);
            }
            out.extend(content);
        }
    }
    Some(out)
}

/// Returns the wire type and the bytes of one value.
fn encoded(value: &Value) -> Option<(u64, Vec<u8>)> {
    let after = |prefix| value.as_str()?.strip_prefix(prefix);
    Some(if let Some(number) = value.as_u64() {
        let mut bytes = Vec::new();
        encode_varint(number, &mut bytes);
        (0, bytes)
    } else if let Some(number) = after(FIXED64) {
        (1, number.parse::<u64>().ok()?.to_le_bytes().into())
    } else if let Some(number) = after(FIXED32) {
        (5, number.parse::<u32>().ok()?.to_le_bytes().into())
    } else if let Some(digits) = after(BYTES) {
        (2, hex::decode(digits).ok()?)
    } else if let Some(text) = value.as_str() {
        (2, text.into())
    } else {
        (2, from_json(value)?)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fields_are_shown_with_their_numbers() {
        // The fields are a varint, a string, a nested message, a 64-bit value and raw bytes.
        let message = [
            &[8, 150, 1],
            &[18, 2][..],
            b"hi",
            &[26, 4, 8, 1, 16, 2],
            &[33, 1, 0, 0, 0, 0, 0, 0, 0],
            &[42, 2, 0xff, 0xff],
        ]
        .concat();
        assert_eq!(
            format_protobuf(&message).as_deref(),
            Some(r#"1:150 2:"hi" 3:{1:1 2:2} 4:1 5:<2 bytes>"#)
        );
        assert_eq!(format_protobuf(b"").as_deref(), Some(""));
        assert_eq!(format_protobuf(b"GET / HTTP/1.1"), None);
    }

    #[test]
    fn deep_nesting_is_cut_off_before_the_stack_overflows() {
        // Each level is a key and a length of three bytes.
        let length = |n: u32| [n as u8 | 0x80, (n >> 7) as u8 | 0x80, (n >> 14) as u8];
        let message: Vec<u8> = (0..100_000)
            .rev()
            .flat_map(|below| [10].into_iter().chain(length(4 * below)))
            .collect();
        let hidden = message.len() - 4 * (DEPTH_MAX + 1);
        assert_eq!(
            format_protobuf(&message),
            Some(format!(
                "{}1:<{hidden} bytes>{}",
                "1:{".repeat(DEPTH_MAX),
                "}".repeat(DEPTH_MAX)
            ))
        );
    }
}
