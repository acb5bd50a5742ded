//! Compares lines of output that differ only in their numbers.

use crate::{complaint::is_comparison, crash::pattern};
use regex_lite::Regex;
use std::{collections::BTreeSet, sync::LazyLock};

/// Dates, times, durations and IP addresses, which an outage changes.
static CIRCUMSTANCE: LazyLock<Regex> = LazyLock::new(|| {
    pattern(concat!(
        r"\d{4}[-/]\d\d[-/]\d\dT?|[\d-]+:[\d-]{2}:[\d-]{2}([.,]\d+)?Z?|(\d+\.){3}\d+(:\d+)?|",
        r"\b[\d.]+ ?([nuµm]?s|secs?|seconds?)\b",
    ))
});

/// The HTTP status of a request that met an outage. curl prints `000` if it had no response.
fn is_outage_status(value: &str) -> bool {
    matches!(value, "000" | "500" | "502" | "503" | "504")
}

fn is_success_status(value: &str) -> bool {
    matches!(value, "200" | "201" | "202" | "204")
}

/// The number of executions that must agree on a fact before it counts as constant.
const EXECUTIONS_MIN: usize = 3;

#[derive(Clone, PartialEq)]
struct Fact {
    value: String,
    /// True if one execution is enough, as for a zero or for the result of a comparison.
    is_telling: bool,
}

impl Fact {
    fn number(value: &str) -> Fact {
        Fact {
            value: value.to_string(),
            is_telling: value == "0",
        }
    }
}

/// The facts about numbers that hold in a set of lines with the same words: the count of the values,
/// whether the last two are equal, and each value. A fact that varies is `None`.
#[derive(Clone)]
pub(crate) struct Constants(Vec<Option<Fact>>);

impl Constants {
    /// Keeps the facts that also hold in `other`, and returns whether any did not.
    pub(crate) fn merge(&mut self, other: &Constants) -> bool {
        let mut has_changed = false;
        for (index, own) in self.0.iter_mut().enumerate() {
            if own.is_some() && Some(&*own) != other.0.get(index) {
                (*own, has_changed) = (None, true);
            }
        }
        has_changed
    }

    /// Returns whether the facts that this many `executions` agree on hold in `line`. A status that
    /// reports an outage may differ.
    pub(crate) fn hold_in(&self, line: &Constants, executions: usize) -> bool {
        self.0.iter().zip(&line.0).all(|pair| match pair {
            (None, _) => true,
            (Some(usual), _) if executions < EXECUTIONS_MIN && !usual.is_telling => true,
            (Some(_), None) => false,
            (Some(usual), Some(found)) => {
                usual == found
                    || (is_success_status(&usual.value) && is_outage_status(&found.value))
            }
        })
    }
}

/// Returns the symbols that may mark a line as a success or a failure, such as `✓` or `[-]`.
fn marks(line: &str) -> String {
    let start = line.chars().take_while(|it| !it.is_alphanumeric());
    let symbols = line
        .chars()
        .filter(|it| !it.is_ascii() && !it.is_alphanumeric());
    let all = start.chain(symbols).filter(|it| !it.is_whitespace());
    String::from_iter(BTreeSet::from_iter(all))
}

/// A line's marks and words, and its numbers and hexadecimal identifiers.
pub(crate) struct Shape {
    pub(crate) words: String,
    pub(crate) constants: Constants,
}

impl Shape {
    /// Returns `None` if the line cannot report wrong data, such as a progress meter.
    pub(crate) fn of(line: &str) -> Option<Shape> {
        let is_id = |it: &str| it.len() >= 4 && it.bytes().all(|b| b.is_ascii_hexdigit());
        let text = CIRCUMSTANCE.replace_all(line, " ");
        let (values, words): (Vec<_>, Vec<_>) = text
            .split(|c: char| !c.is_alphanumeric())
            .filter(|it| !it.is_empty())
            .partition(|it| it.contains(char::is_numeric) || is_id(it));
        let marks = marks(&text);
        let is_wordless = words.is_empty() && marks.is_ascii();
        if is_wordless && (text != line || values.iter().all(|it| is_outage_status(it))) {
            return None;
        }
        let is_telling = is_comparison(line);
        let equality = match values[..] {
            [.., a, b] if a == b || is_telling => Some(Fact {
                value: (a == b).to_string(),
                is_telling,
            }),
            _ => None,
        };
        let numbers = values
            .iter()
            .map(|it| it.chars().all(char::is_numeric).then(|| Fact::number(it)));
        let facts = [Some(Fact::number(&values.len().to_string())), equality].into_iter();
        Some(Shape {
            words: marks + &words.join(" "),
            constants: Constants(facts.chain(numbers).collect()),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_is_usual_only_if_it_keeps_the_numbers_that_never_vary() {
        for (passing, line, is_usual) in [
            ("violations: 0|violations: 0", "violations: 2", false),
            (
                "order 1: total 100|order 2: total 100",
                "order 3: total 100",
                true,
            ),
            (
                "order 1: total 100|order 2: total 100",
                "order 3: total 90",
                false,
            ),
            ("3 of 3 intact|5 of 5 intact", "6 of 7 intact", false),
            ("3 of 3 intact|4 of 5 intact", "6 of 7 intact", true),
            (
                "expected 1, got 1|expected 2, got 2",
                "expected 3, got 2",
                false,
            ),
            ("missing: []|missing: []", "missing: [k4]", false),
            ("ids: 1|ids: 2 3", "ids: 4 5 6", true),
            ("leader n1|leader n1", "leader n2", true),
            ("0|0", "1", false),
            ("status 200|status 200", "status 000", true),
            ("status 200|status 200", "status 404", false),
            (
                "2026-01-01T00:00:01Z 10.0.0.1:80 took 0.01 s",
                "2026-01-01T00:01:02Z 10.0.0.2:80 took 1.20 s",
                true,
            ),
        ] {
            let mut all = passing.split('|').map(|it| Shape::of(it).unwrap());
            let (mut usual, found) = (all.next().unwrap(), Shape::of(line).unwrap());
            all.for_each(|it| _ = usual.constants.merge(&it.constants));
            assert_eq!(usual.words, found.words);
            assert_eq!(
                usual.constants.hold_in(&found.constants, EXECUTIONS_MIN),
                is_usual,
                "{line}"
            );
        }
    }

    #[test]
    fn one_execution_establishes_only_zeros_and_comparisons() {
        for (passing, line, is_usual) in [
            ("seat 1", "seat 2", true),
            ("lost: 0", "lost: 2", false),
            ("want 3, got 3", "want 4, got 3", false),
        ] {
            let [usual, found] = [passing, line].map(|it| Shape::of(it).unwrap().constants);
            assert_eq!(usual.hold_in(&found, 1), is_usual, "{line}");
        }
    }

    #[test]
    fn marks_distinguish_lines() {
        for pair in [
            ["✓ item 1", "✗ item 1"],
            ["a: ✅", "a: ❌"],
            ["[+] a", "[-] a"],
            ["✓", "✗"],
        ] {
            let [passed, failed] = pair.map(|it| Shape::of(it).unwrap().words);
            assert_ne!(passed, failed);
        }
    }

    #[test]
    fn progress_and_the_status_of_an_outage_report_no_data() {
        for line in ["", "...", "503", "0 0 0 --:--:-- 0:00:01 --:--:-- 0"] {
            assert!(Shape::of(line).is_none(), "{line}");
        }
    }
}
