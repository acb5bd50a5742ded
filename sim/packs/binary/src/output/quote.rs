//! Chooses the error that a report quotes from a program's output.
//!
//! An error is not relevant to an exit if the program went on after a pause, and printed more than routine
//! lines and other errors. Among the rest, these decide, in this order:
//!
//! 1. No node has printed such a line and remained healthy.
//! 2. The line is fatal, or the program ended within a second of it.
//! 3. Its severity. An exception ranks between an error and a fatal line, and an assertion above all.
//! 4. It is the first, because later ones usually follow from it. But a program tends to wrap an
//!    exception and to end with a plain message, so of those the last counts.
//!
//! If other errors directly precede that line, they are one report, which the first of them begins.

use super::{
    assertion::is_assertion,
    root_cause::{Severity, error_at, is_handled, is_indented},
    shorten,
};
use squall_history::LineSeverity;
use std::time::Duration;

/// The time before an exit in which any error is relevant, and that for a severe one.
const RECENT: Duration = Duration::from_secs(1);
const SHUTDOWN_MAX: Duration = Duration::from_secs(30);

/// The longest pause between two lines of one report.
const PAUSE_MAX: Duration = Duration::from_millis(10);

/// The time after an error from which on further output shows that the program went on.
const CONTINUATION: Duration = Duration::from_millis(100);

/// The number of lines that count as the end of the output.
const END_LINES: usize = 3;

/// The number of lines after an error that may belong to it.
pub(super) const DETAILS_MAX: usize = 3;

/// The marks of a heading, whose details are on the next lines.
const BANNERS: [&str; 3] = ["===", "***", "!!!"];

pub(super) struct Line {
    pub(super) text: String,
    /// The time at which it was printed, by the host's clock.
    pub(super) at: Duration,
    pub(super) severity: Option<LineSeverity>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Weight {
    Failure,
    Error,
    Exception,
    Fatal,
    Assertion,
}

/// An error of a program.
pub(crate) struct Quote {
    pub(crate) text: String,
    /// True if the program has only just announced its end with it.
    pub(crate) is_fatal: bool,
}

struct Candidate {
    index: usize,
    weight: Weight,
    /// The error, if its form is known.
    parsed: Option<String>,
    is_new: bool,
    is_recent: bool,
}

impl Candidate {
    fn rank(&self) -> (bool, bool, Weight) {
        let is_close = self.is_recent || self.weight >= Weight::Fatal;
        (self.is_new, is_close, self.weight)
    }
}

/// Returns the weight of the line at `index`, and its error if that has a known form.
fn weigh(lines: &[&Line], texts: &[&str], index: usize) -> Option<(Weight, Option<String>)> {
    let (before, rest) = texts.split_at(index);
    if let Some((severity, text)) = error_at(before, rest) {
        let later = rest[1..].iter().filter(|text| !is_indented(text));
        let weight = match severity {
            Severity::Error => Weight::Error,
            Severity::Exception if later.count() > severity.reach() => return None,
            Severity::Exception => Weight::Exception,
            Severity::Abort => Weight::Fatal,
        };
        return Some((weight, Some(text)));
    }
    let weight = match lines[index].severity? {
        LineSeverity::Routine | LineSeverity::Warning => return None,
        LineSeverity::Failure => Weight::Failure,
        LineSeverity::Error => Weight::Error,
        LineSeverity::Fatal if is_assertion(rest[0]) => Weight::Assertion,
        LineSeverity::Fatal => Weight::Fatal,
    };
    (!is_handled(before, rest)).then_some((weight, None))
}

fn is_heading(text: &str) -> bool {
    text.ends_with(':') || BANNERS.iter().any(|banner| text.contains(banner))
}

/// Returns the line at `index`. A heading is followed by the next line, or by those up to an error.
fn with_details(lines: &[&Line], index: usize) -> String {
    let line = lines[index];
    let next = lines[index + 1..].iter().take(DETAILS_MAX);
    let is_detail = |next: &&&Line| next.at <= line.at + PAUSE_MAX && is_heading(&line.text);
    let mut details = Vec::from_iter(next.take_while(is_detail));
    let is_error = |next: &&&Line| next.severity >= Some(LineSeverity::Failure);
    let last = details.iter().position(is_error);
    details.truncate(last.filter(|_| !is_assertion(&line.text)).unwrap_or(0) + 1);
    let texts = [&line].into_iter().chain(details).map(|it| it.text.trim());
    Vec::from_iter(texts).join(" ")
}

/// Returns the first relevant error in `lines`. `end` is the time of the exit, if the program has ended.
pub(super) fn choose(
    lines: &[&Line],
    end: Option<Duration>,
    is_healthy: &dyn Fn(&Line) -> bool,
) -> Option<Quote> {
    let texts = Vec::from_iter(lines.iter().map(|line| line.text.as_str()));
    let is_plain = |line: &&&Line| matches!(line.severity, None | Some(LineSeverity::Failure));
    let last_plain = lines.iter().rfind(is_plain).map(|line| line.at);
    let mut all = Vec::<Candidate>::new();
    for (index, line) in lines.iter().enumerate() {
        let age = end.map_or(Duration::ZERO, |end| end.saturating_sub(line.at));
        let Some((weight, parsed)) = weigh(lines, &texts, index).filter(|_| age <= SHUTDOWN_MAX)
        else {
            continue;
        };
        // An exception is more specific than the line that introduces it.
        all.pop_if(|last| {
            weight == Weight::Exception && last.index + 1 == index && last.parsed.is_none()
        });
        let (is_new, is_recent) = (!is_healthy(line), age <= RECENT);
        let is_severe = weight >= Weight::Error;
        let has_gone_on = last_plain > Some(line.at + CONTINUATION)
            && index + END_LINES < lines.len()
            && parsed.is_none()
            && weight != Weight::Assertion;
        let is_relevant = match end {
            Some(_) if has_gone_on => false,
            Some(_) if is_new => is_recent || is_severe,
            Some(_) => is_recent && weight >= Weight::Fatal,
            None => is_new || is_severe,
        };
        all.extend(is_relevant.then_some(Candidate {
            index,
            weight,
            parsed,
            is_new,
            is_recent,
        }));
    }
    let best = all.iter().map(Candidate::rank).max()?;
    let first = all.iter().position(|found| found.rank() == best)?;
    let last = all.iter().rposition(|found| found.rank() == best)?;
    let mut chosen = match all[last].weight {
        Weight::Exception => last,
        Weight::Failure if end.is_some() && all[last].index + END_LINES >= lines.len() => last,
        Weight::Failure | Weight::Error | Weight::Fatal | Weight::Assertion => first,
    };
    let is_fatal = all[chosen].weight >= Weight::Fatal && all[chosen].is_recent;
    while let [.., earlier, current] = &all[..=chosen]
        && earlier.index + 1 == current.index
        && earlier.is_new
        && lines[current.index].at <= lines[earlier.index].at + PAUSE_MAX
        && current.parsed.is_none()
        && current.weight != Weight::Assertion
    {
        chosen -= 1;
    }
    let Candidate { index, parsed, .. } = all.swap_remove(chosen);
    let text = shorten(&parsed.unwrap_or_else(|| with_details(lines, index)));
    Some(Quote { text, is_fatal })
}

#[cfg(test)]
mod tests {
    use crate::output::log::OutputLog;
    use std::time::Duration;

    /// Each line of `output` starts with the milliseconds from it to the exit.
    fn last_words(output: &str) -> String {
        let (mut log, end) = (OutputLog::default(), Duration::from_secs(100));
        for line in output.split('|') {
            let (age, text) = line.split_once(' ').unwrap();
            log.push(end - Duration::from_millis(age.parse().unwrap()), text);
        }
        log.last_words(end).unwrap()
    }

    #[test]
    fn the_error_that_led_to_an_exit_is_quoted() {
        for (output, expected) in [
            ("0 starting|0 goodbye|0 INFO exiting", "goodbye"),
            ("0 ERROR gap|0 closing|0 ERROR exiting", "ERROR gap"),
            (
                "4000 ERROR gap|9 INFO a|0 INFO b|0 INFO c|0 WARN d",
                "ERROR gap",
            ),
            (
                "500 ERROR slow peer|400 a b|300 c d|0 too short",
                "too short",
            ),
            (
                "300 a fatal alert|0 Assertion `a' failed.",
                "Assertion `a' failed.",
            ),
            ("40000 ERROR gap|0 bye", "bye"),
            ("4000 ERROR slow peer|0 cannot open it", "cannot open it"),
            ("500 ERROR slow peer|0 FATAL gap|0 bye", "FATAL gap"),
            ("0 wrong magic|0 Fatal error, exiting", "wrong magic"),
            ("0 cannot pin|0 up|0 cannot open it|0 bye", "cannot open it"),
            ("0 WARNING this may fail|0 bad", "bad"),
            (
                "0 ERROR slow peer|0 a.c: 7: FAILED svc_assert(a == b)|0 --- end ---",
                "a.c: 7: FAILED svc_assert(a == b)",
            ),
            (
                "0 *** FATAL CONFIG ***|0 line 2|0 Bad directive|0 bye",
                "*** FATAL CONFIG *** line 2 Bad directive",
            ),
            (
                "0 FATAL exiting|0 a.IOException: gap|0 \tat a.Log.open(Log.java:1)",
                "a.IOException: gap",
            ),
            (
                "0 FAIL a.js|0     Error: no module|0 Suites: 1 failed|0 Ran all suites.",
                "Error: no module",
            ),
        ] {
            assert_eq!(last_words(output), expected, "{output}");
        }
    }
}
