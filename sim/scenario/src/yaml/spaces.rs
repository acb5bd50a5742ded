//! Rejects characters that look like a space where YAML needs a real one. The parser reads them as
//! text, so they would silently become part of a key or a value.

use super::{Diagnostic, SourceLocation};
use saphyr_parser::{Marker, ScalarStyle, Span};

/// A position in the source. Lines count from 1, and columns from 0.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Position {
    line: usize,
    column: usize,
}

impl From<Marker> for Position {
    fn from(marker: Marker) -> Position {
        Position {
            line: marker.line(),
            column: marker.col(),
        }
    }
}

/// The extent of a scalar in the source.
pub(super) struct ScalarExtent {
    start: Position,
    /// The position after the last character.
    end: Position,
    is_plain: bool,
}

impl ScalarExtent {
    pub(super) fn new(span: Span, style: ScalarStyle) -> ScalarExtent {
        ScalarExtent {
            start: span.start.into(),
            end: span.end.into(),
            is_plain: style == ScalarStyle::Plain,
        }
    }

    fn is_edge(&self, at: Position) -> bool {
        at == self.start || (at.line == self.end.line && at.column + 1 == self.end.column)
    }
}

fn is_unusual_space(c: char) -> bool {
    matches!(
        c,
        '\u{a0}' | '\u{2000}'..='\u{200a}' | '\u{202f}' | '\u{205f}' | '\u{3000}'
    )
}

/// Returns an error for the first unusual space that is not clearly text. It is text in a comment,
/// in a quoted or block scalar, and between the words of a plain scalar, but never in indentation.
///
/// `scalars` must be in source order. If the parser stopped at a `syntax_error`, such a space is its
/// likely cause, and later lines are not searched.
pub(super) fn find_misplaced(
    source: &str,
    scalars: impl Iterator<Item = ScalarExtent>,
    syntax_error: Option<Marker>,
) -> Option<Diagnostic> {
    let mut scalars = scalars.peekable();
    let syntax_error = syntax_error.map(Position::from);
    let line_count = syntax_error.map_or(usize::MAX, |error| error.line);
    for (line, text) in (1..).zip(source.lines()).take(line_count) {
        if text.is_ascii() {
            continue;
        }
        let mut previous = ' ';
        let mut is_indentation = true;
        for (column, (offset, c)) in text.char_indices().enumerate() {
            let at = Position { line, column };
            while scalars.next_if(|scalar| scalar.end <= at).is_some() {}
            let scalar = scalars.peek().filter(|scalar| scalar.start <= at);
            // The scalars just before an error are missing, but no error is inside a comment.
            let precedes_error = syntax_error.is_some_and(|error| error.line == line && at < error);
            if c == '#' && scalar.is_none() && !precedes_error {
                break;
            }
            if is_unusual_space(c) {
                let touches_syntax = matches!(previous, ':' | '-' | '?')
                    || text[offset + c.len_utf8()..].starts_with('#');
                let is_text = scalar.is_some_and(|scalar| {
                    !scalar.is_plain || !(touches_syntax || scalar.is_edge(at))
                });
                if is_indentation || !is_text {
                    return Some(error(c, at));
                }
            }
            is_indentation &= c == ' ';
            previous = c;
        }
    }
    None
}

fn error(space: char, at: Position) -> Diagnostic {
    let name = match space {
        '\u{a0}' | '\u{2007}' | '\u{202f}' => "a no-break space",
        _ => "a typographic space",
    };
    let place = SourceLocation {
        line: at.line,
        column: at.column + 1,
        length: 1,
    };
    let code = u32::from(space);
    let message = format!("found {name} (U+{code:04X}), which YAML does not read as a space");
    Diagnostic::new(place, message)
        .help("replace it with an ordinary space, or quote the text that it belongs to")
}
