//! Quotes untrusted text in messages.

use std::{borrow::Cow, fmt::Write};

/// The maximum number of input characters that an excerpt shows.
const EXCERPT_CHARS: usize = 100;

/// Returns whether a character could break a line, control a terminal, reorder the text around it,
/// or be invisible.
pub fn needs_escape(c: char) -> bool {
    c.is_control()
        || matches!(c, '\u{200b}' | '\u{200e}' | '\u{200f}' | '\u{feff}')
        || matches!(c, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// Replaces each character that [needs an escape](needs_escape) with `\n`, `\r`, `\t` or `\uXXXX`.
/// Returns the text without copying it if there is no such character.
pub fn escape(text: &str) -> Cow<'_, str> {
    if !text.contains(needs_escape) {
        return Cow::Borrowed(text);
    }
    let mut out = String::with_capacity(text.len() + 8);
    for c in text.chars() {
        match c {
            '\n' => out.push_str("\\n"),
            '\r' => out.push_str("\\r"),
            '\t' => out.push_str("\\t"),
            c if needs_escape(c) => _ = write!(out, "\\u{:04x}", u32::from(c)),
            c => out.push(c),
        }
    }
    Cow::Owned(out)
}

/// Returns the first 100 characters of `text`, [escaped](escape), followed by `…` if there are
/// more. It adds no quotation marks.
pub fn excerpt(text: &str) -> String {
    match text.char_indices().nth(EXCERPT_CHARS) {
        None => escape(text).into_owned(),
        Some((end, _)) => format!("{}…", escape(&text[..end])),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn excerpts_are_short_and_stay_on_one_line() {
        assert_eq!(
            excerpt("a\n\u{1b}[2J\u{202e}é\u{85}"),
            "a\\n\\u001b[2J\\u202eé\\u0085"
        );
        assert_eq!(excerpt(&"é".repeat(100)), "é".repeat(100));
        assert_eq!(excerpt(&"é".repeat(5000)), "é".repeat(100) + "…");
    }
}
