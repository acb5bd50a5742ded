//! Finds the lines of a failed command that an outage does not explain. A command may report wrong
//! data in any words, and then meet an outage while it continues or cleans up.

use crate::{
    complaint::{Complaint, is_comparison},
    file::Pattern,
    test_output::{GO_MESSAGE, exceptions, is_trace_heading, test_failures},
};
use std::collections::{BTreeMap, BTreeSet};

/// The number of distinct lines that are kept of one attempt, and of a command's usual output.
const REMARKS_MAX: usize = 1000;
const USUAL_MAX: usize = 20_000;

/// The placeholder for the lines beyond [`REMARKS_MAX`].
const OVERFLOW: &str = "[too many different lines]";

/// Returns a line's words, without numbers, times and hexadecimal identifiers. Of a comparison, it
/// keeps whether the last two such values are equal.
fn wording(line: &str) -> String {
    let is_id = |it: &str| it.len() >= 4 && it.bytes().all(|b| b.is_ascii_hexdigit());
    let all = line
        .split(|c: char| !c.is_alphanumeric())
        .filter(|it| !it.is_empty());
    let (values, mut words): (Vec<_>, Vec<_>) =
        all.partition(|it| it.contains(char::is_numeric) || is_id(it));
    if matches!(values[..], [.., a, b] if a == b) && is_comparison(line) {
        words.push("=");
    }
    words.join(" ")
}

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

/// The lines that an attempt has printed since it first received data, except for stack traces.
#[derive(Default)]
pub(crate) struct Remarks {
    by_wording: BTreeMap<String, Remark>,
    is_in_trace: bool,
}

impl Remarks {
    pub(crate) fn push(&mut self, remark: Remark) {
        self.is_in_trace =
            is_trace_heading(&remark.line) || (self.is_in_trace && remark.is_indented);
        let key = wording(&remark.line);
        if !self.is_in_trace && !key.is_empty() && self.by_wording.len() < REMARKS_MAX {
            self.by_wording.entry(key).or_insert(remark);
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
        let mut all = test_failures(lines);
        let has_runner = !all.is_empty();
        if !has_runner {
            all = exceptions(lines);
        }
        all.retain(|it| !Complaint::of(it).is_about_request());
        let counts = |remark: &&Remark| match remark.moment {
            _ if remark.reports_outage() => false,
            Moment::During if is_declared => false,
            // Go prints the messages of `t.Error` and `t.Log` alike.
            _ => !has_runner || GO_MESSAGE.is_match(&remark.line),
        };
        all.extend(
            self.by_wording
                .values()
                .filter(counts)
                .map(|it| it.line.clone()),
        );
        all.dedup();
        all.retain(|line| !outages.iter().any(|it| it.0.is_match(line)));
        all.extend(
            (self.by_wording.len() == REMARKS_MAX && !has_runner).then(|| OVERFLOW.to_string()),
        );
        all
    }
}

/// The lines that a command prints when it passes.
#[derive(Default)]
pub(crate) struct UsualOutput(BTreeSet<String>);

impl UsualOutput {
    pub(crate) fn add(&mut self, remarks: &Remarks) {
        if self.0.len() < USUAL_MAX {
            self.0.extend(remarks.by_wording.keys().cloned());
        }
    }

    pub(crate) fn contains(&self, line: &str) -> bool {
        self.0.contains(&wording(line))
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
            ("17|curl: (7) Failed to connect", ""),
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
                "a.go:2: EOF|--- FAIL: TestA (0s)|--- FAIL: TestA/b (0s)",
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
