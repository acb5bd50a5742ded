//! The short form in which histories record large values.
//!
//! `c1-7~[4096 bytes]` represents a value of 4096 bytes: the label `c1-7`, a `~`, and letters that
//! depend on the label. A client expands the short form when it sends a value, and restores it only
//! if every received byte is right. Short forms with different labels sort like their values.

use serde_json::Value as Json;
use std::borrow::Cow;

/// The size of the largest value that has a short form.
pub const PADDED_BYTES_MAX: usize = 8 << 20;

/// The length above which a received value without a short form is replaced by a summary.
const VERBATIM_BYTES_MAX: usize = 4 << 10;

/// Returns the short form of `label` padded to `size` bytes, or `label` itself if it is that long.
pub fn padded(label: &str, size: usize) -> String {
    match size.saturating_sub(label.len()) {
        0 => label.to_string(),
        // Too short to tell the padding from other text, so the value is recorded as it is.
        missing @ 1..=16 => format!("{label:~<width$}", width = label.len() + missing),
        _ => format!("{label}~[{size} bytes]"),
    }
}

/// Returns the label and the size of a short form.
fn parse(value: &str) -> Option<(&str, usize)> {
    let (label, size) = value.strip_suffix(" bytes]")?.split_once("~[")?;
    let size = size.parse().ok()?;
    (label.len() + 17..=PADDED_BYTES_MAX)
        .contains(&size)
        .then_some((label, size))
}

/// Returns the number of bytes that a client sends for a value.
pub(crate) fn wire_len(value: &str) -> usize {
    parse(value).map_or(value.len(), |(_, size)| size)
}

/// Returns the number of bytes by which the short forms in `json` are shorter than their values.
pub(super) fn omitted_bytes(json: &Json) -> usize {
    match json {
        Json::String(text) => wire_len(text).saturating_sub(text.len()),
        Json::Array(items) => items.iter().map(omitted_bytes).sum(),
        Json::Object(fields) => fields.values().map(omitted_bytes).sum(),
        Json::Null | Json::Bool(_) | Json::Number(_) => 0,
    }
}

/// Returns the bytes that a client sends for a value.
pub fn expand(value: &str) -> Cow<'_, [u8]> {
    match parse(value) {
        Some((label, size)) => pad(label.as_bytes(), size).into(),
        None => value.as_bytes().into(),
    }
}

/// Returns the text that a history records for received bytes. It reverses [`expand`]. A large
/// padded value that is damaged becomes a summary, which equals no written value.
pub fn collapse(bytes: &[u8]) -> String {
    let label_len = bytes.iter().take(64).position(|byte| *byte == b'~');
    if let Some(length) = label_len
        && bytes.len() > length + 16
        && bytes[length + 1] == PADDING_START
    {
        let label = String::from_utf8_lossy(&bytes[..length]);
        if pad(&bytes[..length], bytes.len()) == bytes {
            return padded(&label, bytes.len());
        }
        if bytes.len() > VERBATIM_BYTES_MAX {
            let checksum = crc32c::crc32c(bytes);
            return format!(
                "{label}~[damaged, {} bytes, CRC {checksum:08x}]",
                bytes.len()
            );
        }
    }
    String::from_utf8_lossy(bytes).into_owned()
}

/// The first byte of the padding, which is also the first byte after the `~` of the short form.
const PADDING_START: u8 = b'[';

/// Pads `label` to `size` bytes. The padding consists of blocks that name the label and their own
/// offset, so a misplaced or stale sector is detected.
fn pad(label: &[u8], size: usize) -> Vec<u8> {
    const BLOCK: usize = 256;
    let letters =
        |n: u32| u64::from_le_bytes(std::array::from_fn(|i| b'a' + (n >> (4 * i) & 15) as u8));
    let mut state = crc32c::crc32c(label);
    let mut block = Vec::with_capacity(BLOCK);
    while block.len() < BLOCK.min(size) {
        block.extend_from_slice(&letters(state).to_le_bytes());
        state = state.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
    }
    let mut bytes = Vec::with_capacity(size + BLOCK);
    bytes.extend_from_slice(label);
    bytes.extend_from_slice(&[b'~', PADDING_START]);
    while bytes.len() < size {
        let offset = letters(bytes.len() as u32).to_le_bytes();
        bytes.extend_from_slice(&block[8..]);
        bytes.extend_from_slice(&offset);
    }
    bytes.truncate(size);
    bytes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_of_every_size_survive_a_round_trip() {
        for size in (0..600).chain([4096, 70_000]) {
            let value = padded("c1-7", size);
            let bytes = expand(&value);
            assert_eq!((bytes.len(), wire_len(&value)), (size.max(4), size.max(4)));
            assert_eq!(collapse(&bytes), value);
            assert!(value.len() <= 20, "{value}");
        }
    }

    #[test]
    fn damage_is_never_collapsed() {
        for size in [100, 70_000] {
            let value = padded("c1-7", size);
            for at in [0, 4, 5, 50, size - 1] {
                let mut bytes = expand(&value).into_owned();
                bytes[at] ^= 1;
                assert_ne!(collapse(&bytes), value, "byte {at} of {size}");
            }
            assert_ne!(collapse(&expand(&value)[..size - 1]), value);
        }
    }

    #[test]
    fn other_text_is_unchanged() {
        for text in [
            "",
            "~kv/x/1",
            "c1-7~0.1.2.3.4.5.6.7.8.9.a.b.",
            "a~[3 bytes]",
            "a~[99999999999 bytes]",
        ] {
            assert_eq!(collapse(&expand(text)), text);
        }
    }
}
