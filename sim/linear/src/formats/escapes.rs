//! Decodes the backslash escapes of EDN and JSON strings.

use squall_input::excerpt;

/// Decodes the escapes in `raw`, the text between a string's quotes. An unpaired UTF-16 surrogate
/// is an error, because substituting a replacement character could make two different strings
/// equal.
pub(super) fn unescape(raw: &str) -> Result<String, String> {
    let (mut out, mut rest) = (String::with_capacity(raw.len()), raw);
    while let Some((before, after)) = rest.split_once('\\') {
        let (c, length) = match after.as_bytes().first() {
            Some(b'n') => ('\n', 1),
            Some(b't') => ('\t', 1),
            Some(b'r') => ('\r', 1),
            Some(b'b') => ('\u{8}', 1),
            Some(b'f') => ('\u{c}', 1),
            Some(byte @ (b'"' | b'\\' | b'/' | b'\'')) => (char::from(*byte), 1),
            Some(b'u') => unicode_escape(after).ok_or_else(|| {
                format!(
                    "`\\{}` is not a character; write `\\u` and four hex digits, or two such \
                     escapes for a surrogate pair",
                    escape_text(after, 5)
                )
            })?,
            _ => {
                return Err(format!(
                    "a string has the unknown escape `\\{}`; write a backslash as `\\\\`",
                    escape_text(after, 1)
                ));
            }
        };
        out.push_str(before);
        out.push(c);
        rest = &after[length..];
    }
    Ok(out + rest)
}

fn escape_text(after_backslash: &str, chars: usize) -> String {
    excerpt(&after_backslash.chars().take(chars).collect::<String>())
}

/// Decodes `uXXXX` or `uXXXX\uXXXX`, and returns the character and the number of bytes used.
fn unicode_escape(text: &str) -> Option<(char, usize)> {
    let unit = |at: usize| {
        text.get(at..at + 4)?
            .chars()
            .try_fold(0_u16, |unit, digit| {
                Some(unit << 4 | digit.to_digit(16)? as u16)
            })
    };
    let first = unit(1)?;
    if let Some(c) = char::from_u32(first.into()) {
        return Some((c, 5));
    }
    let second = unit(7).filter(|_| text.get(5..7) == Some("\\u"))?;
    Some((char::decode_utf16([first, second]).next()?.ok()?, 11))
}
