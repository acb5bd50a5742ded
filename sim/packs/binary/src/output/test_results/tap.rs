//! The Test Anything Protocol, up to version 14.

use super::{Results, TestCounts, TestStatus, indentation};
use crate::nodes::crash::pattern;
use regex_lite::Regex;
use std::sync::LazyLock;

/// The indentation of a subtest.
const INDENT: usize = 4;

static PLAN: LazyLock<Regex> = LazyLock::new(|| pattern(r"^(TAP version \d+$|1\.\.(\d+)( #.*)?$)"));

static DIRECTIVE: LazyLock<Regex> = LazyLock::new(|| pattern(r"(?i)\s#\s*(skip|todo)"));

/// The totals of the outermost tests, which a harness such as `prove` would compute.
#[derive(Default)]
pub(super) struct Stream {
    has_version: bool,
    planned: Option<usize>,
    results: usize,
    has_failure: bool,
    has_bailed_out: bool,
}

impl Stream {
    fn is_announced(&self) -> bool {
        self.has_version || self.planned.is_some()
    }

    pub(super) fn is_cut_short(&self) -> bool {
        self.has_bailed_out
            || self
                .planned
                .map_or(self.has_version, |it| self.results < it)
    }

    pub(super) fn has_passed(&self) -> bool {
        self.results > 0 && self.planned == Some(self.results) && !self.has_failed()
    }

    /// It takes two kinds of line to show a failure, because any program may print one of them.
    pub(super) fn has_failed(&self) -> bool {
        let kinds = [
            self.has_version,
            self.planned.is_some(),
            self.results > 0,
            self.has_bailed_out,
        ];
        (self.has_failure || self.is_cut_short()) && kinds.iter().filter(|it| **it).count() > 1
    }
}

#[derive(Default)]
pub(super) struct Reader {
    pub(super) stream: Stream,
    /// True after a version or a plan. Other programs also print `ok`.
    is_tap: bool,
    /// The results that precede a plan at the end.
    early: Vec<(String, TestStatus)>,
    /// The number of results so far at each depth. Subtests precede the result of their parent.
    counts: Vec<usize>,
    /// The sum of the plans so far.
    planned: usize,
    /// The position of the last result in its stream, without subtests.
    number: usize,
    /// The indentation of the current YAML block.
    block: Option<usize>,
    /// True if the last line was a result, which a YAML block may follow.
    follows_result: bool,
}

impl Reader {
    pub(super) fn push(&mut self, line: &str, results: &mut Results, counts: &mut TestCounts) {
        let (indent, text) = indentation(line);
        if self.block.is_some() {
            self.block.take_if(|it| *it == indent && text == "...");
        } else if std::mem::take(&mut self.follows_result) && indent > 0 && text == "---" {
            self.block = Some(indent);
        } else if line.starts_with("Bail out!") {
            self.stream.has_bailed_out = true;
        } else if line.starts_with(['T', '1'])
            && let Some(plan) = PLAN.captures(line)
        {
            let count = plan.get(2).and_then(|it| it.as_str().parse().ok());
            self.planned = self.planned.saturating_add(count.unwrap_or(0));
            self.is_tap = true;
            match count {
                Some(count) => {
                    let earlier = self.stream.planned.unwrap_or(0);
                    self.stream.planned = Some(earlier.saturating_add(count));
                }
                None => self.stream.has_version |= line.starts_with('T'),
            }
            if count == Some(0) {
                counts.count(0);
            }
            results.now = None;
            self.early
                .drain(..)
                .for_each(|(id, status)| results.add(&id, status));
        } else if let Some(status) = status(text).filter(|_| indent.is_multiple_of(INDENT)) {
            let depth = indent / INDENT;
            self.counts.resize(depth + 1, 0);
            let numbers = Vec::from_iter(self.counts.iter().map(|it| (it + 1).to_string()));
            self.counts[depth] += 1;
            self.follows_result = true;
            if depth == 0 {
                let stated = text.trim_start_matches("not ").split(' ').nth(1);
                let next = self.number + 1;
                self.number = stated.and_then(|it| it.parse().ok()).unwrap_or(next);
                self.stream.has_failure |= status == TestStatus::Failed;
                self.stream.results = self.stream.results.saturating_add(1);
                if !self.stream.is_announced() {
                    // A script may show only the end of the output.
                    self.stream.results = self.stream.results.max(self.number);
                }
                // Another stream starts at 1.
                results.is_inconsistent |= ![1, next].contains(&self.number);
                self.number = self.number.min(next);
            }
            let id = format!("test {}", numbers.join("."));
            if self.is_tap {
                results.add(&id, status)
            } else {
                self.early.push((id, status))
            }
        }
        results.has_failed_totals = results.has_failed;
        results.is_open = self.counts.first().copied().unwrap_or(0) != self.planned;
    }
}

fn status(text: &str) -> Option<TestStatus> {
    let rest = text
        .strip_prefix("not ")
        .unwrap_or(text)
        .strip_prefix("ok")?;
    match rest.bytes().next() {
        Some(b' ') if DIRECTIVE.is_match(rest) => Some(TestStatus::Skipped),
        Some(b' ') | None if text.starts_with("ok") => Some(TestStatus::Passed),
        Some(b' ') | None => Some(TestStatus::Failed),
        Some(_) => None,
    }
}
