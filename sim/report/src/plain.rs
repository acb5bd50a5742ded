//! What strangers wrote, made harmless for people's terminals.

/// Control characters would let a history write on the reader's terminal.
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

/// A text on one line: what is in it can begin none.
pub(crate) fn flat(text: &str) -> String {
    // Nearly all of it is harmless as it is. An iterator would take eight times as long in this crate (ADR 22).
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

/// A whole document of XML, without the characters that XML has in no form.
pub(crate) fn xml(text: &str) -> String {
    text.replace(|c| matches!(c, '\0'..='\x08' | '\x0b' | '\x0c' | '\x0e'..='\x1f' | '\u{fffe}' | '\u{ffff}'), "\u{fffd}")
}

/// Breaks the lines that are wider than a terminal at spaces; what goes on stands further in. How to run something again stays whole, to be
/// copied.
pub fn fit(text: &str, columns: usize) -> String {
    let program = crate::command("");
    let fit = |line: &str| {
        if line.chars().count() <= columns
            || line.starts_with("replay ")
            || line.trim_start().starts_with(&program)
        {
            return line.to_string();
        }
        let begins = line.len() - line.trim_start().len();
        // Behind a word that stands in a column of its own, what goes on stands under the rest.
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

/// A text on one line, cut to this many characters.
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
    use super::fit;

    #[test]
    fn what_is_too_wide_goes_on_in_the_next_line_and_a_command_does_not() {
        let text = "events      one-two 3, three-four 5\n  at a: no order allows that\nreplay      squall replay reports/latest\nshort\n";
        let expected = "events      one-two 3,\n            three-four 5\n  at a: no order allows\n    that\n\
                        replay      squall replay reports/latest\nshort\n";
        assert_eq!(fit(text, 24), expected);
    }
}
