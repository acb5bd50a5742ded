//! Records the output and the traffic of a client's command, and explains its failure.

use crate::{
    complaint::{Complaint, reports_failed_test},
    crash::pattern,
    file::Pattern,
    output::shorten,
    test_counts::TestCounts,
    test_output::{Failure, reports_failed_request, starts_go_message, summarize, test_failures},
    unexplained::{Moment, Remark, Remarks, UsualOutput},
};
use regex_lite::Regex;
use squall_run::CommandFailure;
use squall_supervisor::{Exit, Outage, OutputStream, ProcessEvent, ProcessObserver, Traffic};
use std::{
    collections::VecDeque,
    sync::{Arc, LazyLock, Mutex, MutexGuard},
};

/// The number of last lines that are searched for the failure.
const LINES_MAX: usize = 4000;

/// The number of last lines that a violation shows.
const LINES_SHOWN: usize = 30;

const INDENT_MAX: usize = 40;

/// `EX_TEMPFAIL`, with which a command reports an outage.
const TEMPORARY_FAILURE: Exit = Exit::Code(75);

/// The code with which `test`, `grep` and `cmp` reject a value, possibly in silence.
const MISMATCH: Exit = Exit::Code(1);

const MAY_HAVE_SKIPPED: &str = "printed `PASS` without contacting the service, as a Go test does if \
    it skips everything. Give that test `-test.v`, or print another word";

static ADDRESS: LazyLock<Regex> = LazyLock::new(|| pattern("0x[0-9a-f]{8,}"));

#[derive(Default)]
struct Attempt {
    lines: VecDeque<String>,
    traffic: Traffic,
    counts: TestCounts,
    remarks: Remarks,
    /// The number of responses that preceded the last line that matches `outages`.
    outage_line: Option<u64>,
    /// Likewise for the last line that reports an outage in any way.
    outage_report: Option<u64>,
    /// True if a test failed before the first sign of an outage.
    has_failed_early: bool,
    /// The last messages of Go tests before that sign. They precede the tests' results.
    early_messages: VecDeque<String>,
    exit: Option<Exit>,
}

struct State {
    outages: Vec<Pattern>,
    /// The observer that finds the reports of sanitizers, which no outage excuses.
    observer: ProcessObserver,
    /// The traffic of all of the command's executions.
    traffic: Traffic,
    current: Attempt,
    ended: Option<Attempt>,
}

/// The record of one execution, which has several attempts if the command uses `until`.
#[derive(Clone)]
pub(crate) struct Transcript(Arc<Mutex<State>>);

impl Transcript {
    pub(crate) fn new(
        outages: Vec<Pattern>,
        observer: ProcessObserver,
        traffic: Traffic,
    ) -> Transcript {
        Transcript(Arc::new(Mutex::new(State {
            outages,
            observer,
            traffic,
            current: Attempt::default(),
            ended: None,
        })))
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().expect("this mutex is never poisoned")
    }

    /// Returns the record for the traffic of the attempt that is about to start.
    pub(crate) fn begin(&self) -> Traffic {
        let mut state = self.state();
        state.current.traffic = state.traffic.for_execution();
        state.current.traffic.clone()
    }

    pub(crate) fn push(&self, stream: OutputStream, line: &str) {
        let State {
            outages,
            observer,
            current,
            ..
        } = &mut *self.state();
        if stream == OutputStream::Stderr {
            observer(0, ProcessEvent::ErrorLine(line));
        }
        let indent = (line.len() - line.trim_start().len()).min(INDENT_MAX);
        let responses = Some(current.traffic.responses());
        let has_met_outage = current.traffic.last_outage().is_some();
        if outages.iter().any(|it| it.0.is_match(line)) {
            (current.outage_line, current.outage_report) = (responses, responses);
        } else if has_met_outage && Complaint::of(line).is_about_request() {
            current.outage_report = responses;
        }
        if !current.has_outage_line() && !has_met_outage {
            current.note_early_line(line);
        }
        current.counts.push(line);
        if current.traffic.has_data() {
            current.remarks.push(Remark {
                line: shorten(line),
                is_indented: indent > 0,
                moment: match current.traffic.last_outage() {
                    _ if current.outage_line == responses => Moment::During,
                    None if current.has_outage_line() => Moment::After,
                    None => Moment::Before,
                    Some((_, false)) => Moment::During,
                    Some((_, true)) => Moment::After,
                },
            });
        }
        current.lines.extend(
            Some(shorten(line))
                .filter(|it| !it.is_empty())
                .map(|it| " ".repeat(indent) + &it),
        );
        if current.lines.len() > LINES_MAX {
            current.lines.pop_front();
        }
    }

    pub(crate) fn end(&self, exit: Exit) {
        let mut state = self.state();
        state.current.exit = Some(exit);
        state.ended = Some(std::mem::take(&mut state.current));
    }

    /// Returns whether the last attempt reached a service, or `None` if it did not try to.
    pub(crate) fn has_connected(&self) -> Option<bool> {
        let traffic = self.state().ended.as_ref()?.traffic.clone();
        Some(traffic.has_connected()).filter(|it| *it || traffic.last_outage().is_some())
    }

    /// Fails if a command that exited with 0 reported a failed test, or ran none. A strict command
    /// may ignore a test that fails in an outage.
    pub(crate) fn require_tests(&self, is_strict: bool) -> Result<(), CommandFailure> {
        let state = self.state();
        let Some(attempt) = &state.ended else {
            return Ok(());
        };
        if attempt.counts.has_failed {
            if is_strict && attempt.traffic.last_outage().is_some() {
                return Ok(());
            }
            let mut failure = CommandFailure::new("exited with code 0, but reported a failed test");
            failure.is_conclusive = true;
            return Err(failure);
        }
        let mut failure = CommandFailure::new(if attempt.counts.ran_no_tests() {
            "ran no tests"
        } else if attempt.counts.may_hide_skips() && !attempt.traffic.has_requests() {
            MAY_HAVE_SKIPPED
        } else {
            return Ok(());
        });
        // Some tests skip themselves while the service is down, which a fault can excuse.
        failure.is_conclusive = attempt.traffic.last_outage().is_some();
        Err(failure)
    }

    /// Adds the output of an execution that has passed to `usual`.
    pub(crate) fn add_output_to(&self, usual: &mut UsualOutput) {
        if let Some(attempt) = &self.state().ended {
            usual.add(&attempt.remarks);
        }
    }

    /// Adds the command's own words, its output and any sign of an outage to `failure`.
    pub(crate) fn explain(&self, mut failure: CommandFailure) -> CommandFailure {
        let state = self.state();
        let attempt = state.ended.as_ref().unwrap_or(&state.current);
        let mut lines = Vec::from_iter(
            attempt
                .lines
                .iter()
                .map(|it| ADDRESS.replace_all(it, "_").into_owned()),
        );
        let summary = summarize(&lines);
        let complaint = summary
            .as_ref()
            .map_or(Complaint::Unclear, Failure::complaint);
        failure.outage = attempt.outage(
            complaint,
            summary.as_ref().is_some_and(|it| attempt.is_early(it)),
        );
        failure.may_be_wrong_data =
            attempt.may_be_wrong_data(complaint) || attempt.has_outlived_its_report(&lines);
        let is_temporary = attempt.exit == Some(TEMPORARY_FAILURE);
        // Without an outage in the traffic, any line may be the reason for that exit code.
        let is_explained = is_temporary && attempt.traffic.last_outage().is_none();
        let has_failed = attempt.exit != Some(Exit::Code(0)) || attempt.counts.has_failed;
        if attempt.traffic.has_data() && !is_explained && has_failed {
            let is_declared = is_temporary || attempt.has_outage_line();
            failure.unexplained = attempt
                .remarks
                .unexplained(&lines, &state.outages, is_declared);
        }
        failure.reason.extend(summary.map(|it| format!(": {it}")));
        if lines.len() > LINES_SHOWN {
            lines.splice(..lines.len() - LINES_SHOWN, ["[...]".to_string()]);
        }
        failure.output = lines;
        failure
    }
}

impl Attempt {
    fn is_in_outage(&self) -> bool {
        matches!(self.traffic.last_outage(), Some((_, false)))
    }

    fn note_early_line(&mut self, line: &str) {
        self.has_failed_early |= reports_failed_test(line);
        if starts_go_message(line.trim()) {
            self.early_messages.push_back(shorten(line));
        }
        if self.early_messages.len() > LINES_MAX {
            self.early_messages.pop_front();
        }
    }

    /// Returns whether `failure` was reported before the first sign of an outage.
    fn is_early(&self, failure: &Failure) -> bool {
        // Without a test's result, the message may only be a log.
        let is_reported = |it: &String| failure.test.is_some() && failure.message().starts_with(it);
        self.has_failed_early || self.early_messages.iter().any(is_reported)
    }

    fn has_outage_line(&self) -> bool {
        self.outage_line.is_some()
    }

    /// Returns whether the service responded after the attempt last reported an outage, so that the
    /// exit may have another cause. A test runner reports each cause, and curl names its exit code.
    fn has_outlived_its_report(&self, lines: &[String]) -> bool {
        let Some(exit @ Exit::Code(code @ 1..)) = self.exit else {
            return false;
        };
        self.outage_report
            .is_some_and(|it| it < self.traffic.responses())
            && !self.is_in_outage()
            && exit != TEMPORARY_FAILURE
            && !lines
                .last()
                .is_some_and(|it| it.contains(&format!("({code})")))
            && test_failures(lines).is_empty()
    }

    fn may_be_wrong_data(&self, complaint: Complaint) -> bool {
        let is_declared = self.exit == Some(TEMPORARY_FAILURE) || self.has_outage_line();
        match complaint {
            _ if is_declared => false,
            Complaint::Outage | Complaint::Request => false,
            Complaint::Data => true,
            Complaint::Unclear if self.exit == Some(MISMATCH) && self.traffic.has_data() => true,
            Complaint::Unclear => self.exit.is_some() && !self.is_in_outage(),
        }
    }

    fn outage(&self, complaint: Complaint, is_early: bool) -> Option<&'static str> {
        let is_about_data = complaint == Complaint::Data;
        Some(match self.traffic.last_outage() {
            _ if is_early && is_about_data && !self.has_outage_line() => return None,
            _ if self.exit.is_none() => "waiting during a fault",
            _ if self.exit == Some(TEMPORARY_FAILURE) => "a temporary failure",
            _ if self.has_outage_line() => "output that matches `outages`",
            // Many libraries return this as an ordinary response, which a test may ignore.
            Some((Outage::ServerError, _)) => "an HTTP 5xx response",
            // The command handled the error, reached the service, and rejected its response.
            Some((_, true))
                if is_about_data && !self.lines.iter().any(|it| reports_failed_request(it)) =>
            {
                return None;
            }
            Some((Outage::Refused, _)) => "a refused connection",
            Some((Outage::Unanswered, _)) => "an unanswered request",
            Some(_) => "a broken connection",
            None if complaint == Complaint::Outage => "a failed request",
            None => return None,
        })
    }
}
