//! Detects a history's syntax from its text.

use super::line_shape::{Prefix, after_any_prefix, is_comment, logged_message, split_event, trim};

/// The number of bytes that are examined to decide whether a line starts an EDN or JSON history.
const LOOKAHEAD: usize = 512;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Layout {
    /// One event per line.
    Lines(Prefix),
    /// A sequence of EDN maps or JSON objects that starts at the byte offset `start`.
    Maps { json: bool, start: usize },
}

pub(super) fn detect(text: &str) -> Option<Layout> {
    // A line with a `history.txt` event or a Jepsen log event settles the format. Other matches are
    // only fallbacks, because a log can contain anything.
    let (mut is_first, mut maps, mut other) = (true, None, None);
    for line in text
        .lines()
        .map(|line| trim(line).trim_start_matches('\u{1e}'))
        .filter(|line| !line.is_empty())
    {
        let start = line.as_ptr().addr() - text.as_ptr().addr();
        let ahead = &text.as_bytes()[start..text.len().min(start + LOOKAHEAD)];
        if let Some(json) = maps.is_none().then(|| starts_maps(ahead)).flatten() {
            if is_first {
                return Some(Layout::Maps { json, start });
            }
            let has_field = |name: &[u8]| {
                ahead
                    .windows(name.len())
                    .any(|window| window.eq_ignore_ascii_case(name))
            };
            if has_field(b"type") {
                maps = Some(Layout::Maps { json, start });
            }
        }
        if split_event(line).is_some() && (maps.is_none() || after_any_prefix(line).is_some()) {
            return Some(Layout::Lines(Prefix::None));
        }
        if logged_message(line).is_some_and(|(message, _)| split_event(message).is_some()) {
            return Some(Layout::Lines(Prefix::Logger));
        }
        if !is_comment(line) {
            is_first = false;
            other = other.or_else(|| after_any_prefix(line).map(|_| Layout::Lines(Prefix::Other)));
        }
    }
    other.or(maps).or_else(|| {
        text.contains("jepsen")
            .then_some(Layout::Lines(Prefix::Logger))
    })
}

/// Returns `Some(true)` if `bytes` start with a JSON object or an array of objects, `Some(false)`
/// if they start with an EDN map or a sequence of maps, and `None` otherwise.
fn starts_maps(bytes: &[u8]) -> Option<bool> {
    let skip =
        |bytes: &'_ [u8], test: fn(&u8) -> bool| bytes.iter().take_while(|byte| test(byte)).count();
    let opened = skip(bytes, |byte| {
        byte.is_ascii_whitespace() || matches!(byte, b'[' | b'(')
    });
    match &bytes[opened..] {
        [b'{', inside @ ..] => {
            // EDN may have strings as keys too, but no colon follows them unless it starts a
            // keyword.
            let mut parts = inside
                .trim_ascii_start()
                .strip_prefix(b"\"")
                .unwrap_or(&[])
                .splitn(2, |byte| *byte == b'"');
            let after_key = parts.nth(1).unwrap_or(&[]);
            Some(match after_key.trim_ascii_start() {
                [b':', next, ..] => after_key[0] == b':' || !next.is_ascii_alphabetic(),
                _ => false,
            })
        }
        [b'#', b'_', ..] => Some(false),
        [b'#', tag @ ..] if tag.first().is_some_and(u8::is_ascii_alphabetic) => {
            let name = skip(tag, |byte| {
                byte.is_ascii_alphanumeric() || b"./-_".contains(byte)
            });
            matches!(tag[name..].trim_ascii_start(), [b'{' | b'[' | b'(', ..]).then_some(false)
        }
        [] | [b']' | b')' | b';', ..] if opened > 0 => Some(false),
        _ => None,
    }
}
