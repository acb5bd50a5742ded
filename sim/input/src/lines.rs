//! Normalizes line ends, and finds the line and column of an offset.

use std::borrow::Cow;

/// Converts a byte offset to a line and a column in characters, both counted from 1. An offset
/// beyond the text is treated as the end of the text.
pub fn position(text: &str, offset: usize) -> (usize, usize) {
    let before = &text[..text.floor_char_boundary(offset)];
    let line_start = before.rfind('\n').map_or(0, |line_end| line_end + 1);
    let line = 1 + memchr::memchr_iter(b'\n', before.as_bytes()).count();
    let column = 1 + before[line_start..].chars().count();
    (line, column)
}

/// Removes leading byte order marks and converts CRLF to LF. Text without CR is not copied.
pub fn normalize(text: &str) -> Cow<'_, str> {
    let text = text.trim_start_matches('\u{feff}');
    if text.contains('\r') {
        Cow::Owned(text.replace("\r\n", "\n"))
    } else {
        Cow::Borrowed(text)
    }
}

/// Like [`normalize`], but returns `text` itself if nothing changes.
pub fn normalize_owned(text: String) -> String {
    match normalize(&text) {
        Cow::Borrowed(same) if same.len() == text.len() => text,
        changed => changed.into_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn positions_count_characters_and_ignore_the_style_of_line_ends() {
        for text in ["a\n\néb", "a\r\n\r\néb"] {
            assert_eq!(position(text, 0), (1, 1));
            assert_eq!(position(text, text.len() - 1), (3, 2));
            assert_eq!(position(text, usize::MAX), (3, 3));
            assert_eq!(normalize_owned(format!("\u{feff}{text}")), "a\n\néb");
        }
    }
}
