//! Finds the failed assertion that precedes a crash, however much the crash handler prints after it.

use super::shorten;
use regex_lite::Regex;
use std::sync::LazyLock;

/// The number of later lines after which the program has evidently survived an assertion.
const REPORT_LINES_MAX: usize = 2_000;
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
    let pattern = r"(?i)\bassert(ion)?\b.*\bfail|\bfailed assert|(?-i:\bCheck failed: )|^(free|malloc|realloc|munmap_chunk)\(\): |\*\*\* stack smashing|^double free";
    Regex::new(pattern).expect("the pattern is valid")
});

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
            || ASSERTION.is_match(it)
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

/// The first failed assertion in the recent output.
#[derive(Default)]
pub(super) struct FailedAssertion {
    text: Option<String>,
    later_lines: usize,
}

impl FailedAssertion {
    pub(super) fn push(&mut self, line: &str) {
        self.later_lines += 1;
        self.text.take_if(|_| self.later_lines > REPORT_LINES_MAX);
        match &mut self.text {
            // A heading is followed by the condition.
            Some(text) if self.later_lines == 1 && text.ends_with(['=', ':']) => {
                *text = shorten(&format!("{text} {}", line.trim()));
            }
            None if HINTS.iter().any(|it| line.contains(it)) && ASSERTION.is_match(line) => {
                (self.text, self.later_lines) = (Some(shorten(line)), 0);
            }
            Some(_) | None => {}
        }
    }

    pub(super) fn text(&self) -> Option<&str> {
        self.text.as_deref()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(lines: &[&str], filler: usize) -> Option<String> {
        let mut assertion = FailedAssertion::default();
        let filler = std::iter::repeat_n(&"counter:0", filler);
        lines.iter().chain(filler).for_each(|it| assertion.push(it));
        assertion.text
    }

    #[test]
    fn the_first_recent_assertion_is_found_with_its_condition() {
        let c = "db: db.c:7: put: Assertion `n < 10' failed.";
        assert_eq!(
            found(&["ready", c, "Assertion `other' failed."], 200).as_deref(),
            Some(c)
        );
        assert_eq!(
            found(
                &["=== ASSERTION FAILED ===", "==> t.c:3 'len' is not true"],
                1
            )
            .as_deref(),
            Some("=== ASSERTION FAILED === ==> t.c:3 'len' is not true")
        );
        assert_eq!(found(&[c], REPORT_LINES_MAX + 1), None);
        assert_eq!(
            found(
                &[
                    "assertions are enabled",
                    "open(): No such file",
                    "health check failed: down"
                ],
                0
            ),
            None
        );
    }
}
