//! Reads the status of each test from a runner's structured report. Each reader passes over the
//! places where its format holds messages, so that these cannot change a status.

mod go;
mod junit;
mod libtest;
mod python;
mod tap;
#[cfg(test)]
mod tests;

pub(crate) use go::event as go_event;

use serde_json::Value as Json;
use squall_history::SimTime;
use std::collections::{BTreeMap, BTreeSet};

/// The status of a test, in order of precedence.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum TestStatus {
    Skipped,
    Passed,
    Failed,
}

#[derive(Clone)]
pub(crate) struct Test {
    pub(crate) id: String,
    /// The worst of its results, if it ran more than once.
    pub(crate) status: TestStatus,
    /// The time at which the runner printed the result.
    pub(crate) ended: Option<SimTime>,
}

/// The results so far.
#[derive(Clone, Default)]
struct Results {
    all: Vec<Test>,
    index: BTreeMap<String, usize>,
    /// The tests that have started, and have no result yet.
    running: BTreeSet<String>,
    /// The time of the current line.
    now: Option<SimTime>,
    /// True once a report has shown a failure. Any later line may be part of a message.
    has_failed: bool,
}

impl Results {
    fn add(&mut self, id: &str, status: TestStatus) {
        self.running.remove(id);
        self.has_failed |= status == TestStatus::Failed;
        let at = *self.index.entry(id.to_string()).or_insert(self.all.len());
        let result = Test {
            id: id.to_string(),
            status,
            ended: self.now,
        };
        match self.all.get_mut(at) {
            Some(known) if known.status < status => *known = result,
            Some(_) => {}
            None => self.all.push(result),
        }
    }

    /// Adds a failure from a summary, whose time is not that of the test.
    fn add_late_failure(&mut self, id: &str) {
        self.now = None;
        self.add(id, TestStatus::Failed);
    }
}

#[derive(Clone, Copy, PartialEq)]
enum Format {
    Go,
    GoJson,
    Libtest,
    Pytest,
    Tap,
    Unittest,
}

/// The reader of the output of one attempt, which may come from several runners in turn.
#[derive(Default)]
pub(crate) struct Report {
    results: Results,
    /// The format that has shown the first failure. No other one is read afterwards.
    format: Option<Format>,
    go: go::Reader,
    libtest: libtest::Reader,
    pytest: python::Pytest,
    tap: tap::Reader,
    unittest: python::Unittest,
}

impl Report {
    fn read(&mut self, format: Format, read: impl FnOnce(&mut Report)) {
        if self.format.is_none_or(|it| it == format) {
            read(self);
            self.format = self.results.has_failed.then_some(format);
        }
    }

    pub(crate) fn push(&mut self, line: &str, now: Option<SimTime>) {
        self.results.now = now;
        self.read(Format::Go, |it| it.go.push(line, &mut it.results));
        self.read(Format::Libtest, |it| it.libtest.push(line, &mut it.results));
        self.read(Format::Pytest, |it| it.pytest.push(line, &mut it.results));
        self.read(Format::Tap, |it| it.tap.push(line, &mut it.results));
        self.read(Format::Unittest, |it| {
            it.unittest.push(line, &mut it.results)
        });
    }

    /// Reads a result of [`go_event`].
    pub(crate) fn push_go_event(&mut self, event: &Json, now: Option<SimTime>) {
        self.results.now = now;
        self.read(Format::GoJson, |it| go::push_event(event, &mut it.results));
    }

    /// Returns the results. JUnit XML among the `documents` that the command wrote replaces its
    /// output. A test without a result has failed, unless the command `has_passed`.
    pub(crate) fn results(&self, documents: &[Vec<u8>], has_passed: bool) -> Vec<Test> {
        let mut results = Results::default();
        documents
            .iter()
            .for_each(|it| junit::read(it, &mut results));
        if results.all.is_empty() {
            results = self.results.clone();
        }
        for id in std::mem::take(&mut results.running) {
            if !has_passed {
                results.add_late_failure(&id);
            }
        }
        results.all
    }
}

/// Splits a line into the number of its leading spaces and the rest.
fn indentation(line: &str) -> (usize, &str) {
    let text = line.trim_start_matches(' ');
    (line.len() - text.len(), text)
}
