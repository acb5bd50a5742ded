//! Sanitizes, shortens and wraps untrusted text for display.

/// Replaces control characters other than newlines, so that a history cannot send escape sequences
/// to the terminal.
pub(crate) fn printable(text: &str) -> String {
    text.chars()
        .map(|c| {
            if c.is_control() && c != '\n' {
                '\u{fffd}'
            } else {
                c
            }
        })
        .collect()
}

/// Replaces all control characters, including newlines, so that the text stays on one line.
pub(crate) fn flat(text: &str) -> String {
    // Fast path for printable ASCII. An iterator would be eight times slower at this crate's
    // optimization level (ADR 22).
    let mut rest = text.as_bytes();
    while let [b' '..=b'~', further @ ..] = rest {
        rest = further;
    }
    if rest.is_empty() {
        return text.to_string();
    }
    text.chars()
        .map(|c| if c.is_control() { '\u{fffd}' } else { c })
        .collect()
}

/// Like [`flat`], but replaces tabs, which are common in programs' output, with spaces.
pub(crate) fn log_line(text: &str) -> String {
    flat(&text.trim_end_matches('\r').replace('\t', "  "))
}

/// Escapes line breaks, control characters and changes of text direction, so that untrusted text
/// displays as one line.
pub fn escape_line(text: &str) -> String {
    let is_unsafe =
        |c: char| c.is_control() || matches!(c, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    text.chars()
        .map(|c| {
            if is_unsafe(c) {
                c.escape_default().to_string()
            } else {
                c.to_string()
            }
        })
        .collect()
}

/// Escapes untrusted text so that it displays literally, as one line, in Markdown or a table cell.
pub fn escape_markdown(text: &str) -> String {
    let mut escaped = String::new();
    for c in escape_line(text).chars() {
        match c {
            '<' => escaped.push_str("&lt;"),
            '>' => escaped.push_str("&gt;"),
            '&' => escaped.push_str("&amp;"),
            _ if "\\`*_[]|~$@#!".contains(c) => escaped.extend(['\\', c]),
            _ => escaped.push(c),
        }
    }
    escaped
}

/// Replaces the characters that XML 1.0 forbids even when escaped.
pub(crate) fn xml(text: &str) -> String {
    let is_forbidden = |c| match c {
        '\t' | '\n' | '\r' => false,
        _ => matches!(c, '\0'..='\x1f' | '\u{fffe}' | '\u{ffff}'),
    };
    text.replace(is_forbidden, "\u{fffd}")
}

/// Wraps lines at spaces to fit `columns`, indenting continuation lines. Commands are left
/// unwrapped so that they can be copied.
pub fn wrap_text(text: &str, columns: usize) -> String {
    let program = crate::command("");
    let fit = |line: &str| {
        if line.chars().count() <= columns
            || line.starts_with("replay ")
            || line.trim_start().starts_with(&program)
        {
            return line.to_string();
        }
        let begins = line.len() - line.trim_start().len();
        // If the line starts with a 12-column label, align continuation lines with its value.
        let named = line.get(..12).is_some_and(|name| {
            begins == 0 && name.ends_with(' ') && !name.trim_end().contains("  ")
        });
        let further = if named && line.as_bytes()[12] != b' ' {
            12
        } else {
            begins + 2
        };
        let (first, rest) = (" ".repeat(begins), " ".repeat(further.min(columns / 2)));
        textwrap::fill(
            line.trim_start(),
            textwrap::Options::new(columns)
                .word_splitter(textwrap::WordSplitter::NoHyphenation)
                .initial_indent(&first)
                .subsequent_indent(&rest),
        )
    };
    text.split_inclusive('\n')
        .map(|line| fit(line.trim_end_matches('\n')) + if line.ends_with('\n') { "\n" } else { "" })
        .collect()
}

/// Returns a number with its noun, such as `1 run` or `2 runs`.
pub(crate) fn count(number: u64, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}

/// Replaces control characters with spaces, and truncates the text to `columns` characters.
pub(crate) fn one_line(text: &str, columns: usize) -> String {
    let flat: String = text
        .chars()
        .map(|c| if c.is_control() { ' ' } else { c })
        .collect();
    if flat.chars().count() <= columns {
        flat
    } else {
        flat.chars().take(columns - 1).chain(['…']).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::wrap_text;

    #[test]
    fn text_cannot_add_markdown_or_table_cells() {
        assert_eq!(
            super::escape_markdown("a|<b>\n[c] $x$ \u{202e}"),
            r"a\|&lt;b&gt;\\n\[c\] \$x\$ \\u{202e}"
        );
    }

    #[test]
    fn wraps_long_lines_but_not_commands() {
        let text = "events      one-two 3, three-four 5\n  at a: no order allows that\n\
                    replay      squall replay reports/latest\nshort\n";
        let expected = "events      one-two 3,\n            three-four 5\n  at a: no order \
                        allows\n    that\n\
                        replay      squall replay reports/latest\nshort\n";
        assert_eq!(wrap_text(text, 24), expected);
    }
}
