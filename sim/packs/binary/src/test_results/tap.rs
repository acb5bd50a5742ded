//! The Test Anything Protocol, up to version 14.

use super::{Results, TestStatus, indentation};
use crate::crash::pattern;
use regex_lite::Regex;
use std::sync::LazyLock;

/// The indentation of a subtest.
const INDENT: usize = 4;

static PLAN: LazyLock<Regex> = LazyLock::new(|| pattern(r"^(TAP version \d+$|1\.\.(\d+)( #.*)?$)"));

static DIRECTIVE: LazyLock<Regex> = LazyLock::new(|| pattern(r"(?i)\s#\s*(skip|todo)"));

#[derive(Default)]
pub(super) struct Reader {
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
    pub(super) fn push(&mut self, line: &str, results: &mut Results) {
        let (indent, text) = indentation(line);
        if self.block.is_some() {
            self.block.take_if(|it| *it == indent && text == "...");
        } else if std::mem::take(&mut self.follows_result) && indent > 0 && text == "---" {
            self.block = Some(indent);
        } else if line.starts_with(['T', '1'])
            && let Some(plan) = PLAN.captures(line)
        {
            let count = plan.get(2).and_then(|it| it.as_str().parse().ok());
            self.planned = self.planned.saturating_add(count.unwrap_or(0));
            self.is_tap = true;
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
                // Another stream starts at 1.
                results.is_inconsistent |= ![1, next].contains(&self.number);
                self.number = self.number.min(next);
            }
            let id = format!("test {}", numbers.join("."));
            match self.is_tap {
                true => results.add(&id, status),
                false => self.early.push((id, status)),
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
