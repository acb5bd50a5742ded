//! Finds the event in a line of Jepsen's `history.txt` or of a log.
//!
//! ```text
//! 0 :invoke :write 1
//! INFO  jepsen.util - 4 :invoke :cas [1 2]
//! 2021-03-04 05:06:07,089{GMT} INFO [jepsen worker 0] jepsen.util: 0 :ok :read 7
//! INFO [2021-03-04 05:06:07,089] jepsen worker 0 - jepsen.util 0 :ok :read 7
//! ```

use super::event::{Type, is_nemesis, is_operation};

/// The Jepsen namespaces (logger names) under which operations appear in a log.
const LOGGERS: &[&str] = &["util", "core", "print", "generator.interpreter"];

/// The text that precedes each event on its line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Prefix {
    /// No prefix, as in `history.txt`.
    None,
    /// A log prefix that ends with the name of one of Jepsen's loggers, such as `jepsen.util`.
    Logger,
    /// Any other text, such as a timestamp.
    Other,
}

/// Splits `text` into its first word and the rest. The word is empty if `text` is blank.
pub(super) fn word(text: &str) -> (&str, &str) {
    let text = text.trim_start();
    let ascii = text
        .bytes()
        .position(|byte| !byte.is_ascii_graphic())
        .unwrap_or(text.len());
    text.split_at(
        text[ascii..]
            .find(char::is_whitespace)
            .map_or(text.len(), |length| ascii + length),
    )
}

/// Trims a line of whitespace, byte order marks, DOS end-of-file marks and a trailing ANSI color
/// reset.
pub(super) fn trim(line: &str) -> &str {
    let line = line.trim_matches(|c: char| c.is_whitespace() || matches!(c, '\u{feff}' | '\u{1a}'));
    if !line.ends_with('m') {
        return line;
    }
    ["\u{1b}[0m", "\u{1b}[m", "\u{1b}[0;39m"]
        .iter()
        .find_map(|reset| line.strip_suffix(reset))
        .map_or(line, str::trim_end)
}

pub(super) fn is_comment(line: &str) -> bool {
    line.starts_with([';', '#']) || line.starts_with("//")
}

fn is_number(word: &str) -> bool {
    word.parse::<i64>().is_ok()
}

fn event_type(word: &str) -> Option<Type> {
    Type::parse(word.strip_prefix(':')?)
}

/// If `text` starts with `PROCESS :TYPE`, returns the process, the event type and the remaining
/// text.
pub(super) fn split_event(text: &str) -> Option<(&str, Type, &str)> {
    let (process, rest) = word(text);
    let (second, rest) = word(rest);
    let event_type = event_type(second)?;
    // The other cases are lines of an EDN map.
    (!process
        .bytes()
        .any(|byte| matches!(byte, b'{' | b'[' | b'(' | b';'))
        && !process.starts_with('#')
        && process != ":type")
        .then_some((process, event_type, rest))
}

/// Returns whether text that [`split_event`] rejects is probably a damaged event.
pub(super) fn resembles_event(text: &str) -> bool {
    let (first, rest) = word(text);
    let (second, _) = word(rest);
    (is_number(first) && (second.starts_with(':') || Type::parse(second).is_some()))
        || (event_type(first).is_some() && second.starts_with(':'))
}

/// Returns whether a line has `:TYPE :OPERATION` anywhere, even if the type is misspelt.
pub(super) fn contains_event(line: &str) -> bool {
    let words: Vec<&str> = line.split_whitespace().collect();
    let is_keyword = |word: &str| word.trim_start_matches(['{', '[']).starts_with(':');
    words.windows(3).enumerate().any(|(index, triple)| {
        // A number after a keyword is a value in a map, and not a process.
        let is_process = is_number(triple[0]) && (index == 0 || !is_keyword(words[index - 1]));
        let is_misspelt = is_process && triple[1].starts_with(':') && triple[1] != ":f";
        let has_type = event_type(triple[1]).is_some() || is_misspelt;
        has_type && triple[2].strip_prefix(':').is_some_and(is_operation)
    })
}

/// Returns whether a line has an event type as an EDN keyword or a JSON string, as what remains of
/// a damaged map does.
pub(super) fn contains_event_type(line: &str) -> bool {
    let is_string = |piece: &str| line.contains('"') && Type::parse(piece).is_some();
    let mut words = line.split(|c: char| c.is_whitespace() || matches!(c, ',' | '}'));
    words.any(|word| event_type(word).is_some()) || line.split('"').any(is_string)
}

/// Returns whether a line of a log starts Jepsen's analysis, which quotes events of the history.
pub(super) fn starts_analysis(line: &str) -> bool {
    ["Run complete", "Analyzing", "Linearizable prefix"]
        .iter()
        .any(|marker| line.contains(marker))
}

/// Returns the message of a line from one of Jepsen's loggers, and whether the line has the old
/// layout `jepsen.util - MESSAGE`.
pub(super) fn logged_message(line: &str) -> Option<(&str, bool)> {
    line.match_indices("jepsen.").find_map(|(at, found)| {
        let rest = LOGGERS
            .iter()
            .find_map(|logger| line[at + found.len()..].strip_prefix(logger))?;
        // What follows the name may be a colon, a bracket, a line number or a color code, but not
        // more of the name.
        if rest
            .starts_with(|c: char| c.is_alphanumeric() || matches!(c, '.' | '$' | '/' | '-' | '_'))
        {
            return None;
        }
        let message = &rest[rest.find(char::is_whitespace)?..];
        Some(match word(message) {
            ("-" | ":" | "|", message) => (message.trim_start(), rest.starts_with(" - ")),
            _ => (message.trim_start(), false),
        })
    })
}

/// Returns the rest of the line, starting at the first event of a numbered process or of the
/// nemesis.
pub(super) fn after_any_prefix(line: &str) -> Option<&str> {
    let mut text = line;
    while !text.is_empty() {
        let (first, rest) = word(text);
        if is_number(first) || is_nemesis(first) {
            let (second, rest) = word(rest);
            if event_type(second).is_some() && !rest.is_empty() {
                return Some(text.trim_start());
            }
        }
        text = rest;
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_misspelt_event_is_found_but_a_map_is_not() {
        assert!(contains_event("INFO other - 2 :okk :read 5"));
        assert!(!contains_event("jepsen.db: :attempt 2 :op :read"));
        assert!(!contains_event("{:concurrency 5 :workload :read :x 1}"));
    }
}
