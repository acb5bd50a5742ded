//! The output of a Rust test binary.

use super::{Results, TestStatus};

#[derive(Default)]
pub(super) struct Reader {
    /// The numbers of tests that have passed and failed, while a binary lists its results.
    counts: Option<(usize, usize)>,
    /// The start of the line that ends the messages of the failed tests.
    totals: Option<String>,
    /// The test whose own output separates its name from its status.
    current: Option<String>,
}

impl Reader {
    pub(super) fn push(&mut self, line: &str, results: &mut Results) {
        if self.totals.is_some() {
            self.totals.take_if(|it| line.starts_with(it.as_str()));
            return;
        }
        let Some((passed, failed)) = &mut self.counts else {
            let count = line
                .strip_prefix("running ")
                .and_then(|it| it.split_once(" test"));
            self.counts = count
                .and_then(|it| it.0.parse::<usize>().ok())
                .map(|_| (0, 0));
            return;
        };
        if line == "failures:" || line.starts_with("test result: ") {
            self.totals = (line == "failures:")
                .then(|| format!("test result: FAILED. {passed} passed; {failed} failed;"));
            self.counts = None;
            return;
        }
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
        if let Some(name) = self.current.take() {
            *passed += usize::from(status == TestStatus::Passed);
            *failed += usize::from(status == TestStatus::Failed);
            results.add(&name, status);
        }
    }
}
