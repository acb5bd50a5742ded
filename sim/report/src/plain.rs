//! Sanitizes, shortens and wraps untrusted text for display.

use squall_input::needs_escape;

/// Returns whether `c` is not a control character, but is invisible or reorders the text around it.
fn is_misleading(c: char) -> bool {
    needs_escape(c) && !c.is_control()
}

/// Writes invisible characters and changes of text direction as `prefix` and four hexadecimal
/// digits.
pub(crate) fn reveal_with(text: &str, prefix: &str) -> String {
    if text.is_ascii() {
        return text.to_string();
    }
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        if is_misleading(c) {
            out += &format!("{prefix}{:04x}", u32::from(c));
        } else {
            out.push(c);
        }
    }
    out
}

/// Writes invisible characters and changes of text direction as escapes such as `\u202e`.
pub(crate) fn reveal(text: &str) -> String {
    reveal_with(text, "\\u")
}

/// Escapes changes of text direction, and the text that a CI runner would execute as a command: a
/// line that starts with `::` after any indentation, and `##[` or `##vso[` anywhere.
pub fn escape_for_log(text: &str) -> String {
    let (text, mut out) = (reveal(text), String::with_capacity(text.len()));
    // Traces are long, and searches for one character are much faster than other patterns.
    let lines = text.split_inclusive('\n');
    for line in lines.flat_map(|line| line.split_inclusive('\r')) {
        let (indent, rest) = line.split_at(line.len() - line.trim_start().len());
        out += indent;
        if rest.starts_with("::") {
            out.push('\\');
        }
        if rest.contains('#') {
            out += &rest.replace("##[", "##\\[").replace("##vso[", "##vso\\[");
        } else {
            out += rest;
        }
    }
    out
}

/// Like [`escape_for_log`], and also replaces control characters other than newlines, so that a
/// history cannot send escape sequences to the terminal.
pub(crate) fn printable(text: &str) -> String {
    escape_for_log(&text.replace(|c: char| c.is_control() && c != '\n', "\u{fffd}"))
}

/// Replaces all control characters, including newlines, so that the text stays on one line.
pub(crate) fn flat(text: &str) -> String {
    // Fast path for printable ASCII. An iterator would be much slower at this crate's
    // optimization level (ADR 22).
    let mut rest = text.as_bytes();
    while let [b' '..=b'~', further @ ..] = rest {
        rest = further;
    }
    if rest.is_empty() {
        return text.to_string();
    }
    reveal(&text.replace(char::is_control, "\u{fffd}"))
}

/// Like [`flat`], but replaces tabs, which are common in programs' output, with spaces.
pub(crate) fn log_line(text: &str) -> String {
    flat(&text.trim_end_matches('\r').replace('\t', "  "))
}

/// Escapes line breaks, control characters and changes of text direction, so that untrusted text
/// displays as one line.
pub fn escape_line(text: &str) -> String {
    text.chars()
        .map(|c| {
            if needs_escape(c) {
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

/// Replaces the characters that XML 1.0 forbids even when escaped, and [reveals](reveal) invisible
/// ones.
pub(crate) fn xml(text: &str) -> String {
    let is_forbidden = |c| match c {
        '\t' | '\n' | '\r' => false,
        _ => matches!(c, '\0'..='\x1f' | '\u{fffe}' | '\u{ffff}'),
    };
    reveal(&text.replace(is_forbidden, "\u{fffd}"))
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
    let flat = reveal(&text.replace(char::is_control, " "));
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
    fn text_cannot_become_a_command_of_a_ci_runner() {
        let text = "  ::error::x\nstd::fs ##[group]a ##vso[task.complete]\n\u{202e}é\n";
        let expected = "  \\::error::x\nstd::fs ##\\[group]a ##vso\\[task.complete]\n\\u202eé\n";
        assert_eq!(super::escape_for_log(text), expected);
        assert_eq!(super::escape_for_log(expected), expected);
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
