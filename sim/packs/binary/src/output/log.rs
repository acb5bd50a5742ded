//! Stores the parts of a program's output that reports may quote, in a bounded amount of memory.

use super::{
    assertion::is_assertion,
    quote::{DETAILS_MAX, Line, Quote, choose},
    root_cause::frame,
    shorten,
};
use squall_history::{LineSeverity, line_template, severity_of};
use squall_run::HealthyLines;
use std::{collections::VecDeque, time::Duration};

/// The number of lines that are stored from the start and from the end, and of the errors between.
const FIRST_MAX: usize = 5;
const LAST_MAX: usize = 300;
const BETWEEN_MAX: usize = 32;

/// The number of bytes that are stored of each line.
const LINE_MAX: usize = 4_096;

/// The number of frames that are stored of each stack trace.
const FRAMES_MAX: usize = 8;

/// The number of lines from the start, and from the end, in a one-line excerpt.
const EXCERPT_LINES: usize = 3;

/// The time for which a ready program must outlive an error to show that it is harmless.
const SURVIVAL: Duration = Duration::from_secs(10);

/// The number of errors that await that evidence.
const UNCONFIRMED_MAX: usize = 256;

/// The line that replaces omitted ones.
const GAP: &str = "[...]";

/// The first and the last lines of both streams, and the errors between them.
#[derive(Default)]
pub(crate) struct OutputLog {
    first: Vec<String>,
    /// Each error that has left `last` and is the first of its kind, followed by the next lines.
    between: VecDeque<Vec<Line>>,
    /// The number of further lines that the last of those gets.
    missing_details: usize,
    last: VecDeque<Line>,
    count: usize,
    /// The number of stack frames that the output ends with.
    frames: usize,
    healthy: HealthyLines,
    /// The time and the template of each error that the program has not outlived yet.
    unconfirmed: VecDeque<(Duration, String)>,
    is_ready: bool,
}

impl OutputLog {
    /// Creates a log that shares its knowledge of harmless errors with the other nodes of the run.
    pub(crate) fn sharing(healthy: HealthyLines) -> OutputLog {
        OutputLog {
            healthy,
            ..OutputLog::default()
        }
    }

    /// Creates the log of `lines` whose times are not known.
    pub(crate) fn of<'l>(lines: impl IntoIterator<Item = &'l str>) -> OutputLog {
        let mut log = OutputLog::default();
        for line in lines {
            log.push(Duration::ZERO, line);
        }
        log
    }

    pub(crate) fn push(&mut self, at: Duration, line: &str) {
        let text = line[..line.floor_char_boundary(LINE_MAX)].trim_end();
        if text.is_empty() {
            return;
        }
        self.frames = frame(text).map_or(0, |_| self.frames + 1);
        if self.frames > FRAMES_MAX {
            return;
        }
        let severity = if is_assertion(text) {
            Some(LineSeverity::Fatal)
        } else {
            severity_of(text)
        };
        if self.is_ready {
            self.confirm(at.saturating_sub(SURVIVAL));
        }
        if severity >= Some(LineSeverity::Failure) && self.unconfirmed.len() < UNCONFIRMED_MAX {
            self.unconfirmed.push_back((at, line_template(text)));
        }
        self.count += 1;
        self.first
            .extend((self.count <= FIRST_MAX).then(|| shorten(text)));
        let text = text.to_string();
        self.last.push_back(Line { text, at, severity });
        if self.last.len() > LAST_MAX
            && let Some(oldest) = self.last.pop_front()
        {
            self.retire(oldest);
        }
    }

    /// Notes that the program is ready, so that none of its errors so far has kept it from starting.
    pub(crate) fn set_ready(&mut self) {
        self.is_ready = true;
        self.confirm(Duration::MAX);
    }

    fn confirm(&mut self, before: Duration) {
        while let Some((_, template)) = self.unconfirmed.pop_front_if(|(at, _)| *at < before) {
            self.healthy.insert(template);
        }
    }

    fn retire(&mut self, line: Line) {
        if let Some(error) = self.between.back_mut().filter(|_| self.missing_details > 0) {
            self.missing_details -= 1;
            return error.push(line);
        }
        if line.severity < Some(LineSeverity::Error) {
            return;
        }
        let template = line_template(&line.text);
        let is_repeat = |error: &Vec<Line>| line_template(&error[0].text) == template;
        // A crash handler can print many errors after the fatal one.
        let is_minor = |error: &Vec<Line>| error[0].severity < Some(LineSeverity::Fatal);
        if let Some(earlier) = self.between.iter().position(is_repeat) {
            self.between.remove(earlier);
        } else if self.between.len() == BETWEEN_MAX {
            let minor = self.between.iter().position(is_minor);
            self.between.remove(minor.unwrap_or(0));
        }
        self.between.push_back(vec![line]);
        self.missing_details = DETAILS_MAX;
    }

    fn quote(&self, end: Option<Duration>) -> Option<Quote> {
        let lines = Vec::from_iter(self.between.iter().flatten().chain(&self.last));
        let is_healthy = |line: &Line| self.healthy.contains(&line_template(&line.text));
        choose(&lines, end, &is_healthy)
    }

    /// Returns the first error that is relevant to an exit at the time `end`.
    pub(crate) fn error_before(&self, end: Duration) -> Option<Quote> {
        self.quote(Some(end))
    }

    /// Returns the first relevant error of a program that is still running.
    pub(crate) fn error_so_far(&self) -> Option<String> {
        self.quote(None).map(|quote| quote.text)
    }

    /// Like [`OutputLog::error_before`]. Without an error, returns the last line that is not routine.
    pub(crate) fn last_words(&self, end: Duration) -> Option<String> {
        let mut recent = self.last.iter().rev().take(EXCERPT_LINES);
        let last = recent.find(|line| line.severity != Some(LineSeverity::Routine));
        let last = last.or(self.last.back()).map(|line| shorten(&line.text));
        self.error_before(end).map(|quote| quote.text).or(last)
    }

    pub(crate) fn last_lines(&self) -> Vec<&str> {
        self.last.iter().map(|line| line.text.as_str()).collect()
    }

    /// Returns at most the `first` and the `last` lines, with a mark for any between them.
    pub(crate) fn ends(&self, first: usize, last: usize) -> Vec<String> {
        let mut lines = Vec::from_iter(self.first.iter().take(first).cloned());
        let rest = self.count - lines.len();
        lines.extend((rest > last).then(|| GAP.to_string()));
        let start = self.last.len().saturating_sub(rest.min(last));
        lines.extend(self.last.range(start..).map(|line| shorten(&line.text)));
        lines
    }

    /// Like [`OutputLog::excerpt`], for a program that is still running.
    pub(crate) fn excerpt_so_far(&self) -> String {
        self.excerpt(self.error_so_far().as_deref())
    }

    /// Returns the first and last lines as one line of text, after the `error` if they lack it.
    pub(crate) fn excerpt(&self, error: Option<&str>) -> String {
        let lines = self.ends(EXCERPT_LINES, EXCERPT_LINES).join(" | ");
        match error {
            _ if lines.is_empty() => "It printed nothing".to_string(),
            Some(error) if !lines.contains(error) => {
                format!("Its error: {error}. Its output: {lines}")
            }
            _ => format!("Its output: {lines}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_excerpt_has_the_error_and_both_ends() {
        let excerpt = |text: &str| OutputLog::of(text.lines()).excerpt_so_far();
        assert_eq!(excerpt(""), "It printed nothing");
        assert_eq!(excerpt("a\n\nb\nc\nd"), "Its output: a | b | c | d");
        assert_eq!(
            excerpt("a\nb\nc\nERROR d\ne\nf\ng\nh"),
            "Its error: ERROR d. Its output: a | b | c | [...] | f | g | h"
        );
    }

    #[test]
    fn a_fatal_line_outlasts_a_long_report_in_bounded_memory() {
        let mut log = OutputLog::of(["=== ASSERTION FAILED ===", "t.c:3 'len' is not true"]);
        for index in 0..2_000 {
            let kind = "x".repeat(index % 199);
            log.push(Duration::ZERO, &format!("ERROR {kind} in the report"));
        }
        assert_eq!(
            log.last_words(Duration::ZERO).unwrap(),
            "=== ASSERTION FAILED === t.c:3 'len' is not true"
        );
        assert_eq!((log.between.len(), log.last.len()), (BETWEEN_MAX, LAST_MAX));
        assert_eq!(log.unconfirmed.len(), UNCONFIRMED_MAX);
    }

    #[test]
    fn an_error_that_another_start_has_survived_is_passed_over() {
        let noise = "ERROR cannot lock 64 MiB of memory";
        let healthy = HealthyLines::default();
        let start = |lines: &[&str]| {
            let mut log = OutputLog::sharing(healthy.clone());
            lines.iter().for_each(|line| log.push(Duration::ZERO, line));
            log
        };
        start(&[noise]).set_ready();
        for reason in ["ERROR the log has a gap", "the magic number differs"] {
            let log = start(&[noise, "INFO loading", reason, "INFO exiting"]);
            assert_eq!(log.last_words(Duration::ZERO).unwrap(), reason);
        }
    }
}
