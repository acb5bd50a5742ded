//! Finds the lines of a failed command that an outage does not explain. A command may report wrong
//! data in any words, and then meet an outage while it continues or cleans up.

use crate::{
    complaint::Complaint,
    file::Pattern,
    test_output::{GO_MESSAGE, exceptions, test_failures},
};
use squall_supervisor::OutputStream;
use std::collections::{BTreeMap, BTreeSet};

/// The number of distinct lines that are kept of one attempt, and of a command's usual output.
const REMARKS_MAX: usize = 1000;
const USUAL_MAX: usize = 20_000;

/// Stands for the lines beyond [`REMARKS_MAX`].
const OVERFLOW: &str = "[too many different lines]";

/// Returns a line's words, without numbers, times and hexadecimal identifiers.
fn wording(line: &str) -> String {
    let is_id = |it: &str| it.len() >= 4 && it.bytes().all(|b| b.is_ascii_hexdigit());
    let is_word = |it: &&str| !it.is_empty() && !it.contains(char::is_numeric) && !is_id(it);
    Vec::from_iter(line.split(|c: char| !c.is_alphanumeric()).filter(is_word)).join(" ")
}

/// One line of output.
pub(crate) struct Remark {
    pub(crate) line: String,
    pub(crate) stream: OutputStream,
    pub(crate) is_during_outage: bool,
}

/// The lines that an attempt has printed since it first received data, by their wording.
#[derive(Default)]
pub(crate) struct Remarks(BTreeMap<String, Remark>);

impl Remarks {
    pub(crate) fn push(&mut self, remark: Remark) {
        let key = wording(&remark.line);
        if !key.is_empty() && self.0.len() < REMARKS_MAX {
            self.0.entry(key).or_insert(remark);
        }
    }

    /// Returns the lines that may report wrong data. `lines` is the end of the attempt's output.
    pub(crate) fn unexplained(&self, lines: &[String], outages: &[Pattern]) -> Vec<String> {
        let is_declared = |line: &String| outages.iter().any(|it| it.0.is_match(line));
        let mut all = test_failures(lines);
        let has_runner = !all.is_empty();
        if !has_runner {
            all = exceptions(lines);
        }
        let (has_trace, has_declared) = (!all.is_empty(), lines.iter().any(is_declared));
        let counts = |remark: &&Remark| match remark.is_during_outage {
            true if has_declared => false,
            // Go prints the messages of `t.Error` and `t.Log` alike.
            _ if has_runner => GO_MESSAGE.is_match(&remark.line),
            // Standard output may have been buffered since before the outage.
            true if has_trace => remark.stream == OutputStream::Stdout,
            _ => true,
        };
        all.extend(self.0.values().filter(counts).map(|it| it.line.clone()));
        all.retain(|it| !is_declared(it) && !Complaint::of(it).is_about_request());
        all.extend((self.0.len() == REMARKS_MAX && !has_runner).then(|| OVERFLOW.to_string()));
        all
    }
}

/// The lines that a command prints when it passes.
#[derive(Default)]
pub(crate) struct UsualOutput(BTreeSet<String>);

impl UsualOutput {
    pub(crate) fn add(&mut self, remarks: &Remarks) {
        if self.0.len() < USUAL_MAX {
            self.0.extend(remarks.0.keys().cloned());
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
            ("17|curl: (7) Failed to connect", ""),
            (
                "AssertionError: twice|During handling|ConnectionError: x",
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
                remarks.push(Remark {
                    line,
                    stream: OutputStream::Stderr,
                    is_during_outage: true,
                });
            }
            assert_eq!(
                remarks.unexplained(&lines, &[]).join("|"),
                expected,
                "{output}"
            );
        }
    }
}
