//! Recognises the messages of failed assertions.

use super::shorten;
use regex_lite::Regex;
use std::sync::LazyLock;

/// Parts of the lines that [`ASSERTION`] matches. They spare most lines the slow pattern.
const HINTS: [&str; 6] = [
    "ssert",
    "SSERT",
    "Check failed",
    "(): ",
    "stack smashing",
    "double free",
];

/// The messages of C's and other libraries' assertions, and of glibc's checks of the heap.
static ASSERTION: LazyLock<Regex> = LazyLock::new(|| {
    let pattern = r"(?i)assert(ion)?\b.*\bfail|\bfailed:? \w*assert|(?-i:\bCheck failed: )|^(free|malloc|realloc|munmap_chunk)\(\): |\*\*\* stack smashing|^double free";
    Regex::new(pattern).expect("the pattern is valid")
});

pub(super) fn is_assertion(line: &str) -> bool {
    HINTS.iter().any(|hint| line.contains(hint)) && ASSERTION.is_match(line)
}

/// Returns the first failed condition in the output of a test program, without its place and its numbers.
pub(crate) fn failed_condition(lines: &[String]) -> Option<String> {
    let mut lines = lines
        .iter()
        .map(|it| it.trim().trim_start_matches(['>', ' ']));
    // Python shows the statement, and other languages a message.
    let line = lines.find(|it| {
        it.starts_with("assert ")
            || it.starts_with("self.assert")
            || it.to_lowercase().contains("check failed")
            || is_assertion(it)
    })?;
    let lower = line.to_ascii_lowercase();
    let start = ["assert", "check failed"]
        .iter()
        .filter_map(|it| lower.rfind(&format!(" {it}")));
    let words = line[start.min().map_or(0, |at| at + 1)..].split(' ');
    let is_value = |word: &str| {
        word.starts_with("0x")
            || word
                .trim_matches(|it: char| it.is_ascii_punctuation())
                .parse::<f64>()
                .is_ok()
    };
    Some(shorten(
        &Vec::from_iter(words.map(|it| if is_value(it) { "_" } else { it })).join(" "),
    ))
}
