//! Handles characters that look like a space but that the YAML parser does not treat as one.
//! Stored scenarios may have them, and a tab after a colon is even valid YAML.

use std::borrow::Cow;

/// A position in the source.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Position {
    /// The line, counted from 1.
    pub(super) line: usize,
    /// The column in characters, counted from 0.
    pub(super) column: usize,
}

/// Replaces unusual white space with spaces: always in indentation, and elsewhere if `replace`
/// returns true for its position.
pub(super) fn with_spaces(source: &str, replace: impl Fn(Position) -> bool) -> Cow<'_, str> {
    let is_wide = |c: char| {
        matches!(
            c,
            '\u{a0}' | '\u{2000}'..='\u{200a}' | '\u{202f}' | '\u{205f}' | '\u{3000}'
        )
    };
    if !source.contains(":\t") && (source.is_ascii() || !source.contains(is_wide)) {
        return Cow::Borrowed(source);
    }
    let mut spaced = String::with_capacity(source.len());
    for (index, line) in source.split_inclusive('\n').enumerate() {
        let mut previous = ' ';
        let mut is_indentation = true;
        for (column, c) in line.chars().enumerate() {
            is_indentation &= c == ' ' || is_wide(c);
            let is_unusual = is_wide(c) || (previous, c) == (':', '\t');
            spaced.push(
                if is_unusual
                    && (is_indentation
                        || replace(Position {
                            line: index + 1,
                            column,
                        }))
                {
                    ' '
                } else {
                    c
                },
            );
            previous = c;
        }
    }
    Cow::Owned(spaced)
}
