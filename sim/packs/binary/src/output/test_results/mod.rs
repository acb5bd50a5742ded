//! Reads the status of each test from a runner's structured report. Each reader passes over the
//! places where its format holds messages, and compares its results with the runner's totals. If they
//! disagree, a message may have imitated the runner, and the report yields no test.

mod go;
mod junit;
mod libtest;
mod python;
mod summaries;
mod tap;
mod test_counts;
#[cfg(test)]
mod tests;

use squall_history::SimTime;
use squall_supervisor::Exit;
use std::collections::{BTreeMap, BTreeSet};
use test_counts::TestCounts;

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

/// The results in one format so far.
#[derive(Clone, Default)]
struct Results {
    all: Vec<Test>,
    index: BTreeMap<String, usize>,
    /// The tests that have started, and have no result yet.
    running: BTreeSet<String>,
    /// The number of tests of each run that has announced its start, but printed no totals.
    unfinished_runs: Vec<usize>,
    /// The time of the current line.
    now: Option<SimTime>,
    /// True once a report has shown a failure. Any later line may be part of a message.
    has_failed: bool,
    /// The number of failures since the runner's last totals.
    failures: usize,
    /// True if totals have yet to confirm the results.
    is_open: bool,
    /// True once the runner's totals have reported a failure, whether or not they match.
    has_failed_totals: bool,
    /// True once a run with failures has ended.
    has_closed_failure: bool,
    /// True if the lines contradict each other.
    is_inconsistent: bool,
    /// True if the runner has stopped at a limit of several failures.
    has_hit_limit: bool,
}

impl Results {
    fn add(&mut self, id: &str, status: TestStatus) {
        self.running.remove(id);
        if status == TestStatus::Failed {
            (self.has_failed, self.is_open) = (true, true);
            self.failures += 1;
        }
        self.add_test(Test {
            id: id.to_string(),
            status,
            ended: self.now,
        });
    }

    fn add_test(&mut self, result: Test) {
        let at = *self
            .index
            .entry(result.id.clone())
            .or_insert(self.all.len());
        match self.all.get_mut(at) {
            Some(known) if known.status < result.status => *known = result,
            Some(_) => {}
            None => self.all.push(result),
        }
    }

    /// Adds a failure from a summary, whose time is not that of the test.
    fn add_late_failure(&mut self, id: &str) {
        self.now = None;
        self.add(id, TestStatus::Failed);
    }

    /// Ends a run whose totals report this number of `failures`. A second run with failures cannot be
    /// distinguished from a message that imitates the end of the first.
    fn close(&mut self, failures: usize) {
        let has_failed = failures > 0;
        self.is_inconsistent |=
            failures != self.failures || (has_failed && self.has_closed_failure);
        self.has_closed_failure |= has_failed;
        self.has_failed_totals |= has_failed;
        (self.failures, self.is_open) = (0, false);
    }
}

#[derive(Clone, Copy)]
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
    /// The results of each [`Format`].
    results: [Results; 6],
    /// The index of the format that showed the first failure, and the results that the others had by
    /// then. Their later lines may be parts of messages.
    first_failure: Option<(usize, Vec<Test>)>,
    counts: TestCounts,
    /// True once the results of one runner have followed the failure of another.
    has_superseded_failure: bool,
    go: go::Reader,
    libtest: libtest::Reader,
    pytest: python::Pytest,
    summaries: summaries::Reader,
    tap: tap::Reader,
    unittest: python::Unittest,
}

impl Report {
    /// Returns whether a runner that may name only its failures has stopped after several of them.
    pub(crate) fn has_hit_limit(&self) -> bool {
        self.results.iter().any(|it| it.has_hit_limit)
    }

    fn note_first_failure(&mut self) {
        if self.first_failure.is_none()
            && let Some(index) = self.results.iter().position(|it| it.has_failed)
        {
            let others = self
                .results
                .iter()
                .filter(|it| !it.has_failed && !it.is_inconsistent);
            let earlier = others.flat_map(|it| it.all.iter().cloned());
            self.first_failure = Some((index, earlier.collect()));
        }
    }

    /// Reads a line. If it is an event of `go test -json`, returns the output in that event.
    pub(crate) fn push(&mut self, line: &str, now: Option<SimTime>) -> Option<String> {
        self.results.iter_mut().for_each(|it| it.now = now);
        let output = go::event(line).map(|event| {
            go::push_event(&event, &mut self.results[Format::GoJson as usize]);
            let output = event["Output"].as_str().unwrap_or_default();
            output.trim_end().to_string()
        });
        match &output {
            Some(output) => self.go.count(output, &mut self.counts),
            None => self.push_text(line),
        }
        self.note_first_failure();
        output
    }

    fn push_text(&mut self, line: &str) {
        let had_tap_failed = self.tap.stream.has_failed();
        let had_totals_failed = self.ends_with_failed_totals();
        let (all, counts) = (&mut self.results, &mut self.counts);
        let (ran, had_tap_passed) = (counts.ran, self.tap.stream.has_passed());
        self.go.push(line, &mut all[Format::Go as usize], counts);
        self.libtest
            .push(line, &mut all[Format::Libtest as usize], counts);
        self.pytest
            .push(line, &mut all[Format::Pytest as usize], counts);
        self.tap.push(line, &mut all[Format::Tap as usize], counts);
        self.unittest
            .push(line, &mut all[Format::Unittest as usize], counts);
        self.summaries.push(line, counts);
        // What precedes the results of another runner may be the output of one of its tests. Node's
        // totals are comments in its own TAP.
        if counts.ran > ran && !line.starts_with('#') {
            self.tap.stream = tap::Stream::default();
            counts.has_failed |= std::mem::take(&mut self.summaries.ends_with_failure);
            self.has_superseded_failure |= had_tap_failed;
            counts.passes += 1;
        } else if !had_tap_passed && self.tap.stream.has_passed() {
            self.summaries.ends_with_failure = false;
            counts.passes += 1;
        }
        self.has_superseded_failure |= had_totals_failed && !self.ends_with_failed_totals();
    }

    /// Returns whether no passing result has followed the last totals with a failure.
    pub(crate) fn ends_with_failed_totals(&self) -> bool {
        self.counts.ends_with_failure || self.summaries.ends_with_failure
    }

    /// Returns whether passing results have followed the failure of a runner. Either a test has
    /// started that runner, or a script has dropped its exit code.
    pub(crate) fn has_superseded_failure(&self) -> bool {
        self.has_superseded_failure
    }

    /// Returns whether a Go or Rust test binary has died in the middle of its tests. This holds only
    /// once the output is complete.
    pub(crate) fn has_unfinished_runner(&self) -> bool {
        let [go, go_json, rust] =
            [Format::Go, Format::GoJson, Format::Libtest].map(|it| &self.results[it as usize]);
        (self.go.has_crashed && go.running.len() + go_json.running.len() > 0)
            || (!rust.unfinished_runs.is_empty() && rust.all.len() + rust.running.len() > 0)
    }

    /// Returns a number that grows with each line that can supersede a failure.
    pub(crate) fn passes(&self) -> usize {
        self.counts.passes
    }

    /// Returns whether any runner has reported a failure, even if the report yields no test.
    pub(crate) fn has_failed(&self) -> bool {
        self.counts.has_failed
            || self.counts.has_open_failure
            || self.ends_with_failure()
            || self.has_unfinished_runner()
            || (self.results.iter()).any(|it| it.has_failed && it.has_failed_totals)
    }

    /// Returns whether the outermost runner has failed, and not only one that a test has started.
    pub(crate) fn ends_with_failure(&self) -> bool {
        self.ends_with_failed_totals() || self.tap.stream.has_failed()
    }

    /// Describes a failure that the exit code does not show.
    pub(crate) fn describe_failure(&self) -> &'static str {
        let is_cut_short = self.tap.stream.is_cut_short() || self.has_unfinished_runner();
        if is_cut_short && !self.results.iter().any(|it| it.has_failed) {
            "did not finish its tests"
        } else {
            "reported a failed test"
        }
    }

    /// Returns whether the runners' totals show that no test ran.
    pub(crate) fn ran_no_tests(&self) -> bool {
        (self.counts.has_skipped || self.tap.stream.is_cut_short())
            && !self.ran_some_test()
            && !self.counts.has_bare_pass
    }

    /// Returns whether the totals count a skipped test, even if the report does not name it.
    pub(crate) fn counts_skips(&self) -> bool {
        self.counts.counts_skips
    }

    /// Returns whether the runners' totals show a test that ran.
    pub(crate) fn ran_some_test(&self) -> bool {
        self.counts.ran > 0
    }

    /// Returns whether the only result is the one that Go prints without `-test.v`.
    pub(crate) fn may_hide_skips(&self) -> bool {
        self.counts.has_bare_pass && !self.ran_some_test()
    }

    /// Returns whether ctest has skipped the test `name`. Its fixtures still count as tests that ran.
    pub(crate) fn has_ctest_skipped(&self, name: &str) -> bool {
        self.summaries.ctest_skips.contains(name)
    }

    /// Returns the results in the output, unless they cannot be trusted. Those of a command that is
    /// still running need no totals.
    fn printed(&self, has_exited: bool) -> Option<Results> {
        let all = self.results.iter().enumerate();
        let mut failed = all.filter(|(_, it)| it.has_failed_totals);
        let Some((index, earlier)) = &self.first_failure else {
            let mut merged = Results::default();
            for results in self.results.iter().filter(|it| !it.is_inconsistent) {
                results
                    .all
                    .iter()
                    .for_each(|it| merged.add_test(it.clone()));
                merged.running.extend(results.running.iter().cloned());
            }
            return failed.next().is_none().then_some(merged);
        };
        let mut own = self.results[*index].clone();
        let is_doubtful = own.is_inconsistent
            || (has_exited && own.is_open)
            || failed.any(|(other, _)| other != *index);
        earlier.iter().for_each(|it| own.add_test(it.clone()));
        (!is_doubtful).then_some(own)
    }

    /// Returns the results. JUnit XML among the `documents` that the command wrote replaces its
    /// output. A test without a result has failed, unless the command has passed.
    pub(crate) fn results(&self, documents: &[Vec<u8>], exit: Option<Exit>) -> Vec<Test> {
        let mut results = Results::default();
        documents
            .iter()
            .for_each(|it| junit::read(it, &mut results));
        if results.all.is_empty() {
            results = self.printed(exit.is_some()).unwrap_or_default();
        }
        for id in std::mem::take(&mut results.running) {
            if exit != Some(Exit::Code(0)) {
                results.add_late_failure(&id);
            }
        }
        results.all
    }
}

/// Returns the sum of the numbers in `totals` that have one of the `labels`, as in `2 failed` or
/// `failures=2`.
fn total(totals: &str, labels: &[&str]) -> usize {
    let count = |part: &str| -> Option<usize> {
        let part = part.trim_matches(['=', ' ', ')']);
        let (number, label) = match part.split_once('=') {
            Some((label, number)) => (number, label),
            None => part.split_once(' ')?,
        };
        let label = label.split(" in ").next()?;
        labels.contains(&label).then(|| number.parse().ok())?
    };
    let parts = totals.split([',', ';', '(', '.']);
    parts.filter_map(count).fold(0, usize::saturating_add)
}

/// Splits a line into the number of its leading spaces and the rest.
fn indentation(line: &str) -> (usize, &str) {
    let text = line.trim_start_matches(' ');
    (line.len() - text.len(), text)
}
