//! Fits the description of a bug into one screen.

use super::{Cause, CauseLine};
use crate::plain::one_line;

/// The most lines that describe one bug, with its heading and its command.
pub const LINES_MAX: usize = 15;
/// The most characters of a statement.
const TEXT_MAX: usize = 400;
/// The width up to which callers share a line.
const CALLERS_WIDTH: usize = 110;

/// Joins consecutive callers.
fn packed(frames: &[String]) -> Vec<String> {
    let mut rows = Vec::<String>::new();
    for frame in frames {
        match rows
            .last_mut()
            .filter(|it| it.len() + frame.len() < CALLERS_WIDTH)
        {
            Some(row) => *row += &format!(", from {frame}"),
            None => rows.push(format!(
                "{} {frame}",
                if rows.is_empty() { "in" } else { "from" }
            )),
        }
    }
    rows
}

/// Returns `line` with its items joined to its text. The first items give way if it would not fit.
pub(crate) fn inlined(mut line: CauseLine) -> CauseLine {
    let text = line.text.clone();
    while line.items.len() > 1 && line.joined().chars().count() > TEXT_MAX {
        line.items.remove(0);
        let heading = text.split(", including").next().unwrap_or_default();
        line.text = format!("{heading}, including these {}", line.items.len());
    }
    CauseLine::new(line.label, line.joined())
}

/// Returns `lines` as at most `limit` lines of text.
pub fn fitted(lines: Vec<CauseLine>, limit: usize) -> String {
    fit(lines, limit).iter().map(ToString::to_string).collect()
}

/// Shortens `lines` to `limit` statements and items. The last items of the longest list go first, and
/// then the last statements.
pub fn fit(mut lines: Vec<CauseLine>, limit: usize) -> Vec<CauseLine> {
    for line in &mut lines {
        if line.label == "where" {
            line.items = packed(&line.items);
        }
        for text in std::iter::once(&mut line.text).chain(&mut line.items) {
            *text = one_line(text, TEXT_MAX);
        }
    }
    while lines.iter().map(|it| 1 + it.items.len()).sum::<usize>() > limit {
        let longest = lines.iter_mut().max_by_key(|it| it.items.len());
        if longest
            .filter(|it| it.items.len() > 1)
            .and_then(|it| it.items.pop())
            .is_none()
        {
            lines.pop();
        }
    }
    lines
}

impl Cause {
    /// Returns what the failure needs and where it is, as text of at most one screen.
    pub fn brief_text(&self) -> String {
        fitted(
            [self.brief_lines(), self.where_lines(vec![])].concat(),
            LINES_MAX - 3,
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_list_loses_its_first_items_whole() {
        let items = (0..8).map(|it| format!("{it}{}", "f".repeat(TEXT_MAX / 3)));
        let line = inlined(CauseLine::list(
            "faults",
            "9 fired, including these 8",
            items,
        ));
        let text = fitted(vec![line], 1);
        assert!(
            text.contains("9 fired, including these 2: 6f") && text.contains("f; 7f"),
            "{text}"
        );
        assert!(text.ends_with("f\n"), "{text}");
    }

    #[test]
    fn outer_callers_are_dropped_before_any_statement() {
        let frames = || (0..9).map(|it| format!("{}{it}", "f".repeat(CALLERS_WIDTH)));
        let place = || CauseLine::list("where", "a write", frames());
        let lines = vec![
            CauseLine::new("cause", "a kill"),
            place(),
            place(),
            CauseLine::new("log", "an error"),
        ];
        let text = fitted(lines.clone(), 8);
        assert_eq!(text.lines().count(), 8, "{text}");
        assert_eq!(
            (text.matches("f1").count(), text.matches("f2").count()),
            (2, 0)
        );
        assert!(text.contains("an error") && !fitted(lines, 5).contains("an error"));
    }
}
