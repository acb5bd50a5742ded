//! Finds the lines of a failed command that an outage does not explain. A command may report wrong
//! data in any words, and then meet an outage while it continues or cleans up.

use crate::{
    complaint::{Complaint, is_comparison, other_errors},
    file::Pattern,
    line_shape::{Constants, Shape},
    test_output::{GO_MESSAGE, exceptions, is_trace_heading, test_failures},
};
use std::collections::BTreeMap;

/// The number of distinct lines that are kept of one attempt, and of a command's usual output.
const REMARKS_MAX: usize = 1000;
const USUAL_MAX: usize = 20_000;

/// The placeholder for the lines beyond [`REMARKS_MAX`].
const OVERFLOW: &str = "[too many different lines]";

/// The time at which a line was printed, relative to the attempt's latest outage.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Moment {
    Before,
    During,
    After,
}

/// One line of output.
pub(crate) struct Remark {
    pub(crate) line: String,
    pub(crate) is_indented: bool,
    pub(crate) moment: Moment,
}

impl Remark {
    fn reports_outage(&self) -> bool {
        match (Complaint::of(&self.line), self.moment) {
            // The traffic does not show every outage, and shows a timeout only at the close.
            (complaint, Moment::Before) => {
                complaint == Complaint::Outage && !is_comparison(&self.line)
            }
            (complaint, _) => complaint.is_about_request(),
        }
    }
}

/// The numbers that have never varied in the lines with each wording, and how often it was added.
#[derive(Default)]
struct Shapes(BTreeMap<String, (Constants, usize)>);

impl Shapes {
    /// Returns whether the words are new, or a number has varied for the first time.
    fn add(&mut self, words: String, constants: &Constants) -> bool {
        let (known, count) = self
            .0
            .entry(words)
            .or_insert_with(|| (constants.clone(), 0));
        *count += 1;
        known.merge(constants) || *count == 1
    }
}

/// The lines that an attempt has printed since it first received data, except for stack traces.
#[derive(Default)]
pub(crate) struct Remarks {
    /// The first line with each wording, and each later one that changes a number for the first time.
    distinct: Vec<Remark>,
    shapes: Shapes,
    is_in_trace: bool,
}

impl Remarks {
    pub(crate) fn push(&mut self, remark: Remark) {
        self.is_in_trace =
            is_trace_heading(&remark.line) || (self.is_in_trace && remark.is_indented);
        if !self.is_in_trace
            && self.distinct.len() < REMARKS_MAX
            && let Some(shape) = Shape::of(&remark.line)
            && self.shapes.add(shape.words, &shape.constants)
        {
            self.distinct.push(remark);
        }
    }

    /// Returns the lines that may report wrong data. `lines` is the end of the attempt's output. If
    /// `is_declared`, the command has reported the outage through its exit code or `outages`.
    pub(crate) fn unexplained(
        &self,
        lines: &[String],
        outages: &[Pattern],
        is_declared: bool,
    ) -> Vec<String> {
        let mut failures = test_failures(lines);
        let has_runner = !failures.is_empty();
        if !has_runner {
            failures = exceptions(lines);
        }
        let mut all = Vec::new();
        for failure in failures {
            match failure.complaint().is_about_request() {
                true => all.extend(other_errors(failure.message())),
                false => all.push(failure.to_string()),
            }
        }
        // Go prints the messages of `t.Error` and `t.Log` alike.
        let counts = |it: &&Remark| !has_runner || GO_MESSAGE.is_match(&it.line);
        for remark in self.distinct.iter().filter(counts) {
            let is_excused = is_declared
                && remark.moment == Moment::During
                && Complaint::of(&remark.line) != Complaint::Data;
            if remark.reports_outage() {
                all.extend(other_errors(&remark.line));
            } else if !is_excused {
                all.push(remark.line.clone());
            }
        }
        all.dedup();
        all.retain(|line| !outages.iter().any(|it| it.0.is_match(line)));
        all.extend(
            (self.distinct.len() == REMARKS_MAX && !has_runner).then(|| OVERFLOW.to_string()),
        );
        all
    }
}

/// The lines that a command prints when it passes.
#[derive(Default)]
pub(crate) struct UsualOutput(Shapes);

impl UsualOutput {
    pub(crate) fn add(&mut self, remarks: &Remarks) {
        for (words, (constants, _)) in &remarks.shapes.0 {
            if self.0.0.len() < USUAL_MAX || self.0.0.contains_key(words) {
                self.0.add(words.clone(), constants);
            }
        }
    }

    pub(crate) fn contains(&self, line: &str) -> bool {
        Shape::of(line).is_some_and(|line| {
            let usual = self.0.0.get(&line.words);
            usual.is_some_and(|(it, executions)| it.hold_in(&line.constants, *executions))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_request_does_not_hide_another_failure() {
        for (output, expected) in [
            (
                "seat 4 is taken|curl: (7) Failed to connect",
                "seat 4 is taken",
            ),
            (
                "Traceback (|  a|Twice: 4|During handling of|Traceback (|  b|RemoteDisconnected",
                "Twice: 4",
            ),
            (
                "Traceback (|  a|ConnectionError|booked twice",
                "booked twice",
            ),
            ("17|curl: (7) Failed to connect", "17"),
            (
                "thread 'connect_twice' panicked at a.rs:1:2:|twice",
                "connect_twice: twice",
            ),
            (
                "not ok 1 - a|---|error: 'fetch failed'|...|not ok 2 - b|---|error: 'twice'|...|not ok 1 - all|---|failureType: 'subtestsFailed'|...|# fail 2",
                "b: 'twice'",
            ),
            (
                "=== RUN A|=== RUN A/a|a.go:1: EOF|=== RUN A/b|--- FAIL: A (0s)|--- FAIL: A/a (0s)|--- PASS: A/b (0s)",
                "",
            ),
            ("..F|curl: (7) Failed to connect", "..F"),
            (
                "Traceback (|  a|OSError: timed out; seat 4 is taken",
                "seat 4 is taken",
            ),
            ("000|curl: (7) Failed to connect", ""),
            ("lost: 0|lost: 0|lost: 2|EOF", "lost: 0|lost: 2"),
            (
                "AssertionError: twice|During handling of|ConnectionError: x",
                "AssertionError: twice",
            ),
            ("Traceback (|  File a.py|ConnectionRefusedError: x", ""),
            (
                "E   assert 2 == 1|During handling|E   ConnectionError",
                "assert 2 == 1",
            ),
            (
                "E   ConnectionError|__ b __|E   Failed: twice|2 failed",
                "Failed: twice",
            ),
            ("E   ConnectionError|E   more|1 failed", ""),
            (
                "a.go:1: twice|a.go:2: EOF|--- FAIL: TestA (0s)|FAIL",
                "a.go:1: twice",
            ),
            (
                "--- FAIL: TestA (0s)|--- FAIL: TestA/b (0s)|a.go:2: EOF",
                "",
            ),
            (
                "thread 'a' panicked at a.rs:1:2:|timed out|thread 'b' panicked at a.rs:3:4:|twice",
                "b: twice",
            ),
        ] {
            let lines = Vec::from_iter(output.split('|').map(String::from));
            let mut remarks = Remarks::default();
            for line in lines.clone() {
                let is_indented = line.starts_with(' ');
                remarks.push(Remark {
                    line,
                    is_indented,
                    moment: Moment::After,
                });
            }
            assert_eq!(
                remarks.unexplained(&lines, &[], false).join("|"),
                expected,
                "{output}"
            );
        }
    }
}
