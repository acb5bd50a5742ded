//! The output of a Rust test binary.

use super::{Results, TestCounts, TestStatus, total};

const OUTCOMES: [&str; 4] = ["passed", "failed", "ignored", "measured"];

/// The part of the output that is being printed.
#[derive(Default, PartialEq)]
enum Section {
    #[default]
    Outside,
    List,
    Messages,
}

#[derive(Default)]
pub(super) struct Reader {
    section: Section,
    /// The number of tests that have passed in the current binary.
    passed: usize,
    /// The test whose own output separates its name from its status.
    current: Option<String>,
}

impl Reader {
    pub(super) fn push(&mut self, line: &str, results: &mut Results, counts: &mut TestCounts) {
        results.unfinished_runs.extend(announced_tests(line));
        if let Some(totals) = line.strip_prefix("test result: ") {
            // A test may start a runner that dies on purpose. The totals of its own cover that one.
            let (open, count) = (&mut results.unfinished_runs, total(totals, &OUTCOMES));
            let own = open.iter().rposition(|it| *it == count);
            open.truncate(own.unwrap_or(open.len().saturating_sub(1)));
            let [passed, failed] = ["passed", "failed"].map(|it| total(totals, &[it]));
            if totals.starts_with("FAILED") {
                counts.count(1);
                counts.fail();
            } else if totals.starts_with("ok. ") {
                counts.pass(passed);
            }
            results.has_failed_totals |= failed > 0;
            if self.section != Section::Messages
                || (passed, failed) == (self.passed, results.failures)
            {
                results.is_inconsistent |= self.passed > passed;
                results.close(failed);
                *self = Reader::default();
            }
        } else if self.section == Section::Outside {
            if announced_tests(line).is_some() {
                self.section = Section::List;
            }
        } else if ["failures:", "successes:"].contains(&line) {
            (self.section, results.is_open) = (Section::Messages, true);
        } else if self.section == Section::List {
            self.push_result(line, results);
        }
    }

    fn push_result(&mut self, line: &str, results: &mut Results) {
        let mut word = line;
        if self.current.is_none()
            && let Some((name, rest)) = line
                .strip_prefix("test ")
                .and_then(|it| it.split_once(" ..."))
        {
            results.running.insert(name.to_string());
            (self.current, word) = (Some(name.to_string()), rest.trim_start());
        }
        let status = match word {
            "ok" => TestStatus::Passed,
            "FAILED" => TestStatus::Failed,
            _ if word == "ignored" || word.starts_with("ignored, ") => TestStatus::Skipped,
            _ => return,
        };
        match self.current.take() {
            Some(name) => {
                self.passed += usize::from(status == TestStatus::Passed);
                results.add(&name, status);
            }
            None => results.is_inconsistent = true,
        }
    }
}

fn announced_tests(line: &str) -> Option<usize> {
    let (count, _) = line.strip_prefix("running ")?.split_once(" test")?;
    count.parse().ok()
}
